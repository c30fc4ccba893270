"""Three nodes, set up as Kafka's documentation does it: what a majority has acknowledged survives the loss of one."""
import os
import select
import shutil
import signal
import socket
import subprocess
import time

import confluent_kafka.admin
import pytest

from broker import Broker, free_port, until
from clients import Confluent
from command_line import CommandLine
from conftest import REPORT
from groups import COORDINATOR_NOT_AVAILABLE, NOT_COORDINATOR
from messages import (API_VERSIONS, CREATE_TOPICS, DELETE_TOPICS, DESCRIBE_QUORUM, FIND_COORDINATOR, INCREMENTAL_ALTER_CONFIGS, METADATA,
                      OFFSET_FETCH, PRODUCE)
from processor import Processor
from records import Record, batch
from test_restart import QUICK, Flow
from test_routing import PARTITIONS, ROUTED, ConfluentLoad, JavaLoad, assert_placed_once, finish, routes
from test_transactions import committed
from wire import framed, request_bytes

PROPERTIES = """
process.roles=broker,controller
node.id={node}
controller.quorum.voters={voters}
listeners=PLAINTEXT://{host}:{port},CONTROLLER://{controller}
inter.broker.listener.name=PLAINTEXT
advertised.listeners=PLAINTEXT://{host}:{port}
controller.listener.names=CONTROLLER
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT
log.dirs={data}
http.listener=off
"""
KILLS = 4
UNSTABLE_OFFSET_COMMIT = 88


class Node(Broker):
    """A broker that has a file of its own."""

    def __init__(self, executable, node, controllers, host="127.0.0.1", prefix=(), template=PROPERTIES, options=()):
        super().__init__(executable)
        self.node, self.host, self.prefix = node, host, prefix
        self.properties = self.directory / "server.properties"
        self.properties.write_text(template.format(
            node=node, host=host, port=self.port, controller=controllers[node], data=self.data,
            voters=",".join(f"{id}@{address}" for id, address in controllers.items())))
        subprocess.run([executable, "format", self.properties, "--cluster-id", "three", *options], check=True, capture_output=True)

    def arguments(self):
        return [str(self.properties)]


def start_together(nodes):
    """None is ready without another."""
    for node in nodes:
        node.launch()
    for node in nodes:
        node.ready = node.ready_line(time.monotonic() + 30)


def read(nodes, topic, count):
    """The numbers in a topic, with their offsets."""
    consumer, seen = Confluent().consumer(Everyone(nodes), **QUICK), []
    consumer.assign([confluent_kafka.TopicPartition(topic, 0, 0)])

    def more():
        seen.extend((int(m.value()), m.offset()) for m in consumer.consume(10_000, 0.5) if not m.error())
        return len(seen) >= count

    until(more, 300, 0, f"{count} records")
    consumer.close()
    return seen


def assert_is_there(nodes, flow):
    seen = read(nodes, flow.topic, flow.sent)
    assert [value for value, _ in seen] == list(range(flow.sent)), f"{flow.topic}: each is there once, and in order"
    assert flow.acknowledged.items() <= dict(seen).items()


def nodes_of(executable):
    controllers = {node: f"127.0.0.1:{free_port()}" for node in (1, 2, 3)}
    return {node: Node(executable, node, controllers) for node in controllers}


@pytest.fixture
def cluster(executable, request):
    nodes = nodes_of(executable)
    for node in nodes.values():
        node.overrides.update(getattr(request, "param", {}))
    start_together(nodes.values())
    yield nodes
    for node in nodes.values():
        node.discard()


class Everyone:
    """All nodes, as one address for clients."""

    def __init__(self, nodes):
        self.address = ",".join(node.address for node in nodes.values())


def leader(nodes, topic):
    """Who leads the topic's partition, and who is in sync, as any node that is there says."""
    for node in nodes.values():
        if node.alive():
            with node.connect() as wire:
                for row in wire.call(METADATA, 9, topics=[{"name": topic}]).topics[0].partitions:
                    return row.leader, set(row.isr)
    return -1, set()


def until_known(nodes, topic):
    """A change is answered when a majority has it; the others hear of it when their disks let them."""
    for node in nodes:
        if node.alive():
            until(lambda: leader({node.node: node}, topic)[0] > 0, 30, what=f"a leader of {topic} that node {node.node} knows of")


