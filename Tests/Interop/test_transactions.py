"""Transactions, as librdkafka, kafka-python, aiokafka and Apache Kafka's Java client use them."""
import asyncio
import time

import aiokafka
import confluent_kafka
import kafka
import pytest

import java_client as java
from broker import partition_directory, until
from conftest import REPORT, create_topic
from groups import fresh, serving
from messages import API_VERSIONS, FETCH, FIND_COORDINATOR, INCREMENTAL_ALTER_CONFIGS, INIT_PRODUCER_ID, TXN_OFFSET_COMMIT
from processor import Processor
from records import Record, batch
from talk import end_offset, fetch, place, produce, values
from test_hostile_leftovers import ADD_OFFSETS_TO_TXN, ADD_PARTITIONS_TO_TXN, END_TXN
from test_restart import Flow
from wire import Closed


def committed(broker, topic, count, partitions=1):
    """What a reader of committed records sees, partition by partition."""
    reader = confluent_kafka.Consumer({
        "bootstrap.servers": broker.address, "group.id": fresh(), "isolation.level": "read_committed",
        "enable.partition.eof": True})
    reader.assign([confluent_kafka.TopicPartition(topic, number, 0) for number in range(partitions)])
    seen, ends = [], set()
    while len(ends) < partitions or len(seen) < count:
        message = reader.poll(10)
        assert message, f"{len(seen)} of {count} records"
        if not message.error():
            seen.append(message.value().decode())
        elif message.error().code() == confluent_kafka.KafkaError._PARTITION_EOF:
            ends.add(message.partition())
    reader.close()
    return seen


def of_librdkafka(broker, topic):
    producer = confluent_kafka.Producer({"bootstrap.servers": broker.address, "transactional.id": fresh()})
    producer.init_transactions(20)
    for number in range(6):
        producer.begin_transaction()
        producer.produce(topic, f"{number}")
        if number % 3 == 1:
            producer.flush()
            producer.abort_transaction(20)
        else:
            producer.commit_transaction(20)


def of_kafka_python(broker, topic):
    producer = kafka.KafkaProducer(bootstrap_servers=broker.address, transactional_id=fresh())
    producer.init_transactions()
    for number in range(6):
        producer.begin_transaction()
        producer.send(topic, f"{number}".encode()).get(20)
        (producer.abort_transaction if number % 3 == 1 else producer.commit_transaction)()
    producer.close()


def of_aiokafka(broker, topic):
    async def run():
        producer = aiokafka.AIOKafkaProducer(bootstrap_servers=broker.address, transactional_id=fresh())
        await producer.start()
        for number in range(6):
            await producer.begin_transaction()
            await producer.send_and_wait(topic, f"{number}".encode())
            await (producer.abort_transaction() if number % 3 == 1 else producer.commit_transaction())
        await producer.stop()

    asyncio.run(run())


def of_java(broker, topic):
    with java.producer(broker, transactional_id=fresh()) as producer:
        producer.initTransactions()
        for number in range(6):
            producer.beginTransaction()
            java.get(producer.send(java.record(topic, f"{number}")))
            (producer.abortTransaction if number % 3 == 1 else producer.commitTransaction)()


@pytest.mark.parametrize("produce", [of_librdkafka, of_kafka_python, of_aiokafka, of_java])
def test_readers_of_committed_records_see_whole_transactions_and_no_aborted_one(broker, topic, produce):
    name = topic()
    produce(broker, name)
    assert committed(broker, name, 4) == ["0", "2", "3", "5"]


def test_batches_of_a_transaction_that_are_compressed_on_other_threads_keep_their_order(broker, topic):
    name, padding = topic(compression_type="zstd", compression_zstd_level=6), "".join(map(str, range(1200)))
    with java.producer(broker, transactional_id=fresh()) as producer:
        producer.initTransactions()
        for _ in range(60):
            producer.beginTransaction()
            record = java.record(name, padding)
            for _ in range(40):
                producer.send(record)
            producer.commitTransaction()
    assert len(committed(broker, name, 2400)) == 2400


