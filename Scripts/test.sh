#!/usr/bin/env bash
# Runs every test, part by part; with names of parts only those.
set -euo pipefail
cd "$(dirname "$0")/.."

lint() {
    swift format lint --strict --recursive Package.swift Sources Tests Templates Examples
}

units() {
    local log passed=true
    log=$(mktemp)
    # Imports are held against Package.swift; and all at once, the simulations would starve the tests that wait for answers.
    swift test --explicit-target-dependency-import-check error --disable-xctest --parallel \
        --experimental-maximum-parallelization-width 4 --skip 'BrokerRuntimeTests.(Cluster)?LifeTests' 2>&1 \
        | tee "$log" || passed=false
    # A process that ends in the middle says nothing of what it has not run.
    if ! $passed || ! grep -q 'Test run with .* passed' "$log"; then
        # Once more where it is looked for: among a thousand tests that passed nobody finds it.
        printf '\nThe unit tests failed, or did not run to their end:\n' >&2
        grep -aE '✘|error:|Fatal' "$log" | head -50 >&2
        exit 1
    fi
    rm -f "$log"
}

# Lives of log directories and of clusters, with every fault there is.
lives() {
    SWIFT_DETERMINISTIC_HASHING=1 BROKER_LIFE_COUNT=400 BROKER_CLUSTER_COUNT=200 swift test --disable-xctest \
        --filter 'BrokerRuntimeTests.(Cluster)?LifeTests'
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

clients() {
    Scripts/setup.sh tests
    swift build --product broker
    BROKER="$(swift build --show-bin-path)/broker" .venv/bin/pytest -q "$@" Tests/Interop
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

if [ $# -eq 0 ]; then
    set -- lint units lives templates docs interop alone cost packages fuzz
    # The static executable and the fuzzers are built in the time that other parts leave. What fails is done again by its part, which says why.
    swift package resolve
    set -m
    # Not by nice, which SwiftPM takes back.
    chrt --idle 0 sh -c 'Tests/Fuzz/run.sh 0 & Scripts/dist.sh; wait' </dev/null >/dev/null 2>&1 &
    set +m
    trap 'kill -- -$! 2>/dev/null || true' EXIT
fi
for part in "$@"; do
    printf '\n== %s\n' "$part" >&2
    begun=$SECONDS
    if [ "$part" = cost ]; then wait && trap - EXIT; fi
    # What it exports is not for the next.
    ("$part")
    printf '== %s passed in %s s\n' "$part" $((SECONDS - begun)) >&2
done
