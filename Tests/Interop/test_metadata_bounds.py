"""Whatever the metadata takes, the broker starts with again."""
import contextlib
import select
import uuid

import pytest

from broker import External, free_port, until
from conftest import create_topic
from messages import (API_VERSIONS, CREATE_PARTITIONS, CREATE_TOPICS, DESCRIBE_CLUSTER, DESCRIBE_QUORUM,
                      FIND_COORDINATOR, INCREMENTAL_ALTER_CONFIGS)
from wire import Api, Closed, framed, request_bytes

POLICY_VIOLATION = 44
REGISTRATION = Api(
    "BrokerRegistration", 62, 0,
    """broker:i32 cluster:string incarnation:uuid listeners:[name:string host:string port:u16 protocol:i16]
    features:[name:string first:i16 last:i16] rack:string? migrating:bool|1+ directories:*uuid|2+ previous:i64=-1|3+
    padding:bytes@7""",
    "throttle:i32 error:i16 epoch:i64")


def test_a_broker_with_as_many_partitions_as_it_takes_comes_back_from_a_crash(start_broker):
    broker = start_broker()
    with broker.connect(60) as wire:
        errors = [wire.call(CREATE_TOPICS, 5, topics=[{"name": f"t{number}", "partitions": 10_000}]).topics[0].error
                  for number in range(41)]
        assert errors == [0] * 40 + [POLICY_VIOLATION]
        until(lambda: wire.call(FIND_COORDINATOR, 0, key="g").error == 0, 60, what="groups to be served all the same")
    broker.kill()
    broker.start(seconds=120)


def test_the_quorum_is_heard_between_the_changes_that_clients_ask_for(start_broker):
    broker = start_broker()
    frame = framed(request_bytes(CREATE_TOPICS, 4, 1, {
        "topics": [{"name": f"t{number}"} for number in range(3000)], "validate_only": True}))
    with contextlib.ExitStack() as stack:
        wire, *others = (stack.enter_context(broker.connect(60)) for _ in range(13))
        sockets = [other.socket for other in others]
        for other in others:
            other.write(frame)
        select.select(sockets, [], [], 60)
        wire.call(DESCRIBE_QUORUM, 0)
        assert len(select.select(sockets, [], [], 0)[0]) < len(sockets)


def test_a_request_that_names_more_than_ten_thousand_topics_is_refused_as_a_whole(connection):
    names = [f"no such {number}" for number in range(10_001)]
    answers = (connection.call(CREATE_TOPICS, 5, topics=[{"name": name} for name in names]).topics
               + connection.call(CREATE_PARTITIONS, 2, topics=[{"name": name} for name in names]).results
               + connection.call(INCREMENTAL_ALTER_CONFIGS, 1, resources=[{"type": 2, "name": name} for name in names]).responses)
    assert {answer.error for answer in answers} == {POLICY_VIOLATION}


def test_a_request_with_more_than_a_megabyte_of_configs_is_refused_as_a_whole(connection):
    rows = [{"name": f"no such {number}", "configs": [{"name": "partitioner.vip.keys", "value": "a," * 15_000}]}
            for number in range(40)]
    answers = (connection.call(CREATE_TOPICS, 5, topics=rows).topics
               + connection.call(INCREMENTAL_ALTER_CONFIGS, 1, resources=[{"type": 2, **row} for row in rows]).responses)
    assert {answer.error for answer in answers} == {POLICY_VIOLATION}


def test_a_registration_may_have_more_elements_than_a_client_s_request(start_broker):
    """After a crash it has some for each log."""
    port = free_port()
    start_broker({"listeners": f"PLAINTEXT://127.0.0.1:{free_port()},CONTROLLER://127.0.0.1:{port}",
                  "controller.listener.names": "CONTROLLER"})
    with External(f"127.0.0.1:{port}").connect(60) as wire:
        assert wire.call(REGISTRATION, 3, broker=77, cluster="another", directories=[bytes(16)] * 510_000).error == 104


@pytest.mark.parametrize("more", [[{"name": "x" * 30_000}], [{"name": f"{number:x}"} for number in range(20_000)]],
                         ids=["a long name", "many small things"])
def test_a_registration_that_is_taken_can_be_read_again(start_broker, more):
    port = free_port()
    broker = start_broker({"listeners": f"PLAINTEXT://127.0.0.1:{free_port()},CONTROLLER://127.0.0.1:{port}",
                           "controller.listener.names": "CONTROLLER"})
    with broker.connect() as wire:
        cluster = wire.call(DESCRIBE_CLUSTER, 0).cluster_id
        features = [dict(row) for row in wire.call(API_VERSIONS, 4, software_name="a", software_version="1").supported]
    with External(f"127.0.0.1:{port}").connect() as wire:
        wire.call(
            REGISTRATION, 3, broker=77, cluster=cluster, incarnation=uuid.uuid4().bytes, rack=None,
            features=features + more, directories=[uuid.uuid4().bytes for _ in range(20)],
            padding=bytes(100_000))
    broker.kill()
    broker.start()
    create_topic(broker)


def test_who_uses_up_the_room_for_configs_leaves_some_for_ordinary_topics(start_broker):
    with start_broker().connect(60) as wire:
        def create(policy):
            return wire.call(CREATE_TOPICS, 5, topics=[
                {"name": uuid.uuid4().hex, "configs": [{"name": "cleanup.policy", "value": policy}]}]).topics[0].error

        for commas in 16_000, 1000, 50, 8:
            assert any(create("delete" + "," * commas) == POLICY_VIOLATION for _ in range(200))
        assert {create("compact,delete") for _ in range(10)} == {0}
        until(lambda: wire.call(FIND_COORDINATOR, 0, key="g").error == 0, what="groups to be served")


def test_a_registration_that_the_network_has_held_up_does_not_replace_the_next(start_broker):
    port = free_port()
    start_broker({"listeners": f"PLAINTEXT://127.0.0.1:{free_port()},CONTROLLER://127.0.0.1:{port}",
                  "controller.listener.names": "CONTROLLER"})
    controller = External(f"127.0.0.1:{port}")
    with controller.connect() as old:
        old.call(API_VERSIONS, 0)
        with controller.connect() as new:
            new.call(REGISTRATION, 3, broker=0)
        old.call(REGISTRATION, 3, broker=77)
        with pytest.raises(Closed):
            old.call(REGISTRATION, 3, broker=0)


def test_a_wrong_epoch_costs_no_metadata_behind_the_snapshot(start_broker):
    broker = start_broker({"metadata.log.max.record.bytes.between.snapshots": 8000})
    metadata = broker.data / "__cluster_metadata-0"
    until(lambda: create_topic(broker) and any(int(each.name[:20]) for each in metadata.glob("*.checkpoint")), 30)
    late = create_topic(broker.restart())
    broker.stop()
    epochs = metadata / "leader-epoch-checkpoint"
    epochs.write_text(epochs.read_text().replace("\n1 ", "\n0 "))
    with pytest.raises(AssertionError, match="Move leader-epoch-checkpoint"):
        broker.start()
    epochs.unlink()
    with broker.start().connect() as wire:
        assert wire.call(CREATE_TOPICS, 5, topics=[{"name": late}]).topics[0].error == 36
