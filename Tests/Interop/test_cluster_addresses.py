"""Which addresses nodes tell, and what they make of those that are wrong or slow."""
import asyncio
import base64
import contextlib
import fcntl
import re
import select
import shutil
import signal
import socket
import socketserver
import struct
import subprocess
import sys
import threading
import time

import aiokafka
import pytest

from broker import Broker, free_port, until
from command_line import CommandLine
from messages import CREATE_TOPICS, DESCRIBE_QUORUM, INCREMENTAL_ALTER_CONFIGS, METADATA
from records import Record, batch
from talk import end_offset, produce, producer_id
from test_cluster import PROPERTIES, Node, assert_needs_its_file, leader, start_together, until_known
from test_operations import Door
from wire import Closed


@pytest.fixture
def node(executable):
    made = []

    def make(*arguments, **options):
        made.append(Node(executable, *arguments, **options))
        return made[-1]

    yield make
    for each in made:
        each.discard()


def change(node, old, new):
    node.properties.write_text(node.properties.read_text().replace(old, new))


def has_stored(node, text):
    return any(text in file.read_bytes() for file in node.data.glob("__cluster_metadata-0/0*"))


def test_listeners_without_a_host_are_told_by_an_address_that_is_known_to_work(node):
    port = free_port()
    template = PROPERTIES.replace("{host}", "").replace("{controller}", f":{port}")
    only = node(1, {1: f"127.0.0.9:{port}"}, template=template).start()
    with only.connect() as wire:
        assert [told.host for told in wire.call(METADATA, 9, topics=[]).brokers] == ["127.0.0.1"]
    assert has_stored(only, b"127.0.0.9")


def test_a_broker_finds_its_only_voter_where_its_own_file_says(node):
    controllers = {1: f"127.0.0.1:{free_port()}"}
    node(1, controllers, template=PROPERTIES.replace("advertised.listeners=", "advertised.listeners=CONTROLLER://127.0.0.9:1,")).start()
    alone = PROPERTIES.replace("broker,controller", "broker").replace(",CONTROLLER://{controller}", "")
    broker = node(2, {2: ""}, template=alone.replace("{voters}", f"1@{controllers[1]}")).start()
    broker.stop()
    assert broker.start().alive()


def voters_in_the_log(node):
    controllers = {id: f"127.0.0.1:{free_port()}" for id in (1, 2, 3)}
    template = PROPERTIES.replace("voters={voters}", "bootstrap.servers=" + ",".join(controllers.values()))
    initial = ",".join(f"{id}@{address}:{id}{'x' * 20}A" for id, address in controllers.items())
    return controllers, [node(id, controllers, template=template, options=["--initial-controllers", initial]) for id in controllers]


@pytest.mark.parametrize("gate", ["readyz", "until-in-sync"])
def test_a_node_with_a_new_disk_is_waited_for_until_it_has_its_vote(node, gate):
    _, nodes = voters_in_the_log(node)
    start_together(nodes[:2])
    replaced, commands = nodes[2].start(), CommandLine(nodes[0].executable, nodes[0])
    replaced.stop()
    shutil.rmtree(replaced.data)
    change(replaced, "http.listener=off", f"http.listener=127.0.0.1:{free_port()}\ncontroller.quorum.auto.join.enable=true")
    replaced.start()
    if gate == "readyz":
        until(lambda: Door.of(replaced).status("/readyz") == 200, 40, what="readiness")
    else:
        commands.ask("cluster", "describe", "--until-in-sync", "--timeout", 40)
    nodes[0].kill()
    nodes[1].kill()
    directory = re.search(r"directory.id=(\S+)", (replaced.data / "meta.properties").read_text())[1]
    voter = struct.pack(">i", 3) + base64.urlsafe_b64decode(directory + "==")
    assert any(has_stored(each, voter) for each in nodes)


