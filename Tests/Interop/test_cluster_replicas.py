"""What replicas keep when cleaning, quotas and slow batches meet with changes of the leader."""
import contextlib
import os
import pathlib
import random
import re
import select
import shutil
import signal
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from broker import PROMPT, free_port, until
from command_line import CommandLine
from groups import commit, fresh
from messages import (ALTER_CLIENT_QUOTAS, ALTER_PARTITION_REASSIGNMENTS, CREATE_TOPICS, DELETE_RECORDS, ELECT_LEADERS,
                      DELETE_TOPICS, FETCH, FIND_COORDINATOR, LIST_OFFSETS, LIST_PARTITION_REASSIGNMENTS, OFFSET_FETCH, PRODUCE,
                      DESCRIBE_PRODUCERS, METADATA, UNREGISTER_BROKER, WRITE_TXN_MARKERS)
from records import ZSTD, Record, batch
from talk import OFFSET_OUT_OF_RANGE, epoch_end, fetch, list_offset, place, produce, values
from test_cluster import PROPERTIES, Node, cluster, leader, nodes_of, start_together, until_known  # noqa: F401
from test_operations import Door
from wire import Closed, Connection, framed, request_bytes


def create(cluster, replicas, configs):
    topic = fresh()
    with cluster[1].connect() as wire:
        assert wire.call(CREATE_TOPICS, 5, topics=[{
            "name": topic, "partitions": -1, "replication": -1, "assignments": [{"index": 0, "brokers": replicas}],
            "configs": [{"name": name, "value": str(value)} for name, value in configs.items()]}]).topics[0].error == 0
    until_known(cluster.values(), topic)
    assert end(cluster, topic, set(replicas)) == 0
    return topic


def end(cluster, topic, in_sync):
    """Where the topic ends, once these are in sync."""
    def told():
        node, replicas = leader(cluster, topic)
        if node in in_sync and replicas == in_sync:
            with cluster[node].connect() as wire:
                row = list_offset(wire, topic, -1)
                return row.error == 0 and row

    return until(told, 40, what=f"{in_sync} in sync").offset


def put(node, topic, value, key=None, acks=-1):
    with node.connect() as wire:
        until(lambda: produce(wire, topic, batch([Record(value, key)]), acks=acks).error == 0, what="a record taken")


def lead(cluster, topic, replicas):
    with cluster[3].connect() as wire:
        wire.call(ALTER_PARTITION_REASSIGNMENTS, 0, topics=[{"name": topic, "partitions": [{"index": 0, "replicas": replicas}]}])
        wire.call(ELECT_LEADERS, 2, type=0, topics=[{"name": topic, "partitions": [0]}])


def test_a_move_that_has_begun_is_listed_at_once_by_every_broker(cluster):
    cluster[3].stop()
    for asked in (1, 2) * 5:
        topic = create(cluster, [1], {"min.insync.replicas": 1})
        with cluster[asked].connect() as wire:
            wire.call(ALTER_PARTITION_REASSIGNMENTS, 0, topics=[{"name": topic, "partitions": [{"index": 0, "replicas": [1, 3]}]}])
            assert topic in [one.name for one in wire.call(LIST_PARTITION_REASSIGNMENTS, 0, topics=None).topics]


def test_a_drain_names_what_it_cannot_copy_and_a_second_one_adds_no_replica(cluster):
    topic = create(cluster, [2], {"min.insync.replicas": 1})
    commands = CommandLine(cluster[1].executable, cluster[1])
    assert "Nobody could take" in commands.fails("cluster", "drain", 2, 1, 3)
    cluster[2].stop()
    until(lambda: commands.rows("cluster", "describe")[0]["partitions"]["lacking"], what="no leader")
    assert f"{topic}-0 has no leader" in commands.fails("cluster", "drain", 2, "--timeout", 2)
    assert commands.rows("cluster", "drain", 2, "--dry-run")[0]["changes"] == []
    commands.ask("configs", "set", "--topic", topic, "unclean.leader.election.enable=true")
    with cluster[1].connect() as wire:
        until(lambda: topic not in [one.name for one in wire.call(LIST_PARTITION_REASSIGNMENTS, 0, topics=None).topics],
              what="the end of the move, without any client")


def test_nodes_that_are_drained_together_have_one_plan(cluster):
    topics = {create(cluster, [node], {"min.insync.replicas": 1}) for node in (2, 3)}
    commands = CommandLine(cluster[1].executable, cluster[1])
    [plan] = commands.rows("cluster", "drain", 2, 3, "--dry-run")
    assert {change["topic"] for change in plan["changes"]} == topics
    assert "no node 9" in commands.fails("cluster", "drain", 2, 9, "--dry-run")


def test_a_drain_does_not_wait_for_a_node_that_has_ended_meanwhile(cluster):
    topic = create(cluster, [1, 2], {"follower.replication.throttled.replicas": "0:3"})
    commands = CommandLine(cluster[1].executable, cluster[1])
    commands.ask("configs", "set", "--broker", 3, "follower.replication.throttled.rate=1000")
    for _ in range(4):
        put(cluster[1], topic, bytes(900_000))
    with ThreadPoolExecutor() as threads:
        drain = threads.submit(commands.fails, "cluster", "drain", 2)
        until(lambda: commands.rows("reassign", "status"), what="the move")
        cluster[2].stop()
        commands.ask("configs", "set", "--topic", topic, "follower.replication.throttled.replicas=")
        assert "controller.quorum.voters" in drain.result(), "only its vote is left"


@pytest.mark.timeout(120)
def test_a_node_says_that_its_routed_records_wait_until_they_have_arrived(cluster):
    topic = fresh()
    cluster[1].overrides["http.listener"] = f"127.0.0.1:{free_port()}"
    cluster[1].restart()
    with cluster[1].connect() as wire:
        wire.call(CREATE_TOPICS, 5, topics=[{"name": topic, "configs": [{"name": "partitioner.mode", "value": "route"}],
                                             "assignments": [{"index": index, "brokers": [index + 1]} for index in (0, 1)]}])
    cluster[2].stop()
    for key in range(8):
        put(cluster[1], topic, b"v", b"%d" % key)
    until(lambda: "routing" in Door.of(cluster[1]).get("/readyz")[1], 30, 0.2, "a word of it")
    cluster[2].start()
    until(lambda: "routing" not in Door.of(cluster[1]).get("/readyz")[1], 30, 0.2, "the records to arrive")


@pytest.mark.timeout(120)
def test_what_waits_for_a_partition_that_is_away_does_not_count_against_its_sender(cluster):
    topic = fresh()
    with cluster[1].connect(60) as wire:
        wire.call(CREATE_TOPICS, 5, topics=[{"name": topic, "configs": [{"name": "partitioner.mode", "value": "route"}],
                                             "assignments": [{"index": index, "brokers": [index + 1]} for index in (0, 1)]}])
        until_known(cluster.values(), topic)
        cluster[2].stop()
        records = batch([Record(bytes(2 << 20), b"%d" % key) for key in range(10)], codec=ZSTD)
        for _ in range(20):
            until(lambda: produce(wire, topic, records).error == 0, 20, 0.2, "20 MiB more to be taken")


