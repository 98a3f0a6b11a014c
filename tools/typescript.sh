#!/usr/bin/env bash
# Checks and packs client/typescript.
#   tools/typescript.sh lint              Biome, and strict TypeScript on the package, its tests and the examples of its page
#   tools/typescript.sh fix               format the sources
#   tools/typescript.sh test [FILE...]    test the packed package against real nodes; name a file as worker or worker.test.ts,
#                                         and choose among its tests with --test-name-pattern=PATTERN
#   tools/typescript.sh pack DIR          leave the tarball of npm pack in DIR
# It runs $RAFTBOARD_BIN, or builds the program if that is not set.
set -euo pipefail
caller=$PWD
cd "$(dirname "$0")/.."
. tools/common.sh
node_tools
npm_tools typescript client/typescript
root=$PWD

# Node looks for packages above the script, and they must stay out of the repository.
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cp -r client/typescript/{src,test,*.json} "$work"
ln -s "$node_modules" "$work/node_modules"
cd "$work"

pack() { npm pack --loglevel error --pack-destination "$1"; }

# Each block of the page becomes a program. Those without an import of the package get its first two lines.
compile_tests() {
  awk '/^```ts$/ { file = "test/page" ++n ".ts"; getline
         if (!/"raftboard"/) print "import { connect } from \"raftboard\";\nconst board = await connect();" >file }
       /^```$/ { file = "" } file { print >file }' "$root/docs/typescript.md"
  tsc -p test "$@"
}

# The tests run in a project of their own, which has installed the tarball.
prepare() {
  local binary
  binary=$(cd "$root" && realpath "${RAFTBOARD_BIN:-$work/raftboard}")
  [ -n "${RAFTBOARD_BIN:-}" ] || go build -C "$root" -o "$binary" ./cmd/raftboard
  unset "${!RAFTBOARD_@}"
  export TEST_BINARY=$binary TEST_ROOT=$root RAFTBOARD_CONFIG_DIR=$work/config
  pack "$work"
  compile_tests --noCheck --noResolve # lint checks their types, and reading those of the model libraries takes most of the time
  cd built
  echo '{"type":"module"}' >package.json
  npm install --offline --no-audit --no-fund --loglevel error ../raftboard-*.tgz
}

case ${1:-} in
lint)
  biome ci --error-on-warnings --colors=off
  tsc
  compile_tests
  ;;
fix)
  biome check --write --linter-enabled=false
  cp -r src test "$root/client/typescript"
  ;;
test)
  files=() options=()
  for argument in "${@:2}"; do
    if [[ $argument == -* ]]; then
      options+=("$argument")
      continue
    fi
    name=$(basename "$argument" .test.ts)
    # Node would skip a missing file without a word if another one exists.
    [ -f "test/$name.test.ts" ] || { echo "client/typescript/test has no $name.test.ts" >&2; exit 2; }
    files+=("./$name.test.js")
  done
  prepare
  ((${#files[@]})) || files=( ./*.test.js )
  mkdir "$work/tmp" # workers keep refused results there
  # A file spends about half of its time waiting for leases and timers, so four of them keep two cores busy.
  TMPDIR=$work/tmp timeout 600 node --test --test-concurrency=4 --test-reporter=spec "${options[@]}" "${files[@]}"
  ;;
pack)
  target=$(cd "$caller" && mkdir -p "${2:?give the directory for the tarball}" && realpath "$2")
  pack "$target"
  ;;
*)
  echo "usage: tools/typescript.sh lint | fix | test [FILE...] | pack DIR" >&2
  exit 2
  ;;
esac
