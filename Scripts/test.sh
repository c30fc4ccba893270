#!/usr/bin/env bash
# Runs every test, part by part; with names of parts only those.
set -euo pipefail
cd "$(dirname "$0")/.."

[ $# -gt 0 ] || swift package resolve &
Scripts/setup.sh tests
wait $!
[ "$(uname)" != Linux ] || PATH=$PWD/Scripts/toolchain:$PATH

# For every build of the tests: nobody reads debug information there.
export RELEASE_OPTIONS='-debug-info-format none'
export SWIFT_OPTIONS=${SWIFT_OPTIONS-$RELEASE_OPTIONS $(Scripts/debug-options.sh)}

lint() {
    swift format lint --strict --recursive Package.swift Sources Tests Templates Examples
    PYTHONPATH=Tests/Mutations python3 -Bc 'import bugs
for what, path, text, *_ in bugs.BUGS: assert text in open(path).read(), f"Tests/Mutations/bugs.py is outdated: {what}"'
}

swift_test() {
    local log passed=true
    log=$(mktemp)
    # Imports are held against Package.swift.
    swift test $SWIFT_OPTIONS --explicit-target-dependency-import-check error --disable-xctest "$@" 2>&1 \
        | tee "$log" || passed=false
    # A process that ends in the middle says nothing of what it has not run.
    if ! $passed || ! grep -q 'Test run with .* passed' "$log"; then
        # Once more where it is looked for: among a thousand tests that passed nobody finds it.
        printf '\nThe tests failed, or did not run to their end:\n' >&2
        grep -aE '✘|error:|Fatal' "$log" | head -50 >&2
        exit 1
    fi
    rm -f "$log"
}

# Tests that neither wait for the machine's clock nor look at it.
simulations='^(Simulation|Broker(Consensus|Replication|Coordinators|Controller|CommitLog|Wire))Tests'
simulations+='\.(?!NamePattern|ProducerState|UniformAssignment)|\.(Quorum|ProducerFault|GroupSimulation)Tests/'

# No more at a time than there are threads for them: tests that only compute would leave none to one that waits for an answer.
units() {
    swift_test --parallel --experimental-maximum-parallelization-width "$(nproc)" --skip "$simulations"
}

# The tests that need no clock, and lives of log directories and of clusters, with every fault there is.
lives() {
    export SWIFT_DETERMINISTIC_HASHING=1
    swift_test --filter "$simulations"
    Scripts/build-static.sh Simulation
    .build-dist/release/Simulation --examine --accidents --brokers 400 --clusters 200
}

# Templates and examples, outside the repository.
templates() { Tests/Templates/run.sh; }

# What the documentation says.
docs() { Tests/Documentation/run.sh; }

# Against $BROKER, or else the debug build.
clients() {
    [ -n "${BROKER-}" ] || swift build $SWIFT_OPTIONS --product broker
    BROKER=${BROKER:-$(swift build --show-bin-path)/broker} .venv/bin/pytest -q "$@" Tests/Interop
}

# Real clients against the broker.
interop() { clients -n 5 --dist worksteal -m 'not alone'; }

# Those of them that need the machine for themselves.
alone() { clients -m alone; }

# What requests cost, in instructions of the static executable.
cost() {
    Scripts/dist.sh
    Benchmarks/instructions.sh
}

# The Debian package, the container and the pods.
packages() {
    Scripts/dist.sh
    Scripts/package-debian.sh
    PYTHONPATH=Tests/Interop .venv/bin/pytest -q Tests/Packages
}

# Fuzzing, briefly.
fuzz() { Tests/Fuzz/run.sh "${FUZZ_SECONDS:-10}"; }

run() {
    for part in "$@"; do
        printf '\n== %s\n' "$part" >&2
        begun=$SECONDS
        # What it exports is not for the next.
        ("$part")
        printf '== %s passed in %s s\n' "$part" $((SECONDS - begun)) >&2
    done
}

if [ $# -gt 0 ]; then
    run "$@"
    exit
fi

told=$(mktemp)
# Builds have long stretches that keep one core busy, and clients mostly wait. What never waits gets the time that is left: the debug
# build, the lives, the fuzzers' build. Not by nice, which SwiftPM takes back.
set -m
(chrt --idle --pid 0 $BASHPID; run lives; Tests/Fuzz/run.sh 0) </dev/null >"$told" 2>&1 &
idle=$!
set +m
trap 'kill -- -$idle 2>/dev/null || true; rm -f "$told"' EXIT
run lint
Scripts/dist.sh
BROKER=$PWD/dist/broker run cost packages interop alone
run units templates docs
tail -n +1 -f --pid=$idle "$told"
wait $idle
run fuzz
