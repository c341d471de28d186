#!/usr/bin/env bash
# Prints the path of an artifact of COMMIT (default: the last release), and builds it on first use.
# All clones share the artifacts, in $STARLING_CACHE. Callers must not change them.
#
#   test/compat/artifact.sh KIND [COMMIT]
#
#   source       the source tree
#   documented   the names in the code of the user docs and examples, one per line
#   edge-node    the binary
#   go-api       the exported Go API, as written by apidiff
#   actions      the actions of the permission table
#   go-adapter   the Go SDK's conformance adapter
#   kotlin       a folder with the Kotlin SDK (sdk.jar) and its conformance adapter (adapter/)
#   dart, swift  a folder with that SDK's API (api/) and its conformance adapter (adapter)
set -euo pipefail
cd "$(dirname "$0")/../.."
. .ci/flags
. .ci/tools
. .ci/kotlin
. .ci/dart
. .ci/swift
root=$PWD
kind=${1:?usage: $0 KIND [COMMIT]}
last=$(.ci/last-release)
commit=$(git rev-parse --verify "${2:-$last}^{commit}")
export GOTOOLCHAIN=local
export GOGC=400 GOMEMLIMIT=2GiB # the compiler trades memory for time

fail() { echo "FAIL: $*" >&2 && exit 1; }

# Each make_KIND PATH writes one artifact. All but make_source run in the commit's source tree.

make_source() {
  mkdir "$1"
  git archive "$commit" | tar -x -C "$1"
  cd "$1"
  # Go takes a binary's version from the Git tag. Without a tag of its own this binary
  # could report the same version as the new one, and nodes would not see mixed releases.
  export GIT_CONFIG_GLOBAL=/dev/null
  git init --quiet
  git add --all --force
  git -c user.name=ci -c user.email=ci@localhost -c maintenance.auto=false commit --quiet --message "$commit"
  git tag "v0.0.0-g${commit:0:7}"
}

make_documented() {
  {
    # Code blocks, and code spans in other lines.
    git ls-files README.md docs/quickstart.md docs/guide docs/reference client/README.md 'sdk/*.md' ':!sdk/conformance' |
      grep '\.md$' | xargs awk -F '`' '/^ *```/ { code = !code; next } code { print; next } { for (i = 2; i < NF; i += 2) print $i }'
    git grep -hI '' -- examples ':!*lock*'
  } | grep -oE '[A-Za-z][A-Za-z0-9_-]*' | sort -u >"$1"
}

make_edge-node() { go build -buildvcs=true -o "$1" ./cmd/edge-node; }

make_go-api() { apidiff -m -w "$1" "$(go list -m)"; }

make_actions() { go run "$root/test/compat/testdata/actions.go" >"$1"; }

make_go-adapter() { go build -o "$1" ./sdk/conformance/goadapter; }

make_kotlin() {
  need_maven
  # Version 0 keeps this build apart from that of the working tree in Maven's local repository.
  SDK_VERSION=0 build_kotlin "$work" install -Dmaven.test.skip
  cd "$work/sdk/kotlin"
  sed -i '/>starling-client</ { n; s|>.*<|>0<|; }' consumer/pom.xml
  logged "$work/consumer.log" maven -f consumer kotlin:compile
  mkdir "$1"
  mv target/starling-client-0.jar "$1/sdk.jar"
  mv consumer/target/classes "$1/adapter"
}

make_dart() {
  dart_adapter "$work"
  dart_api "$work"
  mkdir "$1"
  mv "$work"/{adapter,api} "$1"
}

make_swift() {
  local checkout=$root
  build=$(mktemp -d) # the toolchain cannot see the cache
  trap 'rm -rf "$build"' EXIT
  swift_adapter "$build" debug
  swift_api "$build"
  mkdir "$1"
  mv "$build/api" "$1"
  mv "$build/consumer/.build/debug/Adapter" "$1/adapter"
}

dir=$cache/commits/$commit
case $kind in
source | documented | actions | kotlin | swift) ;;
dart) dir+=/dart-$dart_version ;; # the API includes what it inherits from Dart's libraries
edge-node | go-api | go-adapter) dir+=/$(go env GOVERSION GOOS GOARCH | paste -sd- -) ;;
*) echo "unknown artifact $kind: see $0" >&2 && exit 2 ;;
esac
mkdir -p "$dir"
dir=$(cd "$dir" && pwd)

if [ ! -e "$dir/$kind" ]; then
  from=$root
  [ "$kind" = source ] || from=$(test/compat/artifact.sh source "$commit")
  work=$(mktemp -d "$dir/tmp.XXXXXX")
  trap 'rm -rf "$work"' EXIT
  (
    cd "$from"
    "make_$kind" "$work/$kind"
  ) >&2
  # The rename is atomic. It fails for a folder that a concurrent call has put there first.
  mv "$work/$kind" "$dir/" || [ -e "$dir/$kind" ]
fi
echo "$dir/$kind"
