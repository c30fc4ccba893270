"""What operators do to the disks of a cluster, and what its nodes keep all the same."""
import os
import re
import shutil
import signal
import subprocess
import time

import confluent_kafka
import pytest
from confluent_kafka.admin import AdminClient, NewTopic

from broker import PROMPT, free_port, until
from clients import Confluent
from command_line import CommandLine
from conftest import create_topic
from messages import ALTER_PARTITION_REASSIGNMENTS, CREATE_TOPICS, METADATA
from records import Record, batch
from talk import fetch, list_offset, produce, values
from test_cluster import PROPERTIES, Everyone, Node, cluster, leader, nodes_of, read, start_together, until_known  # noqa: F401


def admin(nodes):
    return AdminClient({"bootstrap.servers": ",".join(node.address for node in nodes.values() if node.alive())})


def create(nodes, least=2, **configs):
    client = admin(nodes)
    configs["min.insync.replicas"] = least
    client.create_topics([NewTopic("t", 1, replica_assignment=[[1, 2, 3]], config=configs)])["t"].result()
    until_known(nodes.values(), "t")
    until(lambda: leader(nodes, "t")[0] == 1, what="a leader")


def write(nodes, numbers):
    """As one batch."""
    producer = Confluent().producer(Everyone(nodes), **{"linger.ms": 200})
    producer.list_topics("t", 20)
    for number in numbers:
        producer.produce("t", str(number), key=str(number), partition=0)
    assert producer.flush(30) == 0


def in_sync(nodes):
    until(lambda: leader(nodes, "t")[1] == {1, 2, 3}, 60, 0.1, "all in sync")


def empty(node):
    # As operators do it: hidden files stay.
    subprocess.run("rm -r ./*", shell=True, cwd=node.data, check=True)
    subprocess.run([node.executable, "format", node.properties, "--cluster-id", "three"], check=True, capture_output=True)


def cut_short(node):
    os.truncate(next((node.data / "t-0").glob("*.log")), 100)


def test_what_was_deleted_stays_so_with_another_leader_and_a_replica_that_was_away(cluster):  # noqa: F811
    create(cluster)
    cluster[3].stop()
    write(cluster, range(10))
    client = admin(cluster)
    (deleted,) = client.delete_records([confluent_kafka.TopicPartition("t", 0, 5)]).values()
    assert deleted.result(20).low_watermark == 5
    cluster[1].kill()
    assert "t 0 5" in (cluster[2].data / "log-start-offset-checkpoint").read_text()
    cluster[3].start(60)
    until(lambda: leader(cluster, "t") == (2, {2, 3}), 60, 0.1, "a copy that begins within a batch")
    consumer = Confluent().consumer(cluster[2])
    assert consumer.get_watermark_offsets(confluent_kafka.TopicPartition("t", 0), 20) == (5, 10)
    consumer.close()


@pytest.mark.parametrize("harm", [empty, lambda node: shutil.rmtree(node.data / "t-0"), cut_short], ids=["disk", "directory", "segment"])
def test_the_last_leader_that_has_lost_its_log_takes_nothing_from_the_others(cluster, harm):  # noqa: F811
    create(cluster, least=2 if harm is empty else 1)
    write(cluster, range(10))
    for node in (3, 2, 1):
        cluster[node].stop(30)
    harm(cluster[1])
    start_together(cluster.values())
    in_sync(cluster)
    assert [value for value, _ in read(cluster, "t", 10)] == list(range(10))
    until(lambda: len({b"".join(file.read_bytes() for file in sorted(node.data.glob("t-0/*.log"))) for node in cluster.values()}) == 1,
          what="equal replicas")


def test_replicas_that_are_all_cut_within_their_last_batch_go_on_before_it(cluster):  # noqa: F811
    create(cluster)
    write(cluster, range(10))
    write(cluster, [99])
    for node in cluster.values():
        node.stop(30)
        (segment,) = node.data.glob("t-0/*.log")
        os.truncate(segment, segment.stat().st_size - 5)
    start_together(cluster.values())
    write(cluster, [10])
    assert [value for value, _ in read(cluster, "t", 11)] == list(range(11))


