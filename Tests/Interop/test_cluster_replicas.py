"""What replicas keep when cleaning, quotas and slow batches meet with changes of the leader."""
import random

import pytest

from broker import until
from command_line import CommandLine
from groups import fresh
from messages import ALTER_CLIENT_QUOTAS, ALTER_PARTITION_REASSIGNMENTS, CREATE_TOPICS, DELETE_RECORDS, ELECT_LEADERS, PRODUCE
from records import ZSTD, Record, batch
from talk import fetch, list_offset, produce, values
from test_cluster import cluster, leader, start_together  # noqa: F401


def create(cluster, replicas, configs):
    topic = fresh()
    with cluster[1].connect() as wire:
        assert wire.call(CREATE_TOPICS, 5, topics=[{
            "name": topic, "partitions": -1, "replication": -1, "assignments": [{"index": 0, "brokers": replicas}],
            "configs": [{"name": name, "value": str(value)} for name, value in configs.items()]}]).topics[0].error == 0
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


def test_a_drain_names_what_it_cannot_copy_and_a_second_one_adds_no_replica(cluster):
    topic = create(cluster, [2], {"min.insync.replicas": 1})
    cluster[2].stop()
    commands = CommandLine(cluster[1].executable, cluster[1])
    until(lambda: commands.rows("cluster", "describe")[0]["partitions"]["lacking"], what="no leader")
    assert f"{topic}-0 has no leader" in commands.fails("cluster", "drain", 2, "--timeout", 2)
    assert commands.rows("cluster", "drain", 2, "--dry-run")[0]["changes"] == []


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
    topic = create(cluster, [1, 2], {"min.insync.replicas": 1, "unclean.leader.election.enable": str(is_unclean).lower()})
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


def test_the_quotas_of_clients_do_not_hold_for_followers(cluster):
    with cluster[1].connect() as wire:
        wire.call(ALTER_CLIENT_QUOTAS, 1, entries=[{
            "entity": [{"type": "client-id", "name": None}], "ops": [{"key": "consumer_byte_rate", "value": 1e4, "remove": False}]}])
        topic = create(cluster, [1, 2, 3], {})
        for _ in range(3):
            assert produce(wire, topic, batch([Record(bytes(500_000))]), timeout=5000).error == 0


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


def test_what_a_leader_in_between_wrote_alone_does_not_replace_what_was_committed_later(cluster):
    """Figure 8 of the Raft paper."""
    topic = create(cluster, [1, 2], {"min.insync.replicas": 2})
    put(cluster[1], topic, b"first")
    cluster[2].stop()
    put(cluster[1], topic, b"committed later", acks=1)
    cluster[1].stop()
    cluster[2].start()
    for _ in range(4):
        put(cluster[2], topic, b"never", acks=1)
    cluster[2].kill()
    cluster[1].start()
    until(lambda: leader(cluster, topic)[0] == 1, 40, what="the first leader")
    lead(cluster, topic, [1, 2, 3])
    assert end(cluster, topic, {1, 3}) == 2
    cluster[1].kill()
    cluster[3].kill()
    start_together([cluster[2], cluster[3]])
    cluster[1].start()
    assert end(cluster, topic, {1, 2, 3}) == 2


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
