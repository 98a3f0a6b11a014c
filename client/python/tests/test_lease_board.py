"""Jobs share threads and tasks, and each acts for itself through `lease.board`."""

import asyncio
import contextvars
import multiprocessing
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


def test_a_program_of_work_is_told_to_adopt_its_lease(board, node, options, python_environment):
    flags = f"--endpoints={node.grpc[0]}", "-b", options["board"], "--until-empty", "--max-attempts=1"
    job = sys.executable, "-c", "import raftboard; raftboard.connect().post_to('claims/child', 1)"
    command = node.binary, "work", "claims/a", *flags, "--", *job
    worker = subprocess.run(command, env=python_environment, capture_output=True, text=True, timeout=120)
    assert "board.adopt()" in worker.stderr and posted(board) == []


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
