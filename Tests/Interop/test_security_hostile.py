"""What was tried against logins, TLS and ACLs, and must not work again."""
import contextlib
import os
import re
import select
import shutil
import socket
import ssl
import struct
import subprocess
import time

import pytest

from broker import free_port, until
from certificates import Authority, openssl
from command_line import CommandLine
from groups import commit, delete, delete_offset
from messages import *  # noqa: F403 — the names of the APIs
from quotas import entity, limited
from records import Record, batch
from talk import end_offset, epoch_end, fetch, place, produce
from test_cluster import PROPERTIES, Node, start_together
from test_security import PLAIN
from wire import Api, Closed, Connection, framed, request_bytes

HANDSHAKE = Api("SaslHandshake", 17, 99, "mechanism:string", "error:i16 mechanisms:*string")
AUTHENTICATE = Api("SaslAuthenticate", 36, 2, "auth:bytes", "error:i16 message:string? auth:bytes lifetime:i64|1+")
ALL, READ, CLUSTER_ACTION, LOOK_AT_CONFIGS, ALLOW, DENY = 2, 3, 9, 10, 3, 2
TOPIC, GROUP, CLUSTER = 2, 3, 4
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


def login(broker, user, password=None, source="127.0.0.1"):
    opened = Connection("127.0.0.1", broker.ports["SASL_PLAINTEXT"], 15.0, source=source)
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


def test_another_spelling_of_a_name_takes_no_user_s_place(secure):
    broker = secure()
    cli = CommandLine(broker.executable, broker)
    cli.ask("users", "set", "Kate", input=b"her own\n")
    assert "composed" in cli.fails("users", "remove", "\u212aate")
    assert "Kate" in str(cli.rows("users", "list"))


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
        waiting = login(broker, "alice")
        waiting.write(request(FETCH, 11, topics=[place("t")], min_bytes=1, max_wait=60_000) + renewal + writes)
        time.sleep(1)
        assert end_offset(admin, "t") == 0
        client = login(broker, "alice")
        client.write(writes)
        client.close()
        until(lambda: end_offset(admin, "t") == 50, what="what is sent before a good end")


def test_a_login_cannot_be_begun_anew_before_it_has_ended(secure):
    with Connection("127.0.0.1", secure().ports["SASL_PLAINTEXT"], 15.0) as opened:
        assert [opened.call(HANDSHAKE, 1, mechanism="PLAIN").error for _ in range(2)] == [0, 34]
        with pytest.raises(Closed):
            opened.call(AUTHENTICATE, 1, auth=b"\0bob\0bob")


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

    before, stuck = broker.status("RssAnon"), [reader(4096) for _ in range(40)]
    for opened in stuck * 6:
        opened.send(FETCH, 11, topics=[{"name": "t", "partitions": [{"index": 0, "offset": 0, "max_bytes": 50 << 20}]}],
                    max_bytes=50 << 20)
    for _ in range(10):
        with reader() as healthy:
            assert len(fetch(healthy, "t", max_bytes=5 << 20, fields={"max_bytes": 5 << 20}).records) == 4 << 20
    assert broker.status("RssAnon") - before < len(stuck) * 700_000


def test_who_steadily_reads_files_over_tls_is_not_given_up_for_what_waits_behind_them(secure, authority):
    broker = secure(queued_max_request_bytes=100_000, socket_send_buffer_bytes=65536)
    sizes = [900_000] * 3 + [600] * 200
    with broker.connect() as admin:
        admin.call(CREATE_TOPICS, 5, topics=[{"name": "t", "partitions": len(sizes), "replication": 1}])
        for index, size in enumerate(sizes):
            until(lambda: produce(admin, "t", batch([Record(bytes(size))]), partition=index).error == 0, what="a record")
    with Connection("127.0.0.1", broker.ports["SSL"], 15) as opened:
        opened.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 65536)
        opened.socket = ssl.create_default_context(cafile=authority.certificate).wrap_socket(opened.socket, server_hostname="localhost")
        opened.send(FETCH, 11, topics=[{"name": "t", "partitions": [{"index": index} for index in range(len(sizes))]}])
        left = struct.unpack(">i", opened.socket.recv(4))[0]
        assert left > sum(sizes)
        while left:
            assert (piece := opened.socket.recv(16384))
            left -= len(piece)
            time.sleep(len(piece) / 500_000)


