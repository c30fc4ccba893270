"""`partitioner.mode=route`: the topic's partitioner decides, whoever produces, and each record is there once."""
import pathlib
import random
import shutil
import threading

import confluent_kafka
import kafka
import pytest

from broker import until
from clients import ALL, CODECS, Confluent, KafkaPython, Message, named
from command_line import CommandLine
from conftest import REPORT, create_topic
from java_client import kind, producer, record
from messages import PRODUCE
from records import ZSTD, Record, batch, compress, varint
from talk import end_offset, fetch, list_offset, produce, producer_id, topic_id, values
from wire import Api

PARTITIONS, KILLS = 4, 20
KEYS = ["acme", "globex", "initech", "umbrella", "hooli", "stark", "wayne", "wonka"]
ROUTED = {"partitioner": "vip", "partitioner_vip_keys": "acme,stark", "partitioner_mode": "route"}


def routes(executable, broker, topic):
    """The partition of each key, as the broker explains it."""
    cli = CommandLine(executable, broker)
    found = {}
    for key in KEYS:
        (row,) = cli.rows("explain", "route", "--topic", topic, "--key", key)
        (found[key],) = row["partitions"]
    assert len(set(found.values())) > 2
    return found


def read_all(broker, topic, partition):
    """(key, value) of everything that is there."""
    consumer, seen = Confluent().consumer(broker), []
    place = confluent_kafka.TopicPartition(topic, partition, 0)
    end = consumer.get_watermark_offsets(place, 10)[1]
    consumer.assign([place])

    def more():
        seen.extend((m.key().decode(), m.value().decode()) for m in consumer.consume(2000, 0.1) if not m.error())
        return consumer.position([place])[0].offset >= end or end == 0

    until(more, 30, 0, f"{end} records of {topic}-{partition}")
    consumer.close()
    return seen


def test_what_comes_after_clients_choose_again_does_not_overtake_what_came_before(executable, broker):
    name = create_topic(broker, max_message_bytes=4 << 20, **ROUTED)
    many = batch([Record(b"old", b"k")] * 100_000)
    with broker.connect(timeout=60) as wire:
        assert produce(wire, name, many).error == 0
        CommandLine(executable, broker).ask("configs", "set", "--topic", name, "partitioner.mode=clients")
        assert produce(wire, name, batch([Record(b"new", b"k")])).base_offset == 100_000


@pytest.mark.parametrize("largest, sizes", [(100, (23, 25)), (5, (4, 5))])
def test_a_batch_whose_parts_might_become_too_large_to_be_read_is_refused(start_broker, largest, sizes):
    broker = start_broker({"socket.request.max.bytes": str(largest << 20)})
    name = create_topic(broker, **ROUTED)
    with broker.connect(timeout=60) as wire:
        assert [produce(wire, name, batch([Record(bytes(size << 20), b"k")], codec=1)).error for size in sizes] == [0, 10]


@pytest.mark.parametrize("client", ALL, ids=named)
def test_clients_send_where_they_like(executable, broker, client):
    name = create_topic(broker, partitions=PARTITIONS, **ROUTED)
    expected = routes(executable, broker, name)
    for number, codec in enumerate(CODECS):
        messages = [Message(key.encode(), f"{number}".encode()) for key in KEYS]
        client.produce(broker, name, messages, codec=codec, partition=number % PARTITIONS)
    for partition in range(PARTITIONS):
        found = read_all(broker, name, partition)
        assert {key for key, _ in found} == {key for key in KEYS if expected[key] == partition}
        for key in {key for key, _ in found}:
            assert sorted(value for one, value in found if one == key) == [f"{number}" for number in range(len(CODECS))]


def test_a_sender_is_recognised_and_not_its_records(broker):
    """The same batch again, as after an answer that was lost: nothing comes twice."""
    name = create_topic(broker, partitions=2, **ROUTED)
    with broker.connect() as wire:
        identity, epoch = producer_id(wire)
        sent = batch([Record(b"1", b"acme"), Record(b"2", b"globex")], producer_id=identity, epoch=epoch, sequence=0)
        answers = [produce(wire, name, sent) for _ in range(3)]
        assert [(answer.error, answer.base_offset) for answer in answers] == [(0, -1)] * 3
        assert [values(fetch(wire, name, partition=partition)) for partition in range(2)] == [[b"1"], [b"2"]]


