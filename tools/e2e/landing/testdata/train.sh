#!/bin/bash
# train.sh MACHINE FAULT STEP [BUG] is step.sh with parallel checks. The victim's item is between two others in the line.
. /run/scripts/common.sh
machine=$1 fault=$2 step=$3 bug=${4:-}

create_board_and_remote
on "$machine" clone "$run/remote"
(clone "$run/remote")
raftboard queue open 'claims/*'
checked_with() { grep -q "^checking $1 .*attempts/$2@1" "$run/journal"; }

# The check of front lasts until the file front-may-pass exists.
raftboard post claims/front plain --text
(MUTANT=$bug worker front --parallel-checks 3) &
others=($!)
await checked_with front front
case $step in
land.secured | land.locked | land.proposed | check) ;;
*) (await checked_with a front && touch "$run/front-may-pass") & ;;
esac

if [ "$fault" = fail ]; then task=flaw; else task=plain; fi
raftboard post claims/a $task --text
mkfifo "$run/gate"
(
  trap ': <>"$run/gate"' EXIT
  on "$machine" "STEP=$step FAULT=$step:1:wait=$run/gate worker victim --ttl 5s --parallel-checks 3"
) &
victim=$!
exec 3>"$run/gate"
pid=$(<"$run/victim.pid")
go_on() { exec 3>&-; }

raftboard post claims/back plain --text
(MUTANT=$bug worker back --parallel-checks 3) 3>&- &
others+=($!)
case $step in
land.secured | land.locked | land.published) await grep -q '^wrote back@' "$run/journal" ;;
*) await checked_with back a ;;
esac

case $fault in
kill) kill -KILL "$pid" ;;
suspend) kill -STOP "$pid" ;;
cancel) raftboard cancel claims/a || (($? == 4)) ;;
esac
go_on
touch "$run/front-may-pass"
raftboard watch claims/back --from 1 --kinds complete --count 1
[ "$fault" != cancel ] || raftboard retry 'claims/*' --status cancelled
raftboard queue finish 'claims/*'
for other in "${others[@]}"; do wait "$other"; done

[ "$fault" != suspend ] || kill -CONT "$pid"
wait "$victim" || [ "$fault" = kill ]
on "$machine" worker sweeper
on "$machine" inspect
inspect