def test_a_voter_that_has_just_stopped_can_be_forgotten(node):
    _, nodes = voters_in_the_log(node)
    start_together(nodes)
    nodes[2].stop()
    commands = CommandLine(nodes[0].executable, nodes[0])
    commands.ask("cluster", "forget", 3)
    assert "knows no node" in commands.fails("cluster", "forget", 3)


def test_a_node_whose_log_names_other_voters_does_not_start_without_its_file(node):
    _, nodes = voters_in_the_log(node)
    start_together(nodes)
    assert_needs_its_file(nodes[0])


def test_a_voter_is_not_believed_an_address_where_it_does_not_answer(node):
    controllers, nodes = voters_in_the_log(node)
    start_together(nodes[:2])
    moved = controllers[3].replace("127.0.0.1", "127.0.0.9")
    change(nodes[2], "advertised.listeners=", f"advertised.listeners=CONTROLLER://{moved},")
    nodes[2].start()
    until(lambda: "does not reach this node" in nodes[2].log(), 30, what="the refusal")


@pytest.mark.parametrize("votes, has_witness", [(True, True), (True, False), (False, True)], ids=["voter", "last voter", "broker"])
def test_a_node_that_was_away_finds_a_leader_that_has_moved_meanwhile(node, votes, has_witness):
    controllers, nodes = voters_in_the_log(node)
    start_together(nodes)
    alone = PROPERTIES.replace("broker,controller", "broker").replace(",CONTROLLER://{controller}", "")
    away = nodes[2] if votes else node(4, {4: ""}, template=alone.replace("voters={voters}", f"bootstrap.servers={controllers[1]}")).start()
    away.stop(30)
    before = shutil.copytree(away.data, away.directory / "before")
    away.start(60)  # its vote may be needed
    nodes[1].stop(30)
    change(nodes[1], controllers[2], controllers[2].replace("127.0.0.1", "127.0.0.9"))
    nodes[1].start(60)
    until(lambda: has_stored(nodes[0], b"127.0.0.9"), 60, what="the new address")

    def leads():
        return int(re.search(r'"leaderId": ?(-?\d+)', (nodes[1].data / "__cluster_metadata-0/quorum-state").read_text())[1])

    def is_elected():
        if (other := leads()) in (1, 3):
            nodes[other - 1].freeze()
            until(lambda end=time.monotonic() + 3: leads() != other or time.monotonic() > end)
            nodes[other - 1].process.send_signal(signal.SIGCONT)
        return other == 2

    until(is_elected, 120, 1, "the voter that has moved to lead")
    away.stop(30)
    shutil.rmtree(away.data)
    before.rename(away.data)
    if not has_witness:
        nodes[0].kill()
    assert away.start(60).alive()


def test_a_voter_that_has_moved_leads_where_nobody_else_can(node):
    controllers, nodes = voters_in_the_log(node)
    start_together(nodes[:2])
    for each in nodes[:2]:
        each.kill()
    change(nodes[1], controllers[2], controllers[2].replace("127.0.0.1", "127.0.0.9"))
    start_together(nodes[1:])


class Distance(socketserver.BaseRequestHandler):
    """Passes a connection on to the server's `target`, whose answers come its `delay` late."""

    def handle(self):
        with socket.create_connection(self.server.target) as far:
            while data := (source := select.select([self.request, far], [], [])[0][0]).recv(1 << 20):
                time.sleep(self.server.delay if source is far else 0)
                (self.request if source is far else far).sendall(data)


def far_away(node, delay):
    way = socketserver.ThreadingTCPServer(("127.0.0.1", 0), Distance)
    way.target, way.delay, way.daemon_threads = ("127.0.0.1", node.port), delay, True
    threading.Thread(target=way.serve_forever, daemon=True).start()
    change(node, f":{node.port}\n", f":{way.server_address[1]}\n")
    return way


