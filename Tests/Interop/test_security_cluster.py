"""Three nodes that let in nobody who does not log in, each other included."""
import base64
import hashlib
import hmac
import select
import shutil
import socket
import ssl
import time

import pytest

from broker import free_port, until
from certificates import Authority
from clients import Confluent, Message
from command_line import CommandLine
from messages import API_VERSIONS, CREATE_TOPICS, METADATA
from test_cluster import Everyone, Node, start_together
from test_security_hostile import AUTHENTICATE, HANDSHAKE
from wire import Api, Closed, Connection

BEGIN_QUORUM_EPOCH = Api(
    "BeginQuorumEpoch", 53, 1,
    """cluster:string? voter:i32=-1 topics:[name:string partitions:[index:i32 directory:uuid leader:i32 epoch:i32]]
    endpoints:[name:string host:string port:u16]""", "error:i16 topics:[name:string partitions:[index:i32 error:i16 leader:i32 epoch:i32]]")
LOGIN = ("org.apache.kafka.common.security.plain.PlainLoginModule required username=\"node\" password=\"between us\" "
         "user_node=\"between us\" user_alice=\"secret\";")
PROPERTIES = """
process.roles=broker,controller
node.id={{node}}
controller.quorum.voters={{voters}}
listeners=SASL_SSL://{{host}}:{{port}},CONTROLLER://{{controller}}
inter.broker.listener.name=SASL_SSL
controller.listener.names=CONTROLLER
listener.security.protocol.map=CONTROLLER:SASL_SSL,SASL_SSL:SASL_SSL
sasl.enabled.mechanisms=PLAIN
sasl.mechanism.inter.broker.protocol=PLAIN
sasl.mechanism.controller.protocol=PLAIN
listener.name.sasl_ssl.plain.sasl.jaas.config={login}
listener.name.controller.plain.sasl.jaas.config={login}
ssl.keystore.location={identity}
ssl.truststore.location={authority}
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:node
log.dirs={{data}}
http.listener=off
"""


@pytest.fixture
def authority():
    found = Authority()
    yield found
    shutil.rmtree(found.directory)


@pytest.fixture
def scram_nodes(executable, authority):
    """The nodes, and the ports of their controllers."""
    login = 'ScramLoginModule required username="node" password="between us";'
    template = PROPERTIES.replace("PLAIN", "SCRAM-SHA-512").replace(".plain.", ".scram-sha-512.").format(
        login=login, identity=authority.issue("node", "/CN=node"), authority=authority.certificate)
    ports = {node: free_port() for node in (1, 2, 3)}
    controllers = {node: f"127.0.0.1:{port}" for node, port in ports.items()}
    users = [word for user in ("node,password=between us", "alice,password=old")
             for word in ("--add-scram", f"SCRAM-SHA-512=[name={user}]")]
    nodes = [Node(executable, node, controllers, template=template, options=users) for node in controllers]
    try:
        start_together(nodes)
        yield nodes, ports
    finally:
        for node in nodes:
            node.discard()


def test_nodes_log_in_by_scram_before_anybody_leads(scram_nodes):
    nodes, _ = scram_nodes
    # What is committed nobody knows then either.
    for node in nodes:
        node.kill()
    start_together(nodes)


def log_in_by_scram(port, authority, user, password):
    """RFC 5802."""
    wire = Connection("127.0.0.1", port, 15)
    wire.socket = ssl.create_default_context(cafile=authority.certificate).wrap_socket(wire.socket, server_hostname="127.0.0.1")
    wire.call(HANDSHAKE, 1, mechanism="SCRAM-SHA-512")
    first = f"n={user},r=nonce"
    challenge = bytes(wire.call(AUTHENTICATE, 1, auth=f"n,,{first}".encode()).auth).decode()
    told = dict(part.split("=", 1) for part in challenge.split(","))
    assert base64.b64decode(told["s"]).isascii(), "kafka-ts takes no other salt"
    salted = hashlib.pbkdf2_hmac("sha512", password.encode(), base64.b64decode(told["s"]), int(told["i"]))
    key, last = hmac.digest(salted, b"Client Key", "sha512"), f"c=biws,r={told['r']}"
    signature = hmac.digest(hashlib.sha512(key).digest(), f"{first},{challenge},{last}".encode(), "sha512")
    proof = base64.b64encode(bytes(a ^ b for a, b in zip(key, signature))).decode()
    assert wire.call(AUTHENTICATE, 1, auth=f"{last},p={proof}".encode()).error == 0
    return wire


