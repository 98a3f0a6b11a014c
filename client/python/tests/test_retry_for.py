"""The board tries a failed item again for a time, and the worker says when."""

import asyncio
import re
import sys
import threading
from collections import Counter

import pytest
from test_attempts import eventually, post

import raftboard
from raftboard import Permanent, Stuck

TWICE = {"until_empty": True, "max_attempts": 2}


def down(_):
    raise OSError("503")


def test_an_item_outlasts_its_attempts_and_the_log_says_when_it_runs(board, options, caplog):
    async def job(lease):
        return lease.attempt > 2 or down(lease)

    post(board)
    assert asyncio.run(raftboard.connect_async(**options).work("claims/*", job, retry_for=1.2, **TWICE)).done == 1
    first, second = caplog.messages
    assert re.match(r"attempt 1 at claims/0 failed; it is tried again in 1s, at \d\d:\d\d:\d\d", first)
    assert "in 200ms" in second and re.search(r"raftboard retry -b test-\w+ claims/0 --status delayed", second)


def test_a_bad_item_is_parked_after_two_slots_have_failed_it_and_spares_its_batch(board, caplog):
    def job(leases):
        if any(lease.input == 0 for lease in leases):
            calls.append((len(leases), leases[0].slot))
            raise ValueError("bad")
        return [1] * len(leases)

    calls = []
    post(board, 8)
    with pytest.raises(Stuck, match="1 parked") as stuck:
        board.work_batch("claims/*", job, size=8, concurrency=2, retry_for=0.1, **TWICE)
    assert (stuck.value.summary.done, calls[0][0], set(calls[-2:])) == (7, 8, {(1, 0), (1, 1)})
    assert "each is tried again alone in" in caplog.text and "at claims/0 failed; it is parked" in caplog.text


def test_a_rejected_result_and_a_hopeless_item_get_no_extra_tries(board):
    def job(lease):
        calls[lease.input] += 1
        if lease.input:
            raise Permanent("400")
        return lease.step("count", lambda: "no number", returns=int)

    calls = Counter()
    post(board, 2)
    with pytest.raises(Stuck, match="2 parked"):
        board.work("claims/*", job, retry_for=60, **TWICE)
    assert calls == {0: 2, 1: 1}


def test_a_job_that_ends_its_worker_is_a_crash_and_its_own_failure_has_no_delay(relay):
    post(relay.board, 2)
    with pytest.raises(SystemExit):
        relay.board.work("claims/*", lambda lease: sys.exit(0) if lease.input else lease.fail("503"), retry_for=60)
    own, crash = (request for request in relay.requests.queue if b'"reason"' in request)
    assert b'"kind":"crash"' in crash and b'"kind"' not in own and b"retry_after_ms" not in own + crash


def test_a_shell_job_leaves_the_pause_to_the_board(node, options, board, python_environment, monkeypatch):
    job = """import raftboard
with raftboard.connect() as board, board.adopt() as lease:
    if lease.attempt < 3:
        lease.fail("503")
    else:
        print(next(board.claims())["retries"]["paused_ms"])
"""
    post(board)
    monkeypatch.setenv("PYTHONPATH", python_environment["PYTHONPATH"])
    flags = f"--endpoints={node.grpc[0]}", f"--board={options['board']}", "--until-empty", "--retry-for=1.1s"
    node.run("work", "claims/*", *flags, "--", sys.executable, "-c", job)
    assert board.get("claims/0").value == 1100


def test_a_job_at_its_time_limit_says_when_it_is_tried_again(board, caplog):
    stop = threading.Event()
    post(board)
    board.work("claims/*", lambda lease: stop.set() or lease.wait_lost(60), time_limit=0.2, retry_for=60, stop=stop)
    assert "claims/0 ran out of time; it is tried again after at most 1s" in caplog.text


def test_paused_slots_say_so_once_and_all_leave_the_queue_to_the_healthy_one(board, caplog):
    def notices():  # caplog.text would have the source lines of tracebacks too.
        return [message for message in caplog.messages if re.match(r"slot [1-4]: .*all slots that pause", message)]

    def job(lease):
        return down(lease) if lease.slot else eventually(lambda: bool(notices()))

    post(board, 40)
    assert board.work("claims/*", job, concurrency=5, until_empty=True, retry_for=60).done == 40
    assert len(notices()) == 1


@pytest.mark.parametrize(
    ("wrong", "fix"),
    [
        ({"max_attempts": 1}, "leave out max_attempts"),
        ({"retry_after": 0}, "leave out retry_after"),
        *(({"retry_for": time}, "retry_for=1800") for time in (-1, 86_401, float("nan"), "30m", True)),
    ],
)
def test_options_that_contradict_it_are_refused(board, wrong, fix):
    with pytest.raises(ValueError, match=fix):
        board.work("claims/*", down, until_empty=True, **{"retry_for": 60} | wrong)


def test_the_worker_warns_of_a_namespace_that_cuts_the_time_short(board, configure, caplog):
    configure("claims/*:max_attempts=3")
    board.work("claims/*", down, until_empty=True, retry_for=3)
    assert "of pauses" not in caplog.text
    board.work("claims/*", down, until_empty=True, retry_for=4, concurrency=2)
    (warning,) = (message for message in caplog.messages if "of pauses" in message)
    assert "3s of pauses" in warning and "'claims/*:max_attempts=0'" in warning
