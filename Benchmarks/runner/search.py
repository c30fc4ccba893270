"""What a search through a large log, as the console does it, costs a producer of the same partition."""

import concurrent.futures
import os
import threading
import time
from statistics import median

from kafka import Client
from lifecycle import figure
from loads import KIB, RECORD, TOPIC, records_within


def look_through(port, ending):
    """Searches for what is not there, again and again; answers the MB/s."""
    begun, offset, seen = time.monotonic(), 0, 0
    with Client(port) as client:
        while not ending.is_set():
            offset, end, count = client.search(TOPIC, offset, "is not there")
            offset, seen = offset if offset < end else 0, seen + count
    return seen / 1e6 / (time.monotonic() - begun)


def search(laboratory, megabytes, rounds):
    directory = laboratory.directory()
    server = laboratory.start_broker(directory, override="log.segment.bytes=2000000000")
    ratios, rates = [], []

    def p99():
        return laboratory.blast(server, "produce", TOPIC, requests=20_000)["microseconds"]["p99"]

    try:
        with Client(server.port) as client:
            client.create_topics({TOPIC: 1})
            client.wait_until_served({TOPIC: 1})
            laboratory.blast(server, "produce", TOPIC, requests=16 * megabytes, depth=5, records=records_within(64 * KIB),
                             record_size=RECORD)
            os.sync()
            begun = time.monotonic()
            client.search(TOPIC, 0, "")
            yield figure("search", "first hits", (time.monotonic() - begun) * 1000, "ms")
        for _ in range(rounds):
            alone, ending = p99(), threading.Event()
            with concurrent.futures.ThreadPoolExecutor() as pool:
                rate = pool.submit(look_through, server.port, ending)
                try:
                    ratios.append(p99() / alone)
                finally:
                    ending.set()
            rates.append(rate.result())
    finally:
        server.kill()
        laboratory.discard(directory)
    yield figure("search", "looked through", median(rates), "MB/s")
    result = figure("search", "p99 of a produce beside it ÷ alone", median(ratios), "", detail=f"at most {max(ratios):.2f}")
    result["aim"], result["met"] = "≤ 1.5", median(ratios) <= 1.5
    yield result
