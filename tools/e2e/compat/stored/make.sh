#!/usr/bin/env bash
# Usage: make.sh BINARY LEVEL DIR. Has a released binary of that feature level write two data directories and a backup,
# and puts them into DIR with what the binary then reads from them. Run it through tools/compat.sh store data.
# $PYTHONPATH holds the release's Python package.
set -euo pipefail
level=$2 fixtures=$3 here=$(realpath "$(dirname "$0")") work=$(mktemp -d) node=
trap 'kill_node; rm -rf "$work"' EXIT
ln -s "$1" "$work/raftboard"
export PATH=$work:$PATH HOME=$work TMPDIR=$work TZ=UTC GIT_CONFIG_NOSYSTEM=1 RAFTBOARD_AS=w1 RAFTBOARD_TIMEOUT=1m

start_node() {
  local ports deadline=$((SECONDS + 90))
  read -ra ports < <(python3 -c 'import socket; print(*(s.getsockname()[1] for s in [socket.create_server(("127.0.0.1", 0)) for _ in range(3)]))')
  ((level < 2)) || set -- "$@" --http-addr "127.0.0.1:${ports[2]}"
  export RAFTBOARD_ENDPOINTS=127.0.0.1:${ports[0]} RAFTBOARD_URL=http://127.0.0.1:${ports[2]}
  raftboard serve --node-name n0 --data-dir data --bootstrap-expect 1 --auth off --admin-addr= --trailing-logs 1 \
    --grpc-addr "$RAFTBOARD_ENDPOINTS" --raft-addr "127.0.0.1:${ports[1]}" "$@" 2>"$work/node.log" &
  node=$!
  until [[ $(raftboard node settings --timeout 5s 2>&1) == *level=$level* ]]; do
    if ((SECONDS > deadline)) || ! kill -0 "$node"; then
      echo "the node did not start: $(cat "$work/node.log")" >&2
      exit 1
    fi
  done
}

# A clean stop could take a snapshot, and leave no tail of the log to replay.
kill_node() {
  [ -z "$node" ] || { kill -KILL "$node" && wait "$node"; } 2>/dev/null || true
  node=
}

# fill TAG uses each part of a board. Leases run on board time, which stands still in a stored directory.
# Delays and rates go by the wall clock after a restore, so it uses neither.
fill() {
  loop=$(raftboard loop open --ttl 1h -o name)
  raftboard append "facts/$1" '{"n":1}'
  raftboard append "findings/$1" '"derived"' --cite "facts/$1"
  raftboard invalidate "facts/$1@1" --reason wrong
  raftboard set "results/w1/$1" 1
  raftboard set "results/w1/$1" 2 --if-version 1
  raftboard post "claims/$1-done" 1
  raftboard post "claims/$1-held" 2
  raftboard post "claims/$1-free" 3
  raftboard claim "claims/$1-done" "claims/$1-held" --ttl 30m --loop "$loop"
  raftboard complete "claims/$1-done" --gen 1 --result '{"ok":true}' --loop "$loop"
  raftboard phase define "$1"
  raftboard phase write "$1" '{"a":1}' --read 0
  raftboard transcript post "hello $1"
  raftboard member start --as "$1"
  raftboard files create "/shared_memory/$1.md" "text $1" --loop "$loop"
  ((level >= 2)) || return 0
  raftboard post "claims/$1-blocked" 4 --needs "claims/$1-free" --priority 0
  ((level >= 3)) || return 0
  raftboard post "claims/$1-cancelled" 5
  raftboard cancel "claims/$1-cancelled"
  raftboard queue pause "claims/$1-paused-*"
  raftboard post "claims/$1-paused-a" 6 --priority 0
  ((level >= 4)) || return 0
  raftboard trigger add "$1" --on "findings/$1" --post "claims/verify-$1/"
  raftboard append "findings/$1" '"fires"'
  echo "paper $1" >"$work/in.txt"
  raftboard post "claims/$1-paper" --attach "$work/in.txt"
  raftboard work "claims/$1-paper" --until-empty -q -- sh -ec \
    'raftboard progress half --count tokens=52; echo "reading $RAFTBOARD_KEY" >&2; tr a-z A-Z <"$RAFTBOARD_IN/in.txt" >"$RAFTBOARD_OUT/out.txt"'
  if [ ! -d repo ]; then
    git init -q --template= -b main repo
    git -C repo -c user.name=Ann -c user.email=ann@example.com commit -q --allow-empty -m Start
  fi
  sh -ec "$(land "$1")"
  ((level >= 5)) || return 0
  raftboard post "claims/steps-$1" 1
  raftboard run --claim "claims/steps-$1" --max-attempts 1 -- sh -ec 'raftboard step plan -- echo stored; exit 9' || [ $? = 9 ]
  raftboard queue limit "claims/paid-$1/**" --budget usd=2 --fair
  printf '%s\n' a/1 a/2 b/1 | xargs -I ITEM raftboard post "claims/paid-$1/ITEM" 1
  sh -ec "$(spend "$1")"
  raftboard board settings 'threads/**:mode=shared'
  cp "$here/resumable.py" .
  python -B resumable.py begin "$1"
  ((level >= 6)) || return 0
  # A parent waits for two children, of which one is done. A second job waits for an answer.
  cp "$here/waiting.sh" .
  raftboard board settings "runs-$1/**:mode=leased"
  raftboard post "runs-$1/sum" null
  raftboard post "runs-$1/release" null
  for key in sum release; do raftboard run --claim "runs-$1/$key" -- sh -e waiting.sh "runs-$1" || [ $? = 4 ]; done
  raftboard work "runs-$1/part/2" --until-empty -- sh -e waiting.sh "runs-$1"
  # A schedule goes by the wall clock, so it is stored paused, after it has posted.
  raftboard trigger add "tick-$1" --every 1s --post "runs-$1/tick/"
  raftboard run --next "runs-$1/tick/*" --wait 1m -- true
  raftboard trigger pause "tick-$1"
  raftboard cancel "runs-$1/tick/*" || true # it may have posted no other item
  raftboard queue limit "claims/estimated-$1/*" --budget usd=3 --per-job usd=1
  printf '%s\n' a b c | xargs -I ITEM raftboard post "claims/estimated-$1/ITEM" 1
  raftboard run --claim "claims/estimated-$1/a" --max-attempts 1 -- sh -c 'kill -9 $$' || [ $? = 137 ]
  raftboard run --claim "claims/estimated-$1/b" -- raftboard progress --add usd=1.5
  printf "one %.0s" {1..20000} | raftboard set "results/w1/large-$1" - --text
  printf "two %.0s" {1..20000} | raftboard set "results/w1/large-$1" - --text --if-version 1
  printf "six %.0s" {1..20000} | raftboard post "claims/large-$1" - --text
}