def test_who_finds_no_room_over_tls_keeps_no_connection_by_withholding_the_farewell(secure, authority):
    broker = secure(listeners="PLAINTEXT://127.0.0.1:0,SASL_SSL://127.0.0.1:0", max_connections=8)
    before = len(os.listdir(f"/proc/{broker.process.pid}/fd"))
    context = ssl.create_default_context(cafile=authority.certificate)
    held = []
    for _ in range(24):
        held.append(opened := Connection("127.0.0.1", broker.ports["SASL_SSL"], 15))
        opened.socket = context.wrap_socket(opened.socket, server_hostname="localhost")
        assert opened.call(HANDSHAKE, 1, mechanism="PLAIN").error == 0
        opened.send(AUTHENTICATE, 1, auth=b"\0bob\0bob")
        select.select([opened.socket], [], [], 15)
    # TLS would wait five seconds.
    until(lambda: len(os.listdir(f"/proc/{broker.process.pid}/fd")) < before + 12, 2, what="their end")


def test_a_user_name_of_endless_marks_is_refused_at_once(secure):
    with Connection("127.0.0.1", secure().ports["SASL_PLAINTEXT"], 3) as opened:
        assert opened.call(HANDSHAKE, 1, mechanism="PLAIN").error == 0
        assert opened.call(AUTHENTICATE, 1, auth=f"\0{MARKS}\0x".encode()).error == 58


@pytest.mark.parametrize("start", [b"a:", b"Upgrade: other\r\nConnection: upgrade\r\n\r\n"])
def test_an_endless_http_request_is_cut_off(secure, start):
    port = secure(http_listener="127.0.0.1:0").ready["http"]["port"]
    with socket.create_connection(("127.0.0.1", port), 15) as opened, pytest.raises(ConnectionError):
        opened.sendall(b"GET / HTTP/1.1\r\n" + start + b" " * (50 << 20))


def certified(broker, authority, subject=None, identity=None):
    context = ssl.create_default_context(cafile=authority.certificate)
    context.load_cert_chain(identity or authority.issue("client", subject))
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


def test_no_mapping_rule_makes_one_user_of_two_that_java_tells_apart(secure, authority):
    broker = secure(super_users="User:ANONYMOUS;User:karl", ssl_principal_mapping_rules="RULE:CN=([^,]+).*?/$1/")
    with certified(broker, authority, "/CN=karl") as karl, certified(broker, authority, "/OU=guests/CN=karl") as guest:
        create(karl, "t")
        assert produce(guest, "t").error == REFUSED
    with pytest.raises(Exception, match="differ from Java's"):
        secure(ssl_principal_mapping_rules=r"RULE:CN=(\w+)\b.*/$1/")


def test_a_rule_that_ignores_case_takes_no_sign_for_a_letter(secure, authority):
    broker = secure(ssl_principal_mapping_rules="RULE:(?i)^CN=karl$/karl/")
    assert certified(broker, authority, "/CN=KARL").call(API_VERSIONS, 0).error == 0
    with pytest.raises((Closed, OSError)):
        certified(broker, authority, "/CN=\u212aarl").call(API_VERSIONS, 0)


def test_a_key_store_that_is_the_trust_store_does_not_trust_its_issuer(secure, authority, tmp_path):
    store = tmp_path / "own.p12"
    openssl("pkcs12", "-export", "-in", authority.issue("own", "/CN=localhost"), "-out", store, "-passout", "pass:secret")
    broker = secure(ssl_truststore_location=store, ssl_truststore_password="secret", ssl_client_auth="required")
    with pytest.raises((Closed, OSError)):
        certified(broker, authority, "/CN=admin").call(API_VERSIONS, 0)
    # Nor does a client.
    port, file = secure().ports["SSL"], tmp_path / "client.properties"
    for trusted in (authority.certificate, store):
        file.write_text(f"security.protocol=SSL\nssl.truststore.location={trusted}\nssl.truststore.password=secret\n")
        done = CommandLine(broker.executable).run("topics", "list", "-b", f"localhost:{port}", "--command-config", file, "--timeout", "3")
        assert (done.returncode == 0) == (trusted != store)