def test_a_leader_that_stops_waits_until_a_far_follower_has_what_it_acknowledged_alone(node):
    controllers = {id: f"127.0.0.1:{free_port()}" for id in (1, 2, 3)}
    nodes = [node(id, controllers) for id in controllers]
    way = far_away(nodes[0], 0)
    start_together(nodes)
    with nodes[0].connect() as wire:
        wire.call(CREATE_TOPICS, 5, topics=[{"name": "t", "assignments": [{"index": 0, "brokers": [1, 2]}]}])
        until_known(nodes, "t")
        assert produce(wire, "t", acks=-1).error == 0
        way.delay = 0.4
        last = [produce(wire, "t", acks=1).base_offset for _ in range(5)][-1]
        nodes[0].process.terminate()
        with contextlib.suppress(Closed):
            while (row := produce(wire, "t", acks=1)).error == 0:
                last = row.base_offset
    nodes[0].process.wait(20)
    with nodes[1].connect() as wire:
        assert until(lambda: (row := produce(wire, "t", acks=1)).error == 0 and row).base_offset > last
    way.shutdown()


def test_a_far_follower_copies_while_topics_come_faster_than_its_answers(node):
    controllers = {id: f"127.0.0.1:{free_port()}" for id in (1, 2)}
    nodes = [node(id, controllers) for id in controllers]
    way = far_away(nodes[0], 0.05)
    start_together(nodes)
    with nodes[0].connect() as admin, nodes[0].connect(timeout=20) as writer:
        def create(name):
            admin.call(CREATE_TOPICS, 5, topics=[
                {"name": name, "assignments": [{"index": 0, "brokers": [1, 2]}]}])

        create("old")
        until_known(nodes, "old")
        errors = []
        writing = threading.Thread(target=lambda: errors.extend(produce(writer, "old", acks=-1, timeout=4000).error for _ in range(5)))
        writing.start()
        while writing.is_alive():
            create(f"new-{time.monotonic_ns()}")
            time.sleep(0.005)
    way.shutdown()
    assert errors == [0] * 5


def test_a_node_whose_file_names_another_as_the_only_voter_founds_no_cluster_of_its_own(node):
    first, second = (f"127.0.0.1:{free_port()}" for _ in range(2))
    node(1, {1: first}).start()
    mistaken = node(2, {2: second}, template=PROPERTIES.replace("{voters}", f"1@{first}"))
    change(mistaken, "broker,controller", "broker")
    change(mistaken, f",CONTROLLER://{second}", "")
    with mistaken.start().connect() as wire:
        assert len(wire.call(METADATA, 9, topics=[]).brokers) == 2


def one_voter_and_brokers(node, more="", others=(2,)):
    voter = f"127.0.0.1:{free_port()}"
    alone = PROPERTIES.replace("broker,controller", "broker").replace(",CONTROLLER://{controller}", "").replace("{voters}", f"1@{voter}")
    return node(1, {1: voter}, template=PROPERTIES + more), *(node(id, {id: ""}, template=alone + more) for id in others)


def copied(nodes, partitions=1, replicas=(1, 2), **configs):
    """Makes the topic `t`, which node 1 leads and node 2 follows."""
    with nodes[0].connect() as wire:
        assert wire.call(CREATE_TOPICS, 5, topics=[{
            "name": "t", "assignments": [{"index": index, "brokers": list(replicas)} for index in range(partitions)],
            "configs": [{"name": name.replace("_", "."), "value": str(value)} for name, value in configs.items()]}]).topics[0].error == 0
    until_known(nodes, "t")


def test_others_lead_while_the_controller_s_own_broker_recovers(node):
    nodes = [each.start() for each in one_voter_and_brokers(node, "broker.session.timeout.ms=4000\n")]
    copied(nodes)
    with nodes[0].connect() as wire:
        assert produce(wire, "t", acks=-1).error == 0
    until(lambda: leader({1: nodes[0]}, "t") == (1, {1, 2}), 30, what="both in sync")
    nodes[0].kill()
    with open(next(nodes[0].data.glob("t-0/*.log"))) as segment:
        # Whoever opens it waits; the signal that tells of that is one that does nothing.
        fcntl.fcntl(segment, fcntl.F_SETSIG, signal.SIGURG)
        fcntl.fcntl(segment, fcntl.F_SETLEASE, fcntl.F_WRLCK)
        nodes[0].launch()
        until(lambda: leader({2: nodes[1]}, "t")[0] == 2, 25, what="the other's lead")
    nodes[0].ready_line(time.monotonic() + 30)


