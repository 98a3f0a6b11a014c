"""What a new user's first guess gets: the right result, or a message that names the fix."""

import copy
import re
from concurrent.futures import ThreadPoolExecutor

import pytest

from raftboard import Error, Item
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
