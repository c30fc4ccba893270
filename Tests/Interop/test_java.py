"""Apache Kafka's Java client, which forgives less than those in Python and C."""
import contextlib

import pytest

from broker import until
from groups import fresh, serving
from java_client import (ADMIN, Polling, admin, consumer, get, items, kind, mapping, place, poll, producer, record)


@pytest.mark.parametrize("codec", ["none", "gzip", "snappy", "lz4", "zstd"])
def test_records_come_back_in_order(broker, topic, codec):
    name, count = topic(), 400
    with producer(broker, compression_type=codec, linger_ms=5) as writer:
        sent = [writer.send(record(name, f"{number}" * 20, f"k{number % 7}")) for number in range(count)]
        assert [get(one).offset() for one in sent] == list(range(count))
    with consumer(broker) as reader:
        reader.assign(items([place(name)]))
        found = []
        until(lambda: found.extend(poll(reader)) or len(found) >= count, what="all records")
    assert found == [(f"k{number % 7}", f"{number}" * 20, 0, number) for number in range(count)]


def test_records_larger_than_the_topic_takes_together_are_split(broker, topic):
    name = topic(max_message_bytes=20_000)
    with producer(broker, batch_size=200_000, linger_ms=100) as writer:
        sent = [writer.send(record(name, "x" * 500 + f"{number}")) for number in range(300)]
        assert sorted(get(one).offset() for one in sent) == list(range(300))


def test_records_behind_a_first_one_that_is_too_large_keep_their_order(broker, topic):
    name = topic(max_message_bytes=2000)
    with producer(broker, batch_size=500) as writer:
        sent = [writer.send(record(name, "x" * (150 if number else 3000))) for number in range(80)]
        offsets = [get(one).offset() for one in sent[1:]]
    assert offsets == list(range(79))


def test_a_running_producer_goes_on_in_a_topic_that_was_made_anew(broker, topic):
    name = topic()
    with producer(broker, metadata_max_age_ms=500) as writer, admin(broker) as operator:
        for number in range(20):
            get(writer.send(record(name, f"{number}")))
        get(operator.deleteTopics(items([name])).all())
        with contextlib.suppress(AssertionError):  # The producer may have asked for it meanwhile, and so made it.
            topic(name)

        def goes_on():
            try:
                return get(writer.send(record(name, "new"))).offset() >= 0
            except kind("java.util.concurrent.ExecutionException"):
                return False

        until(goes_on, 20, what="a record in the new topic")


@pytest.mark.parametrize("assignor", ["RangeAssignor", "CooperativeStickyAssignor"])
def test_members_share_a_topic_and_hand_it_on(broker, topic, assignor):
    name, group = topic(partitions=4), serving(broker, fresh())
    settings = {"group_id": group, "partition_assignment_strategy": f"org.apache.kafka.clients.consumer.{assignor}",
                "session_timeout_ms": 6000, "heartbeat_interval_ms": 300}
    with Polling(broker, name, **settings) as first:
        until(lambda: len(first.share) == 4, 20, what="all partitions for one")
        with Polling(broker, name, **settings) as second, producer(broker) as writer:
            until(lambda: (len(first.share), len(second.share)) == (2, 2), 30, what="a fair share")
            for number in range(100):
                writer.send(record(name, f"{number}", partition=number % 4))
            writer.flush()
            until(lambda: len(first.seen) + len(second.seen) == 100, 20, what="all records")
        until(lambda: len(first.share) == 4, 20, what="all partitions again")
    assert sorted(int(value) for _, value, _, _ in first.seen + second.seen) == list(range(100))
    with admin(broker) as operator:
        offsets = get(operator.listConsumerGroupOffsets(group).partitionsToOffsetAndMetadata())
        assert {offsets.get(one).offset() for one in offsets.keySet()} == {25}


def test_a_consumer_finds_times_and_ends(broker, topic):
    name = topic()
    with producer(broker) as writer:
        get(writer.send(record(name, "one")))
    with consumer(broker) as reader:
        where = place(name)
        assert reader.endOffsets(items([where])).get(where) == 1
        assert reader.beginningOffsets(items([where])).get(where) == 0
        found = reader.offsetsForTimes(mapping({where: kind("java.lang.Long")(1)})).get(where)
        assert found.offset() == 0 and found.leaderEpoch().isPresent()


def resource(name, type="TOPIC"):
    config = kind("org.apache.kafka.common.config.ConfigResource")
    return config(getattr(kind("org.apache.kafka.common.config.ConfigResource$Type"), type), name)


