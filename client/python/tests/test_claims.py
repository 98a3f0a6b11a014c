import asyncio
import re
import threading
from contextlib import suppress

import pytest
from cluster import Cluster
from refusals import not_granted, refused
from systems import needs_shell

import raftboard
from raftboard import Item, LeaseLost


def record(board, key="claims/a"):
    return board.get(key).json["lease"]


def test_a_claim_that_is_not_granted_says_why(board):
    with board.claim("claims/a"):
        second = not_granted(board.claim("claims/a"))
        assert (second.code, second.json["holder"]) == ("held", "alice")
        not_granted(board.claim_all(["claims/a", "claims/b"]))
    with board.claim_all(["claims/a", "claims/b"]) as (a, b):
        a.complete()
        assert b.key == "claims/b"
    assert not_granted(board.claim("claims/a", wait=600)).code == "done"
    assert not_granted(board.claim(next="claims/*", wait=0.05)).code == "timeout"
    assert list(board.claims()) == []


@pytest.mark.parametrize(
    ("error", "ended_by", "attempts"),
    [(ValueError("é\0" * 999), "failed", 1), (StopIteration(), "failed", 1), (KeyboardInterrupt(), "released", 0)],
)
def test_an_exception_gives_the_item_back(board, error, ended_by, attempts):
    board.post("claims/a", 1)
    watch = board.watch("claims/a", kinds=["fail", "release"])
    with pytest.raises(type(error)), board.claim("claims/a"):
        raise error
    next(watch)
    assert (record(board)["ended_by"], record(board)["attempts"]) == (ended_by, attempts)


def test_a_lease_is_renewed_while_the_event_loop_is_blocked_and_lost_when_cut_off(options, relay):
    async def outlives(ttl):
        relay.cut_off = renewed = False
        with pytest.raises(LeaseLost):
            async with raftboard.connect_async(**options | {"url": relay.url}).claim(f"claims/{ttl}", ttl=ttl) as lease:
                threading.Event().wait(1.2 * ttl)
                renewed = not lease.lost
                relay.cut_off = True
                assert await lease.wait_lost()
                relay.cut_off = False
        return renewed

    assert any(asyncio.run(outlives(ttl)) for ttl in (1, 5, 30))  # A stalled machine needs a longer lease.


def test_a_refused_renewal_reports_the_loss(board):
    def cause(ttl):
        with pytest.raises(LeaseLost) as lost, board.claim("claims/a", ttl=ttl, takeover=True) as lease:
            with board.claim("claims/a", takeover=True):
                assert lease.wait_lost()
                with pytest.raises(LeaseLost):
                    board.append("facts/a", 1, lease=lease.handle)
            lease.check()
        return lost.value.code

    assert any(cause(ttl) == "stale_lease" for ttl in (1, 5, 30))


def test_leaving_the_block_reports_a_loss_that_no_renewal_saw(board):
    with pytest.raises(LeaseLost), board.claim("claims/a"):
        board.request("POST", "items/release", {"key": "claims/a"})


def test_handles_pass_between_python_and_model_tools(board, bob):
    board.post_all([Item("claims/a", 1), Item("claims/b", 2)])
    handle = re.search(r"lease: (\S+)", board.call_tool("bb_claim", {"key": "claims/a"}))[1]
    with pytest.raises(raftboard.Error), bob.adopt(handle):
        pytest.fail("a handle is no credential")
    with board.adopt(handle) as lease:
        assert lease.key == "claims/a"
        lease.complete("by Python", results_key="results/alice/a")
    with pytest.raises(LeaseLost), board.adopt(handle):
        pytest.fail("the lease has ended")
    with board.claim("claims/b", ttl=300) as lease:
        handle = lease.detach()
    board.call_tool("bb_finish", {"lease": handle, "action": "complete", "content": "by a tool"})
    assert [item.result for item in board.results("claims/*")] == ["by Python", "by a tool"]


