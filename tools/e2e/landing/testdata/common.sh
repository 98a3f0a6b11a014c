#!/bin/bash
# What the scenarios use. They run on the workstation, and "on MACHINE FUNCTION" runs one of these functions elsewhere.
# The machines share /run, which holds the scripts and the evidence. Clones and work trees are on each machine's own disk.
set -euo pipefail
run=/run/$RAFTBOARD_BOARD own=$HOME/$RAFTBOARD_BOARD job=/run/scripts/job.sh
export GIT_CONFIG_NOSYSTEM=1 GIT_CONFIG_GLOBAL=$run/gitconfig RAFTBOARD_TREES=$own/trees RAFTBOARD_LEADER_WAIT=1m RAFTBOARD_TIMEOUT=1m

on() { ssh "$1" "export RAFTBOARD_BOARD=$RAFTBOARD_BOARD; . /run/scripts/common.sh; ${*:2}"; }
record() { echo "$*" >>"$run/journal"; }
await() { until "$@"; do sleep 0.2; done; }

create_board_and_remote() {
  mkdir "$run"
  touch "$run/journal"
  printf '[user]\nname = Ann\nemail = ann@example.com\n' >"$run/gitconfig"
  raftboard board create "$RAFTBOARD_BOARD"
  git init -q --bare -b main "$run/remote"
  git -C "$run/remote" config core.logAllRefUpdates true
  git init -q -b main "$run/person"
  cd "$run/person"
  echo ignored >.gitignore
  echo hello >README
  git add .
  git commit -qm Begin
  git push -q ../remote main
}

# clone URL leaves a checkout in the middle of its user's work.
clone() {
  git clone -q "$1" "$own/clone"
  cd "$own/clone"
  ln -s "$job" .git/hooks/pre-commit
  echo stashed >>README
  git stash -q
  echo staged >>README
  git add README
  echo mine | tee -a README untracked >ignored
  record before "$HOSTNAME" "$(checkout)"
}

checkout() {
  {
    cat .git/{HEAD,config,logs/refs/stash}
    git for-each-ref refs/heads refs/stash
    git ls-files --stage
    grep -r --exclude-dir .git '' . | sort
  } | cksum
}

# worker NAME FLAG...
worker() {
  cd "$own/clone"
  echo $BASHPID >"$run/$1.pid"
  exec raftboard work 'claims/*' --git agents --setup "$job setup" --check "$job check" --until-empty \
    --max-attempts 20 --retry-after 1ms "${@:2}" -- "$job" agent &>>"$run/$1.log"
}

person_pushes() {
  echo "$1" >"by-hand-$1"
  git add .
  git commit -qm "Add by-hand-$1"
  until git push -q ../remote HEAD:agents 2>/dev/null; do git pull -q --rebase ../remote agents; done
  record pushed "$(git rev-parse HEAD)"
}

# inspect records what the workers have left on this machine.
inspect() {
  cd "$own/clone"
  record after "$HOSTNAME" "$(checkout)"
  { find "$own" -path "$RAFTBOARD_TREES/*" \( -name .git -o -name attempts \); git worktree list | tail -n +2; } | sed 's/^/tree /' >>"$run/journal"
}
