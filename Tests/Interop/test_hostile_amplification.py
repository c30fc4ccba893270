"""Small requests that ask for large work: each is answered or refused, and a healthy client keeps its pace."""
import concurrent.futures
import pathlib
import resource
import select
import socket
import subprocess
import threading
import time
import urllib.request

import pytest

import hostile
from broker import partition_directory, until
from bystander import MIB
from conftest import create_topic
from groups import INCONSISTENT_GROUP_PROTOCOL, MEMBER_ID_REQUIRED, fresh, serving, subscription
from hostile import Hostile
from messages import (API_VERSIONS, CREATE_TOPICS, DELETE_TOPICS, DESCRIBE_CONFIGS, DESCRIBE_GROUPS, FETCH,
                      INCREMENTAL_ALTER_CONFIGS, JOIN_GROUP, LEAVE_GROUP, LIST_OFFSETS, METADATA, OFFSET_COMMIT,
                      OFFSET_FETCH, PRODUCE)
from records import Record, batch, compress, now, varint
from talk import end_offset, fetch, produce, producer_id, values
from test_hostile_load import unnoticed
from wire import framed, request_bytes

pytestmark = pytest.mark.alone
ZSTD = 4
INVALID_REQUEST = 42


@pytest.fixture(scope="module")
def victim(start_module_broker):
    return start_module_broker({"group.initial.rebalance.delay.ms": "0", "group.min.session.timeout.ms": "100"})


def attack(broker, request, what, frame, api, version, times=1, left=32 * MIB):
    """Sends a frame that was written beforehand so many times, each on a connection of its own; gives the answers that differ."""
    answers = set()
    with unnoticed(broker, request, what, left=left, seconds=4):
        for _ in range(times):
            with broker.connect(timeout=120) as wire:
                wire.write(frame)
                answers.add(wire.frame())
    return [wire.decode(answer, api, version)[1] for answer in answers]


def test_one_config_resource_asked_for_twenty_thousand_times(victim, request):
    frame = framed(request_bytes(DESCRIBE_CONFIGS, 4, 1, {
        "resources": [{"type": 4, "name": "1"}] * 20_000, "documentation": True}))
    (answer,) = attack(victim, request, "20,000 times a broker's configs", frame, DESCRIBE_CONFIGS, 4)
    assert len(answer.results) == 1


def test_one_topic_of_many_partitions_asked_for_twenty_thousand_times(victim, request):
    name = create_topic(victim, partitions=5000)
    frame = framed(request_bytes(METADATA, 9, 1, {"topics": [{"name": name}] * 20_000}))
    answers = attack(victim, request, "20,000 times a topic of 5,000 partitions", frame, METADATA, 9, times=20)
    assert {(len(answer.topics), len(answer.topics[0].partitions)) for answer in answers} == {(1, 5000)}


def test_the_controller_does_not_wait_for_a_large_answer_about_topics_that_are_created(victim):
    names = [fresh()] + [f"!{number}" for number in range(400_000)]
    frame = framed(request_bytes(METADATA, 1, 1, {"topics": [{"name": name} for name in names]}))
    with victim.connect(timeout=120) as large, victim.connect(timeout=120) as wire:
        begun, slowest = time.monotonic(), 0
        large.write(frame)
        while not select.select([large.socket], [], [], 0.01)[0]:
            asked = time.monotonic()
            wire.call(DELETE_TOPICS, 5, names=["none"])
            slowest = max(slowest, time.monotonic() - asked)
        assert slowest < (time.monotonic() - begun) / 4


def test_no_network_thread_makes_the_answer_to_a_fetch_of_very_many_partitions(start_broker):
    broker = start_broker()
    head = request_bytes(FETCH, 4, 1, {"topics": [{"name": "none"}]})[:-4] + (400_000).to_bytes(4, "big")
    frame = framed(head + b"".join(index.to_bytes(4, "big") + bytes(12) for index in range(400_000)))
    with broker.connect(timeout=120) as wire:
        wire.write(frame)
        assert len(wire.frame()) > 400_000
    threads = pathlib.Path(f"/proc/{broker.process.pid}/task").iterdir()
    ticks = [((path / "comm").read_text(), int((path / "stat").read_text().rpartition(")")[2].split()[11]))
             for path in threads]
    assert 8 * sum(count for name, count in ticks if name.startswith("NIO-ELT")) < sum(count for _, count in ticks)


