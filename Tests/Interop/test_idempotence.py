"""Producer ids, epochs and sequences: repeats are answered as the first time, gaps and old epochs are refused."""
import confluent_kafka
import pytest

from broker import partition_directory
from command_line import CommandLine
from conftest import create_topic
from messages import API_VERSIONS, INCREMENTAL_ALTER_CONFIGS, DELETE_RECORDS, DELETE_TOPICS, PRODUCE
from records import Record, batch, read_batches
from talk import (INVALID_PRODUCER_EPOCH, OUT_OF_ORDER_SEQUENCE_NUMBER, end_offset, fetch, produce, producer_id)

LAST_SEQUENCE = 2**31 - 1
UNKNOWN_TOPIC_OR_PARTITION, MESSAGE_TOO_LARGE, NOT_ENOUGH_REPLICAS = 3, 10, 19
DUPLICATE_SEQUENCE_NUMBER = 46


def numbered(identity, sequence, count=1, epoch=0):
    records = [Record(b"%d" % (sequence + i)) for i in range(count)]
    return batch(records, producer_id=identity, epoch=epoch, sequence=sequence)


def test_the_times_of_a_request_do_not_have_thousands_of_producers_copied_for_each_batch(broker, connection, topic):
    name = topic(retention_ms=-1)

    def write(batches):
        rows = [{"index": 0, "records": records} for records in batches]
        answer = connection.call(PRODUCE, 9, topics=[{"name": name, "partitions": rows}])
        assert not any(row.error for row in answer.topics[0].partitions)

    write(batch([Record(timestamp=0)], producer_id=10**9 + number, epoch=0, sequence=0) for number in range(1000))
    write(batch([Record(timestamp=step * 8 * 86_400_000)]) for step in range(100))
    assert 1 < len(list(partition_directory(broker, name).glob("*.log"))) < 10


@pytest.fixture
def send(connection, topic):
    """Sends numbered batches of one new producer to one new topic; gives (error, base offset)."""
    name, (identity, first_epoch) = topic(), producer_id(connection)
    assert first_epoch == 0

    def send(sequence, count=1, epoch=0, identity=identity, **request):
        answer = produce(connection, name, numbered(identity, sequence, count, epoch), **request)
        return answer.error, answer.base_offset

    send.topic = name
    return send


def test_producer_ids_are_never_given_twice(broker, connection):
    with broker.connect() as other:
        found = [producer_id(wire)[0] for _ in range(60) for wire in (connection, other)]
    assert len(set(found)) == 120


def test_a_repeat_of_any_of_the_last_five_batches_returns_its_offset_and_stores_nothing(connection, send):
    for i in range(5):
        assert send(i * 3, 3) == (0, i * 3)
    for i in reversed(range(5)):
        assert send(i * 3, 3) == (0, i * 3)
    assert end_offset(connection, send.topic) == 15


def test_a_repeat_older_than_five_batches_is_out_of_order(connection, send):
    for i in range(6):
        assert send(i) == (0, i)
    assert send(0)[0] == OUT_OF_ORDER_SEQUENCE_NUMBER
    assert send(1) == (0, 1)
    assert end_offset(connection, send.topic) == 6


def test_a_batch_with_the_first_sequence_of_another_but_a_different_count_is_no_repeat(connection, send):
    assert send(0, 3) == (0, 0)
    assert send(0, 2)[0] == OUT_OF_ORDER_SEQUENCE_NUMBER
    assert send(3, 1) == (0, 3)


@pytest.mark.parametrize("sequence", [2, 100, LAST_SEQUENCE])
def test_a_gap_is_out_of_order(connection, send, sequence):
    assert send(0) == (0, 0)
    assert send(sequence)[0] == OUT_OF_ORDER_SEQUENCE_NUMBER
    assert send(1) == (0, 1)


def test_a_producer_nobody_knows_may_start_anywhere(connection, send):
    assert send(4711, identity=987_654_321_000) == (0, 0)
    assert send(4712, identity=987_654_321_000) == (0, 1)