def test_small_routed_batches_count_for_each_partition_that_they_may_go_to(cluster):
    topic = fresh()
    with cluster[1].connect(60) as wire:
        wire.call(CREATE_TOPICS, 5, topics=[{
            "name": topic, "configs": [{"name": "partitioner.mode", "value": "route"}],
            "assignments": [{"index": index, "brokers": [1 + index // 200]} for index in range(400)]}])
        until_known(cluster.values(), topic)
        records = batch([Record(bytes(20), b"%d" % key) for key in range(400)])
        assert produce(wire, topic, records).error == 0
        answer = wire.call(PRODUCE, 9, acks=1, timeout=30_000, topics=[
            {"name": topic, "partitions": [{"index": index, "records": records} for index in range(200)]}])
    assert {row.error for row in answer.topics[0].partitions} == {0, 19}


def test_replicas_are_moved_off_a_dead_broker_at_a_rate(cluster, tmp_path):
    topic = create(cluster, [1, 2], {"min.insync.replicas": 1})
    cluster[2].stop()
    commands = CommandLine(cluster[1].executable, cluster[1])
    plan = tmp_path / "plan.json"
    plan.write_text('{"partitions": [{"topic": "%s", "partition": 0, "replicas": [1, 3]}]}' % topic)
    commands.ask("reassign", "apply", plan, "--throttle", "50MB", "--watch", "--timeout", 5)
    assert end(cluster, topic, {1, 3}) == 0
    # The limit stays while another move needs it.
    other = create({1: cluster[1]}, [1], {})
    for name, replicas, options in (other, [1, 2], []), (topic, [1], ["--watch"]):
        plan.write_text('{"partitions": [{"topic": "%s", "partition": 0, "replicas": %s}]}' % (name, replicas))
        commands.ask("reassign", "apply", plan, "--throttle", "50MB", "--timeout", 5, *options)
    assert "throttled" in str(commands.rows("topics", "describe", other))


def test_who_watches_a_move_that_is_cancelled_is_not_told_that_it_is_done(cluster, tmp_path):
    topic = create(cluster, [1], {})
    cluster[2].stop()
    commands = CommandLine(cluster[1].executable, cluster[1])
    plan = tmp_path / "plan.json"
    plan.write_text('{"partitions": [{"topic": "%s", "partition": 0, "replicas": [3, 2]}]}' % topic)
    with ThreadPoolExecutor() as threads, cluster[1].connect() as wire:
        watch = threads.submit(commands.fails, "reassign", "apply", plan, "--watch", "--timeout", 8)
        until(lambda: commands.rows("reassign", "status"), 30, what="the move")
        wire.call(ALTER_PARTITION_REASSIGNMENTS, 0, topics=[{"name": topic, "partitions": [{"index": 0, "replicas": [1]}]}])
        assert "is not where it was to go" in watch.result()


def test_what_compaction_has_left_out_does_not_count_as_lost_after_a_crash(cluster):
    topic = create(cluster, [1, 2], {"cleanup.policy": "compact", "segment.bytes": 1 << 20, "min.insync.replicas": 1})
    for number in range(48):
        if number == 15:
            cluster[2].stop()
        put(cluster[1], topic, bytes(100_000), b"%d" % (number % 3))
    CommandLine(cluster[1].executable, cluster[1]).rows("cleanup", "run", "--topic", topic, "--wait")
    cluster[1].kill()
    start_together([cluster[2], cluster[1]])
    assert end(cluster, topic, {1, 2}) == 48


@pytest.mark.parametrize("is_unclean", [False, True])
def test_an_emptied_log_wins_an_election_and_follows_a_shorter_one_that_was_elected_without_it(cluster, is_unclean):
    topic = create(cluster, [1, 2], {"min.insync.replicas": 1, "unclean.leader.election.enable": f"{is_unclean} "})
    put(cluster[1], topic, b"of both")
    cluster[2].stop()
    for _ in range(19):
        put(cluster[1], topic, b"of one")
    with cluster[1].connect() as wire:
        wire.call(DELETE_RECORDS, 2, topics=[{"name": topic, "partitions": [{"index": 0, "offset": 20}]}])
    cluster[1].kill()
    cluster[2].start()
    if is_unclean:
        end(cluster, topic, {2})
    cluster[1].start()
    assert end(cluster, topic, {1, 2}) == (1 if is_unclean else 20)


def under_one_controller(executable, *ids, more=""):
    """Node 1, and brokers without a vote."""
    controller = f"127.0.0.1:{free_port()}"
    both = PROPERTIES.replace("{voters}", f"1@{controller}") + "broker.session.timeout.ms=1000\nbroker.heartbeat.interval.ms=200\n" + more
    only = both.replace("broker,controller", "broker").replace(",CONTROLLER://{controller}", "")
    return [Node(executable, node, {node: controller}, template=both if node == 1 else only) for node in (1, *ids)]


def test_an_empty_follower_does_not_keep_the_start_of_a_history_that_was_given_up(executable, request):
    nodes = {node.node: node for node in under_one_controller(executable, 2, 3, 4)}
    for node in nodes.values():
        request.addfinalizer(node.discard)
    start_together(nodes.values())
    topic = create(nodes, [2, 3, 4], {"min.insync.replicas": 1, "unclean.leader.election.enable": "true"})
    nodes[3].stop(), nodes[4].stop()
    put(nodes[2], topic, b"old")
    with nodes[2].connect() as wire:
        wire.call(DELETE_RECORDS, 2, topics=[{"name": topic, "partitions": [{"index": 0, "offset": 1}]}])
    nodes[3].start()
    assert end(nodes, topic, {2, 3}) == 1
    assert (nodes[3].data / f"{topic}-0/leader-epoch-checkpoint").read_text().endswith(" 1\n"), "elections go by its epoch"
    nodes[3].stop(), nodes[2].stop(), nodes[4].start()
    assert end(nodes, topic, {4}) == 0
    put(nodes[4], topic, b"new")
    nodes[3].start()
    end(nodes, topic, {3, 4})
    nodes[4].stop()
    assert end(nodes, topic, {3}) == 1
    with nodes[3].connect() as wire:
        assert list_offset(wire, topic, -2).offset == 0


def test_a_broker_that_comes_back_after_it_was_replaced_does_not_bring_its_successor_in_sync(executable):
    first, old, new = under_one_controller(executable, 2, 2, more="follower.replication.throttled.rate=1000\nreplica.fetch.max.bytes=1000\n")
    try:
        start_together([first, old])
        topic = create({1: first}, [1, 2], {"follower.replication.throttled.replicas": "*"})
        for _ in range(20):
            put(first, topic, bytes(50_000))
        old.freeze()
        new.start()
        old.process.send_signal(signal.SIGCONT)
        assert old.process.wait(20) == 1
        assert leader({1: first}, topic) == (1, {1})
    finally:
        for node in (old, new, first):
            node.discard()


@pytest.mark.parametrize("count", [2, 3], ids=["behind a batch", "within a batch"])
def test_what_a_leader_wrote_alone_does_not_count_where_the_next_one_has_deleted_its_own(executable, count):
    nodes = {node.node: node for node in under_one_controller(executable, 2, 3)}
    try:
        start_together(nodes.values())
        topic = create(nodes, [2, 3], {"unclean.leader.election.enable": "true"})
        nodes[3].stop()
        alone = batch([Record(), Record()], producer_id=7, epoch=0, sequence=0)
        with nodes[2].connect() as wire:
            until(lambda: produce(wire, topic, alone, acks=1).error == 0, what="a batch taken")
        nodes[2].kill()
        nodes[3].start()
        end(nodes, topic, {3})
        with nodes[3].connect() as wire:
            assert produce(wire, topic, batch([Record()] * count), acks=-1).error == 0
            wire.call(DELETE_RECORDS, 2, topics=[{"name": topic, "partitions": [{"index": 0, "offset": 2}]}])
        put(nodes[3], topic, b"later")
        nodes[2].start()
        end(nodes, topic, {2, 3})
        nodes[3].stop()
        end(nodes, topic, {2})
        with nodes[2].connect() as wire:
            assert produce(wire, topic, alone, acks=-1).base_offset == count + 1, "it is no repeat"
    finally:
        for node in reversed(nodes.values()):
            node.discard()


def test_an_unclean_election_is_held_when_no_other_broker_is_left(executable):
    nodes = {node.node: node for node in under_one_controller(executable, 2)}
    try:
        start_together(nodes.values())
        topic = create(nodes, [2], {"min.insync.replicas": 1})
        nodes[2].kill()
        time.sleep(2)  # Until its session has ended, which nothing shows.
        with nodes[1].connect() as wire:
            wire.call(ALTER_PARTITION_REASSIGNMENTS, 0, topics=[{"name": topic, "partitions": [{"index": 0, "replicas": [1]}]}])
        CommandLine(executable, nodes[1]).ask("configs", "set", "--topic", topic, "unclean.leader.election.enable=true")
        until(lambda: leader(nodes, topic)[0] == 1, what="a leader")
    finally:
        for node in nodes.values():
            node.discard()


def test_a_batch_that_is_still_judged_when_the_lead_moves_is_not_appended_by_the_follower(cluster):
    topic = create(cluster, [1, 2, 3], {"compression.type": "gzip", "compression.gzip.level": 9})
    # About a second's work for gzip.
    slow = batch([Record(bytes(random.Random(1).choices(b"ab", k=400_000)) + bytes(2 << 20))], codec=ZSTD)
    put(cluster[1], topic, b"1")
    with cluster[1].connect(60) as wire:
        wire.send(PRODUCE, 9, acks=1, topics=[{"name": topic, "partitions": [{"index": 0, "records": slow}]}])
        lead(cluster, topic, [2, 1, 3])
        put(cluster[2], topic, b"2")
        row = wire.receive(PRODUCE, 9)[1].topics[0].partitions[0]
    assert row.error != 0 or row.base_offset == 1, "unless it was faster than the election"


def test_a_producer_that_waits_for_followers_when_the_lead_moves_is_told_where_to(executable):
    nodes = {node.node: node for node in under_one_controller(executable, 2, 3, more="broker.session.timeout.ms=300000\n")}
    try:
        start_together(nodes.values())
        topic = create(nodes, [1, 2, 3], {})
        nodes[2].freeze()
        os.waitpid(nodes[2].process.pid, os.WUNTRACED)
        with nodes[1].connect(60) as wire, nodes[1].connect() as other:
            sent = [{"name": topic, "partitions": [{"index": 0, "records": batch([Record(b"1")])}]}]
            wire.send(PRODUCE, 10, timeout=60_000, topics=sent)
            until(lambda: list_offset(other, topic, -1, replica_id=3).offset == 1, what="the record in the log")
            lead(nodes, topic, [3, 1, 2])
            waited = wire.receive(PRODUCE, 10)[1]
            for answer in (wire.call(PRODUCE, 10, topics=sent), waited):
                row = answer.topics[0].partitions[0]
                assert row.error == 6, "NOT_LEADER_OR_FOLLOWER"
                assert row.current_leader.id == 3 and [node.port for node in answer.nodes] == [nodes[3].port]
    finally:
        for node in nodes.values():
            node.discard()


def test_a_marker_does_not_keep_its_connection_waiting_for_replicas_that_are_no_longer_in_sync(cluster):
    topic = create(cluster, [1, 2], {"min.insync.replicas": 2})
    put(cluster[1], topic, b"1")
    cluster[2].freeze()
    os.waitpid(cluster[2].process.pid, os.WUNTRACED)
    try:
        with cluster[1].connect(timeout=25) as wire:
            answer = wire.call(WRITE_TXN_MARKERS, 1, markers=[{"producer_id": 7, "topics": [{"name": topic, "partitions": [0]}]}])
    finally:
        cluster[2].kill()
    assert answer.markers[0].topics[0].partitions[0].error in (19, 20), "not enough replicas"


def test_the_quotas_of_clients_do_not_hold_for_followers(cluster):
    with cluster[1].connect() as wire:
        wire.call(ALTER_CLIENT_QUOTAS, 1, entries=[{
            "entity": [{"type": "client-id", "name": None}], "ops": [{"key": "consumer_byte_rate", "value": 1e4, "remove": False}]}])
        topic = create(cluster, [1, 2, 3], {})
        for _ in range(3):
            assert produce(wire, topic, batch([Record(bytes(500_000))]), timeout=5000).error == 0


def test_no_quota_holds_for_what_nodes_ask_as_clients_do(cluster):
    with cluster[1].connect() as wire:
        wire.call(ALTER_CLIENT_QUOTAS, 1, entries=[{
            "entity": [{"type": "client-id", "name": None}], "ops": [{"key": "request_percentage", "value": 1e-6, "remove": False}]}])
        until(lambda: wire.call(METADATA, 9).throttle > 0, what="the quota")
        wire.client_id = "broker-2"
        assert [wire.call(METADATA, 9).throttle for _ in range(3)] == [0] * 3


def test_a_gap_that_a_power_cut_has_left_is_not_forgotten_by_an_orderly_restart(cluster):
    topic = create(cluster, [1, 2], {"min.insync.replicas": 1})
    for _ in range(10):
        put(cluster[1], topic, b"x" * 2000)
    cluster[2].kill()
    with open(cluster[2].data / f"{topic}-0" / f"{0:020}.log", "r+b") as segment:
        segment.seek(8192)
        segment.write(bytes(4096))
    end(cluster, topic, {1})
    cluster[1].stop()
    cluster[2].start()
    cluster[2].stop()
    start_together([cluster[2], cluster[1]])
    end(cluster, topic, {1, 2})
    cluster[1].stop()
    end(cluster, topic, {2})
    with cluster[2].connect() as wire:
        assert len(values(fetch(wire, topic))) == 10


@pytest.mark.parametrize("ends", [(4, 3), (3, 4)], ids=["the leader ends last", "its follower is elected before it ends"])
def test_what_a_leader_in_between_wrote_alone_does_not_replace_what_was_committed_later(executable, ends):
    """Figure 8 of the Raft paper."""
    nodes = {node.node: node for node in under_one_controller(executable, 2, 3, 4)}
    try:
        start_together(nodes.values())
        topic = create(nodes, [3, 2], {"min.insync.replicas": 2})
        put(nodes[3], topic, b"first")
        nodes[2].stop()
        put(nodes[3], topic, b"committed later", acks=1)
        nodes[3].stop()
        nodes[2].start()
        for _ in range(4):
            put(nodes[2], topic, b"never", acks=1)
        nodes[2].kill()
        nodes[3].start()
        until(lambda: leader({3: nodes[3]}, topic)[0] == 3, 40, what="the first leader")
        lead(nodes, topic, [3, 2, 4])
        until(lambda: end(nodes, topic, {3, 4}) == 2, what="the record committed")
        nodes[ends[0]].kill()
        until(lambda: leader(nodes, topic) == (ends[1], {ends[1]}), 40, what="the other one alone")
        nodes[ends[1]].kill()
        for node in (2, *ends):
            nodes[node].start()
        assert end(nodes, topic, {2, 3, 4}) == 2
    finally:
        for node in reversed(nodes.values()):
            node.discard()


def test_a_compacted_replica_that_is_moved_off_a_stopped_broker_and_back_is_copied_anew_when_its_leader_answers(cluster):
    topic = create(cluster, [1, 2], {"cleanup.policy": "compact", "min.insync.replicas": 1})
    put(cluster[1], topic, b"value", b"key")
    cluster[2].stop()
    lead(cluster, topic, [1])
    put(cluster[1], topic, None, b"key")
    lead(cluster, topic, [1, 2])
    cluster[1].kill()
    segment = cluster[2].data / f"{topic}-0" / f"{0:020}.log"
    segment.write_bytes(stale := batch([Record(b"stale", b"key")]))
    cluster[2].start()
    assert segment.read_bytes() == stale, "it may be the last copy"
    cluster[1].start()
    assert end(cluster, topic, {1, 2}) == 2
    assert b"stale" not in segment.read_bytes()


@pytest.mark.parametrize("start", [0, 1], ids=["its records", "and what it knows from below its start"])
def test_a_compacted_replica_that_is_moved_off_a_broker_that_stands_still_and_back_is_copied_anew(cluster, start):
    topic = create(cluster, [1, 2], {"cleanup.policy": "compact,delete", "min.insync.replicas": 1})
    put(cluster[1], topic, b"value", b"key")
    put(cluster[1], topic, b"other", b"key")
    with cluster[1].connect() as wire:
        wire.call(DELETE_RECORDS, 2, topics=[{"name": topic, "partitions": [{"index": 0, "offset": start}]}])
    cluster[2].freeze()
    end(cluster, topic, {1})
    lead(cluster, topic, [1])
    put(cluster[1], topic, None, b"key")
    lead(cluster, topic, [1, 2])
    segment = cluster[2].data / f"{topic}-0" / f"{0:020}.log"
    segment.write_bytes(segment.read_bytes().replace(b"value", b"stale"))
    cluster[2].process.send_signal(signal.SIGCONT)
    assert end(cluster, topic, {1, 2}) == 3
    assert not any(b"stale" in file.read_bytes() for file in segment.parent.glob("*.log"))


def test_a_compacted_replica_whose_move_is_cancelled_and_begun_again_while_it_stands_still_is_copied_anew(cluster):
    topic = create(cluster, [1], {"cleanup.policy": "compact", "follower.replication.throttled.replicas": "*"})
    line, segment = CommandLine(cluster[1].executable, cluster[1]), cluster[2].data / f"{topic}-0" / f"{0:020}.log"
    line.ask("configs", "set", "--broker", 2, "follower.replication.throttled.rate=1000")
    for key in range(8):
        put(cluster[1], topic, b"value" + bytes(900_000), b"%d" % key)
    lead(cluster, topic, [1, 2])
    until(lambda: segment.exists() and segment.stat().st_size, what="a first batch")
    cluster[2].freeze()
    until(lambda: 2 not in [row.id for row in cluster[1].connect().call(METADATA, 9, topics=[]).brokers], 40, what="its fencing")
    lead(cluster, topic, None)
    lead(cluster, topic, [1, 2])
    segment.write_bytes(segment.read_bytes().replace(b"value", b"stale"))
    cluster[2].process.send_signal(signal.SIGCONT)
    until(lambda: 2 in [row.id for row in cluster[1].connect().call(METADATA, 9, topics=[]).brokers], 40, what="its return")
    line.ask("configs", "set", "--topic", topic, "follower.replication.throttled.replicas=")
    assert end(cluster, topic, {1, 2}) == 8
    assert b"stale" not in segment.read_bytes()


@pytest.mark.parametrize("how", ["added", "emptied", "emptied and stopped", "emptied and killed"])
def test_a_new_compacted_replica_is_not_joined_from_the_logs_of_two_leaders(cluster, how):
    topic = create(cluster, [1, 3] if how == "added" else [1, 3, 2],
                   {"cleanup.policy": "compact", "follower.replication.throttled.replicas": "*"})
    line, segment = CommandLine(cluster[3].executable, cluster[3]), cluster[2].data / f"{topic}-0" / f"{0:020}.log"
    line.ask("configs", "set", "--broker", 2, "follower.replication.throttled.rate=1000")
    for key in range(8):
        put(cluster[1], topic, b"value" + bytes(900_000), b"%d" % key)
    if how == "added":
        lead(cluster, topic, [1, 3, 2])
    else:
        cluster[2].stop()
        shutil.rmtree(segment.parent)
        cluster[2].start()
    until(lambda: segment.exists() and segment.stat().st_size > 900_000, what="a first batch")
    if " and " in how:
        (cluster[2].kill if "killed" in how else cluster[2].stop)()
    # What only the first leader still had.
    with segment.open("r+b") as file:
        file.write(batch([Record(b"stale" + bytes(900_000), b"0")]))
    if " and " in how:
        lead(cluster, topic, [3, 1, 2])
        cluster[2].start()
    else:
        cluster[1].stop()
    line.ask("configs", "set", "--topic", topic, "follower.replication.throttled.replicas=")
    assert end({2: cluster[2], 3: cluster[3]}, topic, {1, 2, 3} if " and " in how else {2, 3}) == 8
    assert b"stale" not in segment.read_bytes()


def test_a_compacted_replica_keeps_no_record_whose_tombstone_it_has_to_cut_off(cluster):
    cluster[2].overrides["log.cleaner.backoff.ms"] = 600_000
    cluster[1].overrides["log.cleaner.backoff.ms"] = 100
    for node in (1, 2):
        cluster[node].restart()
    topic = create(cluster, [1, 2], {"cleanup.policy": "compact", "min.insync.replicas": 1, "segment.ms": 1, "delete.retention.ms": 1,
                                     "min.cleanable.dirty.ratio": 0})

    def has(node, value):
        try:
            return any(value in file.read_bytes() for file in cluster[node].data.glob(f"{topic}-0/*.log"))
        except FileNotFoundError:  # the cleaner has come between
            return has(node, value)

    def clean(away, by):
        until(lambda: put(cluster[1], topic, by, b"hot") or not has(1, away), 30, what=f"the end of {away}")

    for key, value in ((b"deleted", b"value"), (b"kept", b"value"), (b"deleted", None)):
        put(cluster[1], topic, value, key)
    clean(b"deleted", by=b"early")
    cluster[2].stop()
    # In its next epoch it replaces the last records that the other has.
    cluster[1].restart()
    clean(b"early", by=b"late")
    lead(cluster, topic, [3, 1, 2])
    end(cluster, topic, {1, 3})
    until(lambda: lead(cluster, topic, [3, 1, 2]) or leader(cluster, topic)[0] == 3, what="the copy's election")
    assert has(2, b"deleted")
    cluster[2].start()
    end(cluster, topic, {1, 2, 3})
    assert has(2, b"kept") and not has(2, b"deleted")


def test_a_backup_brings_no_deleted_key_back_and_a_log_without_its_id_no_deleted_topic(cluster, tmp_path):
    compacted, again = (create(cluster, [1, 2], {"cleanup.policy": policy}) for policy in ("compact", "delete"))
    for topic in (compacted, again):
        put(cluster[1], topic, b"value", b"key")
    cluster[2].stop()
    shutil.copytree(cluster[2].data, tmp_path / "backup")
    cluster[2].start().stop()
    shutil.rmtree(cluster[2].data)
    shutil.copytree(tmp_path / "backup", cluster[2].data)
    segments = [cluster[2].data / f"{topic}-0" / f"{0:020}.log" for topic in (compacted, again)]
    # As if the leader had cleaned it away since.
    segments[0].write_bytes(segments[0].read_bytes()[:16] + batch([Record(b"stale", b"key")])[16:])
    (segments[1].parent / "partition.metadata").write_bytes(b"")
    with cluster[1].connect() as wire:
        wire.call(DELETE_TOPICS, 5, names=[again])
        wire.call(CREATE_TOPICS, 5, topics=[{"name": again, "assignments": [{"index": 0, "brokers": [1, 2]}]}])
    put(cluster[1], again, b"other", b"key")
    cluster[2].start()
    assert [end(cluster, topic, {1, 2}) for topic in (compacted, again)] == [1, 1]
    assert [b"stale" in segments[0].read_bytes(), b"value" in segments[1].read_bytes()] == [False, False]


def test_a_disk_that_comes_back_after_it_was_replaced_brings_no_deleted_key_back(cluster, tmp_path):
    topic, node = create(cluster, [1, 2], {"cleanup.policy": "compact"}), cluster[2]
    put(cluster[1], topic, b"value", b"key")
    node.kill()
    shutil.move(node.data, tmp_path / "old")
    subprocess.run([node.executable, "format", node.properties, "--cluster-id", "three"], check=True, capture_output=True)
    node.start().stop()
    shutil.rmtree(node.data)
    shutil.move(tmp_path / "old", node.data)
    segment = node.data / f"{topic}-0" / f"{0:020}.log"
    # As if the leader had cleaned it away since.
    segment.write_bytes(segment.read_bytes()[:16] + batch([Record(b"stale", b"key")])[16:])
    node.start()
    assert end(cluster, topic, {1, 2}) == 1
    assert b"stale" not in segment.read_bytes()


def test_an_emptied_log_copies_what_an_uncleanly_elected_leader_has_written_below_its_start(cluster):
    topic = create(cluster, [1, 2], {"min.insync.replicas": 1, "unclean.leader.election.enable": "true"})
    put(cluster[1], topic, b"of both")
    cluster[2].stop()
    put(cluster[1], topic, b"of one")
    with cluster[1].connect() as wire:
        wire.call(DELETE_RECORDS, 2, topics=[{"name": topic, "partitions": [{"index": 0, "offset": 2}]}])
    cluster[1].stop()
    cluster[2].start()
    put(cluster[2], topic, b"below")
    put(cluster[2], topic, b"above")
    cluster[1].start()
    end(cluster, topic, {1, 2})
    assert any(b"below" in file.read_bytes() for file in cluster[1].data.glob(f"{topic}-0/*.log"))


def test_a_former_leader_forgets_the_producers_of_a_history_that_was_given_up_below_its_leader_s_start(cluster):
    topic = create(cluster, [1, 2], {"min.insync.replicas": 1, "unclean.leader.election.enable": "true"})
    cluster[2].stop()
    with cluster[1].connect() as wire:
        until(lambda: produce(wire, topic, batch([Record(b"lost")], producer_id=7, epoch=0, sequence=0)).error == 0)
    cluster[1].stop()
    cluster[2].start()
    for value in (b"deleted", b"kept"):
        put(cluster[2], topic, value)
    with cluster[2].connect() as wire:
        wire.call(DELETE_RECORDS, 2, topics=[{"name": topic, "partitions": [{"index": 0, "offset": 1}]}])
    cluster[1].start()
    assert end(cluster, topic, {1, 2}) == 2
    with cluster[1].connect() as wire:
        known = wire.call(DESCRIBE_PRODUCERS, 0, topics=[{"name": topic, "partitions": [0]}]).topics[0].partitions[0]
    assert (known.error, known.producers) == (0, [])


def test_an_answer_that_is_under_way_while_its_sender_copies_another_leader_does_not_mix_their_records(executable):
    nodes = nodes_of(executable)
    nodes[1].overrides = {"socket.send.buffer.bytes": 100_000}
    # The second gets none of the first leader's records, the third gets all in one answer.
    nodes[2].overrides = {"replica.fetch.min.bytes": 5_000_000, "replica.fetch.wait.max.ms": 20_000}
    nodes[3].overrides = {"replica.fetch.min.bytes": 800_000, "replica.fetch.wait.max.ms": 1500}
    try:
        start_together(nodes.values())
        topic = create(nodes, [1, 2, 3], {})
        for number in range(9):
            if number == 7:
                nodes[3].freeze()
            put(nodes[1], topic, b"old" + bytes(100_000), acks=1)
        until(lambda: leader(nodes, topic)[1] == {1, 2}, 30, what="the third out of sync")
        lead({3: nodes[2]}, topic, [2, 1, 3])
        for _ in range(9):
            put(nodes[2], topic, b"new" + bytes(100_000))
        nodes[3].process.send_signal(signal.SIGCONT)
        end(nodes, topic, {1, 2, 3})
        assert len({(node.data / f"{topic}-0" / f"{0:020}.log").read_bytes() for node in nodes.values()}) == 1
    finally:
        for node in nodes.values():
            node.discard()


def test_a_batch_is_copied_however_large_it_has_become(cluster):  # noqa: F811
    topic = create(cluster, [1, 2], {"max.message.bytes": 2**31 - 1, "compression.type": "uncompressed"})
    with cluster[1].connect(60) as wire:
        produce(wire, topic, batch([Record(bytes((128 << 20) - 20))], codec=ZSTD), acks=1)
    until(lambda: end(cluster, topic, {1, 2}) == 1, 60, 0.2, "the batch on both")


def test_a_consumer_in_a_followers_rack_hears_from_the_leader_that_its_records_are_gone(executable):
    controllers = {node: f"127.0.0.1:{free_port()}" for node in (1, 2, 3)}
    racks = "broker.rack=r{node}\nreplica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector"
    nodes = {node: Node(executable, node, controllers, template=PROPERTIES + racks) for node in controllers}
    try:
        start_together(nodes.values())
        topic = create(nodes, [1, 2], {})
        put(nodes[1], topic, b"1")
        with nodes[1].connect() as wire:
            wire.call(DELETE_RECORDS, 2, topics=[{"name": topic, "partitions": [{"index": 0, "offset": 1}]}])
            assert fetch(wire, topic, 1, rack="r2").preferred_replica == 2
            assert fetch(wire, topic, 0, rack="r2").error == OFFSET_OUT_OF_RANGE
    finally:
        for node in nodes.values():
            node.discard()


def test_a_waiting_consumer_is_woken_by_each_step_of_the_high_watermark(cluster):
    topic = create(cluster, [1, 2], {})
    cluster[2].freeze()
    os.waitpid(cluster[2].process.pid, os.WUNTRACED)
    try:
        for value in (b"1", b"2"):
            put(cluster[1], topic, value, acks=1)
        with cluster[1].connect() as wire:
            fetch(wire, topic, 1, replica_id=2, max_wait=0)
            wire.send(FETCH, 11, topics=[place(topic, 1)], max_wait=60_000)
            wire.send(FETCH, 11, topics=[place(topic, 2)], replica_id=2, max_wait=0)
            assert values(wire.receive(FETCH, 11)[1].topics[0].partitions[0]) == [b"2"]
    finally:
        cluster[2].kill()


def test_a_leader_that_does_not_know_what_is_committed_says_so_in_a_way_that_the_client_knows(cluster):
    topic = create(cluster, [1, 2], {"min.insync.replicas": 2})
    put(cluster[1], topic, b"0")
    cluster[2].stop()
    put(cluster[1], topic, b"1", acks=1)
    with cluster[1].restart().connect() as wire:
        until(lambda: list_offset(wire, topic, -1, version=5).error == 78, 40, what="OFFSET_NOT_AVAILABLE")
        assert list_offset(wire, topic, -1, version=4).error == 5, "LEADER_NOT_AVAILABLE"
        assert list_offset(wire, topic, 1).offset == 0, "what is committed is found by its time"
        assert list_offset(wire, topic, -1, replica_id=2).offset == 2, "a follower is told the log's end"
        assert list_offset(wire, topic, -1, replica_id=0).error == 78, "no broker has that id"


def test_what_a_client_asks_about_moves_cannot_end_the_line_to_the_controller(cluster):
    # Without the padding it is too much for its size.
    padded = request_bytes(
        LIST_PARTITION_REASSIGNMENTS, 0, 1, {"topics": [{"name": "x" * 300, "partitions": list(range(400))}]}) + bytes(4000)
    for node in cluster.values():
        with node.connect() as wire:
            wire.write(framed(padded))
            assert wire.receive(LIST_PARTITION_REASSIGNMENTS, 0)[1].error == 0
    assert not [node.node for node in cluster.values() if "cannot be read" in node.log(100)]


def test_an_epoch_ends_no_earlier_in_the_copy_of_a_compacted_log(cluster):
    topic = create(cluster, [1], {"cleanup.policy": "compact", "segment.bytes": 1 << 20, "min.insync.replicas": 1})
    for key in (b"stays", b"again", b"again"):
        put(cluster[1], topic, b"old", key)
    cluster[1].kill()
    cluster[1].start()
    for key in (b"again", b"rolls", b"last"):
        put(cluster[1], topic, bytes(600_000), key)
    CommandLine(cluster[1].executable, cluster[1]).rows("cleanup", "run", "--topic", topic, "--wait")
    lead(cluster, topic, [2])
    assert end(cluster, topic, {2}) == 6
    with cluster[2].connect() as wire:
        assert epoch_end(wire, topic, 0).end_offset == 3


def test_waiting_until_all_are_in_sync_ends_well_only_with_all_nodes(cluster):
    commands = CommandLine(cluster[1].executable, cluster[1])
    commands.ask("cluster", "describe", "--until-in-sync", "--timeout", 40)
    cluster[3].stop()
    commands.fails("cluster", "describe", "--until-in-sync", "--timeout", 2)


def test_a_leader_that_was_given_up_while_it_stood_still_acknowledges_nothing_when_it_goes_on(cluster):
    topic = create(cluster, [2, 1, 3], {})
    time.sleep(0.6)  # it knows of the others
    with cluster[2].connect() as wire:
        assert produce(wire, topic, batch([Record(b"kept")]), acks=-1).error == 0
        cluster[2].freeze()
        end({1: cluster[1], 3: cluster[3]}, topic, {1, 3})
        threading.Timer(0.2, cluster[2].process.send_signal, [signal.SIGCONT]).start()
        assert produce(wire, topic, batch([Record(b"lost")]), acks=1).error == 6, "NOT_LEADER_OR_FOLLOWER"


def test_a_broker_that_was_given_up_while_it_stood_still_tells_no_old_offsets(cluster):
    topic = create(cluster, [2, 1, 3], {})
    with cluster[2].connect() as ends, cluster[2].connect() as reader, cluster[2].connect() as member:
        def own_group():
            group = fresh()
            member.call(FIND_COORDINATOR, 3, key=group)
            return commit(member, group, topic, 1) == 0 and group

        group = until(own_group, 30, what="a group that it coordinates")
        time.sleep(0.6)  # it knows of the others
        cluster[2].freeze()
        end({1: cluster[1], 3: cluster[3]}, topic, {1, 3})
        ends.send(LIST_OFFSETS, 7, topics=[{"name": topic, "partitions": [{"index": 0, "timestamp": -1}]}])
        reader.send(FETCH, 10, topics=[place(topic, 5)])
        member.send(OFFSET_FETCH, 7, group=group, topics=[{"name": topic, "partitions": [0]}])
        cluster[2].process.send_signal(signal.SIGCONT)
        assert ends.receive(LIST_OFFSETS, 7)[1].topics[0].partitions[0].error
        assert reader.receive(FETCH, 10)[1].topics[0].partitions[0].error == 6, "NOT_LEADER_OR_FOLLOWER"
        assert member.receive(OFFSET_FETCH, 7)[1].error


def test_a_producer_does_not_outrun_its_quota_while_followers_are_waited_for(cluster):
    with cluster[1].connect() as wire:
        wire.call(ALTER_CLIENT_QUOTAS, 1, entries=[{
            "entity": [{"type": "client-id", "name": None}], "ops": [{"key": "producer_byte_rate", "value": 100, "remove": False}]}])
        topic = create(cluster, [1, 2, 3], {})
        topics = [{"name": topic, "partitions": [{"index": 0, "records": batch([Record(bytes(1000))])}]}]
        cluster[2].freeze()
        for _ in range(20):
            wire.send(PRODUCE, 9, acks=-1, timeout=20_000, topics=topics)
        cluster[2].process.send_signal(signal.SIGCONT)
        until(lambda: end(cluster, topic, {1, 2, 3}), what="the first record")
        assert sum(file.stat().st_size for file in cluster[1].data.glob(f"{topic}-0/*.log")) < 5000


def test_a_second_plan_keeps_the_limit_on_the_first_and_the_same_plan_changes_its_rate(cluster, tmp_path):
    commands, plan = CommandLine(cluster[1].executable, cluster[1]), tmp_path / "plan"
    topic = create(cluster, [1], {"follower.replication.throttled.replicas": "7:3"})
    plan.write_text(f'{{"version":1,"partitions":[{{"topic":"{topic}","partition":0,"replicas":[1,2]}}]}}')
    for rate in (b"12345", b"67890"):
        commands.ask("reassign", "apply", plan, "--throttle", f"{rate.decode()}B")
        until(lambda: rate in commands.ask("configs", "describe", "--broker", 2), what="the rate")
    assert b"7:3,0:2" in commands.ask("topics", "describe", topic)


@pytest.mark.parametrize("count", [70, 110], ids=["in the last segment", "in a sealed one"])
@pytest.mark.parametrize("replicas", [[2, 3], [2]], ids=["with a follower", "with one that comes later"])
def test_a_leader_with_a_gap_keeps_what_it_has_acknowledged_alone_through_another_crash(executable, replicas, count):
    nodes = {node.node: node for node in under_one_controller(executable, 2, 3)}
    try:
        start_together(nodes.values())
        topic = create(nodes, replicas, {"min.insync.replicas": 1, "segment.bytes": 1 << 20})
        for _ in range(count):
            put(nodes[2], topic, b"x" * 10_000)
        for node in (2, 3):
            nodes[node].process.kill()
        for node in (2, 3):
            nodes[node].kill()
        for node in replicas:
            with open(nodes[node].data / f"{topic}-0" / f"{0:020}.log", "r+b") as segment:
                segment.seek(600 << 10)
                segment.write(bytes(4096))
        start_together([nodes[2], nodes[3]])
        if replicas == [2]:
            lead(nodes, topic, [2, 3])
        before = end(nodes, topic, {2, 3})
        first = nodes[leader(nodes, topic)[0]]
        second = nodes[5 - first.node]
        second.stop()
        put(first, topic, b"alone")
        first.kill()
        second.start()
        first.start()
        assert end(nodes, topic, {2, 3}) == before + 1
    finally:
        for node in nodes.values():
            node.discard()


def test_the_throttle_of_a_follower_holds_for_all_its_partitions_together(executable):
    first, second = under_one_controller(
        executable, 2, more="follower.replication.throttled.rate=10000\nreplica.fetch.response.max.bytes=100000\n")
    try:
        start_together([first, second])
        topics = [create({1: first}, [1], {"follower.replication.throttled.replicas": "*"}) for _ in range(20)]
        for topic in topics:
            put(first, topic, bytes(300_000))
        with first.connect() as wire:
            wire.call(ALTER_PARTITION_REASSIGNMENTS, 0, topics=[
                {"name": topic, "partitions": [{"index": 0, "replicas": [1, 2]}]} for topic in topics])

        def copied():
            return sum(file.stat().st_size for topic in topics for file in second.data.glob(f"{topic}-0/*.log"))

        until(copied, what="a first batch")
        time.sleep(2)
        assert copied() < 1_000_000
        CommandLine(executable, first).ask("configs", "set", "--broker", 2, "follower.replication.throttled.rate=100000000")
        until(lambda: copied() > 6_000_000, what="the rest")
    finally:
        for node in (second, first):
            node.discard()


def test_a_commit_is_given_up_while_a_follower_stands_still(executable):
    nodes = {node.node: node for node in under_one_controller(executable, 2, more=(
        "broker.session.timeout.ms=300000\noffsets.topic.replication.factor=2\noffsets.commit.timeout.ms=500\n"))}
    try:
        start_together(nodes.values())
        topic = create(nodes, [1], {})
        with nodes[1].connect() as wire:
            wire.call(FIND_COORDINATOR, 3, key="any")
            group = until(lambda: next((group for group in "abcd" if commit(wire, group, topic, 1) == 0), None), what="a commit")
            nodes[2].freeze()
            assert commit(wire, group, topic, 2) == 15  # COORDINATOR_NOT_AVAILABLE
            nodes[2].process.send_signal(signal.SIGCONT)
            until(lambda: commit(wire, group, topic, 3) == 0, what="the next commit")
    finally:
        for node in nodes.values():
            node.discard()


def test_a_deletion_that_waits_for_a_follower_costs_nothing_meanwhile(executable):
    first, second = under_one_controller(executable, 2, more="broker.session.timeout.ms=300000\n")

    def ticks_of_a_second():
        def ticks():
            return sum(map(int, pathlib.Path(f"/proc/{first.process.pid}/stat").read_text().split()[13:15]))

        before = ticks()
        time.sleep(1)
        return ticks() - before

    try:
        start_together([first, second])
        topic = create({1: first}, [1, 2], {})
        put(first, topic, b"x")
        second.freeze()
        with first.connect(60) as wire:
            wire.send(DELETE_RECORDS, 2, timeout=60_000, topics=[{"name": topic, "partitions": [{"index": 0, "offset": 1}] * 400_000}])
            until(lambda: ticks_of_a_second() < 4, 20, what="calm")
            second.process.send_signal(signal.SIGCONT)
            assert {row.error for row in wire.receive(DELETE_RECORDS, 2)[1].topics[0].partitions} == {0}
    finally:
        for node in (second, first):
            node.discard()


def test_a_leader_with_too_few_in_sync_goes_on_taking_acks_1_after_a_pause(executable):
    nodes = {node.node: node for node in under_one_controller(executable, 2, 3, more="broker.session.timeout.ms=300000\n")}
    try:
        start_together(nodes.values())
        topic = create(nodes, [2, 3], {"min.insync.replicas": 2})
        nodes[3].stop()
        end(nodes, topic, {2})
        time.sleep(0.6)  # it knows of the other one
        nodes[2].freeze()
        time.sleep(2)
        nodes[2].process.send_signal(signal.SIGCONT)
        with nodes[2].connect() as wire:
            assert produce(wire, topic, batch(), acks=1).error == 0
    finally:
        for node in nodes.values():
            node.discard()


def test_a_log_that_is_kept_without_its_topic_s_id_gets_it_back(cluster):
    topic = create(cluster, [2], {"min.insync.replicas": 1})
    put(cluster[2], topic, b"kept")
    cluster[2].kill()
    file = cluster[2].data / f"{topic}-0" / "partition.metadata"
    whole = file.read_bytes()
    file.write_bytes(b"")
    cluster[2].start()
    assert file.read_bytes() == whole


@pytest.mark.parametrize("start", [0, 1])
def test_a_log_without_its_topic_s_id_does_not_pass_for_that_of_a_new_topic_of_its_name(cluster, start):
    topic = create(cluster, [1, 2], {"min.insync.replicas": 1})
    put(cluster[1], topic, b"hidden")
    assert end(cluster, topic, {1, 2}) == 1
    cluster[2].kill()
    directory = cluster[2].data / f"{topic}-0"
    (directory / "partition.metadata").unlink()
    if start:  # As if retention had taken its record.
        for file in directory.glob(f"{0:020}.*"):
            file.unlink()
        (directory / f"{start:020}.log").touch()
    with cluster[1].connect() as wire:
        wire.call(DELETE_TOPICS, 5, names=[topic])
        wire.call(CREATE_TOPICS, 5, topics=[{"name": topic, "assignments": [{"index": 0, "brokers": [1, 2]}]}])
    put(cluster[1], topic, b"newest")
    cluster[2].start()
    assert end(cluster, topic, {1, 2}) == 1
    segment = directory / f"{0:020}.log"
    until(lambda: segment.exists() and b"newest" in segment.read_bytes(), what="the new topic's record")
    assert b"hidden" not in segment.read_bytes()


@pytest.fixture
def grown(executable, tmp_path):
    """Two voters, and a copy of the first one's directory from when it was alone."""
    controllers = {node: f"127.0.0.1:{free_port()}" for node in (1, 2)}
    template = PROPERTIES.replace("voters={voters}", f"bootstrap.servers={','.join(controllers.values())}")
    template += "controller.quorum.auto.join.enable=true\n"
    first = Node(executable, 1, controllers, template=template, options=["--standalone"])
    second = Node(executable, 2, controllers, template=template, options=["--no-initial-controllers"])
    try:
        first.start().stop()
        shutil.copytree(first.data, tmp_path / "copy")
        first.start(), second.start()
        until(lambda: "is a voter of the metadata quorum now" in second.log(100), 30)
        yield first, second, tmp_path / "copy"
    finally:
        second.discard(), first.discard()


@pytest.mark.parametrize("named", [r"\g<0>", r"voters=1@\1,2@\2", r"\g<0>\ncontroller.quorum.voters=1@\1"],
                         ids=["bootstrap servers", "voters", "itself as voter"])
def test_a_copy_from_before_the_cluster_grew_does_not_start_beside_it(grown, named):
    first, second, copy = grown
    first.kill()
    first.properties.write_text(re.sub(r"bootstrap.servers=(.*),(.*)", named, first.properties.read_text()))
    shutil.rmtree(first.data)
    shutil.copytree(copy, first.data)
    with pytest.raises(AssertionError, match="before the cluster grew"):
        first.start()
    second.kill()
    first.start()


def test_a_voter_that_becomes_a_mere_broker_gives_up_its_vote(grown):
    first, second, _ = grown
    second.overrides = {"process.roles": "broker", "listeners": f"PLAINTEXT://{second.address}"}
    second.restart()
    until(lambda: "has given up its vote" in second.log(100), 30)
    second.kill()
    first.restart()


def test_a_controller_that_runs_keeps_its_vote_when_its_broker_is_forgotten(grown):
    first, second, _ = grown
    commands = CommandLine(first.executable, first)
    second.stop()
    listener = re.search(r"CONTROLLER://\S+", second.properties.read_text())[0]
    second.overrides = {"process.roles": "controller", "listeners": listener, "advertised.listeners": ""}
    start_together([second])
    assert "keeps its vote" in commands.fails("cluster", "forget", 2)
    commands.ask("cluster", "drain", 2)


def test_a_high_watermark_is_written_down_within_seconds(cluster):
    topic = create(cluster, [1, 2], {})
    with cluster[1].connect() as wire:
        assert produce(wire, topic).error == 0
    noted = cluster[1].data / "replication-offset-checkpoint"
    until(lambda: noted.exists() and f"{topic} 0 1" in noted.read_text(), 30, 0.2)
    assert f"{topic} 0 0" in noted.with_name("recovery-point-offset-checkpoint").read_text(), "or it would pass for flushed"


def test_no_leader_is_named_that_lacks_the_client_s_listener(cluster):
    port, node = free_port(), cluster[1]
    node.properties.write_text(node.properties.read_text().replace("listeners=", f"listeners=NEW://127.0.0.1:{port},")
                               .replace("map=", "map=NEW:PLAINTEXT,"))
    topics = [{"name": create(cluster, [each], {})} for each in (2, 3)]
    node.restart()
    with Connection("127.0.0.1", port) as wire:
        told = wire.call(METADATA, 9, topics=topics).topics
    assert [(each.partitions[0].error, each.partitions[0].leader) for each in told] == [(72, -1)] * 2


def test_idle_connections_between_nodes_are_probed_within_seconds(cluster):
    """Firewalls forget them, and after a cut TCP may be silent for long."""
    def timers():
        told = subprocess.run(["ss", "-tno", "dst", cluster[1].address], capture_output=True, text=True, check=True).stdout
        return re.findall(r"keepalive,([^,]+)", told)

    assert all(re.match(r"[\d.]+ms|[12]sec", left) for left in until(timers, what="a connection"))


def test_few_wait_for_a_coordinator_s_topic_while_no_controller_is_there(cluster):
    """Each was a request of the broker's own, in line with its heartbeats."""
    for node in (2, 3):
        cluster[node].kill()
    with contextlib.ExitStack() as stack:
        wires = [stack.enter_context(cluster[1].connect()) for _ in range(120)]
        for wire in wires:
            wire.socket.sendall(framed(request_bytes(FIND_COORDINATOR, 0, 1, {"key": "g"})) * 10)
        assert select.select([wire.socket for wire in wires], [], [], PROMPT)[0]


@pytest.mark.timeout(120)
def test_a_replica_that_is_made_after_an_intake_has_let_go_knows_its_producers(cluster):
    topic = create(cluster, [1], {"partitioner.mode": "route"})
    batches = [batch([Record(b"v")], producer_id=7, epoch=0, sequence=number) for number in range(4)]
    with cluster[1].connect(60) as wire:
        filling = [batch([Record(bytes(1 << 19))])] * 520
        assert {produce(wire, topic, records).error for records in batches[:2] + filling} == {0}
        (intake,) = (path.name[:-2] for path in pathlib.Path(cluster[1].directory).glob("**/__intake*-0"))
        until(lambda: list_offset(wire, intake, -2).offset, 60, 0.5, "the intake to let go")
        wire.call(ALTER_PARTITION_REASSIGNMENTS, 0, topics=[{"name": topic, "partitions": [{"index": 0, "replicas": [2]}]}])
    for restart in cluster[2].kill, cluster[2].stop, None:
        assert end(cluster, topic, {2}) == 522
        with cluster[2].connect() as wire:
            until(lambda: produce(wire, topic, batches[0]).error == 0, 30, what="a repeat to be answered")
            assert [produce(wire, topic, batches[number]).error for number in (1, 3)] == [0, 45]
            assert list_offset(wire, topic, -1).offset == 522
        if restart:
            restart(), cluster[2].start()


@pytest.mark.timeout(120)
def test_routed_records_that_were_deleted_while_others_waited_do_not_come_again(cluster):
    topic = fresh()
    with cluster[1].connect() as wire:
        wire.call(CREATE_TOPICS, 5, topics=[{
            "name": topic, "configs": [{"name": "partitioner.mode", "value": "route"}],
            "assignments": [{"index": index, "brokers": [index + 1]} for index in (0, 1)]}])
        until_known(cluster.values(), topic)
        cluster[2].stop()
        assert produce(wire, topic, batch([Record(b"v", b"%d" % key) for key in range(10)])).error == 0
        count = until(lambda: list_offset(wire, topic, -1).offset, what="one partition to have its part")
        wire.call(DELETE_RECORDS, 2, topics=[{"name": topic, "partitions": [{"index": 0, "offset": count}]}])
        wire.call(ALTER_PARTITION_REASSIGNMENTS, 0, topics=[{"name": topic, "partitions": [{"index": 0, "replicas": [3]}]}])
    end(cluster, topic, {3})
    with cluster[2].start().connect() as wire:
        until(lambda: list_offset(wire, topic, -1, partition=1).offset == 10 - count, 30, what="the rest to arrive")
    assert end(cluster, topic, {3}) == count < 10


@pytest.mark.timeout(120)
def test_routed_records_that_a_later_router_has_brought_do_not_come_again(cluster):
    topic = fresh()
    with cluster[1].connect() as wire:
        wire.call(CREATE_TOPICS, 5, topics=[{
            "name": topic, "configs": [{"name": "partitioner.mode", "value": "route"}],
            "assignments": [{"index": index, "brokers": [2 - index]} for index in (0, 1)]}])
        until_known(cluster.values(), topic)
        cluster[2].stop()
        assert produce(wire, topic, batch([Record(b"v", b"%d" % key) for key in range(10)]), partition=1).error == 0
    cluster[1].stop()
    start_together([cluster[1], cluster[2]])
    count = until(lambda: end(cluster, topic, {2}), 30, what="the records to arrive")
    with cluster[2].connect() as wire:
        wire.call(DELETE_RECORDS, 2, topics=[{"name": topic, "partitions": [{"index": 0, "offset": count}]}])
        wire.call(ALTER_PARTITION_REASSIGNMENTS, 0, topics=[{"name": topic, "partitions": [{"index": 0, "replicas": [3]}]}])
    end(cluster, topic, {3})
    cluster[1].restart()
    time.sleep(2)  # the next router goes on
    assert end(cluster, topic, {3}) == count


def test_an_old_directory_of_a_log_that_was_compacted_once_is_copied_anew(cluster):
    topic = create(cluster, [1, 2], {"cleanup.policy": "compact", "min.insync.replicas": 1})
    line, segment = CommandLine(cluster[1].executable, cluster[1]), cluster[2].data / f"{topic}-0" / f"{0:020}.log"
    put(cluster[1], topic, b"stale", b"key")
    cluster[2].stop()
    lead(cluster, topic, [1])
    for _ in range(3):
        put(cluster[1], topic, b"value", b"key")
    line.ask("configs", "set", "--topic", topic, "max.compaction.lag.ms=1")
    with cluster[1].connect() as wire:
        until(lambda: line.rows("cleanup", "run", "--topic", topic, "--wait") and values(fetch(wire, topic, 0)) == [b"value"], what="compaction")
    line.ask("configs", "set", "--topic", topic, "cleanup.policy=delete")
    lead(cluster, topic, [1, 2])
    cluster[2].start()
    assert end(cluster, topic, {1, 2}) == 4
    assert b"stale" not in segment.read_bytes()


def test_a_deletion_waits_for_a_follower_that_cannot_write_its_checkpoint(cluster):
    topic = create(cluster, [1, 2], {})
    put(cluster[1], topic, b"deleted")
    (checkpoint := cluster[2].data / "log-start-offset-checkpoint").unlink(missing_ok=True)
    (checkpoint / "obstacle").mkdir(parents=True)
    with cluster[1].connect() as wire:
        def delete(timeout):
            topics = [{"name": topic, "partitions": [{"index": 0, "offset": 1}]}]
            return wire.call(DELETE_RECORDS, 1, topics=topics, timeout=timeout).topics[0].partitions[0].error

        assert delete(2000) == 7
        shutil.rmtree(checkpoint)
        assert delete(9000) == 0
    assert f"{topic} 0 1" in checkpoint.read_text()


def test_a_broker_that_comes_back_after_it_was_replaced_does_not_take_its_successor_s_lead_for_its_own(executable):
    first, old, new = under_one_controller(executable, 2, 2)
    try:
        start_together([first, old])
        with old.connect() as wire:
            old.freeze()
            topic, errors = create({1: first, 2: new.start()}, [2], {}), set()
            old.process.send_signal(signal.SIGCONT)
            with contextlib.suppress(Closed, OSError):
                until(lambda: errors.add(produce(wire, topic).error), 20, 0.002, "its end")
        assert errors and 0 not in errors
    finally:
        for node in (old, new, first):
            node.discard()


def test_nor_does_it_lead_on_until_it_ends(executable):
    first, old, new = under_one_controller(executable, 2, 2)
    try:
        start_together([first, old])
        topic = create({1: first, 2: old}, [2], {})
        with old.connect() as wire:
            assert produce(wire, topic).error == 0
            old.freeze()
            new.start()
            old.process.send_signal(signal.SIGCONT)
            until(lambda: produce(wire, topic).error == 6, 20, 0.002, "a refusal")
    finally:
        for node in (old, new, first):
            node.discard()


def test_a_paused_broker_that_is_unregistered_comes_back_with_its_records(executable):
    first, second = under_one_controller(executable, 2)
    try:
        start_together([first, second])
        topic = create({1: first, 2: second}, [2], {})
        with first.connect() as other, second.connect() as wire:
            assert produce(wire, topic).error == 0
            second.freeze()
            until(lambda: other.call(UNREGISTER_BROKER, 0, broker=2).error == 0, what="its removal")
            second.process.send_signal(signal.SIGCONT)
            until(lambda: len(other.call(METADATA, 9, topics=[]).brokers) == 2, what="its return")
            until(lambda: produce(wire, topic).base_offset > 0, what="another record")
    finally:
        for node in (second, first):
            node.discard()


def test_a_follower_that_returns_behind_its_leader_s_start_has_the_room_of_its_old_segments_at_once(cluster):
    topic = create(cluster, [1, 2], {"min.insync.replicas": 1, "segment.ms": 1, "retention.ms": -1})
    directory = cluster[2].data / f"{topic}-0"
    until(lambda: put(cluster[1], topic, b"old") or len(list(directory.glob("*.log"))) > 10, every=0.01, what="segments")
    cluster[2].stop()
    for _ in range(2):
        put(cluster[1], topic, b"missed")
    start = end(cluster, topic, {1})
    with cluster[1].connect() as wire:
        answer = wire.call(DELETE_RECORDS, 2, topics=[{"name": topic, "partitions": [{"index": 0, "offset": start}]}])
        assert answer.topics[0].partitions[0].error == 0
    start_together([cluster[2]])
    assert end(cluster, topic, {1, 2}) == start
    assert [file.name for file in directory.glob("*.log*")] == [f"{start:020}.log"]


def test_a_follower_deletes_what_its_leader_has_deleted_and_no_more(cluster):
    for id, retention in ((1, -1), (2, 1)):
        cluster[id].overrides |= {"log.retention.ms": retention, "log.retention.check.interval.ms": 100}
        cluster[id].restart()
    if (disk := shutil.disk_usage(cluster[2].data)).free < disk.total / 15:
        pytest.skip("on a full disk it does")
    followed, led = create(cluster, [1, 2], {}), create(cluster, [2, 1], {})
    until(lambda: put(cluster[1], followed, b"kept") or (cluster[2].data / f"{followed}-0/{0:020}.index").exists(), every=0.2,
          what="a sealed segment")
    put(cluster[2], led, b"deleted")
    until(lambda: not (cluster[2].data / f"{led}-0/{0:020}.log").exists(), what="retention")
    until(lambda: f"{led} 0 1" in (cluster[1].data / "log-start-offset-checkpoint").read_text(), what="the leader's start")
    assert (cluster[2].data / f"{followed}-0/{0:020}.log").exists()


@pytest.mark.timeout(180)
def test_an_election_waits_for_a_replica_whose_node_runs_and_says_so(cluster):
    topic = create(cluster, [1, 2, 3], {})
    put(cluster[1], topic, b"kept")
    recovering = cluster[3]
    recovering.stop(30)
    end(cluster, topic, {1, 2})
    # Nobody can tell this from a recovery that never ends.
    shutil.rmtree(recovering.data / f"{topic}-0")
    recovering.properties.write_text(re.sub("broker,|advertised.*|PLAINTEXT://[^,]*,", "", recovering.properties.read_text()))
    start_together([recovering])
    for id in (1, 2):
        cluster[id].kill()
    start_together([cluster[1], cluster[2]])
    until(lambda: any("has recovered its logs" in node.log() for node in cluster.values()), 60, 0.5, "the warning")
    assert leader(cluster, topic)[0] == -1
    recovering.kill()
    assert end(cluster, topic, {1, 2}) == 1


def test_a_drain_makes_do_without_a_broker_that_is_given_up_while_it_waits(executable):
    nodes = {node.node: node for node in under_one_controller(executable, 2, 3, more="broker.session.timeout.ms=4000\n")}
    try:
        start_together(nodes.values())
        nodes[3].freeze()
        create({node: nodes[node] for node in (1, 2)}, [2], {"min.insync.replicas": 1})
        [plan] = CommandLine(executable, nodes[1]).rows("cluster", "drain", 2, "--dry-run", "--timeout", 60)
        assert [change["after"] for change in plan["changes"]] == [[1]]
    finally:
        for node in reversed(nodes.values()):
            node.discard()
