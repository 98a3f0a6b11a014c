for n in 1 2 3 4; do python $n.py; done

# fragment FILE BEFORE AFTER runs a block on a board of its own, between two pieces of code.
fragment() {
  export RAFTBOARD_BOARD="block-${1%.py}"
  raftboard board create "$RAFTBOARD_BOARD" >/dev/null
  printf '%s\n' 'import raftboard' 'board = raftboard.connect()' "$2" "$(cat "$1")" "$3" 'board.close()' | python -
}

sed -i '$d' 5.py # its last line runs in another process
fragment 5.py 'import subprocess
board.add_namespace("emails/**", "leased")
subprocess.Popen(["raftboard", "work", "emails/**", "-q", "--", "echo", "sent"])' 'assert board.result(key) == "sent"'

# A job now posts through lease.board, as breaks.txt says.
sed -i 's/board.post_to/lease.&/' 6.py
fragment 6.py '' '
board.post("claims/report", ["a b", "c"])
with __import__("contextlib").suppress(raftboard.Suspended), board.claim("claims/report") as lease:
    report(lease)
board.work("claims/pages/*", lambda lease: len(lease.input.split()), until_empty=True)
with __import__("contextlib").suppress(raftboard.Suspended), board.claim("claims/report") as lease:
    report(lease)
ann = raftboard.connect(name="ann")
(question,) = ann.asked()
ann.answer(question, "yes")'

sed -i '$d' 7.py # it works until it is stopped
fragment 7.py '' 'assert len(nightly.next) == 3'
fragment 8.py '' 'assert (hits, name) == (1, "nobody")'

fragment 10.py '' '
board.post("claims/scan", "a.pdf")
board.work("claims/*", scan, until_empty=True)
assert board.logs("claims/scan").sums == {"pages": 3}'

sed -i 's/retry_for=1800/&, until_empty=True/' 11.py
fragment 11.py 'from types import SimpleNamespace as Object
model = "scripted"
client = Object(responses=Object(create=lambda model, input: Object(output_text=input.upper(), usage=Object(total_tokens=7))))
board.post("claims/ask", ["a", "b"])' 'assert board.result("claims/ask") == ["A", "B"]'

echo hello >note.txt
fragment 12.py '' 'assert open("out/loud.txt").read() == "HELLO\n"'

fragment 13.py 'from types import SimpleNamespace as Object
model = Object(generate=lambda inputs: [2 * n for n in inputs])
board.post("claims/a", 4)' 'assert board.result("claims/a") == 8'

fragment 16.py 'edit_the_parser = lambda: None' ''

{ echo 'import raftboard'; cat 14.py; } >job.py
raftboard post claims/square 3
raftboard work 'claims/*' --strict --until-empty -- python job.py
test "$(raftboard results claims/square --text)" = 9