def test_one_large_group_asked_for_twenty_thousand_times(victim, request):
    group = serving(victim, fresh())
    with victim.connect() as wire:
        wire.call(JOIN_GROUP, 3, group=group, session=30_000, rebalance=100, type="consumer",
                  protocols=[{"name": "range", "metadata": bytes(600_000)}])
        frame = framed(request_bytes(DESCRIBE_GROUPS, 4, 1, {"groups": [group] * 20_000}))
        (answer,) = attack(victim, request, "20,000 times a group", frame, DESCRIBE_GROUPS, 4)
    assert len(answer.groups) == 1


def test_one_offset_asked_for_sixty_thousand_times(victim, request):
    group, name = serving(victim, fresh()), create_topic(victim, partitions=2)
    with victim.connect() as wire:
        wire.call(OFFSET_COMMIT, 8, group=group, generation=-1, topics=[{"name": name, "partitions": [
            {"index": 0, "offset": 5, "metadata": "x" * 4000}]}])
    partitions = [{"name": name, "partitions": [0] * 60_000}, {"name": name, "partitions": [1, 0]}]
    frame = framed(request_bytes(OFFSET_FETCH, 7, 1, {"group": group, "topics": partitions}))
    (answer,) = attack(victim, request, "60,000 times an offset", frame, OFFSET_FETCH, 7)
    assert [[(row.index, row.offset) for row in topic.partitions] for topic in answer.topics] == [[(0, 5)], [(1, -1)]]


def test_configs_of_groups_that_nobody_has_made(victim, request):
    """Each name has configs, so a request can ask for as much as it likes."""
    frame = framed(request_bytes(DESCRIBE_CONFIGS, 4, 1, {
        "resources": [{"type": 32, "name": f"{number}"} for number in range(100_000)], "documentation": True}))
    (answer,) = attack(victim, request, "the configs of 100,000 groups", frame, DESCRIBE_CONFIGS, 4, left=64 * MIB)
    assert {row.error for row in answer.results} == {0, INVALID_REQUEST}


def test_min_insync_replicas_of_thousands_of_topics_is_changed_as_soon_as_any_config(start_broker):
    names = [f"t{number}" for number in range(3000)]
    with start_broker().connect(timeout=120) as wire:
        wire.call(CREATE_TOPICS, 5, topics=[{"name": name, "partitions": 1, "replication": 1} for name in names])

        def seconds(config):
            begun = time.monotonic()
            wire.call(INCREMENTAL_ALTER_CONFIGS, 1, resources=[
                {"type": 2, "name": name, "configs": [{"name": config, "value": "2"}]} for name in names])
            return time.monotonic() - begun

        assert seconds("min.insync.replicas") < 3 * seconds("retention.ms") + 1


def test_large_answers_that_nobody_takes(victim, request):
    frame = framed(request_bytes(DESCRIBE_CONFIGS, 4, 1, {
        "resources": [{"type": 32, "name": f"{number}"} for number in range(5_000)], "documentation": True}))
    with unnoticed(victim, request, "40 answers of 10 MB that nobody reads", left=64 * MIB):
        wires = [victim.connect() for _ in range(40)]
        for wire in wires:
            wire.write(frame)
        later = time.monotonic() + 20
        until(lambda: time.monotonic() > later, 25, what="the answers")
        assert victim.rss() < 700 * MIB
        for wire in wires:
            wire.close()


def test_who_does_not_take_a_large_answer_makes_room_for_one_who_does(start_broker):
    broker = start_broker({"queued.max.request.bytes": str(40 * MIB)})
    asked = {"resources": [{"type": 32, "name": f"{number}"} for number in range(5_000)], "documentation": True}
    idle = [broker.connect() for _ in range(5)]
    for wire in idle:
        wire.write(framed(request_bytes(DESCRIBE_CONFIGS, 4, 1, asked)))
    until(lambda: len(select.select([wire.socket for wire in idle], [], [], 0)[0]) == len(idle), 30, what="their answers")
    later = time.monotonic() + 0.3
    until(lambda: time.monotonic() > later, what="the time in which who reads has read")
    with broker.connect(timeout=60) as wire:
        wire.write(framed(request_bytes(DESCRIBE_CONFIGS, 4, 1, asked)))
        left = int.from_bytes(wire.socket.recv(4, socket.MSG_WAITALL), "big")
        assert left > 8 * MIB
        while left:
            piece = wire.socket.recv(MIB)
            assert piece, "it was closed"
            left -= len(piece)
    for wire in idle:
        wire.close()


