"""Logins and handshakes that are none, hundreds of each: nobody gets in, and nobody else notices."""
import concurrent.futures
import contextlib
import itertools
import json
import os
import pathlib
import random
import shutil
import socket
import ssl
import subprocess
import tempfile

import pytest

from bystander import MIB, Watch, answered_or_closed
from certificates import Authority, Issuer, encode
from command_line import CommandLine
from conftest import create_topic
from messages import METADATA
from test_hostile_leftovers import ticks
from test_security import MECHANISMS, PLAIN
from test_security_hostile import AUTHENTICATE, HANDSHAKE
from wire import Closed, Connection, framed, request_bytes

TIMES = int(os.environ.get("TIMES", 200))
FAILED = 58


@pytest.fixture(scope="module")
def authority():
    found = Authority()
    yield found
    shutil.rmtree(found.directory)


@pytest.fixture(scope="module")
def secure(start_module_broker, authority):
    """A broker that lets alice in, by every mechanism, and who has a certificate."""
    directory = pathlib.Path(tempfile.mkdtemp(prefix="issuer-"))
    issuer = Issuer(directory)
    found = start_module_broker({
        "listeners": "PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://127.0.0.1:0,SSL://127.0.0.1:0",
        "inter.broker.listener.name": "PLAINTEXT", "sasl.enabled.mechanisms": ",".join([*MECHANISMS, "OAUTHBEARER"]),
        "ssl.keystore.location": authority.issue("server", "/CN=localhost"), "ssl.client.auth": "required",
        "ssl.truststore.location": authority.certificate, "sasl.oauthbearer.jwks.endpoint.url": f"file://{issuer.keys}",
        "sasl.oauthbearer.expected.issuer": issuer.name, "sasl.oauthbearer.expected.audience": "broker",
        "listener.name.sasl_plaintext.plain.sasl.jaas.config": f'{PLAIN} user_alice="alice";'})
    CommandLine(found.executable, found).ask("users", "set", "alice", input=b"alice\n")
    found.issuer = issuer
    found.ports = {row["name"]: row["port"] for row in found.ready["listeners"]}
    yield found
    shutil.rmtree(directory)


@pytest.fixture
def watched(secure):
    with Watch(secure, create_topic(secure), allowance=160 * MIB):
        yield secure


def everybody(attempt):
    """What came of all attempts, many at a time."""
    with concurrent.futures.ThreadPoolExecutor(100) as pool:
        return set(pool.map(lambda _: attempt(), range(TIMES)))


def asked(api, version, **fields):
    return framed(request_bytes(api, version, 7, fields))


def by(mechanism, *messages):
    """A login that says these, and asks for the topics whatever it hears. A message may be made of the answer before."""
    def attempt(broker):
        heard = b""
        with Connection("127.0.0.1", broker.ports["SASL_PLAINTEXT"], 20) as wire, contextlib.suppress(Closed):
            assert wire.call(HANDSHAKE, 1, mechanism=mechanism).error == 0
            for message in messages:
                answer = wire.call(AUTHENTICATE, 1, auth=message(heard) if callable(message) else message)
                heard = answer.auth
                if answer.error:
                    assert answer.error == FAILED and answer.message, answer
            wire.call(METADATA, 9, topics=None)
            return "let in"
        return "refused"
    return attempt


def saying(data):
    """Sends bytes in place of a login."""
    def attempt(broker):
        with Connection("127.0.0.1", broker.ports["SASL_PLAINTEXT"], 20) as wire, contextlib.suppress(Closed):
            wire.write(data)
            while answered_or_closed(wire, 10) is not None:
                pass
        return "refused"
    return attempt


def challenged(change):
    """The last message of SCRAM for what the server has said, with a proof of nothing and one thing changed."""
    def message(heard):
        nonce = heard.decode().split(",")[0][2:]
        return change(nonce).encode()
    return message


FIRST, PROOF = b"n,,n=alice,r=nonce", "A" * 43 + "="
TOPICS = asked(METADATA, 9, topics=None)


def token(header, claims, signature="x"):
    return f"n,,\x01auth=Bearer {encode(header)}.{encode(claims)}.{signature}\x01\x01".encode()


