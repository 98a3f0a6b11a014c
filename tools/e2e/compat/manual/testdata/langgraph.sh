. ./1.sh
{
  cat 1.py
  echo 'board.post("claims/again", {"text": "tea"})'
  echo 'with board.claim("claims/again") as lease:'
  sed 's/^/    /' 3.py
  echo '    lease.complete()'
  cat 6.py 8.py
} | python - >printed
test "$(cat printed)" = "An essay from notes on tea
ada"
