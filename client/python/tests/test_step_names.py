"""Steps that share a name, and steps whose sibling fails."""

import asyncio
import logging
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from functools import partial

import pytest
from test_steps import THRICE, in_a_group, never, stored

import raftboard

WAYS = ["work", "batch", "batch of outcomes", "claim", "fail", "finish_batch", "adopt"]


@pytest.fixture(autouse=True)
def item(board):
    board.post("claims/a", 1)


async def attempt(board, way, job):
    """Run a job once, in one of the ways to hold an item."""

    def each(leases):
        return asyncio.gather(*map(job, leases), return_exceptions=way != "batch")

    def last(function):
        return lambda leases: stop.set() or function(leases)

    stop = asyncio.Event()
    with suppress(ValueError, ExceptionGroup):
        if way == "work":
            await board.work("claims/*", last(job), stop=stop)
        elif way.startswith("batch"):
            await board.work_batch("claims/*", last(each), size=2, stop=stop)
        elif way == "finish_batch":
            async with board.claim_batch("claims/*", 2) as leases:
                await board.finish_batch(leases, await each(leases))
        else:
            async with board.claim("claims/a") as lease:
                if way == "claim":
                    await lease.complete(await job(lease))
                elif way == "fail":
                    await each([lease])
                    await lease.fail("no")
                else:
                    async with board.adopt(await lease.detach()) as adopted:
                        await job(adopted)


@contextmanager
def once_the_attempt_waits(action):
    def hear(record):
        if "once its running steps have finished" in record.getMessage():
            action()
        return True

    logging.getLogger("raftboard").addFilter(hear)
    try:
        yield
    finally:
        logging.getLogger("raftboard").removeFilter(hear)


def loop_with_one_name(lease):
    return [lease.step("page", letter.upper) for letter in "abc"]


def assert_parked_for_its_name(board):
    [row] = board.claims(state="parked")
    assert row["attempts"] == 1 and "'page'" in row["reason"] and "its own name" in row["reason"]


def test_a_step_passes_its_arguments_on(board, options):
    async def job(lease):
        return await asyncio.gather(*[lease.step(letter, str.upper, letter) for letter in "abc"])

    with board.claim("claims/a") as lease:
        assert lease.step("power", pow, 2, 3) == 8
    asyncio.run(attempt(raftboard.connect_async(**options), "work", job))
    assert board.get("claims/a").value == ["A", "B", "C"]


@pytest.mark.parametrize("way", WAYS)
def test_a_repeated_name_parks_the_item_even_if_the_job_catches_the_error(board, options, way):
    async def job(lease):
        await lease.step("page", list)
        for name in "page", "another":
            with suppress(ValueError):
                await lease.step(name, never)

    asyncio.run(attempt(raftboard.connect_async(**options), way, job))
    assert_parked_for_its_name(board)


async def in_a_task_of_its_own(lease):
    await lease.step("page", list)


FORGOTTEN = {
    "the step 'page'": lambda lease: lease.step("page", list),
    "the step 'send'": lambda lease: asyncio.create_task(lease.step("send", list)),
    "a step": lambda lease: asyncio.create_task(in_a_task_of_its_own(lease)),
    "lease.complete": lambda lease: lease.complete("the answer"),
    "lease.fail": lambda lease: lease.fail("bad input"),
}


@pytest.mark.parametrize("name", FORGOTTEN)
@pytest.mark.parametrize("is_batch", [False, True])
def test_a_missing_await_parks_the_item(board, options, request, name, is_batch):
    async def job(lease):
        call = FORGOTTEN[name](lease[0] if is_batch else lease)
        if asyncio.iscoroutine(call):
            request.addfinalizer(call.close)  # Otherwise Python warns of it in a later test.
        return [[]]

    client = raftboard.connect_async(**options)
    work = partial(client.work_batch, size=2) if is_batch else client.work
    with pytest.raises(raftboard.Stuck):
        asyncio.run(work("claims/*", job, **THRICE))
    [row] = board.claims(state="parked")
    assert row["attempts"] == 1 and f"{name} had not begun" in row["reason"] and "`await`" in row["reason"]


def test_a_step_may_lose_a_race_or_be_cancelled_before_it_begins(board, options):
    async def job(lease):
        asyncio.create_task(lease.step("needless", never)).cancel()
        rivals = [lease.step("slow", asyncio.Future), lease.step("fast", lambda: "won")]
        (winner,), _ = await asyncio.wait(map(asyncio.create_task, rivals), return_when=asyncio.FIRST_COMPLETED)
        return winner.result()

    asyncio.run(attempt(raftboard.connect_async(**options), "work", job))
    assert board.get("claims/a").value == "won"


def test_a_repeated_name_spares_the_other_items_of_a_batch(board):
    def job(leases):
        return [loop_with_one_name(lease) if lease.input else lease.step("page", list) for lease in leases]

    board.post("claims/b", 0)
    with pytest.raises(raftboard.Stuck):
        board.work_batch("claims/*", job, size=2, **THRICE)
    assert_parked_for_its_name(board)
    assert board.get("claims/b").value == []


def test_a_name_is_repeated_across_the_blocks_of_a_command(board, node, options, python_environment):
    script = """import raftboard
for letter in "ab":
    with raftboard.connect() as board, board.adopt() as lease:
        print(lease.step("page", letter.upper))"""
    flags = f"--endpoints={node.grpc[0]}", "-b", options["board"], "--until-empty"
    command = node.binary, "work", "claims/*", *flags, "--", sys.executable, "-c", script
    subprocess.run(command, env=python_environment, check=False, capture_output=True, timeout=120)
    assert_parked_for_its_name(board)


