"""Several processes that work under one lease. They are slow to start."""

import asyncio
import subprocess
import sys
import tempfile

import pytest

import raftboard

TRY_LOCKS = """
for path in "src", "src/a/b", ".", "src/b":
    try:
        with board.lock(path, lease=handle, wait=0):
            print(path)
    except raftboard.NotGranted:
        pass
"""


@pytest.fixture
def temporary(tmp_path, monkeypatch):
    """The temporary directory of this process and of those that it starts. Name it before `start_script`."""
    monkeypatch.setenv("TMPDIR", str(tmp_path))
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    return tmp_path


def test_their_locks_exclude_each_other_until_the_holder_dies(board, temporary, start_script):
    with board.claim("claims/a") as lease:
        prelude = f"import threading\nhandle = {lease.handle!r}\n"
        hold = "with board.lock('src/a', lease=handle):\n print(flush=True)\n threading.Event().wait()"
        holder = start_script(prelude + hold)
        assert holder.stdout.readline() == "\n"
        assert start_script(prelude + TRY_LOCKS).communicate() == ("src/b\n", "")
        waiter = start_script(prelude + "with board.lock('src', lease=handle): print('inside')")
        assert "another thread, task or process of this job" in waiter.stderr.readline()
        holder.kill()
        assert waiter.communicate()[0] == "inside\n"
    assert list(temporary.iterdir()) == []


def test_a_process_may_lock_inside_the_lock_of_its_parent(board, connect, temporary, start_script):
    with board.claim("claims/a") as lease, connect().lock("src/a/b/c", lease=lease.handle):
        inner = start_script(f"handle = {lease.handle!r}" + TRY_LOCKS)
        assert inner.communicate()[0].split() == ["src", "src/a/b", ".", "src/b"]


@pytest.mark.skipif(sys.platform == "win32", reason="Windows shows a process only its parent")
def test_a_process_may_lock_inside_the_lock_of_its_grandparent(options, board, connect, temporary, start_script):
    with board.claim("claims/a") as lease, connect().lock("src/a/b/c", lease=lease.handle):
        inner = f"import raftboard\nboard = raftboard.connect(**{options})\nhandle = {lease.handle!r}" + TRY_LOCKS
        between = start_script(f"import subprocess, sys\nsubprocess.run([sys.executable, '-c', {inner!r}])")
        assert between.communicate()[0].split() == ["src", "src/a/b", ".", "src/b"]


def test_a_cancelled_lock_keeps_no_other_process_out(options, board, bob, temporary):
    async def give_up(handle):
        async with raftboard.connect_async(**options) as other:
            with pytest.raises(TimeoutError):
                async with asyncio.timeout(0.2), other.lock("src", lease=handle):
                    pytest.fail("the block ran")

    with board.claim("claims/a") as lease, bob.lock("src"):
        asyncio.run(give_up(lease.handle))
        assert [path.name for path in temporary.glob("*/*/*")] == ["guard"]


def test_the_commands_of_a_job_take_turns(board, node, options, python_environment, monkeypatch):
    monkeypatch.setenv("PYTHONPATH", python_environment["PYTHONPATH"])
    increment = """
import raftboard
with raftboard.connect() as board, board.adopt() as lease:
    for _ in range(20):
        with lease.lock("counter"):
            entry = board.get("draft")
            board.set("draft", entry.value + 1, if_version=entry.version)
"""
    job = f"""
import subprocess, sys
sys.exit(any([part.wait() for part in [subprocess.Popen([sys.executable, "-c", {increment!r}]) for _ in range(3)]]))
"""
    board.set("draft", 0)
    board.post("claims/a", 1)
    flags = "--until-empty", "--max-attempts=1", f"--endpoints={node.grpc[0]}", "-b", options["board"]
    node.run("work", "claims/a", *flags, "--", sys.executable, "-c", job)
    assert board.get("draft").value == 60


@pytest.mark.skipif(sys.platform == "win32", reason="there the command line cannot read Python's turns")
def test_python_and_commands_take_turns(binary, board, node, options, python_environment, monkeypatch, tmp_path):
    monkeypatch.setenv("PYTHONPATH", python_environment["PYTHONPATH"])
    (tmp_path / "hold.py").write_text("""
import subprocess, sys, raftboard
with raftboard.connect() as board, board.adopt() as lease, lease.lock(sys.argv[1], wait=0):
    subprocess.run(sys.argv[2:], check=True)
""")
    (tmp_path / "job.sh").write_text(f"""
cd {tmp_path}
mkfifo held over
python() {{ {sys.executable} hold.py "$@"; }}
cli() {{ path=$1; shift; {binary} lock --literal $path -- "$@"; }}
for holder in python cli; do
  $holder src sh -c 'echo >held; read -r line <over' &
  read -r line <held
  for other in python cli; do
    $other src/a true || echo $holder excludes $other
    $other docs true
  done
  echo >over
  wait
done
python src {binary} lock --literal src -- echo inside python
cli src sh -c '{sys.executable} hold.py src echo inside cli && {binary} locks -o name'
{binary} lock --literal kept >/dev/null
python kept echo below the keeper
({binary} lock --literal other >/dev/null; echo >held; read -r line <over) &
read -r line <held
python other true || echo beside the keeper
echo >over
""")
    board.post("claims/a", 1)
    flags = "--until-empty", "--max-attempts=1", f"--endpoints={node.grpc[0]}", "-b", options["board"]
    node.run("work", "claims/a", *flags, "--", "sh", "-e", str(tmp_path / "job.sh"))
    excluded = [f"{holder} excludes {other}" for holder in ("python", "cli") for other in ("python", "cli")]
    nested = ["inside python", "inside cli", "src", "below the keeper", "beside the keeper"]
    assert board.result("claims/a").splitlines() == excluded + nested


def test_their_equal_posts_give_one_item_each_in_every_attempt(board, temporary, start_script):
    board.post("claims/parent", 1)
    for _ in range(2):
        with board.claim("claims/parent") as lease:
            lease.board.post_to("claims/child", 1)
            posters = [start_script(f"board.post_to('claims/child', 1, lease={lease.handle!r})") for _ in range(2)]
            assert [poster.communicate() for poster in posters] == [("", "")] * 2
        assert board.counts("claims/child/*")["ready"] == 3
    assert list(temporary.iterdir()) == []


def test_a_command_that_cannot_count_its_posts_makes_none(options, board, python_environment, tmp_path):
    script = f"import raftboard; raftboard.connect(**{options}).post_to('claims/child', 1)"
    with board.claim("claims/parent") as lease:
        job = {"KEY": lease.key, "LEASE": lease.handle, "BOARD": options["board"], "IN": str(tmp_path / "absent/in")}
        environment = python_environment | {f"RAFTBOARD_{name}": value for name, value in job.items()}
        ended = subprocess.run([sys.executable, "-c", script], env=environment, capture_output=True, text=True)
    assert "count their posts" in ended.stderr
    assert list(board.keys("claims/child/*")) == []
