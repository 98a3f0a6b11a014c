#!/usr/bin/env bash
# Checks this tree against the releases in tools/common.sh (docs/testing.md). FLAGS go to go test, unless a line says otherwise.
#   tools/compat.sh fixtures        the stored data, backups and long logs of each release, and the protocol; it builds no release
#   tools/compat.sh manual [FLAGS]  the programs of the newest release's manual, on this tree
#   tools/compat.sh upgrade [FLAGS] a rolling upgrade from the newest release, and the way back, under its workers
#   tools/compat.sh test [FLAGS]    the upgrade of each release's clusters and backups, and all that upgrade runs
#   tools/compat.sh logs [FLAGS]    the replay of all logs that a release records, of which the stored ones are a sample
#   tools/compat.sh store [PARTS]   makes the fixtures of $RELEASE, or only these parts of them: logs, data
#   tools/compat.sh speed [FLAGS]   measures raftboard bench of both versions in turn, or at once with TOGETHER=1, $ROUNDS times; FLAGS go to bench
#   tools/compat.sh binary          prints the path of each released binary, oldest first
# RELEASE=0.2.0 leaves out the other releases. The new binary is $RAFTBOARD_BIN, or is built if that is not set.
set -euo pipefail
cd "$(dirname "$0")/.."
. tools/common.sh
. tools/fixtures.sh

compat=tools/e2e/compat
testdata=$compat/testdata
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
# No test may find the developer's profiles.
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

# refresh_tree unpacks the release again if its overlays have changed. The path stays the same, because it is
# a part of the keys in Go's build cache.
refresh_tree() {
  local sum
  sum=$(checksum "$testdata/overlay")
  mkdir -p "$cache"
  (
    flock 9
    [ ! -e "$old/.unpacked-$sum" ] || exit 0
    rm -rf "$old"
    unpack "$old"
    touch "$old/.unpacked-$sum"
  ) 9>"$old.lock"
}

# unpack DIR makes the tree of the release, with the overlays of itself and of earlier releases, which record its logs.
unpack() {
  local other overlay
  mkdir "$1"
  git archive "$release" | tar -x -C "$1"
  for other in "${releases[@]:0:index+1}"; do
    overlay=$testdata/overlay/$other
    [ ! -d "$overlay" ] || cp -R "$overlay/fsm" "$1"
    [ ! -e "$overlay/recorder.sed" ] || sed -i.orig -f "$overlay/recorder.sed" "$1"/fsm/*_test.go
  done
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

# install_typescript TREE DIR makes a project that has installed the TypeScript package of a tree.
install_typescript() {
  mkdir "$2"
  # The script of a release asks git for the earlier releases.
  GIT_DIR=$(git rev-parse --absolute-git-dir) "$1/tools/typescript.sh" pack "$2" >/dev/null
  echo '{"type":"module"}' >"$2/package.json"
  (cd "$2" && npm install --offline --no-audit --no-fund --loglevel error ./raftboard-*.tgz >/dev/null)
}

check_behaviour() {
  build_both
  if [ "$number" != "$newest" ]; then
    set -- -run '^TestEachRelease' "$@"
  else
    python_tools
    export COMPAT_OLD_PROJECT=$cache/typescript-of-$release
    once "$COMPAT_OLD_PROJECT" install_typescript "$old"
  fi
  COMPAT_OLD_TREE=$old COMPAT_OLD_LEVEL=$(old_level) go test -vet=off -tags compat -count 1 -parallel 6 -timeout 20m "./$compat" "$@"
}

check_upgrade() {
  check_behaviour -run '^TestARollingUpgrade' "$@" | tee "$scratch/upgrade.log"
  ! grep -qF 'no tests to run' "$scratch/upgrade.log" || fail "no upgrade was tested: correct the test's name in tools/compat.sh"
}

check_manual() {
  build_new
  python_tools
  npm_tools typescript client/typescript
  hash jq curl || fail "install jq and curl, which the manual's programs use"
  install_typescript . "$scratch/project"
  ln -s "$node_modules/@types" "$scratch/project/node_modules"
  COMPAT_OLD_TREE=$old COMPAT_PROJECT=$scratch/project go test -vet=off -tags compat -count 1 -parallel 4 -timeout 20m "./$compat/manual" "$@"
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
  echo "usage: [RELEASE=NUMBER] tools/compat.sh fixtures | binary | store [PARTS] | manual|upgrade|test|logs|speed [FLAGS]" >&2
  echo "The releases are ${release_numbers[*]}." >&2
  exit 2
}

newest=${release_numbers[-1]}
[[ -z ${RELEASE:-} || " ${release_numbers[*]} " == *" $RELEASE "* ]] || usage
case ${1:-} in
  fixtures) check_fixtures ;;
  manual | upgrade) RELEASE=$newest each_release with_tree "check_$1" "${@:2}" ;;
  logs) each_release with_tree check_logs "${@:2}" ;;
  test) each_release with_tree check_behaviour "${@:2}" ;;
  store) each_release with_tree store_fixtures "${@:2}" ;;
  speed) each_release with_tree compare_speed "${@:2}" ;;
  binary) each_release with_tree print_binary ;;
  *) usage ;;
esac