@pytest.mark.parametrize("wait", [0, 120])
def test_a_grant_that_is_on_its_way_to_a_cancelled_task_is_given_back(board, options, relay, wait):
    granted, cancelled = threading.Event(), threading.Event()
    watch = board.watch("claims/a", kinds=["release"], timeout=60)

    def delay(request):
        if (b"wait_ms" if wait else b'"next"') in request:
            granted.set()
            cancelled.wait()
        return True

    async def claim():
        async with raftboard.connect_async(**options | {"url": relay.url}).claim(next="claims/*", wait=wait):
            pytest.fail("the task was cancelled")

    async def main():
        task = asyncio.create_task(claim())
        if wait:
            await asyncio.to_thread(relay.await_request, b"wait_ms")
        board.post("claims/a", 1)
        assert await asyncio.to_thread(granted.wait, 60)
        while task.cancel():  # Cancel the clean-up too, as anyio does.
            await asyncio.sleep(0)

    relay.on_answer = delay
    asyncio.run(main())
    cancelled.set()
    next(watch)
    assert (record(board)["status"], record(board)["attempts"]) == ("ready", 0)


def test_a_claim_with_an_unknown_outcome_is_given_back(board, connect, relay):
    watch = board.watch("claims/a", kinds=["release"], timeout=60)
    relay.on_answer = lambda request: False
    with pytest.raises(raftboard.UnknownOutcome):
        for timeout in 0.5, 5, 30:
            with suppress(raftboard.NotDone), connect(url=relay.url, timeout=timeout).claim("claims/a"):
                pytest.fail("no answer came")
    relay.on_answer = lambda request: True
    next(watch)
    assert list(board.claims()) == []


def test_a_backlog_is_ordered_checked_and_posted_once(board):
    chain = [Item(f"claims/{n}", n, needs=[f"claims/{n + 1}"]) for n in range(2000)]
    for last in Item("claims/2000", 0, needs=["claims/0"]), chain[0]:
        with pytest.raises(ValueError):
            board.post_all([*chain, last])
    assert board.post_all([]) == raftboard.Posted()
    assert board.post_all([*chain, Item("claims/2000", 0)]) == raftboard.Posted(2001, 0)
    counts = refused(board.post_all, [*chain, Item("claims/2000", 1)]).json
    assert (counts["posted"], counts["existing"], counts["different"]) == (0, 2001, 1)
    assert board.counts("claims/*")["blocked"] == 2000
    assert board.post_all(Item(f"claims/large-{n}", "x" * 60_000) for n in range(30)).posted == 30
    refused(board.post, "claims/0", 0)
    board.post("claims/urgent", 0, priority=0)
    with board.claim(next="claims/*") as lease:
        assert lease.key == "claims/urgent"


def test_a_worker_runs_items_side_by_side_and_retries_failures(board):
    board.post_all(Item(f"claims/{n:03}", n) for n in range(210))
    together = threading.Barrier(8)

    def square(lease):
        if lease.input < 8:
            together.wait(60)
        if lease.input == 50 and lease.attempt == 1:
            raise OSError("try again")
        if lease.input == 60:
            return lease.complete(3600, results_key="results/alice/60")
        return lease.input**2

    summary = board.work("claims/*", square, concurrency=8, ttl=300, until_empty=True, retry_after=0.01)
    assert summary == raftboard.WorkSummary(done=210, failed=1)
    assert [item.result for item in board.results("claims/*")] == [n**2 for n in range(210)]


def test_a_worker_parks_an_item_that_keeps_failing(board):
    board.post_all([Item("claims/a", 1), Item("claims/b", 2, needs=["claims/a"])])
    with pytest.raises(raftboard.Stuck, match=r"put claims/a back with board\.retry"):
        board.work("claims/*", lambda _: 1 / 0, until_empty=True, max_attempts=2, retry_after=0)
    assert record(board)["attempts"] == 2
    assert "ZeroDivisionError" in record(board)["reason"]


def test_a_fault_of_the_worker_costs_no_attempt(board):
    board.post("claims/a", 1)
    watch = board.watch("claims/a", kinds=["release"])
    with pytest.raises(raftboard.StopWork, match="connect_async"):
        board.work("claims/*", asyncio.sleep)
    next(watch)
    assert record(board)["attempts"] == 0


def test_a_worker_continues_after_a_lost_lease(board):
    board.post("claims/a", 1)

    def function(lease):
        if lease.generation == 1:
            board.request("POST", "items/release", {"key": lease.key})

    assert board.work("claims/*", function, until_empty=True) == raftboard.WorkSummary(done=1, lost=1)