def test_a_member_that_knows_half_a_million_protocols(victim, request):
    protocols = [{"name": f"{number:x}", "metadata": b""} for number in range(500_000)]
    frame = framed(request_bytes(JOIN_GROUP, 3, 1, {
        "group": serving(victim, fresh()), "session": 10_000, "rebalance": 1000, "type": "consumer",
        "protocols": protocols}))
    (answer,) = attack(victim, request, "half a million protocols", frame, JOIN_GROUP, 3, left=64 * MIB)
    assert answer.error == INCONSISTENT_GROUP_PROTOCOL


def test_fetches_of_many_partitions_that_wait_for_a_busy_one(victim, request):
    """Each record wakes them, and they wait again."""
    many, busy = create_topic(victim, partitions=200), create_topic(victim)
    with victim.connect() as writer:
        produce(writer, busy)
        frame = framed(request_bytes(FETCH, 11, 1, {"max_wait": 2**31 - 1, "min_bytes": len(batch()) + 20, "topics": [
            {"name": busy, "partitions": [{"index": 0, "offset": 0, "max_bytes": 1}]},
            {"name": many, "partitions": [{"index": index, "offset": 0, "max_bytes": 1} for index in range(200)]}]}))
        with unnoticed(victim, request, "400 fetches that are woken and wait again", left=64 * MIB):
            wires = [victim.connect() for _ in range(100)]
            for wire in wires:
                wire.write(frame * 4)
            later = time.monotonic() + 5
            while time.monotonic() < later:
                produce(writer, busy)
            for wire in wires:
                wire.close()


def test_fetches_that_wait_leave_room_for_a_large_request(start_broker):
    broker = start_broker({"queued.max.request.bytes": str(4 * MIB)})
    quiet, other = create_topic(broker), create_topic(broker)
    frame = framed(request_bytes(FETCH, 11, 1, {"max_wait": 2**31 - 1, "min_bytes": 1, "rack": "r" * 12_000, "topics": [
        {"name": quiet, "partitions": [{"index": 0, "offset": 0}] * 51}]}))
    wires = [broker.connect() for _ in range(100)]
    for wire in wires:
        wire.write(frame * 5)
    with broker.connect(timeout=10) as writer:
        for _ in range(20):
            assert produce(writer, other, batch([Record(b"x" * 500_000)])).error == 0
    for wire in wires:
        wire.close()


@pytest.mark.parametrize("idlers, writers", [(100, 1), (0, 20)])
def test_large_requests_that_come_in_pieces_get_through_a_full_budget(start_broker, idlers, writers):
    broker = start_broker({"queued.max.request.bytes": str(2 * MIB)})
    frame = framed(request_bytes(PRODUCE, 7, 1, {"acks": 1, "timeout": 10_000, "topics": [
        {"name": create_topic(broker), "partitions": [{"index": 0, "records": batch([Record(b"x" * 900_000)])}]}]}))

    def write(wire):
        for start in range(0, len(frame), 150_000):
            time.sleep(0.02)
            wire.write(frame[start:start + 150_000])
        return wire.receive(PRODUCE, 7)[1].topics[0].partitions[0].error

    wires = [broker.connect(timeout=10) for _ in range(idlers + writers)]
    for wire in wires[:idlers]:
        wire.write(frame[:60_000])
    with concurrent.futures.ThreadPoolExecutor(writers) as threads:
        assert list(threads.map(write, wires[idlers:])) == [0] * writers
    for wire in wires:
        wire.close()


@pytest.mark.parametrize("storage", ["file", "memory"])
def test_answers_of_many_small_partitions_take_little_memory(start_broker, storage):
    broker = start_broker()
    name, records = create_topic(broker, partitions=1000, storage=storage), batch([Record(bytes(15_000))])
    with broker.connect(timeout=60) as wire:
        assert {produce(wire, name, records, partition=index).error for index in range(1000)} == {0}
    wires = [broker.connect(timeout=60) for _ in range(30)]
    for wire in wires:
        wire.send(FETCH, 11, max_bytes=50 * MIB, topics=[
            {"name": name, "partitions": [{"index": index, "offset": 0} for index in range(1000)]}])
        assert select.select([wire.socket], [], [], 60)[0]
    # Whole in memory they would not fit, and some of their readers would have been sent away.
    for wire in wires:
        assert len(wire.frame()) > (4 * MIB if storage == "memory" else MIB + 64 * 15_000)
        wire.close()