def test_whom_a_key_store_trusts_is_not_sent_as_its_chain(secure, authority, tmp_path):
    store = tmp_path / "own.p12"
    openssl("pkcs12", "-export", "-in", authority.issue("own", "/CN=localhost"), "-out", store, "-passout", "pass:secret")
    openssl("x509", "-in", signed(tmp_path, "Partner", ""), "-out", tmp_path / "partner.crt")
    subprocess.run(["keytool", "-importcert", "-noprompt", "-file", tmp_path / "partner.crt", "-keystore", store,
                    "-storepass", "secret"], check=True, capture_output=True)
    port = secure(ssl_keystore_location=store, ssl_keystore_password="secret").ports["SSL"]
    shown = subprocess.run(["openssl", "s_client", "-connect", f"127.0.0.1:{port}"], input="", capture_output=True, text=True)
    assert re.findall(r" s:CN ?= ?(\w+)", shown.stdout) == ["localhost", "Authority"]


def test_a_follower_is_told_where_epochs_end_by_its_right_on_the_cluster(secure):
    broker = secure()
    with broker.connect() as admin:
        create(admin, "t")
        allow(admin, "alice", CLUSTER, "kafka-cluster", operation=CLUSTER_ACTION)
    assert [epoch_end(login(broker, user), "t", 0, replica_id=2).error for user in ("alice", "bob")] == [0, REFUSED]


def signed(directory, name, extension, by=None, key="ec -pkeyopt ec_paramgen_curve:P-256"):
    """A PEM file with a key and its certificate, which that of another such file has signed, or itself."""
    whole, request, extensions = (directory / f"{name}.{kind}" for kind in ("pem", "csr", "ext"))
    extensions.write_text(extension)
    openssl("req", "-newkey", *key.split(), "-nodes", "-keyout", whole, "-out", request,
            "-subj", f"/CN={name}")
    signer = ("-CA", by, "-CAkey", by, "-CAcreateserial") if by else ("-signkey", whole)
    # Without extensions it is of version 1.
    openssl("x509", "-req", "-in", request, *signer, *(("-extfile", extensions) if extension else ()), "-out", request)
    whole.write_text(whole.read_text() + request.read_text())
    return whole


@pytest.mark.parametrize("key", ["ed25519", "ec -pkeyopt ec_paramgen_curve:P-521"])
def test_a_listener_names_its_authorities_and_takes_the_keys_that_java_takes(secure, authority, tmp_path, key):
    root = signed(tmp_path, "root", "basicConstraints=CA:TRUE")
    broker = secure(ssl_truststore_location=root, ssl_client_auth="required")
    client = signed(tmp_path, "alice", "basicConstraints=CA:FALSE", root, key)
    assert certified(broker, authority, identity=client).call(API_VERSIONS, 0).error == 0
    said = subprocess.run(["openssl", "s_client", "-connect", f"127.0.0.1:{broker.ports['SSL']}", "-cert", client], input="",
                          capture_output=True, text=True).stdout
    assert re.search(r"CA names\nCN ?= ?root", said)


@pytest.mark.parametrize("between", [" ", ""])
def test_the_lines_of_a_certificate_may_be_joined(secure, authority, between):
    broker = secure(ssl_truststore_location="", ssl_client_auth="required",
                    ssl_truststore_certificates=authority.certificate.read_text().replace("\n", between))
    assert certified(broker, authority, "/CN=alice").call(API_VERSIONS, 0).error == 0


