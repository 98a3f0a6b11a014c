"""raftboard.testing, as the author of a service uses it."""

import asyncio
import os
import re
import shutil
import signal
import subprocess
import sys
import threading
import traceback
from dataclasses import dataclass
from pathlib import Path

import pytest
from cluster import ROOT
from systems import needs_shell
from test_attempts import eventually

import raftboard
from raftboard import _test_jobs
from raftboard.testing import JobFailed, async_board, board, private_board, private_board_async  # noqa: F401

# ruff: noqa: F811


@pytest.fixture(autouse=True)
def program(binary, monkeypatch):
    monkeypatch.setenv("RAFTBOARD_BIN", str(binary))


def report(lease):
    pages = [lease.board.post_to("pages", text, child=True) for text in lease.input]
    words = sum(lease.wait_for("pages", pages).values())
    question = lease.board.post_to("approvals", words, ask="ann")
    answers = lease.wait_for("approval", question, timeout=86400, partial=True)
    if question in answers.failed:
        return answers.failed[question].status
    lease.sleep("cool off", 3600)
    return [words, answers[question], answers.rows[question].by]


def count_words(lease):
    return len(lease.input.split())


def test_a_run_goes_through_children_a_question_and_a_sleep(board):
    board.add_worker("reports", report)
    board.add_worker("pages", count_words, concurrency=4)
    key = board.post_to("reports", [f"page {n}" for n in range(30)])
    [question] = board.run_jobs()
    assert (question.input, question.parent) == (60, key)
    board.answer(question, True)
    with pytest.raises(raftboard.Error, match="cool off"):
        board.result(key)
    assert board.wake() == [key]
    assert board.result(key) == [60, True, "ann"]
    with pytest.raises(ValueError, match="no item of"):
        board.wake()


def test_wake_lets_a_wait_time_out_and_leaves_other_jobs_alone(board):
    board.add_worker("reports", report)
    first, second = board.post_to("reports", []), board.post_to("reports", [])
    assert len(board.run_jobs()) == 2
    board.wake(first)
    assert board.result(first) == "timed_out"
    [question] = board.run_jobs()
    assert question.parent == second
    board.answer(question.key, False)
    assert board.run_jobs() == []


def test_an_exception_arrives_after_one_attempt_while_another_job_still_runs(board):
    attempts, has_begun, is_over = [], threading.Event(), threading.Event()

    def faulty(lease):
        attempts.append(lease.attempt)
        has_begun.wait()
        assert lease.input == "right"

    board.add_worker("slow", lambda lease: (has_begun.set(), is_over.wait()))
    board.add_worker("faulty", faulty)
    board.post_to("slow", 1)
    key = board.post_to("faulty", "wrong")
    try:
        with pytest.raises(AssertionError, match="wrong") as raised:
            board.run_jobs()
    finally:
        is_over.set()
    assert traceback.extract_tb(raised.tb)[-1].name == "faulty"
    assert raised.value.__notes__ == [f"raised by attempt 1 at {key}"]
    assert attempts == [1]


def test_a_failure_of_pytest_itself_arrives_and_the_next_call_goes_on(board):
    board.add_worker("jobs", lambda lease: lease.attempt if lease.attempt > 1 else pytest.fail("too early"))
    key = board.post_to("jobs", 1)
    with pytest.raises(pytest.fail.Exception, match="too early"):
        board.run_jobs()
    assert board.result(key) == 2


@pytest.mark.parametrize(("options", "end"), [({"retry_after": 3600}, "parked"), ({"retry_for": 3600}, "delayed")])
def test_tolerated_failures_are_tried_again_without_a_pause(board, options, end):
    paid = []

    def flaky(lease):
        lease.step("model", lambda: paid.append(lease.key))
        if lease.attempt <= lease.input:
            raise ConnectionError("down")
        return lease.attempt

    board.add_worker("jobs", flaky, tolerate=ConnectionError, **options)
    recovers, hopeless = board.post_to("jobs", 2), board.post_to("jobs", 99)
    assert board.result(recovers) == 3
    with pytest.raises(raftboard.Error, match=f"{end}.*ConnectionError: down"):
        board.result(hopeless)
    assert sorted(paid) == sorted([recovers, hopeless])


@pytest.mark.parametrize(
    ("job", "options", "reason"),
    [
        (lambda lease: {1, 2}, {}, "set"),
        (lambda lease: lease.fail("no such page"), {}, "no such page"),
        (lambda lease: lease.wait_lost(), {"time_limit": 1}, "time"),
        (lambda leases: [ValueError("bad row")], {"size": 4}, "bad row"),
    ],
)
def test_a_failure_without_an_exception_arrives_too(board, job, options, reason):
    board.add_worker("jobs", job, **options)
    key = board.post_to("jobs", 1)
    with pytest.raises(JobFailed, match=reason) as raised:
        board.run_jobs()
    assert raised.value.key == key


