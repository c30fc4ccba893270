"""The console, clicked through as people do it, by Debian's Chromium."""
import http.client
import re
import socket
import urllib.parse
import urllib.request

import pytest
from confluent_kafka import TopicPartition
from kafka.partitioner import murmur2
from playwright.sync_api import expect, sync_playwright

from broker import free_port, until
from certificates import Authority
from clients import Confluent
from command_line import CommandLine
from groups import fresh
from messages import ALTER_CLIENT_QUOTAS, CREATE_TOPICS, METADATA
from test_cluster import PROPERTIES, Node, start_together, until_known
from test_security import authority, guarded  # noqa: F401

expect.set_options(timeout=20_000)
HOSTILE = "<img src=x onerror=\"document.title='owned'\"><script>document.title='owned'</script>\x1b[31m"


@pytest.fixture(scope="module")
def browser():
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path="/usr/bin/chromium", args=["--no-sandbox"])
        yield browser
        browser.close()


@pytest.fixture
def open_console(browser):
    """Gives a function that opens the console of a broker; what goes wrong in the page fails the test."""
    contexts, problems = [], []

    def open(address, path="", **options):
        context = browser.new_context(viewport={"width": 1200, "height": 800}, **options)
        contexts.append(context)
        context.set_default_timeout(20_000)
        page = context.new_page()
        page.on("pageerror", lambda error: problems.append(str(error)))
        page.goto(f"{address}/console#/{path}")
        return page

    yield open
    for context in contexts:
        context.close()
    assert not problems


def start(start_broker, **overrides):
    broker = start_broker({"http.listener": f"127.0.0.1:{free_port()}", "group.initial.rebalance.delay.ms": "0",
                           **{name.replace("_", "."): value for name, value in overrides.items()}})
    broker.console = f"http://127.0.0.1:{broker.ready['http']['port']}"
    return broker


def produce(broker, topic, values):
    producer = Confluent().producer(broker)
    for value in values:
        producer.produce(topic, value, key="k", headers={"h": "v"})
    assert producer.flush(20) == 0


def test_pages_that_go_before_their_broker_is_there_leave_no_connection(start_broker):
    broker = start(start_broker)
    before = broker.descriptors()
    for _ in range(200):
        with socket.create_connection(("127.0.0.1", broker.ready["http"]["port"])) as page:
            page.sendall(b"GET /console/kafka HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
                         b"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: x\r\n\r\n")
            assert page.recv(12) == b"HTTP/1.1 101"
    until(lambda: broker.descriptors() < before + 5, what="as few descriptors as before")


def test_a_request_behind_half_an_upgrade_is_survived(start_broker):
    broker = start(start_broker)
    with socket.create_connection(("127.0.0.1", broker.ready["http"]["port"]), 10) as page:
        page.sendall(b"GET /console/kafka HTTP/1.1\r\nHost: localhost\r\nUpgrade: websocket\r\n"
                     b"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: x\r\n\r\n" * 2)
        assert page.recv(12) != b"HTTP/1.1 101"
    assert urllib.request.urlopen(broker.console + "/livez").status == 200


