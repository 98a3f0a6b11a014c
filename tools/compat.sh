#!/usr/bin/env bash
# Checks this tree against the released commit, which it builds from git history (docs/upgrade.md).
#   tools/compat.sh                 everything
#   tools/compat.sh api             only the Go API and the protocol
#   tools/compat.sh test [FLAGS]    only data, logs, upgrade and clients; FLAGS go to go test
#   tools/compat.sh binary          prints the path of the released binary
set -euo pipefail
cd "$(dirname "$0")/.."
. tools/common.sh

# The path stays the same between runs, because it is a part of the keys of Go's build cache.
old=$cache/released-$released
if [ ! -d "$old" ]; then
  mkdir -p "$cache"
  unpacked=$(mktemp -d "$old.XXXXXX")
  git archive "$released" | tar -x -C "$unpacked"
  if [ -d "$old" ]; then rm -r "$unpacked"; else mv "$unpacked" "$old"; fi
fi
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

# build_released builds once. The rename keeps a concurrent run from seeing half a file.
build_released() {
  if [ ! -x "$old.bin" ]; then
    go build -C "$old" -buildvcs=false -o "$old.bin.$$" ./cmd/raftboard
    mv "$old.bin.$$" "$old.bin"
  fi
}

check_api() {
  packaged_tool buf 1.66.0 github.com/bufbuild/buf/cmd/buf
  # FILE is the strictest set of rules. Unlike WIRE_JSON it also notices a deleted RPC or message.
  buf breaking --against "$old" --config '{"version":"v2","modules":[{"path":".","excludes":["tools"]}],"breaking":{"use":["FILE"]}}'

  go_tool apidiff 0.0.0-20261014143641-f0251eb4aa3e golang.org/x/exp/cmd/apidiff
  (cd "$old" && apidiff -m -w "$scratch/old.api" raftboard)
  apidiff -m -incompatible "$scratch/old.api" raftboard >"$scratch/changes"
  # apidiff exits with 0 whatever it finds. MaxLevel is meant to rise.
  if grep -v '^- \./fsm\.MaxLevel: value changed' "$scratch/changes"; then
    echo "these changes break programs written against $released: keep the old names and add new ones beside them" >&2
    exit 1
  fi
  echo "the Go API and the protocol are compatible with $released"
}

check_behaviour() {
  git archive "$released" cmd/raftboard/{testdata/script,main_test.go,examples_test.go} | tar -x -C "$old"
  # The released scripts pick ports that the kernel may give to another socket before they listen.
  cp cmd/raftboard/ports_test.go "$old/cmd/raftboard"
  sed -i.orig 's/freeAddr(ts)/unusedAddr()/' "$old/cmd/raftboard/main_test.go"
  sed -i.orig -f deploy/internal/compat/testdata/scripts.sed "$old"/cmd/raftboard/testdata/script/*.txtar
  # ^N is a citation, so the room's decision also rests on the three messages that its supporters name.
  sed -i.orig 's/rests on \[56\] records/rests on [89] records/' "$old/cmd/raftboard/examples_test.go"
  cp -R deploy/internal/compat/testdata/overlay/. "$old"
  build_released
  go build -o "$scratch/new" ./cmd/raftboard
  COMPAT_OLD_TREE=$old COMPAT_OLD_BINARY=$old.bin COMPAT_NEW_BINARY=$scratch/new \
    go test -vet=off -tags compat -count 1 ./deploy/internal/compat "$@"
}

case ${1:-all} in
  api) check_api ;;
  test) check_behaviour "${@:2}" ;;
  binary) build_released; echo "$old.bin" ;;
  all) check_api; check_behaviour ;;
  *) echo "usage: tools/compat.sh [api | binary | test [FLAGS]]" >&2; exit 2 ;;
esac