@pytest.mark.parametrize("before, after", [("route", "clients"), ("clients", "route")])
def test_an_old_batch_that_comes_late_is_not_new_since_the_mode_has_changed(executable, broker, before, after):
    name = create_topic(broker, partitioner_mode=before)
    with broker.connect() as wire:
        identity, epoch = producer_id(wire)
        batches = [batch([Record(b"v")], producer_id=identity, epoch=epoch, sequence=number) for number in range(17)]
        assert {produce(wire, name, each).error for each in batches[:8]} == {0}
        CommandLine(executable, broker).ask("configs", "set", "--topic", name, f"partitioner.mode={after}")
        assert [produce(wire, name, batches[number]).error for number in (1, 7, 8)] == [45, 0, 0]
        assert [produce(wire, name, batches[number]).error for number in (*range(9, 16), 8)] == [0] * 7 + [45]
        CommandLine(executable, broker).ask("configs", "set", "--topic", name, f"partitioner.mode={before}")
        assert [produce(wire, name, batches[number]).error for number in (8, 16)] == [45, 0]
        until(lambda: end_offset(wire, name) == 17, what="each record once")


@pytest.mark.timeout(120)
def test_an_intake_whose_router_was_behind_is_emptied_to_its_end(start_broker):
    broker = start_broker()
    name = create_topic(broker, partitions=2, max_message_bytes=4 << 20, **ROUTED)
    many = batch([Record(b"", b"k")] * 50_000)
    with broker.connect(timeout=60) as wire:
        for _ in range(4):
            wire.send(PRODUCE, 9, acks=0, topics=[{"name": name, "partitions": [{"index": 0, "records": many}]}])
        until(lambda: end_offset(wire, name, 1) == 200_000, 40, what="all to arrive")

        def is_empty(intake):
            return list_offset(wire, intake, -2).offset == end_offset(wire, intake)

        intakes = [path.name[:-2] for path in pathlib.Path(broker.directory).glob("**/__intake*-0")]
        assert values(fetch(wire, intakes[0], max_wait=0)) == [], "a pattern that finds it brings nothing twice"
        until(lambda: intakes and all(map(is_empty, intakes)), 50, 0.5, "the intake to be empty")


class Load(threading.Thread):
    """Numbers the records of each key, and keeps a bounded number of them in flight."""

    def __init__(self, broker, topic):
        super().__init__(daemon=True)
        self.broker, self.topic = broker, topic
        self.ending, self.next, self.acknowledged, self.left = threading.Event(), 0, set(), 0

    def answered(self, number, error):
        self.left -= 1
        if error is None:
            self.acknowledged.add(number)

    def run(self):
        while not self.ending.is_set():
            for _ in range(20 if self.left < 500 else 0):
                self.left += 1
                self.send(KEYS[self.next % len(KEYS)], self.next)
                self.next += 1
            self.ending.wait(0.01)
            self.poll()
        self.close()

    def poll(self):
        pass


class ConfluentLoad(Load):
    def __init__(self, broker, topic, **config):
        super().__init__(broker, topic)
        self.name = f"librdkafka {config}"
        self.producer = Confluent().producer(broker, **{
            "message.timeout.ms": 60_000, "retry.backoff.ms": 10, "reconnect.backoff.ms": 10,
            "reconnect.backoff.max.ms": 50, "log_level": 0, "metadata.recovery.strategy": "none", **config})

    def send(self, key, number):
        self.producer.produce(self.topic, f"{self.name} {number}", key,
                              on_delivery=lambda error, _: self.answered(number, error))

    def poll(self):
        self.producer.poll(0)

    def close(self):
        assert self.producer.flush(60) == 0