def test_what_people_do_with_a_topic(start_broker, open_console):
    broker = start(start_broker)
    page = open_console(broker.console, "topics")
    page.get_by_label("New topic").fill("orders")
    page.get_by_label("Partitions").fill("3")
    page.get_by_role("button", name="Create").click()
    expect(page.get_by_role("heading", name="orders")).to_be_visible()
    expect(page.get_by_text("There are no records.")).to_be_visible()

    produce(broker, "orders", [HOSTILE] + [f'{{"number":{number}}}' for number in range(300)])
    expect(page.locator("details.record", has_text='"number":299')).to_be_visible()
    page.get_by_label("Text in key").fill("onerror")
    page.get_by_role("button", name="Search").click()
    expect(page.get_by_text(re.compile("^1 found in"))).to_be_visible()
    found = page.locator("details.record")
    found.locator("summary").click()
    assert "onerror" in found.inner_text() and "h: v" in found.inner_text()
    assert page.title().startswith("orders"), "What a record holds is text, and nothing else."

    found.get_by_role("button", name="Why here, and for how long?").click()
    expect(found).to_contain_text("says that it belongs in partition")
    expect(found).to_contain_text("delete takes it away")
    page.get_by_role("link", name="Cleanup").click()
    expect(page.get_by_text("The policies would take nothing away.")).to_be_visible()
    page.get_by_label("Configs to try").fill("retention.ms=1")
    page.get_by_role("button", name="Try").click()
    expect(page.locator("tbody tr").first).to_contain_text("301")

    page.get_by_role("link", name="Produce").click()
    page.get_by_label("Key", exact=True).fill("by hand")
    page.get_by_label("Value", exact=True).fill("hello")
    page.get_by_role("button", name="Write").click()
    expect(page.get_by_text(re.compile("Written to partition . at offset"))).to_be_visible()
    page.get_by_role("link", name="Records").click()
    expect(page.locator("details.record", has_text="by hand")).to_be_visible()

    page.get_by_role("link", name="Configs").click()
    page.get_by_label("Filter").fill("retention.ms")
    page.locator("summary", has_text=re.compile("^retention.ms")).click()
    page.get_by_label("retention.ms", exact=True).fill("nonsense")
    page.get_by_role("button", name="Set").click()
    expect(page.get_by_role("alert")).to_be_visible()
    page.get_by_label("retention.ms", exact=True).fill("1")
    page.get_by_role("button", name="Set").click()
    expect(page.get_by_text("Cleaning will then take away 302 records")).to_be_visible()
    page.get_by_label("retention.ms", exact=True).fill("86400000")
    expect(page.get_by_role("button", name="Do it")).to_have_count(0)
    page.get_by_role("button", name="Set").click()
    page.get_by_role("button", name="Do it").click()
    expect(page.locator("summary", has_text=re.compile("^retention.ms"))).to_contain_text("86400000 · 1 day")
    page.get_by_text("set here").click()
    page.get_by_role("button", name="Back to the default").click()
    expect(page.get_by_text("1 day → 604800000 · 7 days")).to_be_visible()
    page.get_by_role("link", name="Partitions").click()
    expect(page.locator("tbody tr")).to_have_count(3)


def test_a_preview_that_does_not_get_through_promises_nothing(start_broker, open_console):
    broker = start(start_broker, log_cleaner_io_max_bytes_per_second="1000")
    for _ in range(60):
        produce(broker, "t", ["x" * 1000])
    page = open_console(broker.console, "topics/t")
    page.get_by_role("link", name="Cleanup").click()
    page.get_by_label("Configs to try").fill("cleanup.policy=compact max.compaction.lag.ms=1")
    page.get_by_role("button", name="Try").click()
    expect(page.get_by_text("only a part was judged of partition 0")).to_be_visible(timeout=60_000)
    expect(page.get_by_text("The policies would take nothing away.")).to_be_hidden()


def test_records_are_shown_and_written_as_they_are(start_broker, open_console):
    broker = start(start_broker, num_partitions="7")
    producer = Confluent().producer(broker)
    producer.produce("t", '{"id":1234567890123456789,"price":10.10}', timestamp=1_700_000_000_000, headers=[("h", "")] * 300)
    assert producer.flush(20) == 0
    page = open_console(broker.console, "topics/t", timezone_id="America/New_York")
    page.get_by_text("2023-11-14 17:13:20.000").click()
    expect(page.locator("pre")).to_contain_text('and 100 more: { "id": 1234567890123456789, "price": 10.10 }')
    page.get_by_label("Since").fill("2023-11-14T17:13:20")
    page.get_by_role("button", name="Search").click()
    expect(page.get_by_text(re.compile("^1 found in"))).to_be_visible()
    page.get_by_role("link", name="Produce").click()
    for key in ("a", "four", "alice", "größer als das"):
        page.get_by_label("Key", exact=True).fill(key)
        page.get_by_role("button", name="Write").click()
        expect(page.get_by_text(f"Written to partition {(murmur2(key.encode()) & 0x7fffffff) % 7} ")).to_be_visible()
    page.get_by_role("link", name="Plug-ins").click()
    expect(page.get_by_role("row", name=re.compile("^authorizer allow-all")).last).to_be_visible()
    page.get_by_role("link", name="Overview").click()
    page.get_by_role("link", name="1", exact=True).click()
    expect(page.locator("summary", has_text=re.compile("^num.partitions"))).to_contain_text("7")


