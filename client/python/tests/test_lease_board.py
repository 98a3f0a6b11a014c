"""Jobs share threads and tasks, and each acts for itself through `lease.board`."""

import asyncio
import contextvars
import multiprocessing
import operator
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import pytest
from systems import needs_fork

import raftboard
from raftboard import Item

JOBS = ["claims/a", "claims/b"]
ONCE = {"until_empty": True, "max_attempts": 1}
AGAIN = {"until_empty": True, "retry_after": 0}


@pytest.fixture(autouse=True)
def jobs(board):
    board.post_all(Item(key, key) for key in JOBS)


@pytest.fixture
def in_pool():
    """Calls a function in one thread for all jobs. On free-threaded Python, that inherits from the first of them."""
    with ThreadPoolExecutor(1) as pool:
        yield lambda function, *args, **options: pool.submit(function, *args, **options).result()


@pytest.fixture(params=["pool", "first context"])
def shared(request, in_pool):
    """Like `in_pool`, or with the context of the first job on any Python, as in a task that this job has started."""
    contexts = []

    def in_first_context(function, *args, **options):
        contexts.append(contextvars.copy_context())
        return in_pool(contexts[0].run, function, *args, **options)

    return in_pool if request.param == "pool" else in_first_context


def posted(board):
    return sorted(entry.value for entry in board.entries("claims/child/*"))


def results(board):
    return [board.result(key, timeout=0) for key in JOBS]


def test_jobs_that_run_again_post_once(board, shared):
    def job(lease):
        shared(lambda: lease.board.post_to("claims/child", lease.key))
        assert lease.attempt > 1

    board.work("claims/*", job, **AGAIN)
    assert posted(board) == JOBS


def test_a_step_that_runs_again_posts_once_from_the_thread_that_it_has_started(board, in_pool):
    def job(lease):
        def post():
            in_pool(lambda: lease.board.post_to("claims/child", lease.key))
            assert lease.attempt > 1

        lease.step("post", post)

    board.work("claims/*", job, **AGAIN)
    assert posted(board) == JOBS


def test_a_post_is_in_no_step_that_has_returned_or_is_of_another_job(board, shared):
    def job(lease):
        lease.step("start", shared, int)
        shared(lambda: lease.board.post_to("claims/child", lease.key))
        assert lease.attempt > 1

    def around_the_other(lease):
        shared(int)
        with board.claim("claims/b") as other:
            shared(lambda: other.board.post_to("claims/child", other.key))

    with board.claim("claims/a") as lease:
        lease.step("outer", around_the_other, lease)
        shared(lambda: lease.board.post_to("claims/child", lease.key))
    board.work("claims/*", job, **AGAIN)
    assert posted(board) == JOBS


POSTS = {
    "post": lambda board, key, **more: board.post(f"{key}/part", 1, child=True, **more),
    "post_all": lambda board, key, **more: board.post_all([Item(f"{key}/part", 1)], child=True, **more),
    "post_to": lambda board, key, **more: board.post_to(key, 1, child=True, **more),
    "ask": lambda board, key, **more: board.post(f"{key}/question", 1, ask="ann", **more),
}


@pytest.mark.parametrize("post", POSTS.values(), ids=POSTS)
def test_a_child_has_the_right_parent(board, shared, post):
    with board.claim("claims/a") as first:
        shared(post, first.board, first.key)
        with board.claim("claims/b") as second:
            shared(post, second.board, second.key)
            parents = [[child.key.rpartition("/")[0] for child in board.children(key)] for key in JOBS]
    assert parents == [["claims/a"], ["claims/b"]]


UNSAID = POSTS | {
    "no key": lambda board, key: board.post_to(key, 1),
    "own idempotency key": lambda board, key: board.post_to(key, 1, idempotency_key="once"),
    "post_and_wait": lambda board, key: board.post_and_wait(key, 1, timeout=0),
}


