"""A job waits for its children, a person or the clock, and holds no slot meanwhile."""

import asyncio
import json
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress

import pytest

import raftboard
from raftboard import Item, Suspended, WaitFailed, WorkSummary, _waits

PARENT = "claims/parent"
HOUR = 3600


@pytest.fixture(autouse=True)
def parent(board):
    board.post(PARENT, 1)


def state_of(board):
    (item,) = board.results(PARENT, unfinished=True)
    return item


def with_children(job):
    def either(lease):
        if lease.input == "bad":
            raise raftboard.Permanent("unreadable page")
        return job(lease) if lease.key == PARENT else lease.input * 2

    return either


def work_async(options, job, **more):
    async def main():
        async def either(lease):
            return await job(board, lease) if lease.key == PARENT else lease.input * 2

        async with raftboard.connect_async(**options) as board:
            return await board.work("claims/**", either, until_empty=True, **more)

    return asyncio.run(main())


@contextmanager
def suspending(board):
    with pytest.raises(Suspended), board.claim(PARENT, wait=60) as lease:
        yield lease


async def once_shut(lease):
    while not lease._held.gate._is_shut:
        await asyncio.sleep(0)


@pytest.mark.parametrize("more", [{}, {"interrupt": True}])
def test_one_slot_serves_a_parent_and_its_children(board, more, configure, caplog):
    def job(lease):
        lease.step("plan", lambda: (lease.add(usd=1), attempts.append("plan"))[0])
        attempts.append(lease.attempt)
        first = lease.board.post("claims/z", 1, child=True)
        listed = lease.board.post_all([Item("claims/y", 2), Item("claims/x", 3)], child=True)
        unnamed = [lease.board.post_to("claims/part", 4, child=True) for _ in range(2)]
        results = lease.wait_for("parts", [first, listed, *unnamed, first])
        lease.sleep("nap", 0.001)
        return [results[first], *results.values()]

    attempts = []
    configure("claims/**:keep_done=1")
    summary = board.work("claims/**", with_children(job), until_empty=True, max_attempts=1, **more)
    assert summary == WorkSummary(done=6, waiting=2) and "waiting=2" in repr(summary)
    assert attempts == ["plan", 1, 1, 1]
    assert not caplog.text
    assert (state_of(board).result, state_of(board).sums) == ([2, 2, 4, 6, 8, 8], {"usd": 1})


def test_a_bad_child_parks_its_parent_at_once_unless_a_part_is_enough(board):
    def job(lease):
        lease.board.post_all([Item("claims/p/a", 1), Item("claims/p/b", "bad")], child=True)
        seen.append(lease.wait_for("some", ["claims/p/*", "claims/none"], partial=True))
        try:
            lease.wait_for("all", "claims/p/")
        except WaitFailed as failure:
            seen.append(failure.results)
            raise

    seen = []
    with pytest.raises(raftboard.Stuck):
        board.work("claims/**", with_children(job), until_empty=True)
    assert seen[0] == seen[-1] == {"claims/p/a": 2}
    assert [row.status for row in seen[0].failed.values()] == ["parked", "missing"]
    assert "unreadable page" in seen[-1].failed["claims/p/b"].reason
    with pytest.raises(KeyError, match="parked"):
        seen[0]["claims/p/b"]
    item = state_of(board)
    assert (item.status, item.attempts) == ("parked", 1) and "claims/p/b" in item.reason


def test_a_job_may_catch_its_timeout_and_wait_for_nothing(board):
    def job(lease):
        lease.sleep("past", -5)
        assert lease.wait_for("nothing", []) == {}
        try:
            lease.wait_for("slow", lease.board.post("claims/slow", 1, child=True), timeout=0.001)
        except WaitFailed as failure:
            return failure.results.failed["claims/slow"].status

    board.work(PARENT, job, until_empty=True, max_attempts=1)
    assert board.result(PARENT) == "timed_out"


def test_results_come_whole_from_several_pages(board):
    def job(lease):
        return [len(text) for text in lease.wait_for("big", lease.board.post_all(items, child=True)).values()]

    items = [Item(f"claims/big/{n}", "x" * (25_000 + n)) for n in range(30)]
    board.work("claims/**", with_children(job), until_empty=True)
    assert board.result(PARENT) == [2 * len(item.value) for item in items]


