"""What was tried against logins, TLS and ACLs, and must not work again."""
import shutil
import socket
import ssl
import struct
import subprocess
import time

import pytest

from broker import until
from certificates import Authority, openssl
from messages import *  # noqa: F403 — the names of the APIs
from records import Record, batch
from talk import end_offset, fetch, produce
from test_security import PLAIN
from wire import Api, Closed, Connection, framed, request_bytes

HANDSHAKE = Api("SaslHandshake", 17, 99, "mechanism:string", "error:i16 mechanisms:*string")
AUTHENTICATE = Api("SaslAuthenticate", 36, 2, "auth:bytes", "error:i16 message:string? auth:bytes lifetime:i64|1+")
ALL, READ, ALLOW, DENY = 2, 3, 3, 2
TOPIC, GROUP = 2, 3
REFUSED = 29
MARKS = "a" + "\u0301" * 50_000 + "\u0316" * 50_000  # Swift sorts them to compare, in quadratic time.


@pytest.fixture(scope="module")
def authority():
    found = Authority()
    yield found
    shutil.rmtree(found.directory)


@pytest.fixture
def secure(start_broker, authority):
    """Starts a broker whose users are alice, bob and Karl, each with the name as password."""
    def start(**overrides):
        users = "".join(f' user_{user}="{user}"' for user in ("alice", "bob", "Karl"))
        broker = start_broker({
            "listeners": "PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://127.0.0.1:0,SSL://127.0.0.1:0",
            "inter.broker.listener.name": "PLAINTEXT", "sasl.enabled.mechanisms": "PLAIN", "authorizer": "acl",
            "super.users": "User:ANONYMOUS", "ssl.keystore.location": authority.issue("server", "/CN=localhost"),
            "ssl.truststore.location": authority.certificate, "ssl.client.auth": "requested",
            "sasl.jaas.config": f"{PLAIN}{users};", **{key.replace("_", "."): value for key, value in overrides.items()}})
        broker.ports = {row["name"]: row["port"] for row in broker.ready["listeners"]}
        return broker
    return start


def login(broker, user, password=None):
    opened = Connection("127.0.0.1", broker.ports["SASL_PLAINTEXT"], 15.0)
    assert opened.call(HANDSHAKE, 1, mechanism="PLAIN").error == 0
    assert opened.call(AUTHENTICATE, 1, auth=f"\0{user}\0{password or user}".encode()).error == 0
    return opened


def allow(wire, user, kind, name, permission=ALLOW, operation=ALL, host="*"):
    answer = wire.call(CREATE_ACLS, 2, creations=[{
        "type": kind, "name": name, "pattern": 3, "principal": f"User:{user}", "host": host, "operation": operation,
        "permission": permission}])
    assert answer.results[0].error == 0


def create(wire, name):
    assert wire.call(CREATE_TOPICS, 7, topics=[{"name": name, "partitions": 1, "replication": 1}]).topics[0].error == 0


def test_another_spelling_of_a_name_gives_no_other_rights(secure):
    broker, kelvin = secure(), "\u212a"  # Equals K, to Swift.
    with broker.connect() as admin:
        create(admin, "KYC")
        allow(admin, "alice", TOPIC, "*")
        allow(admin, "alice", TOPIC, "KYC", DENY)
        allow(admin, "*", TOPIC, "*")
        allow(admin, "Karl", TOPIC, "*", DENY)
    alice = login(broker, "alice")
    for name in ("KYC", kelvin + "YC"):
        assert produce(alice, name).error == REFUSED and fetch(alice, name).error == REFUSED
    with pytest.raises(Closed):
        login(broker, kelvin + "arl", "Karl").call(API_VERSIONS, 0)


