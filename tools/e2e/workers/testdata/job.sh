set -e
read -r style url
[ "$style" != quick ] || exec echo quick

case $style in
breaks-off) trap 'echo a part; exit 0' TERM ;;
one-call)
  answer=$(curl -fsS "$url/ask")
  echo "$answer"
  exec test "$answer" != refused ;;
paid)
  for n in 1 2 3; do
    raftboard step "$n" -- sh -ec 'answer=$(curl -fsS "$0"); raftboard progress --add tokens=100; test "$answer" != refused' "$url/$n"
    curl -fsS "$url/after-$n"
  done
  exit ;;
esac

step() {
  case $style in
  objects) # The output looks like JSON, but only its exact text has the answer on the second line.
    raftboard step "$1" -- sh -c 'printf "{\n  \"text\":  \"%s\"\n}\n" "$(curl -fsS "$0")"' "$url/$1" | sed -n '2s/.*:  "\(.*\)"/\1/p' ;;
  one-name) raftboard step ask -- curl -fsS "$url/$1" ;;
  *) raftboard step "$1" -- curl -fsS "$url/$1" ;;
  esac
}

for n in 1 2 3 4 5 6; do
  answers=$answers$(step "$n")
done
curl -fsS "$url/result?$answers"