def test_a_group_is_seen_to_lag_and_moved(start_broker, open_console):
    broker, group = start(start_broker), fresh()
    produce(broker, "t", map(str, range(50)))
    consumer = Confluent().consumer(broker, **{"group.id": group, "auto.offset.reset": "earliest"})
    consumer.subscribe(["t"])
    assert len(until(lambda: consumer.consume(50, 5), 20)) > 0
    consumer.commit(asynchronous=False)
    consumer.close()
    produce(broker, "t", map(str, range(7)))
    page = open_console(broker.console, "groups")
    row = page.locator("tbody tr", has_text=group)
    expect(row).to_contain_text("7")
    expect(row).to_contain_text("has no members")
    row.get_by_role("link").click()
    page.get_by_role("link", name="What waits in t-0").click()
    expect(page.get_by_text(re.compile("^7 found in .*, 7 with the key k$"))).to_be_visible()
    expect(page.locator("details.record").first).to_contain_text("0:50")
    page.go_back()
    page.get_by_text("Move the group").click()
    page.get_by_role("button", name="Show what would change").click()
    expect(page.get_by_text("t-0: 50 → 0")).to_be_visible()
    page.get_by_role("button", name="Do it").click()
    expect(page.get_by_text("Done.")).to_be_visible()
    expect(page.locator("tbody tr").first).to_contain_text("57")


def test_why_a_group_stands_still_is_known_after_a_reload(start_broker, open_console):
    broker, group = start(start_broker), fresh()
    produce(broker, "t", map(str, range(50)))
    produce(broker, "left", ["x"])
    consumer = Confluent().consumer(broker, **{"group.id": group, "auto.offset.reset": "earliest", "enable.auto.commit": False})
    produce(broker, "uncommitted", ["x"] * 100)
    consumer.subscribe(["t", "uncommitted"])
    until(lambda: consumer.poll(5), 20)
    consumer.commit(offsets=[TopicPartition("t", 0, 1), TopicPartition("left", 0, 0)], asynchronous=False)
    page = open_console(broker.console, "groups")
    row = page.locator("tbody tr", has_text=group)
    expect(row).to_contain_text("is being watched")
    expect(row.get_by_role("cell").nth(1)).to_have_text("150")
    expect(row).to_contain_text("is connected, but has committed nothing for at least")
    page.reload()
    expect(row).to_contain_text("stalled")
    assert "is being watched" not in row.inner_text()
    row.get_by_role("link").click()
    expect(page.get_by_text("no member reads left-0")).to_be_visible()
    consumer.close()


def test_what_holds_clients_back_is_seen_and_ended(start_broker, open_console):
    broker = start(start_broker)
    produce(broker, "t", ["x"])
    with broker.connect() as wire:
        wire.call(ALTER_CLIENT_QUOTAS, 1, entries=[{"entity": [{"type": "client-id", "name": "greedy"}],
                                                    "ops": [{"key": "producer_byte_rate", "value": 2000.0, "remove": False}]}])
    page = open_console(broker.console, "quotas")
    expect(page.get_by_role("row", name="client-id greedy produces 2,000 bytes/s")).to_be_visible()
    producer = Confluent().producer(broker, **{"transactional.id": "stuck"})
    producer.init_transactions(20)
    producer.begin_transaction()
    producer.produce("t", "y")
    producer.flush(20)
    page.goto(f"{broker.console}/console#/topics/t")
    page.get_by_role("link", name="open transactions").click()
    expect(page.get_by_role("row", name=re.compile("stuck Ongoing .* t-0"))).to_be_visible()
    page.get_by_role("button", name="Abort stuck").click()
    page.get_by_role("button", name="Do it").click()
    expect(page.get_by_text("Done.")).to_be_visible()
    expect(page.get_by_role("button", name="Abort stuck")).to_have_count(0)


