"""Three brokers on one machine: what a record costs that all of them have, and many partitions of which one in three loses its leader.

A floor is one C program that writes to one file. Three of them in a row, each asked when the one before has answered, are what
three brokers are held against."""

import os
import socket
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from statistics import median

from kafka import Client, KafkaError
from lifecycle import MIB, figure, measure_idle_cpu
from loads import KIB, RECORD, TOPIC, records_within
from servers import Server

NODES = (1, 2, 3)
PROPERTIES = """
process.roles=broker,controller
node.id={node}
controller.quorum.voters={voters}
controller.listener.names=CONTROLLER
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT
listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:{port}
inter.broker.listener.name=PLAINTEXT
log.dirs={directory}/data
http.listener=off
{overrides}
"""
LARGE = dict(records=records_within(64 * KIB), record_size=RECORD)


def free_ports(count):
    sockets = [socket.create_server(("127.0.0.1", 0)) for _ in range(count)]
    ports = [one.getsockname()[1] for one in sockets]
    for one in sockets:
        one.close()
    return ports


@contextmanager
def three_brokers(laboratory):
    """{node: server} of a cluster whose data is discarded afterwards."""
    ports = dict(zip(NODES, free_ports(len(NODES))))
    voters = ",".join(f"{node}@127.0.0.1:{port}" for node, port in ports.items())
    directories = {node: laboratory.directory() for node in NODES}

    def start(node):
        properties = os.path.join(directories[node], "server.properties")
        with open(properties, "w") as file:
            file.write(PROPERTIES.format(node=node, voters=voters, port=ports[node], directory=directories[node],
                                         overrides="\n".join(laboratory.overrides)))
        subprocess.run([laboratory.broker, "format", properties, "--cluster-id", "bench"], check=True, capture_output=True)
        return Server([laboratory.broker, "start", properties], directories[node])

    servers = {}
    try:
        # None is ready without another.
        with ThreadPoolExecutor(len(NODES)) as threads:
            servers = dict(zip(NODES, threads.map(start, NODES)))
        yield servers
    finally:
        for server in servers.values():
            if server.process.poll() is None:
                server.kill()
        for directory in directories.values():
            laboratory.discard(directory)


def wait_for_leaders(client, topics, without=None, timeout=60):
    """Waits until each partition has a leader that is another than `without`; answers who leads."""
    deadline = time.monotonic() + timeout
    while True:
        leaders = client.leaders(topics)
        nodes = [node for name in topics for node in leaders.get(name, [])]
        if len(nodes) == sum(topics.values()) and without not in nodes:
            return nodes
        if time.monotonic() > deadline:
            raise KafkaError(f"only {len(nodes) - nodes.count(without)} partitions have a leader")
        time.sleep(0.005)


def cpu(servers):
    return sum(server.cpu_seconds() for server in servers.values())


def acknowledged_by_all(laboratory, rounds):
    """Produce with acks=all to three replicas, against three floors in a row."""
    small, large = dict(requests=10_000, warmup=1000), dict(requests=6_000, warmup=600, depth=5, **LARGE)
    floors, ours = [], []
    for _ in range(rounds):
        directory = laboratory.directory()
        server = laboratory.start_floor(directory, 512 * MIB)
        try:
            latency = laboratory.blast(server, "produce", TOPIC, **small)["microseconds"]
            run = laboratory.blast(server, "produce", TOPIC, **large)
            floors.append((latency, (run["server"]["user"] + run["server"]["system"]) / run["recordBytes"] * 1e9))
        finally:
            server.kill()
            laboratory.discard(directory)
        with three_brokers(laboratory) as servers:
            with Client(servers[1].port) as client:
                client.create_topics({TOPIC: 1}, replicas=3)
                leader = servers[wait_for_leaders(client, {TOPIC: 1})[0]]
            # It may hear of the topic later than the node that was asked.
            with Client(leader.port) as client:
                client.wait_until_served({TOPIC: 1})
            latency = laboratory.blast(leader, "produce", TOPIC, acks=-1, **small)["microseconds"]
            before = cpu(servers)
            run = laboratory.blast(leader, "produce", TOPIC, acks=-1, **large)
            # Of what comes before the measured requests, too.
            share = run["requests"] / (run["requests"] + large["warmup"])
            ours.append((latency, (cpu(servers) - before) * share / run["recordBytes"] * 1e9))
    for name in ("p50", "p99"):
        floor, broker = (median(latency[name] for latency, _ in runs) for runs in (floors, ours))
        yield figure("three replicas", f"100 B with acks=all, {name}", broker, "µs",
                     detail=f"{broker / (3 * floor):.2f} times three floors in a row ({3 * floor:.0f} µs)")
    floor, broker = (median(cost for _, cost in runs) for runs in (floors, ours))
    yield figure("three replicas", "CPU of all for a GB, 64 KiB batches", broker, "s",
                 detail=f"{broker / (3 * floor):.2f} times three floors ({3 * floor:.2f} s)")


def many_partitions(laboratory, count):
    """Makes `count` partitions with three replicas each, then kills the leader of a third of them."""
    group = f"{count:,} partitions × 3"
    topics = {f"many-{index}": count // 10 for index in range(10)}
    with three_brokers(laboratory) as servers, Client(servers[1].port) as client:
        begun = time.monotonic()
        for name, partitions in topics.items():
            client.create_topics({name: partitions}, replicas=3)
        wait_for_leaders(client, topics)
        yield figure(group, "create, until all are led", time.monotonic() - begun, "s")
        time.sleep(5)
        memory = [server.memory()["VmRSS"] / MIB for server in servers.values()]
        yield figure(group, "resident, each node", max(memory), "MiB", detail=f"{sum(memory):.0f} MiB in all")
        idle = [measure_idle_cpu(server, 2) for server in servers.values()]
        yield figure(group, "idle CPU, each node", max(idle), "% of a core")

        lost = wait_for_leaders(client, topics).count(3)
        begun = time.monotonic()
        servers[3].kill()
        wait_for_leaders(client, topics, without=3)
        yield figure(group, "new leaders after SIGKILL", (time.monotonic() - begun) * 1000, "ms",
                     detail=f"{lost:,} partitions had lost theirs")
