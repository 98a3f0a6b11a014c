#!/usr/bin/env bash
# Measures the CPU time of real jobs from Go, Python and TypeScript, beside BullMQ. `go doc -C tools/peerbench ./jobs` has the method.
#   tools/jobs.sh [FLAGS]                  --help lists the flags
#   RELEASE=0.5.0 tools/jobs.sh [FLAGS]    also measures that release's binary with its own libraries
# It runs $RAFTBOARD_BIN, or builds the program if that is not set. $PROGRAMS names a new directory in which what it builds stays.
set -euo pipefail
cd "$(dirname "$0")/.."
. tools/common.sh
jobs=tools/peerbench/jobs

if [[ ${RELEASE:-} == 0.[1-4].* ]]; then
  echo "release $RELEASE has no steps: set RELEASE to 0.5.0 or later" >&2
  exit 2
fi
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
programs=$(realpath "${PROGRAMS:-$work/programs}")
mkdir "$programs"

python_tools
conda_tools redis redis-server=8.8.0
npm_tools bullmq $jobs/clients/bullmq
bullmq_modules=$node_modules
npm_tools typescript client/typescript

# build_clients TREE DIR gives the clients in DIR the libraries of TREE.
build_clients() {
  local package=$2/node_modules/raftboard
  cp -R $jobs/clients "$2"
  ln -s "$bullmq_modules" "$2/bullmq/node_modules"
  cp -R "$1/client/python/src" "$2/python"
  mkdir -p "$package"
  cp "$1/client/typescript/package.json" "$package"
  tsc -p "$1/client/typescript" --typeRoots "$node_modules/@types" --outDir "$package/dist"
  go build -C "$1" -buildvcs=false -o "$2/goclient" "$PWD/$jobs/goclient/main.go"
}

build_clients . "$programs/current"
if [ -n "${RAFTBOARD_BIN:-}" ]; then
  cp "$RAFTBOARD_BIN" "$programs/current/raftboard"
else
  go build -o "$programs/current/raftboard" ./cmd/raftboard
fi
sides=(--current "$programs/current")

if [ -n "${RELEASE:-}" ]; then
  binary=$(tools/compat.sh binary)
  mkdir "$work/tree"
  for index in "${!releases[@]}"; do
    [ "${release_numbers[index]}" != "$RELEASE" ] || git archive "${releases[index]}" | tar -x -C "$work/tree"
  done
  build_clients "$work/tree" "$programs/earlier"
  cp "$binary" "$programs/earlier/raftboard"
  sides+=(--earlier "$programs/earlier")
fi

go build -C tools/peerbench -o "$programs/jobs" ./jobs
unset GOGC GOMEMLIMIT # The nodes would inherit what was meant for the compiler.
"$programs/jobs" "${sides[@]}" "$@"