@pytest.mark.parametrize("post", UNSAID.values(), ids=UNSAID)
def test_the_outer_client_does_not_guess(board, in_pool, post):
    with board.claim("claims/a"):
        for call in post, lambda *args: in_pool(post, *args):
            with pytest.raises(ValueError, match=r'lease\.board.*lease=""'):
                call(board, "claims/child")
    assert list(board.keys()) == JOBS


def test_a_job_that_does_not_say_so_is_parked_at_once(board):
    with pytest.raises(raftboard.Stuck):
        board.work("claims/a", lambda _: board.post_to("claims/child", 1), **AGAIN)
    (item,) = board.results("claims/a", unfinished=True)
    assert item.attempts == 1 and "lease.board.post_to" in item.reason


def test_a_post_names_only_the_job_that_it_says(relay, shared):
    def named(*args, **options):
        shared(*args, **options)
        request = next(each for each in reversed(relay.requests.queue) if each.startswith((b"POST", b"PUT")))
        return [key for key in JOBS if f"Raftboard-Job: {key}".encode() in request]

    board = relay.board
    with board.claim("claims/a") as first, board.claim("claims/b") as second:
        assert named(first.board.post, "claims/keyed", 1) == ["claims/a"]
        assert named(first.board.txn, [{"append": {"key": "facts/a", "value": 1}}]) == ["claims/a"]
        assert named(board.post_to, "claims/child", 1, lease=first.handle) == ["claims/a"]
        assert named(first.board.post_to, "claims/child", 1, lease=second) == ["claims/b"]
        assert named(first.board.post_to, "claims/child", 1, lease="") == []


def test_a_job_is_not_suspended_for_an_earlier_one(board, shared):
    def job(lease):
        shared(board.post, f"{lease.key}/keyed", 1, accept_identical=True)
        if lease.key == "claims/a":
            lease.wait_for("other", "claims/b")

    assert board.work("claims/*", job, **ONCE).done == 2


def test_async_jobs_share_a_task(options, board):
    async def main():
        async def serve():
            while True:
                await (await calls.get())
                calls.task_done()

        async def job(lease):
            servers[:] = servers or [asyncio.create_task(serve())]
            calls.put_nowait(lease.board.post_to("claims/child", lease.key))
            await calls.join()
            assert lease.attempt > 1

        calls, servers = asyncio.Queue(), []
        async with raftboard.connect_async(**options) as client:
            await client.work("claims/*", job, **AGAIN)

    asyncio.run(main())
    assert posted(board) == JOBS


def test_the_items_of_a_batch_post_once(board, shared):
    def job(leases):
        keys = [shared(lease.board.post_to, "claims/child", lease.key) for lease in leases]
        assert leases[0].attempt > 1
        return keys

    board.work_batch("claims/*", job, size=2, **AGAIN)
    assert posted(board) == JOBS


def test_each_job_has_its_own_tools_and_inbox(board, bob, shared):
    def job(lease):
        locked = shared(lease.board.call_tool, "bb_lock", {"paths": ["src"]}).startswith("locked")
        return [locked, *shared(lambda: [message.text.split()[-1] for message in lease.board.inbox()])]

    for key in JOBS:
        bob.send(key, f"for {key}")
    board.work("claims/*", job, **ONCE)
    assert results(board) == [[True, key] for key in JOBS] and list(board.locks()) == []


def test_tools_end_with_a_job_and_serve_a_claim(board):
    leases = []
    board.work("claims/a", leases.append, **ONCE)
    with pytest.raises(raftboard.LeaseLost):
        leases[0].board.call_tool("bb_lock", {"paths": ["src"]})
    with board.claim("claims/b") as lease, lease.board as bound:
        assert bound.call_tool("bb_lock", {"paths": ["src"]}).startswith("locked")
    assert [lock.path for lock in board.locks()] == ["src"]  # Closing the outer client would have ended it.


@needs_fork
@pytest.mark.filterwarnings("ignore:.*fork:DeprecationWarning")
def test_a_forked_process_posts_once(board):
    for _ in range(2):
        with board.claim("claims/a") as lease:
            process = multiprocessing.get_context("fork").Process(target=lambda: lease.board.post_to("claims/child", 1))
            process.start()
            process.join()
            assert process.exitcode == 0
    assert posted(board) == [1]