def test_a_second_producer_of_the_same_id_shuts_the_first_out(broker, topic):
    name, identity = topic(), fresh()
    settings = {"bootstrap.servers": broker.address, "transactional.id": identity}
    first, second = confluent_kafka.Producer(settings), confluent_kafka.Producer(settings)
    first.init_transactions(20)
    first.begin_transaction()
    first.produce(name, "lost")
    first.flush()
    second.init_transactions(20)
    with pytest.raises(confluent_kafka.KafkaException) as refused:
        first.commit_transaction(20)
    assert refused.value.args[0].fatal()
    second.begin_transaction()
    second.produce(name, "kept")
    second.commit_transaction(20)
    assert committed(broker, name, 1) == ["kept"]


def test_what_the_first_still_sends_does_the_second_no_harm(broker, topic):
    name, settings = topic(), {"bootstrap.servers": broker.address, "transactional.id": fresh()}
    first, second = confluent_kafka.Producer(settings), confluent_kafka.Producer(settings)
    for producer, values in ((first, ["lost"]), (second, ["one", "two"])):
        producer.init_transactions(20)
        producer.begin_transaction()
        for value in values:
            producer.produce(name, value)
        producer.flush()
    with pytest.raises(confluent_kafka.KafkaException):
        first.produce(name, "lost")
        first.commit_transaction(20)
    second.produce(name, "three")
    second.commit_transaction(20)
    assert committed(broker, name, 3) == ["one", "two", "three"]


def test_old_versions_hear_of_that_by_the_error_they_know(broker, topic):
    name = topic()

    async def run():
        producers = [aiokafka.AIOKafkaProducer(bootstrap_servers=broker.address, transactional_id=name) for _ in range(2)]
        for producer in producers:
            await producer.start()
        with pytest.raises(aiokafka.errors.ProducerFenced):
            async with producers[0].transaction():
                await producers[0].send_and_wait(name, b"x")
        for producer in producers:
            await producer.stop()

    asyncio.run(run())


@pytest.mark.parametrize("client", ["librdkafka", "java"])
def test_offsets_are_committed_with_the_records_that_were_made_of_them(broker, topic, client):
    """Read, process, write: what a reader has done counts only together with its results."""
    source, results, group = topic(), topic(), serving(broker, fresh())
    writer = confluent_kafka.Producer({"bootstrap.servers": broker.address})
    for number in range(10):
        writer.produce(source, f"{number}")
    writer.flush()
    (process_with_java if client == "java" else process_with_librdkafka)(broker, source, results, group)
    assert committed(broker, results, 10) == [f"{number}!" for number in range(10)]


def process_with_librdkafka(broker, source, results, group):
    reader = confluent_kafka.Consumer({
        "bootstrap.servers": broker.address, "group.id": group, "enable.auto.commit": False,
        "auto.offset.reset": "earliest", "isolation.level": "read_committed"})
    reader.subscribe([source])
    producer = confluent_kafka.Producer({"bootstrap.servers": broker.address, "transactional.id": fresh()})
    producer.init_transactions(20)
    done, tries = 0, 0
    while done < 10:
        messages = [message for message in reader.consume(3, 5) if not message.error()]
        producer.begin_transaction()
        for message in messages:
            producer.produce(results, message.value() + b"!")
        producer.send_offsets_to_transaction(
            reader.position(reader.assignment()), reader.consumer_group_metadata(), 20)
        tries += 1
        if tries % 2:
            # Neither the results nor the offsets count: the same records come again.
            producer.abort_transaction(20)
            for place in reader.committed(reader.assignment(), 20):
                place.offset = max(place.offset, 0)
                reader.seek(place)
        else:
            producer.commit_transaction(20)
            done += len(messages)
    reader.close()