def test_a_voter_with_an_empty_disk_does_not_elect_one_that_is_behind(cluster):  # noqa: F811
    cluster[3].stop()
    create(cluster)
    write(cluster, range(10))
    for node in (1, 2):
        cluster[node].kill()
    empty(cluster[2])
    for node in (2, 3):
        cluster[node].launch()
    until(lambda: "the start waits for a leader" in cluster[3].log(), 30, 0.2, "that nobody is elected")
    cluster[1].start(60)
    assert [value for value, _ in read(cluster, "t", 10)] == list(range(10))


def test_a_node_does_not_start_on_the_directory_of_another(executable):
    nodes = nodes_of(executable)
    try:
        nodes[1].overrides = {"log.dirs": nodes[2].data}
        with pytest.raises(AssertionError, match="belongs to node 2"):
            nodes[1].start(PROMPT)
    finally:
        for node in nodes.values():
            node.discard()


def test_three_controllers_are_formatted_as_the_first_ones(executable):
    controllers = {node: f"127.0.0.1:{free_port()}" for node in (1, 2, 3)}
    template = PROPERTIES.replace("voters={voters}", "bootstrap.servers=" + ",".join(controllers.values()))
    initial = ",".join(f"{node}@{address}:{node}EXY6aqzQY-32P5TStzaFg" for node, address in controllers.items())
    nodes = {node: Node(executable, node, controllers, template=template, options=("--initial-controllers", initial))
             for node in controllers}
    try:
        start_together(nodes.values())
        create(nodes)
        nodes[1].kill()
        write(nodes, range(10))
    finally:
        for node in nodes.values():
            node.discard()


def test_a_power_cut_that_tears_a_segment_and_leaves_the_next_empty_stops_no_replica(cluster):  # noqa: F811
    create(cluster)
    write(cluster, range(5))
    for node in cluster.values():
        node.process.kill()
    for node in cluster.values():
        node.kill()
        for base in (20, 30):
            (node.data / "t-0" / f"{base:020}.log").touch()
    start_together(cluster.values())
    in_sync(cluster)
    write(cluster, range(5, 10))
    assert read(cluster, "t", 10) == [(number, number) for number in range(10)]


def test_a_directory_that_is_removed_under_a_follower_is_copied_anew(cluster):  # noqa: F811
    create(cluster, **{"segment.ms": 1})
    write(cluster, range(10))
    cluster[2].restart()
    in_sync(cluster)
    shutil.rmtree(cluster[2].data / "t-0")
    write(cluster, [10])
    cluster[2].restart()
    until((cluster[2].data / "t-0" / f"{0:020}.log").exists, 30, what="its first segment, which others would delete, too")


@pytest.fixture
def apart(executable):
    """A controller, and three brokers."""
    address = f"127.0.0.1:{free_port()}"
    nodes = {node: Node(executable, node, {node: address}, template=PROPERTIES.replace("{voters}", f"9@{address}")) for node in (9, 1, 2, 3)}
    controller = nodes.pop(9)
    controller.overrides = {"process.roles": "controller", "listeners": f"CONTROLLER://{address}", "advertised.listeners": ""}
    for node in nodes.values():
        node.overrides = {"process.roles": "broker", "listeners": f"PLAINTEXT://{node.address}"}
    try:
        start_together([controller, *nodes.values()])
        yield controller, nodes
    finally:
        for node in [*nodes.values(), controller]:
            node.discard()


def test_brokers_that_start_without_their_volumes_erase_nothing_when_those_are_back(apart):
    _, nodes = apart
    create(nodes)
    write(nodes, range(10))
    for node in nodes.values():
        node.stop(30)
        shutil.copytree(node.data, node.directory / "volume")
        empty(node)
    start_together(nodes.values())
    assert leader(nodes, "t")[0] == -1
    for node in nodes.values():
        node.stop(30)
        shutil.rmtree(node.data)
        (node.directory / "volume").rename(node.data)
        node.start()
    assert [value for value, _ in read(nodes, "t", 10)] == list(range(10))


