"""Partitions that nobody writes to cost their followers and the other topics nothing, and are there at once when somebody does."""
import time

import pytest

from broker import free_port, until
from messages import CREATE_TOPICS, METADATA
from talk import produce
from test_cluster import nodes_of, start_together, until_known
from test_operations import TRAFFIC, Door

IDLE = 900


@pytest.fixture
def start_cluster(executable):
    """Three nodes with the topics `idle` and `busy`; answers the first, and the partitions of each that it leads."""
    nodes = nodes_of(executable)

    def start(**overrides):
        for node in nodes.values():
            node.overrides.update(overrides, **{"http.listener": f"127.0.0.1:{free_port()}"})
        start_together(nodes.values())
        with nodes[1].connect(timeout=60) as wire:
            wire.call(CREATE_TOPICS, 5, topics=[{"name": "idle", "partitions": IDLE, "replication": 3},
                                                {"name": "busy", "partitions": 3, "replication": 3}])
            until_known(nodes.values(), "busy")
            topics = wire.call(METADATA, 9, topics=[{"name": "idle"}, {"name": "busy"}]).topics
        return nodes[1], {topic.name: [row.index for row in topic.partitions if row.leader == 1] for topic in topics}

    yield start
    for node in nodes.values():
        node.discard()


def reads(node):
    return Door.of(node).value(TRAFFIC + "totalfetchrequests_total", topic="idle") or 0


def test_the_records_of_one_topic_do_not_have_all_others_read(start_cluster):
    node, led = start_cluster()
    until(lambda: reads(node) >= 6 * len(led["idle"]), 60, 0.2, "followers that have asked more than once")
    with node.connect(timeout=60) as wire:
        before, begun = reads(node), time.monotonic()
        for _ in range(500):
            assert produce(wire, "busy", partition=led["busy"][0], acks=-1, timeout=30_000).error == 0
    rounds = (reads(node) - before) / len(led["idle"])
    assert rounds < 50 + time.monotonic() - begun, "each of two followers looks at all once in four seconds"


def test_a_record_wakes_its_partition(start_cluster):
    node, led = start_cluster()
    until(lambda: reads(node) >= 6 * len(led["idle"]), 60, 0.2, "followers that have asked more than once")
    with node.connect(timeout=60) as wire:
        begun = time.monotonic()
        for index in led["idle"][:40]:
            assert produce(wire, "idle", partition=index, acks=-1, timeout=30_000).error == 0
    assert time.monotonic() - begun < 20, "they would be looked at after two seconds on average"
