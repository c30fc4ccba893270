"""What a broker does that does not reach its controller."""
import contextlib
import select
import shutil
import signal
import socket
import socketserver
import threading
import time

import pytest

from broker import until
from command_line import CommandLine
from messages import (ALTER_PARTITION_REASSIGNMENTS, CREATE_PARTITIONS, CREATE_TOPICS, DELETE_RECORDS, DELETE_TOPICS, FETCH,
                      FIND_COORDINATOR, INIT_PRODUCER_ID, METADATA, OFFSET_FETCH, PRODUCE)
from records import Record, batch
from talk import fetch, list_offset, place, produce
from test_cluster import start_together, until_known
from test_cluster_replicas import create, end, put, under_one_controller
from test_hostile_leftovers import ADD_PARTITIONS_TO_TXN
from wire import Closed, Connection

PATIENT = "broker.session.timeout.ms=300000\nreplica.lag.time.max.ms=300000\n"


@contextlib.contextmanager
def running(nodes):
    try:
        start_together(nodes)
        yield nodes
    finally:
        for node in nodes:
            node.kill()
            node.discard()


def test_a_leader_that_is_cut_off_for_long_hangs_up_on_who_waits_in_vain(executable):
    with running(under_one_controller(executable, 2, more=PATIENT)) as (first, second):
        topic = create({1: first, 2: second}, [2, 1], {})
        put(second, topic, b"x")
        first.freeze()
        with second.connect(30) as wire:
            def hangs_up():
                try:
                    assert produce(wire, topic, timeout=100).error == 7
                except Closed:
                    return True

            assert not hangs_up()
            until(hangs_up, 60)


def test_a_leader_that_is_cut_off_acknowledges_nothing_alone_at_first(executable):
    with running(under_one_controller(executable, 2, more=PATIENT)) as (first, second):
        topic = create({1: first, 2: second}, [2, 1], {})
        put(second, topic, b"x")
        time.sleep(0.6)  # it knows of the other
        first.freeze()
        with second.connect(30) as wire:
            until(lambda: produce(wire, topic, acks=1, timeout=100).error == 7, 20, what="a wait for the follower")

        def goes_on():
            with contextlib.suppress(Closed), second.connect(30) as wire:
                return produce(wire, topic, acks=1, timeout=100).error == 0

        until(goes_on, 60)


def test_a_leader_that_is_cut_off_does_not_call_a_batch_out_of_order_at_first(executable):
    with running(under_one_controller(executable, 2, more=PATIENT)) as (first, second), second.connect(30) as wire:
        topic = create({1: first, 2: second}, [2, 1], {})
        put(second, topic, b"x")

        def answer(sequence):
            return produce(wire, topic, batch(producer_id=7, epoch=0, sequence=sequence), acks=1).error

        assert answer(0) == 0
        until(lambda: answer(5) == 45, 20, what="OUT_OF_ORDER_SEQUENCE_NUMBER")
        time.sleep(0.6)  # it knows of the other
        first.freeze()
        until(lambda: answer(5) == 6, 20, what="NOT_LEADER_OR_FOLLOWER")


@pytest.mark.parametrize("goes", ["freeze", "kill"], ids=["a silent controller", "one that refuses"])
def test_a_broker_that_would_not_hear_of_a_missing_replica_or_a_new_policy_cleans_nothing(executable, goes):
    with running(under_one_controller(executable, 2, more=PATIENT + "log.cleaner.backoff.ms=100\n")) as (first, second):
        topic = create({1: first, 2: second}, [2], {
            "cleanup.policy": "compact", "segment.ms": 100, "delete.retention.ms": 100, "min.cleanable.dirty.ratio": 0})
        time.sleep(0.6)  # it knows of the other
        getattr(first, goes)()
        time.sleep(4)  # it has noticed
        put(second, topic, None, b"deleted")
        for _ in range(20):
            time.sleep(0.1)
            put(second, topic, b"x", b"other")
        second.kill()
        assert "compacted a log" not in second.log() or (disk := shutil.disk_usage(second.data)).free < disk.total / 15
        assert any(b"deleted" in file.read_bytes() for file in second.data.glob(f"{topic}-0/*.log*") if file.suffix != ".deleted")


