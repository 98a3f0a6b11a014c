#!/bin/sh
# job.sh STEP is each program that a worker or its Git starts. An attempt is called NAME@GENERATION.
set -eu
run=/run/$RAFTBOARD_BOARD
record() { echo "$*" >>"$run/journal"; }

# pause_at does for a script what the action wait does at a planted point.
pause_at() { if [ "${STEP:-}" = "$1" ] && mkdir "$run/paused" 2>/dev/null; then cat "$run/gate"; fi; }

agent() {
  name=${RAFTBOARD_KEY#claims/}
  attempt=$name@$RAFTBOARD_GENERATION
  read -r kind file partner || true
  test -e built
  mkdir -p attempts
  echo "$attempt" >"attempts/$attempt"
  echo "$attempt" >ignored
  record wrote "$attempt" attempts/*
  pause_at agent
  if [ "${STEP:-}" = land.saving ] && mkdir "$run/failed" 2>/dev/null; then exit 1; fi
  case $kind in
  hang) [ -e "$run/go-on-$name" ] || sleep infinity ;;
  break) if [ -e "broken-$name" ]; then rm "broken-$name"; else touch "broken-$name"; fi ;;
  flaw) if [ -e "flaw-$name" ]; then rm "flaw-$name"; else touch "flaw-$name"; fi ;; # only its own check finds it
  commit) git add attempts && git commit -qm "Work on $name" ;;
  clash) # Two items begin before either lands, and create the same file.
    until grep -q "^wrote $partner@" "$run/journal"; do sleep 0.2; done
    if [ -z "${RAFTBOARD_CONFLICTS:-}" ]; then
      echo "$name" >>"$file"
    else
      record conflict "$name"
      # The first agent that meets markers leaves them in, and the check does not look for them.
      mkdir "$run/careless" 2>/dev/null || sed -i '/^[<=>|]\{7\}/d' "$file"
    fi
    ;;
  esac
  record finished "$attempt"
  echo "$attempt"
}

# check records the tree of the files that it finds, whatever HEAD and the index say.
check() {
  test -e built
  export GIT_INDEX_FILE="$run/index-$$"
  git add --all --force -- . ':!built'
  tree=$(git write-tree)
  rm "$GIT_INDEX_FILE"
  name=${RAFTBOARD_KEY#claims/}
  record checking "$name" attempts/*
  pause_at check
  while [ "$name" = front ] && [ ! -e "$run/front-may-pass" ]; do sleep 0.2; done
  set -- broken-*
  if [ -e "$1" ] || [ -e "flaw-$name" ]; then
    record rejected "$1"
    exit 1
  fi
  record passed "$tree"
}

case ${1:-${0##*/}} in
setup) # A worker that starts also tries the setup and the hook, without an item.
  touch built
  if [ -n "${RAFTBOARD_KEY:-}" ]; then pause_at setup; else pause_at start; fi
  ;;
agent) agent ;;
check) check ;;
pre-commit) [ -z "${RAFTBOARD_KEY:-}" ] || pause_at commit-hook ;;
pre-receive) if grep -q ' refs/heads/agents$' && grep -q ^passed "$run/journal"; then pause_at branch-push; fi ;;
esac
