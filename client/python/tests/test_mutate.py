"""One counter under contention."""

import asyncio
from concurrent.futures import ThreadPoolExecutor

import pytest

import raftboard
from raftboard import Item, _keys


def increment(board):
    return board.mutate("draft", lambda n: n + 1, default=0)


def test_eight_jobs_on_two_clients_make_a_thousand_increments_without_an_error(board, bob):
    def job(lease):
        for _ in range(125):
            assert increment(bob if lease.input % 2 else board)

    board.post_all(Item(f"claims/{n}", n) for n in range(8))
    board.work("claims/*", job, concurrency=8, until_empty=True, max_attempts=1)
    assert board.get("draft").value == 1000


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


def test_the_fourth_conflict_raises(board):
    with pytest.raises(raftboard.Conflict, match=r"board\.lock"):
        board.mutate("draft", lambda _: increment(board).value, default=0)
    assert board.get("draft").value == 4


def test_a_missing_key_needs_a_default(board):
    with pytest.raises(raftboard.NotFound, match="default=0"):
        board.mutate("draft", lambda old: [old, "new"])
    assert board.get("draft") is None
    assert board.mutate("draft", lambda old: [old], default=None).value == [None]


@pytest.mark.parametrize(
    "change",
    [
        lambda old: old["tags"].append("x"),
        lambda old: old["tags"].pop(),
        lambda old: old.pop("title"),
        lambda old: old.setdefault("notes", ["x"]),
    ],
)
def test_a_function_that_works_in_place_must_return_the_whole_value(board, change):
    board.set("draft", value := {"title": "Raft", "tags": ["a"]})
    with pytest.raises(TypeError, match="nothing was written"):
        board.mutate("draft", change)
    assert board.get("draft").value == value
    assert board.mutate("draft", lambda old: (change(old), old)[1]).value != value


def test_a_function_may_choose_a_part_of_the_value(board):
    board.set("draft", {"tags": ["a"]})
    assert board.mutate("draft", lambda old: old["tags"]).value == ["a"]


def test_a_caller_goes_ahead_when_the_line_stands_still(board, monkeypatch):
    def change(value):
        if value is None:
            pool.submit(increment, board).result(60)
        return [value]

    monkeypatch.setattr(_keys, "MAX_STANDSTILL", 0.05)
    with ThreadPoolExecutor(1) as pool:
        assert board.mutate("draft", change, default=None).value == [1]


def test_cancelled_tasks_leave_the_line(options, monkeypatch):
    async def main():
        async with asyncio.timeout(60), raftboard.connect_async(**options) as board:
            stuck = [
                asyncio.create_task(board.mutate("draft", lambda _: asyncio.Future(), default=0)) for _ in range(3)
            ]
            others = asyncio.gather(*(increment(board) for _ in range(20)))
            await board.get("draft")
            for task in stuck:
                task.cancel()
            return [result.value for result in await others]

    monkeypatch.setattr(_keys, "MAX_STANDSTILL", 3600)
    assert asyncio.run(main()) == list(range(1, 21))