def test_tombstones_stay_for_a_replica_that_goes_during_a_pass(executable):
    more = "log.cleaner.backoff.ms=100\nlog.cleaner.io.max.bytes.per.second=200000\n"
    with running(under_one_controller(executable, 2, more=more)) as (first, second):
        topic = create({1: first, 2: second}, [1, 2], {
            "cleanup.policy": "compact", "segment.ms": 1000, "delete.retention.ms": 0, "min.cleanable.dirty.ratio": 0})

        def passes():
            return first.log().count("compacted a log")

        def write_and_seal(*records):
            for record in records:
                put(first, topic, *record)
            time.sleep(1.2)
            put(first, topic, b"x", b"other")

        write_and_seal((None, b"deleted"), (bytes(500_000), b"large"))
        until(passes, 60, what="the pass that notes when the tombstone may go")
        write_and_seal()
        until(lambda: list(first.data.glob(f"{topic}-0/*.cleaned")), 60, 0.01, "the next")
        second.kill()
        until(lambda: passes() > 1, 60)
        first.kill()
        assert any(b"deleted" in file.read_bytes() for file in first.data.glob(f"{topic}-0/*.log*") if file.suffix != ".deleted")


def test_no_node_is_said_to_be_free_to_go_while_a_broker_lags_in_the_metadata(executable):
    with running(under_one_controller(executable, 2, more=PATIENT)) as (first, second):
        commands = CommandLine(executable, first)
        commands.ask("cluster", "describe", "--until-in-sync", "--timeout", 40)
        second.freeze()
        create({1: first}, [1], {})
        assert "in sync yet" in commands.fails("cluster", "describe", "--until-in-sync", "--timeout", 3)
        assert "Broker 2 lags" in commands.fails("cluster", "drain", 2, "--dry-run", "--timeout", 3)


@pytest.mark.parametrize("last", [{}, {"storage": "memory"}])
def test_what_little_a_follower_lacks_does_not_wait_for_the_backlogs_of_others(executable, last):
    with running(under_one_controller(executable, 2, more=PATIENT)) as (first, second), first.connect() as wire:
        topics = [create({1: first, 2: second}, [1, 2], configs) for configs in [{}] * 4 + [last]]
        second.freeze()
        for topic, size in zip(topics, (900_000, 900_000, 900_000, 200_000, 2000)):
            put(first, topic, bytes(size), acks=1)
        answer = wire.call(FETCH, 11, replica_id=2, max_bytes=1000, topics=[place(topic, 0, 11, 0) for topic in topics])
        assert [bool(topic.partitions[0].records) for topic in answer.topics] == [True, True, False, True, True]


def test_what_little_a_follower_lacks_goes_along_with_a_large_batch_that_was_read_later(executable):
    large = {"storage": "memory", "max.message.bytes": 3_000_000}
    with running(under_one_controller(executable, 2, more=PATIENT)) as (first, second), first.connect() as wire:
        topics = [create({1: first, 2: second}, [1, 2], configs) for configs in (large, {})]
        second.freeze()
        for topic, size in zip(topics, (2_000_000, 2000)):
            put(first, topic, bytes(size), acks=1)
        for _ in range(5):
            answer = wire.call(FETCH, 11, replica_id=2, max_bytes=1000, topics=[place(topic, 0, 11, 0) for topic in topics])
            assert all(topic.partitions[0].records for topic in answer.topics)


def test_a_follower_seldom_asks_for_large_batches_that_it_has_no_room_for(executable):
    def read_byte_count():
        return int(open(f"/proc/{second.process.pid}/io").readline().split()[1])

    first, second = under_one_controller(executable, 2, more=PATIENT)
    second.overrides = {"storage.memory.capacity": "8MiB"}
    with running([first, second]):
        configs = {"storage": "memory", "max.message.bytes": 30_000_000}
        topics = [create({1: first, 2: second}, [1, 2], configs) for _ in range(6)]
        for topic in topics:
            put(first, topic, bytes(12_000_000), acks=1)
        until(lambda: read_byte_count() > 72_000_000, 30, what="each to be fetched")
        before, begun = read_byte_count(), time.monotonic()
        with first.connect() as wire:
            # News of a topic are no reason to try again.
            for count in range(2, 12):
                wire.call(CREATE_PARTITIONS, 2, topics=[{"name": topic, "count": count, "assignments": None} for topic in topics])
                time.sleep(1)
        assert read_byte_count() - before < 8_000_000 * (time.monotonic() - begun) + 75_000_000