@pytest.mark.parametrize("back", ["volume", "partition", "nothing"])
def test_a_lone_replica_waits_for_its_volume_until_that_is_given_up(apart, back):
    _, nodes = apart
    commands = CommandLine(nodes[2].executable, nodes[2])
    with nodes[1].connect() as wire:
        wire.call(CREATE_TOPICS, 5, topics=[{"name": name, "assignments": [{"index": 0, "brokers": [1]}]} for name in ("t", "unused")])
    write(nodes, range(5))
    nodes[1].stop(30)
    volume = shutil.copytree(nodes[1].data, nodes[1].directory / "volume")
    empty(nodes[1])
    nodes[1].start().kill()
    nodes[1].start()
    assert leader(nodes, "t")[0] == -1
    if back == "nothing":
        for name in "t", "unused":
            commands.ask("configs", "set", "--topic", name, "unclean.leader.election.enable=true")
    elif back == "partition":
        commands.ask("configs", "set", "--topic", "unused", "unclean.leader.election.enable=true")
        nodes[1].stop(30)
        (volume / "t-0").rename(nodes[1].data / "t-0")
        nodes[1].start()
    else:
        nodes[1].stop(30)
        shutil.rmtree(nodes[1].data)
        volume.rename(nodes[1].data)
        nodes[1].start()
    until(lambda: [leader(nodes, name)[0] for name in ("t", "unused")] == [1, 1], 30, what="leaders")
    write(nodes, [5])
    expected = [5] if back == "nothing" else list(range(6))
    assert [value for value, _ in read(nodes, "t", len(expected))] == expected


def test_the_first_volume_that_is_back_does_not_win_over_later_ones(apart):
    _, nodes = apart
    create(nodes)
    write(nodes, range(5))
    for node in nodes.values():
        node.stop(30)
        shutil.copytree(node.data, node.directory / "volume")
        empty(node)
        if node.node == 1:
            write(nodes, range(5, 10))
    start_together(nodes.values())
    for node in nodes.values():
        node.stop(30)
        shutil.rmtree(node.data)
        (node.directory / "volume").rename(node.data)
    for node in nodes.values():
        node.start()
    in_sync(nodes)
    with nodes[leader(nodes, "t")[0]].connect() as wire:
        until(lambda: list_offset(wire, "t", -1).offset == 10, what="all records")


@pytest.mark.parametrize("is_forced", [False, True])
def test_what_only_a_missing_volume_has_is_waited_for_or_kept_when_it_is_cut_off(apart, is_forced):
    _, nodes = apart
    create(nodes, least=1)
    write(nodes, range(5))
    for node in nodes[3], nodes[2]:
        node.stop(30)
    write({1: nodes[1]}, range(5, 10))
    nodes[1].stop(30)
    volume = shutil.copytree(nodes[1].data, nodes[1].directory / "volume")
    whole = (volume / "t-0" / f"{0:020}.log").read_bytes()
    empty(nodes[1])
    start_together(nodes.values())
    with pytest.raises(AssertionError):
        until(lambda: leader(nodes, "t")[0] != -1, 5)
    if is_forced:
        client = admin(nodes)
        client.elect_leaders(confluent_kafka.ElectionType.UNCLEAN, [confluent_kafka.TopicPartition("t", 0)]).result(30)
        in_sync(nodes)
    nodes[1].stop(30)
    shutil.rmtree(nodes[1].data)
    volume.rename(nodes[1].data)
    nodes[1].start()
    if is_forced:
        until(lambda: "are cut off" in nodes[1].log(100), 30, what="the cut")
    else:
        assert [value for value, _ in read(nodes, "t", 10)] == list(range(10))
    nodes[1].restart()
    assert b"".join(file.read_bytes() for file in sorted(nodes[1].data.glob("t-0/*.log*"))) == whole


def test_a_replica_that_is_added_is_no_witness_that_brokers_without_their_volumes_had_nothing(apart):
    _, nodes = apart
    client = admin(nodes)
    client.create_topics([NewTopic("t", 1, replica_assignment=[[1, 2]])])["t"].result(30)
    until_known(nodes.values(), "t")
    write(nodes, range(10))
    for node in nodes[1], nodes[2]:
        node.stop(30)
        empty(node)
    start_together([nodes[1], nodes[2]])
    with nodes[3].connect() as wire:
        wire.call(ALTER_PARTITION_REASSIGNMENTS, 0, topics=[{"name": "t", "partitions": [{"index": 0, "replicas": [1, 2, 3]}]}])
    with pytest.raises(AssertionError):
        until(lambda: leader(nodes, "t")[0] != -1, 5)


