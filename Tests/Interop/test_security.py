"""Who belongs gets in, by every protocol and mechanism of every client; nobody else does."""
import os
import pathlib
import shutil
import socket
import ssl
import subprocess
import time
import urllib.error
import urllib.request

import confluent_kafka
import pytest
from confluent_kafka.admin import AdminClient

import java_client as java
from broker import until
from certificates import Authority, openssl
from clients import LIBRARIES, Message, named
from command_line import CommandLine
from conftest import create_topic
from messages import METADATA
from wire import Connection

PLAIN = "org.apache.kafka.common.security.plain.PlainLoginModule required"
MECHANISMS = ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"]
PROTOCOLS = ["SASL_PLAINTEXT", "SASL_SSL"]


class Door:
    """One listener of a broker, for a client that logs in there."""

    def __init__(self, broker, listener, authority=None, mechanism=None, user="alice", password="alice's secret",
                 certificate=None):
        port = next(row["port"] for row in broker.ready["listeners"] if row["name"] == listener)
        self.address, self.port = f"localhost:{port}", port
        self.protocol, self.mechanism, self.user, self.password = listener, mechanism, user, password
        self.authority, self.certificate = authority, certificate

    def settings(self, client):
        """What a client is configured with, in its own words."""
        tls, sasl = "SSL" in self.protocol, "SASL" in self.protocol
        if client == "confluent-kafka":
            return {"security.protocol": self.protocol,
                    **({"ssl.ca.location": str(self.authority.certificate)} if tls else {}),
                    **({"ssl.certificate.location": str(self.certificate), "ssl.key.location": str(self.certificate)}
                       if self.certificate else {}),
                    **({"sasl.mechanism": self.mechanism, "sasl.username": self.user, "sasl.password": self.password}
                       if sasl else {})}
        if client == "java":
            module = PLAIN if self.mechanism == "PLAIN" else "org.apache.kafka.common.security.scram.ScramLoginModule required"
            return {"security.protocol": self.protocol,
                    **({"ssl.truststore.type": "PEM", "ssl.truststore.location": str(self.authority.certificate)} if tls else {}),
                    **({"sasl.mechanism": self.mechanism,
                        "sasl.jaas.config": f'{module} username="{self.user}" password="{self.password}";'} if sasl else {})}
        found = {"security_protocol": self.protocol}
        if tls:
            context = ssl.create_default_context(cafile=self.authority.certificate)
            if self.certificate:
                context.load_cert_chain(self.certificate)
            found["ssl_context"] = context
        if sasl:
            found |= {"sasl_mechanism": self.mechanism, "sasl_plain_username": self.user,
                      "sasl_plain_password": self.password}
        return found

    def file(self, directory):
        """The same for the broker's own commands."""
        path = directory / "client.properties"
        path.write_text("".join(f"{key}={value}\n" for key, value in self.settings("java").items()))
        return path


@pytest.fixture(scope="module")
def authority():
    found = Authority()
    yield found
    shutil.rmtree(found.directory)


def guarded(start, authority, **overrides):
    """A broker with a listener of each protocol, ACLs, and alice, who may do everything with topics that begin with t."""
    identity = authority.directory / "used.pem"
    shutil.copy(authority.issue("first", "/O=Example/CN=localhost"), identity)
    login = f'{PLAIN} user_alice="alice\'s secret";'
    found = start({
        "listeners": "PLAINTEXT://127.0.0.1:0," + ",".join(f"{name}://127.0.0.1:0" for name in ["SSL", *PROTOCOLS]),
        "inter.broker.listener.name": "PLAINTEXT", "ssl.keystore.location": identity,
        "ssl.truststore.location": authority.certificate, "ssl.client.auth": "requested",
        "sasl.enabled.mechanisms": ",".join(MECHANISMS), "authorizer": "acl", "super.users": "User:ANONYMOUS",
        **{f"listener.name.{name.lower()}.plain.sasl.jaas.config": login for name in PROTOCOLS}, **overrides})
    cli = CommandLine(found.executable, found)
    cli.ask("users", "set", "alice", input=b"alice's secret\n")
    cli.ask("acls", "allow", "alice", "--read", "t*", "--write", "t*", "--group", "*")
    return found


@pytest.fixture(scope="module")
def secure(start_module_broker, authority):
    return guarded(start_module_broker, authority)