def test_a_deposed_leader_acknowledges_nothing_because_fewer_replicas_are_enough_now(executable):
    with running(under_one_controller(executable, 2, 3)) as (first, old, new), old.connect(60) as waiting:
        commands = CommandLine(executable, first)
        topic = create({1: first, 2: old, 3: new}, [2, 3], {"min.insync.replicas": 2})
        put(old, topic, b"x")

        def partition():
            with first.connect() as wire:
                return wire.call(METADATA, 9, topics=[{"name": topic}]).topics[0].partitions[0]

        new.freeze()
        waiting.send(PRODUCE, 9, acks=-1, timeout=60_000, topics=[{"name": topic, "partitions": [{"index": 0, "records": batch()}]}])
        until(lambda: partition().isr == [2], 30)
        time.sleep(0.5)  # it has heard of that
        old.freeze()
        new.process.send_signal(signal.SIGCONT)
        until(lambda: partition().leader == 3, 30)
        commands.ask("configs", "set", "--topic", topic, "min.insync.replicas=1")
        old.process.send_signal(signal.SIGCONT)
        with contextlib.suppress(Closed):
            assert waiting.receive(PRODUCE, 9)[1].topics[0].partitions[0].error != 0


def test_a_transactional_id_that_is_known_needs_no_controller(executable):
    more = PATIENT + "transaction.state.log.replication.factor=1\ntransaction.state.log.min.isr=1\ntransaction.state.log.num.partitions=2\n"
    with running(under_one_controller(executable, 2, more=more)) as (first, second):
        def begin(name):
            with second.connect(20) as wire:
                wire.call(FIND_COORDINATOR, 3, key=name, type=1)
                answer = wire.call(INIT_PRODUCER_ID, 4, transactional_id=name)
                return answer.error == 0 and (name, answer.producer_id, answer.producer_epoch)

        name, producer, epoch = until(lambda: begin("a") or begin("b"), 30)
        second.restart()
        create({1: first, 2: second}, [2], {})
        first.kill()
        assert until(lambda: begin(name), 20) == (name, producer, epoch + 1)


def test_heartbeats_leave_a_connection_that_has_died_in_silence(executable):
    first, second = under_one_controller(executable, 2, more="broker.session.timeout.ms=9000\n")
    properties = second.properties.read_text()
    port = int(properties.split("1@127.0.0.1:")[1].split()[0])
    beating, dead = set(), set()

    class Firewall(socketserver.BaseRequestHandler):
        def handle(self):
            with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port)) as controller:
                other = {self.request: controller, controller: self.request}
                while data := (source := select.select(other, [], [])[0][0]).recv(1 << 16):
                    if source is self.request and data[4:6] == bytes([0, 63]):
                        beating.add(self)
                    if self not in dead:
                        other[source].sendall(data)

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Firewall) as firewall:
        threading.Thread(target=firewall.serve_forever, daemon=True).start()
        second.properties.write_text(properties.replace(f"@127.0.0.1:{port}", f"@127.0.0.1:{firewall.server_address[1]}"))
        try:
            with running([first, second]):
                dead.update(until(beating.copy))
                until(lambda: beating - dead, 20, what="a heartbeat over another connection")
        finally:
            firewall.shutdown()


def test_routed_records_that_were_deleted_while_a_leader_was_silent_do_not_come_again(executable):
    with running(under_one_controller(executable, 2, 3, more=PATIENT)) as nodes, nodes[0].connect() as wire:
        wire.call(CREATE_TOPICS, 5, topics=[{
            "name": "t", "configs": [{"name": "partitioner.mode", "value": "route"}],
            "assignments": [{"index": index, "brokers": [index + 1]} for index in (0, 1)]}])
        until_known(nodes, "t")
        records, others = batch([Record(b"v", b"%d" % key) for key in range(10)]), {1: nodes[0], 3: nodes[2]}
        assert produce(wire, "t", records).error == 0
        nodes[1].freeze()
        assert produce(wire, "t", records).error == 0
        time.sleep(3)  # it notes who has them
        count = list_offset(wire, "t", -1).offset
        wire.call(DELETE_RECORDS, 2, topics=[{"name": "t", "partitions": [{"index": 0, "offset": count}]}])
        wire.call(ALTER_PARTITION_REASSIGNMENTS, 0, topics=[{"name": "t", "partitions": [{"index": 0, "replicas": [3]}]}])
        end(others, "t", {3})
        time.sleep(2)  # the next router goes on
        assert end(others, "t", {3}) == count < 20


ONE_COORDINATOR = "transaction.state.log.replication.factor=1\ntransaction.state.log.min.isr=1\ntransaction.state.log.num.partitions=1\n"


