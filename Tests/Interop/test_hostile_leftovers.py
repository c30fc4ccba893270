"""What a client asks for once does not keep the broker busy, or others waiting, long after it has gone."""
import contextlib
import resource
import select
import socket

from broker import free_port, until
from bystander import MIB
from command_line import CommandLine
from conftest import create_topic
from groups import serving
from messages import (API_VERSIONS, CREATE_TOPICS, DESCRIBE_CONFIGS, FETCH, FIND_COORDINATOR, INIT_PRODUCER_ID, LIST_GROUPS,
                      JOIN_GROUP, LIST_OFFSETS, METADATA, OFFSET_COMMIT, PRODUCE)
from records import batch
from talk import end_offset, place
from wire import Api, framed, request_bytes

ADD_PARTITIONS_TO_TXN = Api(
    "AddPartitionsToTxn", 24, 3, "transactional_id:string producer_id:i64 epoch:i16 topics:[name:string partitions:*i32]",
    "throttle:i32 topics:[name:string partitions:[index:i32 error:i16]]")
ADD_OFFSETS_TO_TXN = Api("AddOffsetsToTxn", 25, 3, "transactional_id:string producer_id:i64 epoch:i16 group:string", "throttle:i32 error:i16")
END_TXN = Api("EndTxn", 26, 3, "transactional_id:string producer_id:i64 epoch:i16 commits:bool", "throttle:i32 error:i16")
CONCURRENT_TRANSACTIONS = 51


def ticks(broker, kernel=True):
    """The processor's time that the broker has had."""
    with open(f"/proc/{broker.process.pid}/stat") as file:
        return sum(map(int, file.read().rsplit(")", 1)[1].split()[11:13 if kernel else 12]))


def test_a_long_filter_is_not_gone_through_for_each_group(start_broker):
    broker = start_broker({"offsets.topic.num.partitions": "1"})
    topics = [{"name": create_topic(broker), "partitions": [{"index": 0, "offset": 1}]}]
    serving(broker, "first")
    listing = framed(request_bytes(LIST_GROUPS, 5, 1, {"types": ["unheard-of"] * 200_000}))
    with broker.connect(timeout=120) as wire:
        def cost():
            before = ticks(broker)
            wire.write(listing)
            assert wire.receive(LIST_GROUPS, 5)[1].groups == []
            return ticks(broker) - before

        alone = cost()
        for number in range(2000):
            wire.send(OFFSET_COMMIT, 8, group=f"g{number}", topics=topics)
        assert {wire.receive(OFFSET_COMMIT, 8)[1].topics[0].partitions[0].error for _ in range(2000)} == {0}
        assert cost() < 10 * alone + 30


def test_of_what_waits_when_its_client_leaves_records_are_taken_and_nothing_else_is_begun(start_broker):
    broker = start_broker()
    quiet, written = create_topic(broker), create_topic(broker)
    # Behind so many fetches that wait, the next request does.
    requests = [(FETCH, 11, {"max_wait": 600_000, "topics": [place(quiet)]})] * 10 + [
        (CREATE_TOPICS, 5, {"topics": [{"name": "left-behind"}]}),
        (PRODUCE, 9, {"acks": 0, "topics": [{"name": written, "partitions": [{"index": 0, "records": batch()}]}]})]
    with broker.connect() as wire:
        wire.write(b"".join(framed(request_bytes(api, version, 1, fields)) for api, version, fields in requests))
    with broker.connect() as wire:
        until(lambda: end_offset(wire, written) == 1, 60, what="the record")
        assert {topic.name for topic in wire.call(METADATA, 9, topics=None).topics} == {quiet, written}


def test_a_transaction_with_as_many_partitions_as_it_takes_can_be_ended(start_broker):
    broker = start_broker({"message.max.bytes": "400", "transaction.state.log.num.partitions": "1"})
    topic = create_topic(broker, partitions=100)
    with broker.connect(timeout=60) as wire:
        def begin():
            return wire.call(INIT_PRODUCER_ID, 4, transactional_id="x")

        until(lambda: wire.call(FIND_COORDINATOR, 3, key="x", type=1).error == 0, 60, what="a coordinator")
        producer = until(lambda: (found := begin()).error == 0 and found, 60)
        errors = [
            wire.call(ADD_PARTITIONS_TO_TXN, 3, transactional_id="x", producer_id=producer.producer_id,
                      epoch=producer.producer_epoch, topics=[{"name": topic, "partitions": [index]}]
                      ).topics[0].partitions[0].error for index in range(100)]
        assert errors[0] == 0 and errors[-1] != 0
        assert until(lambda: (found := begin()).error != CONCURRENT_TRANSACTIONS and found, 60).error == 0


