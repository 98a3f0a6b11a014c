#!/usr/bin/env bash
# Builds and runs programs for Windows under Debian's Wine, and installs what that needs.
set -euo pipefail
caller=$PWD
cd "$(dirname "$0")/.."
. tools/common.sh

usage() {
  cat >&2 <<'TEXT'
usage: tools/wine.sh go ARGUMENT...    runs the go command for Windows; go test and go run use Wine
       tools/wine.sh run PROGRAM...    runs a Windows program, such as cmd, python, node or raftboard.exe
       tools/wine.sh env COMMAND...    runs a Linux command that calls wine itself
TEXT
  exit 2
}

# Go needs ProcessPrng, which Wine 8 lacks. An older function does the same job.
add_random_numbers() (
  cd "$WINEPREFIX"
  printf 'EXPORTS\nProcessPrng = advapi32.SystemFunction036\n' >random.def
  x86_64-w64-mingw32-as -o empty.o /dev/null
  x86_64-w64-mingw32-ld --shared --entry 0 -o drive_c/windows/system32/bcryptprimitives.dll empty.o random.def
)

create_prefix() {
  rm -rf "$WINEPREFIX"
  wineboot --init
  wine winecfg -v win10
  add_random_numbers
  micromamba create --quiet --yes --prefix "$WINEPREFIX/drive_c/tools" --platform win-64 --no-pyc \
    --override-channels --channel conda-forge "${packages[@]}"
  # On Linux, micromamba puts pure Python packages into lib, which Windows cannot tell from Lib.
  cp -r "$WINEPREFIX"/drive_c/tools/lib/python3.*/site-packages "$WINEPREFIX/drive_c/tools/Lib/"
  rm -r "$WINEPREFIX/drive_c/tools/lib"
  touch "$WINEPREFIX/.complete"
}

start_wine() {
  debian_packages wine wine64 binutils-mingw-w64-x86-64
  mkdir -p "$cache"
  (
    flock 9
    [ -e "$WINEPREFIX/.complete" ] || create_prefix >&2 9>&-
    # Wine's services inherit the output of the first program, and would keep the caller's pipes open.
    if wineserver --persistent=60 9>&-; then wine cmd /c exit 9>&-; fi </dev/null &>/dev/null
  ) 9>"$WINEPREFIX.lock"
}

# Wine 8 lacks two calls of Go's standard library, without which os.RemoveAll and UDP sockets fail.
# The overlay changes one line for each, so that raftboard's own code needs to know nothing of Wine.
write_overlay() {
  local source removal sockets
  source=$(go env GOROOT)/src
  removal=$source/internal/syscall/windows/at_windows.go
  sockets=$source/net/fd_windows.go
  mkdir -p "$1"
  sed 's/^var TestDeleteatFallback bool$/var TestDeleteatFallback = true/' "$removal" >"$1/removal.go"
  sed 's/windows.SIO_UDP_NETRESET/syscall.SIO_UDP_CONNRESET/' "$sockets" >"$1/sockets.go"
  if cmp -s "$removal" "$1/removal.go" || cmp -s "$sockets" "$1/sockets.go"; then
    echo "this version of Go has changed $removal or $sockets: correct write_overlay in tools/wine.sh" >&2
    exit 1
  fi
  printf '{"Replace": {"%s": "%s", "%s": "%s"}}\n' "$removal" "$1/removal.go" "$sockets" "$1/sockets.go" >"$1/overlay.json"
}

(($# >= 2)) || usage
# Node.js 22 stands in for 26 here (see docs/testing.md).
packages=(python=3.11.16 pytest=9.1.1 nodejs=22.22.2)
WINEPREFIX=$cache/wine-$(cksum <<<"${packages[*]}" | cut -d' ' -f1)
export WINEPREFIX WINEDEBUG=-all WINEPATH="${WINEPATH:+$WINEPATH;}"'C:\tools;C:\tools\Library\bin'
export WINEDLLOVERRIDES='mscoree,mshtml,winemenubuilder.exe=' # so that Wine downloads nothing, and adds no menus
export LC_ALL=C.UTF-8                                         # Wine converts arguments and file names by the locale

case $1 in
go)
  overlay=$cache/wine-overlay-$(go env GOROOT GOVERSION | cksum | cut -d' ' -f1)
  [ -e "$overlay/overlay.json" ] || write_overlay "$overlay"
  command=(env GOOS=windows GOARCH=amd64 go "$2" -overlay "$overlay/overlay.json")
  if [[ $2 == test || $2 == run ]]; then
    start_wine
    command+=(-exec wine)
  fi
  command+=("${@:3}")
  ;;
run)
  start_wine
  command=(wine "${@:2}")
  ;;
env)
  start_wine
  command=("${@:2}")
  ;;
*) usage ;;
esac
cd "$caller"
# Linux may put a random heap on a page that Windows programs need at a fixed address. Wine then exits with 1 and no message.
if setarch --addr-no-randomize true; then
  command=(setarch --addr-no-randomize "${command[@]}")
else
  echo "this container keeps addresses random, so a program under Wine may rarely fail to start" >&2
fi
exec "${command[@]}"
