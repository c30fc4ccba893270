"""Each record of an offset repeats its group's name: what a few megabytes of commits have left does not fill the memory."""
from broker import until
from bystander import MIB
from conftest import create_topic
from groups import all_committed, serving
from messages import DELETE_TOPICS, FIND_COORDINATOR, INIT_PRODUCER_ID, OFFSET_COMMIT, TXN_OFFSET_COMMIT

ONE_SHARD = {"offsets.topic.num.partitions": "1", "coordinator.memory.max.bytes": str(2 << 30)}
# Together 240 MB in the log.
GROUPS = [f"{number:02}" + "g" * 32_000 for number in range(60)]
PARTITIONS = [{"index": index, "offset": 1} for index in range(125)]


def test_offsets_are_forgotten_a_batch_at_a_time(start_broker):
    broker = start_broker(ONE_SHARD)
    topic = create_topic(broker, partitions=len(PARTITIONS))
    serving(broker, "first")
    with broker.connect(timeout=120) as wire:
        for group in GROUPS:
            answer = wire.call(OFFSET_COMMIT, 8, group=group, topics=[{"name": topic, "partitions": PARTITIONS}])
            assert {row.error for row in answer.topics[0].partitions} == {0}
        before = broker.rss()
        broker.forget_peak()
        assert wire.call(DELETE_TOPICS, 5, names=[topic]).topics[0].error == 0
        until(lambda: not all_committed(wire, GROUPS[-1]), 120, what="offsets that are gone")
    assert broker.peak_rss() - before < 100 * MIB


def test_offsets_of_open_transactions_are_loaded_with_one_copy_of_the_name(start_broker):
    broker = start_broker(ONE_SHARD)
    topic = create_topic(broker, partitions=len(PARTITIONS))
    serving(broker, "first")
    with broker.connect(timeout=120) as wire:
        until(lambda: wire.call(FIND_COORDINATOR, 3, key="x", type=1).error == 0, what="a coordinator")
        for group in GROUPS:
            name = group[:2]
            producer = until(lambda: (found := wire.call(INIT_PRODUCER_ID, 4, transactional_id=name)).error == 0 and found)
            answer = wire.call(TXN_OFFSET_COMMIT, 5, transactional_id=name, group=group, producer_id=producer.producer_id,
                               epoch=producer.producer_epoch, topics=[{"name": topic, "partitions": PARTITIONS}])
            assert {row.error for row in answer.topics[0].partitions} == {0}
    before = broker.rss()
    broker.restart()
    serving(broker, "first")
    assert broker.peak_rss() - before < 100 * MIB
