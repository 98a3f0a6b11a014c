"""Finding what is known, and what rests on it."""

import asyncio
import threading

import pytest
from refusals import refused

import raftboard


def test_hits_are_ranked_paged_and_marked(board, bob, options):
    for text in "deadlock deadlock", "a deadlock & a café", "deadlocks are one of many things here", "all is well":
        bob.append("findings/db", text, source="db.log")
    bob.say("Who else has seen the deadlock?")
    bob.invalidate("findings/db@1", "wrong host")
    hits = board.search("deadlock", pattern="findings/*")
    assert [hit.ref for hit in hits] == ["findings/db@2", "findings/db@3", "findings/db@1"]
    assert (hits[0].author, hits[0].snippet, hits[0].source) == ("bob", "a deadlock & a café", "db.log")
    assert (hits[0].invalidated, hits[2].invalidated.reason) == (None, "wrong host")
    assert {hit.kind for hit in board.search("deadlock")} == {"entry", "message"}
    assert board.search("& CAFÉ?\n#")[0].ref == "findings/db@2"
    for text in "unheard", "", "é" * 2048:
        assert not board.search(text)

    async def second():
        async with raftboard.connect_async(**options) as other:
            return await other.search("deadlock", pattern="findings/*", limit=1, offset=1)

    page = asyncio.run(second())
    assert (page.hits, page.total, page.searched, page.left_out) == ([hits[1]], 3, 4, [])
    view = board.view(about="deadlock")
    assert "many things" in view and "all is well" not in view
    with pytest.raises(raftboard.Error, match="the limit is 4096"):
        board.search("word " * 500_000)


@pytest.mark.parametrize("call", [lambda board: board.search("slow"), lambda board: board.view(about="slow")])
def test_a_search_that_waits_for_its_turn_is_sent_once(call, relay, monkeypatch):
    relay.board.get("draft")
    monkeypatch.setattr("raftboard._session.FIRST_TRY", 0.05)
    searches, repeated = [], threading.Event()

    def hold_back(request):
        if b"=slow" in request:
            searches.append(request)
            if len(searches) > 1:
                repeated.set()
            repeated.wait(0.4)
        return True

    relay.on_answer = hold_back
    call(relay.board)
    assert len(searches) == 1


def test_a_trace_goes_both_ways_and_past_a_page(board):
    board.append("findings/a", 1)
    board.append("findings/b", 2, cites=["findings/a"])
    for _ in range(7):
        board.txn([{"append": {"key": f"facts/n{n}", "value": n, "cites": ["findings/b"]}} for n in range(30)])
    board.say("See this.", cites=["findings/b"])
    board.invalidate("findings/a@1", "wrong host")
    trace = board.trace("findings/b")
    assert trace.record.rests_on_invalidated == ["kv:findings/a@1"]
    assert [(row.ref, row.invalidated.reason) for row in trace.cites] == [("kv:findings/a@1", "wrong host")]
    assert len(trace.cited_by) == 211
    assert [row.distance for row in board.trace("msg:1").cites] == [1, 2]
    with pytest.raises(raftboard.NotFound):
        board.trace("findings/none")


def test_a_trace_that_the_board_cuts_short_raises(board):
    board.append("findings/a", 1)
    for _ in range(334):
        board.txn([{"append": {"key": "facts/n", "value": n, "cites": ["findings/a@1"]}} for n in range(30)])
    with pytest.raises(raftboard.Error, match="partial=True"):
        board.trace("findings/a")
    part = board.trace("findings/a", partial=True)
    assert (len(part.cited_by), part.truncated) == (10_000, True)


def test_every_value_comes_with_its_mark(board, bob):
    bob.post("claims/a", "wrong")
    board.append("findings/b", "so", cites=["claims/a@1"])
    bob.invalidate("claims/a@1", "typo")
    assert board.news().invalidated == [{"ref": "claims/a@1", "by": "bob", "used_in": "findings/b@1"}]
    board.accept_items("claims/a")  # The board has parked it for its input.
    with board.claim("claims/a") as lease:
        assert lease.input_warnings == ["the input claims/a@1 was invalidated by bob"]
        lease.complete("done")
    board.invalidate("claims/a@2", "follows")
    (item,) = board.results("claims/*", outdated=True)
    assert (item.input_mark.invalidated.reason, item.result_mark.ref) == ("typo", "claims/a@2")
    board.set("plan", 1)
    board.invalidate("plan@1", "old")
    assert refused(board.set, "plan", 2).result.mark.invalidated.reason == "old"
    assert board.search("wrong giraffe").unmatched == ["giraffe"]


def test_a_job_sees_what_its_name_wrote_before(board):
    board.append("findings/a", "earlier")
    board.post("claims/a", 1)
    with board.claim("claims/a") as lease:
        assert "earlier" in board.view("findings/*", lease=lease)
    assert board.view("findings/*") == ""