def test_what_is_acknowledged_survives_the_loss_of_one_leader_after_the_other(cluster, request):
    with cluster[1].connect() as wire:
        answer = wire.call(CREATE_TOPICS, 5, topics=[
            {"name": "t", "partitions": 1, "replication": 3, "configs": [{"name": "min.insync.replicas", "value": "2"}]}])
        assert answer.topics[0].error == 0
    until_known(cluster.values(), "t")
    flow = Flow(Everyone(cluster), "t")
    flow.start()
    for _ in range(KILLS):
        until(lambda: leader(cluster, "t")[1] == {1, 2, 3}, 30, 0.1, "all replicas in sync")
        before = len(flow.acknowledged)
        until(lambda: len(flow.acknowledged) > before + 200, 30, what="records that all have")
        lost = cluster[leader(cluster, "t")[0]]
        lost.kill()
        before = len(flow.acknowledged)
        until(lambda: len(flow.acknowledged) > before + 1000, 30, what="records without the one that is gone")
        (told,) = CommandLine(lost.executable, Everyone(cluster)).rows("cluster", "describe")
        assert [row["offline"] for row in told["partitions"]["lacking"] if row["topic"] == "t"] == [[lost.node]]
        lost.start()
    flow.finish()
    assert_is_there(cluster, flow)
    request.config.stash[REPORT].append(f"{KILLS} leaders killed of three nodes: {flow.sent} records acknowledged and found")


def test_a_partition_whose_only_broker_is_gone_has_no_leader(cluster):
    """Clients that are told of one that is on no list ask for it without end."""
    def told():
        with cluster[1].connect() as wire:
            # None until this node has heard of the topic.
            partitions = wire.call(METADATA, 9, topics=[{"name": "t"}]).topics[0].partitions
            return next(((partition.error, partition.leader) for partition in partitions), None)

    with cluster[1].connect() as wire:
        topic = {"name": "t", "partitions": -1, "replication": -1, "assignments": [{"index": 0, "brokers": [3]}]}
        assert wire.call(CREATE_TOPICS, 5, topics=[topic]).topics[0].error == 0
    until(lambda: told() == (0, 3), what="a leader")
    cluster[3].kill()
    time.sleep(2)  # By then everybody knows.
    assert told() == (5, -1)
    cluster[3].start()
    until(lambda: told() == (0, 3), what="the leader again")


def test_a_topic_places_records_itself_though_leaders_are_killed(executable, cluster):
    """Whoever is sent a record brings it to the broker that leads its partition."""
    everyone = Everyone(cluster)
    with cluster[1].connect() as wire:
        assert wire.call(CREATE_TOPICS, 5, topics=[{
            "name": "t", "partitions": PARTITIONS, "replication": 3,
            "configs": [{"name": name.replace("_", "."), "value": value} for name, value in ROUTED.items()]}]).topics[0].error == 0
    until_known(cluster.values(), "t")
    expected = routes(executable, cluster[1], "t")
    loads = [ConfluentLoad(everyone, "t", **{"enable.idempotence": True, "compression.type": "zstd"}), JavaLoad(everyone, "t")]
    for load in loads:
        load.start()
    for number in range(KILLS):
        until(lambda: leader(cluster, "t")[1] == {1, 2, 3}, 30, 0.1, "all replicas in sync")
        before = [len(load.acknowledged) for load in loads]
        until(lambda: all(len(load.acknowledged) > count + 200 for load, count in zip(loads, before)), 60, what="records")
        node = cluster[leader(cluster, "t")[0]]
        (node.stop if number % 2 else node.kill)()
        node.start()
    finish(loads)
    until(lambda: leader(cluster, "t")[1] == {1, 2, 3}, 30, 0.1, "all replicas in sync")
    time.sleep(1)  # What is on its way arrives.
    assert_placed_once(everyone, "t", expected, loads)