CASES = {
    "PLAIN with a name for somebody else": by("PLAIN", b"admin\0alice\0alice"),
    "PLAIN with more parts": by("PLAIN", b"\0alice\0alice\0alice"),
    "PLAIN with nothing": by("PLAIN", b""),
    "PLAIN with NULs alone": by("PLAIN", bytes(100_000)),
    "PLAIN with a name of 400 KB": by("PLAIN", b"\0" + b"a" * 400_000 + b"\0alice"),
    "SCRAM with another user's name": by("SCRAM-SHA-256", b"n,a=admin,n=alice,r=nonce"),
    "SCRAM that wants a channel": by("SCRAM-SHA-256", b"p=tls-unique,,n=alice,r=nonce"),
    "SCRAM with a name written wrongly": by("SCRAM-SHA-512", b"n,,n=al=ice,r=nonce"),
    "SCRAM with letters that look the same": by("SCRAM-SHA-512", "n,,n=\uff41lice,r=nonce".encode()),
    "SCRAM without a nonce": by("SCRAM-SHA-256", b"n,,n=alice"),
    "SCRAM with a nonce of 400 KB": by("SCRAM-SHA-256", b"n,,n=alice,r=" + b"n" * 400_000, FIRST),
    "SCRAM as a token": by("SCRAM-SHA-256", FIRST + b",tokenauth=true"),
    "SCRAM with its own nonce alone": by("SCRAM-SHA-256", FIRST, f"c=biws,r=nonce,p={PROOF}".encode()),
    "SCRAM with a proof of nothing": by("SCRAM-SHA-256", FIRST, challenged(lambda it: f"c=biws,r={it},p={PROOF}")),
    "SCRAM without a proof": by("SCRAM-SHA-512", FIRST, challenged(lambda it: f"c=biws,r={it}")),
    "SCRAM with a proof of 300 KB": by("SCRAM-SHA-512", FIRST, challenged(lambda it: f"c=biws,r={it},p={'A' * 300_000}")),
    "SCRAM that begins again": by("SCRAM-SHA-256", FIRST, FIRST),
    "a token signed by nobody": by("OAUTHBEARER", token(b'{"alg":"none"}', b'{"sub":"alice"}', "")),
    "a token that is deep": by("OAUTHBEARER", token(b'{"alg":"RS256","kid":"one"}', b"[" * 100_000)),
    "a token with claims of 300 KB": by("OAUTHBEARER", token(
        b'{"alg":"RS256","kid":"one"}', json.dumps({str(n): "x" * 20 for n in range(9000)}).encode())),
    "a token of dots": by("OAUTHBEARER", b"n,,\x01auth=Bearer " + b"." * 400_000 + b"\x01\x01"),
    "topics before the login": saying(TOPICS),
    "messages before the handshake": saying(asked(AUTHENTICATE, 1, auth=b"\0alice\0alice") + TOPICS),
    "a mechanism of 32 KB": saying(asked(HANDSHAKE, 1, mechanism="x" * 32_767) + TOPICS),
    "a message above the limit": saying(asked(HANDSHAKE, 1, mechanism="PLAIN") + asked(AUTHENTICATE, 1, auth=bytes(600_000))),
    "a login behind a wrong one": saying(
        asked(HANDSHAKE, 1, mechanism="PLAIN") + asked(AUTHENTICATE, 1, auth=b"\0alice\0x")
        + asked(HANDSHAKE, 1, mechanism="PLAIN") + asked(AUTHENTICATE, 1, auth=b"\0alice\0alice") + TOPICS),
}


@pytest.mark.parametrize("case", CASES)
def test_logins_that_are_none(watched, case):
    assert everybody(lambda: CASES[case](watched)) == {"refused"}


MARKS = ["\u0301" * 500 + "\u0316" * 500 + str(number) for number in range(7)]


@pytest.mark.parametrize("mechanism, costly, usual", [
    ("SCRAM-SHA-256", f"n,,n={''.join(MARKS)},r=nonce".encode(), b"n,,n=nobody,r=nonce"),
    ("OAUTHBEARER", token(b'{"alg":"RS256","kid":"one"}', json.dumps({"\u0344" * 950 + "\u0316" * 950: 1}).encode()),
     token(b'{"alg":"RS256","kid":"one"}', b"{}" + b" " * 10_000)),
    ("OAUTHBEARER", "\x01".join(["n,,", *(f"auth=bearer{marks}" for marks in MARKS), "", ""]).encode(), b"x" * 14_000),
], ids=["a name of marks", "claims of marks", "fields of marks"])
def test_a_stranger_cannot_make_a_login_much_dearer(secure, mechanism, costly, usual):
    def cost(message):
        before = ticks(secure)
        assert everybody(lambda: by(mechanism, message)(secure)) == {"refused"}
        return ticks(secure) - before

    assert cost(costly) < 3 * cost(usual) + 20


