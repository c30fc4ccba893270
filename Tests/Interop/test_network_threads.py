"""Threads that serve sockets do not wait for the disk. The system's calls show it, however fast this disk is."""
import contextlib
import re
import subprocess

import pytest

from broker import until
from messages import DELETE_RECORDS, DELETE_TOPICS, PRODUCE
from records import Record, batch
from talk import produce
from test_cluster import cluster  # noqa: F401 — a fixture
from test_cluster_replicas import create, end, lead, put


@contextlib.contextmanager
def flushing_elsewhere(cluster, directory):
    """Within it something is flushed, and nothing by a network thread."""
    calls = directory / "calls"
    with subprocess.Popen(["strace", "-fyY", "-o", calls, "-e", "trace=fsync,fdatasync,syncfs,pwrite64",
                           *(f"-p{node.process.pid}" for node in cluster.values())], stderr=subprocess.PIPE, text=True) as tracer:
        try:
            for _ in cluster:
                if "attached" not in (said := tracer.stderr.readline()):
                    pytest.skip(f"processes cannot be traced here: {said}")
            yield
        finally:
            tracer.terminate()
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