def test_a_client_whose_own_certificate_is_trusted_signs_nobody_in(secure, authority, tmp_path):
    root = signed(tmp_path, "root", "basicConstraints=CA:TRUE")
    clients = [signed(tmp_path, "alice", "subjectKeyIdentifier=hash"), signed(tmp_path, "bob", "basicConstraints=CA:FALSE", root),
               signed(tmp_path, "carol", "")]
    (tmp_path / "trusted").write_text("".join(path.read_text() for path in [root, *clients]))
    broker = secure(ssl_truststore_location=tmp_path / "trusted", ssl_client_auth="required")
    for client in clients:
        assert certified(broker, authority, identity=client).call(API_VERSIONS, 0).error == 0
        forged = signed(tmp_path, "admin", "basicConstraints=CA:FALSE", client)
        with pytest.raises((Closed, OSError)):
            certified(broker, authority, identity=forged).call(API_VERSIONS, 0)


@pytest.mark.parametrize("name, forged, refused", [("DNS:localhost", False, False), ("DNS:localhost", True, True),
                                                   ("IP:127.0.0.1", False, True)])
def test_a_server_whose_own_certificate_is_trusted_vouches_for_itself_alone(secure, tmp_path, name, forged, refused):
    trusted = signed(tmp_path, "trusted", f"subjectAltName={name}")
    broker = secure(ssl_keystore_location=signed(tmp_path, "forged", f"subjectAltName={name}", trusted) if forged else trusted)
    (tmp_path / "client").write_text(f"security.protocol=SSL\nssl.truststore.location={trusted}\n")
    done = subprocess.run([broker.executable, "topics", "list", "--timeout", "2", "--command-config", tmp_path / "client",
                           "-b", f"localhost:{broker.ports['SSL']}"], capture_output=True)
    assert bool(done.returncode) == refused, done.stderr


def test_an_authority_with_an_address_vouches_beside_a_single_certificate(secure, tmp_path):
    root = signed(tmp_path, "root", "basicConstraints=CA:TRUE\nsubjectAltName=IP:10.0.0.1")
    broker = secure(ssl_keystore_location=signed(tmp_path, "server", "subjectAltName=DNS:localhost", root))
    (tmp_path / "trusted").write_text(root.read_text() + signed(tmp_path, "single", "subjectKeyIdentifier=hash").read_text())
    (tmp_path / "client").write_text(f"security.protocol=SSL\nssl.truststore.location={tmp_path / 'trusted'}\n")
    subprocess.run([broker.executable, "topics", "list", "--command-config", tmp_path / "client",
                    "-b", f"localhost:{broker.ports['SSL']}"], check=True)


def test_who_has_a_certificate_whose_name_cannot_be_read_is_not_anonymous(secure, authority, tmp_path):
    whole, request = signed(tmp_path, "MARK", "basicConstraints=CA:FALSE"), tmp_path / "request"
    openssl("x509", "-in", whole, "-outform", "der", "-out", request)
    # A structure with nonsense in it, in place of a text.
    request.write_bytes(request.read_bytes().replace(b"\x0c\x04MARK", b"\x30\x04\xff\xff\xff\xff"))
    openssl("x509", "-inform", "der", "-in", request, "-x509toreq", "-signkey", whole, "-out", request)
    openssl("x509", "-req", "-in", request, "-CA", authority.certificate, "-CAkey", authority.key, "-CAcreateserial",
            "-out", request)
    whole.write_text(request.read_text() + whole.read_text().partition("-----BEGIN CERTIFICATE")[0])
    with pytest.raises(Closed):
        certified(secure(ssl_client_auth="required"), authority, identity=whole).call(API_VERSIONS, 0)


def test_a_listeners_own_authorities_do_not_give_way_to_the_file_of_all(secure, tmp_path):
    own = signed(tmp_path, "own", "basicConstraints=CA:TRUE").read_text()
    with pytest.raises(AssertionError, match="Both a file and a text"):
        secure(listener_name_ssl_ssl_truststore_certificates=own)
    secure(listener_name_ssl_ssl_truststore_certificates=own, listener_name_ssl_ssl_truststore_location="")


