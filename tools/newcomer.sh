#!/usr/bin/env bash
# Runs a command in a copy of this checkout, as a user who is not root, has no name, and has a space in HOME. It needs root.
#
#   tools/newcomer.sh [--read DIR]... [NAME=VALUE]... COMMAND...
#
# The user can read Go, its modules, its build cache and each DIR, even below a folder that only root may enter.
# That takes only mounts, which no other process sees. The copy, HOME and all processes end with the command.
# As on a Mac, TMPDIR is long and leads through a link, and loopback has no 127.0.0.2. There is no other network.
set -euo pipefail
cd -P "$(dirname "$0")/.."

as_user() { setpriv --reuid "$uid" --regid "$uid" --clear-groups --no-new-privs "$@"; }

# show SOURCE PATH mounts a folder at a path. It covers a parent that the user cannot enter with an empty folder.
show() {
  local parent=$2 closed=
  while parent=${parent%/*} && [ -n "$parent" ]; do
    if [ -d "$parent" ] && ! as_user test -x "$parent"; then closed=$parent; fi
  done
  [ -z "$closed" ] || mount -t tmpfs -o mode=755 cover "$closed"
  mkdir -p "$2"
  mount --bind "$1" "$2"
}

copy_checkout() {
  mkdir "$1"
  git ls-files -z --cached --others --exclude-standard | tar --create --null --files-from - --ignore-failed-read | tar --extract -C "$1"
  chown -R "$uid:$uid" "$1"
}

# The user's builds go into a layer above the caller's cache. The folders of that layer decide who may write.
layer_build_cache() {
  mount --mkdir -t tmpfs layer "$work/layer" # a container's own file system cannot hold a layer
  mkdir -p "$1" "$work"/layer/{lower,scratch} "$work"/layer/upper/{{0..9},{a..f}}{{0..9},{a..f}}
  date +%s >"$work/layer/upper/trim.txt"
  chown -R "$uid:$uid" "$work/layer/upper"
  mount --bind -o ro "$(go env GOCACHE)" "$work/layer/lower"
  mount -t overlay -o "lowerdir=$work/layer/lower,upperdir=$work/layer/upper,workdir=$work/layer/scratch" cache "$1"
}

in_namespaces() {
  local checkout=$PWD home="$work/Ann Smith" temp=folders/zz/zyxvpxvq6csfxvn_n0000000000000/T readable settings name i
  readable=("$(go env GOROOT)" "$(go env GOMODCACHE)")
  while [ "$1" = --read ]; do
    readable+=("$2")
    shift 2
  done
  settings=(HOME="$home" TMPDIR="$work/var/$temp/" PATH="$(go env GOROOT)/bin:/usr/bin:/bin" LANG=C.UTF-8 GOCACHE="$work/cache" GOPROXY=off)
  for name in GOROOT GOMODCACHE GOFLAGS CGO_ENABLED; do settings+=("$name=$(go env "$name")"); done

  hostname Anns-MacBook-Pro.local
  ip link set lo up
  ip address del 127.0.0.1/8 dev lo
  ip address add 127.0.0.1/32 dev lo

  umask 022
  chown "$uid" "$work"
  install -d -m 700 -o "$uid" -g "$uid" "$home" "$work/private/var/$temp"
  ln -s private/var "$work/var"
  copy_checkout "$work/checkout"
  layer_build_cache "$work/cache"

  # The build cache knows a package by its path, so each folder keeps its place. A cover may hide any, so all are set aside first.
  for i in "${!readable[@]}"; do mount --mkdir --bind -o ro "${readable[i]}" "$work/read/$i"; done
  show "$work/checkout" "$checkout"
  for i in "${!readable[@]}"; do
    show "$work/read/$i" "${readable[i]}"
    if ! as_user test -r "${readable[i]}"; then
      echo "only its owner can read ${readable[i]}: create it again under umask 022" >&2
      exit 1
    fi
  done
  cd "$checkout"
  as_user env -i "${settings[@]}" GOGC="${GOGC:-}" GOMEMLIMIT="${GOMEMLIMIT:-}" "$@"
}

if [ $# = 0 ] || [ "$(id -u)" != 0 ]; then
  echo "usage, as root: tools/newcomer.sh [--read DIR]... [NAME=VALUE]... COMMAND..." >&2
  exit 2
fi
(. tools/common.sh && debian_packages iproute2)
go mod download

uid=104522
while getent passwd "$uid" >/dev/null; do uid=$((uid + 1)); done
work=$(mktemp -d -p /tmp) # the caller's TMPDIR may be closed to the user
trap 'rm -rf "$work"' EXIT
# The shell stays as the first process, which reaps orphans.
unshare --mount --net --uts --pid --kill-child --mount-proc \
  bash -euo pipefail -c "$(declare -p uid work && declare -f); in_namespaces \"\$@\"; exit" tools/newcomer.sh "$@"
