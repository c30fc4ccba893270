"""A megabyte that unpacks to a gigabyte is refused soon, and without the memory."""
import concurrent.futures
import contextlib
import random
import struct
import subprocess
import time
import zlib

import cramjam
import lz4.frame
import pytest
import zstandard

from broker import PROMPT, until
from bystander import MIB, Watch
from conftest import create_topic
from messages import PRODUCE
from records import GZIP, LZ4, SNAPPY, XERIAL, ZSTD, Record, batch, now, varint
from talk import MESSAGE_TOO_LARGE, end_offset, produce
from wire import Connection

SIZE = 1 << 30
STEP = 4 * MIB


def beginning():
    """What a record with a value of a gigabyte of zeros begins with; its end is one zero more, for no headers."""
    inner = b"\0" + varint(0) + varint(0) + varint(-1) + varint(SIZE)
    return varint(len(inner) + SIZE + 1) + inner


def gzip_bomb():
    packer = zlib.compressobj(9, zlib.DEFLATED, -15)
    first = packer.compress(beginning()) + packer.flush(zlib.Z_FULL_FLUSH)
    step = packer.compress(bytes(STEP)) + packer.flush(zlib.Z_FULL_FLUSH)
    last = packer.compress(b"\0") + packer.flush(zlib.Z_FINISH)
    checksum = zlib.crc32(beginning())
    for _ in range(SIZE // STEP):
        checksum = zlib.crc32(bytes(STEP), checksum)
    checksum = zlib.crc32(b"\0", checksum)
    total = (len(beginning()) + SIZE + 1) & 0xFFFFFFFF
    return (b"\x1f\x8b\x08\0\0\0\0\0\0\xff" + first + step * (SIZE // STEP) + last
            + struct.pack("<II", checksum, total))


def lz4_bomb():
    def block(data):
        whole = lz4.frame.compress(data, block_size=lz4.frame.BLOCKSIZE_MAX4MB, block_linked=False, store_size=False)
        return whole[:7], whole[7:-4]

    start, first = block(beginning())
    return start + first + block(bytes(STEP))[1] * (SIZE // STEP) + block(b"\0")[1] + bytes(4)


def zstd_bomb():
    packer = zstandard.ZstdCompressor(level=1).compressobj()
    out = packer.compress(beginning())
    for _ in range(SIZE // STEP):
        out += packer.compress(bytes(STEP))
    return out + packer.compress(b"\0") + packer.flush()


def snappy_bomb():
    """Snappy shrinks by 21 at most: what fits into the topic's limit."""
    step = bytes(cramjam.snappy.compress_raw(bytes(STEP)))
    first = bytes(cramjam.snappy.compress_raw(beginning()))
    blocks = 18 * MIB // len(step)
    return XERIAL + struct.pack(">i", len(first)) + first + (struct.pack(">i", len(step)) + step) * blocks


def snappy_lie():
    """One raw block that claims to unpack to four gigabytes."""
    return b"\xff\xff\xff\xff\x0f" + b"\0a" * 100


def snappy_chunk_lie():
    return XERIAL + struct.pack(">i", 2**31 - 1) + b"x" * 100


def zstd_window_lie():
    """A frame header that asks for a window of two gigabytes and more."""
    return b"\x28\xb5\x2f\xfd\x00\xa8" + b"\x03\x00\x00" + b"a" * 50


def zstd_size_lie():
    """A frame whose header promises 2^63 bytes of content."""
    return b"\x28\xb5\x2f\xfd\xe0" + struct.pack("<Q", 2**63) + b"\x09\x00\x00a"


BOMBS = {"gzip": (GZIP, gzip_bomb), "lz4": (LZ4, lz4_bomb), "zstd": (ZSTD, zstd_bomb), "snappy": (SNAPPY, snappy_bomb),
         "snappy that claims 4 GiB": (SNAPPY, snappy_lie), "snappy with a chunk of 2 GiB": (SNAPPY, snappy_chunk_lie),
         "zstd with a window of 2 GiB": (ZSTD, zstd_window_lie), "zstd that claims 2^63 bytes": (ZSTD, zstd_size_lie)}


@pytest.mark.parametrize("bomb", BOMBS)
def test_a_bomb_is_refused_soon_and_without_the_memory(broker, topic, ours, bomb):
    codec, make = BOMBS[bomb]
    name = topic(max_message_bytes=20 * MIB)
    records = batch([Record()], codec=codec, payload=make(), base_timestamp=now())
    with Watch(broker, topic(), allowance=136 * MIB + 2 * len(records)), broker.connect(timeout=20) as wire:
        begun = time.monotonic()
        answer = produce(wire, name, records)
        # Kafka reads past the value without keeping it, and stores a bomb that is a well-formed batch.
        assert answer.error != 0 if ours or "claims" in bomb or "chunk" in bomb or "window" in bomb else True
        assert time.monotonic() - begun < (PROMPT if ours else 15)
        assert end_offset(wire, name) == (0 if answer.error else 1)


@pytest.mark.parametrize("codec", [GZIP, SNAPPY, LZ4, ZSTD])
def test_a_well_packed_batch_is_no_bomb(broker, connection, topic, codec):
    name = topic()
    records = batch([Record(bytes(100_000), b"key") for _ in range(50)], codec=codec)
    assert produce(connection, name, records).error == 0


@pytest.mark.parametrize("record, count", [(Record(bytes(1 << 20)), 130), (Record(headers=[(b"", b"")] * 1000), 1100)], ids=["bytes", "headers"])
def test_a_batch_with_too_much_in_it_gets_the_error_at_which_java_splits_it(start_broker, record, count):
    broker = start_broker()
    with broker.connect(timeout=60) as wire:
        assert produce(wire, create_topic(broker), batch([record] * count, codec=ZSTD)).error == MESSAGE_TOO_LARGE


@pytest.fixture
def small(start_broker):
    """A broker that is told it has 512 MiB."""
    broker = start_broker({"log.cleaner.backoff.ms": 100})
    broker.prefix = ("unshare", "-m", "sh", "-c",
                     f'mount -t tmpfs x /sys/fs/cgroup && echo {512 * MIB} >/sys/fs/cgroup/memory.max && exec "$@"', "sh")
    if subprocess.run([*broker.prefix, "true"], capture_output=True).returncode:
        pytest.skip("needs a control group of its own")
    return broker.restart()


def test_large_batches_are_decompressed_one_at_a_time_where_memory_is_short(small):
    bomb = batch([Record(bytes(31 * MIB), b"key")], codec=ZSTD)
    kinds = [{}, {"storage": "memory"}, {"partitioner_mode": "count", "partitioner": "key-hash"}]
    names = [create_topic(small, compression_type="uncompressed", **kind) for kind in kinds * 6]

    def send(name):
        with small.connect(timeout=60) as wire:
            return {produce(wire, name, bomb).error for _ in range(3)}

    with concurrent.futures.ThreadPoolExecutor(len(names)) as pool:
        assert set().union(*pool.map(send, names)) - {7} == {MESSAGE_TOO_LARGE}
    assert small.peak_rss() < 200 * MIB


def test_one_owner_does_not_keep_the_only_place_for_large_batches(small):
    # Slow to compress with gzip.
    slow = batch([Record(bytes(random.Random(1).choices(b"ab", k=100_000)) * 80)], codec=ZSTD)
    kinds = [{}, {"storage": "memory"}, {"partitioner_mode": "count", "partitioner": "key-hash"}]
    names, own = [create_topic(small, compression_type="gzip", max_message_bytes=8 * MIB, **kind) for kind in kinds * 4], create_topic(small)
    before = small.peak_rss()
    with contextlib.ExitStack() as stack:
        for name in names:
            wire = stack.enter_context(small.connect())
            for _ in range(3):
                wire.send(PRODUCE, 9, topics=[{"name": name, "partitions": [{"index": 0, "records": slow}]}])
        other = stack.enter_context(Connection(small.host, small.port, 60, source="127.0.0.2"))
        until(lambda: small.peak_rss() > before + 16 * MIB, what="a large batch")
        assert produce(other, own, batch([Record(bytes(5 * MIB))], codec=ZSTD)).error == 0
        small.kill()


def test_a_broker_with_little_memory_takes_what_it_can_compact(small):
    broker = small
    names = [create_topic(broker, cleanup_policy=policy, segment_ms=1) for policy in ("compact", "compact,delete")]
    large, larger = (batch([Record(bytes(MIB), b"%d" % (key % 30)) for key in range(count)], codec=ZSTD) for count in (31, 33))
    with broker.connect(timeout=60) as wire:
        for name in names:
            last = batch([Record(b"", b"last", timestamp=now() + 9999)])
            assert [produce(wire, name, each).error for each in (larger, large, last)] == [MESSAGE_TOO_LARGE, 0, 0]
    until(lambda: broker.log(99).count("compacted a log") >= 2, 60, what="both passes")
    assert broker.peak_rss() < 300 * MIB
