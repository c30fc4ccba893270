"""Whoever asks for much waits for that himself. Without logins each host is an owner."""
import contextlib
import operator
import select
import time

import pytest

from conftest import create_topic
from groups import Member, commit, fresh, serving, subscription
from messages import CREATE_TOPICS, DELETE_TOPICS, DESCRIBE_GROUPS, DESCRIBE_QUORUM, METADATA, OFFSET_COMMIT, OFFSET_FETCH
from offsets_topic import partition_of
from records import Record, batch
from talk import end_offset, produce
from wire import Api, Connection, framed, request_bytes

pytestmark = pytest.mark.alone
PLAN_CLEANUP = Api("PlanCleanup", 1000, 0, "topic:string index:i32 configs:[name:string value:string]", "")
CONSUMER_HEARTBEAT = Api("ConsumerGroupHeartbeat", 68, 0, """group:string member:string epoch:i32 instance:string? rack:string?
    rebalance:i32=1000 topics:*string assignor:string? owned:[id:uuid partitions:*i32]""", "")


@contextlib.contextmanager
def asking(broker, count, api, version, **values):
    """Another host has sent a request on so many connections; gives what counts those that are not answered yet."""
    frame = framed(request_bytes(api, version, 1, values))
    with contextlib.ExitStack() as stack:
        wires = [stack.enter_context(Connection(broker.host, broker.port, 120, source="127.0.0.9")) for _ in range(count)]
        for wire in wires:
            wire.write(frame)
        sockets = [wire.socket for wire in wires]
        yield lambda wait=0: count - len(select.select(sockets, [], [], wait)[0])


def test_the_quorum_goes_on_while_a_large_request_is_decided(start_broker):
    broker = start_broker()
    # For each the nearest name is searched.
    topics = [{"name": f"t{number}", "configs": [{"name": "retention.mss", "value": "1"}]} for number in range(10_000)]
    with broker.connect(timeout=60) as wire, asking(broker, 3, CREATE_TOPICS, 5, topics=topics) as unanswered:
        times = [time.monotonic()]
        while unanswered(0.002):
            wire.call(DESCRIBE_QUORUM, 0, topics=[{"name": "__cluster_metadata", "partitions": [{"index": 0}]}])
            times.append(time.monotonic())
        total = times[-1] - times[0]
        assert sum(wait for wait in map(operator.sub, times[1:], times) if wait > total / 8) < total / 2


def test_a_large_request_is_carried_out_once_beside_others(start_broker):
    broker = start_broker()
    topics = [{"name": f"topic-{number}"} for number in range(1000)]
    with broker.connect(timeout=60) as one, broker.connect(timeout=60) as other:
        for wire in one, other:
            wire.send(CREATE_TOPICS, 5, topics=topics)
        errors = [{row.error for row in wire.receive(CREATE_TOPICS, 5)[1].topics} for wire in (one, other)]
        assert errors in ([{0}, {36}], [{36}, {0}])
        assert len(one.call(METADATA, 9, topics=None).topics) == 1000


@pytest.mark.parametrize("storage", ["file", "memory"])
def test_a_plan_waits_for_none_of_another_owner(start_broker, storage):
    broker = start_broker()
    large, empty = create_topic(broker, segment_bytes=1 << 20, storage=storage), create_topic(broker, storage=storage)
    records = batch([Record(b"", key=b"k")] * 50_000)
    with broker.connect(timeout=60) as wire:
        for _ in range(20):
            assert produce(wire, large, records).error == 0
        compact = [{"name": "cleanup.policy", "value": "compact"}]
        with asking(broker, 5, PLAN_CLEANUP, 0, topic=large, configs=compact) as unanswered:
            before = unanswered(60)
            wire.send(PLAN_CLEANUP, 0, topic=empty)
            assert b"ask again" not in wire.frame()
            assert unanswered() == before > 0


def test_a_huge_request_waits_for_none_of_other_owners(start_broker):
    broker = start_broker()
    topics = [{"name": f"topic-{number}"} for number in range(490_000)]
    topic, records = create_topic(broker, max_message_bytes=8 << 20), batch([Record(bytes(5 << 20))])
    frame = framed(request_bytes(METADATA, 9, 1, {"topics": topics}))
    with contextlib.ExitStack() as stack, broker.connect(timeout=60) as wire:
        others = [stack.enter_context(Connection(broker.host, broker.port, 120, source=f"127.0.0.{host}")) for host in range(5, 10)]
        for other in others:
            other.write(frame)
        assert produce(wire, topic, records).error == 0
        assert len(select.select([other.socket for other in others], [], [], 0)[0]) < 2


@pytest.mark.parametrize("storage", ["file", "memory"])
def test_owners_take_turns_at_measuring_logs(start_broker, storage):
    broker, api = start_broker(), Api("DescribeLogDirs", 35, 2, "topics:[name:string]?", "")
    with broker.connect(timeout=60) as wire:
        assert produce(wire, create_topic(broker, partitions=10_000, storage=storage)).error == 0
        with asking(broker, 600, api, 2, topics=None) as unanswered:
            before = unanswered(60)
            time.sleep(0.1)
            wire.send(api, 2, topics=[])
            wire.frame()
            assert unanswered() > before / 4


@pytest.mark.parametrize("api, version", [(DESCRIBE_GROUPS, 5), (OFFSET_FETCH, 8)], ids=["describe", "offsets"])
def test_a_question_about_many_groups_waits_for_a_busy_shard_once(start_broker, api, version):
    broker = start_broker({"offsets.topic.num.partitions": 1, "group.initial.rebalance.delay.ms": 0})
    names, group = [create_topic(broker, partitions=10_000) for _ in range(6)], serving(broker, fresh())
    ids = [f"other-{number}" for number in range(20_000)]
    wanted = ids if api is DESCRIBE_GROUPS else [{"group": id, "topics": None} for id in ids]
    question = framed(request_bytes(api, version, 1, {"groups": wanted}))
    owning = subscription(*names, owned=[{"topic": name, "partitions": list(range(10_000))} for name in names])
    with Member(broker, group, [("range", owning)], session=60_000) as member, broker.connect() as wire:
        member.join()
        member.sync()
        # Each has the whole group converted, and is refused then.
        with asking(broker, 15, CONSUMER_HEARTBEAT, 0, group=group, topics=names, assignor="none") as unanswered:
            before = unanswered(60)
            wire.write(question)
            assert select.select([wire.socket], [], [], 120)[0]
            assert before - unanswered() < 10 < before
            broker.kill()


def test_a_commit_does_not_wait_until_all_shards_have_forgotten_a_deleted_topic(start_broker):
    broker = start_broker()
    wide, own = create_topic(broker, partitions=10_000), create_topic(broker)
    groups = {partition_of(name): name for name in map("group-{}".format, range(1000))}
    offsets = [{"name": wide, "partitions": [{"index": index, "offset": 1} for index in range(10_000)]}]
    with broker.connect(timeout=60) as wire:
        mine = serving(broker, groups.pop(0))
        for name in groups.values():
            assert wire.call(OFFSET_COMMIT, 9, group=serving(broker, name), topics=offsets).topics[0].partitions[0].error == 0
        wire.call(DELETE_TOPICS, 5, names=[wide])
        assert commit(wire, mine, own, 1) == 0
        assert sum(end_offset(wire, "__consumer_offsets", shard) > 10_000 for shard in groups) < 40