@pytest.mark.parametrize("mechanism", MECHANISMS)
@pytest.mark.parametrize("protocol", PROTOCOLS)
@pytest.mark.parametrize("client", LIBRARIES, ids=named)
def test_every_client_gets_in_by_every_mechanism(secure, authority, client, protocol, mechanism):
    name, door = create_topic(secure), Door(secure, protocol, authority, mechanism)
    assert client.produce(door, name, [Message(b"k", b"v")], **door.settings(client.name)) == [0]
    assert client.consume(door, name, 1, **door.settings(client.name))[0].value == b"v"


@pytest.mark.parametrize("mechanism", MECHANISMS)
@pytest.mark.parametrize("protocol", PROTOCOLS)
def test_javas_client_gets_in_by_every_mechanism(secure, authority, protocol, mechanism):
    name, door = create_topic(secure), Door(secure, protocol, authority, mechanism)
    with java.producer(door, **door.settings("java")) as producer:
        assert java.get(producer.send(java.record(name, "v"))).offset() == 0


def test_kcat_gets_in_by_scram_though_its_librdkafka_repeats_its_nonce(secure):
    door = Door(secure, "SASL_PLAINTEXT", mechanism="SCRAM-SHA-256")
    options = [f"-X{key}={value}" for key, value in door.settings("confluent-kafka").items()]
    done = subprocess.run(["kcat", "-L", "-m", "8", "-b", door.address, *options], capture_output=True, text=True)
    assert done.returncode == 0, done.stderr


@pytest.mark.parametrize("client", LIBRARIES, ids=named)
def test_who_shows_a_certificate_is_who_that_is_for(secure, authority, client):
    certificate = authority.issue("bob", "/C=DE/O=Example/OU=Sales/CN=Bob")
    name, door = create_topic(secure), Door(secure, "SSL", authority, certificate=certificate)
    with pytest.raises(Exception):
        client.produce(door, name, [Message(b"k", b"v")], **door.settings(client.name))
    CommandLine(secure.executable, secure).ask(
        "acls", "allow", "User:CN=Bob,OU=Sales,O=Example,C=DE", "--write", name)
    assert client.produce(door, name, [Message(b"k", b"v")], **door.settings(client.name)) == [0]


@pytest.mark.parametrize("mechanism", MECHANISMS)
def test_a_wrong_password_is_told_after_a_while_and_nobody_gets_in(secure, mechanism):
    errors, door = [], Door(secure, "SASL_PLAINTEXT", mechanism=mechanism, password="guess")
    begun = time.monotonic()
    admin = AdminClient({"bootstrap.servers": door.address, "error_cb": errors.append, **door.settings("confluent-kafka")})
    until(lambda: admin.poll(0.1) or errors, what="an error")
    assert errors[0].code() == confluent_kafka.KafkaError._AUTHENTICATION and time.monotonic() - begun >= 0.1
    assert "uthentication failed" in errors[0].str()


def test_a_bug_report_has_no_secrets(secure):
    report = CommandLine(secure.executable, secure).ask("bundle", "--http", f"127.0.0.1:{secure.ready['http']['port']}").decode()
    assert "== broker cluster describe" in report and "\nkafka_server_brokertopicmetrics" in report
    assert "== broker configs describe --broker" in report and "log.dirs" in report
    for secret in ("alice's secret", "PRIVATE KEY", "password="):
        assert secret not in report


def test_the_commands_log_in_with_the_settings_of_kafkas_clients(secure, authority, tmp_path):
    name, door = create_topic(secure), Door(secure, "SASL_SSL", authority, "SCRAM-SHA-512")
    cli = CommandLine(secure.executable, door)
    file = door.file(tmp_path)
    cli.ask("produce", name, "--command-config", file, input=b"hello\n")
    assert cli.ask("consume", name, "--exit", "--command-config", file) == b"hello\n"
    (row,) = cli.rows("topics", "describe", name, "--command-config", file)
    assert row["partitions"] and row["configs"] is None
    assert "--command-config" in cli.fails("topics", "list", "--timeout", "3")
    assert "right" in cli.fails("users", "list", "--command-config", file)