def test_short_answers_that_nobody_reads_take_little_memory(start_broker):
    broker = start_broker()
    # Its answer is made on another thread, and so written by itself.
    requests = framed(request_bytes(ADD_OFFSETS_TO_TXN, 0, 1, {"transactional_id": "", "group": ""})) * 500
    with broker.connect() as wire:
        wire.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        wire.send(API_VERSIONS, 0)
        # These fill the system's buffers.
        wire.write(framed(request_bytes(API_VERSIONS, 0, 1, {})) * (3_000_000 // len(wire.frame())))
        before = broker.rss()
        wire.socket.settimeout(2)
        with contextlib.suppress(TimeoutError):
            for _ in range(800):
                wire.socket.sendall(requests)
        seen = [None]
        until(lambda: seen.append(ticks(broker)) or seen[-1] == seen[-2], 120, 0.5, "a broker that does no more")
        assert broker.rss() - before < 10 << 20


def test_those_who_wanted_a_producer_id_and_have_left_do_not_pile_up(start_broker):
    broker = start_broker()
    requests = framed(request_bytes(INIT_PRODUCER_ID, 0, 1, {"transactional_id": None})) * 499
    before = broker.rss()
    with contextlib.ExitStack() as stack:
        for wire in [stack.enter_context(broker.connect(60)) for _ in range(500)]:
            wire.write(requests)
        with broker.connect(60) as wire:
            until(lambda: wire.call(INIT_PRODUCER_ID, 0, transactional_id=None).error == 0, 60)
    assert broker.peak_rss() - before < 80 << 20


def test_others_are_served_while_many_wide_transactions_get_their_markers(start_broker):
    broker = start_broker({"transaction.state.log.num.partitions": "1"})
    topic, count = create_topic(broker, partitions=600), 100
    with broker.connect(timeout=120) as wire:
        until(lambda: wire.call(FIND_COORDINATOR, 3, key="x", type=1).error == 0, 60, what="a coordinator")
        ids = []
        for number in range(count):
            found = until(lambda: (it := wire.call(INIT_PRODUCER_ID, 4, transactional_id=f"x{number}")).error == 0 and it, 60)
            ids.append({"transactional_id": f"x{number}", "producer_id": found.producer_id, "epoch": found.producer_epoch})
            wire.call(ADD_PARTITIONS_TO_TXN, 3, topics=[{"name": topic, "partitions": list(range(600))}], **ids[-1])
        # At once, so that this side's speed does not count. Who asks for an offset waits for all before.
        end = (LIST_OFFSETS, 5, {"topics": [{"name": topic, "partitions": [{"index": 0, "timestamp": -1}]}]})
        requests = [(END_TXN, 3, {"commits": False, **one}) for one in ids] + [
            end, (DESCRIBE_CONFIGS, 4, {"resources": [{"type": 2, "name": topic, "keys": None}]}), end]
        wire.write(b"".join(framed(request_bytes(api, version, 1, fields)) for api, version, fields in requests))
        answers = [wire.receive(api, version)[1] for api, version, _ in requests]
        assert {answer.error for answer in answers[:count]} == {0}
        assert answers[-1].topics[0].partitions[0].offset < count - 10
        until(lambda: end_offset(wire, topic) == count, 120, 0.2, "all markers")


def test_a_transaction_ends_in_a_topic_that_takes_no_batch_of_a_marker_s_size(start_broker):
    broker = start_broker({"transaction.state.log.num.partitions": "1"})
    with broker.connect(timeout=60) as wire:
        configs = [{"name": "max.message.bytes", "value": "70"}]
        assert wire.call(CREATE_TOPICS, 5, topics=[{"name": "tiny", "configs": configs}]).topics[0].error == 0
        until(lambda: wire.call(FIND_COORDINATOR, 3, key="x", type=1).error == 0, 60, what="a coordinator")
        found = until(lambda: (it := wire.call(INIT_PRODUCER_ID, 4, transactional_id="x")).error == 0 and it, 60)
        who = {"transactional_id": "x", "producer_id": found.producer_id, "epoch": found.producer_epoch}
        wire.call(ADD_PARTITIONS_TO_TXN, 3, topics=[{"name": "tiny", "partitions": [0]}], **who)
        assert wire.call(END_TXN, 3, commits=False, **who).error == 0
        until(lambda: end_offset(wire, "tiny") == 1, 30, what="the marker")


def cost(broker, work, kernel=True):
    before = ticks(broker, kernel)
    work()
    return ticks(broker, kernel) - before


def test_the_partitions_of_a_topic_that_was_once_routed_do_not_each_ask_all_others(start_broker):
    broker = start_broker({"routing.memory.max.bytes": 4 << 30})
    plain, former = (create_topic(broker, partitions=3000, partitioner_mode=mode) for mode in ("clients", "route"))
    CommandLine(broker.executable, broker).ask("configs", "set", "--topic", former, "partitioner.mode=clients")
    with broker.connect(timeout=60) as wire:
        def write(topic):
            wire.call(PRODUCE, 9, topics=[{"name": topic, "partitions": [{"index": i, "records": batch()} for i in range(3000)]}])

        # What directories cost the kernel swings with the disk's load.
        assert cost(broker, lambda: write(former), kernel=False) < 100 + 4 * cost(broker, lambda: write(plain), kernel=False)
    broker.kill()


def test_a_listener_without_descriptors_does_not_spin(start_broker):
    port = free_port()
    broker = start_broker({"http.listener": f"127.0.0.1:{port}"})
    limits = resource.prlimit(broker.process.pid, resource.RLIMIT_NOFILE)
    resource.prlimit(broker.process.pid, resource.RLIMIT_NOFILE, (3, limits[1]))
    with broker.connect() as wire, socket.create_connection(("127.0.0.1", port)):
        assert cost(broker, lambda: select.select([wire.socket], [], [], 1)) < 15
        resource.prlimit(broker.process.pid, resource.RLIMIT_NOFILE, limits)
        assert wire.call(API_VERSIONS, 0).error == 0


def test_a_join_that_waits_keeps_no_buffers_of_its_closed_connection(start_broker):
    broker = start_broker({"group.initial.rebalance.delay.ms": "60000"})
    serving(broker, "g")
    rows = [{"name": "none", "partitions": [{"index": 0, "records": bytes(30_000)}]}]
    frames = framed(request_bytes(PRODUCE, 9, 1, {"topics": rows})) * 70 + framed(request_bytes(JOIN_GROUP, 3, 2, {
        "group": "g", "session": 60_000, "rebalance": 60_000, "type": "x", "protocols": [{"name": "r", "metadata": b""}]}))
    before = broker.rss()
    for _ in range(500):
        with broker.connect() as wire:
            wire.write(frames)
            for _ in range(70):
                wire.frame()
    assert broker.rss() - before < 40 * MIB
