#!/usr/bin/env bash
# Runs Go tests on Linux without much of what a Mac lacks. It needs root, which it gives up through tools/newcomer.sh.
#
#   tools/mac-like.sh ARGUMENT...    the arguments of go test, such as ./...
#
# The kernel, the file system and the flags of the programs remain those of Linux.
set -euo pipefail
cd -P "$(dirname "$0")/.."

# macOS 14 has these with its command line tools. It has no timeout, flock, setsid, sha256sum, tac or jq, and its Python is too old.
programs=(\[ as awk base64 basename bash cat chmod cksum cmp comm cp curl cut date dd df diff dirname du echo env expr false find gcc
  git grep gzip head hostname id kill ld ln ls mkdir mkfifo mktemp mv nice nohup od paste printenv printf ps pwd readlink
  rm rmdir sed seq sleep sort split tail tar tee test touch tr true uname uniq wc xargs yes)

link_programs() {
  local name
  mkdir "$1"
  for name in "${programs[@]}"; do ln -s "/usr/bin/$name" "$1"; done
  ln -s "$(go env GOROOT)"/bin/* "$1"
  # A Mac's sh is a bash whose echo prints -n, and expands backslashes.
  printf '#!/bin/bash\nexec -a sh /bin/bash -O xpg_echo "$@"\n' >"$1/sh"
  chmod +x "$1/sh"
}

# replace FILE prints an entry of the overlay, which gives the file the text of standard input.
replace() {
  mkdir -p "$work/source/$(dirname "$1")"
  cat >"$work/source/$1"
  printf '"%s": "%s"\n' "$PWD/$1" "$work/source/$1"
}

# The overlay has a Mac's code wherever Linux can run that, and leaves out the tests that a Mac leaves out.
overlay_entries() {
  local file
  for file in $(git grep --untracked -lE '^//go:build (unix && )?!linux$' -- '*_other.go'); do
    sed '/^\/\/go:build/d' "$file" | replace "${file%_other.go}_linux.go"
  done
  for file in $(git grep --untracked -l 'GOOS [!=]= "linux"' -- '*_test.go' internal/testing ':!*_linux_test.go'); do
    sed -E 's/(GOOS [!=]= )"linux"/\1"another system"/g' "$file" | replace "$file"
  done
  for file in $(git ls-files --cached --others --exclude-standard '*_linux_test.go'); do
    printf '"%s": ""\n' "$PWD/$file"
  done
}

if [ $# = 0 ]; then
  echo "usage: tools/mac-like.sh ARGUMENTS OF GO TEST" >&2
  exit 2
fi
(. tools/common.sh && debian_packages curl procps)
work=$(mktemp -d -p /tmp)
trap 'rm -rf "$work"' EXIT
link_programs "$work/bin"
entries=$(overlay_entries | paste -sd, -)
printf '{"Replace": {%s}}\n' "$entries" >"$work/overlay.json"
chmod -R a+rX "$work"
GOFLAGS="$(go env GOFLAGS) -overlay=$work/overlay.json"
export GOFLAGS

go list -export ./cmd/raftboard >/dev/null # compiles into the caller's cache, which lasts until the next run
ulimit -S -n 256                           # as in a Mac's terminal
tools/newcomer.sh PATH="$work/bin" RAPID_SEED="${RAPID_SEED:-1}" go test -vet=off -count 1 "$@"
