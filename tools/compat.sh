#!/usr/bin/env bash
# Checks this tree against each release in tools/common.sh (docs/testing.md). These commands read the stored fixtures:
#   tools/compat.sh fixtures        data, backups, every API and the long logs; go test ./... replays the short ones
#   tools/compat.sh api             only the Go API, the protocol, the command line and the names in Python and TypeScript
# The others build the releases from git history. FLAGS go to go test, unless a line says otherwise.
#   tools/compat.sh                 every check
#   tools/compat.sh upgrade [FLAGS] a rolling upgrade from the newest release
#   tools/compat.sh logs [FLAGS]    the replay of all logs that a release records, of which the stored ones are a sample
#   tools/compat.sh test [FLAGS]    data, backups, the upgrade, the command line and the Go client
#   tools/compat.sh faces [FLAGS]   HTTP and MCP
#   tools/compat.sh python [FLAGS]  the released Python client's own tests; FLAGS go to pytest
#   tools/compat.sh typescript [PATTERN]          the released TypeScript client's own tests
#   tools/compat.sh python-library [FLAGS]        the released Python tests, on the package of this tree
#   tools/compat.sh typescript-library [PATTERN]  the released TypeScript tests, on the package of this tree
#   tools/compat.sh store [PARTS]   makes the fixtures of $RELEASE, or only these parts of them: logs, data, api
#   tools/compat.sh speed [FLAGS]   measures raftboard bench of both versions in turn, or at once with TOGETHER=1, $ROUNDS times; FLAGS go to bench
#   tools/compat.sh binary          prints the path of each released binary, oldest first
# RELEASE=0.2.0 leaves out the other releases. The new binary is $RAFTBOARD_BIN, or is built if that is not set.
set -euo pipefail
cd "$(dirname "$0")/.."
. tools/common.sh
. tools/fixtures.sh
. tools/released-suites.sh

compat=internal/e2e/compat
testdata=$compat/testdata
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
# The released tests know nothing of profiles, and must not find the developer's.
unset RAFTBOARD_PROFILE
export RAFTBOARD_CONFIG_DIR=$scratch/config

fail() {
  echo "$*" >&2
  exit 1
}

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

# refresh_tree unpacks the release again if its overlays or edits have changed. The path stays the same, because it is
# a part of the keys in Go's build cache.
refresh_tree() {
  local sum
  sum=$(checksum "$testdata"/{overlay,edits} cmd/raftboard/ports_test.go)
  mkdir -p "$cache"
  (
    flock 9
    [ ! -e "$old/.unpacked-$sum" ] || exit 0
    rm -rf "$old"
    unpack "$old"
    touch "$old/.unpacked-$sum"
  ) 9>"$old.lock"
}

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
    edit "$other/typescript.sed" "$1"/client/typescript/test/*.ts
  done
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

# record_once sets $recordings. The overlay of a later release does not make an earlier one record again.
record_once() {
  recordings=$cache/logs-$release-$(cd "$old" && checksum fsm/*_test.go fsm/testdata/*.txt)
  once "$recordings" record
}

check_logs() {
  record_once
  RELEASE=$number COMPAT_RECORDINGS=$recordings go test -vet=off -tags compat -count 1 -timeout 90m "./$compat/logs" "$@"
}

build_new() {
  export COMPAT_NEW_BINARY=${RAFTBOARD_BIN:-$scratch/new}
  [ -e "$COMPAT_NEW_BINARY" ] || go build -o "$scratch/new" ./cmd/raftboard
  COMPAT_NEW_BINARY=$(realpath "$COMPAT_NEW_BINARY")
}

build_both() {
  once "$binary" build
  export COMPAT_OLD_BINARY=$binary
  build_new
}

old_level() { git grep -hE '^const MaxLevel = [0-9]+$' "$release" -- fsm | cut -d' ' -f4; }

check_behaviour() {
  build_both
  COMPAT_OLD_TREE=$old COMPAT_OLD_LEVEL=$(old_level) go test -vet=off -tags compat -count 1 -parallel 6 -timeout 20m "./$compat" "$@"
}

check_upgrade() {
  check_behaviour -run '^TestARollingUpgrade' "$@" | tee "$scratch/upgrade.log"
  ! grep -qF 'no tests to run' "$scratch/upgrade.log" || fail "no upgrade was tested: correct the test's name in tools/compat.sh"
}

# The first release has neither an HTTP port nor a Python client.
has_faces() { [ "$number" != "${release_numbers[0]}" ]; }

has_typescript() { git cat-file -e "$release:client/typescript" 2>/dev/null; }

check_faces() {
  has_faces || return 0
  build_both
  go test -vet=off -tags compat -count 1 "./$compat/faces" "$@"
}

# Each version runs its own client and nodes, and every other round begins with the new one. With TOGETHER=1 both run at once,
# so that they meet the same noise. A figure is the geometric mean of the rounds' ratios, plus and minus two standard errors.
# From about 20 rounds on, that is a 95 % interval.
compare_speed() {
  hash jq || fail "install jq, which computes the ratios"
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

print_binary() {
  once "$binary" build
  echo "$binary"
}

# each_release COMMAND... runs COMMAND for each chosen release, with the variables that describe it.
each_release() {
  local index release number old binary fixtures
  for index in "${!releases[@]}"; do
    release=${releases[index]} number=${release_numbers[index]}
    [ "$number" = "${RELEASE:-$number}" ] || continue
    old=$cache/tree-$release binary=$cache/released-$release.bin fixtures=$PWD/$testdata/releases/$number
    "$@"
  done
}

with_tree() {
  echo "-- against $number (${SECONDS}s)" >&2
  refresh_tree
  "$@"
}

usage() {
  echo "usage: [RELEASE=NUMBER] tools/compat.sh [fixtures | api | binary | store [PARTS] | upgrade|logs|test|faces|speed [FLAGS]]" >&2
  echo "       [RELEASE=NUMBER] tools/compat.sh python[-library] [FLAGS] | typescript[-library] [PATTERN]" >&2
  echo "The releases are ${release_numbers[*]}." >&2
  exit 2
}

[[ -z ${RELEASE:-} || " ${release_numbers[*]} " == *" $RELEASE "* ]] || usage
case ${1:-all} in
  fixtures) check_fixtures ;;
  api) check_api ;;
  upgrade) RELEASE=${RELEASE:-${release_numbers[-1]}} each_release with_tree check_upgrade "${@:2}" ;;
  logs | faces) each_release with_tree "check_$1" "${@:2}" ;;
  python | typescript) each_release "check_$1" released "${@:2}" ;;
  python-library | typescript-library) each_release "check_${1%-library}" current "${@:2}" ;;
  test) each_release with_tree check_behaviour "${@:2}" ;;
  store) each_release with_tree store_fixtures "${@:2}" ;;
  speed) each_release with_tree compare_speed "${@:2}" ;;
  binary) each_release with_tree print_binary ;;
  all)
    check_fixtures
    for check in logs behaviour faces; do each_release with_tree "check_$check"; done
    for library in released current; do
      each_release check_python "$library"
      each_release check_typescript "$library"
    done
    ;;
  *) usage ;;
esac
