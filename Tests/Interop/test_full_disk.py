"""A full disk refuses writes with an error that clients repeat, and everything else goes on."""
import contextlib
import os
import pathlib
import shutil
import subprocess
import tempfile

import pytest

from broker import until
from bystander import MIB
from conftest import create_topic
from messages import CREATE_TOPICS, DELETE_TOPICS
from records import Record, batch
from test_cluster import Everyone, assert_is_there, nodes_of, start_together, until_known
from test_restart import Flow
from talk import end_offset, fetch, list_offset, produce, values

# Errors after which a client tries again by itself.
RETRIABLE = {5, 6, 7, 9, 13, 19, 20, 56}


@pytest.fixture
def small_disk():
    directory = tempfile.mkdtemp(prefix="broker-disk-")
    done = subprocess.run(["mount", "-t", "tmpfs", "-o", "size=64m", "broker-test", directory], capture_output=True)
    if done.returncode != 0:
        os.rmdir(directory)
        pytest.skip(f"needs to mount a small file system: {done.stderr.decode().strip()}")
    yield directory
    subprocess.run(["umount", "-l", directory])
    os.rmdir(directory)


@pytest.mark.parametrize("leads", [True, False], ids=["leader", "follower"])
def test_a_full_disk_stops_one_node_and_not_the_cluster(executable, small_disk, leads):
    nodes = nodes_of(executable)
    node = nodes[1]
    data = pathlib.Path(small_disk, "data")
    shutil.move(node.data, data)
    node.data.symlink_to(data)
    try:
        start_together(nodes.values())
        with node.connect() as wire:
            assert wire.call(CREATE_TOPICS, 5, topics=[{"name": "t", "assignments": [
                {"index": 0, "brokers": [1, 2, 3] if leads else [2, 3, 1]}]}]).topics[0].error == 0
        until_known(nodes.values(), "t")
        flow = Flow(Everyone(nodes), "t")
        flow.start()
        until(lambda: len(flow.acknowledged) > 200, 30, what="records")
        with open(os.path.join(small_disk, "ballast"), "wb", 0) as file, contextlib.suppress(OSError):
            while True:
                file.write(bytes(512))
        before = len(flow.acknowledged)
        # Without it, all would wait half a minute for the follower.
        until(lambda: len(flow.acknowledged) > before + 1000, 20, what="records without the node that has no room")
        flow.finish()
        assert_is_there({id: other for id, other in nodes.items() if id != 1}, flow)
    finally:
        for node in nodes.values():
            node.discard()


