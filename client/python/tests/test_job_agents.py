"""Jobs that run side by side are separate agents."""

import asyncio
import contextvars
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress

import pytest

import raftboard

PLAN = "/shared_memory/plan.md"
ONCE = {"until_empty": True, "max_attempts": 1}


def create(board, text, **options):
    return board.memory({"command": "create", "path": PLAN, "file_text": text}, **options)


def locks(board, path="src", **options):
    return board.call_tool("bb_lock", {"paths": [path]}, **options).startswith("locked")


def results(board):
    return [item.result for item in board.results("claims/*")]


def in_turns(board, act, kind="threads"):
    """Return what `act` gives in two jobs that overlap. That of claims/a acts first."""
    board.post_all([raftboard.Item("claims/a", 0), raftboard.Item("claims/b", 1)])
    both = threading.Barrier(2, timeout=30)
    awaiting = raftboard.AsyncBoard._sharing(board, raftboard.AsyncBoard._run)

    def job(lease):
        for turn in range(3):
            both.wait()
            if turn == lease.input:
                result = act(lease)
        return result

    def batch(leases):
        return [job(leases[0])]

    if kind == "threads":
        board.work("claims/*", job, concurrency=2, **ONCE)
    elif kind == "batches":
        board.work_batch("claims/*", batch, size=1, concurrency=2, **ONCE)
    elif kind == "asyncio":
        asyncio.run(awaiting.work("claims/*", lambda lease: asyncio.to_thread(job, lease), concurrency=2, **ONCE))
    else:
        asyncio.run(
            awaiting.work_batch("claims/*", lambda each: asyncio.to_thread(batch, each), size=1, concurrency=2, **ONCE)
        )
    return results(board)


each_kind = pytest.mark.parametrize("kind", ["threads", "batches", "asyncio", "asyncio batches"])


@each_kind
def test_only_one_job_gets_a_lock(board, kind):
    assert in_turns(board, lambda _: locks(board), kind) == [True, False]


@each_kind
def test_a_job_does_not_overwrite_a_file_that_only_another_has_seen(board, kind):
    in_turns(board, lambda lease: create(board, lease.key), kind)
    assert board.read_file(PLAN).text == "claims/a"


@each_kind
def test_a_model_gets_the_messages_to_its_item(board, bob, kind):
    def act(lease):
        if lease.key == "claims/a":
            bob.send("claims/b", "use the mirror")
            bob.send("all", "rebase")
        text = board.call_tool("bb_inbox", {})
        return ["mirror" in text, "rebase" in text]

    assert in_turns(board, act, kind) == [[False, True], [True, True]]


@each_kind
def test_a_lock_ends_with_its_item(board, kind):
    assert in_turns(board, lambda lease: locks(board, lease.key), kind) == [True, True]
    assert list(board.locks()) == []


def test_the_lock_of_a_batch_ends_with_it(board):
    board.post_all(raftboard.Item(f"claims/{n}", n) for n in range(3))
    board.work_batch(
        "claims/*", lambda leases: [locks(board, one.key) for one in leases], size=3, concurrency=2, **ONCE
    )
    assert results(board) == [True] * 3 and list(board.locks()) == []


def test_each_job_has_its_own_news_inbox_and_questions(board, bob):
    def act(lease):
        if lease.key == "claims/a":
            bob.send("claims/b", "use the mirror")
            bob.send("all", "rebase")
        heard = [board.news().fresh, board.news().fresh, len(list(board.inbox()))]
        board.send("human", "May I?")
        board.call_tool("bb_send", {"to": ["human"], "text": "And may I?"})
        return heard

    assert in_turns(board, act) == [[True, False, 1], [True, False, 2]]
    assert [question.from_item for question in board.questions()] == ["claims/a"] * 2 + ["claims/b"] * 2


def test_a_view_has_what_the_other_job_wrote(board):
    def act(lease):
        board.call_tool("bb_append", {"key": "facts/a", "summary": "a", "content": f"found by {lease.key}"})
        return ["found by claims/a" in view for view in (board.view("facts/*"), board.call_tool("bb_view", {}))]

    assert in_turns(board, act) == [[False, False], [True, True]]


def test_a_job_gets_notice_of_the_other_jobs_file(board):
    assert in_turns(board, lambda lease: board.notice() if lease.input else create(board, "text"))[1]