def test_hundreds_that_read_slowly_from_memory_leave_each_other_room(start_broker):
    broker = start_broker({"socket.send.buffer.bytes": 65536})
    name, records = create_topic(broker, partitions=4, storage="memory"), batch([Record(bytes(15_000))])
    with broker.connect(timeout=60) as wire:
        assert {produce(wire, name, records, partition=index % 4).error for index in range(320)} == {0}
    wires = [broker.connect(timeout=60) for _ in range(150)]
    for wire in wires:
        wire.send(FETCH, 11, max_bytes=50 * MIB, topics=[
            {"name": name, "partitions": [{"index": index, "offset": 0, "max_bytes": 2 * MIB} for index in range(4)]}])
    for wire in wires:
        assert select.select([wire.socket], [], [], 60)[0]
    for wire in wires:
        assert len(wire.frame()) > 200_000
        wire.close()


def test_answers_that_are_read_faster_than_they_are_sent_do_not_pile_up(start_broker):
    broker = start_broker({"socket.send.buffer.bytes": 16384, "num.network.threads": 1, "queued.max.request.bytes": 40 * MIB})
    name = create_topic(broker, storage="memory")
    wires = [broker.connect(timeout=60) for _ in range(900)]
    for wire in wires:
        wire.send(FETCH, 11, max_wait=60_000, topics=[{"name": name, "partitions": [{"index": 0, "offset": 0}]}])
    with broker.connect(timeout=60) as wire:
        assert produce(wire, name, batch([Record(bytes(900_000))])).error == 0
    for wire in wires:
        wire.socket.recv(1, socket.MSG_PEEK)
    assert broker.peak_rss() < 350 * MIB
    for wire in wires:
        wire.close()


def test_one_answer_may_be_larger_than_the_room_for_all(start_broker):
    broker = start_broker({"queued.max.request.bytes": 100_000})
    name, records = create_topic(broker, partitions=1001), batch([Record(bytes(10_000))])
    with broker.connect(timeout=60) as wire:
        assert {produce(wire, name, records, partition=index).error for index in range(20)} == {0}
        wire.send(FETCH, 11, topics=[{"name": name, "partitions": [{"index": index, "offset": 0} for index in range(1001)]}])
        assert len(wire.frame()) > 200_000


def test_many_topics_go_that_many_groups_have_never_read(victim, request):
    name = create_topic(victim)
    names = [f"going-{number}" for number in range(2000)]
    with victim.connect(timeout=60) as wire:
        wire.call(CREATE_TOPICS, 5, topics=[{"name": one, "partitions": 1, "replication": 1} for one in names])
        for number in range(10_000):
            group = f"reader-{number}" if number else serving(victim, "reader-0")
            wire.call(OFFSET_COMMIT, 8, group=group, generation=-1, topics=[{"name": name, "partitions": [
                {"index": 0, "offset": 1}]}])
        with unnoticed(victim, request, "2,000 topics deleted beside 10,000 groups", left=64 * MIB):
            answer = wire.call(DELETE_TOPICS, 5, names=names)
    assert {row.error for row in answer.topics} == {0}


def test_a_lookup_by_time_does_not_wait_for_one_in_bombs(start_broker):
    victim = start_broker()
    mined, plain = create_topic(victim, partitions=40), create_topic(victim, partitions=6)
    bomb = batch([Record(bytes(100 * MIB))], codec=ZSTD)

    def times(name, count):
        return [{"name": name, "partitions": [{"index": index, "timestamp": 1} for index in range(count)]}]

    with victim.connect(timeout=60) as wire, victim.connect(timeout=60) as other:
        assert {produce(wire, mined, bomb, partition=index).error for index in range(40)} == {0}
        wire.write(framed(request_bytes(LIST_OFFSETS, 7, 1, {"topics": times(mined, 40)})))
        for _ in range(3):
            assert {row.error for row in other.call(LIST_OFFSETS, 7, topics=times(plain, 6)).topics[0].partitions} == {0}
        assert not select.select([wire.socket], [], [], 0)[0]
        assert {(row.error, row.offset) for row in wire.receive(LIST_OFFSETS, 7)[1].topics[0].partitions} == {(0, 0)}


