"""Threads that serve sockets do not wait for flushes, as the system's calls show; and what comes of it when they wait all the same."""
import contextlib
import ctypes
import json
import os
import pathlib
import re
import signal
import socket
import subprocess
import sys
import time

import pytest

from broker import Broker, until
from messages import CREATE_TOPICS, DELETE_RECORDS, DELETE_TOPICS, PRODUCE, WRITE_TXN_MARKERS
from records import Record, batch
from talk import produce
from test_cluster import cluster, leader, nodes_of, start_together  # noqa: F401 — a fixture
from test_cluster_disks import apart  # noqa: F401 — a fixture
from test_cluster_replicas import create, end, lead, put
from test_operations import Door


@contextlib.contextmanager
def traced(nodes, *options):
    with subprocess.Popen(["strace", "-f", *options, *(f"-p{node.process.pid}" for node in nodes)],
                          stderr=subprocess.PIPE, text=True) as tracer:
        try:
            for _ in nodes:
                if "attached" not in (said := tracer.stderr.readline()):
                    pytest.skip(f"processes cannot be traced here: {said}")
            yield
        finally:
            tracer.terminate()


@contextlib.contextmanager
def flushing_elsewhere(cluster, directory):
    """Within it something is flushed, and nothing by a network thread."""
    calls = directory / "calls"
    with traced(cluster.values(), "-yY", "-o", calls, "-e", "trace=fsync,fdatasync,syncfs,pwrite64"):
        yield
    # Of SwiftNIO's groups of threads it is the one that appends to topics.
    [network] = set(re.findall(r"(NIO-ELT-\d+-)#\d+> pwrite64\(\d+<(?!.*__cluster_metadata)[^>]*\.log>", calls.read_text()))
    flushes = re.findall(r".*> \w*sync\w*\(.*", calls.read_text())
    assert flushes and [call for call in flushes if network in call] == []


def test_segments_that_fill_up_while_records_wait_for_their_flush(cluster, tmp_path):
    topic = create(cluster, [1, 2], {"flush.messages": 1, "segment.bytes": 1 << 20})
    small = {"index": 0, "records": batch([Record(bytes(300))])}
    with flushing_elsewhere(cluster, tmp_path), cluster[1].connect() as wire:
        for _ in range(10):
            assert produce(wire, topic, batch([Record(bytes(1_047_000))])).error == 0
            assert {row.error for row in wire.call(PRODUCE, 9, topics=[{"name": topic, "partitions": [small] * 6}]).topics[0].partitions} == {0}
    assert end(cluster, topic, {1, 2}) == 70


def test_a_log_that_begins_within_a_batch_is_moved_and_deleted(cluster, tmp_path):
    topic = create(cluster, [1], {})
    with flushing_elsewhere(cluster, tmp_path), cluster[1].connect() as wire:
        assert produce(wire, topic, batch([Record(b"v")] * 10)).error == 0
        wire.call(DELETE_RECORDS, 2, topics=[{"name": topic, "partitions": [{"index": 0, "offset": 5}]}])
        lead(cluster, topic, [2, 3])
        assert end(cluster, topic, {2, 3}) == 10
        put(cluster[2], topic, b"v")
        assert wire.call(DELETE_TOPICS, 4, names=[topic]).topics[0].error == 0
        until(lambda: not any((node.data / f"{topic}-0").exists() for node in cluster.values()), what="the end of its logs")


@contextlib.contextmanager
def held(nodes, count=3, first=0):
    """So many of the three network threads of each node stand, as behind a slow disk."""
    ptrace, seize, interrupt, detach, any_thread = ctypes.CDLL(None).ptrace, 0x4206, 0x4207, 17, 0x40000000
    with contextlib.ExitStack() as holds:
        for node in nodes:
            names = {int(task.name): (task / "comm").read_text().partition("#")[0]
                     for task in pathlib.Path(f"/proc/{node.process.pid}/task").iterdir()}
            network = [thread for thread, name in names.items() if "ELT" in name and list(names.values()).count(name) == 3]
            assert len(network) == 3
            for thread in network[first:first + count]:
                if ptrace(seize, thread, 0, 0) != 0:
                    pytest.skip("ptrace is not allowed")
                holds.callback(ptrace, detach, thread, 0, 0)
                ptrace(interrupt, thread, 0, 0)
                os.waitpid(thread, any_thread)
        yield


@pytest.mark.skipif(sys.platform != "linux", reason="single threads are held by ptrace")
def test_a_slow_broker_stays_and_one_that_hangs_hands_over(executable, request):
    nodes = nodes_of(executable)
    for node in nodes.values():
        request.addfinalizer(node.discard)
        node.overrides["num.network.threads"] = 3
    start_together(nodes.values())
    topic = create(nodes, [3, 1, 2], {})

    def elections():
        return [(node.data / "__cluster_metadata-0/quorum-state").read_text() for node in nodes.values()]

    before = elections()
    with held(nodes.values()):
        time.sleep(5)
    put(nodes[3], topic, b"v")
    assert elections() == before and not any("counts as gone" in node.log(1000) for node in nodes.values())
    with held([nodes[3]], 1):
        until(lambda: leader(nodes, topic) == (1, {1, 2}), 30, what="another leader")
    assert end(nodes, topic, {1, 2, 3}) == 1