def test_no_altered_token_lets_anybody_in(secure):
    good = secure.issuer.token("alice")
    # The last letter of the signature has bits that count for nothing.
    altered = [good[:place] + ("A" if good[place] != "A" else "B") + good[place + 1:]
               for place in range(0, len(good) - 1, 3)]
    attempts = [by("OAUTHBEARER", f"n,,\x01auth=Bearer {one}\x01\x01".encode()) for one in altered]
    with concurrent.futures.ThreadPoolExecutor(50) as pool:
        assert set(pool.map(lambda attempt: attempt(secure), attempts)) == {"refused"}
    assert by("OAUTHBEARER", f"n,,\x01auth=Bearer {good}\x01\x01".encode())(secure) == "let in"


def test_no_altered_key_or_certificate_ends_a_process(secure, authority, tmp_path):
    good = authority.issue("bob", "/CN=bob").read_bytes()
    chance = random.Random(7)
    for number in range(100):
        altered = bytearray(good)
        for _ in range(chance.randrange(1, 4)):
            place = chance.randrange(len(altered))
            altered[place:place + chance.choice([0, 1, 1, 30])] = chance.choice([b"", b"A", b"\n", b"=", b"\0", b"-----"])
        (tmp_path / "bob.pem").write_bytes(altered)
        (tmp_path / "client.properties").write_text(
            f"security.protocol=SSL\nssl.truststore.location={tmp_path}/bob.pem\nssl.keystore.location={tmp_path}/bob.pem\n")
        ended = subprocess.run(
            [secure.executable, "topics", "list", "--bootstrap-server", f"localhost:{secure.ports['SSL']}", "--timeout", "1",
             "--command-config", tmp_path / "client.properties"], capture_output=True)
        assert 0 <= ended.returncode < 100, (number, bytes(altered), ended.stderr)


def handshake(broker, context, pieces=None):
    """Greets in TLS; a thousand bytes at a time, or so many."""
    with socket.create_connection(("127.0.0.1", broker.ports["SSL"]), 30) as opened:
        incoming, outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        client = context.wrap_bio(incoming, outgoing, server_hostname="localhost")
        try:
            for asking in itertools.chain([client.do_handshake], itertools.repeat(lambda: client.read(1))):
                while True:
                    try:
                        asking()
                        break
                    except ssl.SSLWantReadError:
                        data = outgoing.read()
                        for start in range(0, len(data), pieces or len(data) or 1):
                            opened.sendall(data[start:start + (pieces or len(data))])
                        if not (answer := opened.recv(65536)):
                            return "refused"
                        incoming.write(answer)
                if asking != client.do_handshake:
                    return "let in"
                client.write(TOPICS)
        except (ssl.SSLError, ConnectionError):
            return "refused"


@pytest.mark.parametrize("who", ["nobody", "somebody of another authority", "somebody who signed for himself"])
def test_clients_without_the_right_certificate(watched, authority, who):
    context = ssl.create_default_context(cafile=authority.certificate)
    if who != "nobody":
        other = Authority()
        stranger = other.issue("stranger", "/CN=alice")
        if "himself" in who:
            stranger = other.directory / "own.pem"
            stranger.write_text(other.key.read_text() + other.certificate.read_text())
        context.load_cert_chain(stranger)
        shutil.rmtree(other.directory)
    assert everybody(lambda: handshake(watched, context)) == {"refused"}


def test_handshakes_in_pieces_of_seven_bytes(watched, authority):
    context = ssl.create_default_context(cafile=authority.certificate)
    context.load_cert_chain(authority.issue("bob", "/CN=bob"))
    assert everybody(lambda: handshake(watched, context, pieces=7)) == {"let in"}


def test_half_handshakes_and_other_languages(watched):
    def attempt():
        with socket.create_connection(("127.0.0.1", watched.ports["SSL"]), 30) as opened:
            opened.sendall(next(words))
        return "gone"

    words = itertools.cycle([TOPICS, b"\x16\x03\x01\x40\x00" + bytes(16_000), b"\x16\x03\x01\x00\x05\x01\x00\x00\x01\x00", b"GET /"])
    assert everybody(attempt) == {"gone"}
