"""One counter under contention."""

import asyncio
from concurrent.futures import ThreadPoolExecutor

import pytest

import raftboard
from raftboard import Item, _mutate_turns


def increment(board):
    return board.mutate("draft", lambda n: n + 1, default=0)


def test_eight_jobs_on_two_clients_make_a_thousand_increments_without_an_error(strict, board):
    def job(lease):
        for _ in range(125):
            assert increment(strict if lease.input % 2 else board)

    strict.post_all(Item(f"claims/{n}", n) for n in range(8))
    strict.work("claims/*", job, concurrency=8, until_empty=True, max_attempts=1)
    assert strict.get("draft").value == 1000


COUNTING = """
from concurrent.futures import ThreadPoolExecutor
board = raftboard.connect(**options)

def succeeds(_):
    try:
        board.mutate("draft", lambda n: n + 1, default=0)
    except raftboard.Conflict as error:
        assert "with board.lock('draft')" in error.hint
        return False
    return True

print(sum(ThreadPoolExecutor(2).map(succeeds, range(250))))
"""


def test_across_four_processes_the_counter_equals_the_calls_that_did_not_raise(board, start_script):
    programs = [start_script(COUNTING) for _ in range(4)]
    succeeded = sum(int(program.communicate()[0]) for program in programs)
    print(f"{succeeded} of 1000 calls succeeded")
    assert board.get("draft").value == succeeded


def test_the_fourth_conflict_raises_or_is_logged_once(strict, board, caplog):
    with pytest.raises(raftboard.Conflict, match=r"board\.lock"):
        strict.mutate("draft", lambda _: increment(strict).value)
    board.mutate("draft", lambda _: increment(board).value)
    assert (board.get("draft").value, len(caplog.messages)) == (8, 1)


def test_a_caller_goes_ahead_when_the_line_stands_still(strict, monkeypatch):
    def change(value):
        if value is None:
            pool.submit(increment, strict).result(60)
        return [value]

    monkeypatch.setattr(_mutate_turns, "MAX_STANDSTILL", 0.05)
    with ThreadPoolExecutor(1) as pool:
        assert strict.mutate("draft", change).value == [1]


def test_cancelled_tasks_leave_the_line(options, monkeypatch):
    async def main():
        async with asyncio.timeout(60), raftboard.connect_async(**options) as board:
            stuck = [asyncio.create_task(board.mutate("draft", lambda _: asyncio.Future())) for _ in range(3)]
            others = asyncio.gather(*(increment(board) for _ in range(20)))
            await board.get("draft")
            for task in stuck:
                task.cancel()
            return [result.value for result in await others]

    monkeypatch.setattr(_mutate_turns, "MAX_STANDSTILL", 3600)
    assert asyncio.run(main()) == list(range(1, 21))