def test_a_worker_keeps_its_result_through_an_outage(board, connect, relay, caplog):
    board.post("claims/a", 1)
    relay.on_answer = lambda request: b'"complete":' not in request or "may have been done" in caplog.text
    summary = connect(url=relay.url, timeout=0.5).work("claims/*", lambda lease: 2, until_empty=True)
    assert summary == raftboard.WorkSummary(done=1)


@pytest.mark.parametrize("cancel", [False, True])
def test_stopping_a_worker_finishes_its_item_and_cancelling_gives_it_back(options, relay, cancel):
    async def main():
        board = raftboard.connect_async(**options | {"url": relay.url})
        began, stop = asyncio.Event(), asyncio.Event()

        async def function(lease):
            began.set()
            await stop.wait()

        watch = await board.watch("claims/a", kinds=["complete", "release"])
        worker = asyncio.create_task(board.work("claims/*", function, concurrency=3, stop=stop))
        await asyncio.to_thread(relay.await_request, b'"wait_ms"')
        await board.post("claims/a", 1)
        await began.wait()
        (worker.cancel if cancel else stop.set)()
        await asyncio.wait([worker])
        assert worker.cancelled() if cancel else worker.result().done == 1
        assert (await anext(watch)).kind == ("release" if cancel else "complete")

    asyncio.run(main())


@pytest.mark.parametrize("lossy", [False, True])
def test_a_worker_takes_one_commit_for_each_item_and_claims_none_once_stopped(board, relay, lossy):
    board.post_all(Item(f"claims/{n}", n) for n in range(4))
    stop = threading.Event()
    if lossy:
        relay.lose_first_answers()
    summary = relay.board.work("claims/*", lambda lease: lease.input == 2 and stop.set(), stop=stop)
    assert summary == raftboard.WorkSummary(done=3)
    claims, completions = (
        [event.rev for event in board.watch("claims/*", kinds=[kind], after_rev=0, timeout=0)]
        for kind in ("claim", "complete")
    )
    assert len(claims) == 3
    assert claims[1:] == completions[:-1]


def test_a_stopped_worker_gives_back_what_its_unanswered_completion_claimed(board, connect, relay):
    board.post_all([Item("claims/a", 1), Item("claims/b", 2, needs=["claims/a"])])
    watch, stop = board.watch("claims/b", kinds=["release"]), threading.Event()
    relay.on_answer = lambda request: b'"complete":' not in request or stop.set()
    connect(url=relay.url, timeout=0.5).work("claims/*", lambda lease: 2, stop=stop)
    relay.on_answer = lambda request: True
    next(watch)
    assert record(board)["state"] == "done"
    assert record(board, "claims/b")["attempts"] == 0


HOOK = """#!/bin/sh
while read -r line; do
  case $line in *hunter2*) echo '{"reject":"hunter2 is a password"}' ;; *) echo '{}' ;; esac
done
"""


@needs_shell
def test_an_item_fails_although_a_hook_rejects_the_reason(binary, tmp_path):
    (tmp_path / "before-write").write_text(HOOK)
    (tmp_path / "before-write").chmod(0o700)
    with Cluster(binary, tmp_path, size=1, secure=False, flags=("--hooks=.",)) as node, node.operator() as board:
        board.post("claims/a", 1)
        with pytest.raises(raftboard.Stuck):
            board.work("claims/*", lambda lease: "hunter2", until_empty=True, max_attempts=1)
        board.post("claims/b", 2)
        with pytest.raises(ValueError, match="hunter2"), board.claim("claims/b"):
            raise ValueError("hunter2")
        assert "hook rejected the reason" in record(board)["reason"]
        assert "hook rejected the reason" in record(board, "claims/b")["reason"]


def test_a_lease_shows_its_prerequisites_and_earlier_attempts(board):
    board.post_all([Item("claims/a", 1), Item("claims/b", 2, needs=["claims/a"])])
    with board.claim("claims/a") as lease:
        assert (lease.needs, lease.previous) == ([], [])
        lease.complete("first")
    with board.claim("claims/b") as lease:
        board.append("facts/b", "half", for_claim=lease.handle)
        lease.fail("out of memory", retry_after=0)
    with board.claim("claims/b") as lease:
        [need], [attempt] = lease.needs, lease.previous
    assert (need.key, board.get(need.result_ref).value) == ("claims/a", "first")
    assert (attempt.owner, attempt.ended_by, attempt.reason) == ("alice", "failed", "out of memory")
    assert [board.get(ref).value for ref in attempt.partial_refs] == ["half"]