@pytest.mark.parametrize("settings, words", [
    ({"listeners": "SASL-SSL://127.0.0.1:0", "sasl.enabled.mechanisms": "PLAIN"}, "has no entry"),
    ({"listeners": "CLIENTS://127.0.0.1:0", "listener.name.clients.ssl.client.auth": "required"}, "has no entry"),
    ({"security.inter.broker.protocol": "SSL"}, "not among listeners"),
    ({"security.inter.broker.protocol": "SSL", "inter.broker.listener.name": "PLAINTEXT"}, "names a listener that is not"),
    ({"listener.security.protocol.map": "PLAINTEXT :SSL"}, "each listener once"),
    ({"listener.security.protocol.map": "CONTROLLER:SSL;PLAINTEXT:SSL"}, "each listener once"),
    ({"listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,PLAINTEXT:SSL"}, "each listener once"),
    ({"principal.builder.class": "com.example.Groups"}, "names a Java class"),
    ({"create.topic.policy.class.name": "com.example.Names"}, "names a Java class"),
    ({"inter.broker.listener.name": "SSL"}, "not among listeners")])
def test_what_was_meant_to_be_secured_does_not_start_open(start_broker, settings, words):
    with pytest.raises(AssertionError, match=words):
        start_broker(settings)


def test_the_log_says_that_super_users_mean_nothing_without_an_authorizer(start_broker):
    assert "everybody may do everything" in start_broker({"super.users": "User:admin"}).log()


def test_controllers_are_described_to_administrators_alone(secure):
    port = free_port()
    broker = secure(listeners=f"PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:{port}", super_users="User:ANONYMOUS;User:alice",
                    listener_security_protocol_map="CONTROLLER:SASL_PLAINTEXT", sasl_mechanism_controller_protocol="PLAIN")
    broker.ports["SASL_PLAINTEXT"] = port
    for user, error in [("alice", 0), ("bob", 31)]:
        with login(broker, user) as opened:
            assert opened.call(DESCRIBE_CLUSTER, 1, endpoint_type=2).error == error


def test_who_may_not_read_records_does_not_hear_what_policies_say_of_them(secure):
    plan = Api("PlanCleanup", 1000, 0, "topic:string partition:i32 configs:[name:string value:string]",
               """throttle:i32 error:i16 message:string? policies:[name:string segments:i32 records:i64 bytes:i64 oldest:i64
                  newest:i64 samples:[offset:i64 reason:string?] unjudged:i64]""")
    broker = secure(log_cleaner_enable="false", log_cleanup_policy="compact", log_segment_bytes=1 << 20)
    with broker.connect() as admin, login(broker, "bob") as bob:
        create(admin, "t")
        allow(admin, "bob", TOPIC, "t", operation=LOOK_AT_CONFIGS)
        for _ in range(4):
            assert produce(admin, "t", batch([Record(bytes(600_000), key=b"k")])).error == 0
        assert "same key" in until(lambda: admin.call(plan, 0, topic="t").policies[0].samples, what="a plan")[0].reason
        assert bob.call(plan, 0, topic="t").error == REFUSED
        allow(admin, "bob", TOPIC, "t", operation=8)  # Describe
        assert {sample.reason for sample in bob.call(plan, 0, topic="t").policies[0].samples} == {None}


def test_an_intermediate_authority_lets_in_its_own_and_not_those_of_its_root(secure, authority, tmp_path):
    root = signed(tmp_path, "root", "basicConstraints=CA:TRUE")
    middle = signed(tmp_path, "middle", "basicConstraints=CA:TRUE", root)
    own, other = (signed(tmp_path, name, "basicConstraints=CA:FALSE", by) for name, by in (("own", middle), ("other", root)))
    broker = secure(ssl_truststore_location=middle, ssl_client_auth="required")
    assert certified(broker, authority, identity=own).call(API_VERSIONS, 0).error == 0
    with pytest.raises((Closed, OSError)):
        certified(broker, authority, identity=other).call(API_VERSIONS, 0)


def test_names_with_marks_that_have_one_spelling_can_have_rights(secure):
    with secure().connect() as admin:
        for user in ("ग्राहक", "กลุ่ม", "पेड\u093c"):
            allow(admin, user, TOPIC, "t")


@pytest.mark.parametrize("user, advice", [("name=a,password=x,rest", "in quotes"), ("name=e\u0301,password=x", "composed"),
                                          ("name=a,password=", "empty"), ("name=a,salt=AAAA,saltedpassword=", "empty"),
                                          ("name=a,salt=AAAA,saltedpassword=null", "as long")],
                         ids=["cut at a comma", "spelled in two ways", "empty", "empty and salted", "short"])
