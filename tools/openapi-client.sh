#!/usr/bin/env bash
# Generates a TypeScript client from a real node's /openapi.json, and type-checks and runs a program with it.
# It runs $RAFTBOARD_BIN, or builds the program if that is not set.
set -euo pipefail
cd "$(dirname "$0")/.."
. tools/common.sh
python_tools
npm_tools openapi-client
start_node

# Node looks for packages beside the script, and they must stay out of the repository.
cp tools/openapi-client/* "$work"
cd "$work"
ln -s "$node_modules" .
url=$(sed -n 's|.*MCP at \(.*\)/mcp|\1|p' node.log)
curl -sS --fail --noproxy '*' "$url/openapi.json" >openapi.json
openapi-typescript openapi.json --output api.d.ts
tsc --noEmit --strict --skipLibCheck --module nodenext --types node values.ts
timeout 120 node values.ts "$url"
