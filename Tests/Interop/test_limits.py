"""Connections that idle, come in too many, or break off; and many clients at once on one partition."""
import concurrent.futures
import pathlib
import resource
import select
import signal
import socket
import struct
import threading

import pytest

from broker import PROMPT, Broker, until
from bystander import Bystander
from conftest import create_topic
from messages import API_VERSIONS, DELETE_RECORDS, DESCRIBE_CONFIGS, FETCH, LIST_OFFSETS, PRODUCE, WRITE_TXN_MARKERS
from records import Record, batch
from talk import end_offset, fetch, place, produce, producer_id, values
from wire import Closed, framed, request_bytes


def test_idle_connections_are_closed(start_broker):
    broker = start_broker({"connections.max.idle.ms": "700"})
    name = create_topic(broker)
    with Bystander(broker, name), broker.connect() as idle:
        assert idle.call(API_VERSIONS, 0).error == 0
        assert idle.closed_within(6)


@pytest.mark.parametrize("work", ["records", "versions"])
def test_other_nodes_hear_from_a_broker_while_many_connections_have_much_to_do(start_broker, work):
    broker = start_broker({"num.network.threads": "1"})
    slow = batch([Record(b"", headers=[(b"", b"")] * 50_000)] * 19, codec=4)
    frame = framed(request_bytes(PRODUCE, 9, 1, {
        "topics": [{"name": create_topic(broker), "partitions": [{"index": 0, "records": slow}]}]}))
    if work == "versions":
        frame = framed(request_bytes(API_VERSIONS, 0, 1, {})) * 300
    watch, *crowd = (broker.connect(60) for _ in range(41 if work == "records" else 801))
    for wire in watch, *crowd:
        wire.call(API_VERSIONS, 0)
    broker.freeze()
    for wire in crowd:
        wire.write(frame * 3)
    watch.send(API_VERSIONS, 0)
    broker.process.send_signal(signal.SIGCONT)
    answer = watch.frame()
    # A whole turn is one request with records, or hundreds for the versions; where many wait it is a few of those.
    most = 0 if work == "records" else 100 * len(answer)
    assert any(not select.select([wire.socket], [], [], 0)[0] or len(wire.socket.recv(most + 1, socket.MSG_PEEK)) <= most
               for wire in reversed(crowd))
    broker.kill()


@pytest.mark.parametrize("count", [1, 2000])
def test_requests_of_nodes_do_not_wait_behind_slow_ones_of_clients(start_broker, count):
    broker = start_broker({"num.network.threads": "1"})
    topic, time = create_topic(broker), 1_000_000
    node, *crowd = (broker.connect(60) for _ in range(151))
    slow = batch([Record(b"", timestamp=time)] * 300_000 + [Record(b"", timestamp=time + 1)], codec=4)
    assert produce(node, topic, slow).error == 0
    markers = [{"producer_id": 1, "topics": []}] * count
    wanted = [{"index": index, "timestamp": time + 1} for index in range(min(count, 5))]
    node.call(WRITE_TXN_MARKERS, 1, markers=markers)
    for wire in crowd:
        wire.call(API_VERSIONS, 0)
    broker.freeze()
    for wire in crowd:
        wire.send(LIST_OFFSETS, 7, topics=[{"name": topic, "partitions": wanted}])
    node.send(WRITE_TXN_MARKERS, 1, markers=markers)
    broker.process.send_signal(signal.SIGCONT)
    node.frame()
    assert len(select.select([wire.socket for wire in crowd], [], [], 0)[0]) < 130
    broker.kill()


def test_large_fetches_that_wait_take_no_room_from_other_requests(start_broker):
    broker = start_broker({"queued.max.request.bytes": "1000000"})
    quiet, other = create_topic(broker), create_topic(broker)
    with broker.connect() as waiting, broker.connect() as wire:
        waiting.send(FETCH, 11, max_wait=2**31 - 1, topics=[place(quiet)],
                     forgotten=[{"name": "x", "partitions": [0] * 260_000}])
        for _ in range(50):
            assert produce(wire, other, batch([Record(bytes(20_000))])).error == 0


