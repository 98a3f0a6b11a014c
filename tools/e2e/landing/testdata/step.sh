#!/bin/bash
# step.sh MACHINE FAULT STEP [BUG] stops a worker on MACHINE at a step of its first item, and lets the fault strike there.
. /run/scripts/common.sh
machine=$1 fault=$2 step=$3 bug=${4:-}

create_board_and_remote
ln -s "$job" "$run/remote/hooks/pre-receive"
on "$machine" clone "$run/remote" # a path, so that a worker which is cut off from the board can still push
(clone "$run/remote")
raftboard post claims/a plain --text
raftboard post claims/b commit --text --needs claims/a

mkfifo "$run/gate"
(
  trap ': <>"$run/gate"' EXIT
  on "$machine" "MUTANT=$bug STEP=$step FAULT=$step:1:wait=$run/gate worker victim --ttl 3s"
) &
victim=$!
exec 3>"$run/gate" # returns when the worker has reached the step, or has ended
pid=$(<"$run/victim.pid")
kill -0 "$pid"
go_on() { exec 3>&-; }
# The other worker ends only when both items are done, so the victim's lease has ended by then.
other_finishes() { (worker other 3>&-); }

case $fault in
kill)
  kill -KILL "$pid"
  wait "$victim" || true
  other_finishes
  go_on
  on "$machine" worker sweeper
  ;;
suspend)
  kill -STOP "$pid"
  person_pushes 1
  other_finishes
  go_on
  kill -CONT "$pid"
  wait "$victim"
  ;;
cut-off)
  trap 'ssh "$machine" ip link set eth0 up' EXIT
  ssh "$machine" ip link set eth0 down
  go_on
  other_finishes
  ssh "$machine" ip link set eth0 up
  wait "$victim"
  ;;
cancel)
  raftboard cancel 'claims/*'
  go_on
  wait "$victim"
  raftboard retry 'claims/*' --status cancelled
  other_finishes
  ;;
esac
on "$machine" inspect
inspect