@pytest.mark.parametrize("codec", ["none", "zstd"])
def test_a_running_librdkafka_goes_on_in_a_topic_that_was_made_anew(broker, topic, codec):
    name, failures = topic(), []
    writer = confluent_kafka.Producer({"bootstrap.servers": broker.address, "enable.idempotence": True,
                                       "compression.type": codec, "error_cb": failures.append})
    for turn in range(3):
        for number in range(10):
            writer.produce(name, b"%d" % number, partition=0)
            assert writer.flush(20) == 0
        with broker.connect() as wire:
            assert wire.call(DELETE_TOPICS, 5, names=[name]).topics[0].error == 0
        topic(name)
    writer.produce(name, b"last", partition=0)
    assert writer.flush(20) == 0 and not [error for error in failures if error.fatal()]


def test_an_older_epoch_is_fenced(connection, send):
    assert send(0, epoch=1) == (0, 0)
    assert send(1, epoch=0)[0] == INVALID_PRODUCER_EPOCH
    assert send(0, epoch=0)[0] == INVALID_PRODUCER_EPOCH
    assert send(1, epoch=1) == (0, 1)


def test_a_new_epoch_starts_at_sequence_zero(connection, send):
    assert send(0) == (0, 0)
    assert send(1, epoch=1)[0] == OUT_OF_ORDER_SEQUENCE_NUMBER
    assert send(0, epoch=1) == (0, 1)


def test_after_the_last_sequence_comes_zero(connection, send):
    assert send(0, identity=10**9) == (0, 0)
    assert send(LAST_SEQUENCE - 1, 2) == (0, 1)
    assert send(0) == (0, 3)
    assert send(LAST_SEQUENCE - 1, 2) == (0, 1), "the repeat across the end"
    assert send(1) == (0, 4)


def test_sequences_may_wrap_within_a_batch(connection, send):
    assert send(0, identity=1) == (0, 0)
    assert send(LAST_SEQUENCE, 3) == (0, 1)
    assert send(2) == (0, 4)


def test_producers_and_partitions_do_not_disturb_each_other(connection, topic):
    name, (first, _), (second, _) = topic(partitions=2), producer_id(connection), producer_id(connection)
    for partition in (0, 1):
        for identity in (first, second):
            assert produce(connection, name, numbered(identity, 0), partition=partition).error == 0
    assert produce(connection, name, numbered(first, 1), partition=1).base_offset == 2
    assert produce(connection, name, numbered(second, 2), partition=1).error == OUT_OF_ORDER_SEQUENCE_NUMBER


@pytest.mark.parametrize("earlier", [0, 1500], ids=["alone", "after many others"])
def test_a_batch_does_not_overtake_a_first_one_that_was_refused(broker, connection, ours, earlier):
    """librdkafka would report the first as delivered, and never send it again."""
    if not ours:
        pytest.skip("Kafka takes the second")
    identity, _ = producer_id(connection)
    name = f"not-yet-{identity}"
    for other in range(earlier):
        produce(connection, name, numbered(identity, 0), partition=1 + other)
    assert produce(connection, name, numbered(identity, 0, 2)).error == UNKNOWN_TOPIC_OR_PARTITION
    create_topic(broker, name)
    assert [produce(connection, name, numbered(identity, number)).error for number in (2, 3)] == [NOT_ENOUGH_REPLICAS] * 2
    again = [numbered(identity, 0, 2), numbered(identity, 2), numbered(identity, 3), numbered(identity, 4)]
    assert [produce(connection, name, records).base_offset for records in again] == [0, 2, 3, 4]


def test_a_batch_does_not_overtake_a_first_one_that_is_split(connection, topic, ours):
    """Java's producer would send the parts until it times out, and hear each time that they are out of order."""
    if not ours:
        pytest.skip("a choice of this broker")
    name, (identity, _) = topic(max_message_bytes=1000), producer_id(connection)
    assert produce(connection, name, numbered(identity, 0, 200)).error == MESSAGE_TOO_LARGE
    assert produce(connection, name, numbered(identity, 200)).error == NOT_ENOUGH_REPLICAS
    assert produce(connection, name, numbered(identity, 0, 150)).error == MESSAGE_TOO_LARGE
    assert produce(connection, name, numbered(identity, 201)).error == NOT_ENOUGH_REPLICAS
    parts = [numbered(identity, first, 10) for first in range(0, 200, 10)] + [numbered(identity, 200)]
    assert [produce(connection, name, records).base_offset for records in parts] == list(range(0, 201, 10))