def test_who_may_not_see_the_quorum_is_shown_the_brokers_but_not_that_all_is_in_sync(secure, tmp_path):
    door = Door(secure, "SASL_PLAINTEXT", mechanism="PLAIN")
    cli, command = CommandLine(secure.executable, door), ["cluster", "describe", "--command-config", door.file(tmp_path)]
    assert cli.error(*command, "--until-in-sync")["code"] == "not_permitted"
    (row,) = cli.rows(*command)
    assert row["brokers"] and row["quorum"] is None and row["controller"] is None
    assert b"not shown" in cli.ask(*command)


def test_a_wrong_password_is_told_though_other_brokers_are_down(secure, tmp_path):
    door = Door(secure, "SASL_PLAINTEXT", mechanism="PLAIN", password="wrong")
    door.address += "".join(f",127.0.0.{number}:1" for number in range(1, 40))
    error = CommandLine(secure.executable, door).error("topics", "list", "--command-config", door.file(tmp_path))
    assert error["code"] == "not_permitted"


def test_no_acl_is_made_for_a_host_that_no_client_can_have(secure):
    cli = CommandLine(secure.executable, secure)
    for host in ("localhost", "127.0.0.0/8"):
        assert "IP address" in cli.fails("acls", "deny", "mallory", "--read", "t", "--from", host)
    cli.ask("acls", "deny", "mallory", "--read", "t", "--from", "::1")


def test_a_user_whom_an_acl_is_about_is_named_as_requests_name_it(secure):
    cli = CommandLine(secure.executable, secure)
    cli.ask("acls", "deny", "mallory", "--operation", "create-tokens:user:bob")
    (row,) = cli.rows("acls", "explain", "mallory", "--operation", "create-tokens:user:User:bob")
    assert [found["permission"] for found in row["acls"]] == ["deny"]


def test_an_explanation_says_what_the_authorizer_would(secure):
    cli = CommandLine(secure.executable, secure)
    cli.ask("acls", "deny", "alice", "--write", "t-closed")
    (row,) = cli.rows("acls", "explain", "alice", "--write", "t-closed")
    assert row["allowed"] is False and [found["permission"] for found in row["acls"]] == ["deny"]
    (row,) = cli.rows("acls", "explain", "alice", "--write", "t-open")
    assert row["allowed"] is True and row["acls"][0]["pattern"] == "prefixed"
    (row,) = cli.rows("acls", "explain", "alice", "--write", "other")
    assert row["allowed"] is False and row["acls"] == []
    (row,) = cli.rows("acls", "explain", "ANONYMOUS", "--write", "other")
    assert row["allowed"] is True and "super" in row["reason"]


@pytest.mark.parametrize("tool", ["keytool", "openssl"])
def test_keys_and_authorities_may_be_in_pkcs12(start_broker, authority, tool, tmp_path):
    trusted, own, identity = tmp_path / "trusted.jks", tmp_path / "own.p12", authority.issue("p12", "/CN=localhost")
    openssl("pkcs12", "-export", "-in", identity, "-out", own, "-passout", "pass:secret")
    if tool == "keytool":
        subprocess.run(["keytool", "-importcert", "-noprompt", "-alias", "a", "-file", authority.certificate, "-keystore", trusted,
                        "-storepass", "secret"], check=True, capture_output=True)
        copy = tmp_path / "copy.p12"
        copy.write_bytes(trusted.read_bytes())  # The authority stands before the key, as in Kafka's recipe.
        subprocess.run(["keytool", "-importkeystore", "-srckeystore", own, "-srcstorepass", "secret", "-destkeystore", copy,
                        "-deststorepass", "secret"], check=True, capture_output=True)
        own = copy
    else:
        openssl("pkcs12", "-export", "-nokeys", "-in", authority.certificate, "-out", trusted, "-passout", "pass:secret")
    broker = start_broker({
        "listeners": "SSL://127.0.0.1:0", "inter.broker.listener.name": "SSL", "ssl.client.auth": "required",
        "ssl.keystore.location": own, "ssl.keystore.password": "secret", "ssl.truststore.location": trusted,
        "ssl.truststore.password": "secret"})
    door, client = Door(broker, "SSL", authority, certificate=identity), LIBRARIES[0]
    assert client.produce(door, "t", [Message(b"k", b"v")], **door.settings(client.name)) == [0]
    with pytest.raises(AssertionError, match="ssl.truststore.password"):
        start_broker({"listeners": "SSL://127.0.0.1:0", "inter.broker.listener.name": "SSL", "ssl.keystore.location": identity,
                      "ssl.truststore.location": trusted, "ssl.truststore.password": "guess"})