def test_a_follower_without_a_session_gets_a_large_batch_among_busy_partitions(node):
    nodes = one_voter_and_brokers(node, "max.incremental.fetch.session.cache.slots=0\nreplica.fetch.max.bytes=10000\n")
    way, done = far_away(nodes[0], 0.1), threading.Event()
    start_together(nodes)
    copied(nodes, 2, min_insync_replicas=2)

    def keep_busy():
        with nodes[0].connect() as wire:
            while not done.wait(0.02):
                for partition in (0, 1):
                    produce(wire, "t", partition=partition, acks=1)

    busy = threading.Thread(target=keep_busy)
    busy.start()
    with nodes[0].connect(timeout=30) as wire:
        errors = [produce(wire, "t", batch([Record(bytes(20_000))]), partition=index, acks=-1, timeout=15_000).error for index in (0, 1)]
    done.set()
    busy.join()
    way.shutdown()
    assert errors == [0, 0]


@pytest.mark.parametrize("name", "abcd")
def test_the_first_offsets_of_a_cluster_may_be_a_transaction_s(node, name):
    _, nodes = voters_in_the_log(node)
    start_together(nodes)
    copied(nodes)

    async def commit():
        async with aiokafka.AIOKafkaProducer(bootstrap_servers=nodes[0].address, transactional_id=name) as producer:
            async with producer.transaction():
                await producer.send_and_wait("t", b"x")
                await producer.send_offsets_to_transaction({aiokafka.TopicPartition("t", 0): 1}, "g")

    asyncio.run(asyncio.wait_for(commit(), 60))


def test_a_follower_gets_in_sync_though_the_read_failed_with_which_it_caught_up(node):
    nodes = [each.start() for each in one_voter_and_brokers(node, "broker.session.timeout.ms=120000\n", others=(2, 3))]
    copied(nodes, replicas=[1, 2, 3], min_insync_replicas=1, segment_bytes=1 << 20)
    nodes[2].stop()
    until(lambda: leader({1: nodes[0]}, "t") == (1, {1, 2}), what="two in sync")
    # Nothing more is committed.
    nodes[1].freeze()
    with nodes[0].connect() as wire:
        for _ in range(2):
            assert produce(wire, "t", batch([Record(bytes(600_000))]), acks=1).error == 0
    min(nodes[0].data.glob("t-0/*.log")).write_bytes(b"?" * 700_000)
    nodes[2].start()
    until(lambda: leader({1: nodes[0]}, "t") == (1, {1, 2, 3}), 20, what="all in sync")
    nodes[1].kill()


@pytest.fixture
def network():
    """What runs a command in a network of its own."""
    prefix = ("unshare", "-n", "sh", "-c",
              'ip link set lo up && ip address add 10.9.9.9/24 dev lo && grep -q lo /proc/net/if_inet6 && exec "$@"', "sh")
    if subprocess.run([*prefix, "true"], capture_output=True).returncode:
        pytest.skip("needs a network of its own, with IPv6")
    return prefix


@pytest.mark.parametrize("host", ["", "[::]", "[::1]"])
def test_listeners_have_ipv6_where_only_the_loopback_has(executable, network, host):
    broker = Broker(executable, overrides={"listeners": f"PLAINTEXT://{host}:9092", "http.listener": "0.0.0.0:9644"})
    broker.prefix = network
    try:
        for port in (broker.start().port, 9644):
            subprocess.run(["nsenter", "-n", "-t", str(broker.process.pid), "bash", "-c", f": </dev/tcp/::1/{port}"], check=True)
    finally:
        broker.discard()