def test_no_answer_is_made_ahead_while_those_behind_waiting_fetches_have_used_up_their_room(start_broker):
    broker = start_broker({"queued.max.request.bytes": "1000000"})
    quiet, other = create_topic(broker), create_topic(broker)
    with broker.connect() as hoarder, broker.connect() as wire:
        hoarder.send(FETCH, 11, max_wait=2**31 - 1, topics=[place(quiet)])
        hoarder.send(DESCRIBE_CONFIGS, 4, documentation=True, resources=[{"type": 32, "name": f"{n}"} for n in range(1000)])

        def is_begun_after_the_fetch():
            wire.send(FETCH, 11, max_wait=200, topics=[place(other, end_offset(wire, other))])
            wire.send(PRODUCE, 9, topics=[{"name": other, "partitions": [{"index": 0, "records": batch()}]}])
            read = wire.receive(FETCH, 11)[1]
            assert wire.receive(PRODUCE, 9)[1].topics[0].partitions[0].error == 0
            return not values(read.topics[0].partitions[0])

        until(is_begun_after_the_fetch, what="one request at a time")
        hoarder.close()
        until(lambda: not is_begun_after_the_fetch(), what="several requests at a time again")


def test_a_waiting_fetch_is_not_idle(start_broker):
    broker = start_broker({"connections.max.idle.ms": "700"})
    name = create_topic(broker)
    with broker.connect() as wire:
        wire.send(FETCH, 11, topics=[place(name)], max_wait=2500)
        _, answer = wire.receive(FETCH, 11)
        assert answer.topics[0].partitions[0].error == 0


def test_a_topic_s_index_is_no_denser_than_the_broker_allows(start_broker):
    broker = start_broker()
    name = create_topic(broker, index_interval_bytes=0)
    with broker.connect() as wire:
        wire.call(PRODUCE, 9, topics=[{"name": name, "partitions": [{"index": 0, "records": batch()}] * 450}])
    broker.stop()
    (index,) = pathlib.Path(broker.directory).glob(f"**/{name}-0/*.index")
    assert 0 < index.stat().st_size < 100


def test_a_reader_of_committed_records_has_no_indexes_of_later_segments_read(start_broker):
    broker = start_broker({"log.index.interval.bytes": "0"})
    name = create_topic(broker, segment_index_bytes=120)
    with broker.connect() as wire:
        wire.call(PRODUCE, 9, topics=[{"name": name, "partitions": [{"index": 0, "records": batch()}] * 450}])
    broker.restart()

    def reads():
        return int(pathlib.Path(f"/proc/{broker.process.pid}/io").read_text().split("syscr:")[1].split()[0])

    with broker.connect() as wire:
        assert values(fetch(wire, name))
        before = reads()
        assert values(fetch(wire, name, isolation=1))
        assert reads() - before < 25, "of 28 segments behind it"


def test_of_very_many_refused_records_some_are_named(connection, topic):
    early = batch([Record(timestamp=2**62)] * 1000)
    answer = connection.call(PRODUCE, 9, topics=[{"name": topic(), "partitions": [{"index": 0, "records": early}] * 12}])
    assert [len(row.record_errors) for row in answer.topics[0].partitions] == [1000] * 10 + [1, 1]


def test_a_partition_that_is_always_flushed_takes_turns_with_others(start_broker):
    broker = start_broker({"background.threads": "1"})
    busy, other = (create_topic(broker, flush_messages=1) for _ in range(2))
    frames = framed(request_bytes(PRODUCE, 9, 1, {
        "acks": 0, "topics": [{"name": busy, "partitions": [{"index": 0, "records": batch()}]}]})) * 10_000
    is_over = threading.Event()
    with broker.connect(60) as flood, broker.connect(PROMPT) as wire, concurrent.futures.ThreadPoolExecutor() as pool:
        def keep_writing():
            while not is_over.is_set():
                flood.write(frames)

        pool.submit(keep_writing)
        try:
            until(lambda: end_offset(wire, busy) > 0, what="the flood")
            for _ in range(10):
                assert produce(wire, other).error == 0
        finally:
            is_over.set()