def test_a_request_does_not_wait_for_each_connection_of_one_who_asks_for_costly_things(start_broker):
    victim = start_broker()
    name, wires = create_topic(victim), [victim.connect(timeout=120) for _ in range(60)]
    assert produce(wires[0], name, batch([Record(bytes(100 * MIB))], codec=ZSTD)).error == 0

    def answered():
        return len(select.select([wire.socket for wire in wires], [], [], 0)[0])

    for wire in wires:
        wire.send(LIST_OFFSETS, 7, topics=[{"name": name, "partitions": [{"index": 0, "timestamp": 1}]}])
    until(answered, 60, what="the first answer")
    with victim.connect(timeout=120) as other:
        assert other.call(DESCRIBE_CONFIGS, 4, resources=[{"type": 2, "name": name}]).results[0].error == 0
    assert answered() < 40
    victim.kill()


def test_a_router_does_not_wait_for_those_of_topics_with_costly_records(start_broker):
    def routed_count():
        return sum(end_offset(wire, name, index) for name in mined for index in range(8))

    victim = start_broker()
    # Of one topic a user may have eight such batches waiting.
    *mined, plain = (create_topic(victim, partitions=count, partitioner_mode="route") for count in [8] * 13 + [1])
    record = b"\0\0\0\2a\2v" + varint(500_000) + b"\0\1" * 500_000  # empty headers
    costly = batch([Record()] * 2, codec=ZSTD,
                   payload=compress(ZSTD, varint(len(record)) + record + Record(key=b"b").encode(1, 0, 0)))
    with victim.connect(timeout=120) as miner, victim.connect(timeout=120) as wire:
        # Its answer may come only when all is routed.
        miner.send(PRODUCE, 9, acks=1, topics=[{"name": name, "partitions": [
            {"index": index, "records": costly} for index in range(8)]} for name in mined])
        until(lambda: len(list(victim.data.glob("__intake*/partition.metadata"))) >= 104, 120, 0.01, "all taken in")
        assert produce(wire, plain, batch()).error == 0
        until(lambda: end_offset(wire, plain), 120, 0.01, "the record")
        assert routed_count() < 160
    victim.kill()


def test_a_time_in_a_batch_that_decompresses_to_a_hundred_megabytes(victim, request):
    names = [create_topic(victim) for _ in range(20)]
    bomb = batch([Record(bytes(100 * MIB))], codec=ZSTD)
    assert len(bomb) < 20_000
    with victim.connect(timeout=60) as wire:
        for name in names:
            assert produce(wire, name, bomb).error == 0
    frame = framed(request_bytes(LIST_OFFSETS, 7, 1, {"topics": [
        {"name": name, "partitions": [{"index": 0, "timestamp": 1}]} for name in names]}))
    (answer,) = attack(victim, request, "a time in 20 bombs", frame, LIST_OFFSETS, 7, left=300 * MIB)
    assert {row.partitions[0].error for row in answer.topics} == {0}


def test_bombs_for_a_hundred_partitions_in_one_request(victim, request):
    name = create_topic(victim, partitions=100)
    bomb = batch([Record(bytes(100 * MIB))], codec=ZSTD)
    with victim.connect() as wire:  # Each log keeps its file open.
        wire.call(PRODUCE, 9, topics=[{"name": name, "partitions": [
            {"index": index, "records": batch()} for index in range(100)]}])
    frame = framed(request_bytes(PRODUCE, 9, 1, {"topics": [{"name": name, "partitions": [
        {"index": index, "records": bomb} for index in range(100)]}]}))
    (answer,) = attack(victim, request, "100 bombs in one request", frame, PRODUCE, 9, left=300 * MIB)
    assert {row.error for row in answer.topics[0].partitions} == {0}


