"""Tokens of an identity provider: the right ones let in, and nothing else does."""
import hmac
import http.server
import json
import pathlib
import shutil
import ssl
import subprocess
import tempfile
import threading
import time

import aiokafka
import pytest
from confluent_kafka.admin import AdminClient
from kafka.net.sasl.oauth import AbstractTokenProvider

from broker import until
from certificates import Authority, Issuer, encode, openssl
from clients import LIBRARIES, Message
from conftest import create_topic
from test_security import Door
from test_security_hostile import AUTHENTICATE, HANDSHAKE
from wire import Connection


@pytest.fixture(scope="module")
def issuer():
    directory = pathlib.Path(tempfile.mkdtemp(prefix="issuer-"))
    found = Issuer(directory)

    class Quiet(http.server.SimpleHTTPRequestHandler):
        def __init__(self, *arguments):
            super().__init__(*arguments, directory=directory)

        def do_GET(self):
            if "*/*" not in self.headers["Accept"]:  # some have their keys only as application/jwk-set+json
                return self.send_error(406)
            if not self.path.startswith("/moved?"):
                return super().do_GET()
            self.send_response(301)
            self.send_header("Location", self.path.partition("?")[2])
            self.end_headers()

        def log_message(self, *_):
            pass

    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Quiet)
    found.handler = Quiet
    found.authority, tls = Authority(directory), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(found.authority.issue("provider", "/CN=localhost"))
    server.socket = tls.wrap_socket(server.socket, server_side=True)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    found.url = f"https://127.0.0.1:{server.server_port}/keys.json"
    yield found
    server.shutdown()
    shutil.rmtree(directory)


@pytest.fixture(scope="module")
def secure(start_module_broker, issuer):
    return start_module_broker({
        "listeners": "PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://127.0.0.1:0", "inter.broker.listener.name": "PLAINTEXT",
        "sasl.enabled.mechanisms": "OAUTHBEARER", "sasl.oauthbearer.jwks.endpoint.url": issuer.url,
        "sasl.oauthbearer.jwks.endpoint.ca.location": str(issuer.authority.certificate),
        "sasl.oauthbearer.expected.issuer": issuer.name, "sasl.oauthbearer.expected.audience": "broker,other",
        "authorizer": "acl", "super.users": "User:ANONYMOUS;User:alice"})


def settings(name, token):
    """What a client is configured with to show this token."""
    if name == "confluent-kafka":
        return {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "OAUTHBEARER",
                "oauth_cb": lambda _: (token, time.time() + 3000)}
    if name == "kafka-python":
        class Provider(AbstractTokenProvider):
            def token(self):
                return token
    else:
        class Provider(aiokafka.abc.AbstractTokenProvider):
            async def token(self):
                return token
    return {"security_protocol": "SASL_PLAINTEXT", "sasl_mechanism": "OAUTHBEARER", "sasl_oauth_token_provider": Provider()}


@pytest.mark.parametrize("client", LIBRARIES, ids=lambda client: client.name)
def test_who_has_a_token_is_let_in_as_its_subject(secure, issuer, client):
    name, door = create_topic(secure), Door(secure, "SASL_PLAINTEXT")
    assert client.produce(door, name, [Message(b"k", b"v")], **settings(client.name, issuer.token("alice"))) == [0]


@pytest.mark.parametrize("header, is_in", [("n,,", True), ("n,a=bob,", True), ("n,a=alice,", False), ("n,a=,", False)])
def test_a_client_may_name_the_user_of_its_token_and_no_other(secure, issuer, header, is_in):
    with Connection("127.0.0.1", Door(secure, "SASL_PLAINTEXT").port, 15) as opened:
        assert opened.call(HANDSHAKE, 1, mechanism="OAUTHBEARER").error == 0
        answer = opened.call(AUTHENTICATE, 1, auth=f"{header}\x01auth=Bearer {issuer.token('bob')}\x01\x01".encode())
        assert (answer.error == 0 and not answer.auth) == is_in


def test_a_token_is_judged_when_it_is_shown(secure, issuer):
    with Connection("127.0.0.1", Door(secure, "SASL_PLAINTEXT").port, 15) as opened:
        assert opened.call(HANDSHAKE, 1, mechanism="OAUTHBEARER").error == 0
        later = int(time.time()) + 2
        until(lambda: time.time() > later + 0.5)
        token = issuer.token("bob", nbf=later + 30)  # clocks may differ by so much
        answer = opened.call(AUTHENTICATE, 1, auth=f"n,,\x01auth=Bearer {token}\x01\x01".encode())
        assert answer.error == 0 and not answer.auth


