from datetime import timedelta

import pytest

import raftboard


def test_a_schedule_is_listed_paused_and_resumed(board):
    times = {"cron": "0 22 1 7 *", "tz": "Europe/Oslo", "post": "claims/yearly/"}
    added = board.add_trigger("yearly", **times)
    assert [time[4:] for time in added.next] == ["-07-01T22:00:00+02:00"] * 3
    assert board.pause_schedule("yearly").paused
    assert not board.add_trigger("yearly", **times).changed
    (row,) = board.triggers()
    assert (row.event, row.cron, row.tz, row.paused_by) == ("schedule", times["cron"], times["tz"], "request")
    assert len(board.resume_schedule("yearly").next) == 3
    assert board.add_trigger("poll", every=timedelta(minutes=10), post="claims/poll/", paused=True).paused
    assert board.triggers()[0].every_ms == 600_000


def test_a_due_time_posts_an_item_with_the_value(board):
    added = board.add_trigger("tick", every=1, post="claims/tick/", value=0)
    with board.claim(added.items, wait=60) as lease:
        assert (lease.input["trigger"], lease.input["value"]) == ("tick", 0)
    board.remove_trigger("tick")


def test_wrong_times_are_refused(board):
    for times in {"cron": "nightly"}, {"cron": "@daily", "tz": "Oslo"}, {"every": 0}, {"every": 1, "on": "facts/*"}:
        with pytest.raises(raftboard.Error, match="bad_request"):
            board.add_trigger("n", post="claims/n/", **times)
    for times in {}, {"every": "10m"}:
        with pytest.raises(TypeError, match="every=600"):
            board.add_trigger("n", post="claims/n/", **times)
