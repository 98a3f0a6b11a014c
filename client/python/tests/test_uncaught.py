"""What becomes of the item if a program of `raftboard work` dies of an exception."""

import shlex
import subprocess
import sys

import pytest

RAISE = "raise raftboard.Permanent('bad page')"
WORK = "work", "claims/a", "--until-empty", "--max-attempts=2"
PARKING = {
    "no client": RAISE,
    "a client": f"with raftboard.connect(): {RAISE}",
    "a coroutine": f"async def main(): {RAISE}\nasyncio.run(main())",
    "an adopted lease": f"with raftboard.connect() as board, board.adopt(): {RAISE}",
}
unix_only = pytest.mark.skipif(sys.platform == "win32", reason="it needs the tools of Unix")


def program(code):
    return sys.executable, "-c", f"import asyncio, os, raftboard\n{code}"


@pytest.fixture
def run_command(board, node, options, python_environment):
    """Post one item, and run `raftboard` with these arguments. Return the item and the standard error."""

    def run(verb, *arguments):
        board.post("claims/a", 1)
        command = node.binary, verb, f"--endpoints={node.grpc[0]}", "-b", options["board"], *arguments
        worker = subprocess.run(command, env=python_environment, check=False, capture_output=True, timeout=120)
        (item,) = board.results("claims/a", unfinished=True)
        return item, worker.stderr.decode()

    return run


@pytest.fixture
def run_job(run_command):
    """Run code as the job of one item with two attempts. Return the parked item and the worker's standard error."""

    def run(code, *flags):
        item, stderr = run_command(*WORK, *flags, "--", *program(code))
        assert item.status == "parked"
        return item, stderr

    return run


@pytest.mark.parametrize("kind", PARKING)
def test_permanent_parks_the_item_at_once(run_job, kind):
    item, stderr = run_job(PARKING[kind])
    assert item.attempts == 1 and "Permanent: bad page" in item.reason
    assert "RAFTBOARD_OUT" not in item.reason
    if "adopt" not in PARKING[kind]:
        assert stderr.count("Traceback") == 1


@pytest.mark.parametrize("flags", [(), ("--require-finish",)])
def test_run_parks_the_item_too(run_command, flags):
    item, _ = run_command("run", "--claim=claims/a", *flags, "--", *program(RAISE))
    assert item.status == "parked"


@unix_only
def test_a_job_that_recovers_keeps_its_result(run_command):
    item, _ = run_command(*WORK, "--", "sh", "-c", '"$@" || echo 7', "sh", *program(RAISE))
    assert (item.status, item.result) == ("done", 7)


@pytest.fixture
def repository(tmp_path, monkeypatch):
    """Change into a Git repository that has a commit on the branch `agents`."""
    monkeypatch.chdir(tmp_path)
    for command in (
        "init -b main",
        "config user.name Ada",
        "config user.email ada@example.com",
        "commit --allow-empty -m first",
        "branch agents",
    ):
        subprocess.run(["git", *command.split()], check=True, capture_output=True)


@unix_only
def test_permanent_parks_the_item_under_git(run_job, repository):
    item, _ = run_job(RAISE, "--git=agents")
    assert item.attempts == 1 and "Permanent: bad page" in item.reason


@unix_only
def test_a_setup_that_recovers_does_not_park_the_item(run_job, repository):
    item, _ = run_job("raise ValueError", "--git=agents", f"--setup={shlex.join(program(RAISE))} || true")
    assert item.attempts == 2


def test_a_batch_uses_all_attempts(run_job):
    item, _ = run_job(RAISE, "--batch=2")
    assert item.attempts == 2


def test_the_reason_hides_secrets(run_job, python_environment):
    python_environment["PROVIDER_API_KEY"] = "sk-0123456789abcdefghij"
    item, _ = run_job("raise raftboard.Permanent('refused ' + os.environ['PROVIDER_API_KEY'])")
    assert item.attempts == 1 and "refused" in item.reason and "0123456789" not in item.reason


def test_another_exception_uses_all_attempts(run_job):
    item, _ = run_job(f"try: {RAISE}\nexcept raftboard.Permanent: raise ValueError('try again')")
    assert item.attempts == 2


def test_parking_needs_no_url(run_job):
    item, _ = run_job(f"del os.environ['RAFTBOARD_URL']\n{RAISE}")
    assert item.attempts == 1


def test_a_key_that_only_serves_as_a_lock_is_not_parked(board, node, options, python_environment):
    flags = f"--endpoints={node.grpc[0]}", "-b", options["board"], "--claim=claims/lock"
    command = node.binary, "run", *flags, "--", *program(RAISE)
    assert subprocess.run(command, env=python_environment, check=False, timeout=120).returncode == 1
    with board.claim("claims/lock") as lease:
        assert lease.generation == 2
