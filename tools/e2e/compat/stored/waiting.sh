# The jobs that make.sh leaves waiting. The argument is the prefix of their keys.
case $RAFTBOARD_KEY in
*/sum)
  for n in 2 3; do raftboard post "$1/part/$n" "$n" --child >&2; done
  parts=$(raftboard step parts --wait-for "$1/part/*")
  echo "$parts" | grep -o '"result":[0-9]*'
  ;;
*/part/*) echo "$(cat)0" ;;
*/release)
  raftboard post "$1/approval" 'Release it?' --text --ask ann >&2
  answer=$(raftboard step approval --wait-for "$1/approval")
  echo "$answer" | grep -o '"result":[a-z]*'
  ;;
esac
