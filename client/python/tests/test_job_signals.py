"""A job awaits signals, and its children do not run twice if a later run differs."""

import asyncio

import pytest

import raftboard
from raftboard import Item, Suspended

PARENT = "claims/parent"
HOUR = 3600


@pytest.fixture(autouse=True)
def parent(board):
    board.post(PARENT, 1)


def finish(board, queue):
    board.work(f"{queue}/**", lambda lease: lease.input, until_empty=True)


def test_the_first_signal_ends_a_wait_for_any(board):
    def outcome():
        with board.claim(PARENT) as lease:
            return dict(lease.wait_for("outcome", ["claims/aborted", "claims/paid"], HOUR, any=True))

    with pytest.raises(Suspended):
        outcome()
    for key in "claims/paid", "claims/paid", "claims/aborted":
        board.post(key, 5, signal=True)
    assert outcome() == outcome() == {"claims/paid": 5}
    with pytest.raises(raftboard.Conflict, match="the first one stands"):
        board.post("claims/paid", 6, signal=True)


def test_a_named_child_keeps_its_first_value(board):
    def run(value):
        with board.claim(PARENT) as lease:
            generated = lease.board.post_to("claims/part", value, child=True, name="generated")
            own = lease.board.post(f"claims/part/{value}", value, child=True, name="own")
            return list(lease.wait_for("parts", [generated, own]).values())

    with pytest.raises(Suspended):
        run(1)
    finish(board, "claims/part")
    assert run(2) == [1, 1]


def test_a_name_that_is_used_twice_parks_the_job(board):
    with pytest.raises(raftboard.Error, match="has used the name"), board.claim(PARENT) as lease:
        for value in 1, 2:
            lease.board.post_to("claims/part", value, child=True, name="part")
    assert [item.status for item in board.results(PARENT, unfinished=True)] == ["parked"]


def test_a_run_that_differs_is_parked_before_it_posts(board):
    def run(value):
        with board.claim(PARENT) as lease:
            lease.wait_for("parts", [lease.board.post_to("claims/part", value, child=True)])

    with pytest.raises(Suspended):
        run(1)
    finish(board, "claims/part")
    with pytest.raises(raftboard.Error, match="differs from the earlier ones"):
        run(2)
    assert [child.input for child in board.children(PARENT)] == [1]
    assert [item.status for item in board.results(PARENT, unfinished=True)] == ["parked"]


def test_a_parallel_branch_may_post_before_another_has_repeated_its_post(board, options):
    with pytest.raises(Suspended), board.claim(PARENT) as lease:
        lease.wait_for("old", lease.board.post_to("claims/part", 1, child=True))
    finish(board, "claims/part")

    async def main():
        async with raftboard.connect_async(**options) as other, other.claim(PARENT) as lease:
            await asyncio.gather(
                lease.board.post("claims/part/new", 2, child=True), lease.board.post_to("claims/part", 1, child=True)
            )

    asyncio.run(main())
    assert [child.input for child in board.children(PARENT)] == [1, 2]


def test_accept_gaps_reaches_the_board(board):
    board.post_all([Item("claims/listed", 1, accept_gaps=True)])
    for key in "claims/listed", board.post_to("claims/sum", 1, accept_gaps=True):
        board.post(key, 1, accept_identical=True, accept_gaps=True)
        with pytest.raises(raftboard.Conflict):
            board.post(key, 1, accept_identical=True)