def test_three_nodes_of_which_one_falls(executable, open_console):
    controllers = {node: f"127.0.0.1:{free_port()}" for node in (1, 2, 3)}
    template = PROPERTIES.replace("http.listener=off", "http.listener=127.0.0.1:0")
    nodes = [Node(executable, node, controllers, template=template) for node in controllers]
    try:
        start_together(nodes)
        with nodes[0].connect() as wire:
            made = wire.call(CREATE_TOPICS, 5, topics=[
                {"name": "t", "partitions": 3, "replication": 3, "configs": []},
                {"name": "alone", "partitions": 3, "replication": 1, "configs": []},
                {"name": "strict", "partitions": 1, "replication": 3, "configs": [{"name": "min.insync.replicas", "value": "3"}]}])
            assert [topic.error for topic in made.topics] == [0, 0, 0]
        until_known(nodes, "strict")
        page = open_console(f"http://127.0.0.1:{nodes[0].ready['http']['port']}")
        expect(page.get_by_role("cell", name="up")).to_have_count(3)
        # What another node leads is read there.
        produce(nodes[0], "t", map(str, range(30)))
        tail = open_console(f"http://127.0.0.1:{nodes[0].ready['http']['port']}", "topics/t")
        expect(tail.locator("details.record")).to_have_count(30)
        nodes[2].kill()
        expect(page.get_by_text("away", exact=True)).to_be_visible()
        expect(page.get_by_role("cell", name=re.compile(r"away since \d\d:\d\d \("))).to_be_visible()
        expect(page.get_by_text("3 lack broker 3:")).to_be_visible()
        expect(page.get_by_text("1 lack broker 3, refuse acks=all:")).to_be_visible()
        page.get_by_role("link", name="Topics").click()
        page.get_by_role("row", name="strict refuses acks=all").get_by_role("link").click()
        expect(page.get_by_text("Refuses acks=all in 1 of 1 partitions")).to_be_visible()
        page.get_by_role("link", name="Topics").click()
        page.get_by_role("link", name="t", exact=True).click()
        expect(page.locator("details.record")).to_have_count(30)
        producer = Confluent().producer(nodes[0])
        for partition in range(3):
            producer.produce("t", "later", partition=partition)
        assert producer.flush(20) == 0
        expect(tail.locator("details.record"), "The tail follows new leaders.").to_have_count(33)
        tail.evaluate("location.hash = '#/topics/alone'")
        expect(tail.get_by_role("alert")).to_contain_text("No leader answers for alone-")
        expect(tail.get_by_text("There are no records.")).to_have_count(0)
        for name in ("Groups", "Transactions", "Access", "Quotas", "Plug-ins"):
            page.get_by_label("Pages").get_by_role("link", name=name).click()
            expect(page.get_by_role("heading", name=name, level=1)).to_be_visible()
        expect(page.get_by_text("All plug-ins work.")).to_be_visible()
        nodes[0].freeze()
        expect(page.get_by_text("Waiting for the brokers.")).to_be_visible()
    finally:
        for node in nodes:
            node.discard()


def status(address, **headers):
    # Not by urllib, which says "Connection: close" whatever it is told.
    url = urllib.parse.urlsplit(address)
    connection = http.client.HTTPConnection(url.netloc, timeout=10)
    try:
        connection.request("GET", url.path, headers=headers)
        return connection.getresponse().status
    except http.client.RemoteDisconnected:
        return None
    finally:
        connection.close()