def test_it_returns_when_only_the_test_could_make_more_happen(board):
    def job(lease):
        if lease.input == "later":
            raise raftboard.RetryAfter(3600)
        if lease.input == "detach":
            lease.detach()
        lease.add(usd=1)

    board.add_worker("jobs/**", job)
    board.post_all(raftboard.Item(f"jobs/{name}", name) for name in ("later", "detach", "mine", "paused/1"))
    board.post_all(raftboard.Item(f"jobs/costly/{n}", n) for n in range(3))
    board.post("jobs/anns", 1, assignee="ann")
    board.post("unserved/1", 1)
    board.pause_queue("jobs/paused/*")
    board.limit_queue("jobs/costly/*", budget="usd=2")
    with board.claim("jobs/mine") as mine:
        board.run_jobs()
        assert board.counts("jobs/**") == {"ready": 3, "delayed": 1, "blocked": 0, "held": 2, "parked": 0, "done": 2}
        mine.complete(1)


def test_it_runs_what_triggers_post_and_a_job_may_block_on_another_worker(board):
    trigger = board.add_trigger("review", on="findings/*", post="claims/review-")
    board.add_worker(trigger.items, lambda lease: lease.board.post_and_wait("pages", lease.input["value"]))
    board.add_worker("pages", count_words)
    board.add_worker("research", lambda lease: lease.board.append("findings/a", "two words").version)
    assert board.post_and_wait("research", 1) == 1
    assert [item.result for item in board.results(trigger.items)] == [2]


def test_an_item_that_no_worker_takes_ends_the_call_with_its_reason(board, monkeypatch):
    def rest(lease):
        raise raftboard.PauseWorker(3600)

    monkeypatch.setattr(_test_jobs, "IDLE_LIMIT", 0.3)
    board.add_worker("jobs", rest)
    with pytest.raises(TimeoutError, match=r"jobs/\w+ is ready"):
        board.post_and_wait("jobs", 1)


@dataclass
class Ask:
    topic: str


def test_a_worker_gets_its_options_for_input_and_scope(board):
    def job(lease):
        lease.board.append(f"findings/{lease.input.topic}/note", "found")
        return lease.input.topic

    board.append("findings/other/note", "secret")
    board.add_worker("jobs/*/**", job, input=Ask, scope="findings/{group}/**")
    assert board.post_and_wait("jobs/acme", {"topic": "acme"}) == "acme"
    with pytest.raises(JobFailed, match="does not fit Ask"):
        board.post_and_wait("jobs/acme", {"subject": "acme"})
    with pytest.raises(raftboard.Forbidden):
        board.post_and_wait("jobs/acme", {"topic": "other"})


def test_a_group_that_has_spent_its_budget_ends_the_run_and_a_run_has_its_whole_cost(board, binary):
    def job(lease):
        lease.add(usd=0.05)
        if lease.input:
            lease.wait_for("part", lease.board.post_to("jobs/acme", 0, child=True))

    board.add_worker("jobs/*/**", job)
    key = board.post_to("jobs/acme", 1)
    subprocess.run([binary, "queue", "limit", "jobs/*/**", "--each", "--budget", "usd=0.15"], check=True)
    board.run_jobs()
    [item] = board.results(key)
    assert (item.sums, item.run_sums, item.run_partial) == ({"usd": 0.1}, {"usd": 0.15}, "")
    board.post_to("jobs/acme", 0)
    assert board.post_and_wait("jobs/other", 0) is None
    assert board.counts("jobs/acme/*")["ready"] == 1


async def nap(lease):
    await lease.sleep("nap", 3600)
    question = await lease.board.post_to("approvals", "go on?", ask="ann")
    return 1 / (await lease.wait_for("approval", question))[question]


def test_the_fixture_for_asyncio(async_board):
    async def test():
        async_board.add_worker("naps", nap)
        good, _ = await async_board.post_to("naps", 1), await async_board.post_to("naps", 2)
        await async_board.run_jobs()
        await async_board.wake("naps")
        first, second = sorted(await async_board.run_jobs(), key=lambda question: question.parent != good)
        await async_board.answer(first, 4)
        assert await async_board.result(good) == 0.25
        await async_board.answer(second, 0)
        with pytest.raises(ZeroDivisionError):
            await async_board.run_jobs()

    asyncio.run(test())


