#!/usr/bin/env bash
# Runs the example. If python3 lacks mcp 1.28, this installs the project's Python tools first.
set -euo pipefail
cd "$(dirname "$0")/../../.."

if ! python3 -c 'from importlib.metadata import version; assert version("mcp").startswith("1.28.")' 2>/dev/null; then
  . tools/common.sh
  python_tools
fi
PYTHONPATH=client/python/src exec python3 client/examples/faces/main.py
