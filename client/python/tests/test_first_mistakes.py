"""What a new user's first guess gets: the right result, or a message that names the fix."""

import asyncio
import copy
import re
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta
from functools import wraps

import pytest

from raftboard import Error, Item, connect_async
from raftboard._advisor import Advisor


def test_a_worker_says_once_whose_item_it_waits_for(board, bob, caplog, monkeypatch):
    async def ask_as_if_long_idle(self, **question):
        if "idle_ms" in question:
            questions.append(question := question | {"idle_ms": 60_000})
            if len(questions) == 3:
                pool.submit(later.complete)  # This runs on the engine, which a blocking call would stop.
                pool.submit(sooner.complete)
        return await ask(self, **question)

    questions, ask = [], Advisor._ask
    monkeypatch.setattr(Advisor, "_ask", ask_as_if_long_idle)
    bob.post_all([Item("claims/a", 1), Item("claims/b", 2)])
    with bob.claim("claims/a", ttl=900) as later, bob.claim("claims/b") as sooner, ThreadPoolExecutor(1) as pool:
        board.work("claims/*", str, concurrency=2, until_empty=True)
    told = re.findall(r"waiting for claims/b, which bob holds, and for 1 more; .* free in \d+m.*ttl=", caplog.text)
    assert len(told) == len(caplog.messages) == 1


def test_a_prerequisite_says_how_to_read_its_result(board):
    board.post_all([Item("claims/a", 1), Item("claims/b", 2, needs=["claims/a"])])
    with board.claim("claims/a") as lease:
        lease.complete(10)
    with board.claim("claims/b") as lease:
        (need,) = copy.deepcopy(lease.needs)
    for guess in "result", "value":
        with pytest.raises(AttributeError, match="result_ref"):
            getattr(need, guess)
    assert board.get(need.result_ref).value == 10


def test_results_say_which_items_they_leave_out(board, caplog):
    board.post_all(Item(f"claims/{n}", n) for n in range(4))
    with board.claim("claims/0") as done, board.claim("claims/1") as parked:
        done.complete(1)
        parked.fail("no such model", park=True)
    assert len(list(board.results("claims/0"))) == 1
    assert len(list(board.results("claims/*", unfinished=True))) == 4
    assert not caplog.text
    with pytest.raises(Error, match=r"2 ready, 1 parked.*unfinished=True"):
        next(board.results("claims/*"))


@pytest.mark.parametrize("pattern", ["claims/deep", "claims/de*"])
def test_a_pattern_that_finds_nothing_names_the_items_below_it(pattern, board, caplog):
    def work_and_read():
        caplog.clear()
        board.work(pattern, lambda lease: 1, until_empty=True)
        list(board.results(pattern))
        return caplog.text

    board.post("claims/deep/a/1", 1)
    assert work_and_read().count(f"{pattern}/**") == 2
    board.post("claims/deep", 1)
    work_and_read()
    assert [message.partition(",")[0] for message in caplog.messages] == ["claims/deep is a single key"] * (
        "*" not in pattern
    )


@pytest.mark.parametrize("function", [None, "summarize", lambda: 1, lambda lease, model: 1])
def test_a_function_that_cannot_be_a_job_costs_no_attempt(function, board, options):
    board.post("claims/a", 1)
    for client, run in (board, str), (connect_async(**options), asyncio.run):
        with pytest.raises(TypeError, match="a function of one argument"):
            run(client.work("claims/*", function, until_empty=True, max_attempts=1))
        with pytest.raises(TypeError, match="a function of one argument"):
            run(client.work_batch("claims/*", function, size=2, until_empty=True, max_attempts=1))
    with board.claim("claims/a") as lease:
        assert lease.generation == 1


def test_a_decorator_may_supply_the_other_arguments_of_a_job(board):
    def job(lease, factor):
        return lease.input * factor

    board.post("claims/a", 2)
    board.work("claims/*", wraps(job)(lambda lease: job(lease, 3)), until_empty=True)
    assert board.result("claims/a") == 6


@pytest.mark.parametrize("delay", [-1, 90_000, float("nan"), "30s", timedelta(seconds=30)])
def test_a_bad_retry_after_is_refused_before_a_job_has_failed(delay, board):
    with pytest.raises((TypeError, ValueError), match=r"retry_after .* seconds"):
        board.work("claims/*", str, until_empty=True, retry_after=delay)