def test_a_new_replica_that_has_led_counts_in_full_also_at_its_second_start(apart):
    _, nodes = apart
    client = admin(nodes)
    client.create_topics([NewTopic("t", 1, replica_assignment=[[1]], config={"cleanup.policy": "compact", "min.insync.replicas": 1})])["t"].result(30)
    until_known(nodes.values(), "t")
    write(nodes, range(10))
    nodes[3].stop(30)
    with nodes[1].connect() as wire:
        wire.call(ALTER_PARTITION_REASSIGNMENTS, 0, topics=[{"name": "t", "partitions": [{"index": 0, "replicas": [1, 2, 3]}]}])
    until(lambda: leader(nodes, "t")[1] == {1, 2}, 30)
    nodes[1].stop(30)
    write(nodes, range(10, 20))
    write(nodes, [20])
    until(lambda: (file := nodes[2].data / "replication-offset-checkpoint").exists() and "t 0 21" in file.read_text(), 30)
    nodes[2].kill()
    segment = max((nodes[2].data / "t-0").glob("*.log"))
    os.truncate(segment, segment.stat().st_size - 5)
    nodes[2].start()
    nodes[2].restart()
    start_together([nodes[1], nodes[3]])
    in_sync(nodes)
    with nodes[leader(nodes, "t")[0]].connect() as wire:
        until(lambda: list_offset(wire, "t", -1).offset == 20)


def test_a_restore_that_lacks_the_leaders_copy_keeps_compacted_topics(apart):
    controller, nodes = apart
    create(nodes, **{"cleanup.policy": "compact"})
    write(nodes, range(10))
    copied = [nodes[2], nodes[3], controller]
    for node in copied:
        node.stop(30)
        shutil.copytree(node.data, node.directory / "copy")
        start_together([node])
        in_sync(nodes)
    for node in [controller, *nodes.values()]:
        node.kill()
    empty(nodes[1])
    for node in copied:
        shutil.rmtree(node.data)
        (node.directory / "copy").rename(node.data)
    for node in [*reversed(copied), nodes[1]]:
        start_together([node])
    in_sync(nodes)
    assert [value for value, _ in read(nodes, "t", 10)] == list(range(10))


def test_a_restore_takes_a_compacted_topic_from_the_newest_copy(apart):
    controller, nodes = apart
    create(nodes, **{"cleanup.policy": "compact"})
    everyone = [*nodes.values(), controller]
    for number, node in enumerate(everyone):
        write(nodes, [number])
        node.stop(30)
        shutil.copytree(node.data, node.directory / "copy")
        start_together([node])
        in_sync(nodes)
    for node in everyone:
        node.kill()
        shutil.rmtree(node.data)
        (node.directory / "copy").rename(node.data)
    start_together([controller, nodes[3]])
    until(lambda: leader(nodes, "t") == (-1, set()), 60, 0.1, "the others missed")
    start_together([nodes[1], nodes[2]])
    in_sync(nodes)
    write(nodes, [3])
    assert [value for value, _ in read(nodes, "t", 3)][:3] == [0, 1, 2]


def test_a_compacted_log_without_its_checkpoints_is_as_long_as_it_was(apart):
    _, nodes = apart
    nodes[1].overrides["log.cleaner.backoff.ms"] = 50
    nodes[1].restart()
    create(nodes, least=1, **{"cleanup.policy": "compact", "segment.bytes": 1 << 20, "min.cleanable.dirty.ratio": 0})
    with nodes[1].connect() as wire:
        for key, size in [(b"a", 700_000), (b"same", 200_000), (b"b", 700_000), (b"same", 200_000), (b"c", 700_000)]:
            assert produce(wire, "t", batch([Record(bytes(size), key)])).error == 0
        until(lambda: b"same" not in fetch(wire, "t", fields={"max_bytes": 1 << 20}).records, 30, what="a hole at a segment's end")
        for node in (3, 2):
            nodes[node].stop(30)
        assert produce(wire, "t", batch([Record(b"late", b"d")])).base_offset == 5
    nodes[1].stop(30)
    subprocess.run("rm ./*-checkpoint", shell=True, cwd=nodes[1].data, check=True)
    for node in (2, 3, 1):
        nodes[node].start()
    in_sync(nodes)
    with nodes[leader(nodes, "t")[0]].connect() as wire:
        until(lambda: list_offset(wire, "t", -1).offset == 6, what="the last record")