def test_metrics_are_for_those_who_show_the_token(start_broker, authority):
    broker = start_broker({"http.listener": "https://127.0.0.1:0", "http.token": "let me see",
                           "ssl.keystore.location": authority.issue("http", "/CN=localhost")})
    context = ssl.create_default_context(cafile=authority.certificate)

    def get(path, token=None):
        headers = {"Authorization": f"Bearer {token}"} if token else {}
        address = f"https://127.0.0.1:{broker.ready['http']['port']}{path}"
        try:
            return urllib.request.urlopen(urllib.request.Request(address, headers=headers), context=context).status
        except urllib.error.HTTPError as error:
            return error.code

    assert [get("/livez"), get("/metrics"), get("/readyz?verbose"), get("/metrics", "guess")] == [200, 401, 401, 401]
    assert get("/metrics", "let me see") == 200


@pytest.fixture(scope="module")
def with_tokens(start_module_broker, authority):
    """Also with short names for those who show a certificate on one of the listeners."""
    return guarded(start_module_broker, authority, **{
        "delegation.token.secret.key": "known to the nodes",
        "listener.name.ssl.ssl.principal.mapping.rules": "RULE:^CN=(.*?),.*$/$1/L"})


def test_a_listener_can_name_certificates_by_rules_of_its_own(with_tokens, authority):
    name = create_topic(with_tokens)
    door = Door(with_tokens, "SSL", authority, certificate=authority.issue("carol", "/O=Example/CN=Carol"))
    CommandLine(with_tokens.executable, with_tokens).ask("acls", "allow", "carol", "--write", name)
    client = LIBRARIES[0]
    assert client.produce(door, name, [Message(b"k", b"v")], **door.settings(client.name)) == [0]


def test_a_token_is_made_listed_used_renewed_and_revoked_by_commands(with_tokens, tmp_path):
    name, door = create_topic(with_tokens), Door(with_tokens, "SASL_PLAINTEXT", mechanism="SCRAM-SHA-256")
    cli, own = CommandLine(with_tokens.executable, door), ["--command-config", door.file(tmp_path)]
    job = tmp_path / "job.properties"
    job.write_bytes(cli.ask("tokens", "create", "--lifetime", "1h", *own) + b"security.protocol=SASL_PLAINTEXT\n")
    cli.ask("produce", name, "--command-config", job, input=b"hello\n")
    (token,) = cli.rows("tokens", "list", *own)
    assert token["owner"] == "User:alice" and token["password"] in job.read_text()
    cli.ask("tokens", "renew", token["token"], "--for", "10m", *own)
    (renewed,) = cli.rows("tokens", "list", *own)
    assert renewed["expiry"] < token["expiry"] <= token["end"]
    assert "logged in" in cli.fails("tokens", "create", "--command-config", job)
    cli.ask("tokens", "revoke", token["token"], *own)
    assert cli.rows("tokens", "list", *own) == []
    cli.fails("produce", name, "--timeout", "3", "--command-config", job, input=b"hello\n")


def test_a_token_lets_others_in_on_behalf_of_its_owner(with_tokens):
    broker = with_tokens
    name, door = create_topic(broker), Door(broker, "SASL_PLAINTEXT", mechanism="SCRAM-SHA-512")
    with java.closing(java.kind(f"{java.ADMIN}.Admin").create(java.properties(door, **door.settings("java")))) as admin:
        token = java.get(admin.createDelegationToken().delegationToken())
        (seen,) = java.get(admin.describeDelegationToken().delegationTokens())
        assert seen == token and str(token.tokenInfo().owner()) == "User:alice"
        for mechanism in ["SCRAM-SHA-256", "SCRAM-SHA-512"]:
            holder = Door(broker, "SASL_PLAINTEXT", mechanism=mechanism, user=token.tokenInfo().tokenId(),
                          password=token.hmacAsBase64String())
            settings = holder.settings("java")
            settings["sasl.jaas.config"] = settings["sasl.jaas.config"].replace(";", ' tokenauth="true";')
            with java.producer(holder, **settings) as producer:
                java.get(producer.send(java.record(name, "v")))
            with java.closing(java.kind(f"{java.ADMIN}.Admin").create(java.properties(holder, **settings))) as other:
                with pytest.raises(Exception, match="not allowed"):
                    java.get(other.createDelegationToken().delegationToken())
        options = java.kind(f"{java.ADMIN}.ExpireDelegationTokenOptions")().expiryTimePeriodMs(-1)
        java.get(admin.expireDelegationToken(token.hmac(), options).expiryTimestamp())
        assert len(java.get(admin.describeDelegationToken().delegationTokens())) == 0
    with java.producer(holder, **settings, max_block_ms=3000) as producer, pytest.raises(Exception, match="uthentication"):
        java.get(producer.send(java.record(name, "v")))


