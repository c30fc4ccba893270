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

# Lives of a log directory, with every fault there is.
lives() {
    SWIFT_DETERMINISTIC_HASHING=1 BROKER_LIFE_COUNT=400 BROKER_CLUSTER_COUNT=100 swift test --disable-xctest \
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

# Real clients against the broker.
interop() {
    Scripts/setup.sh tests
    swift build --product broker
    BROKER="$(swift build --show-bin-path)/broker"
    export BROKER
    .venv/bin/pytest -q -n 2 -m 'not alone' Tests/Interop
    .venv/bin/pytest -q -m alone Tests/Interop
}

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

[ $# -gt 0 ] || set -- lint units lives templates docs interop cost packages fuzz
for part in "$@"; do
    printf '\n== %s\n' "$part" >&2
    begun=$SECONDS
    # What it exports is not for the next.
    ("$part")
    printf '== %s passed in %s s\n' "$part" $((SECONDS - begun)) >&2
done
