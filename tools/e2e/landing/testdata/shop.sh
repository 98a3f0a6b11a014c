#!/bin/sh
# shop.sh STEP is the setup, the agent or the check of days.sh.
set -eu
run=/run/$RAFTBOARD_BOARD
record() { echo "$*" >>"$run/journal"; }
locked() { cat deps/*; }

agent() {
  name=${RAFTBOARD_KEY#claims/}
  read -r kind || true
  record ran "$name"
  echo "$name" >"src/$name"
  case $kind in
  changelog)
    sed -i '/^[<=>]\{7\}/d' CHANGELOG
    grep -qx "$name" CHANGELOG || echo "$name" >>CHANGELOG
    ;;
  picture) grep -qax "$name" logo.png || echo "$name" >>logo.png ;;
  depends) echo "$name" >"deps/$name" && locked >lock ;;
  commits) git add -A && git commit -qsm "feat: add $name" --allow-empty ;;
  merges) [ -e hotfix ] || git pull -q --no-rebase origin main ;;
  esac
}

check() {
  git diff --quiet HEAD # as npm ci does, it refuses a lock file that the setup had to change
  if grep -qa git-lfs logo.png; then exit 1; fi
  record passed "$(git rev-parse 'HEAD^{tree}')"
}

case $1 in
setup) locked >lock ;;
*) "$1" ;;
esac
