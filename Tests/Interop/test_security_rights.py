"""Rights hold however and whenever a request comes, and what may not be seen does not show in other answers."""
import contextlib
import signal
import socket
import struct
import uuid

from broker import until
from messages import CREATE_PARTITIONS, FIND_COORDINATOR, INIT_PRODUCER_ID, PRODUCE
from records import batch
from talk import end_offset, fetch, produce
from test_security_hostile import DENY, REFUSED, TOPIC, allow, authority, create, login, secure  # noqa: F401 — fixtures
from wire import Api, Closed

LIST_TRANSACTIONS = Api(
    "ListTransactions", 66, 0, "states:*string producers:*i64 duration:i64=-1 pattern:string?",
    "throttle:i32 error:i16 unknown:*string transactions:[id:string producer:i64 state:string]")


def test_a_host_that_is_denied_writes_nothing_by_resetting_its_connection_before_that_is_accepted(secure):
    broker = secure(super_users="User:alice")
    admin = login(broker, "alice")
    create(admin, "t")
    allow(admin, "ANONYMOUS", TOPIC, "t")
    allow(admin, "ANONYMOUS", TOPIC, "t", DENY, host="127.0.0.1")
    broker.freeze()
    try:
        for _ in range(20):
            with broker.connect() as wire:
                wire.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
                wire.send(PRODUCE, 9, acks=0, topics=[{"name": "t", "partitions": [{"index": 0, "records": batch()}]}])
    finally:
        broker.process.send_signal(signal.SIGCONT)
    # These are accepted behind them.
    for _ in range(20):
        with broker.connect() as wire:
            assert produce(wire, "t").error == REFUSED
    assert end_offset(admin, "t") == 0


def test_what_a_pattern_costs_tells_nothing_of_transactional_ids_that_may_not_be_seen(secure):
    broker = secure(transaction_state_log_num_partitions=1)
    name = "payroll-" + "".join(uuid.uuid5(uuid.NAMESPACE_DNS, str(number)).hex for number in range(500))
    with broker.connect() as admin:
        admin.call(FIND_COORDINATOR, 3, key=name, type=1)
        until(lambda: admin.call(INIT_PRODUCER_ID, 4, transactional_id=name).error == 0, what="the id")
        costly = "pay(" + "|".join(f".*{digit}.{{80}}" for digit in "0123456789abcdef") + "|(.*){150})!"
        assert admin.call(LIST_TRANSACTIONS, 2, pattern=costly).error != 0
    assert login(broker, "bob").call(LIST_TRANSACTIONS, 2, pattern=costly).error == 0


def test_the_most_partitions_of_a_request_tell_nothing_of_topics_that_may_not_be_seen(secure):
    broker = secure()
    with broker.connect() as admin:
        create(admin, "own")
        create(admin, "secret")
        allow(admin, "bob", TOPIC, "own")
    bob = login(broker, "bob")
    for name in ("secret", "missing"):
        topics = [{"name": "own", "count": 2}, {"name": name, "count": 10_000}]
        assert [row.error for row in bob.call(CREATE_PARTITIONS, 3, topics=topics, validate_only=True).results] == [0, REFUSED]


def test_a_fetch_waits_no_longer_than_its_login_is_good(secure):
    broker = secure(connections_max_reauth_ms="500")
    with broker.connect() as admin:
        create(admin, "t")
        allow(admin, "alice", TOPIC, "t")
    # On a slow machine the login is over before the request comes.
    with contextlib.suppress(Closed):
        assert not fetch(login(broker, "alice"), "t", max_wait=3_600_000).records