def test_a_key_store_that_hangs_is_told_of_and_holds_up_no_stop(start_broker, tmp_path):
    authority = Authority(tmp_path)
    broker = guarded(start_broker, authority)
    (tmp_path / "used.pem").unlink()
    os.mkfifo(tmp_path / "used.pem")
    until(lambda: "still being read" in broker.log(), 40)
    assert broker.stop()[0] == 0


def test_certificates_are_exchanged_without_a_broken_connection(start_broker, authority):
    broker = guarded(start_broker, authority)
    door = Door(broker, "SSL", authority)

    def subject():
        context = ssl.create_default_context(cafile=authority.certificate)
        opened = context.wrap_socket(socket.create_connection(("localhost", door.port)), server_hostname="localhost")
        return opened, dict(pair for row in opened.getpeercert()["subject"] for pair in row)["organizationName"]

    first, name = subject()
    assert name == "Example"
    shutil.copy(authority.issue("old", "/O=Expired/CN=localhost", days=-1), authority.directory / "used.pem")
    until(lambda: "has expired" in broker.log(), 30)
    shutil.copy(authority.issue("weak", "/O=Weak/CN=localhost", rsa_bits=512), authority.directory / "used.pem")
    until(lambda: "fewer than 1024 bits" in broker.log(), 30)
    assert subject()[1] == "Example"
    shutil.copy(authority.issue("second", "/O=Renewed/CN=localhost"), authority.directory / "used.pem")
    until(lambda: subject()[1] == "Renewed", 30, 0.5, "the new certificate")
    # ApiVersions in version 0, over the connection of old.
    first.sendall(bytes.fromhex("0000000a 0012 0000 00000007 ffff"))
    assert first.recv(8)[4:] == bytes.fromhex("00000007")


def test_who_is_removed_is_out_when_the_login_is_over(start_broker, authority):
    broker = guarded(start_broker, authority, **{"connections.max.reauth.ms": "2000"})
    cli, name = CommandLine(broker.executable, broker), create_topic(broker, "t")
    door, errors = Door(broker, "SASL_PLAINTEXT", mechanism="SCRAM-SHA-512"), []
    with java.producer(door, **door.settings("java"), max_block_ms=4000, delivery_timeout_ms=4000, request_timeout_ms=3000,
                       linger_ms=0) as producer:
        # Java logs in anew on the same connection.
        end = time.monotonic() + 5
        while time.monotonic() < end:
            java.get(producer.send(java.record(name, "v")))
            time.sleep(0.05)
        cli.ask("users", "remove", "alice")

        def refused():
            try:
                java.get(producer.send(java.record(name, "v")))
            except Exception as error:  # noqa: BLE001 — Java's, of several kinds
                errors.append(str(error))
            # What was under way when the connection ended only runs out of time.
            return errors and "SaslAuthenticationException" in errors[-1]

        until(refused, 20, 0.1, f"a refusal; {errors}")


def sockets(process):
    return {str(link) for file in pathlib.Path(f"/proc/{process.pid}/fd").iterdir() if "socket" in str(link := file.readlink())}


def test_the_own_producer_goes_on_when_its_login_is_over(start_broker, authority, tmp_path):
    broker = guarded(start_broker, authority, **{"connections.max.reauth.ms": "1000"})
    name, door = create_topic(broker, "t"), Door(broker, "SASL_PLAINTEXT", mechanism="PLAIN")
    command = [broker.executable, "produce", name, "-b", door.address, "--command-config", door.file(tmp_path)]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stderr=subprocess.PIPE) as producer:
        producer.stdin.write(b"before\n")
        producer.stdin.flush()
        until(lambda: CommandLine(broker.executable, broker).ask("consume", name, "--exit"), what="the first record")
        held = sockets(producer)
        time.sleep(2)
        producer.stdin.write(b"after\n")
        producer.stdin.flush()
        until(lambda: b"after" in CommandLine(broker.executable, broker).ask("consume", name, "--exit"), what="the second")
        assert sockets(producer) == held, "a listener that is full would take no other connection"
        _, errors = producer.communicate(timeout=20)
    assert producer.returncode == 0, errors
    assert CommandLine(broker.executable, broker).ask("consume", name, "--exit") == b"before\nafter\n"