def test_nothing_is_written_behind_a_login_that_is_over_or_a_renewal_that_fails(secure):
    broker = secure(connections_max_reauth_ms="1500")
    with broker.connect() as admin:
        create(admin, "t")
        allow(admin, "alice", TOPIC, "t")

        def request(api, version, **fields):
            return framed(request_bytes(api, version, 9, fields))

        writes = 50 * request(PRODUCE, 9, acks=1, topics=[{"name": "t", "partitions": [{"index": 0, "records": batch()}]}])
        renewal = request(HANDSHAKE, 1, mechanism="PLAIN") + request(AUTHENTICATE, 1, auth=b"\0alice\0wrong")
        for wait, data in ((0, renewal + writes), (2, writes), (2, request(HANDSHAKE, 1, mechanism="PLAIN") + writes)):
            client = login(broker, "alice")
            time.sleep(wait)
            client.write(data)
            client.close()
        time.sleep(1)
        assert end_offset(admin, "t") == 0
        client = login(broker, "alice")
        client.write(writes)
        client.close()
        until(lambda: end_offset(admin, "t") == 50, what="what is sent before a good end")


def test_who_has_no_right_does_not_learn_which_topics_there_are(secure):
    broker = secure()
    with broker.connect() as admin:
        create(admin, "secret")
    bob = login(broker, "bob")
    assert {produce(bob, name).error for name in ("secret", "missing")} == {REFUSED}
    assert {fetch(bob, name).error for name in ("secret", "missing")} == {REFUSED}


def test_nobody_makes_the_broker_deny_others(secure, authority):
    broker = secure()
    with broker.connect() as admin:
        create(admin, "t")
        allow(admin, "bob", TOPIC, "t")
        bob, alice = login(broker, "bob"), login(broker, "alice")
        # Very much to judge.
        alice.write(framed(request_bytes(DESCRIBE_GROUPS, 5, 7, {"groups": ["a"] * 300_000, "operations": True})))
        # Certificates with names that no principal can have.
        context = ssl.create_default_context(cafile=authority.certificate)
        context.load_cert_chain(authority.issue("long", "".join(f"/OU={'x' * 60}{n}" for n in range(9)) + "/CN=mallory"))
        for _ in range(10):
            with context.wrap_socket(socket.create_connection(("localhost", broker.ports["SSL"])),
                                     server_hostname="localhost") as opened:
                opened.sendall(b"\0")
        for _ in range(20):
            assert produce(bob, "t").error == 0 and produce(admin, "t").error == 0
            login(broker, "bob").close()


def test_strangers_fill_neither_the_memory_nor_the_log(secure):
    broker = secure()
    half = struct.pack(">i", 520_000) + b"\0\x24" + b"x" * 500_000
    for _ in range(200):
        with socket.create_connection(("127.0.0.1", broker.ports["SASL_PLAINTEXT"])) as opened:
            opened.sendall(half)
    until(lambda: broker.rss() < 250 << 20, 50, 0.5, "memory that is given back")
    with Connection("127.0.0.1", broker.ports["SASL_PLAINTEXT"], 5) as opened:
        assert opened.call(HANDSHAKE, 1, mechanism="A\n2026 critical \x1b[31m").error == 33
    until(lambda: "A?2026 critical ?" in broker.log(), what="the line")


def test_who_reads_nothing_over_tls_keeps_nobody_from_reading(secure, authority):
    broker = secure()
    with broker.connect() as admin:
        create(admin, "t")
        allow(admin, "ANONYMOUS", TOPIC, "t")
        for n in range(30):
            assert produce(admin, "t", batch([Record(b"%d" % n * 450_000)])).error == 0
    context = ssl.create_default_context(cafile=authority.certificate)

    def reader(buffer=None):
        opened = Connection("127.0.0.1", broker.ports["SSL"], 15)
        if buffer:
            opened.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, buffer)
        opened.socket = context.wrap_socket(opened.socket, server_hostname="localhost")
        return opened

    stuck = [reader(4096) for _ in range(40)]
    for opened in stuck:
        opened.send(FETCH, 11, topics=[{"name": "t", "partitions": [{"index": 0, "offset": 0, "max_bytes": 50 << 20}]}],
                    max_bytes=50 << 20)
    for _ in range(10):
        with reader() as healthy:
            assert len(fetch(healthy, "t", max_bytes=5 << 20, fields={"max_bytes": 5 << 20}).records) > 4 << 20
    assert broker.rss() < 400 << 20


