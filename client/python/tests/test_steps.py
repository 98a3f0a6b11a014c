"""A later attempt resumes after the steps that are stored."""

import asyncio
import json
import logging
import subprocess
import sys
import threading
from contextlib import contextmanager
from dataclasses import dataclass
from decimal import Decimal

import pytest

import raftboard
from raftboard import _steps
from raftboard._engine import BlockingRunner, drive

THRICE = {"until_empty": True, "max_attempts": 3, "retry_after": 0}


@dataclass
class Plan:
    parts: tuple[str, ...]


@pytest.fixture(autouse=True)
def item(board):
    board.post("claims/a", 1)


def never():
    pytest.fail("the step ran")


def stored(board):
    return {step.name: step.value for step in board.steps("claims/a")}


@contextmanager
def once_a_step_waits(action):
    def hear(record):
        if "waits for the board" in record.msg:
            action()
        return True

    logging.getLogger("raftboard").addFilter(hear)
    try:
        yield
    finally:
        logging.getLogger("raftboard").removeFilter(hear)


def test_every_attempt_sees_the_same_values(board, bob):
    for client, plan, nothing in (board, lambda: Plan(("a",)), lambda: None), (bob, never, never):
        with client.claim("claims/a") as lease:
            assert lease.step("typed", plan, returns=Plan) == Plan(("a",))
            assert lease.step("ä, /?&=+%", nothing) is None
    assert [(step.name, step.generation) for step in board.steps("claims/a", prefix="t")] == [("typed", 1)]


def test_an_async_step_takes_any_function(board, options):
    async def one():
        return 1

    async def job(lease):
        functions = [one, lambda: asyncio.ensure_future(one()), lambda: 1] if lease.attempt == 1 else [never] * 3
        values = await asyncio.gather(*map(lease.step, "abc", functions))
        return sum(values) // (lease.attempt - 1)

    asyncio.run(raftboard.connect_async(**options).work("claims/*", job, **THRICE))
    assert board.get("claims/a").value == 3 and stored(board) == {}


def test_a_step_that_goes_wrong_stores_nothing(board):
    with board.claim("claims/a") as lease:
        with pytest.raises(ZeroDivisionError):
            lease.step("a", lambda: 1 / 0)
        with pytest.raises(TypeError, match="does not fit"):
            lease.step("a", lambda: "text", returns=Plan)
        with pytest.raises(TypeError, match="lambda"):
            lease.step("a", 1)
        assert stored(board) == {}
        for name in "", "a\n", "x" * 257:
            with pytest.raises(raftboard.Error, match="bad_request"):
                lease.step(name, never)
        lease.step("a", lambda: 1)
    with pytest.raises(TypeError, match="forget_steps"), board.claim("claims/a") as lease:
        lease.step("a", never, returns=Plan)


def test_a_fenced_worker_neither_stores_nor_starts_a_step(board):
    with pytest.raises(raftboard.LeaseLost), board.claim("claims/a") as lease:
        with pytest.raises(raftboard.LeaseLost):
            lease.step("a", lambda: board.cancel("claims/a").changed)
        assert lease.cancelled
        lease.step("b", never)
    assert stored(board) == {}


@pytest.mark.parametrize(
    ("make", "reason"),
    [
        (object, "JSON"),
        (lambda: "x" * 2000, "too_large"),
        (lambda: "x" * (5 << 20), "too_large"),
        (lambda: json.loads("[" * 300 + "]" * 300), "bad_"),
    ],
)
@pytest.mark.parametrize("way", ["work", "claim", "task group"])
def test_a_step_that_cannot_be_stored_is_paid_for_once(board, options, configure, make, reason, way):
    async def grouped(lease):
        async with asyncio.TaskGroup() as group:
            group.create_task(lease.step("a", make))

    configure("max_value_bytes=1024")
    with pytest.raises((TypeError, raftboard.Error)):
        if way == "work":
            board.work("claims/*", lambda lease: lease.step("a", make), **THRICE)
        elif way == "claim":
            with board.claim("claims/a") as lease:
                lease.step("a", make)
        else:
            asyncio.run(raftboard.connect_async(**options).work("claims/*", grouped, **THRICE))
    [row] = board.claims(state="parked")
    assert row["attempts"] == 1 and reason in row["reason"]


def test_such_a_step_parks_only_its_own_item_of_a_batch(board):
    makers = {1: iter(["fine"]).__next__, 2: object}
    board.post("claims/b", 2)
    with pytest.raises(raftboard.Stuck):
        board.work_batch(
            "claims/*", lambda leases: [one.step("a", makers[one.input]) for one in leases], size=2, **THRICE
        )
    assert [(row["key"], row["attempts"]) for row in board.claims(state="parked")] == [("claims/b", 1)]