class KafkaPythonLoad(Load):
    name = "kafka-python"

    def __init__(self, broker, topic):
        super().__init__(broker, topic)
        self.producer = KafkaPython().producer(broker, enable_idempotence=True, acks="all", retry_backoff_ms=10,
                                               reconnect_backoff_ms=10, reconnect_backoff_max_ms=50)

    def send(self, key, number):
        future = self.producer.send(self.topic, f"{self.name} {number}".encode(), key.encode())
        future.add_both(lambda _: self.answered(number, future.exception))

    def close(self):
        self.producer.flush(60)
        self.producer.close()


class JavaLoad(Load):
    name = "java"

    def __init__(self, broker, topic):
        super().__init__(broker, topic)
        self.opened = producer(broker, compression_type="lz4", retry_backoff_ms=10, reconnect_backoff_ms=10,
                               reconnect_backoff_max_ms=50, request_timeout_ms=5000, delivery_timeout_ms=60_000)
        self.producer, self.sent = self.opened.__enter__(), []

    def send(self, key, number):
        self.sent.append((number, self.producer.send(record(self.topic, f"{self.name} {number}", key))))

    def poll(self):
        waiting = []
        for number, future in self.sent:
            if not future.isDone():
                waiting.append((number, future))
                continue
            try:
                self.answered(number, None if future.get() is not None else "nothing")
            except kind("java.util.concurrent.ExecutionException") as error:
                self.answered(number, error)
        self.sent = waiting

    def close(self):
        self.producer.flush()
        self.poll()
        self.opened.__exit__(None, None, None)


def finish(loads):
    for load in loads:
        load.ending.set()
    for load in loads:
        load.join(60)
        assert not load.is_alive() and load.left == 0, load.name


def assert_placed_once(broker, topic, expected, loads):
    """Everything acknowledged is in its partition, once and in order."""
    found = {load.name: {} for load in loads}
    for partition in range(PARTITIONS):
        for key, value in read_all(broker, topic, partition):
            sender, number = value.rsplit(" ", 1)
            assert expected[key] == partition, f"{value} with {key} in {partition}"
            found[sender].setdefault(key, []).append(int(number))
    for load in loads:
        numbers = [number for each in found[load.name].values() for number in each]
        assert len(numbers) == len(set(numbers)), f"{load.name}: some are there twice"
        assert load.acknowledged <= set(numbers), f"{load.name}: {len(load.acknowledged - set(numbers))} are lost"
        for key, each in found[load.name].items():
            assert each == sorted(each), f"{load.name}: the records of {key} are out of order"


@pytest.mark.heavy
@pytest.mark.timeout(150)
def test_twenty_kills_neither_lose_nor_double_nor_misplace_a_record(executable, start_broker, request):
    broker, chance = start_broker(), random.Random(13)
    name = create_topic(broker, partitions=PARTITIONS, **ROUTED)
    expected = routes(executable, broker, name)
    loads = [ConfluentLoad(broker, name, **{"enable.idempotence": True, "compression.type": "zstd"}),
             ConfluentLoad(broker, name, **{"acks": 1, "message.send.max.retries": 0}),
             KafkaPythonLoad(broker, name), JavaLoad(broker, name)]
    for load in loads:
        load.start()
    for _ in range(KILLS):
        before = [len(load.acknowledged) for load in loads]
        until(lambda: all(len(load.acknowledged) > count for load, count in zip(loads, before)), 20,
              what="an acknowledgement between two kills")
        threading.Event().wait(chance.uniform(0.05, 0.4))
        broker.kill()
        broker.start()
    finish(loads)
    assert_placed_once(broker, name, expected, loads)
    counts = ", ".join(f"{len(load.acknowledged)} of {load.next} by {load.name}" for load in loads)
    request.config.stash[REPORT].append(f"{KILLS} kills of a broker that routes; acknowledged: {counts}")