def test_no_first_user_is_made_of_what_may_be_a_mistake(executable, tmp_path, user, advice):
    done = subprocess.run([executable, "format", "--data", tmp_path / "new", "--add-scram", f"SCRAM-SHA-256=[{user}]"],
                          capture_output=True, text=True)
    assert done.returncode != 0 and advice in done.stderr


def test_a_header_name_of_endless_marks_is_refused(secure):
    with secure().connect() as admin:
        create(admin, "t")
        assert produce(admin, "t", batch([Record(headers=[("กลุ่ม".encode() * 17, b"")])])).error == 0
        assert produce(admin, "t", batch([Record(headers=[(MARKS.encode(), b"")])])).error != 0


@contextlib.contextmanager
def console(port, node=1):
    """A page from elsewhere; gives a function that tells whether a request of it is answered."""
    request = framed(request_bytes(API_VERSIONS, 0, 1, {}))

    def answers():
        with contextlib.suppress(ConnectionError):
            page.sendall(bytes([0x82, 0x80 | len(request), 0, 0, 0, 0]) + request)
            return page.recv(10_000)[:1] == b"\x82"

    with socket.create_connection(("127.0.0.1", port), 15) as page:
        page.sendall(b"GET /console/kafka?node=%d HTTP/1.1\r\nHost: far.example\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
                     b"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: x\r\n\r\n" % node)
        with contextlib.suppress(ConnectionError):
            page.recv(1000)
        yield answers


def test_the_console_is_no_way_around_what_goes_by_addresses(secure):
    broker = secure(http_listener="127.0.0.1:0")

    def status():
        with socket.create_connection(("127.0.0.1", broker.ready["http"]["port"]), 15) as opened:
            opened.sendall(b"GET /console/facts HTTP/1.1\r\nHost: far.example\r\n\r\n")
            return int(opened.recv(100).split()[1])

    with limited(broker, entity(ip=None), connection_creation_rate=1000):
        until(lambda: status() == 401, 3, what="the refusal")
    until(lambda: status() == 200, 3, what="the way in")
    with broker.connect() as admin, console(broker.ready["http"]["port"]) as answers:
        assert answers()
        allow(admin, "alice", TOPIC, "*", DENY, host="192.0.2.9")
        until(lambda: status() == 401, 3, what="the refusal")
        assert not answers()
    # What another authorizer goes by is not known.
    broker = secure(http_listener="127.0.0.1:0", authorizer="deny-all")
    assert status() == 401


def test_the_console_of_a_node_with_logins_does_not_lead_to_one_without(executable):
    controller, door = f"127.0.0.1:{free_port()}", free_port()
    both = PROPERTIES.replace("{voters}", f"1@{controller}").replace("\nlisteners=", "\nlisteners=CLIENTS://{host}:0,")
    protocols = "listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,CLIENTS:"
    guarded = f"{both}{protocols}SASL_PLAINTEXT\nsasl.enabled.mechanisms=PLAIN\nhttp.listener=0.0.0.0:{door}\n"
    unguarded = both.replace("broker,controller", "broker").replace(",CONTROLLER://{controller}", "") + f"{protocols}PLAINTEXT\n"
    nodes = [Node(executable, node, {node: controller}, template=template) for node, template in ((1, guarded), (2, unguarded))]

    def answers(node):
        with console(door, node) as ask:
            return ask()

    try:
        start_together(nodes)
        assert answers(1) and not answers(2)
    finally:
        for node in nodes:
            node.discard()


def test_who_may_change_nothing_does_not_fill_the_log(secure):
    broker = secure()
    with broker.connect() as admin:
        allow(admin, "alice", TOPIC, "*", operation=READ)
    alice, renew = login(broker, "alice"), Api("RenewDelegationToken", 39, 2, "hmac:bytes period:i64", "error:i16 end:i64 throttle:i32")
    assert alice.call(DELETE_TOPICS, 5, names=[f"t{n}" for n in range(2000)]).topics[0].error != 0
    assert all(alice.call(renew, 1, hmac=b"x").error != 0 for _ in range(50))
    assert "decided" not in broker.log()