def test_large_batches_keep_their_order_behind_small_ones(victim):
    """A batch that takes long goes another way; what the same client sends after it must not overtake."""
    name = create_topic(victim)
    with victim.connect(timeout=60) as wire:
        identity, epoch = producer_id(wire)
        for number in range(40):
            value = bytes(8 * MIB) if number % 4 == 0 else b"%d" % number
            wire.send(PRODUCE, 9, topics=[{"name": name, "partitions": [{"index": 0, "records": batch(
                [Record(value)], codec=ZSTD, producer_id=identity, epoch=epoch, sequence=number)}]}])
        found = [wire.receive(PRODUCE, 9)[1].topics[0].partitions[0] for _ in range(40)]
    assert [(row.error, row.base_offset) for row in found] == [(0, number) for number in range(40)]


def test_sessions_of_partitions_that_do_not_exist(victim, request):
    partitions = [{"index": index, "offset": 0} for index in range(200_000)]
    frame = framed(request_bytes(FETCH, 11, 1, {"session_id": 0, "session_epoch": 0, "max_wait": 0, "topics": [
        {"name": "absent", "partitions": partitions}]}))
    answers = attack(victim, request, "6 fetches that begin sessions of 200,000 partitions", frame, FETCH, 11,
                     times=6, left=64 * MIB)
    assert {answer.session_id for answer in answers} == {0}


def test_thousands_join_one_group_and_never_sync(victim, request):
    group, each, count = serving(victim, fresh()), 400, 25
    frame = framed(request_bytes(JOIN_GROUP, 3, 1, {
        "group": group, "session": 6000, "rebalance": 2000, "type": "consumer",
        "protocols": [{"name": "range", "metadata": subscription("t")}]}))
    with unnoticed(victim, request, f"{each * count} members of one group", left=64 * MIB, seconds=8):
        wires = [victim.connect(timeout=60) for _ in range(count)]
        for wire in wires:
            wire.write(frame * each)
        end = time.monotonic() + 6
        until(lambda: time.monotonic() > end, 8, what="the rebalances")
        for wire in wires:
            wire.close()


def test_groups_that_are_joined_and_left_leave_nothing(victim, request):
    serving(victim, fresh())
    with unnoticed(victim, request, "4,000 groups with long names, joined and left", left=24 * MIB), \
            victim.connect(timeout=60) as wire:
        for number in range(4000):
            group = f"{number}-" + "x" * 30_000
            member = wire.call(JOIN_GROUP, 4, group=group, session=1_800_000, rebalance=2**31 - 1, type="consumer",
                               protocols=[{"name": "range", "metadata": b""}])
            assert member.error == MEMBER_ID_REQUIRED
            assert wire.call(LEAVE_GROUP, 0, group=group, member=member.member).error == 0


def test_hundreds_of_thousands_of_requests_in_one_go(victim, request):
    with victim.connect() as wire:
        wire.write(framed(request_bytes(API_VERSIONS, 0, 5, {})))
        size = len(wire.frame()) + 4
    attacker = Hostile(victim, hostile.flood, seconds=60, size=size)
    with unnoticed(victim, request, "200,000 requests in one go", left=64 * MIB, seconds=4):
        assert attacker.result(90) == 200_000


@pytest.mark.parametrize("policy", ["delete", "compact"])
def test_times_at_the_edge_are_survived_also_later_and_after_a_restart(start_broker, policy):
    broker = start_broker({"log.cleaner.backoff.ms": "200", "log.retention.check.interval.ms": "200",
                           "producer.id.expiration.ms": "1000"})
    name = create_topic(broker, cleanup_policy=policy, segment_ms=100)
    begun, stored = now(), 0
    with broker.connect() as wire:
        for time_stamp in (begun - 2**63 + 600, begun - 2**63 + 1000, -2**63, -2**63 + 1, -2, -1, 0, begun + 1000,
                           begun + 3_600_000, 2**63 - 1):
            identity, epoch = producer_id(wire)
            records = batch([Record(b"v", b"%d" % stored, timestamp=time_stamp)], producer_id=identity, epoch=epoch,
                            sequence=0)
            stored += produce(wire, name, records).error == 0
    assert stored >= 4
    for _ in range(2):
        later = time.monotonic() + 2
        until(lambda: time.monotonic() > later, 3, what="the broker's own work")
        assert broker.alive(), broker.log(40)
        broker.restart()


EXTREMES = ["2147483647", "9223372036854775807", "100000", "0", "-1", "-2147483648", "", "x", "1e9", " 7 "]


