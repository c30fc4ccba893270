"""A compacted topic keeps the last record of each key, in its place, and loses the others."""
import time

import confluent_kafka
import pytest

from broker import partition_directory, until
from bystander import MIB
from clients import Confluent, Message
from command_line import CommandLine
from conftest import create_topic
from messages import INCREMENTAL_ALTER_CONFIGS
from records import Record, batch
from talk import end_offset, fetch, list_offset, produce, values
from wire import Api
from test_retention import SOON


def left(broker, name):
    """What a consumer sees from the beginning: (offset, key, value), without the filler."""
    with broker.connect() as wire:
        end = end_offset(wire, name)
    found, consumer = [], Confluent().consumer(broker)
    consumer.assign([confluent_kafka.TopicPartition(name, 0, 0)])

    def more():
        found.extend((m.offset(), m.key(), m.value()) for m in consumer.consume(500, 0.2) if not m.error())
        return found and found[-1][0] >= end - 1

    until(more, 15, 0, "the end of the topic")
    consumer.close()
    return [row for row in found if row[1] != b"filler"]


def test_a_compacted_topic_keeps_the_last_value_of_each_key(start_broker):
    broker = start_broker(SOON)
    if "log.cleaner.backoff.ms" in broker.log():
        pytest.skip("the broker warns that it does not clean logs")
    name = create_topic(broker, cleanup_policy="compact", segment_bytes=MIB, min_cleanable_dirty_ratio="0.01",
                        delete_retention_ms=100, max_compaction_lag_ms=1000)
    sent = [Message(b"%d" % (i % 10), b"%d " % i + bytes(20_000)) for i in range(200)]
    sent[195] = Message(b"5", None)
    assert Confluent().produce(broker, name, sent) == list(range(200))
    # The active segment is never cleaned: more than a segment of another key pushes these records out of it.
    Confluent().produce(broker, name, [Message(b"filler", bytes(100_000)) for _ in range(25)])

    def compacted():
        found = left(broker, name)
        return len(found) <= 10 and found

    found = until(compacted, 20, 0.2, "one record for each key")
    last = {m.key: (offset, m.value) for offset, m in enumerate(sent)}
    assert all(last[key] == (offset, value) for offset, key, value in found)
    assert {key for _, key, _ in found} >= set(last) - {b"5"}
    if not broker.external:
        broker.kill()
        broker.start()
        assert {row[0] for row in left(broker, name)} <= {row[0] for row in found}, "what is gone stays gone"
        assert {row[1] for row in left(broker, name)} >= set(last) - {b"5"}


def test_a_value_that_was_replaced_goes_in_time_though_its_segment_is_young(start_broker):
    broker = start_broker({"log.cleaner.backoff.ms": "3600000"})
    name = create_topic(broker, cleanup_policy="compact", max_compaction_lag_ms=1000)
    with broker.connect() as wire:
        sooner = {"type": 4, "name": "", "configs": [{"name": "log.cleaner.backoff.ms", "operation": 0, "value": "200"}]}
        assert wire.call(INCREMENTAL_ALTER_CONFIGS, 1, resources=[sooner]).responses[0].error == 0
        sent = []

        def replaced():
            sent.append(produce(wire, name, batch([Record(b"%d" % len(sent), b"person")])).base_offset)
            return len(values(fetch(wire, name))) < len(sent) / 2

        until(replaced, 20, 0.2, "old values to go")


def test_a_retention_that_is_lifted_during_a_compaction_deletes_nothing_after_it(start_broker):
    broker = start_broker({"log.cleaner.backoff.ms": 200, "log.cleaner.io.max.bytes.per.second": MIB})
    name = create_topic(broker, cleanup_policy="compact,delete", segment_bytes=MIB, retention_bytes=6 * MIB, min_compaction_lag_ms=10**8)
    commands = CommandLine(broker.executable, broker)
    with broker.connect() as wire:
        def write(numbers):
            for number in numbers:
                assert produce(wire, name, batch([Record(bytes(100_000), b"%d" % number)])).error == 0

        write(range(25))
        commands.ask("configs", "set", "--topic", name, "min.compaction.lag.ms=0", "min.cleanable.dirty.ratio=1",
                     "max.compaction.lag.ms=1000")
        until(lambda: list(partition_directory(broker, name).glob("*.cleaned")), 30, what="a compaction under way")
        commands.ask("configs", "set", "--topic", name, "retention.bytes=-1")
        write(range(25, 100))
        commands.ask("configs", "set", "--broker", 1, f"log.cleaner.io.max.bytes.per.second={1000 * MIB}")
        until(lambda: broker.log(100).count("compacted a log") > 1, 60, what="its end, and the next")
        assert list_offset(wire, name, -2).offset == 0


def test_a_long_compaction_holds_up_neither_flushes_nor_the_stop(start_broker):
    broker = start_broker({**SOON, "background.threads": 1, "log.cleaner.io.max.bytes.per.second": 10_000})
    slow = create_topic(broker, cleanup_policy="compact", segment_bytes=MIB)
    flushed = create_topic(broker, flush_messages=1)
    with broker.connect(timeout=20) as wire:
        for key in range(30):
            assert produce(wire, slow, batch([Record(bytes(100_000), key=b"%d" % key)])).error == 0
        end = time.monotonic() + 2
        while time.monotonic() < end:
            assert produce(wire, flushed, timeout=15_000).error == 0
    broker.stop()


def test_long_compactions_in_a_topic_s_storage_hold_up_no_producer_there(start_broker):
    broker = start_broker({**SOON, "log.cleaner.io.max.bytes.per.second": 10_000})
    with broker.connect(timeout=20) as wire, broker.connect() as asker:
        for policy in "compact", "compact,delete", "delete,compact", "compact":
            slow = create_topic(broker, cleanup_policy=policy, segment_bytes=MIB, storage="memory")
            for key in range(30):
                assert produce(wire, slow, batch([Record(bytes(100_000), key=b"%d" % key)])).error == 0
            time.sleep(0.3)
        asker.send(Api("RunCleanup", 1002, 0, "topic:string partition:i32", ""), 0, topic=slow, partition=0)
        end = time.monotonic() + 1
        while time.monotonic() < end:
            assert produce(wire, slow, batch([Record(b"", key=b"k")])).error == 0
    broker.kill()


def test_the_marker_by_which_a_value_is_replaced_is_on_the_disk_first(start_broker):
    # Checkpoints flush nothing: they tell what has been.
    broker = start_broker(SOON | {"log.flush.offset.checkpoint.interval.ms": 100})
    name = create_topic(broker, cleanup_policy="compact", segment_bytes=MIB, min_cleanable_dirty_ratio="0.01")
    producer = confluent_kafka.Producer({"bootstrap.servers": f"{broker.host}:{broker.port}", "transactional.id": name})
    producer.init_transactions()
    for sent in ([b"old"], [bytes(600_000), bytes(600_000)]):
        producer.begin_transaction()
        for value in sent:
            producer.produce(name, value, b"key", 0)
            producer.flush()
        producer.commit_transaction()
    until(lambda: "compacted a log" in broker.log(), 20, what="a pass")
    until(lambda: f"{name} 0 5\n" in (broker.data / "recovery-point-offset-checkpoint").read_text(), what="the flush")