def test_the_log_says_who_made_a_topic_by_asking_for_it_and_who_deleted_a_group(secure):
    broker = secure()
    with broker.connect() as admin:
        admin.call(METADATA, 1, topics=[{"name": "t"}])
        assert admin.call(FIND_COORDINATOR, 3, key="g").error == 0 and commit(admin, "g", "t", 1) == 0
        delete_offset(admin, "g", "t")
        assert delete(admin, "g") == 0
    for api, what in (("Metadata", "topic t"), ("OffsetDelete", "group g"), ("DeleteGroups", "group g")):
        until(lambda: re.search(f"audit={api} .*what={what} ", broker.log(50)), what=f"the line of {api}")


def test_the_log_says_who_deleted_records_without_waiting_for_followers(executable):
    controller = f"127.0.0.1:{free_port()}"
    both = PROPERTIES.replace("{voters}", f"1@{controller}") + "authorizer=acl\nsuper.users=User:ANONYMOUS\n"
    only = both.replace("broker,controller", "broker").replace(",CONTROLLER://{controller}", "")
    nodes = [Node(executable, node, {node: controller}, template=template) for node, template in ((1, both), (2, only))]
    try:
        start_together(nodes)
        with nodes[0].connect() as admin:
            admin.call(CREATE_TOPICS, 7, topics=[
                {"name": "t", "partitions": -1, "replication": -1, "assignments": [{"index": 0, "brokers": [1, 2]}]}])
            until(lambda: produce(admin, "t", acks=-1).error == 0, what="a record")
            admin.call(DELETE_RECORDS, 2, topics=[{"name": "t", "partitions": [{"index": 0, "offset": -1}]}], timeout=0)
        until(lambda: re.search("audit=DeleteRecords .*what=topic t ", nodes[0].log()), what="the line")
    finally:
        for node in nodes:
            node.discard()


def test_the_log_says_what_was_denied(secure):
    broker = secure()
    assert produce(login(broker, "alice"), "orders").error == REFUSED
    until(lambda: "principal=User:alice what=write on topic orders" in broker.log(), what="the line")


def test_a_foreign_page_whose_name_leads_here_sees_no_metrics(secure):
    port = secure(http_listener="127.0.0.1:0").ready["http"]["port"]

    def status(path, host):
        with socket.create_connection(("127.0.0.1", port), 15) as opened:
            opened.sendall(f"GET {path} HTTP/1.1\r\nHost: {host}:{port}\r\n\r\n".encode())
            return int(opened.recv(100).split()[1])

    assert [status("/metrics", host) for host in ("localhost", "127.0.0.1", "[::1]", "127.0.0.1.example")] == [200, 200, 200, 401]
    assert status("/livez", "far.example") == 200


def test_a_slip_in_the_protocol_of_the_controllers_does_not_make_it_plaintext(executable):
    template = PROPERTIES.replace("broker,controller", "broker").replace(",CONTROLLER://{controller}", "")
    template += "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_TLS\n"
    node = Node(executable, 2, {2: ""}, template=template.replace("{voters}", f"1@127.0.0.1:{free_port()}"))
    try:
        with pytest.raises(AssertionError, match="gives CONTROLLER the protocol SASL_TLS"):
            node.start()
    finally:
        node.discard()


def test_large_logins_that_wait_for_their_refusal_have_bounded_room(secure):
    broker = secure(connection_failed_authentication_delay_ms=60_000)
    with contextlib.ExitStack() as stack:
        for _ in range(100):
            stranger = stack.enter_context(Connection("127.0.0.1", broker.ports["SASL_PLAINTEXT"], 15.0))
            stranger.call(HANDSHAKE, 1, mechanism="PLAIN")
            stranger.send(AUTHENTICATE, 1, auth=bytes(500_000))
        with pytest.raises(Closed):
            stranger.frame()
        login(broker, "alice").close()


