"""What a job or a reader hears about the sources of an item."""

import pytest
from refusals import refused

import raftboard

ASKS, GRADES = "claims/ask/*", "claims/grade/*"


@pytest.fixture(autouse=True)
def pipeline(board):
    assert not board.add_trigger("grade", on=ASKS, post="claims/grade/", event="done", max_depth=2).warning
    board.post("claims/ask/1", 1)


def finish(board, pattern, job=lambda lease: 1):
    return board.work(pattern, job, until_empty=True, max_attempts=1)


def test_a_wait_includes_the_feeders_that_can_run(board, caplog):
    with pytest.raises(raftboard.Error, match=r"claims/ask/\* are done \(1 unfinished\)"):
        list(board.results(GRADES, wait=0.01))
    finish(board, GRADES)
    assert "(1 unfinished)" in caplog.text
    with board.claim("claims/ask/1"):
        assert not list(board.results(GRADES, wait=5))
    board.pause_queue(ASKS)
    assert not list(board.results(GRADES, wait=5, partial=True))
    assert "(1 paused)" in caplog.text


def test_results_raise_if_more_items_are_to_come(board):
    with pytest.raises(raftboard.Error, match=r"wrong_state: .*triggers will post more.*partial=True"):
        list(board.results(GRADES))
    board.pause_queue(ASKS)
    with pytest.raises(raftboard.Error, match=r"wrong_state: .*1 paused"):
        list(board.results(GRADES, wait=5))
    board.open_queue("claims/other/*")
    with pytest.raises(raftboard.Error, match=r"wrong_state: .*the queue is open"):
        list(board.results("claims/other/*"))


def test_the_item_of_a_result_that_is_sent_back_is_withdrawn(board):
    finish(board, ASKS)
    board.retry(ASKS, status="done")
    assert board.counts(GRADES)["cancelled"] == 1
    finish(board, ASKS)
    finish(board, GRADES)
    assert len(list(board.results(GRADES))) == 1


def test_a_circle_of_reviews_ends(board):
    for _ in range(2):
        finish(board, ASKS)
        finish(board, GRADES, lambda lease: board.retry(ASKS, status="done").changed)
    finish(board, ASKS)
    assert board.counts(GRADES)["parked"] == 1
    assert "back -> grade -> back" in board.add_trigger("back", on=GRADES, post="claims/ask/", event="done").warning


def test_an_identical_post_is_accepted(board):
    assert "accept_identical" in refused(board.post, "claims/ask/1", 1).hint
    assert board.post("claims/ask/1", 1, accept_identical=True)
    refused(board.post, "claims/ask/1", 1, priority=1, accept_identical=True)


def test_the_poster_of_a_parent_cancels_its_children(board, connect):
    team = connect(name="team:worker")
    team.post("claims/parent", 1)
    finish(board, "claims/parent", lambda lease: board.post("claims/child-1", 1).rev)
    board.post("claims/child-2", 1)
    cancelled = refused(team.cancel, "claims/child-*").json
    assert (cancelled["changed"], cancelled["forbidden"]) == (1, 1)