def process_with_java(broker, source, results, group):
    with java.consumer(broker, group_id=group, enable_auto_commit="false", isolation_level="read_committed") as reader, \
            java.producer(broker, transactional_id=fresh()) as producer:
        producer.initTransactions()
        reader.subscribe(java.items([source]))
        done = []

        def step():
            found = java.poll(reader)
            if not found:
                return False
            producer.beginTransaction()
            for _, value, _, offset in found:
                producer.send(java.record(results, f"{value}!"))
            next_one = java.kind("org.apache.kafka.clients.consumer.OffsetAndMetadata")(found[-1][3] + 1)
            producer.sendOffsetsToTransaction(java.mapping({java.place(source): next_one}), reader.groupMetadata())
            producer.commitTransaction()
            done.extend(found)
            return len(done) >= 10

        until(step, 30, what="ten records processed")


def test_each_record_is_processed_once_though_the_broker_is_killed(start_broker, request):
    broker, kills = start_broker(), 10
    source, results = create_topic(broker), create_topic(broker)
    flow, processor = Flow(broker, source), Processor(broker, source, results, fresh(), fresh())
    flow.start()
    processor.start()
    for _ in range(kills):
        before = processor.committed
        until(lambda: processor.committed > before + 3 or processor.failure, 60, what="transactions")
        broker.kill()
        broker.start()
    flow.finish()
    processor.finish(after=flow.sent)
    seen = committed(broker, results, flow.sent)
    assert [int(value) for value in seen] == list(range(flow.sent)), "each once and in order"
    request.config.stash[REPORT].append(f"{kills} kills: {flow.sent} records processed exactly once")


def test_a_fetch_names_the_aborted_transactions_of_its_records_and_not_all_that_follow(broker, topic, connection):
    topic = topic()
    producer = confluent_kafka.Producer({"bootstrap.servers": broker.address, "transactional.id": fresh()})
    producer.init_transactions(20)
    for _ in range(30):
        producer.begin_transaction()
        producer.produce(topic, "x" * 5000)
        producer.flush()
        producer.abort_transaction(20)
    row = fetch(connection, topic, 20, fields={"max_bytes": 11_000}, isolation=1)
    assert {20, 22} <= {entry.first_offset for entry in row.aborted} <= {20, 22, 24, 26}


def test_hundreds_of_logs_that_are_closed_together_come_back_with_their_transactions(start_broker):
    broker, count, kept = start_broker(), 150, []
    topic = create_topic(broker, partitions=count)
    for life in range(3):
        producer = confluent_kafka.Producer({"bootstrap.servers": broker.address, "transactional.id": topic})
        producer.init_transactions(20)
        for commits in True, False:
            producer.begin_transaction()
            # Some logs stay small and some do not; some have never aborted anything, some only in a later life.
            for number in range(count) if commits else range(life, count, 5):
                value = f"{life} {number} {commits} " + "x" * (number % 3 * 7000)
                producer.produce(topic, value, partition=number)
                kept += [value] * commits
            producer.flush()
            (producer.commit_transaction if commits else producer.abort_transaction)(20)
        broker.stop()
        broker.start()
        assert sorted(committed(broker, topic, len(kept), count)) == sorted(kept)


def test_what_was_aborted_stays_so_without_indexes_and_producers(start_broker):
    broker = start_broker({"producer.id.expiration.ms": "500", "log.retention.check.interval.ms": "200"})
    name = create_topic(broker)
    producer = confluent_kafka.Producer({"bootstrap.servers": broker.address, "transactional.id": "t"})
    producer.init_transactions(20)
    for value, end in ("aborted", producer.abort_transaction), ("committed", producer.commit_transaction):
        producer.begin_transaction()
        producer.produce(name, value)
        producer.flush()
        end(20)
    del producer, end
    assert committed(broker, name, 1) == ["committed"]
    time.sleep(1.5)  # the producer is forgotten: a day as a rule
    assert broker.stop()[0] == 0
    (partition_directory(broker, name) / f"{0:020}.index").unlink()
    broker.start()
    assert committed(broker, name, 1) == ["committed"]


