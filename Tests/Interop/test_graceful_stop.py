"""SIGTERM under load: out at once, nothing acknowledged lost, and a clean start afterwards."""
import pathlib
import shutil
import signal
import subprocess
import time

import pytest

from broker import PROMPT, until
from clients import Confluent, Message
from conftest import create_topic
from messages import API_VERSIONS, CREATE_TOPICS, FETCH, PRODUCE, WRITE_TXN_MARKERS
from records import Record, batch
from talk import fetch, place, produce
from test_restart import Flow

MARKER = ".kafka_cleanshutdown"


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT], ids=lambda n: n.name)
def test_a_graceful_stop_under_load_is_quick_clean_and_loses_nothing(start_broker, number):
    broker = start_broker()
    name = create_topic(broker)
    flow = Flow(broker, name)
    flow.start()
    until(lambda: len(flow.acknowledged) > 500, 20)
    begun = time.monotonic()
    broker.process.send_signal(number)
    code = broker.process.wait(10)
    took = time.monotonic() - begun
    acknowledged = dict(flow.acknowledged)
    assert code == 0, broker.log()
    assert took < PROMPT, f"it took {took:.2f} s"
    assert list(broker.data.rglob(MARKER)), "the marker of a clean shutdown"
    broker.start()
    assert broker.start_seconds < PROMPT
    assert not list(broker.data.rglob(MARKER)), "the marker is taken away while the broker runs"
    flow.finish()
    seen = Confluent().consume(broker, name, flow.sent)
    assert [int(m.value) for m in seen] == list(range(flow.sent))
    assert all(seen[offset].offset == offset and int(seen[offset].value) == value
               for value, offset in acknowledged.items())


def test_a_stop_asked_for_as_soon_as_the_broker_is_ready_is_clean(start_broker):
    broker = start_broker()
    for _ in range(10):
        code, _ = broker.stop()
        assert code == 0, broker.log()
        assert list(broker.data.rglob(MARKER)), "the marker of a clean shutdown"
        broker.start()


def test_a_stop_does_not_wait_for_long_polls_or_idle_connections(start_broker):
    broker = start_broker()
    name = create_topic(broker)
    idle, waiting = [broker.connect() for _ in range(50)], broker.connect()
    waiting.send(FETCH, 11, topics=[place(name)], max_wait=30_000)
    code, took = broker.stop()
    assert code == 0 and took < PROMPT, f"exit code {code} after {took:.2f} s"
    for wire in [*idle, waiting]:
        wire.close()


def test_a_killed_broker_leaves_no_marker_and_recovers(start_broker):
    broker = start_broker()
    name = create_topic(broker)
    Confluent().produce(broker, name, [Message(None, b"%d" % i) for i in range(100)])
    broker.kill()
    assert not list(broker.data.rglob(MARKER))
    broker.start()
    assert len(Confluent().consume(broker, name, 100)) == 100


def test_a_second_broker_on_the_same_directory_is_refused(start_broker, executable):
    broker = start_broker()
    done = subprocess.run([executable, "start", "--data", str(broker.data), "--port", "0"], capture_output=True,
                          timeout=10)
    assert done.returncode != 0
    assert b"lock" in done.stderr.lower() or b"in use" in done.stderr.lower() or b"another" in done.stderr.lower()
    assert broker.alive()
    with broker.connect() as wire:
        assert wire.call(API_VERSIONS, 0).error == 0


def test_a_port_in_use_is_refused_with_a_message(start_broker, executable, tmp_path):
    broker = start_broker()
    done = subprocess.run([executable, "start", "--data", str(tmp_path), "--port", str(broker.port)],
                          capture_output=True, timeout=10)
    assert done.returncode != 0
    assert str(broker.port).encode() in done.stderr


def test_a_thousand_written_partitions_are_closed_in_order(start_broker):
    broker = start_broker()
    name = create_topic(broker, partitions=1000)
    with broker.connect(timeout=30) as wire:
        answer = wire.call(PRODUCE, 9, topics=[
            {"name": name, "partitions": [{"index": i, "records": batch()} for i in range(1000)]}])
        assert all(row.error == 0 for row in answer.topics[0].partitions)
    code, _ = broker.stop(60)
    assert code == 0 and list(broker.data.rglob(MARKER)), broker.log()
    broker.start()
    with broker.connect() as wire:
        assert produce(wire, name, partition=999).base_offset == 1


@pytest.mark.parametrize("copied", ["stopped", "running"])
def test_a_directory_that_its_copy_was_put_over_is_refused(start_broker, tmp_path, copied):
    broker = start_broker().restart()
    (metadata,) = pathlib.Path(broker.directory).glob("**/__cluster_metadata-0")
    broker.stop() if copied == "stopped" else broker.freeze()
    shutil.copytree(metadata.parent, tmp_path / "copy")
    if copied == "stopped":
        broker.start().kill()
    else:
        broker.process.send_signal(signal.SIGCONT)
        broker.stop()
    shutil.copytree(tmp_path / "copy", metadata.parent, dirs_exist_ok=True)
    for _ in range(2):
        with pytest.raises(AssertionError, match="put one copy into an empty directory"):
            broker.start()
    for file in metadata.parent.glob("generation.*"):
        file.unlink()
    broker.start()


def test_no_partition_is_named_like_a_file_of_the_directory(start_broker):
    broker = start_broker()
    with broker.connect() as wire:
        wire.call(CREATE_TOPICS, 5, topics=[{"name": "generation", "partitions": 6}])
        assert {produce(wire, "generation", partition=index).error for index in range(6)} == {0}
    broker.restart().restart()


@pytest.mark.parametrize("goes_on", [False, True])
def test_a_clean_stop_does_not_vouch_for_a_partition_from_a_crashed_disk(start_broker, tmp_path, goes_on):
    broker = start_broker({"transaction.partition.verification.enable": "false"})
    name = create_topic(broker)
    with broker.connect() as wire:
        produce(wire, name)
    with broker.restart().connect() as wire:
        produce(wire, name, batch([Record(b"aborted")], producer_id=7, epoch=0, sequence=0, attributes=0x10), transactional_id="x")
        wire.call(WRITE_TXN_MARKERS, 1, markers=[{"producer_id": 7, "topics": [{"name": name, "partitions": [0]}]}])
        (partition,) = pathlib.Path(broker.directory).glob(f"**/{name}-0")
        shutil.copytree(partition, tmp_path / "copy")
        if goes_on:
            produce(wire, name)
    broker.stop()
    shutil.rmtree(partition)
    shutil.copytree(tmp_path / "copy", partition)
    with broker.start().connect() as wire:
        assert [row.producer_id for row in fetch(wire, name, isolation=1).aborted] == [7]