UPGRADE = {"Connection": "Upgrade", "Upgrade": "websocket", "Sec-WebSocket-Version": "13", "Sec-WebSocket-Key": "dGhlIHNhbXBsZSBub25jZQ=="}


@pytest.mark.parametrize("settings", [{}, {"http_token": ""}])
def test_no_foreign_page_gets_to_the_brokers(start_broker, settings):
    broker = start(start_broker, **settings)
    host = broker.console.removeprefix("http://")
    kafka = f"{broker.console}/console/kafka"
    assert status(kafka, **UPGRADE, Origin=broker.console) == 101
    assert status(kafka, **UPGRADE, Origin="http://evil.example") != 101
    # The name of a foreign page may lead here.
    assert status(kafka, **UPGRADE, Origin="http://evil.example", Host="evil.example") != 101
    assert status(f"{broker.console}/console/facts", Host="evil.example") == 401
    assert status(f"{broker.console}/console/facts", Host=host) == 200


def test_a_token_is_asked_for(start_broker, open_console):
    broker = start(start_broker, http_token="se/cr+et=")
    assert status(f"{broker.console}/console/kafka", **UPGRADE) != 101
    page = open_console(broker.console)
    for word in ("wrong", "se/cr+et="):
        page.get_by_label("Token").fill(word)
        page.get_by_role("button", name="Go on").click()
        if word == "wrong":
            expect(page.get_by_role("alert")).to_be_visible()
    expect(page.get_by_role("heading", name="Overview")).to_be_visible()


def test_it_may_be_at_a_host_whose_name_begins_with_console(start_broker, open_console):
    page = open_console(start(start_broker, http_token="secret").console.replace("127.0.0.1", "console.localhost"))
    page.get_by_label("Token").fill("secret")
    page.get_by_role("button", name="Go on").click()
    expect(page.get_by_role("heading", name="Overview")).to_be_visible()


@pytest.mark.parametrize("mechanism", ["PLAIN", "SCRAM-SHA-512"])
def test_people_log_in_and_see_what_they_may(start_broker, open_console, authority, mechanism):  # noqa: F811
    broker = guarded(start_broker, authority, **{
        "listeners": "PLAINTEXT://127.0.0.1:0,SASL_SSL://127.0.0.1:0", "http.listener": "127.0.0.1:0",
        "sasl.enabled.mechanisms": mechanism})
    produce(broker, "theirs", ["for alice"])
    produce(broker, "others", ["for nobody"])
    page = open_console(f"http://127.0.0.1:{broker.ready['http']['port']}", "topics")
    for password in ("guess", "alice's secret"):
        page.get_by_label("User").fill("alice")
        page.get_by_label("Password").fill(password)
        page.get_by_role("button", name="Go on").click()
        if password == "guess":
            expect(page.get_by_text(re.compile("uthentication failed"))).to_be_visible()
    expect(page.get_by_role("link", name="theirs")).to_be_visible()
    assert page.get_by_role("link", name="others").count() == 0
    page.get_by_role("link", name="theirs").click()
    expect(page.locator("details.record", has_text="for alice")).to_be_visible()


def test_it_reaches_its_own_broker_whoever_has_issued_the_certificate(start_broker, open_console, authority, tmp_path):  # noqa: F811
    broker = guarded(start_broker, authority, **{
        "listeners": "PLAINTEXT://127.0.0.1:0,SASL_SSL://127.0.0.1:0", "http.listener": "127.0.0.1:0", "sasl.enabled.mechanisms": "PLAIN",
        "ssl.keystore.location": Authority(tmp_path).issue("public", "/CN=kafka", "DNS:kafka.example.org")})
    produce(broker, "theirs", ["for alice"])
    page = open_console(f"http://127.0.0.1:{broker.ready['http']['port']}", "topics")
    page.get_by_label("User").fill("alice")
    page.get_by_label("Password").fill("alice's secret")
    page.get_by_role("button", name="Go on").click()
    expect(page.get_by_role("link", name="theirs")).to_be_visible()