def test_a_reader_that_wants_many_bytes_gets_them_when_their_transaction_ends(broker, connection, topic):
    name = topic()
    producer = confluent_kafka.Producer({"bootstrap.servers": broker.address, "transactional.id": fresh()})
    producer.init_transactions(20)
    producer.begin_transaction()
    producer.produce(name, bytes(5000))
    producer.flush()
    connection.send(FETCH, 11, topics=[place(name)], isolation=1, min_bytes=1000, max_wait=60_000)
    producer.commit_transaction(20)
    assert values(connection.receive(FETCH, 11)[1].topics[0].partitions[0])[0] == bytes(5000)


def test_a_transaction_in_hundreds_of_partitions_ends_in_all(start_broker):
    broker = start_broker()
    topic = create_topic(broker, partitions=510)
    producer = confluent_kafka.Producer({"bootstrap.servers": broker.address, "transactional.id": fresh()})
    producer.init_transactions(20)
    producer.begin_transaction()
    for partition in range(510):
        producer.produce(topic, "a", partition=partition)
    producer.commit_transaction(60)
    assert len(committed(broker, topic, 510, partitions=510)) == 510
    broker.kill()


def test_the_verification_of_partitions_is_turned_off_while_the_broker_runs(start_broker):
    broker = start_broker()
    topic = create_topic(broker)
    with broker.connect() as wire:
        def unannounced():
            return produce(wire, topic, batch(attributes=16, producer_id=7, epoch=0, sequence=0), transactional_id="x").error

        assert unannounced()
        wire.call(INCREMENTAL_ALTER_CONFIGS, 1, resources=[
            {"type": 4, "name": "", "configs": [{"name": "transaction.partition.verification.enable", "value": "false"}]}])
        assert unannounced() == 0


def test_a_rebalance_while_offsets_are_undecided_sends_librdkafka_back_to_none_that_was_read(broker, topic, ours):
    if not ours:
        pytest.skip("against Kafka it begins anew")
    name, group = topic(partitions=2), fresh()
    common, both = {"bootstrap.servers": broker.address}, lambda at: [confluent_kafka.TopicPartition(name, n, at) for n in (0, 1)]
    writer = confluent_kafka.Producer({**common, "transactional.id": group})
    reader = confluent_kafka.Consumer({**common, "group.id": group, "enable.auto.commit": False, "auto.offset.reset": "earliest"})
    writer.init_transactions(30)
    writer.begin_transaction()
    for number in range(20):
        writer.produce(name, b"x", partition=number % 2)
    writer.send_offsets_to_transaction(both(4), reader.consumer_group_metadata(), 30)
    writer.commit_transaction(30)
    writer.begin_transaction()
    writer.send_offsets_to_transaction(both(7), reader.consumer_group_metadata(), 30)
    first = {}

    def read(seconds):
        for record in reader.consume(100, seconds):
            if not record.error():
                first.setdefault(record.partition(), record.offset())

    for partition in both(confluent_kafka.OFFSET_STORED):
        reader.incremental_assign([partition])
        read(1.5)
    writer.abort_transaction(30)
    until(lambda: read(0.2) or len(first) == 2, 30, what="records")
    reader.close()
    assert first == {0: 4, 1: 4}


def test_kafka_python_reports_no_transaction_as_committed_that_has_timed_out(broker, topic, ours):
    if not ours:
        pytest.skip("against Kafka it does")
    name = topic()
    producer = kafka.KafkaProducer(bootstrap_servers=broker.address, transactional_id=fresh(), transaction_timeout_ms=1000)
    producer.init_transactions()
    producer.begin_transaction()
    producer.send(name, b"first").get(30)
    with broker.connect() as wire:
        until(lambda: end_offset(wire, name) == 2, 30, what="the marker")
    with pytest.raises(kafka.errors.KafkaError):
        producer.send(name, b"second")
        producer.commit_transaction()
    producer.close(5)


