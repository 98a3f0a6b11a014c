#!/usr/bin/env bash
# Times each feature through the command line, Go, HTTP, Python, TypeScript and MCP. `go doc -C tools/peerbench ./features` has the method.
#   tools/features.sh [FLAGS]    --help lists the flags
# It runs $RAFTBOARD_BIN, or builds the program if that is not set. $PROGRAMS names a new directory in which what it builds stays.
set -euo pipefail
cd "$(dirname "$0")/.."
. tools/common.sh
. tools/peerbench/programs.sh

cp tools/peerbench/features/clients/* "$programs"
add_libraries . "$programs"
add_binary "$programs"
go build -C tools/peerbench -o "$programs/features" ./features
run_benchmark "$programs/features" --programs "$programs" "$@"
