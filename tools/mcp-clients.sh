#!/usr/bin/env bash
# Runs the MCP conformance suite and the official TypeScript and Python clients against a real node.
# It runs $RAFTBOARD_BIN, or builds the program if that is not set.
set -euo pipefail
cd "$(dirname "$0")/.."
. tools/common.sh
python_tools
npm_tools mcp-clients

work=$(mktemp -d)
node_pid=
trap '[ -z "$node_pid" ] || { kill "$node_pid" && wait "$node_pid"; } || true; rm -rf "$work"' EXIT
binary=$(realpath "${RAFTBOARD_BIN:-$work/raftboard}")
[ -n "${RAFTBOARD_BIN:-}" ] || go build -o "$binary" ./cmd/raftboard
unset "${!RAFTBOARD_@}"

# Node looks for packages beside the script, and they must stay out of the repository.
cp tools/mcp-clients/* "$work"
cd "$work"
ln -s "$node_modules" .
tsc --noEmit --strict --skipLibCheck --module nodenext --types node ./*.ts

touch node.log
"$binary" dev --grpc-addr 127.0.0.1:0 --http-addr 127.0.0.1:0 >node.log 2>&1 &
node_pid=$!
deadline=$((SECONDS + 120))
until endpoint=$(sed -n 's/^gRPC \([^ ]*\) is ready.*/\1/p' node.log) && [ -n "$endpoint" ]; do
  if ! kill -0 "$node_pid" || ((SECONDS > deadline)); then
    echo "the node did not start: $(cat node.log)" >&2
    exit 1
  fi
  sleep 0.1
done
url=$(sed -n 's/.*MCP at //p' node.log)

# The clients connect by the configurations that users get.
"$binary" -q mcp config claude-code --endpoints "$endpoint" --as typescript >stdio.json
"$binary" -q mcp config claude-code --url "$url" --as typescript >http.json
"$binary" -q mcp config codex --endpoints "$endpoint" --as python >stdio.toml
"$binary" -q mcp config codex --url "$url" --as python >http.toml
timeout 300 node conformance.ts "$url"
timeout 300 node client.ts stdio.json http.json
timeout 300 python client.py stdio.toml http.toml
