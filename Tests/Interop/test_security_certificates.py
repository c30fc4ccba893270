"""Certificates that a trusted authority has signed, and that are not good all the same."""
import contextlib
import socket
import ssl
import struct
import subprocess

import pytest

from broker import until
from certificates import openssl
from messages import API_VERSIONS
from test_hostile_leftovers import ticks
from test_operations import Door
from test_security_hostile import authority, secure, signed  # noqa: F401 — fixtures
from wire import Closed, Connection

STRENGTHS = [(1024, "sha256", None), (768, "sha256", "fewer than 1024 bits"), (2048, "sha1", "SHA-1")]


def issued(authority, directory, bits, digest):
    whole, request, names = (directory / f"weak.{kind}" for kind in ("pem", "csr", "ext"))
    names.write_text("subjectAltName=DNS:localhost")
    openssl("req", "-newkey", f"rsa:{bits}", "-nodes", "-keyout", whole, "-out", request, "-subj", "/CN=localhost")
    openssl("x509", "-req", "-in", request, "-CA", authority.certificate, "-CAkey", authority.key, "-CAcreateserial",
            f"-{digest}", "-extfile", names, "-out", request)
    whole.write_text(whole.read_text() + request.read_text())
    return whole


def client_context(authority, identity):
    context = ssl.create_default_context(cafile=authority.certificate)
    context.set_ciphers("DEFAULT:@SECLEVEL=0")
    context.load_cert_chain(identity)
    return context


def is_served(broker, authority, identity, context=None):
    context = context or client_context(authority, identity)
    with Connection("127.0.0.1", broker.ports["SSL"], 15) as opened:
        try:
            opened.socket = context.wrap_socket(opened.socket, server_hostname="localhost")
            return opened.call(API_VERSIONS, 0).error == 0
        except (Closed, OSError):
            return False


@pytest.mark.parametrize("bits, digest, words", STRENGTHS)
def test_a_client_with_a_weak_certificate_is_turned_away(secure, authority, tmp_path, bits, digest, words):
    broker = secure(ssl_client_auth="required")
    assert is_served(broker, authority, issued(authority, tmp_path, bits, digest)) == (words is None)
    until(lambda: not words or words in broker.log(), what="the reason in the log")


@pytest.mark.parametrize("bits, digest, words", STRENGTHS)
def test_a_server_with_a_weak_certificate_is_told_nothing(secure, authority, tmp_path, bits, digest, words):
    broker = secure(ssl_keystore_location=issued(authority, tmp_path, bits, digest))
    (tmp_path / "client").write_text(f"security.protocol=SSL\nssl.truststore.location={authority.certificate}\n")
    done = subprocess.run([broker.executable, "topics", "list", "--timeout", "5", "--command-config", tmp_path / "client",
                           "-b", f"localhost:{broker.ports['SSL']}"], capture_output=True, text=True)
    assert words in done.stderr if words else done.returncode == 0, done.stderr


def test_a_certificate_that_breaks_its_own_policy_ends_no_broker(secure, authority, tmp_path):
    root, single = signed(tmp_path, "root", "basicConstraints=CA:TRUE"), signed(tmp_path, "single", "subjectKeyIdentifier=hash")
    (tmp_path / "trusted").write_text(root.read_text() + single.read_text())
    broker = secure(ssl_truststore_location=tmp_path / "trusted", ssl_client_auth="required")
    assert not is_served(broker, authority, signed(tmp_path, "mallory", "policyConstraints=requireExplicitPolicy:0", root))
    assert is_served(broker, authority, signed(tmp_path, "alice", "basicConstraints=CA:FALSE", root))


