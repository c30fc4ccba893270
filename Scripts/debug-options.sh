#!/usr/bin/env bash
# Prints the options with which SwiftPM is quickest to make a debug build from nothing.
set -euo pipefail
cd "$(dirname "$0")/.."
# Options are split at blanks.
[[ $(uname) = Linux && $PWD != *\ * ]] || exit 0
# Each module in one piece, so that nothing is read and checked twice.
printf -- '-Xswiftc %s ' -wmo -disable-batch-mode -no-emit-module-separately-wmo -num-threads 2 -use-ld=lld
# SwiftPM looks for tests in the index, which needs nothing of C or of the system for that.
printf -- '-Xswiftc %s ' -index-store-path "$(swift build --show-bin-path)/index/store" -index-ignore-system-modules
echo --disable-index-store "$(Scripts/precompiled-headers.sh -O0)"
