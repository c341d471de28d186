#!/usr/bin/env bash
# Builds edge-node as it was at COMMIT and prints the folder that holds the result:
# source/ and edge-node. The folder is under bin/ and is reused by later calls.
#
#   test/compat/build-commit.sh COMMIT
set -euo pipefail
cd "$(dirname "$0")/../.."
[ "$(git rev-parse --is-shallow-repository)" = false ] || git fetch --quiet --unshallow
commit=$(git rev-parse --verify "${1:?usage: $0 COMMIT}^{commit}")
dir="$PWD/bin/commits/${commit:0:12}"
if [ ! -x "$dir/edge-node" ]; then
  rm -rf "$dir"
  mkdir -p "$dir/source"
  git archive "$commit" | tar -x -C "$dir/source"
  (
    cd "$dir/source"
    # Go takes a binary's version from the Git tag. Without a tag of its own this binary
    # could report the same version as the new one, and nodes would not see mixed releases.
    export GIT_CONFIG_GLOBAL=/dev/null
    git init --quiet
    git add --all --force
    git -c user.name=ci -c user.email=ci@localhost commit --quiet --message "$commit"
    git tag "v0.0.0-g${commit:0:7}"
  )
  go build -C "$dir/source" -buildvcs=true -o "$dir/edge-node.tmp" ./cmd/edge-node
  mv "$dir/edge-node.tmp" "$dir/edge-node"
fi
echo "$dir"
