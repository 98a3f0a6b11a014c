#!/bin/bash
# days.sh WORKERS ITEMS NODE lands so many items on each of two days, in a repository with Git LFS, husky and a lock file. Workers and the
# leader are killed. In between, a person reviews, squashes and cleans up as the team page says. Nobody runs retry.
. /run/scripts/common.sh
workers=$1 items=$2 node=$3
trap 'echo "line $LINENO failed"' ERR

create_board_and_remote
git lfs install --skip-repo
git remote add origin "file://$run/remote"
"$node" /run/husky/bin.js
echo 'head -n 1 "$1" | grep -Eq "^(feat|fix|Merge|Squashed)"' >.husky/commit-msg
echo 'git diff --cached --check' >.husky/pre-commit
echo "echo pre-push >>$run/journal" >.husky/pre-push
echo '*.png filter=lfs diff=lfs merge=lfs -text' >.gitattributes
mkdir src deps
echo base | tee src/base deps/base lock >CHANGELOG
printf '\0\n' >logo.png
git add .
git commit -qm 'feat: tools'
git lfs push origin main
git push -qu origin main
for machine in n1 n2 n3; do on $machine "git clone -q file://$run/remote \$own/clone; cd \$own/clone; $node /run/husky/bin.js"; done

flags="--git agents --setup '/run/scripts/shop.sh setup' --check '/run/scripts/shop.sh check' --parallel-checks 4 --commit-message 'feat: {key}'"
start() {
  on "n$(($1 % 3 + 1))" "cd \$own/clone; echo \$BASHPID >$run/w$1.pid
    exec raftboard work 'claims/*' -j 2 $flags --time-limit 5m --until-empty -- /run/scripts/shop.sh agent &>>$run/w$1.log" &
  running[$1]=$!
}
keys_of() { awk -v kind="$1" '$1 == "posted" && $3 ~ kind { print $2 }' "$run/journal" | sort; }

for day in 1 2; do
  raftboard queue open 'claims/*'
  for ((i = 1; i < items; i++)); do
    case $((i % 20)) in
    1 | 6 | 11 | 16) kind=changelog ;;
    2) kind=picture ;;
    3) kind=depends ;;
    4 | 14) kind=commits ;;
    *) kind=plain ;;
    esac
    needs=()
    ((i % 10 != 9)) || needs=(--needs "claims/$day-$((i - 8))")
    raftboard post "claims/$day-$i" $kind --text "${needs[@]}" >/dev/null
    record posted "$day-$i" $kind
  done
  running=()
  for ((w = 0; w < workers; w++)); do start $w; done

  for part in 1 2 3 4; do
    raftboard watch 'claims/*' --from 1 --kinds complete --count $(((day - 1) * items + part * items / 6)) >/dev/null
    w=$(((day + part) % workers))
    kill -KILL "$(<"$run/w$w.pid")"
    wait "${running[w]}" || true
    start $w
    ((part % 2)) || ssh "$(raftboard status -o 'template={{.leader.name}}')" systemctl kill -s KILL raftboard
  done

  # Main moves on, and an item follows it.
  touch hotfix
  git add .
  git commit -qm 'fix: by hand'
  git push -q
  raftboard post "claims/$day-0" merges --text
  record posted "$day-0" merges
  raftboard queue finish 'claims/*'
  for pid in "${running[@]}"; do wait "$pid"; done

  git fetch -q
  git merge-base --is-ancestor main origin/agents
  diff <(git log --format='%(trailers:key=Raftboard-Item,valueonly,separator=)' main..origin/agents | sort) <(seq -f "claims/$day-%.0f" 0 $((items - 1)) | sort)
  for tree in $(git log --format=%T main..origin/agents); do grep -qx "passed $tree" "$run/journal"; done
  test -z "$(git log --format=%h main..origin/agents -- .husky)"
  for machine in n1 n2 n3; do on $machine "cd \$own/clone; git fetch -q; git checkout -q agents; git checkout -q main"; done
  git merge -q --squash origin/agents
  git rm -qf "src/$day-5" hotfix # the review rejects the first
  git commit -q --no-edit
  git push -q
  raftboard landing agents --forget
  git push -q origin --delete agents
  for machine in n1 n2 n3; do on $machine "cd \$own/clone; git pull -q"; done
done

git clone -q "file://$run/remote" "$run/fresh"
cd "$run/fresh"
diff <(ls src | grep -vx base | sort) <(keys_of . | grep -vx '[12]-5')
diff <(tail -n +2 CHANGELOG | sort) <(keys_of changelog)
diff <(tail -n +2 logo.png | sort) <(keys_of picture)
diff <(grep -vx base lock | sort) <(keys_of depends)
test "$(git ls-remote --refs origin | wc -l)" = 1