def test_a_stranger_who_fills_a_listener_does_not_keep_its_neighbours_in_an_ipv6_subnet_out(executable, network):
    broker = Broker(executable, overrides={
        "listeners": "PLAINTEXT://:9092,SASL_PLAINTEXT://[::1]:9094", "max.connections": "40", "sasl.enabled.mechanisms": "PLAIN",
        "sasl.jaas.config": 'org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="alice";'})
    broker.prefix = network
    script = """
import socket, subprocess
for host in ("fd00::12", "fd00::22", "fd00::32"):
    subprocess.run(["ip", "address", "add", host, "dev", "lo", "nodad"], check=True)
def dial(host):
    return socket.create_connection(("::1", 9094), 15, (host, 0))
def is_answered(opened):
    try:
        opened.sendall(bytes.fromhex("0000000a 0012 0000 00000001 ffff"))
        return bool(opened.recv(65536))
    except ConnectionError:
        return False
crowd = []
while is_answered(opened := dial("fd00::12")):
    crowd.append(opened)
neighbour = dial("fd00::22")
for _ in range(10):
    crowd.append(dial("fd00::32"))
    assert is_answered(crowd[-1])
assert is_answered(neighbour)
"""
    try:
        subprocess.run(["nsenter", "-n", "-t", str(broker.start().process.pid), sys.executable, "-c", script], check=True)
    finally:
        broker.discard()


def test_a_topic_that_routes_no_more_waits_once_for_a_partition_that_is_away(node):
    nodes = [each.start() for each in one_voter_and_brokers(node)]
    with nodes[0].connect(timeout=30) as wire:
        wire.call(CREATE_TOPICS, 5, topics=[{"name": "t", "configs": [{"name": "partitioner.mode", "value": "route"}],
                                             "assignments": [{"index": index, "brokers": [index + 1]} for index in (0, 1)]}])
        until_known(nodes, "t")
        nodes[1].stop()
        produce(wire, "t", batch([Record(key=b"%d" % key) for key in range(50)]), timeout=500)
        CommandLine(nodes[0].executable, nodes[0]).ask("configs", "set", "--topic", "t", "partitioner.mode=clients")
        begun = time.monotonic()
        assert [produce(wire, "t").error for _ in range(5)] == [7] * 5
        assert time.monotonic() - begun < 20


def test_a_follower_takes_up_a_new_topic_though_its_leader_takes_no_connection(node):
    nodes = one_voter_and_brokers(node)
    way = far_away(nodes[0], 0)
    start_together(nodes)
    copied(nodes, min_insync_replicas=2)
    with nodes[0].connect(timeout=30) as wire:
        assert produce(wire, "t", acks=-1).error == 0
        way.verify_request = lambda *_: False
        time.sleep(0.1)
        wire.call(CREATE_TOPICS, 5, topics=[{"name": "new", "assignments": [{"index": 0, "brokers": [1, 2]}]}])
        until_known(nodes, "new")
        assert [produce(wire, name, acks=-1, timeout=15_000).error for name in ("new", "t")] == [0, 0]
    way.shutdown()


def test_a_follower_leaves_the_wrong_node_that_an_old_address_of_its_leader_has_led_to(node, tmp_path):
    hosts = tmp_path / "hosts"
    hosts.write_text("127.0.0.2 leader\n")
    nodes = one_voter_and_brokers(node)
    nodes[1].prefix = ("unshare", "-m", "sh", "-c", f'mount --bind {hosts} /etc/hosts && exec "$@"', "sh")
    if subprocess.run([*nodes[1].prefix, "true"], capture_output=True).returncode:
        pytest.skip("needs an /etc/hosts of its own")
    change(nodes[0], "advertised.listeners=PLAINTEXT://127.0.0.1", "advertised.listeners=PLAINTEXT://leader")
    change(nodes[1], nodes[1].address, f"127.0.0.2:{nodes[0].port}")
    nodes[1].host, nodes[1].port = "127.0.0.2", nodes[0].port
    start_together(nodes)
    copied(nodes, min_insync_replicas=2)
    with nodes[0].connect(timeout=30) as wire:
        assert produce(wire, "t", acks=-1, timeout=500).error
        hosts.write_text("127.0.0.1 leader\n")
        assert produce(wire, "t", acks=-1, timeout=25_000).error == 0