def test_directories_that_were_joined_under_another_id_are_neither_new_nor_backups(apart):
    _, nodes = apart
    create(nodes, **{"cleanup.policy": "compact"})
    client = admin(nodes)
    client.create_topics([NewTopic("idle", 1, replica_assignment=[[1, 2, 3]])])["idle"].result()
    write(nodes, range(10))
    for node in (3, 2, 1):
        nodes[node].stop(30)
        meta = nodes[node].data / "meta.properties"
        meta.write_text(re.sub(r"(?<=directory\.id=)....", "anew", meta.read_text()))
    start_together(nodes.values())
    in_sync(nodes)
    until(lambda: leader(nodes, "idle")[0] != -1, 30, what="a leader without records")
    nodes[3].stop(30)
    meta, segment = nodes[3].data / "meta.properties", nodes[3].data / "t-0" / f"{0:020}.log"
    meta.write_text(meta.read_text().replace("=anew", "=more"))
    written = segment.stat().st_mtime_ns
    nodes[3].start()
    in_sync(nodes)
    assert segment.stat().st_mtime_ns == written, "it is not copied anew"


def test_a_directory_that_is_put_back_under_a_running_broker_is_not_written_over(start_broker):
    broker = start_broker()
    topic = create_topic(broker)
    with broker.connect() as wire:
        assert produce(wire, topic, batch([Record(b"old")])).error == 0
    broker.stop()
    aside = (broker.data / f"{topic}-0").rename(broker.directory / "aside")
    broker.start()
    aside.rename(broker.data / f"{topic}-0")
    with broker.connect() as wire:
        assert produce(wire, topic).error == 56
    broker.restart()
    with broker.connect() as wire:
        assert values(fetch(wire, topic)) == [b"old"]


@pytest.mark.parametrize("names", [20, 1])
def test_topics_to_be_made_do_not_pile_up_before_a_slow_controller(apart, names):
    controller, nodes = apart
    wires = [nodes[1].connect() for _ in range(20)]
    wires[0].call(CREATE_TOPICS, 5, topics=[{"name": "before"}])
    controller.freeze()
    for turn in "first", "again":
        for number, wire in enumerate(wires):
            wire.send(METADATA, 1, topics=[{"name": f"{turn}-{number % names}"}])
        for wire in wires:
            wire.frame()
    controller.process.send_signal(signal.SIGCONT)
    until(lambda: wires[0].call(METADATA, 1, topics=[{"name": "after"}]).topics[0].partitions, what="a new topic")
    assert any("again" in topic.name for topic in wires[0].call(METADATA, 1, topics=None).topics) == (names == 1)


def test_what_only_a_broker_in_memory_had_begins_empty_when_that_is_back(apart):
    _, nodes = apart
    nodes[3].stop()
    nodes[3].overrides["storage"] = "memory"
    nodes[3].properties.write_text(nodes[3].properties.read_text().replace("voters=9@", "bootstrap.servers="))
    start_together([nodes[3]])
    create(nodes)
    write(nodes, range(10))
    client = admin(nodes)
    client.create_topics([NewTopic("lone", 1, replica_assignment=[[3]])])["lone"].result()
    for end in (nodes[3].stop, nodes[3].kill):
        end()
        start_together([nodes[3]])
        with nodes[3].connect() as wire:
            until(lambda: produce(wire, "lone", batch([Record(b"v")])).error == 0, what="a leader")
            assert values(fetch(wire, "lone")) == [b"v"]
    assert [value for value, _ in read(nodes, "t", 10)] == list(range(10))


def test_what_a_node_wrote_before_its_restarts_counts_towards_a_snapshot(start_broker):
    broker = start_broker({"metadata.log.max.record.bytes.between.snapshots": 10_000})
    for number in range(5):
        with broker.connect() as wire:
            assert wire.call(CREATE_TOPICS, 5, topics=[{"name": f"t{number}", "partitions": 15}]).topics[0].error == 0
        broker.restart()
    until(lambda: any(int(file.name[:20]) for file in broker.data.glob("__cluster_metadata-0/*.checkpoint")), what="a snapshot")