PROGRAM = """
import os, sys, raftboard
from concurrent.futures import ThreadPoolExecutor
board = raftboard.connect()
board.post_to("claims/child", 1)
board.call_tool("bb_post", {"to": "claims/child", "items": [{"text": "a"}]})
with ThreadPoolExecutor() as pool:
    pool.submit(board.post_to, "claims/child", 1, child=True).result()
    with board.adopt() as lease:
        board.post_to("claims/child", 1)
        pool.submit(board.post_to, "claims/child", 1).result()
        with board.claim("claims/b"):
            for post in board.post_to, lambda *args: pool.submit(board.post_to, *args).result():
                try:
                    post("claims/child", "of which job?")
                except ValueError:
                    pass
        sys.exit(os.environ["RAFTBOARD_ATTEMPT"] != "2")
"""


def test_a_program_of_work_posts_as_its_only_job(board, node, options, python_environment):
    flags = f"--endpoints={node.grpc[0]}", "-b", options["board"], "--until-empty", "--max-attempts=2"
    command = node.binary, "work", "claims/a", *flags, "--retry-after=1ms", "--", sys.executable, "-c", PROGRAM
    worker = subprocess.run(command, env=python_environment, capture_output=True, text=True, timeout=120)
    assert worker.returncode == 0, worker.stderr
    assert sorted(str(entry.value) for entry in board.entries("claims/child/*")) == [*"1111", "a"]


BB_POST = "bb_post", {"to": "claims/child", "items": [{"text": "equal"}]}


def test_a_model_posts_as_a_program_does(board):
    def job(lease):
        lease.board.call_tool(*BB_POST)
        lease.step("first", lease.board.call_tool, *BB_POST)
        board.call_tool(*BB_POST, lease=lease)
        assert lease.attempt > 1
        lease.step("second", lease.board.call_tool, *BB_POST)
        with pytest.raises(ValueError, match=r"lease\.board"):
            board.call_tool(*BB_POST)
        board.call_tool(*BB_POST, lease="")

    board.work("claims/a", job, max_attempts=2, **AGAIN)
    assert posted(board) == ["equal"] * 5


# A pool's thread does not know whether it works for a running step.

UNPLACED = {
    "program": lambda lease, value: lease.board.post_to("claims/child", value),
    "child": lambda lease, value: lease.board.post_to("claims/child", value, child=True),
    "model": lambda lease, value: lease.board.call_tool("bb_post", {"to": "claims/child", "items": [{"text": value}]}),
}


def parked_for(board, job):
    with pytest.raises(raftboard.Stuck):
        board.work("claims/a", job, max_attempts=5, **AGAIN)
    (item,) = board.results("claims/a", unfinished=True)
    return item.attempts, item.reason


@pytest.mark.parametrize("post", UNPLACED.values(), ids=UNPLACED)
def test_steps_post_through_a_pool(board, in_pool, post):
    def job(lease):
        lease.step("first", in_pool, post, lease, "a")
        assert lease.attempt > 1
        lease.step("second", in_pool, post, lease, "b")

    board.work("claims/a", job, **AGAIN)
    assert posted(board) == ["a", "b"]


@pytest.mark.parametrize("post", UNPLACED.values(), ids=UNPLACED)
def test_a_post_is_not_taken_for_one_that_a_skipped_step_may_have_made(board, in_pool, post):
    def job(lease):
        lease.step("first", in_pool, post, lease, "equal")
        assert lease.attempt > 1
        lease.step("second", in_pool, post, lease, "equal")

    def corrected(lease):
        lease.step("first", pytest.fail)
        lease.step("second", post, lease, "equal")

    attempts, reason = parked_for(board, job)
    assert attempts == 2 and "the step first" in reason
    board.retry("claims/a")
    board.work("claims/a", corrected, **ONCE)
    assert posted(board) == ["equal"] * 2