def test_deletions_of_records_that_wait_together_share_their_checkpoints(start_broker):
    broker = start_broker()
    name = create_topic(broker, "t" * 200, partitions=100)
    wires = [broker.connect(60) for _ in range(100)]
    rows = [{"index": index, "records": batch()} for index in range(100)]
    wires[0].call(PRODUCE, 9, topics=[{"name": name, "partitions": rows}])

    def written_for(askers):
        def written():
            return int(pathlib.Path(f"/proc/{broker.process.pid}/io").read_text().split()[3])

        before = written()
        broker.freeze()
        for wire in askers:
            wire.send(DELETE_RECORDS, 2, topics=[{"name": name, "partitions": [{"index": 0, "offset": 1}]}])
        broker.process.send_signal(signal.SIGCONT)
        assert not any(wire.receive(DELETE_RECORDS, 2)[1].topics[0].partitions[0].error for wire in askers)
        return written() - before

    assert written_for(wires) < 60 * written_for(wires[:1])


def test_a_broker_out_of_descriptors_recovers(start_broker):
    broker = start_broker({"socket.listen.backlog.size": "1000"})
    name = create_topic(broker)
    with Bystander(broker, name):
        few = broker.descriptors() + 30
        resource.prlimit(broker.process.pid, resource.RLIMIT_NOFILE, (few, few))
        crowd = []
        try:
            for _ in range(200):
                crowd.append(socket.create_connection((broker.host, broker.port), timeout=5))
            until(lambda: broker.descriptors() >= few - 2, what="all descriptors in use")
        finally:
            for one in crowd:
                one.close()
        until(lambda: broker.descriptors() < few - 10, 10, what="descriptors given back")

        def serves():
            try:
                with broker.connect(timeout=2) as wire:
                    return wire.call(API_VERSIONS, 0).error == 0
            except (OSError, Closed):
                return False

        until(serves, 10, what="new connections")


def test_connections_may_break_off_in_the_middle_of_anything(broker, topic):
    name, before = topic(), broker.descriptors()
    with broker.connect() as wire:
        produce(wire, name, batch([Record(bytes(500_000))]))
    with Bystander(broker, topic()):
        for i in range(300):
            wire = broker.connect()
            wire.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            if i % 3 == 0:
                for _ in range(20):
                    wire.send(FETCH, 11, topics=[place(name)])
            elif i % 3 == 1:
                wire.write(struct.pack(">i", 5000) + b"\0" * 100)
            else:
                wire.send(FETCH, 11, topics=[place(name, 1)], max_wait=20_000)
            wire.close()
        until(lambda: broker.descriptors() <= before + 5, 10, what="descriptors given back")


def test_many_clients_write_one_partition_at_once_without_gaps(broker, topic):
    name, each, clients = topic(), 100, 16

    def write(number):
        with broker.connect(timeout=30) as wire:
            identity, _ = producer_id(wire)
            offsets = []
            for i in range(each):
                records = [Record(b"%d %d" % (number, i * 3 + j)) for j in range(3)]
                answer = produce(wire, name, batch(records, producer_id=identity, epoch=0, sequence=i * 3))
                assert answer.error == 0
                offsets += range(answer.base_offset, answer.base_offset + 3)
            return offsets

    with concurrent.futures.ThreadPoolExecutor(clients) as pool:
        found = list(pool.map(write, range(clients)))
    assert sorted(offset for offsets in found for offset in offsets) == list(range(clients * each * 3))
    assert all(offsets == sorted(offsets) for offsets in found)
    with broker.connect() as wire:
        assert end_offset(wire, name) == clients * each * 3
        stored = []
        while len(stored) < clients * each * 3:
            stored += values(fetch(wire, name, len(stored)))
    for number, offsets in enumerate(found):
        assert [stored[offset] for offset in offsets] == [b"%d %d" % (number, i) for i in range(each * 3)]