def wrong(issuer):
    other = issuer.key.with_name("other.key")
    openssl("genrsa", "-out", other, 2048)
    now, good = int(time.time()), issuer.token("alice")
    head, body, _ = good.split(".")
    secret = issuer.token("alice", {"alg": "HS256", "kid": "one"}).rsplit(".", 1)[0]
    public = subprocess.run(["openssl", "rsa", "-in", issuer.key, "-pubout"], check=True, capture_output=True).stdout
    return {
        "signed by nobody": f"{issuer.token('alice', {'alg': 'none'}).rsplit('.', 1)[0]}.",
        "signed by somebody else": issuer.token("alice", key=other),
        "of an unknown key": issuer.token("alice", {"alg": "RS256", "kid": "../../keys"}, key=other),
        "with the public key as a secret": f"{secret}.{encode(hmac.digest(public, secret.encode(), 'sha256'))}",
        "altered": f"{head}.{issuer.token('mallory').split('.')[1]}.{good.split('.')[2]}",
        "without a signature": f"{head}.{body}",
        "of another issuer": issuer.token("alice", iss="https://example.com/"),
        "for somebody else": issuer.token("alice", aud="shop"),
        "for nobody": issuer.token("alice", aud=None),
        "expired": issuer.token("alice", exp=now - 60),
        "with a header of many items": issuer.token("alice", {"alg": "RS256", "kid": "one", "x": [[]] * 100}),
        "for readers who know more": issuer.token("alice", {"alg": "RS256", "kid": "one", "crit": ["x"], "x": 1}),
        "signed in another way than it says": issuer.token("alice", {"alg": "RS512", "kid": "one"}),
        "without a beginning": issuer.token("alice", iat=None),
        "without an end": issuer.token("alice", exp=None),
        "of the future": issuer.token("alice", nbf=now + 600),
        "of the future, in words": issuer.token("alice", nbf=str(now + 600)),
        "without a user": issuer.token("alice", sub=None),
        "nonsense": "x",
        "with a number too large in its header": issuer.token("alice", {"alg": "RS512", "kid": "one", "x": 1e19}),
    }


def test_no_other_token_lets_anybody_in(secure, issuer):
    door = Door(secure, "SASL_PLAINTEXT")
    for what, token in wrong(issuer).items():
        errors = []
        admin = AdminClient({"bootstrap.servers": door.address, "error_cb": errors.append,
                             **settings("confluent-kafka", token)})
        # An unknown key is refused for good only when the provider has been asked for it.
        until(lambda: admin.poll(0.05) >= 0 and any("uthentication" in e.str() or "nvalid_token" in e.str() for e in errors), 30,
              what=f"the refusal of a token {what}")
    # None of them has changed what the keys are good for.
    name = create_topic(secure)
    assert LIBRARIES[0].produce(door, name, [Message(b"k", b"v")], **settings("confluent-kafka", issuer.token("alice"))) == [0]


def test_a_new_key_of_the_provider_is_good_at_once(secure, issuer):
    old, keys = issuer.keys.read_text(), json.loads(issuer.keys.read_text())["keys"]
    directory = pathlib.Path(tempfile.mkdtemp(dir=issuer.key.parent))
    other = Issuer(directory)
    # As sloppy as some providers are.
    new = {**json.loads(other.keys.read_text())["keys"][1], "kid": "two", "alg": "RSA", "crv": ""}
    issuer.keys.write_text(json.dumps({"keys": [*keys, new]}))
    name, door = create_topic(secure), Door(secure, "SASL_PLAINTEXT")
    # A search for an unknown key may just have been made.
    token, client = other.token("alice", {"alg": "RS256", "kid": "two"}), LIBRARIES[0]

    def is_in():
        try:
            return client.produce(door, name, [Message(b"k", b"v")], **settings(client.name, token)) == [0]
        except Exception:  # noqa: BLE001 — the client's own
            return False

    until(is_in, 30, 0.5, "the new key")
    issuer.keys.write_text(old)