@pytest.mark.parametrize(("forget", "left"), [(False, {"a": 1}), (True, {})])
def test_a_retry_can_forget_the_steps(board, forget, left):
    with board.claim("claims/a") as lease:
        lease.step("a", lambda: 1)
        lease.fail("no", park=True)
    assert board.retry("claims/a", forget_steps=forget) and stored(board) == left


def test_a_step_outlasts_an_outage(board, connect, relay):
    client = connect(url=relay.url, timeout=1)
    with once_a_step_waits(lambda: setattr(relay, "cut_off", False)), client.claim("claims/a") as lease:
        lease.step("a", lambda: setattr(relay, "cut_off", True))
    assert stored(board) == {"a": None}


def test_a_full_board_costs_no_attempt(board, configure):
    def job(lease):
        for n in range(40):
            lease.step(str(n), lambda: "x" * 60_000)

    configure("max_board_bytes=1MiB")
    with pytest.raises(raftboard.StopWork, match="no room"):
        board.work("claims/*", job, **THRICE)
    with once_a_step_waits((stop := threading.Event()).set):
        assert board.work("claims/*", job, stop=stop).postponed == 1
    with once_a_step_waits(lambda: configure("max_board_bytes=8MiB")), board.claim("claims/a", wait=30) as lease:
        job(lease)
        assert lease.attempt == 1 and len(stored(board)) == 40


def test_many_steps_are_read_in_pages(board):
    names, run = [f"{n:04}" for n in range(1250)], BlockingRunner()
    with board.claim("claims/a") as lease:
        for part in range(5):
            drive(run(_steps.store(lease._held, dict.fromkeys(names[part::5], b"1"))))
        assert [row["name"] for row in drive(run(_steps.read(lease._held)))] == names == list(stored(board))


def test_the_log_names_a_skipped_step(board):
    with pytest.raises(raftboard.Stuck):
        board.work("claims/*", lambda lease: lease.step("a", lambda: 1) / 0, **THRICE)
    assert "the step a has run before, so its stored result is used" in str(board.logs("claims/a").json)


def test_a_name_that_is_no_text_is_refused_before_the_step_runs(board):
    with board.claim("claims/a") as lease, pytest.raises(TypeError, match="name"):
        lease.step(3, never)


@pytest.mark.parametrize("returns", [Plan, Decimal])
def test_a_stored_step_of_another_type_parks_the_item(board, returns):
    with board.claim("claims/a") as lease:
        lease.step("a", lambda: "text")
    with pytest.raises(raftboard.Stuck):
        board.work("claims/*", lambda lease: lease.step("a", never, returns=returns), **THRICE)
    [row] = board.claims(state="parked")
    assert row["attempts"] == 2 and "forget_steps" in row["reason"]


async def in_a_group(*steps):
    async with asyncio.TaskGroup() as group:
        for step in steps:
            group.create_task(step)


def test_a_cancelled_task_still_stores_what_it_has_paid_for(board, options, relay):
    async def main():
        task, loop = asyncio.current_task(), asyncio.get_running_loop()

        def cancel():
            loop.call_soon_threadsafe(task.cancel)
            relay.cut_off = False

        async with raftboard.connect_async(**options | {"url": relay.url, "timeout": 1}).claim("claims/a") as lease:
            with once_a_step_waits(cancel):
                await lease.step("a", lambda: setattr(relay, "cut_off", True))

    with pytest.raises(asyncio.CancelledError):
        asyncio.run(main())
    assert stored(board) == {"a": None}


def test_a_command_of_work_resumes_and_parks(board, node, options, python_environment):
    script = """import os, raftboard
with raftboard.connect() as board, board.adopt() as lease:
    first = lease.step("a", lambda: lease.attempt if lease.input else object())
    if lease.attempt == 1:
        os._exit(1)
    print(f"from attempt {first}")"""
    board.post("claims/b", 0)
    flags = f"--endpoints={node.grpc[0]}", "-b", options["board"], "--until-empty", "--max-attempts=3"
    command = node.binary, "work", "claims/*", *flags, "--", sys.executable, "-c", script
    worker = subprocess.run(command, env=python_environment, check=False, capture_output=True, timeout=120)
    assert board.get("claims/a").value == "from attempt 1"
    assert [(row["key"], row["attempts"]) for row in board.claims(state="parked")] == [("claims/b", 1)]
    assert b"the step a has run before" in worker.stderr


def test_a_step_that_writes_a_file_of_the_result_runs_again(board):
    def job(lease):
        lease.step("write", lambda: (lease.output_dir / "a.txt").write_text("a"))
        lease.step("think", never if lease.attempt > 1 else list)
        assert lease.attempt > 1

    board.work("claims/*", job, **THRICE)
    assert [file.name for file in board.get("claims/a").attachments] == ["a.txt"]


def test_an_item_that_waits_can_forget_its_steps(board):
    with board.claim("claims/a") as lease:
        lease.step("plan", list)
    assert stored(board)
    board.retry("claims/a", status=None, forget_steps=True)
    assert not stored(board)
