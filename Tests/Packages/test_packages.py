"""What `make dist` makes and `Deploy` shows, started as an operator would: in a root directory that has nothing else.

Needs root, and dist/ as `make dist` leaves it."""
import contextlib
import json
import os
import pathlib
import re
import shutil
import subprocess

import pytest
import yaml

from broker import free_port, until

ROOT = pathlib.Path(__file__).parents[2]
DIST = ROOT / "dist"


@contextlib.contextmanager
def inside(root, environment, *command):
    """A process of an ordinary user that sees nothing but `root`; gives its ready line."""
    (root / "proc").mkdir(exist_ok=True)
    subprocess.run(["install", "-d", "-o", "10001", root, root / "var/lib/broker"], check=True)
    if subprocess.run(["mount", "-t", "proc", "proc", root / "proc"], capture_output=True).returncode:
        pytest.skip("to mount /proc is not permitted here")
    process = subprocess.Popen([shutil.which("chroot"), "--userspec=10001:10001", str(root), *command], env=environment, stdout=subprocess.PIPE, text=True)
    try:
        yield json.loads(process.stdout.readline())
    finally:
        process.terminate()
        code = process.wait(60)
        subprocess.run(["umount", root / "proc"], check=True)
    assert code == 0


def record_there_and_back(address):
    run = lambda *arguments, **options: subprocess.run(
        [DIST / "broker", *arguments, "-b", address], check=True, capture_output=True, text=True, timeout=60, **options).stdout
    run("produce", "t", input="hello\n")
    assert run("consume", "t", "--exit") == "hello\n"


def test_the_debian_package_installs_a_service_that_serves(tmp_path):
    (package,) = DIST.glob("*.deb")
    subprocess.run(["dpkg-deb", "-x", package, tmp_path], check=True)
    subprocess.run(["dpkg-deb", "-e", package, tmp_path / "control"], check=True)
    assert (tmp_path / "control/conffiles").read_text() == "/etc/broker/server.properties\n"
    assert (tmp_path / "usr/share/man/man1/broker-topics-create.1.gz").exists()
    unit = (tmp_path / "lib/systemd/system/broker.service").read_text()
    command = re.search("^ExecStart=(.*)$", unit, re.MULTILINE).group(1).split()
    ports = {"KAFKA_LISTENERS": "PLAINTEXT://127.0.0.1:0", "KAFKA_HTTP_LISTENER": "127.0.0.1:0"}
    with inside(tmp_path, ports, *command) as ready:
        record_there_and_back(ready["bootstrapServers"])
    assert (tmp_path / "var/lib/broker/meta.properties").exists()


def test_the_container_needs_nothing_but_the_executable(tmp_path):
    recipe = (ROOT / "Deploy/Containerfile").read_text()
    environment = dict(pair.split("=", 1) for pair in re.search("^ENV (.*)$", recipe, re.MULTILINE).group(1).split())
    command = [part for name in ("ENTRYPOINT", "CMD") for part in json.loads(re.search(f"^{name} (.*)$", recipe, re.MULTILINE).group(1))]
    os.link(DIST / "broker", tmp_path / "broker") if os.stat(DIST).st_dev == os.stat(tmp_path).st_dev else \
        subprocess.run(["cp", DIST / "broker", tmp_path], check=True)
    environment |= {"CLUSTER_ID": "mine", "KAFKA_LISTENERS": "PLAINTEXT://127.0.0.1:0", "KAFKA_HTTP_LISTENER": "0.0.0.0:0"}
    with inside(tmp_path, environment, *command) as ready:
        assert ready["clusterId"] == "mine"
        record_there_and_back(ready["bootstrapServers"])


def test_three_pods_are_a_cluster(tmp_path):
    manifests = list(yaml.safe_load_all((ROOT / "Deploy/kubernetes.yaml").read_text()))
    pod = next(one for one in manifests if one["kind"] == "StatefulSet")["spec"]["template"]["spec"]
    variables = {one["name"]: one.get("value") for one in pod["containers"][0]["env"]}
    ports = {(node, port): free_port() for node in range(3) for port in (9092, 9093)}

    def environment(node):
        """As Kubernetes would have it, on this machine's ports."""
        known = {"CLUSTER_ID": "pods", "NAMESPACE": "shop", "POD": f"broker-{node}", "KAFKA_NODE_ID": str(node)}
        values = {name: known.get(name) or re.sub(r"\$\((\w+)\)", lambda match: known[match.group(1)], value)
                  for name, value in variables.items()}
        place = lambda match: f"127.0.0.1:{ports[int(match.group(1) or node), int(match.group(2))]}"
        return {name: re.sub(r"(?:broker-(\d)\.broker(?:\.shop\.svc)?|(?<=//)):(909\d)", place, value) for name, value in values.items()} | {
            "KAFKA_HTTP_LISTENER": "127.0.0.1:0", "KAFKA_LOG_DIRS": str(tmp_path / str(node))}

    processes = [subprocess.Popen([DIST / "broker", "start"], env=environment(node), stdout=subprocess.PIPE, text=True)
                 for node in range(3)]
    try:
        ready = [json.loads(process.stdout.readline()) for process in processes]
        assert {line["clusterId"] for line in ready} == {"pods"}
        described = subprocess.run([DIST / "broker", "cluster", "describe", "--output", "json", "-b", ready[0]["bootstrapServers"]],
                                   check=True, capture_output=True, text=True).stdout
        assert len(json.loads(described)["brokers"]) == 3 and len(json.loads(described)["quorum"]["voters"]) == 3
        record_there_and_back(ready[2]["bootstrapServers"])
        for line in ready:
            for probe in ("startupProbe", "livenessProbe", "readinessProbe"):
                address = f"http://127.0.0.1:{line['http']['port']}{pod['containers'][0][probe]['httpGet']['path']}"
                until(lambda: subprocess.run(["curl", "-sf", "--noproxy", "*", address]).returncode == 0, 20, 0.2, address)
    finally:
        for process in processes:
            process.terminate()
        for process in processes:
            assert process.wait(60) == 0