def test_a_user_name_of_endless_marks_is_refused_at_once(secure):
    with Connection("127.0.0.1", secure().ports["SASL_PLAINTEXT"], 3) as opened:
        assert opened.call(HANDSHAKE, 1, mechanism="PLAIN").error == 0
        assert opened.call(AUTHENTICATE, 1, auth=f"\0{MARKS}\0x".encode()).error == 58


@pytest.mark.parametrize("start", [b"a:", b"Upgrade: other\r\nConnection: upgrade\r\n\r\n"])
def test_an_endless_http_request_is_cut_off(secure, start):
    port = secure(http_listener="127.0.0.1:0").ready["http"]["port"]
    with socket.create_connection(("127.0.0.1", port), 15) as opened, pytest.raises(ConnectionError):
        opened.sendall(b"GET / HTTP/1.1\r\n" + start + b" " * (50 << 20))


def certified(broker, authority, subject):
    context = ssl.create_default_context(cafile=authority.certificate)
    context.load_cert_chain(authority.issue("client", subject))
    opened = Connection("127.0.0.1", broker.ports["SSL"], 15)
    opened.socket = context.wrap_socket(opened.socket, server_hostname="localhost")
    return opened


def test_mapping_rules_mean_what_they_mean_in_java(secure, authority):
    broker = secure(super_users="User:ANONYMOUS;User:karl",
                    ssl_principal_mapping_rules=r"RULE:^CN=(?<n>\w+)$/${n}/L,RULE:^CN=[^,]*,OU=admins$/karl/,RULE:.*/guest/")
    with certified(broker, authority, "/CN=Karl") as karl:
        create(karl, "t")
    for subject in ("/CN=\u212aarl", "/OU=admins/OU=guests/CN=x\u0600"):
        with certified(broker, authority, subject) as guest:
            assert produce(guest, "t").error == REFUSED


def test_a_key_store_that_is_the_trust_store_does_not_trust_its_issuer(secure, authority, tmp_path):
    store = tmp_path / "own.p12"
    openssl("pkcs12", "-export", "-in", authority.issue("own", "/CN=localhost"), "-out", store, "-passout", "pass:secret")
    broker = secure(ssl_truststore_location=store, ssl_truststore_password="secret", ssl_client_auth="required")
    with pytest.raises((Closed, OSError)):
        certified(broker, authority, "/CN=admin").call(API_VERSIONS, 0)


def test_names_with_marks_that_have_one_spelling_can_have_rights(secure):
    with secure().connect() as admin:
        for user in ("ग्राहक", "กลุ่ม", "पेड\u093c"):
            allow(admin, user, TOPIC, "t")


def test_a_first_password_is_not_cut_at_a_comma(secure, tmp_path):
    done = subprocess.run([secure().executable, "format", "--data", tmp_path / "new", "--add-scram",
                           "SCRAM-SHA-256=[name=a,password=x,rest]"], capture_output=True, text=True)
    assert done.returncode != 0 and "in quotes" in done.stderr


def test_a_header_name_of_endless_marks_is_refused(secure):
    with secure().connect() as admin:
        create(admin, "t")
        assert produce(admin, "t", batch([Record(headers=[("กลุ่ม".encode() * 100, b"")])])).error == 0
        assert produce(admin, "t", batch([Record(headers=[(MARKS.encode(), b"")])])).error != 0


def test_the_console_is_no_way_around_acls_that_name_hosts(secure):
    broker = secure(http_listener="127.0.0.1:0")

    def status():
        with socket.create_connection(("127.0.0.1", broker.ready["http"]["port"]), 15) as opened:
            opened.sendall(b"GET /console/facts HTTP/1.1\r\nHost: far.example\r\n\r\n")
            return int(opened.recv(100).split()[1])

    assert status() == 200
    with broker.connect() as admin:
        allow(admin, "alice", TOPIC, "*", DENY, host="192.0.2.9")
    until(lambda: status() == 401, 3, what="the refusal")