def test_routers_that_wait_do_not_all_keep_their_records_in_memory(start_broker):
    """Each of these batches has 300 bytes, and takes 20 MB as a record."""
    broker = start_broker()
    # Of one topic a user may have eight such waiting.
    names = [create_topic(broker, partitions=8, partitioner="round-robin", partitioner_mode="route", flush_messages=1) for _ in range(5)]
    body = bytes(3) + varint(-1) * 2 + varint(500_000) + (varint(0) + varint(-1)) * 500_000
    records = batch(codec=ZSTD, payload=compress(ZSTD, varint(len(body)) + body))
    with broker.connect(timeout=120) as wire:
        answer = wire.call(PRODUCE, 9, timeout=100_000, topics=[{
            "name": name, "partitions": [{"index": index, "records": records} for index in range(8)]} for name in names])
        assert {row.error for topic in answer.topics for row in topic.partitions} == {0}
        until(lambda: sum(end_offset(wire, name, index) for name in names for index in range(8)) == 40, 120, what="all to arrive")
    assert broker.peak_rss() < 450 << 20


@pytest.mark.parametrize("damaged", ["value", "offset"])
def test_damage_in_an_intake_holds_up_nothing_that_comes_later(start_broker, damaged):
    broker = start_broker()
    name = create_topic(broker, **ROUTED)
    with broker.connect() as wire:
        # A start reads what lies behind the last index entry.
        for value in b"first", b"second", b"x" * 2000, b"third":
            assert produce(wire, name, batch([Record(value, b"k")] * 3)).error == 0
    broker.stop()
    (segment,) = pathlib.Path(broker.directory).glob("**/__intake*/*.log")
    content = bytearray(segment.read_bytes())
    content[content.index(b"second") if damaged == "value" else 3] ^= 32
    segment.write_bytes(content)
    with broker.start().connect() as wire:
        assert produce(wire, name, batch([Record(b"later", b"k")])).error == 0
    until(lambda: [value for _, value in read_all(broker, name, 0)][11:] == ["third", "later"], what="each record once")
    assert "an intake is damaged" in broker.log()


@pytest.mark.parametrize("slip", ["older metadata", "emptied intake"])
def test_new_records_do_not_pass_for_repeats_after_a_slip_with_the_directory(start_broker, tmp_path, slip):
    broker = start_broker()
    name, sent = create_topic(broker, **ROUTED), []

    def send():
        sent.append(b"%d" % len(sent))
        with broker.connect() as wire:
            assert produce(wire, name, batch([Record(sent[-1], b"k")])).error == 0
            until(lambda: end_offset(wire, name) == len(sent), what="each record once")
            assert [values(fetch(wire, name, offset))[0] for offset in range(len(sent))] == sent

    send(), broker.stop()
    (metadata,) = pathlib.Path(broker.directory).glob("**/__cluster_metadata-0")
    shutil.copytree(metadata.parent, tmp_path / "copy")
    broker.start(), broker.kill(), broker.start(), send(), broker.stop()
    if slip == "older metadata":
        shutil.copytree(tmp_path / "copy", metadata.parent, dirs_exist_ok=True, ignore=shutil.ignore_patterns(f"{name}-0", "generation.*"))
    else:
        for segment in metadata.parent.glob("__intake*/*.log"):
            segment.write_bytes(b"")
    broker.start(), send(), broker.stop()
    broker.start(), send(), broker.kill()
    broker.start(), send()


def test_a_router_of_a_former_epoch_brings_nothing(start_broker):
    place = Api("PlaceRecords", 1004, 0, "topic:uuid partition:i32 records:bytes epoch:i32@0", "error:i16 message:string?")
    broker = start_broker()
    topic = create_topic(broker, partitioner_mode="route")
    broker.kill()
    broker.start()
    records = batch(producer_id=1 << 62, epoch=0, sequence=0)
    with broker.connect() as wire:
        errors = [wire.call(place, 0, topic=topic_id(wire, topic), records=records, epoch=epoch).error for epoch in (0, 9)]
        assert errors == [74, 0], "FENCED_LEADER_EPOCH"


def test_routed_partitions_are_refused_before_their_memory_of_each_other_outgrows_its_bound(start_broker):
    broker = start_broker({"routing.memory.max.bytes": 400 * (3 * 3 + 4 * 4) + 3 * (64 << 10)})
    for count in (3, 4):
        create_topic(broker, partitions=count, **ROUTED)
    told = CommandLine(broker.executable, broker).fails("configs", "set", "--topic", create_topic(broker), "partitioner.mode=route")
    assert "routing.memory.max.bytes" in told
