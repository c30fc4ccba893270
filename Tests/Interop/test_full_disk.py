"""A full disk refuses writes with an error that clients repeat, and everything else goes on."""
import contextlib
import itertools
import os
import pathlib
import shutil
import subprocess
import tempfile
import time

import pytest

from broker import Broker, free_port, until
from bystander import MIB
from conftest import create_topic
from messages import (CREATE_ACLS, CREATE_TOPICS, DELETE_RECORDS, DELETE_TOPICS, DESCRIBE_CLUSTER, DESCRIBE_QUORUM,
                      INCREMENTAL_ALTER_CONFIGS)
from records import Record, batch
from test_admin_operations import alter
from test_cluster import PROPERTIES, Everyone, Node, assert_is_there, leader, nodes_of, start_together, until_known
from test_cluster_replicas import create as create_replicated
from test_restart import Flow
from talk import end_offset, fetch, list_offset, produce, values
from wire import Closed

# Errors after which a client tries again by itself.
RETRIABLE = {5, 6, 7, 9, 13, 19, 20, 56}
TOPIC = 2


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


@pytest.fixture
def nodes(executable, small_disk):
    """Three that run; the first is on the small disk."""
    nodes = nodes_of(executable)
    data = pathlib.Path(small_disk, "data")
    shutil.move(nodes[1].data, data)
    nodes[1].data.symlink_to(data)
    nodes[1].overrides = {"log.retention.check.interval.ms": 500, "log.initial.task.delay.ms": 0}
    try:
        start_together(nodes.values())
        yield nodes
    finally:
        for node in nodes.values():
            node.discard()


def flow_to(nodes, replicas):
    with nodes[1].connect() as wire:
        assert wire.call(CREATE_TOPICS, 5, topics=[{"name": "t", "assignments": [
            {"index": 0, "brokers": replicas}]}]).topics[0].error == 0
    until_known(nodes.values(), "t")
    flow = Flow(Everyone(nodes), "t")
    flow.start()
    until(lambda: len(flow.acknowledged) > 200, 30, what="records")
    return flow


@pytest.mark.parametrize("replicas", [[1, 2, 3], [2, 3, 1]], ids=["leader", "follower"])
def test_a_full_disk_stops_one_node_and_not_the_cluster(small_disk, nodes, replicas):
    flow = flow_to(nodes, replicas)
    fill(os.path.join(small_disk, "ballast"))
    before = len(flow.acknowledged)
    # Without it, all would wait half a minute for the follower.
    until(lambda: len(flow.acknowledged) > before + 1000, 20, what="records without the node that has no room")
    flow.finish()
    assert_is_there({id: other for id, other in nodes.items() if id != 1}, flow)


@pytest.mark.parametrize("reason", ["there is room", "nobody else can lead"])
def test_a_node_whose_reserve_runs_out_stays_away_until(small_disk, nodes, reason):
    pair = create_replicated(nodes, [3, 1], {"min.insync.replicas": 2})
    reserve, ballast = os.path.join(small_disk, "data", "room-for-a-start"), os.path.join(small_disk, "ballast")
    until(lambda: os.path.exists(reserve) and os.path.getsize(reserve) > 2 * MIB, 70, 0.1, "the reserve")
    flow = flow_to(nodes, [1, 2, 3])
    changes, active = itertools.count(10 ** 9), [time.monotonic()]
    with nodes[2].connect() as wire:
        def runs_out():
            # Another program takes what is lent to the metadata.
            fill(ballast)
            alter(wire, TOPIC, "t", "retention.ms", str(next(changes)))
            return os.path.getsize(reserve) < 1.4 * MIB

        def seconds_away():
            if 1 in [row.id for row in wire.call(DESCRIBE_CLUSTER, 0).brokers]:
                active.append(time.monotonic())
            return time.monotonic() - active[-1]

        until(runs_out, 60, what="a third of the reserve to go")
        until(lambda: seconds_away() > 12, 45, what="the node to stay away")
        flow.finish()
        if reason == "nobody else can lead":
            nodes[3].stop(30)
            until(lambda: leader({2: nodes[2]}, pair)[0] == 1, 20, what="the node to lead")
            nodes[3].start(60)
        os.remove(ballast)
        until(lambda: seconds_away() < 1, 70, what="the node to come back")
    assert_is_there(nodes, flow)