def test_only_the_person_who_was_asked_answers(board, connect, bob):
    def ask(lease):
        return lease.wait_for("ok", lease.board.post("claims/q", "Publish?", assignee="ann", child=True), HOUR)

    with suspending(board) as lease:
        lease.logger.info("asking")
        lease.add(usd=2)
        ask(lease)
    logged = board.logs(PARENT)
    assert logged.sums == {"usd": 2} and "asking" in str(logged.json) and "Traceback" not in str(logged.json)
    (wait,), (question,) = board.waits(PARENT), board.asked()
    assert (wait.name, wait.state, wait.pending) == ("ok", "waiting", 1) and 0 < wait.ends_in <= HOUR
    assert (question.input, question.assignee, question.parent) == ("Publish?", "ann", PARENT)
    assert [row.key for row in (*board.awaited(PARENT, "ok"), *board.children(PARENT))] == ["claims/q"] * 2
    with pytest.raises(raftboard.Error):
        bob.answer("claims/q", True)
    connect(name="ann").answer(question, False)
    with board.claim(PARENT, wait=60) as lease:
        results = ask(lease)
    assert (results, results.rows["claims/q"].by) == ({"claims/q": False}, "ann")


def test_an_invalidated_result_fails_a_wait(board):
    board.post("claims/a", 1)
    board.work("claims/a", lambda lease: 2, until_empty=True)
    board.invalidate("claims/a@2", "wrong")
    with pytest.raises(raftboard.Stuck):
        board.work(PARENT, lambda lease: lease.wait_for("a", "claims/a"), until_empty=True)
    assert "claims/a is invalidated" in state_of(board).reason


def test_cancelling_names_the_children_or_takes_them_along(board, caplog):
    with suspending(board) as lease:
        lease.wait_for("a", lease.board.post("claims/a", 1, child=True))
    assert board.cancel(PARENT).children_left_keys == ["claims/a"]
    assert "claims/a" in caplog.text and "children=True" in caplog.text
    assert board.cancel(PARENT, children=True).children == 1
    assert board.counts("claims/*")["cancelled"] == 2


def test_a_job_that_catches_its_suspension_achieves_nothing(board, caplog):
    def job(lease):
        stop.set()
        for call in (
            lambda: lease.sleep("nap", HOUR),
            lambda: lease.step("late", passed.append, "step"),
            lambda: board.post("claims/late", 1),
            lambda: lease.board.post_to("claims/late", 1),
            lambda: board.post_all([Item("claims/late", 1)]),
            lambda: lease.wait_for("other", []),
            lambda: lease.fail("no"),
            lease.complete,
            lease.check,
        ):
            with suppress(Suspended):
                passed.append(call())
        passed.append(lease.lost)
        return "unfinished"

    stop, passed = threading.Event(), []
    assert board.work(PARENT, job, stop=stop) == WorkSummary(waiting=1)
    assert passed == [True] and not caplog.text
    assert list(board.keys("claims/**")) == [PARENT] and state_of(board).status == "delayed"


def test_a_suspension_frees_locks_and_other_claims(board, caplog):
    board.post("claims/other", 1)
    with suspending(board) as lease, lease.lock("a"), board.lock("b"), board.claim("claims/other"):
        lease.sleep("nap", HOUR)
    assert not list(board.locks()) and not caplog.text
    with board.claim("claims/other") as other:
        assert other.attempt == 1


def test_a_lost_answer_still_suspends(relay, board):
    with suspending(relay.board) as lease:
        relay.lose_first_answers()
        lease.sleep("nap", HOUR)
    assert (state_of(board).status, state_of(board).attempts) == ("delayed", 0)


def test_threads_post_again_and_wait_side_by_side(board, caplog):
    def job(lease):
        board.post("claims/plain", 1)
        with ThreadPoolExecutor() as pool:
            pool.submit(lease.board.post, "claims/pooled", 1).result()
            keys = list(pool.map(lambda n: lease.board.post_to("claims/part", n, child=True), range(3)))
            return list(pool.map(lambda key: lease.wait_for(key, key)[key], keys))

    assert board.work("claims/**", with_children(job), until_empty=True, max_attempts=1).done == 6
    assert board.result(PARENT) == [0, 2, 4] and not caplog.text