@pytest.mark.parametrize("software", [("librdkafka", "2"), ("a-wrapper", "1.0-librdkafka-2")])
def test_librdkafka_may_send_a_batch_again_that_has_overtaken_another(connection, topic, ours, software):
    """It would take a new epoch, and store again what has had no answer."""
    if not ours:
        pytest.skip("a choice of this broker")
    connection.call(API_VERSIONS, 3, software_name=software[0], software_version=software[1])
    name, (identity, _) = topic(), producer_id(connection)
    errors = [produce(connection, name, numbered(identity, number)).error for number in (0, 2, 1, 2, 9, 9)]
    assert errors == [0, NOT_ENOUGH_REPLICAS, 0, 0, NOT_ENOUGH_REPLICAS, OUT_OF_ORDER_SEQUENCE_NUMBER]
    for name in topic(), topic(partitioner_mode="route"):
        identity, _ = producer_id(connection)
        errors = [produce(connection, name, numbered(identity, number)).error for number in (1, 0, 1, 2)]
        assert errors == [NOT_ENOUGH_REPLICAS, 0, 0, 0], "it would report the first as delivered"
        identity, _ = producer_id(connection)
        errors = [produce(connection, name, numbered(identity, number)).error for number in (7, 7, 8)]
        assert errors == [NOT_ENOUGH_REPLICAS, 0, 0], "one that was forgotten goes on"
        identity, _ = producer_id(connection)
        assert [produce(connection, name, numbered(identity, number)).error for number in (8, 7)] == [NOT_ENOUGH_REPLICAS] * 2
        for _ in range(150):
            produce(connection, name)
        assert produce(connection, name, numbered(identity, 8)).error == NOT_ENOUGH_REPLICAS, "however late it overtakes anew"


@pytest.mark.parametrize("modes", [("clients", "route"), ("route", "clients")])
def test_a_batch_overtakes_none_across_a_change_of_who_chooses_partitions(broker, connection, topic, ours, modes):
    if not ours:
        pytest.skip("Kafka does not route")
    name, (identity, _) = topic(partitioner_mode=modes[0]), producer_id(connection)
    assert produce(connection, name, numbered(identity, 0)).error == 0
    CommandLine(broker.executable, broker).ask("configs", "set", "--topic", name, f"partitioner.mode={modes[1]}")
    errors = [produce(connection, name, numbered(identity, number)).error for number in (2, 1, 2, 3)]
    assert errors == [OUT_OF_ORDER_SEQUENCE_NUMBER, 0, 0, 0]


def test_nor_where_the_log_has_let_go_of_records(broker, connection, topic, ours):
    if not ours:
        pytest.skip("Kafka does not route")
    name, (identity, _) = topic(), producer_id(connection)
    assert produce(connection, name, batch([Record(b"old")])).error == 0
    assert connection.call(DELETE_RECORDS, 2, topics=[{"name": name, "partitions": [{"index": 0, "offset": 1}]}])
    cli = CommandLine(broker.executable, broker)
    cli.ask("configs", "set", "--topic", name, "partitioner.mode=route")
    assert produce(connection, name, numbered(identity, 0)).error == 0
    cli.ask("configs", "set", "--topic", name, "partitioner.mode=clients")
    errors = [produce(connection, name, numbered(identity, number)).error for number in (2, 1, 2, 3)]
    assert errors == [NOT_ENOUGH_REPLICAS, 0, 0, 0]