@pytest.mark.parametrize("producer", [{}, {"enable.idempotence": False, "acks": 1, "max.in.flight": 1}], ids=["idempotent", "plain"])
def test_restarts_in_order_cost_no_producer_anything(cluster, producer):
    """One that asks for one replica, and would send again what was not answered, neither: nothing is lost or doubled."""
    with cluster[1].connect() as wire:
        assert wire.call(CREATE_TOPICS, 5, topics=[{"name": "t", "partitions": 1, "replication": 3}]).topics[0].error == 0
    until_known(cluster.values(), "t")
    flow = Flow(Everyone(cluster), "t", **producer)
    flow.start()
    for _ in range(KILLS):
        until(lambda: leader(cluster, "t")[1] == {1, 2, 3}, 30, 0.1, "all replicas in sync")
        node, before = cluster[leader(cluster, "t")[0]], len(flow.acknowledged)
        until(lambda: len(flow.acknowledged) > before + 500, 30, what="records")
        node.stop()
        node.start()
    flow.finish()
    assert_is_there(cluster, flow)


def test_each_record_is_processed_once_though_nodes_are_killed_and_stopped(cluster, request):
    """Transactions whose coordinator, group and partitions are led by whoever is there."""
    with cluster[1].connect() as wire:
        for name in ("in", "out"):
            answer = wire.call(CREATE_TOPICS, 5, topics=[{
                "name": name, "partitions": 1, "replication": 3,
                "configs": [{"name": "min.insync.replicas", "value": "2"}]}])
            assert answer.topics[0].error == 0
    until_known(cluster.values(), "out")
    flow = Flow(Everyone(cluster), "in")
    processor = Processor(Everyone(cluster), "in", "out", "g", "processor")
    flow.start()
    processor.start()
    for number in range(KILLS):
        until(lambda: leader(cluster, "out")[1] == {1, 2, 3}, 30, 0.1, "all replicas in sync")
        before = processor.committed
        until(lambda: processor.committed > before + 3 or processor.failure, 60, what="transactions")
        lost = cluster[leader(cluster, "out")[0] if number % 2 else number % 3 + 1]
        (lost.stop if number == 2 else lost.kill)()
        before = processor.committed
        until(lambda: processor.committed > before + 2 or processor.failure, 60, what="transactions without one node")
        lost.start()
    flow.finish()
    processor.finish(after=flow.sent)
    seen = committed(Everyone(cluster), "out", flow.sent)
    assert [int(value) for value in seen] == list(range(flow.sent)), "each once and in order"
    request.config.stash[REPORT].append(f"{KILLS} nodes lost meanwhile: {flow.sent} records processed exactly once")


def test_a_topic_that_is_made_by_asking_has_the_defaults_of_the_broker_that_was_asked(executable):
    controllers = {node: f"127.0.0.1:{free_port()}" for node in (1, 2)}
    template = PROPERTIES + "num.partitions={node}\ndefault.replication.factor={node}\n"
    nodes = [Node(executable, node, controllers, template=template) for node in controllers]
    try:
        start_together(nodes)
        for node in nodes:
            with node.connect() as wire:
                ask = {"topics": [{"name": f"t{node.node}"}], "allow_creation": True}
                rows = until(lambda: wire.call(METADATA, 12, **ask).topics[0].partitions, what="the topic")
                assert [len(row.replicas) for row in rows] == [node.node] * node.node
    finally:
        for node in nodes:
            node.discard()


def test_two_that_begin_anew_on_empty_directories_do_not_empty_the_third(executable, cluster):
    with cluster[1].connect() as wire:
        assert wire.call(CREATE_TOPICS, 5, topics=[{"name": "precious", "partitions": 200, "replication": 3}]).topics[0].error == 0
    until_known(cluster.values(), "precious")
    kept, emptied = cluster[3], [cluster[1], cluster[2]]
    kept.stop()
    for node in emptied:
        node.kill()
        shutil.rmtree(node.data)
        subprocess.run([executable, "format", node.properties, "--cluster-id", "three"], check=True, capture_output=True)
    start_together(emptied)
    kept.launch()

    def has_it(node):
        return any(b"precious" in file.read_bytes() for file in node.data.glob("__cluster_metadata-0/*.log"))

    # If it is elected before the others' first checkpoint, they copy from it, and may go on.
    until(lambda: not all(node.alive() for node in cluster.values()) or all(map(has_it, emptied)), 30,
          what="a node that gives up, or the topic on all")
    assert has_it(kept)


