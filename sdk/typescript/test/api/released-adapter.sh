#!/usr/bin/env bash
# Runs the conformance adapter of the last release, from a copy that finds this package's dependencies.
set -euo pipefail
cd "$(dirname "$0")/../.."
source=$(../../test/compat/artifact.sh source)
copy=node_modules/.released/$(../../.ci/last-release)
mkdir -p "$copy"
(
  flock 9 # several transcripts start it at once
  [ -e "$copy/complete" ] || cp -r "$source"/sdk/typescript/{package.json,dist,test} "$copy"
  touch "$copy/complete"
) 9>"$copy/lock"
exec node "$copy/test/conformance/adapter.js"