async def in_group(*calls):
    async with asyncio.TaskGroup() as group:
        tasks = [group.create_task(call) for call in calls]
    return [task.result() for task in tasks]


async def in_tasks(*calls):
    return [await task for task in [asyncio.create_task(call) for call in calls]]


@pytest.mark.parametrize("together", [asyncio.gather, in_group, in_tasks])
def test_running_steps_are_stored_and_new_ones_held_back(options, board, together, caplog):
    async def job(board, lease):
        async def running():
            await late_has_asked.wait()
            await board.post("claims/from-step", 1)
            ran.append("running")

        async def late():
            if not lease.previous:
                await once_shut(lease)
            late_has_asked.set()
            await lease.step("late", ran.append, "late")

        ran.append("top")
        waits = [lease.wait_for(key, await lease.board.post(key, 1, child=True)) for key in ("claims/a", "claims/b")]
        return await together(*waits, lease.step("running", running), late())

    ran, late_has_asked = [], asyncio.Event()
    assert work_async(options, job).failed == 0
    assert ran[:4] == ["top", "running", "top", "late"] and set(ran[4:]) <= {"top"}
    assert board.result(PARENT)[:2] == [{"claims/a": 2}, {"claims/b": 2}] and not caplog.text


def test_a_running_step_gets_the_step_that_it_needs(options, board, monkeypatch):
    async def job(board, lease):
        async def needed():
            if not lease.previous:
                await once_shut(lease)
            await lease.step("needed", ready.set)

        await asyncio.gather(lease.step("needy", ready.wait), needed(), lease.sleep("nap", 0.001))

    ready = asyncio.Event()
    monkeypatch.setattr(_waits, "HOLD_BACK_TIME", 0.05)
    assert work_async(options, job, time_limit=30) == WorkSummary(done=1, waiting=1)


def test_a_step_that_fails_beside_a_wait_fails_the_attempt(options, board, monkeypatch):
    async def job(board, lease):
        async def failing():
            await once_shut(lease)
            raise raftboard.Permanent("no model")

        await in_group(lease.step("failing", failing), lease.sleep("nap", HOUR))

    monkeypatch.setattr(_waits, "FAILING_TIME", 30)
    with pytest.raises(raftboard.Stuck):
        work_async(options, job, max_attempts=1)
    assert "no model" in state_of(board).reason


def test_a_suspended_job_that_lingers_is_stopped(options, monkeypatch):
    async def job(board, lease):
        try:
            await lease.sleep("nap", 0.001)
        except Suspended:
            await asyncio.Event().wait()

    monkeypatch.setattr(_waits, "UNWINDING_TIME", 0)
    assert work_async(options, job) == WorkSummary(done=1, waiting=1)


def assert_parked_at_once(board, advice):
    item = state_of(board)
    assert (item.status, item.attempts) == ("parked", 1) and advice in item.reason


MISTAKES = {
    "wait between steps": lambda lease: lease.step("a", lease.sleep, "nap", HOUR),
    "its own name": lambda lease: [lease.wait_for("same", []) for _ in range(2)],
    "after the last wait": lambda lease: ((lease.output_dir / "a").touch(), lease.sleep("nap", HOUR)),
    "number of seconds": lambda lease: lease.sleep("nap", "10m"),
    "what a post has returned": lambda lease: lease.wait_for("a", [1]),
    "as its name": lambda lease: lease.wait_for(["claims/a"], "a"),
    PARENT: lambda lease: lease.wait_for("itself", PARENT),
}


@pytest.mark.parametrize("advice", MISTAKES)
def test_a_wait_that_cannot_work_parks_the_item(board, advice):
    with pytest.raises(raftboard.Stuck):
        board.work(PARENT, MISTAKES[advice], until_empty=True, max_attempts=2)
    assert_parked_at_once(board, advice)


def test_a_batch_cannot_wait(board):
    with pytest.raises(raftboard.Stuck):
        board.work_batch(PARENT, lambda leases: [leases[0].sleep("nap", HOUR)], size=2, until_empty=True)
    assert_parked_at_once(board, "one by one")