def test_no_config_keeps_the_broker_from_starting(start_broker):
    broker = start_broker()
    with broker.connect(timeout=60) as wire:
        described = wire.call(DESCRIBE_CONFIGS, 4, resources=[{"type": 4, "name": "1"}]).results[0].configs
        keys = [row.name for row in described if not row.read_only]
        assert len(keys) > 50
        accepted = 0
        for value in EXTREMES:
            for key in keys:
                answer = wire.call(INCREMENTAL_ALTER_CONFIGS, 1, resources=[
                    {"type": 4, "name": "1", "configs": [{"name": key, "operation": 0, "value": value}]}])
                accepted += answer.responses[0].error == 0
            assert broker.alive(), f"{value!r}: {broker.log(40)}"
    assert accepted > 20
    broker.restart()
    with broker.connect() as wire:
        assert wire.call(API_VERSIONS, 0).error == 0


NUMBERS = {3, 4, 5, 6}  # The types of configs that are numbers.


@pytest.mark.parametrize("value", ["9223372036854775807", "2147483647", "1", "0", "-1"])
def test_no_number_in_the_configuration_ends_the_broker(start_broker, value):
    with start_broker().connect() as wire:
        described = wire.call(DESCRIBE_CONFIGS, 4, resources=[{"type": 4, "name": "1"}]).results[0].configs
    # With these the broker would be another, or nobody could talk to it for long.
    left = {row.name for row in described if row.type in NUMBERS} - {
        "node.id", "broker.id", "max.connections", "max.connections.per.ip", "socket.request.max.bytes",
        "connections.max.idle.ms", "queued.max.request.bytes"}
    assert len(left) > 150
    for _ in range(40):
        try:
            broker = start_broker({name: value for name in sorted(left)})
            break
        except AssertionError as error:
            # It says what it does not take.
            assert "exit code -" not in str(error), error
            refused = {name for name in left if f"'{name}'" in str(error) or f" {name} " in str(error)}
            assert refused, error
            left -= refused
    with broker.connect(timeout=30) as wire:
        wire.call(CREATE_TOPICS, 5, topics=[{"name": "t", "partitions": 1, "replication": 1}])
        for _ in range(3):
            produce(wire, "t")
            fetch(wire, "t")
        wire.call(JOIN_GROUP, 3, group="g", session=10_000, type="consumer",
                  protocols=[{"name": "range", "metadata": subscription("t")}]) if value == "1" else None
    later = time.monotonic() + 2
    until(lambda: time.monotonic() > later, 3, what="the broker's own work")
    assert broker.alive(), broker.log(40)
    assert broker.stop()[0] == 0


@pytest.mark.parametrize("descriptors", [300, 1024])
def test_a_storm_of_connections_at_the_start_is_survived(start_broker, descriptors):
    broker = start_broker()
    name = create_topic(broker)
    with broker.connect() as wire:
        produce(wire, name, batch([Record(b"kept")]))
    broker.stop()
    executable, ending = broker.executable, threading.Event()

    def storm():
        held = []
        while not ending.is_set():
            try:
                held.append(socket.create_connection((broker.host, broker.port), timeout=1))
            except OSError:
                ending.wait(0.001)
            if len(held) > descriptors + 200:
                ending.wait(0.05)
        for one in held:
            one.close()

    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    stormers = [threading.Thread(target=storm, daemon=True) for _ in range(4)]
    for one in stormers:
        one.start()
    try:
        for _ in range(4):
            start_limited(broker, executable, descriptors)
            later = time.monotonic() + 1
            until(lambda: time.monotonic() > later, 2, what="a second of storm")
            assert broker.alive(), broker.log(40)
            broker.kill()
    finally:
        ending.set()
        for one in stormers:
            one.join(10)
        resource.setrlimit(resource.RLIMIT_NOFILE, (soft, hard))
    broker.start()
    with broker.connect() as wire:
        assert values(fetch(wire, name)) == [b"kept"]
        assert wire.call(CREATE_TOPICS, 5, topics=[{"name": "new", "partitions": 1, "replication": 1}]).topics[0].error == 0


def start_limited(broker, executable, descriptors):
    """Starts the broker where it may open so few files, whatever it asks for."""
    broker.process = subprocess.Popen(
        ["prlimit", f"--nofile={descriptors}:{descriptors}", executable, "start", "--data", str(broker.data), "--port",
         str(broker.port)], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=open(broker.errors.name, "ab"))
    broker.ready = broker.ready_line(time.monotonic() + 20)


