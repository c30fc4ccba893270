"""What befalls a directory behind its broker's back."""
import contextlib
import shutil

import pytest

from broker import until
from conftest import create_topic
from groups import serving
from messages import OFFSET_COMMIT, OFFSET_FETCH
from records import Record, batch
from talk import produce
from wire import Closed


@pytest.mark.parametrize("byte", [4, 9, 80], ids=["offset", "length", "record"])
def test_damage_in_an_old_commit_costs_no_later_one(start_broker, byte):
    broker = start_broker({"offsets.topic.num.partitions": "1"})
    name = create_topic(broker)
    serving(broker, "g")
    with broker.connect() as wire:
        for offset in range(200):
            wire.call(OFFSET_COMMIT, 7, group="g", topics=[{"name": name, "partitions": [{"index": 0, "offset": offset}]}])
    broker.stop()
    (segment,) = broker.data.glob("__consumer_offsets-0/*.log")
    content = bytearray(segment.read_bytes())
    content[byte] ^= 16
    segment.write_bytes(content)
    with broker.start().connect() as wire:
        topics = until(lambda: wire.call(OFFSET_FETCH, 7, group="g", topics=None).topics, what="the group")
    assert topics[0].partitions[0].offset == 199


def test_a_broker_whose_directory_is_gone_ends(start_broker):
    broker = start_broker()
    shutil.rmtree(broker.data, ignore_errors=True)
    assert broker.process.wait(20) == 1 and "was removed" in broker.log()


def test_a_directory_that_takes_the_place_of_a_running_broker_s_is_not_written_to(start_broker):
    """As a volume does that is mounted late."""
    volume, broker = start_broker(), start_broker()
    broker.stop()
    broker.data.rename(broker.directory / "empty")
    broker.data.symlink_to("empty")
    broker.start()
    for each in (volume, broker):
        create_topic(each, "t")
    with volume.connect() as wire:
        assert produce(wire, "t", batch([Record(b"old")])).error == 0
    volume.stop()

    def files():
        return {path: path.read_bytes() for path in volume.data.rglob("*") if path.is_file()}

    before = files()
    with broker.connect() as wire, contextlib.suppress(Closed, ConnectionError):
        (broker.directory / "late").symlink_to(volume.data)
        (broker.directory / "late").replace(broker.data)
        assert produce(wire, "t", batch([Record(b"new")])).error != 0
    assert broker.process.wait(20) != 0 and files() == before
