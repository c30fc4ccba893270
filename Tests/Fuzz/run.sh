#!/bin/sh
# Fuzzes every decoder of the wire protocol, the parser of record batches, the codecs' decompressors, and what clients log in with:
# run.sh [SECONDS EACH], 0 only to build. Fails on a crash, a leak, a bound that is not kept, or readers that disagree.
#
# New inputs go to a temporary folder; only crashes stay, in ./crashes. The seeds in ./corpus-* are written by
#   BROKER_CORPUS="$PWD/corpus-WireFuzz" swift test --filter SeedCorpusTests
#   BROKER_CORPUS="$PWD" swift test --filter CodecSeedTests
set -eu
cd "$(dirname "$0")"
seconds=${1:-60}
# SwiftPM leaves `main` to libFuzzer only when it is told of the sanitizer itself.
sanitize="--sanitize=fuzzer --sanitize=address"
# It keeps the two in a set, and builds everything again whenever their order changes.
export SWIFT_DETERMINISTIC_HASHING=1
swift build -c release $sanitize ${RELEASE_OPTIONS-}
[ "$seconds" -gt 0 ] || exit 0
found=$(mktemp -d)
trap 'rm -rf "$found"' EXIT
mkdir -p crashes
built=$(swift build -c release $sanitize --show-bin-path)
names='WireFuzz RecordBatchFuzz CodecFuzz LoginFuzz'
(cd "$found" && mkdir $names)
printf '%s\n' $names | xargs -P 2 -I{} env "$built/{}" -max_total_time="$seconds" -max_len=4096 -timeout=10 \
    -rss_limit_mb=4096 -print_funcs=0 -artifact_prefix=crashes/{}- "$found/{}" corpus-{}