def test_keys_are_read_from_a_file_too(start_broker, issuer):
    broker = start_broker({
        "listeners": "SASL_PLAINTEXT://127.0.0.1:0", "sasl.enabled.mechanisms": "OAUTHBEARER",
        "sasl.mechanism.inter.broker.protocol": "PLAIN", "sasl.mechanism.controller.protocol": "PLAIN",
        "listener.name.sasl_plaintext.plain.sasl.jaas.config": 'PlainLoginModule required username="a" password="b";',
        "sasl.oauthbearer.jwks.endpoint.url": f"file://{issuer.keys}", "sasl.oauthbearer.expected.issuer": issuer.name,
        "sasl.oauthbearer.expected.audience": "broker"})
    admin = AdminClient({"bootstrap.servers": broker.address, **settings("confluent-kafka", issuer.token("alice"))})
    assert until(lambda: admin.poll(0.05) or admin.list_topics(timeout=5), what="an answer").brokers


def test_without_an_issuer_the_broker_does_not_start(start_broker, issuer):
    with pytest.raises(AssertionError, match="expected.issuer"):
        start_broker({"listeners": "SASL_PLAINTEXT://127.0.0.1:0", "sasl.enabled.mechanisms": "OAUTHBEARER",
                      "sasl.mechanism.inter.broker.protocol": "PLAIN",
                      "sasl.oauthbearer.jwks.endpoint.url": f"file://{issuer.keys}"})


def test_keys_are_not_taken_from_who_has_only_a_certificate_for_its_address(start_broker, issuer):
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), issuer.handler)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(issuer.authority.issue("stranger", "/CN=stranger", "IP:127.0.0.1"))
    server.socket = tls.wrap_socket(server.socket, server_side=True)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    try:
        broker = start_broker({
            "listeners": "PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://127.0.0.1:0", "inter.broker.listener.name": "PLAINTEXT",
            "sasl.enabled.mechanisms": "OAUTHBEARER",
            "sasl.oauthbearer.jwks.endpoint.url": f"https://localhost:{server.server_port}/keys.json",
            "sasl.oauthbearer.jwks.endpoint.ca.location": str(issuer.authority.certificate),
            "sasl.oauthbearer.expected.issuer": issuer.name, "sasl.oauthbearer.expected.audience": "broker"})
        errors, door = [], Door(broker, "SASL_PLAINTEXT")
        admin = AdminClient({"bootstrap.servers": door.address, "error_cb": errors.append,
                             **settings("confluent-kafka", issuer.token("alice"))})
        until(lambda: admin.poll(0.05) >= 0 and "not there yet" in broker.log(100), 5, what="a refusal")
        admin.poll(0.5)
        assert not any("Authentication failed" in error.str() for error in errors), "Java's clients would not try again"
        until(lambda: "another name" in broker.log(100), 5, what="the reason in the log")
    finally:
        server.shutdown()


@pytest.mark.parametrize("target, is_in", [("/keys.json", True), ("http://127.0.0.1:1/keys.json", False),
                                           ("/moved?" * 9 + "/keys.json", False)])
def test_keys_that_have_moved_are_followed_within_their_origin(start_broker, secure, issuer, target, is_in):
    url = issuer.url.replace("keys.json", f"moved?{target}")
    broker = start_broker({**secure.overrides, "sasl.oauthbearer.jwks.endpoint.url": url})
    door = Door(broker, "SASL_PLAINTEXT")
    admin = AdminClient({"bootstrap.servers": door.address, **settings("confluent-kafka", issuer.token("alice"))})
    admin.poll(0.05)
    assert admin.list_topics(timeout=20).brokers if is_in else until(lambda: "redirects to" in broker.log(100))


def test_a_key_that_is_taken_out_of_a_file_soon_lets_nobody_in(start_broker, secure, tmp_path):
    own = Issuer(tmp_path)
    broker, token = start_broker({**secure.overrides, "sasl.oauthbearer.jwks.endpoint.url": f"file://{own.keys}"}), own.token("bob")

    def is_in():
        with Connection("127.0.0.1", Door(broker, "SASL_PLAINTEXT").port, 15) as opened:
            opened.call(HANDSHAKE, 1, mechanism="OAUTHBEARER")
            answer = opened.call(AUTHENTICATE, 1, auth=f"n,,\x01auth=Bearer {token}\x01\x01".encode())
            return answer.error == 0 and not answer.auth

    assert is_in()
    Issuer(tmp_path)
    until(lambda: not is_in(), 20, 0.2, "the end of that key")
