#!/bin/bash
# team.sh WORKERS ROUNDS runs workers with two agents each on n1, n2 and n3. A round has 20 items, which need items of the
# round before. One of them hangs until it is cancelled, so the work cannot outrun the faults.
. /run/scripts/common.sh
workers=$1 rounds=$2

create_board_and_remote
git daemon --export-all --enable=receive-pack --max-connections=0 --base-path="$run" "$run/remote" &>"$run/daemon.log" &
await git ls-remote git://workstation/remote
for machine in n1 n2 n3; do on $machine clone git://workstation/remote; done

for ((i = 0; i < 20 * rounds; i++)); do
  case $((i % 20)) in
  2 | 3 | 12 | 13) task="clash shared-$((i / 2)) $((i ^ 1))" ;;
  5) task=hang ;;
  7) task=break ;;
  8 | 18) task=commit ;;
  *) task=plain ;;
  esac
  needs=()
  ((i < 20)) || needs=(--needs "claims/$((i - 20)),claims/$(((i - 20) ^ 1))")
  ((i < 40)) || needs[1]+=,claims/$((i / 20 * 20 - 35)) # the one that hung two rounds ago
  raftboard post "claims/$i" "$task" --text "${needs[@]}" >/dev/null
done
raftboard queue open 'claims/*'

running=()
start() {
  on "n$(($1 % 3 + 1))" worker "w$1" -j 2 --parallel-checks $(($1 ? 4 : 1)) & # the first checks alone, as older workers do
  running[$1]=$!
}
for ((w = 0; w < workers; w++)); do start $w; done
completed() { raftboard watch 'claims/*' --from 1 --kinds complete --count "$1" >/dev/null; }

for ((round = 0; round < rounds; round++)); do
  completed $((20 * round + 3))
  person_pushes $round

  completed $((20 * round + 6))
  w=$((round % workers))
  kill -KILL "$(<"$run/w$w.pid")"
  wait "${running[w]}" || true
  record killed-worker $w
  start $w

  completed $((20 * round + 9))
  if ((round % 3 == 0)); then
    leader=$(raftboard status -o 'template={{.leader.name}}')
    ssh "$leader" systemctl kill -s KILL raftboard # the service starts it again
    record killed-leader "$leader"
  fi

  completed $((20 * round + 12))
  hung=$((20 * round + 5))
  await grep -q "^wrote $hung@" "$run/journal"
  # This cancel races with the completion of the item whose agent ran last.
  raftboard cancel "$(sed -n 's|^wrote \([0-9]*\)@.*|claims/\1|p' "$run/journal" | grep -vx "claims/$hung" | tail -n 1)" || (($? == 4))
  raftboard cancel "claims/$hung"
  touch "$run/go-on-$hung"
  raftboard retry 'claims/*' --status cancelled
done

raftboard queue finish 'claims/*'
for pid in "${running[@]}"; do wait "$pid"; done
for machine in n1 n2 n3; do on $machine inspect; done