def test_a_sleep_cannot_race_a_wait_even_if_the_job_catches_that(options, board):
    async def job(board, lease):
        await asyncio.gather(lease.sleep("nap", HOUR), lease.wait_for("a", []), return_exceptions=True)

    with pytest.raises(raftboard.Stuck):
        work_async(options, job)
    assert_parked_at_once(board, "timeout=")


def test_a_refused_child_parks_its_parent_at_once(board):
    def job(lease):
        lease.board.post_to("claims/part", 1, child=True)
        lease.board.post_to("claims/sum", None, after=["claims/part/*"], child=True)

    with pytest.raises(raftboard.Stuck):
        board.work(PARENT, job, until_empty=True, max_attempts=2)
    assert_parked_at_once(board, "wait for that pattern in the job")


def test_a_lenient_board_raises_when_its_child_is_refused(board):
    with pytest.raises(raftboard.Conflict, match="their own keys"), board.claim(PARENT) as lease:
        lease.board.post(PARENT, "Ship it?", ask="ann")


def test_a_child_needs_a_job(board):
    with pytest.raises(ValueError, match="needs a running job"):
        board.post("claims/a", 1, child=True)


def test_an_older_item_is_a_child_only_on_request(board):
    board.post("claims/younger", 1)
    with board.claim("claims/younger") as lease:
        with pytest.raises(raftboard.Conflict, match="their own keys"):
            lease.board.post_all([Item(PARENT, 1)], child=True)
        lease.board.post(PARENT, 1, child=True, accept_identical=True)
    assert [row.key for row in board.children("claims/younger")] == [PARENT]


PROGRAMS = {
    "blocking": """
with raftboard.connect() as board, board.adopt() as lease:
    results = lease.wait_for("a", lease.board.post("claims/a", 0, child=True)) if lease.input else {}
print(f"got {len(results)}")""",
    "async": """
async def main():
    async with raftboard.connect_async() as board, board.adopt() as lease, asyncio.TaskGroup() as group:
        keys = [await lease.board.post_to("claims/a", 0, child=True)] if lease.input else []
        waiting = group.create_task(lease.wait_for("a", keys))
    print(f"got {len(waiting.result())}")
asyncio.run(main())""",
}


@pytest.mark.parametrize("kind", PROGRAMS)
def test_a_program_of_work_ends_quietly_and_runs_again(board, node, options, python_environment, kind):
    flags = f"--endpoints={node.grpc[0]}", "-b", options["board"], "--until-empty", "--max-attempts=1"
    job = sys.executable, "-c", "import asyncio, raftboard" + PROGRAMS[kind]
    command = node.binary, "work", "claims/**", *flags, "--", *job
    worker = subprocess.run(command, env=python_environment, check=False, capture_output=True, text=True, timeout=120)
    assert worker.returncode == 0 and "Traceback" not in worker.stderr, worker.stderr
    assert board.result(PARENT) == "got 1"


@pytest.mark.parametrize("no", [False, "false start"])
def test_a_no_cannot_be_taken_for_a_yes(board, options, no):
    board.post("claims/ask", "May I?", assignee="ann")
    with raftboard.connect(**options | {"name": "ann"}) as ann:
        ann.answer("claims/ask", no)
    board.post("claims/check", 1)
    board.work("claims/check", lambda _: False, until_empty=True)
    with board.claim(PARENT) as lease:
        assert lease.wait_for("list", ["claims/check"])
        for results in lease.wait_for("person", ["claims/ask"]), lease.wait_for("bare", "claims/check"):
            with pytest.raises(raftboard.Permanent, match=r"\[key\]"):
                bool(results)
            assert "false" in json.dumps(results, indent=1)
        assert lease.step("keep", dict, results) == {"claims/check": False}
        lease.complete(results)


@pytest.mark.parametrize("drop", [lambda wait: wait.close(), asyncio.create_task])
def test_a_wait_without_await_parks_its_item(board, options, drop):
    async def job(_, lease):
        drop(lease.sleep("rest", HOUR))
        return "early"

    with suppress(raftboard.Error):
        work_async(options, job)
    with pytest.raises(raftboard.Error, match=r"parked.*'rest' was not over.*await"):
        board.result(PARENT, timeout=0)


def test_a_refusal_of_the_board_names_the_wait(board):
    with pytest.raises(raftboard.Error, match="the wait 'circle' is refused"), board.claim(PARENT) as lease:
        lease.wait_for("circle", PARENT)


