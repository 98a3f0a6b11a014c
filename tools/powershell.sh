#!/usr/bin/env bash
# Pastes the Windows page, examples and hints into PowerShell under Wine. Its arguments go to the Go tests.
set -euo pipefail
cd "$(dirname "$0")/.."
. tools/common.sh
: "${RAFTBOARD_BIN:?name the Linux build, or run .ci/run powershell}" "${RAFTBOARD_EXE:?name the Windows build}"

version=7.5.4
prefix=$cache/powershell-$version
export POWERSHELL_DIR=$prefix/powershell POWERSHELL_TELEMETRY_OPTOUT=1 POWERSHELL_UPDATECHECK=Off
if [ ! -e "$POWERSHELL_DIR/powershell.exe" ]; then
  rm -rf "$prefix"
  micromamba create --quiet --yes --prefix "$prefix" --platform win-64 --override-channels --channel conda-forge "powershell=$version"
  cp "$POWERSHELL_DIR/pwsh.exe" "$POWERSHELL_DIR/powershell.exe" # the name of version 5.1, which only Windows has
fi
debian_packages bsdutils

# PowerShell brings its own .NET, whose libraries load only with Wine's mscoree.
tools/wine.sh env env WINEDLLOVERRIDES='mshtml,winemenubuilder.exe=' \
  go test -vet=off -tags wine -count 1 -timeout 30m ./tools/e2e/powershell "$@"