def test_a_cancelled_run_leaves_no_task_behind():
    async def test():
        has_begun = asyncio.Event()

        async def endless(lease):
            has_begun.set()
            await asyncio.Future()

        async with private_board_async() as board:
            board.add_worker("jobs", endless)
            await board.post_to("jobs", 1)
            running = asyncio.create_task(board.run_jobs())
            await has_begun.wait()
            running.cancel()
            await asyncio.wait([running])
            assert asyncio.all_tasks() == {asyncio.current_task()}

    asyncio.run(test())


def test_mistakes_name_their_fix(board):
    with pytest.raises(ValueError, match="add_worker"):
        board.run_jobs()
    with pytest.raises(TypeError, match="leave out until_empty"):
        board.add_worker("jobs", count_words, until_empty=True)
    board.add_worker("naps", nap)
    with pytest.raises(raftboard.StopWork, match="needs a plain function"):
        board.post_and_wait("naps", 1)


def test_the_developers_variables_rest_while_the_code_under_test_reaches_the_private_board(monkeypatch, tmp_path):
    own = {"PROFILE": "production", "TOKEN_FILE": "missing", "BOARD": "live", "DATA_DIR": str(tmp_path / "data")}
    for name, value in (own | {"LEASE": "h-1", "KEY": "claims/mine", "AS": "dev"}).items():
        monkeypatch.setenv(f"RAFTBOARD_{name}", value)
    before = dict(os.environ)
    with private_board() as outer:
        with private_board(any_key=False) as inner, pytest.raises(raftboard.Error, match="namespace"):
            inner.set("mine/a", 1)
        with raftboard.connect() as service:
            key = service.post_to("jobs", 1)
        assert outer.get(key).author == "test"
    assert dict(os.environ) == before
    assert not (tmp_path / "data").exists()


def test_a_missing_or_unfit_program_gives_the_next_step(monkeypatch, tmp_path):
    monkeypatch.setenv("RAFTBOARD_BIN", sys.executable)
    with pytest.raises(RuntimeError, match=r"(?s)0\.7\.0 or later.*can't open file"), private_board():
        pass
    monkeypatch.delenv("RAFTBOARD_BIN")
    monkeypatch.setenv("PATH", str(tmp_path))
    with pytest.raises(FileNotFoundError, match="set RAFTBOARD_BIN"), private_board():
        pass


@needs_shell
def test_it_needs_no_pytest_and_the_node_ends_with_a_killed_test(python_environment, tmp_path):
    script = "import raftboard.testing as t\nwith t.private_board() as board: print(board.url, flush=True); input()"
    environment = python_environment | {"TMPDIR": str(tmp_path)}
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
    with subprocess.Popen([sys.executable, "-S", "-c", script], env=environment, **pipes) as test:
        assert test.stdout.readline().startswith("http://127.0.0.1:")
        assert any(tmp_path.iterdir())
        test.kill()
    eventually(lambda: not any(tmp_path.iterdir()))  # The node deletes its data last of all.


def service_blocks(language):
    return re.findall(f"```{language}\n(.*?)```", (ROOT / "docs/service.md").read_text("utf-8"), re.DOTALL)


def test_the_example_of_the_manual_passes(python_environment, tmp_path):
    for name, code in zip(["reports.py", "test_reports.py"], service_blocks("python"), strict=True):
        (tmp_path / name).write_text(code)
    command = [sys.executable, "-m", "pytest", "--disable-plugin-autoload"]
    assert "1 passed" in subprocess.check_output(command, cwd=tmp_path, env=python_environment, text=True)


@needs_shell
def test_the_service_of_the_manual_gets_its_approval(binary, python_environment, tmp_path):
    (tmp_path / "reports.py").write_text(service_blocks("python")[0])
    (tmp_path / "raftboard").symlink_to(Path(shutil.which(binary)).resolve())
    (tmp_path / "python3").symlink_to(sys.executable)
    [order] = service_blocks("bash")
    command = ["sh", "-ec", service_blocks("sh")[0] + order + "wait"]
    with private_board(any_key=False):
        paths = {"PATH": f"{tmp_path}:{os.environ['PATH']}", "PYTHONPATH": python_environment["PYTHONPATH"]}
        options = {"cwd": tmp_path, "env": os.environ | paths, "stdout": subprocess.PIPE, "text": True}
        with subprocess.Popen(command, start_new_session=True, **options) as shell:
            try:
                out, _ = shell.communicate(timeout=90)
            except subprocess.TimeoutExpired:
                os.killpg(shell.pid, signal.SIGKILL)  # The page's loop and its worker would run for ever.
                raise
    assert re.search(r'^All about tides.*\{"text":"All about tides","approved":true\} +0\.02$', out, re.M | re.S), out
