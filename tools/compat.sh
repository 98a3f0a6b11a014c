#!/usr/bin/env bash
# Checks this tree against each release in tools/common.sh, which it builds from git history (docs/testing.md).
#   tools/compat.sh                 every check
#   tools/compat.sh api             only the Go API and the protocol
#   tools/compat.sh logs [FLAGS]    only the replay of logs; FLAGS go to go test
#   tools/compat.sh test [FLAGS]    only data, backups, the upgrade, the command line and the Go client; FLAGS go to go test
#   tools/compat.sh faces [FLAGS]   only HTTP, MCP and the names of the Python package; FLAGS go to go test
#   tools/compat.sh python [FLAGS]  only the released Python client's own tests; FLAGS go to pytest
#   tools/compat.sh speed [FLAGS]   measures raftboard bench of both versions in turn, or at once with TOGETHER=1, $ROUNDS times; FLAGS go to bench
#   tools/compat.sh binary          prints the path of each released binary, oldest first
# RELEASE=0.2.0 leaves out the other releases. The new binary is $RAFTBOARD_BIN, or is built if that is not set.
set -euo pipefail
cd "$(dirname "$0")/.."
. tools/common.sh

testdata=deploy/internal/compat/testdata
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
# The released tests know nothing of profiles, and must not find the developer's.
unset RAFTBOARD_PROFILE
export RAFTBOARD_CONFIG_DIR=$scratch/config

# once PATH COMMAND... has COMMAND make the file or directory that its last argument names, and keeps that as PATH.
once() {
  mkdir -p "$cache"
  (
    flock 9
    [ ! -e "$1" ] || exit 0
    rm -rf "$1.part"
    "${@:2}" "$1.part"
    mv "$1.part" "$1"
  ) 9>"$1.lock"
}

checksum() { find "$@" -type f | LC_ALL=C sort | xargs tail -n +1 | cksum | cut -d' ' -f1; }

