#!/usr/bin/env bash
# Installs each client outside the checkout as its page says, and runs one table of scenarios against all their workers.
# The arguments go to go test. The tests run $RAFTBOARD_BIN, or build the program if that is not set.
# With FREE_THREADED=1, the Python workers of Linux run on free-threaded Python.
# With windows as the first argument, the workers run under Wine, and $RAFTBOARD_EXE is their program in the same way.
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
cp tools/e2e/workers/testdata/* "$work"
tools/typescript.sh pack "$work" >/dev/null

install_for_linux() {
  python_tools
  [ -z "${FREE_THREADED:-}" ] || free_threaded_python
  # A git URL names a commit, so the files of this tree get a repository of their own.
  git init -q remote
  git -C remote --work-tree "$root" add client/python
  git -C remote -c user.name=test -c user.email=test@example.com commit -q --no-gpg-sign --no-verify -m client
  python -m pip wheel "$root/client/python"
  python -m pip install --target from-wheel raftboard-*.whl
  python -m pip install --target from-source "git+file://$work/remote#subdirectory=client/python"
  npm "${npm_install[@]}"
  go build -o bin/worker .
}

# Under Wine, Python can write only to a pipe of Linux, and Node only to a file.
windows_pip() { "$wine" run python -m pip "$@" </dev/null 2>&1 | cat; }

install_for_windows() {
  windows_pip wheel "Z:$root/client/python"
  windows_pip install --no-compile --target from-wheel raftboard-*.whl
  windows_pip install --no-compile --target from-source "Z:$root/client/python"
  if ! "$wine" run node C:/tools/node_modules/npm/bin/npm-cli.js "${npm_install[@]}" </dev/null &>npm.log; then
    cat npm.log >&2
    exit 1
  fi
  "$wine" go build -o windows/worker.exe .
}

system=linux wine=$root/tools/wine.sh
runner=(env)
skipped=TheServiceExample # tools/service.sh runs it
if [ "${1:-}" = windows ]; then
  shift
  skipped+='|OneRunSurvives|Eras' # no part of those depends on the worker's system
  system=windows
  runner=("$wine" env)
  windows_program "$work/windows"
  cache_windows_bytecode
  export WINEPATH=Z:$work/windows
fi

cd "$work"
export PIP_NO_INDEX=1 PIP_QUIET=1 PIP_ROOT_USER_ACTION=ignore
npm_install=(install --offline --no-audit --no-fund --loglevel error ./raftboard-*.tgz)
echo '{"type":"module"}' >package.json
go mod init worker 2>/dev/null
go mod edit -require raftboard@v0.0.0 -replace "raftboard=$root"
go mod tidy
"install_for_$system"

cd "$root"
export PATH=$work/bin:$PATH WORKERS_DIR=$work WORKERS_SYSTEM=$system
"${runner[@]}" go test -vet=off -tags workers -count 1 -parallel 3 -timeout 40m -skip "$skipped" ./tools/e2e/workers "$@"
