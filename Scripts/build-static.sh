#!/usr/bin/env bash
# Builds the products that are named as optimised static executables, into .build-dist/release.
set -euo pipefail
cd "$(dirname "$0")/.."
options=(
    -Xswiftc -static-executable
    # What the tests of the debug build look for is not looked for again on the way of every request.
    -Xswiftc -enforce-exclusivity=unchecked
    # A type that is made from its name at run time looks through all conformances of the executable: a third of a start.
    -Xswiftc -Xfrontend -Xswiftc -disable-concrete-type-metadata-mangled-name-accessors
)
if [ "$(uname)" = Linux ]; then
    # A static executable registers its unwinding tables, and sorts all of them when its first thread ends: 100 ms. With an
    # index made by the linker, and nobody who registers them, they are found where they are.
    options+=(-Xlinker --eh-frame-hdr -Xlinker --wrap=__register_frame_info -Xlinker --wrap=__deregister_frame_info)
fi
options+=(${RELEASE_OPTIONS-} $(Scripts/precompiled-headers.sh -O2))
# The optimizer is 7 % quicker with huge pages.
export GLIBC_TUNABLES=glibc.malloc.hugetlb=1:glibc.malloc.tcache_count=1000:glibc.malloc.top_pad=67108864
for product in "$@"; do
    swift build -c release --product "$product" --scratch-path .build-dist "${options[@]}"
done
