#!/usr/bin/env bash
# Runs real agent hosts against a scripted model (go doc ./tools/e2e/hosts). The tests need root, for namespaces.
#
#   tools/hosts.sh install [HOST...]         fetches the hosts, and starts none
#   tools/hosts.sh test [HOST...] [FLAGS]    FLAGS go to go test
#
# The hosts are claude-code and codex (the default), gemini and opencode.
# The tests run $RAFTBOARD_BIN. If that is not set, this script builds the program.
set -euo pipefail
cd "$(dirname "$0")/.."
. tools/common.sh

usage() {
  echo "usage: tools/hosts.sh install|test [claude-code] [codex] [gemini] [opencode] [FLAGS OF go test]" >&2
  exit 2
}

action=${1:-}
[[ $action == install || $action == test ]] || usage
shift
hosts=()
while [[ $# != 0 && $1 != -* ]]; do
  [ -e "tools/hosts/$1/package.json" ] || usage
  hosts+=("$1")
  shift
done
[ ${#hosts[@]} != 0 ] || hosts=(claude-code codex)

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir "$work/bin"
python_tools
ln -s "$(command -v node)" "$work/bin"
platform=$(node -p 'process.platform + "-" + process.arch')
for host in "${hosts[@]}"; do
  npm_tools "hosts/$host"
  # The packages' install scripts do not run, so this links the programs that those scripts would.
  case $host in
  claude-code) program=@anthropic-ai/claude-code-$platform/claude ;;
  opencode) program=opencode-$platform/bin/opencode ;;
  *) program=.bin/$host ;;
  esac
  ln -s "$node_modules/$program" "$work/bin"
done
npm_tools ui
[ "$action" = test ] || exit 0

browser_tools iproute2 make
# Node looks for packages beside the script, and they must stay out of the repository.
cp tools/ui/{package.json,answer.ts} "$work"
ln -s "$node_modules" "$work"
if [ -n "${RAFTBOARD_BIN:-}" ]; then
  ln -s "$(realpath "$RAFTBOARD_BIN")" "$work/bin/raftboard"
else
  go build -o "$work/bin" ./cmd/raftboard
fi

# The test gets a network with nothing but loopback. When the shell ends, the kernel removes that and every process in it.
cat >"$work/isolated" <<'END'
#!/bin/sh
exec unshare --net --pid --fork --kill-child --mount-proc sh -ec 'ip link set lo up; "$@"; exit' sh \
  env -i PATH="$HOSTS_DIR/bin:/usr/bin:/bin" HOSTS_DIR="$HOSTS_DIR" HOSTS="$HOSTS" TMPDIR="$HOSTS_DIR" "$@"
END
chmod +x "$work/isolated"
if [[ ${hosts[*]} != *claude-code* || ${hosts[*]} != *codex* ]]; then
  echo "leaving out the tests of a team, which need claude-code and codex" >&2
  set -- -skip '^TestATeam' "$@"
fi
HOSTS_DIR=$work HOSTS=${hosts[*]} go test -tags hosts -count 1 -parallel 3 -timeout 20m -exec "$work/isolated" ./tools/e2e/hosts "$@"