def test_readers_never_see_a_gap_or_a_record_twice_while_others_write(broker, topic):
    name, total = topic(), 600

    def read(_):
        with broker.connect(timeout=30) as wire:
            seen = []
            while len(seen) < total:
                seen += values(fetch(wire, name, len(seen), max_wait=500))
            return seen

    with concurrent.futures.ThreadPoolExecutor(9) as pool:
        readers = [pool.submit(read, i) for i in range(8)]
        with broker.connect() as wire:
            for i in range(total):
                assert produce(wire, name, batch([Record(b"%d" % i)])).base_offset == i
        assert all(reader.result(30) == [b"%d" % i for i in range(total)] for reader in readers)


@pytest.mark.parametrize("limited", ["from the start", "while it runs"])
def test_more_partitions_are_written_than_there_are_descriptors(start_broker, monkeypatch, limited):
    if limited == "from the start":
        monkeypatch.setattr(Broker, "prefix", ("prlimit", "--nofile=300"))
    broker = start_broker()
    own = broker.descriptors()
    name = create_topic(broker, partitions=1500)
    resource.prlimit(broker.process.pid, resource.RLIMIT_NOFILE, (300, 300))
    with broker.connect(timeout=30) as wire:
        for turn in range(2):
            answer = wire.call(PRODUCE, 9, topics=[
                {"name": name, "partitions": [{"index": i, "records": batch()} for i in range(1500)]}])
            assert {(row.error, row.base_offset) for row in answer.topics[0].partitions} == {(0, turn)}
        left = list(range(1500))
        while left:  # On a busy machine an answer is full by the time that it has taken.
            rows = wire.call(FETCH, 11, max_wait=0, topics=[
                {"name": name, "partitions": [{"index": i, "offset": 1} for i in left]}]).topics[0].partitions
            assert {(row.error, len(values(row))) for row in rows} - {(0, 0)} == {(0, 1)}
            left = [row.index for row in rows if not values(row)]
        # Files leave half of a limit that the broker knows of. Another they use up, and give back some whenever they meet it.
        if limited == "from the start":
            until(lambda: broker.descriptors() <= own + 150 + 1, what="room for connections")
    broker.kill()


def test_a_pause_of_the_whole_process_does_no_harm(start_broker):
    broker = start_broker()
    name = create_topic(broker)
    with Bystander(broker, name) as bystander:
        for _ in range(3):
            served = len(bystander.latencies)
            broker.freeze()
            threading.Event().wait(0.5)
            broker.process.send_signal(signal.SIGCONT)
            until(lambda: len(bystander.latencies) > served + 5, what="service again")


@pytest.mark.parametrize("resets", [False, True])
def test_a_marker_whose_sender_has_given_up_is_not_written(start_broker, resets):
    broker = start_broker({"num.network.threads": 1})
    name = create_topic(broker)
    markers = [{"producer_id": 7, "topics": [{"name": name, "partitions": [0]}]}]
    with broker.connect() as node:
        node.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", resets, 0))
        node.call(WRITE_TXN_MARKERS, 1, markers=markers)
        broker.freeze()
        node.send(WRITE_TXN_MARKERS, 1, markers=markers)
    broker.process.send_signal(signal.SIGCONT)
    with broker.connect() as node:
        node.call(WRITE_TXN_MARKERS, 1, markers=markers)
        assert end_offset(node, name) == 2


def test_markers_beyond_the_bound_are_to_be_sent_again(start_broker):
    markers = [{"producer_id": 7, "topics": [{"name": "missing", "partitions": list(range(30_000))}] * 2}]
    with start_broker().connect(timeout=60) as node:
        for _ in range(2):
            topics = node.call(WRITE_TXN_MARKERS, 1, markers=markers).markers[0].topics
            assert [row.error for topic in topics for row in topic.partitions] == [3] * 50_000 + [7] * 10_000
