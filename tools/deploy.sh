#!/usr/bin/env bash
# Tests what deploy/ holds and what the manual says about it. The tests need root, for network namespaces.
#
#   tools/deploy.sh install          fetches the tools
#   tools/deploy.sh test [FLAGS]     runs every test with the build tag deploy; FLAGS go to go test
#
# The tests run $RAFTBOARD_BIN, which must be statically linked. If that is not set, this script builds the program.
set -euo pipefail
cd "$(dirname "$0")/.."
. tools/common.sh

# apt_get tries again with fresh package lists, which a new machine lacks.
apt_get() { apt-get -qq "$@" || { apt-get -qq update && apt-get -qq "$@"; }; }

# debian_tool PACKAGE VERSION puts a package's programs on PATH. It only unpacks them, because installing would start a service.
debian_tool() {
  local prefix=$cache/$1-$2
  if [ ! -e "$prefix/.complete" ]; then
    mkdir -p "$prefix"
    (
      cd "$prefix"
      apt_get download "$1=$2*"
      dpkg-deb --extract "$1"_*.deb .
      rm "$1"_*.deb
      touch .complete
    )
  fi
  PATH=$prefix/usr/bin:$prefix/usr/sbin:$PATH
}

install_tools() {
  conda_tools deploy kubernetes-helm=4.2.0 kubernetes-server=1.34.3 kubernetes-client=1.34.3 etcd=3.4.16 docker-compose=5.5.1
  conda_tools socat socat=1.8.1.3
  (s3_tools) # the tests start tools/s3.sh where nothing can be fetched
  tools/compat.sh binary >/dev/null # a new machine would spend most of the runbooks' timeout on these builds
  debian_tool prometheus 2.42.0 # only Debian packages promtool
  debian_tool nginx 1.22.1
  debian_tool rclone 1.60.1
  debian_tool tinyproxy-bin 1.11.1
  browser_tools
  TEST_PYTHON=$(python_tools >&2 && command -v python)
  TEST_NODE=$(python_tools >&2 && command -v node)
  TEST_NODE_MODULES=$(python_tools >&2 && npm_tools ui >&2 && echo "$node_modules")
  TEST_HUSKY=$(python_tools >&2 && npm_tools husky >&2 && echo "$node_modules/husky")
  export TEST_PYTHON TEST_NODE TEST_NODE_MODULES TEST_HUSKY
  hash ip mkfs.ext4 curl jq perl git-lfs 2>/dev/null || apt_get install --yes --no-install-recommends iproute2 e2fsprogs curl jq perl git-lfs
}

case ${1:-} in
install)
  install_tools
  ;;
test)
  install_tools
  if [ -z "${RAFTBOARD_BIN:-}" ]; then
    work=$(mktemp -d)
    trap 'rm -rf "$work"' EXIT
    RAFTBOARD_BIN=$work/raftboard
    CGO_ENABLED=0 go build -o "$RAFTBOARD_BIN" ./cmd/raftboard
  fi
  RAFTBOARD_BIN=$(realpath "$RAFTBOARD_BIN")
  export RAFTBOARD_BIN
  # The tests mostly wait, so more packages and tests run at once than there are cores. certrenewal waits longest, so it comes first.
  go test -tags deploy -count 1 -p 4 -parallel 4 -timeout 20m -skip ^TestRoom ./tools/e2e/{certrenewal,containers,machines,memorycap,proxy,runbooks} "${@:2}"
  # These keep the cores busy, which would upset the timing of the others.
  go test -tags deploy -count 1 -parallel 4 -timeout 20m ./tools/e2e/{fulldisk,landing} "${@:2}"
  go test -tags deploy -count 1 -parallel 12 -timeout 20m ./tools/e2e/attachments "${@:2}"
  ;;
*)
  echo "usage: tools/deploy.sh install | test [FLAGS OF go test]" >&2
  exit 2
  ;;
esac