def test_a_login_may_be_good_for_as_long_as_can_be_said(start_broker, authority, tmp_path):
    broker = guarded(start_broker, authority, **{"connections.max.reauth.ms": str(2**63 - 1)})
    door = Door(broker, "SASL_PLAINTEXT", mechanism="PLAIN")
    CommandLine(broker.executable, door).ask("topics", "list", "--command-config", door.file(tmp_path))


def test_a_certificate_for_an_address_is_none_for_a_name_that_leads_there(start_broker, authority, tmp_path):
    broker = guarded(start_broker, authority, **{
        "ssl.keystore.location": authority.issue("address", "/CN=stranger", "IP:127.0.0.1")})
    door = Door(broker, "SASL_SSL", authority, "PLAIN")
    assert "another name" in CommandLine(broker.executable, door).fails(
        "topics", "list", "--timeout", "3", "--command-config", door.file(tmp_path))


def test_an_idle_connection_does_not_keep_room_for_its_largest_answer(start_broker, authority):
    broker, kept = guarded(start_broker, authority), []
    context = ssl.create_default_context(cafile=authority.certificate)
    names = [{"name": f"{number}".ljust(30_000, "x")} for number in range(300)]
    for number in range(30):
        kept.append(wire := Connection("127.0.0.1", Door(broker, "SSL").port, 30))
        wire.socket = context.wrap_socket(wire.socket, server_hostname="localhost")
        assert len(wire.call(METADATA, 9, topics=names).topics) == 300
        if number == 9:
            before = broker.rss()
    until(lambda: broker.rss() - before < 100 << 20, 25, what="less than five of each answer's nine megabytes kept")


def test_a_bundle_has_the_doctor_look_where_the_file_says(start_broker, tmp_path):
    broker, file = start_broker({}), tmp_path / "server.properties"
    file.write_text(f"listeners=PLAINTEXT://{broker.address}\nlog.dirs={broker.data}\n")
    report = subprocess.run([broker.executable, "bundle", file], capture_output=True, text=True, timeout=200).stdout
    doctor = report.split("doctor", 1)[1].split("\n== ")[0]
    assert broker.address in doctor and "localhost:9092" not in doctor, "it has the node's login, and anybody may listen there"


def test_a_password_that_is_not_ascii_is_refused_in_words(start_broker, authority, tmp_path):
    own = tmp_path / "own.p12"
    openssl("pkcs12", "-export", "-in", authority.issue("accent", "/CN=localhost"), "-out", own, "-passout", "pass:sécret")
    with pytest.raises(AssertionError, match="must be ASCII"):
        start_broker({"listeners": "SSL://127.0.0.1:0", "inter.broker.listener.name": "SSL", "ssl.keystore.location": own,
                      "ssl.keystore.password": "sécret"})


def test_a_key_store_that_cannot_be_read_does_not_pass_for_an_empty_one(start_broker, tmp_path):
    with pytest.raises(AssertionError, match="cannot be read: Is a directory"):
        start_broker({"listeners": "SSL://127.0.0.1:0", "inter.broker.listener.name": "SSL", "ssl.keystore.location": tmp_path})


def test_the_commands_for_acls_confirm_nothing_that_does_not_hold(secure):
    cli = CommandLine(secure.executable, secure)
    cli.ask("acls", "allow", "nora", "--operation", "create:cluster", "--read", "q")
    cli.ask("acls", "deny", "nora", "--operation", "create:topic:q")
    assert cli.rows("acls", "explain", "nora", "--operation", "create:topic:q")[0]["allowed"]
    assert "one name" in cli.fails("acls", "explain", "nora", "--read", "q*")
    assert "each address" in cli.fails("acls", "deny", "nora", "--read", "q", "--from", "10.0.0.1", "--from", "10.0.0.2")
    assert "no topic" in cli.fails("acls", "deny", "nora", "--read", "*-secret")
    assert "not there" in cli.fails("acls", "remove", "nora", "--read", "q", "--read", "r")
    cli.ask("acls", "remove", "nora", "--all")