spend() { echo "raftboard run --next 'claims/paid-$1/**' -- sh -ec 'raftboard progress --count usd=1 >&2; echo \$RAFTBOARD_KEY'"; }

land() { echo "cd repo; raftboard post claims/$1-code 1 >&2; raftboard work claims/$1-code --git agents --until-empty -q -- touch $1 >&2"; }

reads() {
  local tag
  printf '%s\n' 'raftboard list -o name' 'raftboard transcript show -o jsonl' 'raftboard files view f-'{1,2}' | grep -oE "text (first|second)"'
  for tag in first second; do
    printf '%s\n' 'raftboard history '{results/w1,findings}"/$tag -o jsonl" "raftboard get claims/$tag-done --raw" "raftboard phase read $tag --raw"
    ((level < 4)) || printf '%s\n' "raftboard logs claims/$tag-paper" "raftboard results claims/$tag-code -o jsonl" \
      "raftboard get claims/$tag-paper@1 --download in >&2; cat in/claims/$tag-paper/in.txt" \
      "raftboard results claims/$tag-paper --download out >&2; cat out/claims/$tag-paper/out.txt"
    ((level < 5)) || echo "raftboard steps claims/steps-$tag -o jsonl"
    ((level < 6)) || printf '%s\n' "raftboard waits runs-$tag/sum -o jsonl" "raftboard get results/w1/large-$tag@"{1,2}" --raw | cksum" \
      "raftboard queue list 'claims/estimated-$tag/*' | grep -o 'spent .*estimated)'"
  done
  ((level < 4)) || printf '%s\n' 'raftboard trigger list -o jsonl' 'raftboard attachments check --verify >&2'
}