def test_tasks_that_share_a_name_get_their_own_values(board, options, caplog):
    async def job(lease):
        values = await asyncio.gather(*(lease.step("page", letter.upper) for letter in "abc"))
        return [*values, await lease.step("page", "d".upper), stored(board)]

    with board.claim("claims/a") as lease:
        lease.step("page", lambda: "from an earlier attempt")
    asyncio.run(attempt(raftboard.connect_async(**options), "work", job))
    assert board.get("claims/a").value == [*"ABCD", {}] and caplog.text.count("side by side") == 1


def test_threads_that_share_a_name_store_nothing(board):
    def ask(letter):
        together.wait(60)
        return letter

    together = threading.Barrier(3)
    with board.claim("claims/a") as lease, ThreadPoolExecutor(3) as pool:
        assert list(pool.map(lambda letter: lease.step("page", lambda: ask(letter)), "abc")) == [*"abc"]
    assert stored(board) == {}


def in_nested_groups(*steps):
    return in_a_group(*map(in_a_group, steps))


@pytest.mark.parametrize(
    ("way", "join", "fails_in_a_step"),
    [
        *((way, join, False) for way in WAYS for join in (asyncio.gather, in_a_group)),
        *(("work", join, True) for join in (asyncio.gather, in_a_group, in_nested_groups)),
    ],
)
def test_running_steps_finish_when_a_sibling_fails(board, options, way, join, fails_in_a_step):
    async def slow():
        await together.wait()
        await waiting.wait()

    async def bad():
        await together.wait()
        raise ValueError("no")

    async def branch(lease, name):
        await lease.step(name, slow)
        await lease.step(f"after {name}", lambda: late.append(name))

    async def job(lease):
        await join(*(branch(lease, name) for name in "abcd"), lease.step("e", bad) if fails_in_a_step else bad())

    async def main():
        loop = asyncio.get_running_loop()
        with once_the_attempt_waits(lambda: loop.call_soon_threadsafe(waiting.set)):
            await attempt(raftboard.connect_async(**options), way, job)

    together, waiting, late = asyncio.Barrier(5), asyncio.Event(), []
    asyncio.run(main())
    assert list(stored(board)) == [*"abcd"] and not late


@pytest.mark.parametrize("hangs", [False, True])
def test_a_failed_job_waits_for_a_step_in_a_thread_but_not_for_ever(board, monkeypatch, caplog, hangs):
    def job(lease):
        pool.submit(lease.step, "slow", lambda: started.set() or release.wait(60))
        started.wait(60)
        raise ValueError("no")

    if hangs:
        monkeypatch.setattr("raftboard._step_ending.FINISHING_TIME", 0)
    started, release = threading.Event(), threading.Event()
    with ThreadPoolExecutor() as pool, once_the_attempt_waits(list if hangs else release.set):
        board.work("claims/*", job, stop=started)
        release.set()
    assert stored(board) == ({} if hangs else {"slow": True})
    assert ("runs them again: slow" in caplog.text) == hangs


@pytest.mark.parametrize("join", [lambda step: step, asyncio.gather, in_a_group])
def test_a_timeout_cancels_a_step_whose_name_can_then_be_tried_again(board, options, join):
    async def job(lease):
        async def hang():
            limit.reschedule(0)
            await answer

        answer = asyncio.Future()
        with suppress(TimeoutError):
            async with asyncio.timeout(None) as limit:
                await join(lease.step("ask", hang))
        return [answer.cancelled(), await lease.step("ask", lambda: 2), stored(board)]

    asyncio.run(attempt(raftboard.connect_async(**options), "work", job))
    assert board.get("claims/a").value == [True, 2, {"ask": 2}]


def test_a_step_that_fails_its_own_lease_does_not_wait_for_itself(board, caplog):
    with board.claim("claims/a") as lease, pytest.raises(raftboard.LeaseLost):
        lease.step("a", lambda: lease.fail("no").outcome)
    assert "running steps" not in caplog.text


def test_a_job_sees_the_context_variables_that_its_steps_set(board, options):
    async def spend(fails):
        spent.set(spent.get() + 1)
        if fails:
            raise ValueError("no")

    async def job(lease):
        await lease.step("a", spend, False)
        with suppress(ValueError):
            await lease.step("b", spend, True)
        return spent.get()

    spent = ContextVar("spent", default=0)
    asyncio.run(attempt(raftboard.connect_async(**options), "work", job))
    assert board.get("claims/a").value == 2


def test_a_step_may_lock_what_its_job_has_locked(board, options):
    async def job(lease):
        async def edit():
            async with lease.lock("notes.txt", wait=0):
                return "edited"

        async with lease.lock("notes.txt"):
            return await lease.step("edit", edit)

    asyncio.run(attempt(raftboard.connect_async(**options), "claim", job))
    assert board.get("claims/a").value == "edited"


def test_a_step_does_not_outlive_the_lock_around_it(board, options):
    async def edit():
        await together.wait()
        await answer

    async def bad():
        await together.wait()
        raise ValueError("no")

    async def branch(lease):
        async with lease.lock("notes.txt"):
            await lease.step("edit", edit)

    async def job(lease):
        nonlocal answer
        answer = asyncio.Future()
        with suppress(ExceptionGroup):
            await in_a_group(branch(lease), bad())
        return answer.cancelled()

    together, answer = asyncio.Barrier(2), None
    asyncio.run(attempt(raftboard.connect_async(**options), "work", job))
    assert board.get("claims/a").value is True
