#!/usr/bin/env bash
# Runs the MCP conformance suite and the official TypeScript and Python clients against a real node.
# It runs $RAFTBOARD_BIN, or builds the program if that is not set.
set -euo pipefail
cd "$(dirname "$0")/.."
. tools/common.sh
python_tools
npm_tools mcp-clients

start_node

# Node looks for packages beside the script, and they must stay out of the repository.
cp tools/mcp-clients/* "$work"
cd "$work"
ln -s "$node_modules" .
tsc --noEmit --strict --skipLibCheck --module nodenext --types node ./*.ts

url=$(sed -n 's/.*MCP at //p' node.log)

# The clients connect by the configurations that users get.
"$binary" -q mcp config claude-code --endpoints "$endpoint" --as typescript >stdio.json
"$binary" -q mcp config claude-code --url "$url" --as typescript >http.json
"$binary" -q mcp config codex --endpoints "$endpoint" --as python >stdio.toml
"$binary" -q mcp config codex --url "$url" --as python >http.toml
timeout 300 node conformance.ts "$url"
timeout 300 node client.ts stdio.json http.json
timeout 300 python client.py stdio.toml http.toml