@pytest.mark.parametrize("way", ["context", "lease"])
def test_a_thread_can_act_for_its_job(board, way):
    def act(lease):
        with ThreadPoolExecutor() as pool:
            if way == "lease":
                return pool.submit(locks, board, lease=lease).result()
            return pool.submit(contextvars.copy_context().run, locks, board).result()

    assert in_turns(board, act) == [True, False]


def test_two_serial_workers_of_one_client_are_separate(board, options):
    client, both = raftboard.connect_async(**options), asyncio.Barrier(2)
    board.post_all([raftboard.Item("claims/a", 0), raftboard.Item("claims/b", 1)])

    async def job(lease):
        await both.wait()
        text = await client.call_tool("bb_lock", {"paths": ["src"]})
        await both.wait()
        return text.startswith("locked")

    async def main():
        await asyncio.gather(client.work("claims/*", job, **ONCE), client.work("claims/*", job, **ONCE))

    asyncio.run(main())
    assert sorted(results(board)) == [False, True]


def test_an_explicit_agent_stays_shared(connect):
    board = connect(agent="team")
    assert in_turns(board, lambda _: locks(board)) == [True, True]


def test_a_serial_job_is_bound_to_its_item_by_its_lease(board, bob):
    board.post("claims/a", 0)
    bob.send("claims/a", "use the mirror")
    board.work("claims/*", lambda lease: board.call_tool("bb_inbox", {}, lease=lease), **ONCE)
    assert "mirror" in results(board)[0]
    with board.claim("claims/b") as lease, pytest.raises(ValueError, match="leave lease out"):
        locks(board, lease=lease)


@pytest.mark.parametrize("uses_tools", [False, True])
def test_only_a_job_with_tools_takes_a_loop_and_none_stays_open(board, uses_tools):
    board.post_all(raftboard.Item(f"claims/{n}", n) for n in range(20))
    board.work("claims/*", lambda lease: uses_tools and create(board, lease.key), concurrency=2, **ONCE)
    kinds = [event.kind for event in board.watch(kinds=["loop_open", "loop_close"], after_rev=0, timeout=0)]
    assert kinds.count("loop_open") == kinds.count("loop_close")
    assert (kinds.count("loop_open") >= 20) == uses_tools
    assert [file.version for file in board.files()] == [1] * uses_tools  # No job has inherited a view.


def test_a_detached_lease_outlives_its_job(board):
    stop = threading.Event()
    board.post("claims/a", 0)
    board.work("claims/*", lambda lease: (locks(board), lease.detach(), stop.set()), concurrency=2, stop=stop)
    assert [row["key"] for row in board.claims("claims/*")] == ["claims/a"]


@pytest.mark.parametrize("concurrency", [1, 2])
def test_what_a_cancelled_job_leaves_behind_cannot_use_tools(board, concurrency):
    contexts = []

    def job(lease):
        contexts.append(contextvars.copy_context())
        board.cancel(lease.key)
        lease.heartbeat()

    board.post("claims/a", 0)
    board.work("claims/*", job, concurrency=concurrency, **ONCE)
    with pytest.raises(raftboard.LeaseLost):
        contexts[0].run(locks, board)


@each_kind
def test_the_methods_keep_jobs_apart_too(board, bob, kind):
    def act(lease):
        if lease.key == "claims/a":
            bob.send("claims/b", "use the mirror")
            board.read_file(PLAN)
        else:
            create(board, "unseen")
        granted = False
        with suppress(raftboard.NotGranted):
            granted = bool(blocks.enter_context(board.lock(["src"], wait=0)))
        return [granted, len(list(board.inbox()))]

    create(bob, "first")
    with ExitStack() as blocks:
        assert in_turns(board, act, kind) == [[True, 0], [False, 1]]
    assert board.read_file(PLAN).text == "first"


def test_a_job_does_not_use_up_the_news_of_another(board, bob):
    def act(lease):
        if lease.key == "claims/a":
            bob.send("claims/b", "use the mirror")
            bob.set("plan", "rebase")
        first = board.call_tool("bb_claim", {"next": "claims/none-*", "wait": 10})
        assert "news ended the wait early" in first
        second = board.call_tool("bb_claims", {})
        return ["unread" in first, "plan has changed" in first, "plan has changed" in second]

    assert in_turns(board, act) == [[False, True, False], [True, True, False]]
