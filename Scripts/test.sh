#!/usr/bin/env bash
# Runs every test, part by part; with names of parts only those.
set -euo pipefail
cd "$(dirname "$0")/.."

# For every build of the tests: nobody reads debug information there.
export SWIFT_OPTIONS=${SWIFT_OPTIONS--debug-info-format none}

lint() {
    swift format lint --strict --recursive Package.swift Sources Tests Templates Examples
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

simulations='BrokerRuntimeTests.(Cluster)?LifeTests'

# All at once, the simulations would starve the tests that wait for answers.
units() { swift_test --parallel --experimental-maximum-parallelization-width 4 --skip "$simulations"; }

# Lives of log directories and of clusters, with every fault there is.
lives() {
    SWIFT_DETERMINISTIC_HASHING=1 BROKER_LIFE_COUNT=400 BROKER_CLUSTER_COUNT=200 swift_test --filter "$simulations"
}

# Templates and examples, outside the repository.
templates() {
    Scripts/setup.sh tests
    Tests/Templates/run.sh
}

# What the documentation says.
docs() {
    Scripts/setup.sh tests
    Tests/Documentation/run.sh
}

# Against $BROKER, or else the debug build.
clients() {
    Scripts/setup.sh tests
    [ -n "${BROKER-}" ] || swift build $SWIFT_OPTIONS --product broker
    BROKER=${BROKER:-$(swift build --show-bin-path)/broker} .venv/bin/pytest -q "$@" Tests/Interop
}

# Real clients against the broker.
interop() { clients -n 2 -m 'not alone'; }

# Those of them that need the machine for themselves.
alone() { clients -m alone; }

# What requests cost, in instructions of the static executable.
cost() {
    Scripts/setup.sh tests
    Scripts/dist.sh
    Benchmarks/instructions.sh
}

# The Debian package, the container and the pods.
packages() {
    Scripts/setup.sh tests
    Scripts/dist.sh
    Scripts/package-debian.sh
    PYTHONPATH=Tests/Interop .venv/bin/pytest -q Tests/Packages
}

# Fuzzing, briefly.
fuzz() {
    Tests/Fuzz/run.sh "${FUZZ_SECONDS:-10}"
}

run() {
    for part in "$@"; do
        printf '\n== %s\n' "$part" >&2
        begun=$SECONDS
        # What it exports is not for the next.
        ("$part")
        printf '== %s passed in %s s\n' "$part" $((SECONDS - begun)) >&2
    done
}

# Runs parts, and a command in the time that they leave: beside COMMAND PART…
beside() {
    told=$(mktemp)
    set -m
    # Not by nice, which SwiftPM takes back.
    chrt --idle 0 sh -c "$1" </dev/null >"$told" 2>&1 &
    set +m
    trap 'kill -- -$! 2>/dev/null || true; rm -f "$told"' EXIT
    run "${@:2}"
    printf '\n== %s\n' "$1" >&2
    tail -n +1 -f --pid=$! "$told"
    wait $!
    rm "$told"
    trap - EXIT
}

if [ $# -gt 0 ]; then
    run "$@"
else
    swift package resolve
    beside Scripts/dist.sh lint units templates docs
    run cost packages
    # Clients mostly wait, and simulations never do.
    BROKER=$PWD/dist/broker beside 'Tests/Fuzz/run.sh 0 & Scripts/test.sh lives && wait $!' interop alone
    run fuzz
fi