def test_large_logins_count_with_the_length_that_they_announce(secure):
    broker = secure()
    beginning = framed(request_bytes(AUTHENTICATE, 1, 1, {"auth": bytes(500_000)}))[:100]
    with contextlib.ExitStack() as stack:
        strangers = [stack.enter_context(Connection("127.0.0.1", broker.ports["SASL_PLAINTEXT"], 15.0)) for _ in range(200)]
        for stranger in strangers:
            stranger.call(HANDSHAKE, 1, mechanism="PLAIN")
            stranger.write(beginning)
        login(broker, "alice").close()
        assert select.select([stranger.socket for stranger in strangers], [], [], 15)[0], "none was given up"


def test_a_refused_batch_is_not_overtaken_across_a_renewed_login(secure):
    alice = login(secure(super_users="User:ANONYMOUS;User:alice", connections_max_reauth_ms=600_000), "alice")
    assert produce(alice, "t", batch(producer_id=1, epoch=0, sequence=0)).error
    create(alice, "t")
    assert alice.call(HANDSHAKE, 1, mechanism="PLAIN").error == alice.call(AUTHENTICATE, 1, auth=b"\0alice\0alice").error == 0
    assert produce(alice, "t", batch(producer_id=1, epoch=0, sequence=1)).error


def test_many_acls_are_deleted_at_once_unless_each_filter_has_to_look_at_all(secure):
    acls = [{"type": TOPIC, "name": f"t{number}", "pattern": 3, "principal": f"User:u{number % 3}", "host": "*",
             "operation": READ, "permission": ALLOW} for number in range(3000)]
    with secure().connect(60) as wire:
        wire.call(CREATE_ACLS, 2, creations=acls)
        wide = [{**acl, "pattern": 2, "principal": None} for acl in acls]
        assert {result.error for result in wire.call(DELETE_ACLS, 2, filters=wide).results} == {44}
        results = wire.call(DELETE_ACLS, 2, filters=wide[:10] + acls[10:]).results
    assert [[found.name for found in result.acls] for result in results] == [[acl["name"]] for acl in acls]


def test_a_broker_that_has_lost_its_authorizer_says_so(secure):
    broker = secure()
    with broker.connect() as wire:
        allow(wire, "alice", TOPIC, "t")
    del broker.overrides["authorizer"]
    broker.restart()
    until(lambda: "this node allows everything" in broker.log(), what="a warning")


def test_a_user_who_holds_all_connections_from_many_addresses_makes_room_for_another(secure):
    broker = secure(max_connections=20)
    with contextlib.ExitStack() as held:
        with pytest.raises((Closed, ConnectionError)):
            for host in range(2, 30):
                held.enter_context(login(broker, "bob", source=f"127.0.0.{host}"))
        for _ in range(5):
            assert held.enter_context(login(broker, "alice")).call(METADATA, 9, topics=[]).brokers


def test_beside_such_a_user_a_few_dozen_hosts_do_not_push_out_who_is_logging_in(secure):
    broker = secure(max_connections=200)
    with contextlib.ExitStack() as held:
        for _ in range(200):
            held.enter_context(login(broker, "bob"))
        wires = []
        for host in range(2, 42):
            wires.append(held.enter_context(Connection("127.0.0.1", broker.ports["SASL_PLAINTEXT"], 15.0, source=f"127.0.0.{host}")))
            wires[-1].call(API_VERSIONS, 1)
        assert wires[0].call(API_VERSIONS, 1).error == 0


def test_hundreds_of_connections_with_half_a_request_keep_to_the_budget(secure):
    broker = secure(queued_max_request_bytes=16 << 20)
    before = broker.rss()
    with contextlib.ExitStack() as held:
        wires = [held.enter_context(broker.connect()) for _ in range(400)]
        # Buffers grow with what a connection has sent.
        large = batch([Record(bytes(900_000))])
        for wire in wires:
            assert produce(wire, "none", large).error
            wire.socket.setblocking(False)
        for wire in wires:
            wire.socket.send(framed(bytes(1_000_000))[:900_000])
        with broker.connect() as wire:
            assert all(wire.call(API_VERSIONS, 1).error == 0 for _ in range(500))
        assert broker.peak_rss() - before < (16 << 20) * 2 + 400 * 200_000