def test_a_question_without_an_answer_is_false(board):
    board.post("claims/ask", "May I?", assignee="ann")
    with board.claim(PARENT) as lease:
        assert not lease.wait_for("person", "claims/ask", timeout=0, partial=True)
        lease.complete(1)


def test_a_job_may_catch_the_first_failure_of_waits_that_overlap(board, options):
    async def job(_, lease):
        with suppress(raftboard.WaitFailed):
            await asyncio.gather(*(lease.wait_for(f"w{i}", f"claims/none{i}") for i in range(3)))
        return "fallback"

    work_async(options, job)
    assert board.result(PARENT, timeout=0) == "fallback"


POSTS = {
    "post": lambda board, n: board.post(f"claims/part/{n}", n, child=True),
    "post_all": lambda board, n: board.post_all([Item(f"claims/part/{n}", n)], child=True),
    "post_to": lambda board, n: board.post_to("claims/part", n, child=True),
}


@pytest.mark.parametrize("post", POSTS.values(), ids=POSTS)
def test_a_pattern_covers_the_children_that_a_run_repeats_or_skips(board, post):
    def job(lease):
        post(lease.board, 1)
        lease.step("outer", lambda: lease.step("inner", lambda: bool(post(lease.board, 2))))
        lease.sleep("nap", 0.05)
        post(lease.board, 3)
        return sorted(lease.wait_for("parts", "claims/part/*").values())

    board.work("claims/**", with_children(job), until_empty=True)
    assert board.result(PARENT) == [2, 4, 6]


def test_a_child_that_varies_between_runs_does_not_count_twice(board):
    with board.claim(PARENT) as lease:
        lease.board.post_to("claims/part", "first draft", child=True)
        lease.release()
    with pytest.raises(raftboard.Error, match=r"would mix.*board\.retry"), board.claim(PARENT) as lease:
        lease.board.post_to("claims/part", "second draft", child=True)
        lease.wait_for("parts", "claims/part/*")
    assert state_of(board).status == "parked"


def test_an_answer_says_if_no_job_is_going_to_use_it(board, connect, caplog):
    with suspending(board) as lease:
        lease.wait_for("ok", [lease.board.post(f"claims/q{n}", "Publish?", assignee="ann", child=True) for n in (1, 2)])
    board.cancel(PARENT)
    connect(name="ann").answer("claims/q1", True)
    assert f"{PARENT} is cancelled" in caplog.text
    board.retry(PARENT, status="cancelled", forget_steps=True)
    with pytest.raises(raftboard.Refused, match="claims/q2 was cancelled"):  # the job has forgotten it
        connect(name="ann").answer("claims/q2", True)


def test_an_answer_does_not_approve_a_question_that_has_changed(board, connect):
    def ask():
        with suspending(board) as lease:
            lease.wait_for("ok", lease.board.post("claims/q", f"Pay {lease.input}?", assignee="ann", child=True))

    ask()
    (seen,) = board.asked()
    board.edit(PARENT, value=10000)
    ask()
    with pytest.raises(raftboard.Error, match="has changed"):
        connect(name="ann").answer(seen, True)
    with pytest.raises(raftboard.Error, match=r"is now claims/q@\d+ .*board\.answer\('claims/q@VERSION', value\)"):
        connect(name="ann").answer("claims/q", True)


def test_a_question_that_no_job_waits_for_is_listed_only_on_request(board):
    with suspending(board) as lease:
        lease.board.post("claims/q", "Pay?", ask="ann")
        lease.sleep("nap", 3600)
    assert list(board.asked()) == []
    (row,) = board.asked(all=True)
    assert (row.key, row.parent, row.unawaited, row.note) == ("claims/q", PARENT, True, "")


def test_the_order_of_members_and_lists_makes_no_other_child(board):
    def job(lease):
        order = orders.pop()
        needs = [lease.board.post(f"claims/need/{n}", n, child=True).key for n in order]
        lease.board.post("claims/keyed", {str(n): n for n in order}, child=True)
        return lease.board.post_to("claims/part", 0, needs=needs, child=True)

    orders, keys = [(1, 2), (2, 1)], set()
    while orders:
        with board.claim(PARENT) as lease:
            keys.add(job(lease))
            lease.release()
    assert len(keys) == 1