@pytest.mark.timeout(150)
def test_an_intake_leaves_room_for_its_records_and_is_emptied_on_every_replica(small_disk, nodes):
    def send():
        return produce(wire, "t", batch([Record(bytes(MIB // 2))])).error

    def are_empty():
        with contextlib.suppress(FileNotFoundError):
            return not any(file.stat().st_size for node in nodes.values() for file in node.data.glob("__intake*/*.log"))

    with nodes[1].connect() as wire:
        assert wire.call(CREATE_TOPICS, 5, topics=[{"name": "t", "assignments": [
            {"index": 0, "brokers": [1, 2, 3]}]}]).topics[0].error == 0
        until_known(nodes.values(), "t")
        alter(wire, TOPIC, "t", "partitioner.mode", "route")
        until(lambda: produce(wire, "t").base_offset == -1 and not are_empty(), what="routing")
        until(lambda: send() or shutil.disk_usage(small_disk).free < 10 * MIB, 30, 0, "most of the disk to be used")
        until(lambda: produce(wire, "t").error == 19, 8, 0.1, "a refusal")
        until(are_empty, 60, 0.5, "the intakes to be emptied")
        until(lambda: send() == 0, what="more to be taken")


def test_the_only_broker_ends_when_it_cannot_follow_the_metadata_any_more(small_disk, executable):
    """It would go by rights that were revoked."""
    address = f"127.0.0.1:{free_port()}"
    common = PROPERTIES.replace("{voters}", f"2@{address}")
    roles = {1: common.replace(",controller\n", "\n").replace(",CONTROLLER://{controller}", ""),
             2: common.replace("=broker,", "=").replace("PLAINTEXT://{host}:{port},", "").replace("advertised.listeners", "#")}
    broker, controller = [Node(executable, id, {id: address}, template=template) for id, template in roles.items()]
    shutil.move(broker.data, small_disk)
    broker.data.symlink_to(pathlib.Path(small_disk, broker.data.name))
    changes = itertools.count()

    def has_ended():
        fill(os.path.join(small_disk, "ballast"))
        with contextlib.suppress(Closed, OSError), broker.connect() as wire:
            alter(wire, TOPIC, name, "leader.replication.throttled.replicas", ",".join([f"0:{next(changes)}"] * 2000))
        return not broker.alive()

    try:
        start_together([broker, controller])
        name = create_topic(broker)
        until(has_ended, 60, what="the broker to end")
        assert "goes on without it" in broker.log()
    finally:
        broker.discard()
        controller.discard()


def test_a_full_disk_refuses_writes_serves_reads_and_heals_by_itself(small_disk, start_broker):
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


def test_a_broker_that_stops_on_a_full_disk_starts_again_when_there_is_room(small_disk, start_broker):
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


def test_topics_are_refused_on_a_full_disk_and_made_again_when_there_is_room(small_disk, start_broker):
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


def test_a_broker_starts_on_a_full_disk_and_makes_room_there(small_disk, start_broker):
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


def test_a_start_on_a_full_disk_has_room_to_say_something_of_each_partition(small_disk, start_broker):
    broker = start_broker({"log.flush.offset.checkpoint.interval.ms": "200"}, directory=small_disk)
    names = [create_topic(broker, partitions=10_000) for _ in range(2)]
    until(lambda: os.path.getsize(os.path.join(small_disk, "room-for-a-start")) > 5 * MIB, 30, 0.1, "the reserve")
    fill(os.path.join(small_disk, "ballast"))
    broker.kill()
    broker.start()
    with broker.connect() as wire:
        assert wire.call(DELETE_TOPICS, 4, names=names).topics[0].error == 0


def test_partitions_that_are_made_on_a_nearly_full_disk_do_not_keep_a_broker_from_starting(small_disk, start_broker):
    broker = start_broker(directory=small_disk)
    until(lambda: os.path.exists(os.path.join(small_disk, "room-for-a-start")), 10, 0.1, "the reserve")
    name, ballast = create_topic(broker), os.path.join(small_disk, "ballast")
    fill(ballast)
    os.truncate(ballast, os.path.getsize(ballast) - 9 * MIB)
    with broker.connect() as wire:
        for number in range(8):
            wire.call(CREATE_TOPICS, 5, topics=[{"name": f"wide-{number}", "partitions": 10_000, "replication": 1}])
    fill(ballast)
    broker.kill()
    broker.start()
    with broker.connect() as wire:
        assert wire.call(DELETE_TOPICS, 4, names=[name]).topics[0].error == 0


def test_a_node_without_inodes_takes_part_in_elections(small_disk, nodes):
    until(lambda: os.path.exists(os.path.join(small_disk, "data", "room-for-a-start")), 10, 0.1, "the reserve")
    subprocess.run(["mount", "-o", "remount,nr_inodes=300", small_disk], check=True)
    # As if its inode had gone to a segment of the metadata.
    os.remove(os.path.join(small_disk, "data", "room-for-a-start"))
    names = itertools.count()

    def active():
        with nodes[1].connect() as wire:
            answer = wire.call(DESCRIBE_QUORUM, 1, topics=[{"name": "__cluster_metadata", "partitions": [{"index": 0}]}])
        return answer.topics and nodes.get(answer.topics[0].partitions[0].leader)

    for _ in range(4):
        with contextlib.suppress(OSError):
            while True:
                pathlib.Path(small_disk, str(next(names))).touch()
        node = until(active, 30, what="a controller")
        node.stop(30)
        node.start(60)
    until(active, 30, what="a controller")


def test_a_broker_comes_back_time_and_again_on_the_same_full_disk(small_disk, start_broker):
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
def test_a_small_batch_does_not_overtake_a_first_one_that_found_no_room(small_disk, start_broker, mode):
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


def test_a_broker_whose_standard_output_has_no_room_serves(executable, tmp_path):
    broker = Broker(executable, tmp_path)
    broker.prefix = ("sh", "-c", 'exec "$@" >/dev/full', "sh")
    broker.launch()

    def makes_a_topic():
        with contextlib.suppress(OSError, Closed):
            return create_topic(broker)

    try:
        until(makes_a_topic, 30, what="a topic")
        assert broker.stop()[0] == 0
    finally:
        broker.discard()


def test_a_file_system_that_tells_no_size_is_not_full(small_disk, start_broker):
    subprocess.run(["umount", small_disk], check=True)
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=0", "broker-test", small_disk], check=True)
    broker = start_broker(directory=small_disk)
    with broker.connect() as wire:
        assert produce(wire, create_topic(broker)).error == 0


def test_records_that_are_deleted_make_room_on_a_follower_that_has_none(small_disk, nodes):
    with nodes[2].connect(60) as wire:
        configs = [{"name": "segment.bytes", "value": str(MIB)}, {"name": "file.delete.delay.ms", "value": "0"}]
        wire.call(CREATE_TOPICS, 5, topics=[{"name": "t", "assignments": [{"index": 0, "brokers": [2, 3, 1]}], "configs": configs}])
        until_known(nodes.values(), "t")
        records = batch([Record(bytes(900_000))])
        assert [produce(wire, "t", records).error for _ in range(10)] == [0] * 10
        fill(os.path.join(small_disk, "ballast"))
        assert [produce(wire, "t", records, acks=1).error for _ in range(3)] == [0] * 3
        wire.call(DELETE_RECORDS, 1, topics=[{"name": "t", "partitions": [{"index": 0, "offset": 9}]}])
    until(lambda: not (nodes[1].data / "t-0" / f"{0:020}.log").exists(), 60, 0.1, "room")


def test_records_that_cannot_be_routed_do_not_fill_the_disk(nodes):
    with nodes[1].connect(60) as wire:
        wire.call(CREATE_TOPICS, 5, topics=[{
            "name": "t", "assignments": [{"index": 0, "brokers": [1]}, {"index": 1, "brokers": [2]}],
            "configs": [{"name": "partitioner.mode", "value": "route"}]}])
        until_known(nodes.values(), "t")
        nodes[2].stop(30)
        for _ in range(12):
            produce(wire, "t", batch([Record(bytes(90_000), key=b"%d" % key) for key in range(10)]))
        until(lambda: produce(wire, "t").error == 19, 40, 0.2, "a refusal")
        nodes[2].start(60)
        until(lambda: produce(wire, "t").error == 0, 40, 0.2, "records being taken again")


def test_routed_records_that_expire_on_a_full_disk_make_room_and_do_not_come_again(small_disk, start_broker):
    broker = start_broker({"log.retention.check.interval.ms": 300, "log.initial.task.delay.ms": 0},
                          directory=os.path.join(small_disk, "data"))
    name = create_topic(broker, partitioner_mode="route", retention_ms=3000)
    until(lambda: os.path.exists(os.path.join(small_disk, "data", "room-for-a-start")))
    with broker.connect() as wire:
        assert produce(wire, name).error == 0
        fill(ballast := os.path.join(small_disk, "ballast"))
        until(lambda: list_offset(wire, name, -2).offset == 1)
    broker.kill()
    os.remove(ballast)
    broker.start()
    with broker.connect() as wire:
        assert produce(wire, name).error == 0
        assert end_offset(wire, name) == 2


@pytest.fixture
def crowded(executable, small_disk):
    """Three that run, all on the small disk."""
    nodes = nodes_of(executable)
    try:
        for number, node in nodes.items():
            node.data.symlink_to(shutil.move(node.data, pathlib.Path(small_disk, str(number))))
        start_together(nodes.values())
        until(lambda: all((node.data / "room-for-a-start").exists() for node in nodes.values()))
        yield nodes
    finally:
        for node in nodes.values():
            node.discard()


def test_controllers_that_are_all_full_do_not_hand_over_at_every_refusal(small_disk, crowded):
    fill(os.path.join(small_disk, "ballast"))
    with crowded[1].connect(60) as wire:
        for _ in range(40):
            assert wire.call(CREATE_TOPICS, 5, topics=[{"name": "t"}]).topics[0].error != 0
        quorum = wire.call(DESCRIBE_QUORUM, 1, topics=[{"name": "__cluster_metadata", "partitions": [{"index": 0}]}])
    assert quorum.topics[0].partitions[0].leader_epoch < 25


def test_controllers_do_not_hand_over_for_partitions_that_their_volume_is_too_small_for(crowded):
    def create():
        topic = {"name": f"wide-{next(numbers)}", "partitions": 10_000, "replication": 1}
        return wire.call(CREATE_TOPICS, 5, topics=[topic], timeout=30_000).topics[0]

    def epoch():
        quorum = wire.call(DESCRIBE_QUORUM, 1, topics=[{"name": "__cluster_metadata", "partitions": [{"index": 0}]}])
        return quorum.topics and quorum.topics[0].partitions[0].leader_epoch

    numbers = itertools.count()
    with crowded[1].connect(60) as wire:
        until(lambda: "too small" in (create().message or ""), 90, what="a refusal")
        before = until(epoch, 30, what="a controller")
        assert all(create().error for _ in range(6))
        assert until(epoch, 30, what="a controller") - before < 2


def test_a_user_s_configs_leave_room_to_delete_a_topic_and_to_start(small_disk, start_broker):
    broker = start_broker({"authorizer": "acl", "allow.everyone.if.no.acl.found": "true"}, directory=os.path.join(small_disk, "data"))
    name, reserve = create_topic(broker), pathlib.Path(small_disk, "data", "room-for-a-start")
    until(lambda: reserve.exists() and reserve.stat().st_size > 2 * MIB)
    with broker.connect() as wire:
        wire.call(CREATE_ACLS, 2, creations=[
            {"type": 4, "name": "kafka-cluster", "principal": "User:operator", "host": "*", "operation": 2, "permission": 3}])
        fill(ballast := os.path.join(small_disk, "ballast"))
        os.truncate(ballast, os.path.getsize(ballast) - 600_000)
        configs = [{"name": "consumer.session.timeout.ms", "value": f"{50000:030000}"}]
        groups = [{"type": 32, "name": f"g{number}", "configs": configs} for number in range(70)]
        assert wire.call(INCREMENTAL_ALTER_CONFIGS, 1, resources=groups).responses[0].error == 56
        assert {alter(wire, TOPIC, name, "retention.ms", f"{10**8 + number:030000}") for number in range(100)} == {0, 56}
        assert reserve.stat().st_size > MIB // 2
        assert wire.call(DELETE_TOPICS, 4, names=[name]).topics[0].error == 0
    broker.restart()


def test_a_node_goes_that_has_no_room_for_the_first_record_of_a_partition(small_disk, nodes):
    topic = create_replicated(nodes, [1, 2], {})
    fill(os.path.join(small_disk, "ballast"))
    with nodes[1].connect() as wire:
        until(lambda: produce(wire, topic).error == 6, 15, 0.1, "another leader")


def test_retention_makes_room_where_an_empty_file_takes_some(start_broker, tmp_path):
    (directory := tmp_path / "xfs").mkdir()
    if subprocess.run("truncate -s 310M image && mkfs.xfs -q image && mount -o loop image xfs", shell=True, cwd=tmp_path).returncode:
        pytest.skip("needs to mount XFS")
    try:
        broker = start_broker({"log.retention.check.interval.ms": 300, "log.initial.task.delay.ms": 0}, directory=str(directory))
        name, records = create_topic(broker, file_delete_delay_ms=0), batch([Record(bytes(900_000))])
        with broker.connect() as wire:
            assert [produce(wire, name, records).error for _ in range(4)] == [0] * 4
            fill(directory / "ballast")
            assert alter(wire, TOPIC, name, "retention.ms", "1") == 0
            until(lambda: list_offset(wire, name, -2).offset == 4, what="retention")
    finally:
        subprocess.run(["umount", "-l", directory])
        os.remove(tmp_path / "image")


@pytest.mark.timeout(180)
def test_a_full_node_that_was_needed_goes_when_it_is_not_any_more(small_disk, nodes):
    pair, changes = create_replicated(nodes, [1, 3], {"min.insync.replicas": 2}), itertools.count(10 ** 9)
    reserve = pathlib.Path(small_disk, "data", "room-for-a-start")
    until(lambda: reserve.exists() and reserve.stat().st_size > 2 * MIB, 70, 0.1, "the reserve")
    with nodes[1].connect() as full, nodes[2].connect() as wire:
        while reserve.stat().st_size > 1.4 * MIB:
            fill(os.path.join(small_disk, "ballast"))
            alter(wire, TOPIC, pair, "retention.ms", str(next(changes)))
        fill(os.path.join(small_disk, "ballast"))
        until(lambda: produce(full, pair).error == 6, 20, 0.1, "the node to go")
        nodes[3].stop(30)
        until(lambda: leader({2: nodes[2]}, pair)[0] == 1, 20, what="the node to lead")
        until(lambda: produce(full, pair).error != 6, what="it to know")
        nodes[3].start(60)
        until(lambda: produce(full, pair).error == 6, 60, 0.5, "the node to go again")


def test_a_node_on_a_full_disk_catches_up_by_a_snapshot(small_disk, nodes):
    topic, reserve = create_replicated(nodes, [2, 3], {}), pathlib.Path(small_disk, "data", "room-for-a-start")
    until(lambda: reserve.exists() and reserve.stat().st_size > 2 * MIB, 70, 0.1, "the reserve")
    for node in nodes.values():
        node.stop(30)
        node.overrides = {"metadata.log.max.record.bytes.between.snapshots": 100_000, "metadata.max.retention.bytes": 1000}
    start_together([nodes[2], nodes[3]])
    with nodes[2].connect() as wire:
        for number in range(80):
            assert alter(wire, 32, f"g{number % 18}", "consumer.session.timeout.ms", f"{50000 + number:030000}") == 0
    fill(os.path.join(small_disk, "ballast"))
    until_known([nodes[1].start(30)], topic)