def test_no_epoch_is_told_both_with_a_leader_and_without(cluster):
    def told():
        with other.connect() as wire:
            return wire.call(METADATA, 9, topics=[{"name": "t"}]).topics[0].partitions[0]

    with cluster[1].connect() as wire:
        wire.call(CREATE_TOPICS, 5, topics=[{"name": "t", "partitions": 1, "replication": 1}])
    until_known(cluster.values(), "t")
    only = cluster[leader(cluster, "t")[0]]
    other = cluster[only.node % 3 + 1]
    only.stop()
    until(lambda: told().leader == -1, 30, what="no leader")
    without = told().leader_epoch
    only.start()
    until_known(cluster.values(), "t")
    assert told().leader_epoch > without


def test_a_node_that_is_started_without_its_file_does_not_elect_itself(cluster):
    assert_needs_its_file(cluster[1])


def assert_needs_its_file(node):
    node.stop()
    ended = subprocess.run([node.executable, "start", "--data", node.data, "--override", f"listeners=PLAINTEXT://{node.address}"],
                           capture_output=True, text=True, timeout=20)
    assert ended.returncode != 0 and "with its properties file" in ended.stderr
    node.start()


def test_followers_are_served_while_requests_that_wait_for_them_fill_the_budget(executable):
    nodes = nodes_of(executable)
    for node in nodes.values():
        node.overrides["queued.max.request.bytes"] = 200_000
    try:
        start_together(nodes.values())
        with nodes[1].connect(timeout=60) as wire:
            wire.call(CREATE_TOPICS, 5, topics=[{"name": "t", "partitions": 450, "replication": 3}])
            until_known(nodes.values(), "t")
            led = [row.index for row in wire.call(METADATA, 9, topics=[{"name": "t"}]).topics[0].partitions if row.leader == 1]
            for _ in range(5):
                answer = wire.call(PRODUCE, 9, acks=-1, timeout=20_000, topics=[{"name": "t", "partitions": [
                    {"index": index, "records": batch([Record(bytes(1500))])} for index in led]}])
                assert {row.error for row in answer.topics[0].partitions} == {0}
    finally:
        for node in nodes.values():
            node.discard()


def test_a_node_whose_vote_cannot_be_taken_is_not_called_drained(cluster):
    for node in (2, 3):
        assert "controller.quorum.voters" in CommandLine(cluster[1].executable, cluster[1]).fails("cluster", "drain", node)


def test_asking_for_a_new_topic_holds_up_no_connection_while_the_quorum_is_away(cluster):
    cluster[2].kill()
    cluster[3].kill()
    for name in "abc":
        with cluster[1].connect(timeout=15) as wire:
            assert wire.call(METADATA, 1, topics=[{"name": name}]).topics[0].error != 0


def test_a_producer_that_waits_for_followers_does_not_get_far_ahead_of_them(executable):
    nodes = nodes_of(executable)
    for node in nodes.values():
        node.overrides["broker.session.timeout.ms"] = 300_000  # nobody is given up
    try:
        start_together(nodes.values())
        with nodes[1].connect() as wire:
            wire.call(CREATE_TOPICS, 5, topics=[{"name": "t", "partitions": -1, "replication": -1,
                                                 "assignments": [{"index": 0, "brokers": [1, 2]}]}])
            until_known(nodes.values(), "t")
            topics = [{"name": "t", "partitions": [{"index": 0, "records": batch([Record(bytes(900_000))])}]}]
            nodes[2].freeze()
            wire.socket.settimeout(4)
            with pytest.raises(TimeoutError):
                for _ in range(100):
                    wire.send(PRODUCE, 9, acks=-1, timeout=60_000, topics=topics)
            assert sum(file.stat().st_size for file in nodes[1].data.glob("t-0/*.log")) < 1 << 20
    finally:
        for node in nodes.values():
            node.discard()


def test_groups_are_listed_right_after_a_broker_has_left(cluster):
    cluster[3].stop()
    admin = confluent_kafka.admin.AdminClient({"bootstrap.servers": cluster[1].address})
    until(lambda: len(admin.describe_cluster().result(10).nodes) == 2, 8, what="two brokers")
    assert not admin.list_consumer_groups(request_timeout=8).result().errors


