"""Puts known bugs in, and counts the random lives that pass before a simulation finds each.

All are built into one optimised copy of the repository, .build/mutations, and a process has the one that its environment names. With
numbers as arguments only those bugs."""
import concurrent.futures
import json
import os
import pathlib
import re
import signal
import subprocess
import sys
import time

from bugs import BUGS

ROOT = pathlib.Path(__file__).parents[2]
COPY = pathlib.Path(os.environ.get("MUTATIONS_COPY", ROOT / ".build/mutations"))
MOST = int(os.environ.get("MUTATIONS_LIVES", 500))
SIMULATIONS = {
    "cluster": ["Simulation", "--clusters", str(MOST)],
    "life": ["Simulation", "--brokers", str(4 * MOST)],
    # Not by way of `swift test`, which leaves them running when it is killed.
    "quorum": ["BrokerFrameworkPackageTests.xctest", "--filter", "SimulationTests", "--testing-library", "swift-testing"],
}
SWITCH = """private import Glibc

private let chosen = getenv("BROKER_BUG").flatMap { Int(String(cString: $0)) }

/// Whether this process is to have the bug of that number.
public func hasBug(_ number: Int) -> Bool { chosen == number }
"""


# Optimising everything else would take a quarter of an hour.
LEAN = """
package.products = []
package.targets.removeAll { $0.isTest ? $0.name != "BrokerConsensusTests" : %s.contains($0.name) }
""" % json.dumps(["broker", "BrokerFramework", "BrokerAdmin", "BrokerPluginTesting", "ProtocolGenerator", "BrokerTLS", "SASLScram",
                  "SASLOAuthBearer"])


def prepare():
    """Makes the copy what the repository is now, with all bugs put in, and builds it."""
    names = subprocess.check_output(["git", "ls-files", "-co", "--exclude-standard"], cwd=ROOT, text=True).splitlines()
    files = {name: (ROOT / name).read_bytes() for name in names if (ROOT / name).is_file()}
    files["Sources/BrokerFramework/Values/Primitives/Bugs.swift"] = SWITCH.encode()
    files["Package.swift"] += LEAN.encode()
    for number, (what, path, before, after, _) in enumerate(BUGS):
        text = files[path].decode()
        assert before in text, f"{number}: {path} has changed, see {what!r}"
        text = text.replace(before, after.replace("BUG", f"hasBug({number})"), 1)
        if not re.search(r"^(\w+ )?import BrokerPrimitives$", text, re.M):
            text = "internal import BrokerPrimitives\n" + text
        files[path] = text.encode()
    for old in COPY.glob("[A-Z]*/**/*.swift"):
        if str(old.relative_to(COPY)) not in files:
            old.unlink()
    for name, content in files.items():
        # What is not touched is not built again.
        if not (file := COPY / name).exists() or file.read_bytes() != content:
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_bytes(content)
    subprocess.run(["swift", "build", "-c", "release", "--build-tests", "--disable-xctest", "-debug-info-format", "none",
                    "-Xswiftc", "-enable-testing"], cwd=COPY, check=True)


def find(number):
    """What the simulation says that finds the bug; None if all lives go well."""
    program, *arguments = SIMULATIONS[BUGS[number][-1]]
    process = subprocess.Popen(
        [f".build/release/{program}", *arguments], cwd=COPY,
        stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace", start_new_session=True,
        env={**os.environ, "SIM_SEEDS": str(MOST), "BROKER_BUG": str(number), "SWIFT_DETERMINISTIC_HASHING": "1"})
    said = []
    try:
        for line in process.stdout:
            said.append(line)
            if found := re.search(r"seed (\d+)", line):
                return f"seed {found.group(1)}: {line.strip()[:160]}"
        # A process that ends in the middle has found something, too.
        if process.wait() and not any("Test run with" in line for line in said):
            return next((line.strip()[:160] for line in said if "Fatal" in line or "error:" in line), "".join(said[-2:]).strip())
        return None
    finally:
        try:
            os.killpg(process.pid, signal.SIGKILL)
        except ProcessLookupError:
            pass


def main():
    chosen = [int(word) for word in sys.argv[1:]] or range(len(BUGS))
    prepare()
    missed = 0

    def look(number):
        begun = time.monotonic()
        return number, find(number), time.monotonic() - begun

    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        for done in concurrent.futures.as_completed([pool.submit(look, number) for number in chosen]):
            number, found, seconds = done.result()
            missed += found is None
            print(f"{number:>2} {BUGS[number][0]}: {found or 'NOT FOUND'} ({seconds:.0f} s)", flush=True)
    sys.exit(missed > 0)


if __name__ == "__main__":
    main()