@pytest.mark.parametrize("mode", ["clients", "route"])
def test_java_hears_that_a_batch_is_stored_however_many_have_followed(connection, topic, ours, mode):
    """It repeats what the last leader has not answered when it has long gone on at the next."""
    if not ours:
        pytest.skip("Kafka knows the last five")
    connection.call(API_VERSIONS, 3, software_name="apache-kafka-java", software_version="4.3.1")
    name, (identity, _) = topic(partitioner_mode=mode), producer_id(connection)
    assert produce(connection, name, numbered(identity, 10, 2)).error == NOT_ENOUGH_REPLICAS, "the last leader may have the first"
    for first in range(10, 50, 2):
        assert produce(connection, name, numbered(identity, first, 2)).error == 0
    errors = [produce(connection, name, numbered(identity, *span)).error for span in [(10, 2), (38, 2), (8, 2), (9, 2), (38, 20), (52, 2)]]
    assert errors == [DUPLICATE_SEQUENCE_NUMBER] * 2 + [OUT_OF_ORDER_SEQUENCE_NUMBER] * 4, "only what is stored"
    assert produce(connection, name, numbered(identity, 50)).error == 0


def test_a_repeat_reports_the_time_of_the_first(connection, topic):
    name, (identity, _) = topic(message_timestamp_type="LogAppendTime"), producer_id(connection)
    sent = numbered(identity, 0)
    first, again = produce(connection, name, sent), produce(connection, name, sent)
    assert (again.error, again.base_offset, again.log_append_time) == (0, 0, first.log_append_time)


def test_stored_batches_keep_producer_epoch_and_sequence(connection, send):
    send(0, 2), send(2, 1)
    found = read_batches(fetch(connection, send.topic).records)
    assert [(b.sequence, b.epoch, b.base_offset) for b in found] == [(0, 0, 0), (2, 0, 2)]


@pytest.mark.parametrize("end", ["stop", "kill"])
def test_producer_state_outlives_the_broker(start_broker, end):
    broker = start_broker()
    name = create_topic(broker)
    with broker.connect() as wire:
        identity, _ = producer_id(wire)
        for i in range(7):
            assert produce(wire, name, numbered(identity, i * 2, 2)).base_offset == i * 2
    getattr(broker, end)()
    broker.start()
    with broker.connect() as wire:
        again = produce(wire, name, numbered(identity, 12, 2))
        assert (again.error, again.base_offset) == (0, 12), "the last batch is known"
        assert produce(wire, name, numbered(identity, 16)).error == OUT_OF_ORDER_SEQUENCE_NUMBER
        assert produce(wire, name, numbered(identity, 14)).base_offset == 14
        assert produce(wire, name, numbered(identity, 0, epoch=1)).base_offset == 15
        assert producer_id(wire)[0] > identity, "an id is not given again"
    getattr(broker, end)()
    broker.start()
    with broker.connect() as wire:
        assert produce(wire, name, numbered(identity, 15)).error == INVALID_PRODUCER_EPOCH
        assert end_offset(wire, name) == 16


@pytest.mark.parametrize("config", [{}, {"compression_type": "zstd", "message_timestamp_type": "LogAppendTime"}])
def test_other_records_of_franz_go_with_used_numbers_do_not_pass_for_a_repeat(connection, topic, ours, config):
    if not ours:
        pytest.skip("Kafka goes by the numbers")
    connection.call(API_VERSIONS, 3, software_name="kgo", software_version="1.21.6")
    name, (identity, _) = topic(**config), producer_id(connection)
    stored, other = (batch([Record(timestamp=stamp)], producer_id=identity, epoch=0, sequence=0) for stamp in (1, 2))
    assert [produce(connection, name, sent).error for sent in (stored, stored, other)] == [0, 0, OUT_OF_ORDER_SEQUENCE_NUMBER]


@pytest.mark.parametrize("mode", ["clients", "route"])
def test_a_repeat_is_known_though_it_has_become_too_large(connection, topic, ours, mode):
    if not ours:
        pytest.skip("Kafka looks at the size first")
    name, (identity, _) = topic(partitioner_mode=mode), producer_id(connection)
    stored, following = numbered(identity, 0, 50), numbered(identity, 50, 50)
    assert produce(connection, name, stored).error == 0
    connection.call(INCREMENTAL_ALTER_CONFIGS, 1, resources=[
        {"type": 2, "name": name, "configs": [{"name": "max.message.bytes", "operation": 0, "value": "200"}]}])
    assert [produce(connection, name, sent).error for sent in (stored, following)] == [0, 10]
