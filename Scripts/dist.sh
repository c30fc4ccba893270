#!/usr/bin/env bash
# Builds dist/broker, one static executable without any library beside it, and its manual pages.
set -euo pipefail
cd "$(dirname "$0")/.."
Scripts/build-static.sh broker generate-manual
built=.build-dist/release
mkdir -p dist
# One that runs stays as it is.
rm -rf dist/broker dist/broker.debug dist/man
cp "$built/broker" dist/broker
cp dist/broker dist/broker.debug
strip dist/broker
mkdir dist/man
"$built/generate-manual" dist/broker --multi-page --output-directory dist/man
# man(1) finds broker-topics-create as 'man broker topics create'.
for page in dist/man/*.*.1; do
    name=$(basename "$page" .1)
    mv "$page" "dist/man/${name//./-}.1"
done
sed -Ei '/^\.(Xr|Dt) /{:again; s/^(\.\w\w [[:alpha:]-]+)\.([[:alpha:]])/\1-\2/; t again}' dist/man/*.1
ls -l dist