def alter(operator, where, name, value, how):
    entry = kind(f"{ADMIN}.ConfigEntry")(name, value)
    operation = kind(f"{ADMIN}.AlterConfigOp")(entry, getattr(kind(f"{ADMIN}.AlterConfigOp$OpType"), how))
    get(operator.incrementalAlterConfigs(mapping({where: items([operation])})).all())


def test_topics_are_made_described_changed_and_deleted(broker):
    name = fresh()
    with admin(broker) as operator:
        new = kind(f"{ADMIN}.NewTopic")(name, 2, kind("java.lang.Short")(1).shortValue())
        created = operator.createTopics(items([new]))
        get(created.all())
        assert get(created.numPartitions(name)) == 2
        identity = get(created.topicId(name))
        assert name in get(operator.listTopics().names())
        collection = kind("org.apache.kafka.common.TopicCollection")
        by_id = get(operator.describeTopics(collection.ofTopicIds(items([identity]))).allTopicIds())
        assert by_id.get(identity).name() == name
        described = get(operator.describeTopics(items([name])).allTopicNames()).get(name)
        assert described.topicId() == identity and described.partitions().size() == 2
        get(operator.createPartitions(mapping({name: kind(f"{ADMIN}.NewPartitions").increaseTo(3)})).all())
        where = resource(name)
        alter(operator, where, "cleanup.policy", "compact", "SET")
        alter(operator, where, "cleanup.policy", "delete", "APPEND")

        def config():
            return get(operator.describeConfigs(items([where])).all()).get(where).get("cleanup.policy")

        assert sorted(config().value().split(",")) == ["compact", "delete"]
        alter(operator, where, "cleanup.policy", "", "DELETE")
        assert config().value() == "delete" and config().isDefault()
        get(operator.deleteTopics(collection.ofTopicIds(items([identity]))).all())
        until(lambda: name not in get(operator.listTopics().names()), what="the topic's end")


def test_records_and_offsets_are_administered(broker, topic):
    name, group = topic(), serving(broker, fresh())
    where = place(name)
    offset = kind("org.apache.kafka.clients.consumer.OffsetAndMetadata")
    with producer(broker) as writer:
        for number in range(10):
            writer.send(record(name, f"{number}"))
    with admin(broker) as operator:
        latest = kind(f"{ADMIN}.OffsetSpec").latest()
        assert get(operator.listOffsets(mapping({where: latest})).partitionResult(where)).offset() == 10
        before = kind(f"{ADMIN}.RecordsToDelete").beforeOffset(4)
        assert get(operator.deleteRecords(mapping({where: before})).lowWatermarks().get(where)).lowWatermark() == 4
        get(operator.alterConsumerGroupOffsets(group, mapping({where: offset(7)})).all())
        kept = get(operator.listConsumerGroupOffsets(group).partitionsToOffsetAndMetadata())
        assert kept.get(where).offset() == 7
        groups = get(operator.describeConsumerGroups(items([group])).all())
        assert str(groups.get(group).groupState()) == "Empty"
        assert group in {found.groupId() for found in get(operator.listGroups().all())}
        get(operator.deleteConsumerGroupOffsets(group, kind("java.util.Set").of(where)).all())
        get(operator.alterConsumerGroupOffsets(group, mapping({where: offset(1)})).all())
        get(operator.deleteConsumerGroups(items([group])).all())


def test_the_cluster_is_described(broker, topic):
    name = topic()
    with producer(broker) as writer:
        get(writer.send(record(name, "one")))
    with admin(broker) as operator:
        cluster = operator.describeCluster()
        node = get(cluster.controller()).id()
        assert get(cluster.nodes()).size() == 1 and get(cluster.clusterId())
        assert get(operator.describeFeatures().featureMetadata()).finalizedFeatures().containsKey("metadata.version")
        assert get(operator.describeMetadataQuorum().quorumInfo()).leaderId() == node
        box = kind("java.lang.Integer")
        directories = get(operator.describeLogDirs(items([box(node)])).allDescriptions()).get(box(node))
        (directory,) = directories.values()
        assert directory.replicaInfos().get(place(name)).size() > 0
        producers = get(operator.describeProducers(items([place(name)])).partitionResult(place(name)))
        assert producers.activeProducers().size() == 1
        assert get(operator.listPartitionReassignments().reassignments()).isEmpty()
        get(operator.describeConfigs(items([resource(f"{node}", "BROKER")])).all())
        assert get(operator.listConfigResources().all()) is not None
        assert get(operator.describeClientQuotas(kind("org.apache.kafka.common.quota.ClientQuotaFilter").all()).entities()) \
            is not None