def test_a_full_disk_refuses_writes_serves_reads_and_heals_by_itself(start_broker, small_disk):
    broker = start_broker({"log.segment.bytes": str(2 * MIB)}, directory=small_disk)
    name = create_topic(broker, segment_bytes=2 * MIB)
    ballast = os.path.join(small_disk, "ballast")
    with broker.connect() as wire:
        assert produce(wire, name, batch([Record(b"before")])).error == 0
        with open(ballast, "wb") as file:
            file.write(bytes(40 * MIB))
        refused = 0
        for _ in range(80):
            error = produce(wire, name, batch([Record(bytes(MIB // 2))])).error
            if error:
                refused += 1
                assert error in RETRIABLE, f"error {error} makes clients give up"
            if refused >= 5:
                break
        assert refused >= 5, "the disk was never full"
        full = end_offset(wire, name)
        assert values(fetch(wire, name))[0] == b"before", "reads go on"
        assert list_offset(wire, name, -2).offset == 0
        os.unlink(ballast)
        until(lambda: produce(wire, name, batch([Record(b"after")])).error == 0, 20, 0.1, "writing again by itself")
        assert end_offset(wire, name) == full + 1, "nothing of the refused batches is there"
        assert values(fetch(wire, name, offset=full)) == [b"after"]
    broker.restart()
    with broker.connect() as wire:
        assert end_offset(wire, name) == full + 1
        assert values(fetch(wire, name, offset=full)) == [b"after"]


def test_a_broker_that_stops_on_a_full_disk_starts_again_when_there_is_room(start_broker, small_disk):
    broker = start_broker({"log.segment.bytes": str(2 * MIB)}, directory=small_disk)
    name = create_topic(broker, segment_bytes=2 * MIB)
    ballast, written = os.path.join(small_disk, "ballast"), 0
    with broker.connect() as wire:
        with open(ballast, "wb") as file:
            file.write(bytes(45 * MIB))
        for _ in range(60):
            answer = produce(wire, name, batch([Record(bytes(MIB // 2))]))
            if answer.error:
                break
            written += 1
        assert answer.error
    broker.kill()
    os.unlink(ballast)
    broker.start()
    with broker.connect() as wire:
        assert end_offset(wire, name) >= written
        assert len(fetch(wire, name, offset=written - 1).records) > MIB // 2


def fill(path):
    """Takes the last byte of the disk."""
    with open(path, "ab", buffering=0) as file:
        for size in (65536, 100, 1):
            try:
                while True:
                    file.write(bytes(size))
            except OSError:
                continue


def create(wire, names):
    answer = wire.call(CREATE_TOPICS, 5, topics=[{"name": n, "partitions": 5, "replication": 1} for n in names])
    return {row.error for row in answer.topics}


def test_topics_are_refused_on_a_full_disk_and_made_again_when_there_is_room(start_broker, small_disk):
    broker = start_broker({"log.segment.bytes": str(2 * MIB)}, directory=small_disk)
    name, ballast = create_topic(broker), os.path.join(small_disk, "ballast")
    with broker.connect() as wire:
        assert produce(wire, name).error == 0
        fill(ballast)
        refused = set()
        for turn in range(200):
            refused |= create(wire, [f"refused-{turn}-{i}-{'x' * 200}" for i in range(50)]) - {0}
            if refused and turn > 3:
                break
        assert refused and refused <= RETRIABLE, f"errors {refused}"
        assert values(fetch(wire, name)) == [b"value"], "reads go on"
        os.unlink(ballast)
        made = []

        def create_again():
            made.append(f"made-{len(made)}")
            return create(wire, [made[-1]]) == {0}

        until(create_again, 15, 0.2, "topics again by itself")
        assert produce(wire, made[-1], partition=4).error == 0
    broker.restart()
    with broker.connect() as wire:
        assert produce(wire, made[-1], partition=4).base_offset == 1


def test_a_broker_starts_on_a_full_disk_and_makes_room_there(start_broker, small_disk):
    settings = {"log.segment.bytes": str(2 * MIB), "log.flush.offset.checkpoint.interval.ms": "200"}
    broker = start_broker(settings, directory=small_disk)
    kept, doomed = create_topic(broker), create_topic(broker, segment_bytes=2 * MIB, file_delete_delay_ms=0)
    with broker.connect() as wire:
        assert produce(wire, kept).error == 0
        until(lambda: os.path.exists(os.path.join(small_disk, "room-for-a-start")), 10, 0.1, "the reserve")
        while produce(wire, doomed, batch([Record(bytes(MIB // 2))])).error == 0:
            pass
        fill(os.path.join(small_disk, "ballast"))
        broker.kill()
    broker.start()
    with broker.connect() as wire:
        assert values(fetch(wire, kept)) == [b"value"], "reads go on"
        assert wire.call(DELETE_TOPICS, 4, names=[doomed]).topics[0].error == 0
        until(lambda: produce(wire, kept).error == 0, 20, 0.2, "room for records again")


def test_a_start_on_a_full_disk_has_room_to_say_something_of_each_partition(start_broker, small_disk):
    broker = start_broker({"log.flush.offset.checkpoint.interval.ms": "200"}, directory=small_disk)
    names = [create_topic(broker, partitions=10_000) for _ in range(2)]
    until(lambda: os.path.getsize(os.path.join(small_disk, "room-for-a-start")) > 5 * MIB, 30, 0.1, "the reserve")
    fill(os.path.join(small_disk, "ballast"))
    broker.kill()
    broker.start()
    with broker.connect() as wire:
        assert wire.call(DELETE_TOPICS, 4, names=names).topics[0].error == 0


def test_a_broker_comes_back_time_and_again_on_the_same_full_disk(start_broker, small_disk):
    broker = start_broker({"log.segment.bytes": str(2 * MIB)}, directory=small_disk)
    name = create_topic(broker, segment_bytes=2 * MIB)
    until(lambda: os.path.exists(os.path.join(small_disk, "room-for-a-start")), 10, 0.1, "the reserve")
    for turn, end in enumerate((broker.kill, broker.stop) * 6):
        with broker.connect() as wire:
            for size in (MIB // 2, 50_000, 1000, 1):
                while produce(wire, name, batch([Record(bytes(size))])).error == 0:
                    pass
        # Clients take all that they get; so do other programs, but each time that they do it costs a part of the reserve.
        if turn < 4:
            fill(os.path.join(small_disk, "ballast"))
        end()
        broker.start()
    with broker.connect() as wire:
        assert wire.call(DELETE_TOPICS, 4, names=[name]).topics[0].error == 0


@pytest.mark.parametrize("mode", ["clients", "count"], ids=["at once", "on another thread"])
def test_a_small_batch_does_not_overtake_a_first_one_that_found_no_room(start_broker, small_disk, mode):
    """librdkafka would report the first as delivered, and never send it again."""
    broker = start_broker(directory=os.path.join(small_disk, "data"))
    name = create_topic(broker, partitioner_mode=mode)
    first = batch([Record(bytes(20_000))], producer_id=7, epoch=0, sequence=0)
    second = batch([Record(b"second")], producer_id=7, epoch=0, sequence=1)
    ballast = os.path.join(small_disk, "ballast")
    with broker.connect() as wire:
        # The page of this one has room for the second.
        assert produce(wire, name).error == 0
        with open(ballast, "wb", 0) as file, contextlib.suppress(OSError):
            while True:
                file.write(bytes(4096))
        assert produce(wire, name, first).error in RETRIABLE
        assert produce(wire, name, second).error in RETRIABLE
        os.remove(ballast)
        assert [produce(wire, name, records).base_offset for records in (first, second)] == [1, 2]