def test_a_controller_answers_other_nodes_while_a_log_of_its_own_node_hangs(cluster):
    active = cluster[json.loads((cluster[1].data / "__cluster_metadata-0/quorum-state").read_text())["leaderId"]]
    topic = create(cluster, [active.node], {"min.insync.replicas": 1})
    put(active, topic, b"v")
    wires, segment = [active.connect() for _ in range(2 * os.cpu_count() + 8)], next(active.data.glob(f"{topic}-0/*.log"))
    with traced([active], "-o", os.devnull, "-P", segment, "-e", "inject=pwrite64:delay_enter=7s"):
        for wire in wires:
            wire.send(WRITE_TXN_MARKERS, 1, markers=[{"producer_id": 7, "topics": [{"name": topic, "partitions": [0]}]}])
        time.sleep(1)
        with cluster[active.node % 3 + 1].connect() as wire:
            begun = time.monotonic()
            assert wire.call(CREATE_TOPICS, 5, topics=[{"name": "other"}], validate_only=True).topics[0].error == 0
            assert time.monotonic() - begun < 5


@pytest.mark.skipif(sys.platform != "linux", reason="single threads are held by ptrace")
def test_a_mere_controller_with_threads_that_wait_gives_nobody_else_up(apart):
    controller, nodes = apart
    controller.stop()
    controller.overrides["num.network.threads"] = 3
    start_together([controller])
    create(nodes, [1, 2, 3], {})
    for count in (1, 2, 3):
        with held([controller], count):
            time.sleep(3)
        create(nodes, [1], {"min.insync.replicas": 1})
    assert "counts as gone" not in controller.log(1000)


def test_a_node_is_not_ready_while_the_disk_of_its_metadata_hangs(cluster):
    active = json.loads((cluster[1].data / "__cluster_metadata-0/quorum-state").read_text())["leaderId"]
    node = cluster[active % 3 + 1]
    node.stop()
    node.overrides["http.listener"] = "127.0.0.1:0"
    node.start()
    create(cluster, [node.node, active], {})
    door, segment = Door.of(node), max(node.data.glob("__cluster_metadata-0/*.log"))
    with traced([node], "-o", os.devnull, "-P", segment, "-e", "inject=fsync,fdatasync:delay_enter=60s"):
        with cluster[active].connect() as wire:
            wire.call(CREATE_TOPICS, 5, topics=[{"name": "unflushed"}])
        until(lambda: "is fenced" in door.get("/readyz?verbose")[1], 40, what="a word of it")
    until(lambda: door.status("/readyz") == 200, 60, what="readiness")


def test_a_follower_copies_on_while_one_log_takes_long_to_flush(cluster):
    slow, other = create(cluster, [1, 2], {"flush.messages": 1}), create(cluster, [1, 2], {})
    put(cluster[1], slow, b"first")
    segment = cluster[2].data / f"{slow}-0" / f"{0:020}.log"
    with traced([cluster[2]], "-o", "/dev/null", "-P", segment, "-e", "inject=fsync,fdatasync:delay_enter=8s"):
        put(cluster[1], slow, b"second", acks=1)
        until(lambda: b"second" in segment.read_bytes(), what="the copy")
        with cluster[1].connect() as wire:
            assert produce(wire, other, timeout=4000).error == 0


def test_the_logs_that_a_follower_has_to_cut_wait_for_the_disk_together(cluster, tmp_path):
    topics = [create(cluster, [1, 2], {"min.insync.replicas": 2}) for _ in range(20)]
    cluster[2].stop()
    for topic in topics:
        put(cluster[1], topic, b"never", acks=1)
    segments, calls = [cluster[1].data / f"{topic}-0" / f"{0:020}.log" for topic in topics], tmp_path / "calls"
    cluster[1].freeze()
    cluster[2].start()
    until(lambda: all(leader({2: cluster[2]}, topic)[0] == 2 for topic in topics), 40, what="the other leader")
    paths = (word for segment in segments for word in ("-P", segment))
    with traced([cluster[1]], "-y", "-o", calls, *paths, "-e", "trace=fsync,fdatasync", "-e", "inject=fsync,fdatasync:delay_enter=60s"):
        cluster[1].process.send_signal(signal.SIGCONT)
        until(lambda: all(str(segment) in calls.read_text() for segment in segments), 30, what="a flush of each under way")
    assert [end(cluster, topic, {1, 2}) for topic in topics] == [0] * len(topics)


@pytest.mark.parametrize("thread", [0, 1])
def test_connections_that_wait_for_a_thread_leave_descriptors_to_the_logs(start_broker, monkeypatch, thread):
    """One of the two does not have the listener."""
    monkeypatch.setattr(Broker, "prefix", ("prlimit", "--nofile=512"))
    broker = start_broker({"num.network.threads": 3})
    with held([broker], 1, first=thread), contextlib.ExitStack() as crowd:
        for _ in range(900):
            crowd.enter_context(socket.create_connection((broker.host, broker.port)))
        time.sleep(1)
        assert broker.descriptors() < 256


def test_a_small_request_for_many_topics_is_decided_and_answered_beside_the_quorum(start_broker):
    broker = start_broker()

    def spent():
        """By event loops, and by all other threads."""
        tasks = list(pathlib.Path(f"/proc/{broker.process.pid}/task").iterdir())
        return [sum(int((task / "schedstat").read_text().split()[0]) for task in tasks
                    if ("ELT" in (task / "comm").read_text()) == is_loop) for is_loop in (True, False)]

    with broker.connect(60) as wire:
        before = spent()
        for _ in range(20):
            wire.send(CREATE_TOPICS, 7, topics=[{"name": f"t{n}"} for n in range(400)], validate_only=True)
            assert len(wire.frame()) > 400_000
    loops, others = (after - first for after, first in zip(spent(), before))
    assert loops < others