def test_a_commit_that_the_network_has_held_up_does_not_end_the_next_transaction(broker, topic, ours):
    if not ours:
        pytest.skip("KAFKA-17754")
    name, identity = topic(), fresh()
    with broker.connect() as old:
        until(lambda: old.call(FIND_COORDINATOR, 3, key=identity, type=1).error == 0)
        given = until(lambda: (answer := old.call(INIT_PRODUCER_ID, 2, transactional_id=identity)).error == 0 and answer)
        producer = {"transactional_id": identity, "producer_id": given.producer_id, "epoch": given.producer_epoch}

        def begin(wire):
            until(lambda: not wire.call(
                ADD_PARTITIONS_TO_TXN, 3, topics=[{"name": name, "partitions": [0]}], **producer).topics[0].partitions[0].error)

        begin(old)
        with broker.connect() as new:
            assert new.call(END_TXN, 3, commits=True, **producer).error == 0
            begin(new)
            with pytest.raises(Closed):
                old.call(END_TXN, 3, commits=True, **producer)
            assert new.call(END_TXN, 3, commits=False, **producer).error == 0


def test_records_that_librdkafka_has_given_up_do_not_take_the_place_of_its_next(broker, topic, ours):
    if not ours:
        pytest.skip("Kafka goes by the numbers")
    name, identity = topic(), fresh()

    def send(wire, sequence, stamp, value=b"value"):
        wire.call(API_VERSIONS, 3, software_name="librdkafka", software_version="2")
        records = batch([Record(value, timestamp=stamp)], attributes=16, producer_id=given.producer_id, epoch=0, sequence=sequence)
        return produce(wire, name, records, transactional_id=identity).error

    with broker.connect() as old:
        until(lambda: old.call(FIND_COORDINATOR, 3, key=identity, type=1).error == 0)
        given = until(lambda: (answer := old.call(INIT_PRODUCER_ID, 2, transactional_id=identity)).error == 0 and answer)
        old.call(ADD_PARTITIONS_TO_TXN, 3, transactional_id=identity, producer_id=given.producer_id, epoch=0,
                 topics=[{"name": name, "partitions": [0]}])
        assert send(old, 0, 1) == 0
        with broker.connect() as new:
            assert [send(new, 0, 1), send(new, 0, 2), send(new, 0, 1, b"other")] == [0, 59, 59], "UNKNOWN_PRODUCER_ID makes it abort"
        with pytest.raises(Closed):
            send(old, 1, 1)


def test_offsets_that_the_network_has_held_up_do_not_replace_later_ones(broker, ours):
    if not ours:
        pytest.skip("Kafka takes them")
    request = {"transactional_id": fresh(), "group": fresh(), "producer_id": 1, "epoch": 0, "topics": []}
    with broker.connect() as old:
        until(lambda: old.call(FIND_COORDINATOR, 3, key=request["group"]).error == 0)
        with broker.connect() as new:
            new.call(TXN_OFFSET_COMMIT, 3, **request)
        with pytest.raises(Closed):
            old.call(TXN_OFFSET_COMMIT, 3, **request)


def test_nobody_adds_offsets_to_a_transaction_by_guessing_its_producer_id(broker, connection, topic, ours):
    if not ours:
        pytest.skip("Kafka takes them")
    identity, group = fresh(), serving(broker, fresh())
    until(lambda: connection.call(FIND_COORDINATOR, 3, key=identity, type=1).error == 0)
    given = until(lambda: (answer := connection.call(INIT_PRODUCER_ID, 2, transactional_id=identity)).error == 0 and answer)
    request = {"producer_id": given.producer_id, "epoch": given.producer_epoch, "group": group}
    assert connection.call(ADD_OFFSETS_TO_TXN, 3, transactional_id=identity, **request).error == 0
    request["topics"] = [{"name": topic(), "partitions": [{"index": 0, "offset": 1}]}]
    errors = [connection.call(TXN_OFFSET_COMMIT, 3, transactional_id=name, **request).topics[0].partitions[0].error
              for name in (identity, fresh(), identity)]
    assert [error == 0 for error in errors] == [True, False, True]