def test_a_retry_mends_waits_that_overlap(board, options):
    async def job(board, lease):
        return await asyncio.gather(*(lease.wait_for(key, key) for key in keys))

    keys = [board.post(f"claims/c{n}", n).key for n in range(3)]
    board.cancel("claims/c*")
    with suppress(raftboard.Error):
        work_async(options, job)
    assert state_of(board).status == "parked"
    board.retry("claims/c*", status="cancelled")
    board.retry(PARENT)
    work_async(options, job)
    assert state_of(board).status == "done"


@pytest.mark.parametrize("reworded", [False, True])
def test_a_retry_mends_parallel_branches_that_store_steps(board, reworded, caplog):
    def job(lease):
        def branch(key):
            value = lease.wait_for(key, [key])[key]
            return lease.step(f"after {key}", lambda: value + 1)

        with ThreadPoolExecutor(1) as pool:
            branches = [pool.submit(branch, key) for key in keys]
        if reworded and any(branch.exception() for branch in branches):
            raise raftboard.Permanent("a page is missing")
        return [branch.result() for branch in branches]

    keys = [board.post(f"claims/c{n}", value).key for n, value in enumerate(["bad", 1, "bad", 2])]
    for pattern in "claims/c*", PARENT:
        with pytest.raises(raftboard.Stuck):
            board.work(pattern, with_children(job), until_empty=True)
    assert "forget" not in state_of(board).reason
    for key in keys[0], keys[2]:
        board.edit(key, value=5)
    board.retry("claims/*")
    board.work("claims/*", with_children(job), until_empty=True)
    assert state_of(board).result == [11, 3, 11, 5]
    assert "lacked results" not in caplog.text


def test_a_retry_forgets_a_step_that_was_made_without_a_child(board):
    def job(lease):
        try:
            results, failure = lease.wait_for("parts", [key]), None
        except raftboard.WaitFailed as error:
            results, failure = {}, error
        report = lease.step("report", lambda: list(results.values()))
        if failure:
            raise failure
        return report

    key = board.post("claims/c0", "bad").key
    for pattern in "claims/c*", PARENT:
        with pytest.raises(raftboard.Stuck):
            board.work(pattern, with_children(job), until_empty=True)
    board.edit(key, value=5)
    board.retry("claims/*")
    board.work("claims/*", with_children(job), until_empty=True)
    [row] = board.results(PARENT)
    assert row.result == [10] and not row.result_warnings


def test_a_retry_repeats_the_timeout_that_has_ended_a_job(board):
    def job(lease):
        try:
            return lease.wait_for("late", "claims/late", timeout=0)["claims/late"]
        except WaitFailed as error:
            lease.step("clean up", lambda: None)
            raise raftboard.Permanent("too late") from error

    board.post("claims/late", 21)
    with pytest.raises(raftboard.Stuck):
        board.work(PARENT, job, until_empty=True)
    board.retry(PARENT)
    board.work("claims/late", with_children(job), until_empty=True)
    board.work(PARENT, job, until_empty=True)
    assert state_of(board).result == 42


def test_permanent_parks_the_item_of_a_program_of_work(board, node, options, python_environment):
    flags = f"--endpoints={node.grpc[0]}", "-b", options["board"], "--until-empty", "--max-attempts=2"
    code = "import raftboard\nwith raftboard.connect() as board, board.adopt(): raise raftboard.Permanent('bad page')"
    command = node.binary, "work", PARENT, *flags, "--", sys.executable, "-c", code
    subprocess.run(command, env=python_environment, capture_output=True, check=False)
    assert_parked_at_once(board, "bad page")


def test_a_worker_does_not_answer_a_question_to_its_own_name(board, connect):
    def job(lease):
        assert lease.key == PARENT
        keys = [
            lease.board.post_to("claims/ok", "Ship it?", ask="ann"),
            lease.board.post("claims/sure", "Sure?", ask="ann").key,
        ]
        return list(lease.wait_for("approval", keys, timeout=0, partial=True).failed)

    ann = connect(name="ann")
    ann.work("claims/**", job, until_empty=True)
    assert len(state_of(board).result) == 2
    for key in state_of(board).result:
        with pytest.raises(raftboard.Refused, match="needs no answer any more"):
            ann.answer(key, False)