@pytest.mark.parametrize("software, named", [("librdkafka", [(UNSTABLE_OFFSET_COMMIT, -1000)]), ("apache-kafka-java", [])])
def test_librdkafka_is_made_to_ask_the_next_coordinator_for_its_offsets(cluster, software, named):
    with cluster[1].connect() as wire:
        wire.call(CREATE_TOPICS, 5, topics=[{"name": "t", "partitions": 1, "replication": 3}])
        home = until(lambda: max(0, wire.call(FIND_COORDINATOR, 3, key="g").node), 30, what="a coordinator")
    with cluster[home % 3 + 1].connect() as wire:
        wire.call(API_VERSIONS, 3, software_name=software, software_version="1")
        (group,) = wire.call(OFFSET_FETCH, 9, groups=[{"group": "g", "topics": [{"name": "t", "partitions": [0]}]}]).groups
    assert group.error in (COORDINATOR_NOT_AVAILABLE, NOT_COORDINATOR)
    assert [(row.error, row.offset) for topic in group.topics for row in topic.partitions] == named


def test_changes_that_a_broker_forwards_take_turns_with_those_of_another_kind(cluster):
    (told,) = CommandLine(cluster[1].executable, cluster[1]).rows("cluster", "describe", "--verbose")
    forwarder, wide = cluster[told["quorum"]["leader"] % 3 + 1], [{"name": "t", "partitions": 10_000, "replication": 3}]
    frame = framed(request_bytes(CREATE_TOPICS, 5, 1, {"topics": wide, "validate_only": True}))
    wires = [forwarder.connect(120) for _ in range(200)]
    for wire in wires:
        wire.write(frame)
    until(lambda: len(select.select([wire.socket for wire in wires], [], [], 0)[0]) > 8, 120, 0.002, "the first answers")
    with forwarder.connect(120) as wire:
        assert wire.call(DELETE_TOPICS, 5, names=["none"]).topics[0].error == 3
    assert len(select.select([wire.socket for wire in wires], [], [], 0)[0]) < 150
    for wire in wires:
        wire.close()


def test_a_small_change_that_is_forwarded_waits_for_no_round_of_large_ones(cluster):
    (told,) = CommandLine(cluster[1].executable, cluster[1]).rows("cluster", "describe", "--verbose")
    forwarder, configs = cluster[told["quorum"]["leader"] % 3 + 1], [{"name": "cleanup.policy", "value": "compact"}]
    many = [{"name": f"t{n}", "partitions": 1, "replication": 1, "configs": configs} for n in range(5000)]
    frame = framed(request_bytes(CREATE_TOPICS, 5, 1, {"topics": many, "validate_only": True}))
    wires = [node.connect(120) for node in cluster.values() for _ in range(8)]

    def answered():
        return len(select.select([wire.socket for wire in wires], [], [], 0)[0])

    with forwarder.connect(120) as small:
        assert small.call(CREATE_TOPICS, 5, topics=many[:1], validate_only=True).topics[0].error == 0
        for wire in wires:
            wire.write(frame)
        before = until(answered, 120, 0.002, "the first answer")
        assert small.call(CREATE_TOPICS, 5, topics=many[:1], validate_only=True).topics[0].error == 0
    assert answered() - before < 6
    for wire in wires:
        wire.close()


def test_a_broker_keeps_no_connection_for_each_host_whose_large_change_it_has_forwarded(cluster):
    (told,) = CommandLine(cluster[1].executable, cluster[1]).rows("cluster", "describe", "--verbose")
    forwarder = cluster[told["quorum"]["leader"] % 3 + 1]
    frame, files = framed(request_bytes(DELETE_TOPICS, 5, 1, {"names": ["x" * 9000]})), f"/proc/{forwarder.process.pid}/fd"
    before = len(os.listdir(files))
    for host in range(2, 62):
        with socket.create_connection(("127.0.0.1", forwarder.port), 30, (f"127.0.7.{host}", 0)) as client:
            client.sendall(frame)
            assert client.recv(1)
    until(lambda: len(os.listdir(files)) < before + 30, what="the connections closed")


