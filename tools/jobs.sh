#!/usr/bin/env bash
# Measures the CPU time of real jobs from Go, Python and TypeScript, beside BullMQ. `go doc -C tools/peerbench ./jobs` has the method.
#   tools/jobs.sh [FLAGS]                  --help lists the flags
#   RELEASE=0.6.0 tools/jobs.sh [FLAGS]    also measures that release's binary with its own libraries, and a job on one slot
# It runs $RAFTBOARD_BIN, or builds the program if that is not set. $PROGRAMS names a new directory in which what it builds stays.
set -euo pipefail
cd "$(dirname "$0")/.."
. tools/common.sh
jobs=tools/peerbench/jobs

if [[ ${RELEASE:-} == 0.[1-4].* ]]; then
  echo "release $RELEASE has no steps: set RELEASE to 0.5.0 or later" >&2
  exit 2
fi
. tools/peerbench/programs.sh
conda_tools redis redis-server=8.8.0
npm_tools bullmq $jobs/clients/bullmq
bullmq_modules=$node_modules

# build_clients TREE DIR gives the clients in DIR the libraries of TREE.
build_clients() {
  cp -R $jobs/clients "$2"
  ln -s "$bullmq_modules" "$2/bullmq/node_modules"
  add_libraries "$1" "$2"
  go build -C "$1" -buildvcs=false -o "$2/goclient" "$PWD/$jobs/goclient/main.go"
}

build_clients . "$programs/current"
add_binary "$programs/current"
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
run_benchmark "$programs/jobs" "${sides[@]}" "$@"