# unpack DIR makes the tree of the release. It gets the overlays of itself and of earlier releases, and then
# the edits of itself and of later ones.
unpack() {
  local other
  mkdir "$1"
  git archive "$release" | tar -x -C "$1"
  [ -e "$1/cmd/raftboard/ports_test.go" ] || cp cmd/raftboard/ports_test.go "$1/cmd/raftboard"
  for other in "${releases[@]:0:index+1}"; do
    [ ! -d "$testdata/overlay/$other" ] || cp -R "$testdata/overlay/$other/." "$1"
    edit "$other/recorder.sed" "$1"/fsm/*_test.go
  done
  for other in "${releases[@]:index}"; do
    edit "$other/scripts.sed" "$1"/cmd/raftboard/testdata/script*/*.txtar
    edit "$other/go.sed" "$1"/cmd/raftboard/*_test.go
    edit "$other/python.sed" "$1"/client/python/tests/*.py
  done
  # CI runs the Python tests of all releases at once. They reserve no ports, so each release gets a range of its own.
  local cluster=$1/client/examples/faces/cluster.py first=$((10000 + 1000 * index))
  [ ! -e "$cluster" ] || sed -i.orig "s/randrange(20_000, 32_000)/randrange($first, $first + 1000)/" "$cluster"
}

edit() {
  if [ -e "$testdata/edits/$1" ] && [ -e "$2" ]; then sed -i.orig -f "$testdata/edits/$1" "${@:2}"; fi
}

build() { go build -C "$old" -buildvcs=false -o "$1" ./cmd/raftboard; }

record() {
  mkdir "$1"
  COMPAT_RECORDINGS=$1 go test -C "$old" -count 1 -vet=off -tags long -timeout 90m ./fsm -run '^TestCompatRecords' \
    -rapid.seed 1 -rapid.checks 100 -rapid.steps 100
}

describe_api() { (cd "$old" && apidiff -m -w "$1" raftboard); }

check_api() {
  packaged_tool buf 1.66.0 github.com/bufbuild/buf/cmd/buf
  # FILE is the strictest set of rules. Unlike WIRE_JSON it also notices a deleted RPC or message.
  buf breaking --against "$old" --config '{"version":"v2","modules":[{"path":".","excludes":["tools"]}],"breaking":{"use":["FILE"]}}'

  local version=0.0.0-20261014143641-f0251eb4aa3e
  go_tool apidiff $version golang.org/x/exp/cmd/apidiff
  local old_api=$cache/api-$release-$version
  once "$old_api" describe_api
  [ -e "$scratch/new.api" ] || apidiff -m -w "$scratch/new.api" raftboard
  apidiff -m -incompatible "$old_api" "$scratch/new.api" >"$scratch/changes"
  # apidiff exits with 0 whatever it finds. MaxLevel is meant to rise.
  if grep -vE '^- \./fsm(/pb)?\.MaxLevel: value changed' "$scratch/changes"; then
    echo "these changes break programs written against $number: keep the old names and add new ones beside them" >&2
    exit 1
  fi
  echo "the Go API and the protocol are compatible with $number"
}

check_logs() {
  local recordings
  recordings=$cache/logs-$release-$(checksum "$testdata"/overlay/*/fsm "$testdata"/edits/*/recorder.sed)
  once "$recordings" record
  COMPAT_RECORDINGS=$recordings go test -vet=off -tags compat -count 1 -timeout 90m ./deploy/internal/compat/logs "$@"
}

build_both() {
  once "$binary" build
  export COMPAT_OLD_BINARY=$binary COMPAT_NEW_BINARY=${RAFTBOARD_BIN:-$scratch/new}
  [ -e "$COMPAT_NEW_BINARY" ] || go build -o "$scratch/new" ./cmd/raftboard
  COMPAT_NEW_BINARY=$(realpath "$COMPAT_NEW_BINARY")
}

check_behaviour() {
  build_both
  COMPAT_OLD_TREE=$old COMPAT_OLD_LEVEL=$(git grep -hE '^const MaxLevel = [0-9]+$' "$release" -- fsm | cut -d' ' -f4) \
    go test -vet=off -tags compat -count 1 -parallel 6 -timeout 20m ./deploy/internal/compat "$@"
}

# The first release has neither an HTTP port nor a Python client.
has_faces() { [ -d "$old/client/python" ]; }

check_faces() {
  has_faces || return 0
  python_tools
  python -B deploy/internal/compat/faces/python_api.py "$old/client/python/src" client/python/src
  build_both
  go test -vet=off -tags compat -count 1 ./deploy/internal/compat/faces "$@"
}

check_python() {
  has_faces || return 0
  python_tools
  build_both
  # Installing the released package tests nothing of this tree.
  (cd "$old/client/python" && RAFTBOARD_BIN=$COMPAT_NEW_BINARY python -m pytest -q -p no:cacheprovider --disable-plugin-autoload \
    -k 'not test_it_installs' "$@")
}

# Each version runs its own client and nodes, and every other round begins with the new one. With TOGETHER=1 both run at once,
# so that they meet the same noise. A figure is the geometric mean of the rounds' ratios, plus and minus two standard errors.
# From about 20 rounds on, that is a 95 % interval.
compare_speed() {
  hash jq || { echo "install jq, which computes the ratios" >&2; exit 1; }
  build_both
  local round first sides=(OLD NEW)
  for round in $(seq "${ROUNDS:-20}"); do
    bench "${sides[0]}" "$round" "$@" &
    first=$!
    [ -n "${TOGETHER:-}" ] || wait "$first"
    bench "${sides[1]}" "$round" "$@" || { wait; exit 1; }
    wait "$first"
    sides=("${sides[1]}" "${sides[0]}")
  done
  jq --slurp --raw-output '
    def ratios(figure): group_by(.round) | map(INDEX(.side) | (.NEW | figure) / (.OLD | figure));
    def mean: add / length;
    def spread: map(log) | mean as $m | (2 * (map(. - $m | . * .) | add / ([length - 1, 1] | max) / length | sqrt)) as $error
      | [$m, $m - $error, $m + $error] | map(exp * 100 | round / 100) | "\(.[0]) (\(.[1])–\(.[2]))";
    "| work | callers | rate | CPU time of an operation |", "|---|---|---|---|",
    (group_by(.workload, .callers)[] | "| \(.[0].workload) | \(.[0].callers) | \(ratios(.ops_per_s) | spread) | "
      + "\(ratios(.node_cpu_us_per_op + .client_cpu_us_per_op) | spread) |")' "$scratch"/bench-*
}

# bench OLD|NEW ROUND FLAGS...
bench() {
  local program=COMPAT_$1_BINARY
  env -u RAFTBOARD_ENDPOINTS "${!program}" bench --warmup 1s --duration 2s "${@:3}" -o jsonl |
    jq --arg side "$1" --arg round "$2" '. + {$side, $round}' >"$scratch/bench-$1-$2"
}

if [[ ! ${1:-all} =~ ^(all|api|logs|test|faces|python|speed|binary)$ || " ${release_numbers[*]} " != *" ${RELEASE:-${release_numbers[0]}} "* ]]; then
  echo "usage: [RELEASE=NUMBER] tools/compat.sh [api | binary | logs|test|faces|python|speed [FLAGS]]; the releases are ${release_numbers[*]}" >&2
  exit 2
fi
for index in "${!releases[@]}"; do
  release=${releases[index]} number=${release_numbers[index]}
  [ "$number" = "${RELEASE:-$number}" ] || continue
  echo "-- against $number (${SECONDS}s)" >&2
  old=$cache/tree-$release-$(checksum "$testdata" cmd/raftboard/ports_test.go)
  binary=$cache/released-$release.bin
  once "$old" unpack
  case ${1:-all} in
    api) check_api ;;
    logs) check_logs "${@:2}" ;;
    test) check_behaviour "${@:2}" ;;
    faces) check_faces "${@:2}" ;;
    python) check_python "${@:2}" ;;
    speed) compare_speed "${@:2}" ;;
    binary) once "$binary" build; echo "$binary" ;;
    all) check_api; check_logs; check_behaviour; check_faces; check_python ;;
  esac
done
