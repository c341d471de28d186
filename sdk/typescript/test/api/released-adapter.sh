#!/usr/bin/env bash
# Runs the conformance adapter of the last release, from a copy that finds this package's dependencies.
set -euo pipefail
cd "$(dirname "$0")/../.."
source=$(../../test/compat/artifact.sh source)
mkdir -p node_modules/.released
cp -r "$source"/sdk/typescript/{package.json,dist,test} node_modules/.released
exec node node_modules/.released/test/conformance/adapter.js