def test_rights_and_logins_are_given_and_taken(start_broker, open_console):
    broker = start(start_broker, authorizer="acl", super_users="User:ANONYMOUS")
    page = open_console(broker.console, "access")
    page.get_by_role("textbox", name="Principal").fill("User:alice")
    page.get_by_label("Operation", exact=True).select_option("write")
    page.get_by_label("Name", exact=True).fill("orders")
    page.get_by_role("button", name="Add").click()
    expect(page.get_by_role("row", name="User:alice allowed write topic orders")).to_be_visible()
    page.get_by_label("User", exact=True).fill("alice")
    page.get_by_label("Password").fill("secret")
    page.get_by_role("button", name="Set password").click()
    expect(page.get_by_role("listitem").filter(has_text="alice")).to_be_visible()
    command = CommandLine(broker.executable, broker)
    assert command.rows("acls", "list") and command.rows("users", "list")
    for what in ("User:alice", "alice"):
        page.get_by_role("button", name=f"Remove {what}").click()
        page.get_by_role("button", name="Do it").click()
        expect(page.get_by_text("Done.")).to_be_visible()
    expect(page.get_by_text("There are no ACLs.")).to_be_visible()
    expect(page.get_by_role("listitem").filter(has_text="alice")).to_have_count(0)
    assert not command.rows("acls", "list") and not command.rows("users", "list")


def test_who_finds_no_rights_learns_why(start_broker, open_console):
    page = open_console(start(start_broker).console, "access")
    expect(page.get_by_text("The brokers heed no ACLs")).to_be_visible()
    expect(page.get_by_text("Nobody has a password here, and clients need none.")).to_be_visible()
    expect(page.get_by_role("button", name="Add")).to_have_count(0)


def test_who_only_looks_changes_nothing(start_broker, open_console):
    broker = start(start_broker, http_console="read-only")
    produce(broker, "t", ["x"])
    page = open_console(broker.console, "topics/t")
    expect(page.locator("details.record", has_text="x")).to_be_visible()
    assert page.get_by_role("link", name="Produce").count() == 0
    answer = page.evaluate("""async () => {
        const { learn, Connection } = await import("/console/protocol.js");
        learn(await (await fetch("/console/protocol.txt")).text());
        const broker = await Connection.open(`ws://${location.host}/console/kafka`);
        return broker.ask("DeleteTopics", { topics: [{ name: "t" }], timeoutMs: 1000 }).then(() => "done", (error) => error.message);
    }""")
    assert "closed" in answer
    with broker.connect() as wire:
        assert wire.call(METADATA, 9, topics=[{"name": "t"}]).topics[0].error == 0


def test_it_does_not_lead_to_the_listener_of_the_nodes(start_broker):
    broker = start(start_broker, listeners="PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://127.0.0.1:0", sasl_enabled_mechanisms="PLAIN",
                   security_inter_broker_protocol="SASL_PLAINTEXT", sasl_mechanism_inter_broker_protocol="PLAIN",
                   sasl_jaas_config='PlainLoginModule required username="n" password="p" user_n="p";')
    assert status(f"{broker.console}/console/kafka", **UPGRADE) != 101


def test_nor_to_the_first_of_several_where_none_is_named_for_them(start_broker):
    broker = start(start_broker, listeners="NODES://127.0.0.1:0,OTHERS://127.0.0.1:0", sasl_enabled_mechanisms="PLAIN",
                   listener_security_protocol_map="NODES:SASL_PLAINTEXT,OTHERS:PLAINTEXT",
                   sasl_mechanism_inter_broker_protocol="PLAIN",
                   sasl_jaas_config='PlainLoginModule required username="n" password="p" user_n="p";')
    assert status(f"{broker.console}/console/kafka", **UPGRADE) != 101
