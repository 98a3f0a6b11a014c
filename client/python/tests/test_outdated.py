"""Results that no longer stand are not handed on, until somebody redoes or accepts them."""

import pytest

import raftboard


def finish(board, job=lambda lease: lease.input):
    board.work("claims/*", job, until_empty=True, max_attempts=1)


@pytest.fixture(autouse=True)
def outdated_sum(board):
    board.post("claims/part", 10)
    board.post("claims/sum", 20, needs=["claims/part"])
    finish(board)
    board.retry("claims/part", status="done")
    finish(board)


def test_an_outdated_result_is_read_only_on_request(board):
    with pytest.raises(raftboard.Error, match=r"claims/sum is outdated.*raftboard retry claims/sum --outdated.*accept"):
        board.result("claims/sum")
    with pytest.raises(raftboard.Error, match=r"1 outdated.*raftboard retry 'claims/\*' --outdated"):
        list(board.results("claims/*", wait=60))
    assert [row.key for row in board.results("claims/*", partial=True)] == ["claims/part"]

    def rows(**options):
        return [(row.status, row.result) for row in board.results("claims/*", **options)]

    assert rows(unfinished=True) == [("done", 10), ("outdated", None)]
    assert rows(outdated=True) == [("done", 10), ("outdated", 20)]
    assert board.result("claims/sum", outdated=True) == 20


def test_an_accepted_result_is_good(board, caplog):
    caplog.clear()
    assert board.accept_items("claims/*", reason="the same").changed == 1
    assert [row.result for row in board.results("claims/*")] == [10, 20]
    assert not caplog.text


def test_an_outdated_result_is_redone(board):
    assert board.retry("claims/*", outdated=True).changed == 1
    finish(board, lambda lease: 21)
    assert [row.result for row in board.results("claims/*")] == [10, 21]


def test_an_invalidated_result_is_not_handed_on(board):
    board.invalidate(f"claims/part@{board.get('claims/part').version}", reason="wrong")
    with pytest.raises(raftboard.Error, match=r"claims/part is invalidated.*retry claims/part --status done"):
        board.result("claims/part")
    with pytest.raises(raftboard.Error, match=r"1 invalidated.*retry claims/part --status done"):
        list(board.results("claims/*"))


def test_a_retry_from_a_step_keeps_the_steps_before_it(board):
    ran = []

    def job(lease):
        for name in ("first", "second"):
            lease.step(name, ran.append, name)
        raise raftboard.Permanent("look at it")

    board.post("claims/steps", 1)
    for _ in range(2):
        with pytest.raises(raftboard.Stuck):
            finish(board, job)
        board.retry("claims/steps", from_step="second")
    assert ran == ["first", "second", "second"]


def test_a_worker_that_is_stuck_behind_an_outdated_result_says_what_to_do(board):
    board.post("claims/report", 30, needs=["claims/sum"])
    with pytest.raises(raftboard.Stuck, match=r"redo claims/sum with board.retry\(outdated=True\)"):
        finish(board)


def test_a_worker_that_is_stuck_behind_a_forgotten_child_says_what_to_do(board):
    board.post("claims/parent", 1)
    finish(board, lambda lease: lease.board.post("claims/children/a", 1, child=True) and None)
    board.work("claims/children/*", lambda lease: 1, until_empty=True)
    board.retry("claims/parent", status="done")
    finish(board)
    board.post("claims/report", 30, needs=["claims/children/a"])
    with pytest.raises(raftboard.Stuck, match=r"let a job post claims/children/a again, .* with board.edit"):
        finish(board)
    with pytest.raises(raftboard.Error, match=r"wrong_state: .* the job that posted it has gone back"):
        board.accept_items("claims/children/a")
    board.edit("claims/report", needs=[])
    finish(board)
    assert board.result("claims/report") == 30


def test_get_and_search_mark_an_outdated_result(board):
    assert board.get("claims/sum").outdated
    assert not board.get("claims/part").outdated
    assert [hit.outdated for hit in board.search("20") if hit.kind == "result"] == [True]
