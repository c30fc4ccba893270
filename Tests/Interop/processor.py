"""Reads, processes and writes: each record of one topic becomes one of another, within transactions that cover the offsets, too."""
import threading

import confluent_kafka

from broker import until
from test_restart import QUICK


class Processor(threading.Thread):
    """Goes on through every failure as an application does: a transaction that cannot be ended is aborted, and after an error that
    is fatal to the producer both clients begin anew."""

    def __init__(self, broker, source, results, group, identity):
        super().__init__(daemon=True)
        self.settings = {"bootstrap.servers": broker.address, "log_level": 0, **QUICK}
        self.source, self.results, self.group, self.identity = source, results, group, identity
        self.ending, self.committed, self.aborted, self.begun, self.failure = threading.Event(), 0, 0, 0, None
        # How far it has come in the source, by the transactions that it knows to be committed.
        self.position = 0

    def run(self):
        try:
            while not self.ending.is_set():
                try:
                    self.live()
                except confluent_kafka.KafkaException as error:
                    self.last = error
        except Exception as error:  # noqa: BLE001 — told by whoever waits
            self.failure = error

    def live(self):
        self.begun += 1
        # Once it has begun anew at the bootstrap servers, librdkafka waits for ever for its group's coordinator (its issue 5511).
        producer = confluent_kafka.Producer({
            **self.settings, "transactional.id": self.identity, "transaction.timeout.ms": 20_000, "linger.ms": 0,
            "metadata.recovery.strategy": "none"})
        reader = confluent_kafka.Consumer({
            **self.settings, "group.id": self.group, "enable.auto.commit": False, "auto.offset.reset": "earliest",
            "isolation.level": "read_committed", "session.timeout.ms": 6000, "heartbeat.interval.ms": 500})
        reader.subscribe([self.source])
        try:
            producer.init_transactions(30)
            while not self.ending.is_set():
                messages = [message for message in reader.consume(50, 0.05) if not message.error()]
                if messages:
                    self.transact(producer, reader, messages)
                    self.position = messages[-1].offset() + 1
        finally:
            reader.close()

    def transact(self, producer, reader, messages):
        producer.begin_transaction()
        try:
            for message in messages:
                producer.produce(self.results, message.value(), partition=message.partition())
            producer.send_offsets_to_transaction(
                reader.position(reader.assignment()), reader.consumer_group_metadata(), 30)
            self.commit(producer)
            self.committed += 1
        except confluent_kafka.KafkaException as error:
            if not error.args[0].txn_requires_abort():
                raise
            producer.abort_transaction(30)
            self.aborted += 1
            # Where the group left it: what was read since comes again.
            raise

    @staticmethod
    def commit(producer):
        while True:
            try:
                return producer.commit_transaction(30)
            except confluent_kafka.KafkaException as error:
                if not error.args[0].retriable():
                    raise

    def finish(self, after):
        """Ends when so many records are processed. How many are left depends on how long the failures took: it only has to get on."""
        while (before := self.position) < after and not self.failure:
            until(lambda: self.position > before or self.failure, 60, what=f"progress beyond {before} of {after}")
        self.ending.set()
        self.join(60)
        assert self.failure is None, self.failure
