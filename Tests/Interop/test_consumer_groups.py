"""Groups whose partitions the broker shares out (KIP-848), as librdkafka and Apache Kafka's Java client join them."""
import confluent_kafka
import confluent_kafka.admin
import pytest

from broker import until
from conftest import create_topic
from groups import INVALID_SESSION_TIMEOUT, UNKNOWN_MEMBER_ID, Member, commit, fresh, listed, serving
from java_client import Polling, admin, get, items


class Reader:
    """A consumer of librdkafka that is polled from here."""

    def __init__(self, broker, group, topics, **settings):
        self.consumer = confluent_kafka.Consumer({
            "bootstrap.servers": broker.address, "group.id": group, "group.protocol": "consumer",
            "auto.offset.reset": "earliest", "enable.auto.commit": False, **settings})
        self.consumer.subscribe(topics)
        self.seen = []

    def poll(self):
        for message in self.consumer.consume(100, 0.05):
            assert not message.error() or message.error().retriable(), message.error()
            if not message.error():
                self.seen.append((message.partition(), message.value()))
        return {(place.topic, place.partition) for place in self.consumer.assignment()}

    def close(self):
        self.consumer.close()


def fill(broker, name, partitions, count=10):
    producer = confluent_kafka.Producer({"bootstrap.servers": broker.address})
    for number in range(count * partitions):
        producer.produce(name, f"{number}", partition=number % partitions)
    assert producer.flush(10) == 0


@pytest.mark.parametrize("assignor", ["uniform", "range"])
def test_members_share_a_topic_and_take_over_from_who_leaves(broker, topic, assignor):
    name, group = topic(partitions=4), serving(broker, fresh())
    fill(broker, name, 4)
    settings = {"group.remote.assignor": assignor}
    first = Reader(broker, group, [name], **settings)
    until(lambda: len(first.poll()) == 4 and len(first.seen) == 40, 20, 0, "all partitions and records for one")
    first.consumer.commit(asynchronous=False)
    second = Reader(broker, group, [name], **settings)
    until(lambda: (len(first.poll()), len(second.poll())) == (2, 2), 30, 0, "a fair share")
    assert not first.poll() & second.poll()
    first.close()
    until(lambda: len(second.poll()) == 4, 30, 0, "all partitions for the other")
    assert not second.seen, "what was committed is not read again"
    second.close()


def test_a_pattern_finds_topics_that_are_made_later(broker, topic):
    group = serving(broker, fresh())
    prefix = fresh()
    with broker.connect() as _:
        reader = Reader(broker, group, [f"^{prefix}-.*"], **{"topic.metadata.refresh.interval.ms": 500})
        until(lambda: reader.poll() == set(), 5, 0, "nothing to read")
        operator = confluent_kafka.admin.AdminClient({"bootstrap.servers": broker.address})
        for number in (1, 2):
            made = operator.create_topics([confluent_kafka.admin.NewTopic(f"{prefix}-{number}", 1, 1)])
            made[f"{prefix}-{number}"].result(10)
        until(lambda: len(reader.poll()) == 2, 30, 0, "both topics")
        reader.close()


def test_java_members_share_a_topic_with_librdkafkas(broker, topic):
    name, group = topic(partitions=4), serving(broker, fresh())
    fill(broker, name, 4)
    with Polling(broker, name, group_id=group, group_protocol="consumer") as java:
        until(lambda: len(java.share) == 4 and len(java.seen) == 40, 30, what="all partitions and records for one")
        other = Reader(broker, group, [name])
        until(lambda: (len(java.share), len(other.poll())) == (2, 2), 40, 0, "a fair share")
        with admin(broker) as operator:
            described = get(operator.describeConsumerGroups(items([group])).all())[group]
            assert str(described.type()) == "Consumer" and len(described.members()) == 2
            listed = get(operator.listGroups().all())
            assert (group, "Consumer") in {(str(one.groupId()), str(one.type().get())) for one in listed}
        other.close()
        until(lambda: len(java.share) == 4, 30, what="all partitions again")


@pytest.mark.parametrize("strategy", ["range", "cooperative-sticky"])
def test_an_application_goes_from_one_protocol_to_the_other_while_it_runs(broker, topic, strategy):
    name, group = topic(partitions=6), f"migration-{strategy}"
    settings = {
        "bootstrap.servers": broker.address, "group.id": group, "auto.offset.reset": "earliest", "log_level": 0}

    def member(is_new):
        how = {"group.protocol": "consumer"} if is_new else {
            "partition.assignment.strategy": strategy, "heartbeat.interval.ms": 300, "session.timeout.ms": 6000}
        consumer = confluent_kafka.Consumer({**settings, **how})
        consumer.subscribe([name])
        return consumer

    def all_have_two():
        for consumer in members:
            consumer.poll(0.05)
        return [len(consumer.assignment()) for consumer in members] == [2, 2, 2]

    def group_type():
        (found,) = [each for each in operator.list_consumer_groups().result().valid if each.group_id == group]
        return found.type.name

    operator = confluent_kafka.admin.AdminClient({"bootstrap.servers": broker.address})
    members = [member(False) for _ in range(3)]
    until(all_have_two, 40, 0, "the classic members share the topic")
    for is_new in (True, False):
        for _ in range(3):
            members.pop(0).close()
            members.append(member(is_new))
            until(all_have_two, 40, 0, "the members share the topic")
        assert group_type() == ("CONSUMER" if is_new else "CLASSIC")
    for consumer in members:
        consumer.close()


def test_classic_members_take_over_from_the_last_other_one_where_the_group_cannot_go_back(start_broker):
    broker = start_broker({"group.consumer.migration.policy": "upgrade"})
    name, group = create_topic(broker, partitions=2), serving(broker, fresh())
    new = Reader(broker, group, [name])
    until(lambda: len(new.poll()) == 2, 20, 0, "all partitions for one")
    old = Reader(broker, group, [name], **{"group.protocol": "classic", "heartbeat.interval.ms": 100})
    until(lambda: (len(new.poll()), len(old.poll())) == (1, 1), 30, 0, "a fair share")
    new.close()
    until(lambda: len(old.poll()) == 2, 10, 0, "all partitions for the other")
    old.close()


def test_groups_work_where_nothing_is_ever_to_expire(start_broker):
    broker = start_broker({"group.initial.rebalance.delay.ms": 100, "offsets.retention.check.interval.ms": 2**63 - 1})
    with Member(broker, serving(broker, fresh())) as member:
        member.join()


def test_a_classic_join_that_is_refused_leaves_the_group_as_it_is(broker, topic):
    name, group = topic(), serving(broker, fresh())
    reader = Reader(broker, group, [name])
    until(reader.poll, 20, 0, "a partition")
    with Member(broker, group, topics=[name], version=3, session=2**31 - 1) as member:
        member.join(INVALID_SESSION_TIMEOUT)
    reader.close()
    with Member(broker, group, topics=[name], id="of the past") as member:
        until(lambda: commit(member.wire, group, name, 1) == 0, what="a group without members")
        member.join(UNKNOWN_MEMBER_ID)
        assert group in listed(member.wire)