def test_a_client_from_an_outer_step_does_not_know_the_inner_ones(board, in_pool):
    def outer(lease):
        post = lease.board.post_to
        lease.step("first", in_pool, post, "claims/child", 1)
        assert lease.attempt > 1
        lease.step("second", in_pool, post, "claims/child", 1)

    assert "the step first" in parked_for(board, lambda lease: lease.step("outer", outer, lease))[1]


def test_a_post_beside_the_step_of_another_thread_is_refused_at_once(board, in_pool):
    def job(lease):
        with ThreadPoolExecutor(1) as pool:
            pool.submit(lease.step, "other", in_pool, lambda: lease.board.post_to("claims/child", 1)).result()

    attempts, reason = parked_for(board, job)
    assert attempts == 1 and "the step 'other'" in reason and posted(board) == []


def test_the_tasks_of_a_batch_post_beside_its_steps(options, board):
    async def beside_a_step(lease):
        async def meanwhile():
            began.set()
            await has_posted.wait()

        began, has_posted = asyncio.Event(), asyncio.Event()
        step = asyncio.create_task(lease.step("meanwhile", meanwhile))
        step.add_done_callback(lambda _: began.set())
        await began.wait()
        await lease.board.post_to("claims/child", lease.key)
        has_posted.set()
        await step

    async def main():
        async with raftboard.connect_async(**options) as client:
            for _ in range(2):
                async with client.claim_batch("claims/*", 2) as leases:
                    await asyncio.gather(*map(beside_a_step, leases))

    asyncio.run(main())
    assert posted(board) == JOBS


@pytest.mark.parametrize("step_is_in_pool", [False, True])
def test_a_wait_in_the_pool_of_a_step_is_refused(board, in_pool, monkeypatch, step_is_in_pool):
    def job(lease):
        step = lease.step, "outer", in_pool, lease.wait_for, "inner", []
        with ThreadPoolExecutor(1) as pool:
            return pool.submit(*step).result() if step_is_in_pool else operator.call(*step)

    if step_is_in_pool:
        monkeypatch.setattr(raftboard._waits, "TELL_AFTER", 0)
    attempts, reason = parked_for(board, job)
    assert attempts == 1 and "may be inside the step 'outer'" in reason


# On any Python, a pool's thread is outside the job that has started it.


def test_a_pool_does_not_print_into_the_log_of_another_job(board, in_pool):
    def job(lease):
        in_pool(print, f"secret of {lease.key}")
        if lease.key == "claims/a":
            with ThreadPoolExecutor(1) as beside:
                beside.submit(board.work, "claims/b", job, capture_output=True, **ONCE).result()
        print("printed")

    board.work("claims/a", job, capture_output=True, **ONCE)
    log = str(board.logs("claims/a").json)
    assert "printed" in log and "secret of claims/b" not in log


def test_a_pool_does_not_read_the_inbox_of_another_job(board, bob, in_pool):
    def job(lease):
        in_pool(int)
        if lease.key == "claims/a":
            board.work("claims/b", job, **ONCE)
            return None
        return in_pool(lambda: [message.text for message in board.inbox(peek=True)])

    bob.send("claims/a", "only for you")
    board.work("claims/a", job, **ONCE)
    assert results(board) == [None, []]


def test_a_pool_does_not_write_as_another_job(relay, in_pool):
    with relay.board.claim("claims/a"):
        in_pool(int)
    with relay.board.claim("claims/b"):
        in_pool(relay.board.append, "facts/a", 1)
    assert not any(b"Raftboard-Job" in request for request in relay.requests.queue)


def test_a_pool_is_not_inside_the_step_of_another_job(board, in_pool):
    def wait_as_the_other():
        in_pool(int)
        with board.claim("claims/b") as other:
            return dict(in_pool(other.wait_for, "nothing", []))

    with board.claim("claims/a") as lease:
        assert lease.step("start", wait_as_the_other) == {}
