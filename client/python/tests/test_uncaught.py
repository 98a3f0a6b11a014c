"""What becomes of the item if a program of `raftboard work` dies of an exception."""

import subprocess
import sys

import pytest

RAISE = "raise raftboard.Permanent('bad page')"
PARKING = {
    "no client": RAISE,
    "a client": f"with raftboard.connect(): {RAISE}",
    "a coroutine": f"async def main(): {RAISE}\nasyncio.run(main())",
    "an adopted lease": f"with raftboard.connect() as board, board.adopt(): {RAISE}",
    "a board that is not strict": f"with raftboard.Board() as board, board.adopt(): {RAISE}",
}


@pytest.fixture
def run_job(strict, node, options, python_environment):
    """Run code as the job of one item with two attempts. Return the parked item and the worker's standard error."""

    def run(code):
        strict.post("claims/a", 1)
        flags = f"--endpoints={node.grpc[0]}", "-b", options["board"], "--until-empty", "--max-attempts=2"
        job = sys.executable, "-c", f"import asyncio, os, raftboard\n{code}"
        command = node.binary, "work", "claims/a", *flags, "--", *job
        worker = subprocess.run(command, env=python_environment, check=False, capture_output=True, timeout=120)
        (item,) = strict.results("claims/a", unfinished=True)
        assert item.status == "parked"
        return item, worker.stderr.decode()

    return run


@pytest.mark.parametrize("kind", PARKING)
def test_permanent_parks_the_item_at_once(run_job, kind):
    item, stderr = run_job(PARKING[kind])
    assert item.attempts == 1 and "Permanent: bad page" in item.reason
    assert "not parked" not in stderr
    if "adopt" not in PARKING[kind]:
        assert stderr.count("Traceback") == 1


def test_the_reason_hides_secrets(run_job, python_environment):
    python_environment["PROVIDER_API_KEY"] = "sk-0123456789abcdefghij"
    item, _ = run_job("raise raftboard.Permanent('refused ' + os.environ['PROVIDER_API_KEY'])")
    assert item.attempts == 1 and "refused" in item.reason and "0123456789" not in item.reason


def test_another_exception_uses_all_attempts(run_job):
    item, _ = run_job(f"try: {RAISE}\nexcept raftboard.Permanent: raise ValueError('try again')")
    assert item.attempts == 2


def test_a_program_without_a_url_says_how_to_park(run_job):
    item, stderr = run_job(f"del os.environ['RAFTBOARD_URL']\n{RAISE}")
    assert item.attempts == 2 and "raftboard fail --park" in stderr


def test_a_key_that_only_serves_as_a_lock_is_not_parked(strict, node, options, python_environment):
    flags = f"--endpoints={node.grpc[0]}", "-b", options["board"], "--claim=claims/lock"
    command = node.binary, "run", *flags, "--", sys.executable, "-c", f"import raftboard\n{RAISE}"
    assert subprocess.run(command, env=python_environment, check=False, timeout=120).returncode == 1
    with strict.claim("claims/lock") as lease:
        assert lease.generation == 2