@pytest.mark.parametrize("size, is_taken", [(8_000, True), (14_000, False)])
def test_a_chain_is_taken_only_up_to_a_size(secure, authority, tmp_path, size, is_taken):
    identity, filler = issued(authority, tmp_path, 2048, "sha256"), authority.certificate.read_text()
    identity.write_text(identity.read_text() + filler * (size // len(ssl.PEM_cert_to_DER_cert(filler))))
    broker, context = secure(ssl_client_auth="required"), client_context(authority, identity)
    assert {is_served(broker, authority, identity, context) for _ in range(700 if is_taken else 3)} == {is_taken}


@pytest.mark.parametrize("version", [ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3])
def test_neither_a_ticket_nor_a_slow_principal_builder_counts_against_a_chain(secure, authority, tmp_path, version):
    identity, filler = issued(authority, tmp_path, 2048, "sha256"), authority.certificate.read_text()
    identity.write_text(identity.read_text() + filler * (7_000 // len(ssl.PEM_cert_to_DER_cert(filler))))
    rules = "".join(f"RULE:^CN=([a-z0-9._-]*),OU={team},O=([^,]*),L=([^,]*),C=([^,]*)$/$1/L," for team in range(1000))
    broker, session = secure(ssl_client_auth="required", ssl_principal_mapping_rules=rules + "DEFAULT"), None
    context = client_context(authority, identity)
    context.maximum_version = version
    for _ in range(3):
        with Connection("127.0.0.1", broker.ports["SSL"], 15) as opened:
            opened.socket = context.wrap_socket(opened.socket, server_hostname="localhost", session=session)
            assert opened.call(API_VERSIONS, 0).error == 0
            session = opened.socket.session
            assert session.has_ticket


def der(tag, *parts):
    body = b"".join(parts)
    size = len(body).to_bytes(1 + (len(body) > 255), "big")
    return bytes([tag]) + (size if len(body) < 128 else bytes([0x80 + len(size)]) + size) + body


def forged(size, subject=der(0x30)):
    """Nobody's certificate, whose issuer BoringSSL copies for each of its distribution points."""
    oid = lambda text: der(6, bytes.fromhex(text))  # noqa: E731
    extensions = [("551d0f", der(3, b"\7\x80")), ("551d1f", der(0x30, der(0x30, der(0xa0, der(0xa1))) * (size // 12)))]
    algorithm = der(0x30, oid("2a8648ce3d040302"))
    return der(0x30, der(
        0x30, der(0xa0, der(2, b"\2")), der(2, b"\1"), algorithm,
        der(0x30, der(0x31, der(0x30, oid("2a"), der(12))) * (size // 18)),
        der(0x30, der(0x17, b"200101000000Z"), der(0x17, b"490101000000Z")), subject,
        der(0x30, der(0x30, oid("2b6570")), der(3, bytes(33))),
        der(0xa3, der(0x30, *(der(0x30, oid(name), der(4, value)) for name, value in extensions)))), algorithm, der(3, bytes(9)))


def message(kind, body):
    """Of a handshake of TLS 1.2, in a record of its own."""
    return b"\x16\3\3" + (len(body) + 4).to_bytes(2, "big") + bytes([kind]) + len(body).to_bytes(3, "big") + body


def showing(*chain):
    listed = b"".join(len(each).to_bytes(3, "big") + each for each in chain)
    return message(11, len(listed).to_bytes(3, "big") + listed)


HELLO = message(1, b"\3\3" + bytes(33) + bytes.fromhex("0002c02b 0100 0016 000a000400020017 000b00020100 000d000400020403"))


def stranger(broker, sending, host=2):
    opened = socket.create_connection(("127.0.0.1", broker.ports["SSL"]), 60, (f"127.0.0.{host}", 0))
    opened.sendall(sending)
    return opened


def ending(opened):
    """All that it is told before it is disconnected."""
    with opened, contextlib.suppress(ConnectionResetError):
        return b"".join(iter(lambda: opened.recv(65536), b""))


@pytest.mark.parametrize("size, hosts", [(5_500, [2] * 12), (11_000, range(2, 14))])
@pytest.mark.parametrize("is_staged", [False, True])
def test_forged_certificates_are_worked_on_once_and_not_for_each_connection(secure, authority, tmp_path, size, hosts, is_staged):
    broker = secure(ssl_client_auth="required", num_network_threads=1)
    whole = HELLO + showing(forged(size))
    first, last = (whole[:-1], whole[-1:]) if is_staged else (b"", whole)
    strangers = [stranger(broker, first, host) for host in hosts]
    assert is_served(broker, authority, issued(authority, tmp_path, 2048, "sha256"))

    def cost(some):
        before = ticks(broker)
        for each in some:
            each.sendall(last)
        for each in some:
            ending(each)
        return ticks(broker) - before

    assert cost(strangers[:1]) > cost(strangers[1:])
    assert is_served(broker, authority, issued(authority, tmp_path, 2048, "sha256"))


def test_who_falls_silent_behind_a_forged_certificate_keeps_its_memory_only_for_a_moment(secure, authority, tmp_path):
    root = signed(tmp_path, "root", "basicConstraints=CA:TRUE")
    middle = signed(tmp_path, "middle", "basicConstraints=CA:TRUE", root)
    signed(tmp_path, "alice", "basicConstraints=CA:FALSE", middle)
    own, issuer = (ssl.PEM_cert_to_DER_cert((tmp_path / f"{name}.csr").read_text()) for name in ("alice", "middle"))
    broker = secure(ssl_truststore_location=root, ssl_client_auth="required")
    name = der(0x30, der(0x31, der(0x30, der(6, b"U\4\3"), der(12, b"middle"))))
    opened = stranger(broker, HELLO + showing(own, forged(1_000, name), issuer))
    opened.settimeout(40)
    assert ending(opened).endswith(b"\x0e\0\0\0"), "the chain is refused, and tells nothing"
    until(lambda: "it has stalled" in broker.log(), what="a line in the log")


def test_who_is_served_waits_for_few_forged_certificates_that_are_just_cheap_enough(secure, authority):
    broker = secure(ssl_client_auth="required", num_network_threads=1)
    filler = [ssl.PEM_cert_to_DER_cert(authority.certificate.read_text())] * 20
    strangers = [stranger(broker, HELLO) for _ in range(100)]
    with broker.connect() as wire:
        assert all(each.recv(1) for each in strangers)
        times = [ticks(broker)]
        for each in strangers:
            each.sendall(showing(forged(1_800), *filler))
        for each in strangers:
            wire.call(API_VERSIONS, 0)
            times.append(ticks(broker))
        for each in strangers:
            ending(each)
    assert max(after - before for before, after in zip(times, times[1:])) < 5 + (ticks(broker) - times[0]) / 8


def test_what_strangers_have_sent_who_left_before_their_turn_is_not_kept(secure, authority):
    broker = secure(ssl_keystore_location=authority.issue("slow", "/CN=localhost", rsa_bits=4096), num_network_threads=1,
                    socket_listen_backlog_size=2000)
    hello = HELLO.replace(bytes.fromhex("0002c02b"), bytes.fromhex("0002c02f")).replace(b"\0\2\4\3", b"\0\2\4\1")
    with contextlib.ExitStack() as waiting, broker.connect() as wire:
        last = [waiting.enter_context(stranger(broker, hello)) for _ in range(600)][-1]
        for _ in range(20):
            leaving = [stranger(broker, bytes(100_000)) for _ in range(200)]
            # Until it has read them.
            for _ in range(6):
                wire.call(API_VERSIONS, 0)
            for each in leaving:
                each.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
                each.close()
        assert last.recv(1) == b"\x16"
        assert broker.peak_rss() < 150 << 20


def test_the_certificates_of_a_client_that_has_left_are_not_kept(secure, authority, tmp_path):
    broker, session = secure(ssl_client_auth="required"), None
    context = ssl.create_default_context(cafile=authority.certificate)
    context.maximum_version, context.options = ssl.TLSVersion.TLSv1_2, context.options | ssl.OP_NO_TICKET
    context.load_cert_chain(issued(authority, tmp_path, 2048, "sha256"))
    for _ in range(2):
        with Connection("127.0.0.1", broker.ports["SSL"]) as opened:
            opened.socket = context.wrap_socket(opened.socket, server_hostname="localhost", session=session)
            assert opened.call(API_VERSIONS, 0).error == 0 and not opened.socket.session_reused
            session = opened.socket.session


@pytest.mark.parametrize("count, is_in", [(2, True), (40, False)])
def test_a_name_full_of_commas_is_not_held_against_rules(secure, authority, count, is_in):
    broker = secure(ssl_client_auth="required", ssl_principal_mapping_rules="RULE:^CN=(.*),(.*),(.*)$/$1/,DEFAULT")
    assert is_served(broker, authority, authority.issue(f"commas{count}", "/CN=a" + "," * count)) == is_in


@pytest.mark.parametrize("count, is_in", [(12, True), (60, False)])
def test_nor_is_one_full_of_hyphens(secure, authority, count, is_in):
    broker = secure(ssl_client_auth="required", ssl_principal_mapping_rules="RULE:^CN=(.*)-(.*)-(.*)-prod$/$1/,DEFAULT")
    assert is_served(broker, authority, authority.issue(f"hyphens{count}", "/CN=a" + "-" * count)) == is_in


def test_no_attribute_of_a_name_is_left_out(secure, authority, tmp_path, monkeypatch):
    """Or two users would be one."""
    broker = secure(ssl_client_auth="required", ssl_principal_mapping_rules="RULE:^CN=app,#[0-9a-f]+61$/a/")
    (tmp_path / "config").write_text(f"oid_section=odd\n[odd]\nunit=2.25.{2 ** 100}\n[req]\ndistinguished_name=odd\n")
    monkeypatch.setenv("OPENSSL_CONF", str(tmp_path / "config"))
    assert [is_served(broker, authority, authority.issue(unit, f"/unit={unit}/CN=app")) for unit in "ab"] == [True, False]


def test_as_many_authorities_as_a_system_has_are_named_to_clients(secure, authority, tmp_path):
    """Java chooses among its keys by them."""
    (tmp_path / "trusted").write_text(authority.certificate.read_text() * 150)
    broker = secure(ssl_truststore_location=tmp_path / "trusted", ssl_client_auth="required")
    told = subprocess.run(["openssl", "s_client", "-connect", f"127.0.0.1:{broker.ports['SSL']}"], input=b"", capture_output=True)
    assert b"Acceptable client certificate CA names" in told.stdout


def test_the_metrics_tell_how_long_the_certificate_in_use_lasts(secure, authority):
    file = authority.issue("short", "/CN=localhost", days=1)
    door = Door.of(secure(ssl_keystore_location=file))

    def hours(listener):
        seconds = door.value("broker_certificate_remaining_seconds", listener=listener)
        return seconds and round(seconds / 3600)

    assert (hours("SSL"), hours("PLAINTEXT")) == (24, None)
    authority.issue("long", "/CN=localhost", days=30).replace(file)
    until(lambda: hours("SSL") == 48, 30, 0.5, "the end of the authority, which comes first now")