writes() {
  local tag
  echo "raftboard claim --next 'claims/first-*' -o template={{.key}}"
  echo 'raftboard set results/w1/first 3 --if-version 2 -o template={{.version}}'
  ((level < 4)) || printf '%s\n' "raftboard append findings/first 3 >&2; raftboard list 'claims/verify-first/*' -o name | grep -c ." \
    "$(land third); git ls-tree --name-only agents"
  ((level >= 5)) || return 0
  for tag in first second; do
    echo "raftboard retry claims/steps-$tag >&2; raftboard run --claim claims/steps-$tag -- raftboard step plan -- echo ran again"
    # The budget has room for one of the two items that are left.
    printf '%s\n' "$(spend "$tag")" "$(spend "$tag") || echo exit \$?"
  done
  echo 'python -B resumable.py resume first second'
  ((level >= 6)) || return 0
  for tag in first second; do
    echo "raftboard answer runs-$tag/approval@1 yes --as ann >&2"
    echo "raftboard work runs-$tag/part/3 --until-empty -- sh -e waiting.sh runs-$tag >&2"
    for key in sum release; do echo "raftboard run --claim runs-$tag/$key -- sh -e waiting.sh runs-$tag"; done
    echo "raftboard trigger resume tick-$tag >&2; raftboard run --next 'runs-$tag/tick/*' --wait 1m -I {} -- echo {} | grep -o tick-$tag"
    echo "raftboard run --claim claims/large-$tag -- raftboard get claims/large-$tag --raw | cksum"
    echo "raftboard run --claim claims/estimated-$tag/c -- raftboard progress --add usd=1 >&2; raftboard queue list 'claims/estimated-$tag/*' | grep -o 'spent .*estimated)'"
  done
}

# transcribe runs each line of its input, and prints it with its output.
transcribe() {
  local line output
  while read -r line; do
    output=$(sh -ec "$line" </dev/null 2>"$work/stderr") || { echo "$line failed: $(cat "$work/stderr")" >&2; exit 1; }
    printf '$ %s\n%s\n' "$line" "$output"
  done
}

# Even a read changes a data directory, so the release answers from a copy.
enter_copy() {
  cd "$(mktemp -d -p "$work")"
  cp -R "$work/$1/." .
}

# The loop of a claim over HTTP outlives its client by some seconds, and would end while a test compares the records.
# Only the two loops that fill opens may stay.
await_short_loops() {
  local deadline=$((SECONDS + 90))
  while (($(raftboard board snapshot default 2>/dev/null | grep -c LOOP_STATE_ACTIVE) > 2)); do
    ((SECONDS < deadline)) || { echo "a loop stays open: close it in fill" >&2; exit 1; }
    sleep 1
  done
}

make_data() {
  mkdir "$work/$1"
  cd "$work/$1"
  start_node --log-store "$1"
  fill first >/dev/null
  raftboard snapshot save "$work/$1.snap" >/dev/null # the node also keeps it, and cuts its log
  fill second >/dev/null
  await_short_loops
  kill_node

  enter_copy "$1"
  start_node --log-store "$1"
  echo "$level" >"$work/$1/level"
  # The first and last line of a board's file vary with the time.
  transcribe <<<"raftboard board snapshot default | sed '1d;/\"end\":/,\$d'" >"$work/$1/records.txt"
  { reads; echo "raftboard complete claims/second-held --gen 1 --loop $loop -o template={{.key}}"; writes; } | transcribe >"$work/$1/use.txt"
  kill_node
}

make_backup() {
  mkdir "$work/backup"
  enter_copy wal
  start_node --log-store wal
  raftboard snapshot save "$work/backup/all.snap" >/dev/null
  raftboard board snapshot default --to "$work/backup/board.jsonl" >/dev/null
  kill_node
  ((level < 4)) || cp -R repo data/attachments "$work/backup"
  ((level < 5)) || cp resumable.py "$work/backup"
  ((level < 6)) || cp waiting.sh "$work/backup"
  restore snapshot 'raftboard snapshot restore all.snap --new-cluster --yes'
  restore board 'raftboard board import board.jsonl --yes'
}

# restore NAME COMMAND
restore() {
  enter_copy backup
  if ((level < 4)); then start_node; else start_node --attachments attachments; fi
  {
    echo "$2 >&2"
    reads
    ((level < 4)) || echo 'cd repo; raftboard landing agents --resume >&2'
    writes
  } | transcribe >"$work/backup/$1.txt"
  kill_node
}

make_data wal
make_data boltdb
make_backup
for name in wal boltdb backup; do
  if grep -rlF -e "$work" -e "$1" -e "$PYTHONPATH" "$work/$name" >&2; then
    echo "these files hold a path of this machine: change fill in $0, so that the release stores none" >&2
    exit 1
  fi
  tar -c -C "$work/$name" --sort=name --owner=0 --group=0 --numeric-owner --mtime=@0 . | gzip -9n >"$fixtures/$name.tar.gz"
done