def test_no_batch_is_routed_before_its_producer_s_last_is_committed(node):
    nodes = [each.start() for each in one_voter_and_brokers(node, "broker.session.timeout.ms=120000\n")]
    copied(nodes)
    with nodes[0].connect(timeout=30) as wire:
        producer, epoch = producer_id(wire)
        first, second = (batch(producer_id=producer, epoch=epoch, sequence=number) for number in (0, 1))
        nodes[1].freeze()
        assert produce(wire, "t", first, acks=1).error == 0
        wire.call(INCREMENTAL_ALTER_CONFIGS, 1, resources=[
            {"type": 2, "name": "t", "configs": [{"name": "partitioner.mode", "value": "route"}]}])
        assert produce(wire, "t", second, acks=-1, timeout=500).error == 19, "NOT_ENOUGH_REPLICAS"
        nodes[1].process.send_signal(signal.SIGCONT)
        until(lambda: produce(wire, "t", second, acks=-1).error == 0, 20, what="the second, once the first is committed")


def test_nobody_waits_for_offsets_where_no_quorum_is_left_to_elect_another(node):
    nodes = [each.start() for each in one_voter_and_brokers(node, others=(2, 3))]
    copied(nodes, replicas=[2, 3])
    with nodes[1].connect(timeout=30) as wire:
        until(lambda: produce(wire, "t", acks=-1).error == 0, what="a record")
        time.sleep(0.6)  # it knows of the others
        nodes[0].kill()
        time.sleep(2)
        begun = time.monotonic()
        assert all(end_offset(wire, "t") > 0 for _ in range(2))
        assert time.monotonic() - begun < 6
    for each in nodes[1:]:
        each.kill()


def test_nothing_for_localhost_goes_to_whoever_listens_on_its_ipv6_address(executable, network, tmp_path):
    stranger, hosts = Broker(executable, overrides={"listeners": "PLAINTEXT://[::1]:0"}), tmp_path / "hosts"
    hosts.write_text("::1 localhost six\n127.0.0.1 localhost\n")
    stranger.prefix = network
    try:
        ask = ["nsenter", "-n", "-t", str(stranger.start().process.pid), "unshare", "-m", "sh", "-c",
               f'mount --bind {hosts} /etc/hosts && exec "$@"', "sh", executable, "topics", "list", "-b"]
        assert subprocess.run([*ask, f"six:{stranger.port}"]).returncode == 0
        assert subprocess.run([*ask, f"localhost:{stranger.port}"]).returncode != 0
    finally:
        stranger.discard()


def test_a_controller_tells_the_first_of_its_listeners_by_their_names(start_broker):
    admin, nodes, clients = (free_port() for _ in range(3))
    broker = start_broker({
        "listeners": f"PLAINTEXT://127.0.0.1:{clients},ADMIN://127.0.0.1:{admin},CONTROLLER://127.0.0.1:{nodes}",
        "controller.listener.names": "CONTROLLER,ADMIN",
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,ADMIN:PLAINTEXT,CONTROLLER:PLAINTEXT"})
    with broker.connect() as wire:
        told = wire.call(DESCRIBE_QUORUM, 2, topics=[{"name": "__cluster_metadata", "partitions": [{"index": 0}]}])
    assert told.nodes[0].listeners[0].port == nodes


def test_a_voter_whose_log_has_an_epoch_that_it_never_knew_does_not_start(node):
    _, nodes = voters_in_the_log(node)
    start_together(nodes)
    nodes[2].stop()
    file = nodes[2].data / "__cluster_metadata-0/quorum-state"
    file.write_text(re.sub(r'"leaderEpoch": ?\d+', '"leaderEpoch":0', file.read_text()))
    with pytest.raises(AssertionError, match="quorum-state only 0"):
        nodes[2].start()