def test_a_login_by_a_password_that_was_revoked_ends_when_the_node_hears_of_that(scram_nodes, authority, tmp_path):
    (*others, late), ports = scram_nodes
    late.stop()
    file = tmp_path / "node.properties"
    file.write_text(f"security.protocol=SASL_SSL\nssl.truststore.location={authority.certificate}\nsasl.mechanism=SCRAM-SHA-512\n"
                    'sasl.jaas.config=ScramLoginModule required username="node" password="between us";\n')
    CommandLine(late.executable, others[0]).ask("users", "remove", "alice", "--command-config", file)
    for node in others:
        node.kill()
    late.launch()

    def early():
        try:
            return log_in_by_scram(ports[3], authority, "alice", "old")
        except ConnectionRefusedError:
            return None

    with until(early, 30, what="the controllers' listener") as wire:
        assert wire.call(CREATE_TOPICS, 5, topics=[{"name": "t", "partitions": 1, "replication": 1}]).topics[0].error == 41
        with socket.create_server(("127.0.0.1", 0)) as own, log_in_by_scram(ports[3], authority, "node", "between us") as mighty:
            mighty.call(BEGIN_QUORUM_EPOCH, 1, topics=[{"name": "__cluster_metadata", "partitions": [{"leader": 99, "epoch": 50}]}],
                        endpoints=[{"name": "CONTROLLER", "host": "127.0.0.1", "port": own.getsockname()[1]}])
            assert not select.select([own], [], [], 1)[0], "the node would log in there"
        start_together(others)
        late.ready_line(time.monotonic() + 30)
        with pytest.raises((Closed, OSError)):
            wire.call(API_VERSIONS, 0)


@pytest.fixture
def cluster(executable, authority):
    template = PROPERTIES.format(login=LOGIN, identity=authority.issue("node", "/CN=node"), authority=authority.certificate)
    controllers = {node: f"127.0.0.1:{free_port()}" for node in (1, 2, 3)}
    nodes = {node: Node(executable, node, controllers, template=template) for node in controllers}
    start_together(nodes.values())
    yield nodes
    for node in nodes.values():
        node.discard()


def test_nodes_log_in_at_each_other_and_clients_keep_their_rights_when_forwarded(cluster, authority, tmp_path):
    everyone = Everyone(cluster)

    def files(user, password):
        path = tmp_path / f"{user}.properties"
        path.write_text(f"security.protocol=SASL_SSL\nssl.truststore.location={authority.certificate}\n"
                        f"sasl.mechanism=PLAIN\nsasl.jaas.config=PlainLoginModule required "
                        f"username=\"{user}\" password=\"{password}\";\n")
        return path

    node, alice = files("node", "between us"), files("alice", "secret")
    cli = CommandLine(cluster[1].executable, everyone)
    cli.ask("topics", "create", "t", "-r", "3", "-c", "min.insync.replicas=2", "--command-config", node)
    # Each broker is asked, and only one controls: two of them pass on who asks.
    for member in cluster.values():
        assert "right" in CommandLine(member.executable, member).fails("topics", "create", "mine", "--command-config", alice)
    cli.ask("acls", "allow", "alice", "--read", "t", "--write", "t", "--command-config", node)
    for member in cluster.values():
        with member.connect() as wire:
            wire.socket = ssl.create_default_context(cafile=authority.certificate).wrap_socket(wire.socket, server_hostname=member.host)
            wire.call(HANDSHAKE, 1, mechanism="PLAIN")
            wire.call(AUTHENTICATE, 1, auth=b"\0alice\0secret")
            until(lambda: wire.call(METADATA, 9, topics=[{"name": "t"}]).topics[0].error == 0, what="that each node has heard of it")
    settings = {"security.protocol": "SASL_SSL", "ssl.ca.location": str(authority.certificate), "sasl.mechanism": "PLAIN",
                "sasl.username": "alice", "sasl.password": "secret"}
    client = Confluent()
    assert client.produce(everyone, "t", [Message(b"k", b"%d" % i) for i in range(100)], acks="all", **settings)[-1] == 99
    cluster[1].kill()
    assert client.produce(everyone, "t", [Message(b"k", b"more")], acks="all", **settings) == [100]
    assert len(client.consume(everyone, "t", 101, **settings)) == 101
    cluster[1].start()
    until(lambda: len(cli.rows("topics", "describe", "t", "--command-config", node)[0]["partitions"][0]["inSync"]) == 3, 20,
          what="all three in sync again")


def test_the_console_takes_little_for_a_broker_that_does_not_shake_hands(scram_nodes):
    nodes, _ = scram_nodes
    port = free_port()
    nodes[0].overrides["http.listener"] = f"127.0.0.1:{port}"
    nodes[0].restart()
    nodes[2].freeze()
    with socket.create_connection(("127.0.0.1", port), 10) as page:
        page.sendall(b"GET /console/kafka?node=3 HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
                     b"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n")
        assert b" 101 " in page.recv(1000)
        page.settimeout(2)
        with pytest.raises(TimeoutError):
            for _ in range(1000):
                page.sendall(b"\x82\xfe\xff\xff" + bytes(4 + 0xFFFF))
    nodes[2].kill()
