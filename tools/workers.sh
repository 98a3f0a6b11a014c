#!/usr/bin/env bash
# Installs each client outside the checkout as its page says, and runs one table of scenarios against all their workers.
# The arguments go to go test. The tests run $RAFTBOARD_BIN, or build the program if that is not set.
set -euo pipefail
cd "$(dirname "$0")/.."
. tools/common.sh

root=$PWD
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir "$work/bin"
if [ -n "${RAFTBOARD_BIN:-}" ]; then
  ln -s "$(realpath "$RAFTBOARD_BIN")" "$work/bin/raftboard"
else
  go build -o "$work/bin" ./cmd/raftboard
fi
cp deploy/internal/workers/testdata/* "$work"
tools/typescript.sh pack "$work" >/dev/null

python_tools
# A git URL names a commit, so the files of this tree get a repository of their own.
git init -q "$work/remote"
git -C "$work/remote" --work-tree "$root" add client/python
git -C "$work/remote" -c user.name=test -c user.email=test@example.com commit -q --no-gpg-sign --no-verify -m client
(
  cd "$work"
  export PIP_NO_INDEX=1 PIP_QUIET=1 PIP_ROOT_USER_ACTION=ignore
  python -m pip wheel "$root/client/python"
  python -m pip install --target from-wheel raftboard-*.whl
  python -m pip install --target from-git "git+file://$work/remote#subdirectory=client/python"

  echo '{"type":"module"}' >package.json
  npm install --offline --no-audit --no-fund --loglevel error ./raftboard-*.tgz

  go mod init worker 2>/dev/null
  go mod edit -require raftboard@v0.0.0 -replace "raftboard=$root"
  go mod tidy
  go build -o bin/worker .
)
PATH=$work/bin:$PATH WORKERS_DIR=$work go test -vet=off -tags workers -count 1 -parallel 3 ./deploy/internal/workers "$@"
