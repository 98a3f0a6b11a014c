#!/usr/bin/env bash
# Checks client/examples/service outside the checkout, with the packed clients and the scripted model.
#   tools/service.sh test         check its types, and run its own tests
#   tools/service.sh customers    serve 1,000 customers, or $CUSTOMERS, through a killed worker and leader; further arguments go to go test
# It runs $RAFTBOARD_BIN, or builds the program if that is not set.
set -euo pipefail
cd "$(dirname "$0")/.."
. tools/common.sh
node_tools
conda_tools service python=3.11.17 pip=26.2.1 pytest=9.1.1 mypy=2.3.0 fastapi-core=0.136.3 uvicorn=0.54.0 openai=2.29.0 opentelemetry-sdk=1.44.0
npm_tools typescript client/typescript # for Biome
npm_tools service client/examples/service

root=$PWD
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir -p "$work"/{bin,node_modules/raftboard}
if [ -n "${RAFTBOARD_BIN:-}" ]; then
  ln -s "$(realpath "$RAFTBOARD_BIN")" "$work/bin/raftboard"
else
  go build -o "$work/bin" ./cmd/raftboard
fi
tools/typescript.sh pack "$work" >/dev/null
cp client/examples/service/*.* tools/e2e/workers/testdata/traced.* "$work"
unset "${!RAFTBOARD_@}"
export PATH=$work/bin:$PATH PYTHONDONTWRITEBYTECODE=1

cd "$work"
ln -s "$node_modules"/* node_modules
tar -xzf raftboard-*.tgz -C node_modules/raftboard --strip-components 1
python -m pip install --quiet --no-index --root-user-action ignore --target packages "$root/client/python"
export PYTHONPATH=$work/packages

case ${1:-} in
test)
  mypy --strict --cache-dir "$cache/mypy-service" app.py reports.py scripted_model.py
  biome ci --error-on-warnings --colors=off --indent-style=space --line-width=140 ./*.ts ./*.js
  tsc
  python -m pytest -q test_service.py
  node --test lookups.test.ts
  ;;
customers)
  WORKERS_DIR=$work go -C "$root" test -vet=off -tags workers -count 1 -timeout 30m -v ./tools/e2e/workers -run TheServiceExample "${@:2}"
  ;;
*)
  echo "usage: tools/service.sh test | customers [GO TEST ARGUMENTS]" >&2
  exit 2
  ;;
esac