def test_health_answers_while_strangers_hold_its_port(start_broker):
    broker = start_broker({"http.listener": "127.0.0.1:0"})
    http = broker.ready["http"]
    address = (http["host"], http["port"])
    strangers = [socket.create_connection(address) for _ in range(64)]
    try:
        for _ in range(20):
            with urllib.request.urlopen(f"http://{address[0]}:{address[1]}/livez", timeout=2) as answer:
                assert answer.status == 200
            strangers.append(socket.create_connection(address))
    finally:
        for one in strangers:
            one.close()


def test_health_answers_while_pages_are_asked_for_and_not_taken(start_broker):
    broker = start_broker({"http.listener": "127.0.0.1:0"})
    with broker.connect(timeout=30) as wire:
        wire.call(CREATE_TOPICS, 5, topics=[{"name": f"{number}-" + "x" * 200, "partitions": 1, "replication": 1}
                                            for number in range(2000)])
    http = broker.ready["http"]
    address = (http["host"], http["port"])
    strangers = []
    for _ in range(60):
        stranger = socket.create_connection(address)
        stranger.sendall(b"GET /metrics HTTP/1.1\r\nHost: localhost\r\n\r\n" * 50)
        strangers.append(stranger)
    try:
        for _ in range(20):
            with urllib.request.urlopen(f"http://{address[0]}:{address[1]}/livez", timeout=2) as answer:
                assert answer.status == 200
        assert broker.rss() < 500 * MIB
    finally:
        for one in strangers:
            one.close()


def test_the_leader_of_a_large_group_asks_for_its_members_again_and_again(start_broker, request):
    victim = start_broker({"group.initial.rebalance.delay.ms": "2000"})
    group = serving(victim, fresh())
    join = {"group": group, "session": 30_000, "rebalance": 1000, "type": "consumer"}
    wires = [victim.connect(timeout=60) for _ in range(200)]
    for wire in wires:
        wire.send(JOIN_GROUP, 3, **join, protocols=[{"name": "range", "metadata": bytes(100_000)}])
    answers = [wire.receive(JOIN_GROUP, 3)[1] for wire in wires]
    leader = answers[0].leader
    assert len(next(one for one in answers if one.member == leader).members) == 200
    frame = framed(request_bytes(JOIN_GROUP, 3, 1, {
        **join, "member": leader, "protocols": [{"name": "range", "metadata": bytes(100_000)}]}))
    with unnoticed(victim, request, "the leader of 200 members asks 90 times", left=64 * MIB):
        again = [victim.connect(timeout=60) for _ in range(30)]
        for wire in again:
            wire.write(frame * 3)
        later = time.monotonic() + 5
        until(lambda: time.monotonic() > later, 10, what="the answers")
        assert victim.rss() < 900 * MIB
        for wire in wires + again:
            wire.close()


def test_a_topic_of_thousands_of_segments_goes_at_once(victim):
    """Each has files to flush, which the deletion must not wait for."""
    name, begun = create_topic(victim, segment_ms=1), now() - 10**9
    with victim.connect(timeout=60) as wire, victim.connect(timeout=60) as other:
        for number in range(5000):
            wire.send(PRODUCE, 9, topics=[{"name": name, "partitions": [
                {"index": 0, "records": batch([Record(b"v", timestamp=begun + number * 5)])}]}])
            wire.receive(PRODUCE, 9)
        later = time.monotonic() + 1.5
        until(lambda: time.monotonic() > later, 3, what="a flush")
        asked = time.monotonic()
        wire.send(DELETE_TOPICS, 5, names=[name])
        answer = other.call(CREATE_TOPICS, 5, topics=[{"name": name + "-2", "partitions": 1, "replication": 1}])
        assert answer.topics[0].error == 0
        assert wire.receive(DELETE_TOPICS, 5)[1].topics[0].error == 0
        assert time.monotonic() - asked < 5


def test_one_record_does_not_have_a_whole_segment_allocated(start_broker):
    broker = start_broker()
    name = create_topic(broker, preallocate="true", segment_bytes=32 * MIB)
    with broker.connect() as wire:
        assert produce(wire, name).error == 0
    assert sum(path.stat().st_blocks for path in partition_directory(broker, name).glob("*.log")) * 512 < MIB
