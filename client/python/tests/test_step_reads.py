"""A step is not looked up if the worker knows that it is new."""

import asyncio
import math
import os

import pytest

import raftboard
from raftboard import _step_ledger

ONCE = {"until_empty": True, "max_attempts": 1}


@pytest.fixture(autouse=True)
def item(board, monkeypatch):
    monkeypatch.setattr(_step_ledger, "CONFIRMED_FOR", math.inf)  # A busy machine must not change the counts.
    board.post("claims/a", 1)


def reads(relay):
    return sum(b"/steps?name=" in request for request in relay.requests.queue)


def never():
    pytest.fail("the step ran")


@pytest.mark.parametrize("way", ["threads", "asyncio", "batch"])
def test_new_steps_cost_no_read(board, options, relay, way):
    def job(lease):
        return [lease.step(name, str, lease.input) for name in "ab"]

    async def async_job(lease):
        return [await lease.step(name, str, lease.input) for name in "ab"]

    board.post("claims/b", 2)
    if way == "threads":
        relay.board.work("claims/*", job, **ONCE)
    elif way == "batch":
        relay.board.work_batch("claims/*", lambda leases: list(map(job, leases)), size=2, **ONCE)
    else:
        asyncio.run(raftboard.connect_async(**options | {"url": relay.url}).work("claims/*", async_job, **ONCE))
    assert [row.result for row in board.results("claims/*")] == [["1", "1"], ["2", "2"]]
    assert reads(relay) == 0


@pytest.mark.parametrize("handle_of", [lambda lease: lease.handle, lambda lease: lease.json["lease"]])
def test_a_step_that_was_stored_through_the_handle_is_found(board, handle_of):
    def job(lease):
        board.request("POST", f"claims/{handle_of(lease)}/steps", {"steps": [{"name": "a", "value": "theirs"}]})
        return lease.step("a", lambda: "ours")

    with pytest.raises(raftboard.Stuck):
        board.work("claims/*", job, **ONCE)
    assert "has already run in this attempt" in board.get("claims/a").json["lease"]["reason"]


@pytest.mark.skipif(not hasattr(os, "fork"), reason="Windows cannot fork")
def test_a_job_that_has_forked_looks_its_steps_up(relay):
    def job(lease):
        if not (child := os.fork()):
            os._exit(0)
        os.waitpid(child, 0)
        lease.step("a", list)

    relay.board.work("claims/*", job, **ONCE)
    assert reads(relay) == 1


def test_after_a_pause_no_step_of_a_cancelled_item_begins(board, monkeypatch):
    def job(lease):
        board.cancel(lease.key)
        monkeypatch.setattr(_step_ledger, "CONFIRMED_FOR", 0)
        lease.step("a", ran.append, "a")

    ran = []
    board.work("claims/*", job, **ONCE)
    assert not ran


def test_a_bad_name_is_refused_before_its_step_runs(board):
    def job(lease):
        for name in "", "a\n", "\x85", "ä" * 129:
            with pytest.raises(raftboard.Error, match="bad_request"):
                lease.step(name, never)

    assert board.work("claims/*", job, **ONCE).done == 1