def test_the_markers_of_a_wide_transaction_do_not_run_ahead_of_followers(executable):
    with running(under_one_controller(executable, 2, more=PATIENT + ONE_COORDINATOR)) as nodes, nodes[0].connect(30) as wire:
        port = until(lambda: (found := wire.call(FIND_COORDINATOR, 3, key="x", type=1)).error == 0 and found.port, 30)
        own, partitions = int(port != nodes[0].port), list(range(600))
        wire.call(CREATE_TOPICS, 5, topics=[
            {"name": "t", "assignments": [{"index": index, "brokers": [own + 1, 2 - own]} for index in partitions]}])
        until_known(nodes, "t")
        with nodes[own].connect(30) as coordinator:
            def marked():
                return sum(path.stat().st_size > 0 for path in nodes[own].data.glob("t-*/*.log"))

            begun = until(lambda: (found := coordinator.call(INIT_PRODUCER_ID, 4, transactional_id="x")).error == 0 and found, 30)
            coordinator.call(ADD_PARTITIONS_TO_TXN, 3, transactional_id="x", producer_id=begun.producer_id,
                             topics=[{"name": "t", "partitions": partitions}])
            nodes[1 - own].freeze()
            coordinator.send(INIT_PRODUCER_ID, 4, transactional_id="x")
            until(lambda: marked() >= 500, 30)
            time.sleep(0.5)
            assert marked() == 500
            nodes[1 - own].process.send_signal(signal.SIGCONT)
            until(lambda: marked() == 600, 60)


def test_a_wide_transaction_ends_in_all_partitions_of_another_broker(executable):
    with running(under_one_controller(executable, 2, more=PATIENT + ONE_COORDINATOR)) as nodes, nodes[0].connect(30) as wire:
        port = until(lambda: (found := wire.call(FIND_COORDINATOR, 3, key="x", type=1)).error == 0 and found.port, 30)
        other, partitions = int(port == nodes[0].port), list(range(2100))
        wire.call(CREATE_TOPICS, 5, topics=[{"name": "t", "configs": [{"name": "storage", "value": "memory"}],
                                             "assignments": [{"index": index, "brokers": [other + 1]} for index in partitions]}])
        until_known(nodes, "t")
        with nodes[1 - other].connect(30) as coordinator, nodes[other].connect(30) as leader:
            def begin():
                return until(lambda: (found := coordinator.call(INIT_PRODUCER_ID, 4, transactional_id="x")).error == 0 and found, 30)

            coordinator.call(ADD_PARTITIONS_TO_TXN, 3, transactional_id="x", producer_id=begin().producer_id,
                             topics=[{"name": "t", "partitions": partitions}])
            begin()
            assert all(list_offset(leader, "t", -1, partition=index).offset > 0 for index in partitions)


def test_a_follower_gets_in_though_clients_of_its_host_have_left_much_that_waits_for_it(executable):
    with running(under_one_controller(executable, 2, more=PATIENT)) as (first, second):
        topic = create({1: first, 2: second}, [1, 2], {"min.insync.replicas": 2})
        second.freeze()
        rows = [{"name": topic, "partitions": [{"index": 0, "records": batch([Record(bytes(16_000))])}]}]
        for _ in range(1000):
            with first.connect() as wire:
                wire.send(PRODUCE, 9, acks=-1, timeout=120_000, topics=rows)
        second.kill()
        second.start()
        put(first, topic, b"x")


def test_a_replica_that_comes_back_flushes_the_tombstones_that_were_kept_for_it(executable):
    with running(under_one_controller(executable, 2, more="log.flush.offset.checkpoint.interval.ms=100\n")) as (first, second):
        topic = create({1: first, 2: second}, [1, 2], {"cleanup.policy": "compact", "min.insync.replicas": 1})
        put(first, topic, b"x", b"key")
        second.stop()
        put(first, topic, None, b"key")
        second.start()
        until(lambda: f"{topic} 0 2" in (second.data / "recovery-point-offset-checkpoint").read_text(), 15)


def test_a_deletion_that_was_given_up_during_a_pause_is_not_made_after_it(executable):
    with running(under_one_controller(executable, 2, more=PATIENT)) as (first, second):
        topic = create({1: first, 2: second}, [1], {})
        time.sleep(0.6)  # it knows of the other
        with second.connect(30) as wire:
            with second.connect() as leaving:
                second.freeze()
                leaving.send(DELETE_TOPICS, 5, names=[topic], timeout=30_000)
            wire.send(DELETE_TOPICS, 5, names=[topic], timeout=1000)
            time.sleep(2.5)
            second.process.send_signal(signal.SIGCONT)
            assert wire.receive(DELETE_TOPICS, 5)[1].topics[0].error == 7
            time.sleep(0.5)
            assert wire.call(DELETE_TOPICS, 5, names=[topic]).topics[0].error == 0