def test_hundreds_of_partitions_that_followers_flush_aside_are_asked_for_again(cluster):
    with cluster[1].connect(60) as wire:
        wire.call(CREATE_TOPICS, 5, topics=[{
            "name": "t", "assignments": [{"index": index, "brokers": [1, 2, 3]} for index in range(150)],
            "configs": [{"name": "flush.messages", "value": "1"}, {"name": "min.insync.replicas", "value": "3"}]}])
        until_known(cluster.values(), "t")
        for offset in range(3):
            answer = wire.call(PRODUCE, 9, timeout=25_000, topics=[
                {"name": "t", "partitions": [{"index": index, "records": batch()} for index in range(150)]}])
            assert {(row.error, row.base_offset) for row in answer.topics[0].partitions} == {(0, offset)}


def test_a_client_is_told_a_controller_that_it_can_reach(cluster):
    for id, node in cluster.items():
        with node.connect() as wire:
            until(lambda: len(wire.call(METADATA, 9, topics=[]).brokers) == 3, 30, what="all brokers")
            until(lambda: wire.call(METADATA, 9, topics=[]).controller_id == id, what="the one that answers")


def test_who_is_elected_as_controller_says_so_in_its_log(cluster):
    with cluster[1].connect() as wire:
        quorum = wire.call(DESCRIBE_QUORUM, 0, topics=[{"name": "__cluster_metadata", "partitions": [{"index": 0}]}])
    assert "elected as active controller" in cluster[quorum.topics[0].partitions[0].leader].log(1000)


def test_first_batches_do_not_each_wait_for_a_coordinator_that_stands_still(cluster):
    with cluster[1].connect(timeout=30) as wire:
        wire.call(CREATE_TOPICS, 5, topics=[{"name": "t", "partitions": 3, "replication": 3}])
        until_known(cluster.values(), "t")
        index = next(row.index for row in wire.call(METADATA, 9, topics=[{"name": "t"}]).topics[0].partitions if row.leader == 1)
        until(lambda: wire.call(FIND_COORDINATOR, 3, key="x", type=1).error == 0, 30, what="a coordinator")
        ids = [id for id in map(str, range(600)) if wire.call(FIND_COORDINATOR, 3, key=id, type=1).node == 2]
    assert len(ids) > 100
    cluster[2].freeze()
    wires, begun = [cluster[1].connect(timeout=40) for _ in ids], time.monotonic()
    for id, wire in zip(ids, wires):
        wire.send(PRODUCE, 12, transactional_id=id, timeout=30_000, topics=[{"name": "t", "partitions": [
            {"index": index, "records": batch(attributes=16, producer_id=1, epoch=0, sequence=0)}]}])
    for wire in wires:
        with wire:
            assert wire.receive(PRODUCE, 12)[1].topics[0].partitions[0].error != 0, "nobody has given out that producer id"
    assert time.monotonic() - begun < 30


@pytest.mark.parametrize("cluster", [{"broker.session.timeout.ms": 300_000}], indirect=True)
def test_a_controller_that_may_be_deposed_does_not_acknowledge_what_is_no_change_for_it(cluster):
    same = [{"type": 2, "name": "t", "configs": [{"name": "retention.ms", "operation": 0, "value": "-1"}]}]
    with cluster[1].connect() as wire:
        wire.call(CREATE_TOPICS, 5, topics=[{"name": "t", "partitions": 1, "replication": 3}])
        quorum = wire.call(DESCRIBE_QUORUM, 0, topics=[{"name": "__cluster_metadata", "partitions": [{"index": 0}]}])
    active = cluster[quorum.topics[0].partitions[0].leader]
    with active.connect() as wire:
        assert wire.call(INCREMENTAL_ALTER_CONFIGS, 1, resources=same).responses[0].error == 0
        others = [node for node in cluster.values() if node is not active]
        for node in others:
            node.freeze()
        time.sleep(2)  # when they would elect another
        wire.send(INCREMENTAL_ALTER_CONFIGS, 1, resources=same)
        answered = select.select([wire.socket], [], [], 1)[0]
        for node in others:
            node.process.send_signal(signal.SIGCONT)
        assert not answered or wire.receive(INCREMENTAL_ALTER_CONFIGS, 1)[1].responses[0].error