def test_what_lies_behind_damage_is_set_aside_for_a_leader_that_lacks_it(executable):
    more = "replica.high.watermark.checkpoint.interval.ms=100\n"
    with running(under_one_controller(executable, 2, 3, more=more)) as (first, second, third):
        topic = create({1: first, 2: second, 3: third}, [2, 3], {"min.insync.replicas": 1})
        for value in b"first", b"second", b"third":
            put(second, topic, value)
        third.stop()
        put(second, topic, b"only here")
        points = second.data / "replication-offset-checkpoint"
        until(lambda: points.exists() and f"{topic} 0 4" in points.read_text())
        second.kill()
        log = second.data / f"{topic}-0" / f"{0:020}.log"
        log.write_bytes(log.read_bytes().replace(b"second", b"SECOND"))
        start_together([second, third])
        until(lambda: any(b"only here" in file.read_bytes() for file in log.parent.glob("*.stray")), 30)


def test_a_compacted_copy_with_damage_is_made_anew_from_its_beginning(executable):
    with running(under_one_controller(executable, 2, more="log.flush.offset.checkpoint.interval.ms=100\n")) as (first, second):
        topic = create({1: first, 2: second}, [1, 2], {"cleanup.policy": "compact", "flush.messages": 1})
        for value in b"first", b"second", b"third":
            put(first, topic, value, b"key")
        points = second.data / "recovery-point-offset-checkpoint"
        until(lambda: points.exists() and f"{topic} 0 3" in points.read_text())
        second.kill()
        own, leaders = (node.data / f"{topic}-0" / f"{0:020}.log" for node in (second, first))
        # Only a copy from the beginning brings this batch back: no checksum covers its epoch.
        harmed = own.read_bytes().replace(b"second", b"SECOND")
        own.write_bytes(harmed[:12] + b"\xff" * 4 + harmed[16:])
        second.start()
        until(lambda: own.exists() and own.read_bytes() == leaders.read_bytes(), 15)


@pytest.mark.parametrize("replicas, is_told", [(2, False), (1, True)], ids=["with its follower", "without"])
def test_a_coordinator_that_is_cut_off_tells_stable_offsets_only_if_it_can_write(executable, replicas, is_told):
    more = PATIENT + f"offsets.topic.num.partitions=2\noffsets.topic.replication.factor={replicas}\n"
    with running(under_one_controller(executable, 2, more=more)) as (first, second), second.connect(30) as wire:
        topic = create({1: first, 2: second}, [2, 1], {})
        group = until(lambda: next((key for key in "ab" if wire.call(FIND_COORDINATOR, 3, key=key).node == 2), None), 30)
        question = {"group": group, "stable": True, "topics": [{"name": topic, "partitions": [0]}]}
        until(lambda: wire.call(OFFSET_FETCH, 7, **question).error == 0, 30)
        time.sleep(0.6)  # it knows of the other
        first.freeze()
        until(lambda: produce(wire, topic, acks=1, timeout=100).error == 7, 20, what="its doubt")
        wire.send(OFFSET_FETCH, 7, **question)
        assert bool(select.select([wire.socket], [], [], 20 if is_told else 6)[0]) == is_told
        first.process.send_signal(signal.SIGCONT)
        assert wire.receive(OFFSET_FETCH, 7)[1].error == 0


def test_a_leader_that_hears_of_no_controller_calls_no_position_out_of_range(executable):
    with running(under_one_controller(executable, 2, more=PATIENT)) as (first, second), second.connect(30) as wire:
        shared, own = (create({1: first, 2: second}, replicas, {}) for replicas in ([2, 1], [2]))
        until(lambda: fetch(wire, shared, 20).error == 1, 20, what="OFFSET_OUT_OF_RANGE")
        first.kill()
        time.sleep(3)  # it knows that this is no passing silence
        until(lambda: fetch(wire, shared, 20).error == 6, 10, what="NOT_LEADER_OR_FOLLOWER")
        assert fetch(wire, shared, 20, 12, fields={"last_epoch": 5}).error == 6
        assert fetch(wire, own, 20).error == 1


def test_who_asks_for_thousands_of_producer_ids_leaves_one_for_another(executable):
    with running(under_one_controller(executable, 2, more=PATIENT)) as (first, second), contextlib.ExitStack() as held:
        first.freeze()
        for _ in range(14):
            greedy = held.enter_context(second.connect())
            for _ in range(400):
                greedy.send(INIT_PRODUCER_ID, 2)
        time.sleep(1)  # all are read
        modest = held.enter_context(Connection(second.host, second.port, 30, source="127.0.0.2"))
        modest.send(INIT_PRODUCER_ID, 2)
        time.sleep(0.2)
        first.process.send_signal(signal.SIGCONT)
        assert modest.receive(INIT_PRODUCER_ID, 2)[1].error == 0
