"""What the board learns of a job: its log, progress, host and last words, and what it does about a broken worker."""

import asyncio
import os
import signal
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

import pytest
from systems import needs_fork, needs_sigterm

import raftboard
from raftboard import Item, RetryAfter, Stuck, WorkSummary


def post(board, count=1):
    board.post_all(Item(f"claims/{n}", n) for n in range(count))


def eventually(look):
    deadline = time.monotonic() + 60
    while not (found := look()):
        assert time.monotonic() < deadline
        time.sleep(0.05)
    return found


@pytest.fixture(params=["blocking", "blocking batch", "async", "async batch"])
def work(request, options):
    """Work off the queue with each kind of worker."""

    def run(job, client=None, **arguments):
        batch, blocking = "batch" in request.param, "blocking" in request.param
        function = (lambda leases: [job(lease) for lease in leases]) if batch else job

        async def awaitable(leases):
            return function(leases)

        board = (raftboard.connect if blocking else raftboard.connect_async)(**options | (client or {}))
        arguments = {"until_empty": True, "max_attempts": 1, "retry_after": 0} | arguments
        method, size = (board.work_batch, {"size": 4}) if batch else (board.work, {})
        with suppress(Stuck):
            summary = method("claims/*", function if blocking else awaitable, **size, **arguments)
            return summary if blocking else asyncio.run(summary)

    return run


def test_the_board_keeps_the_log_counts_and_cause_of_each_attempt(board, work):
    def job(lease):
        lease.logger.debug("too fine")
        lease.logger.info("attempt %d in slot %d", lease.attempt, lease.slot)
        lease.progress("asking", tokens=3)
        lease.progress(tokens=5)
        if lease.generation == 1:
            raise RetryAfter(0, "busy") from OSError(f"status {400 + 29}")
        if lease.attempt == 1:
            raise AssertionError

    post(board)
    assert work(job, max_attempts=2) == WorkSummary(done=1, failed=1, postponed=1)
    log = board.logs("claims/0")
    assert (log.text, log.sums, board.sums("claims/*")) == ("attempt 2 in slot 0\n", {"tokens": 15}, {"tokens": 15})
    done, failed, postponed = log.attempts
    assert (done.pid, done.slot, done.progress, done.counts) == (os.getpid(), 0, "asking", {"tokens": 5})
    assert failed.reason.startswith("AssertionError: raise AssertionError (test_attempts.py:")
    assert board.logs("claims/0", attempt=1).text.count("Traceback") == 1
    assert postponed.last_line.endswith("busy")
    assert "status 429" in board.request("GET", "logs", key="claims/0", generation=1)["pieces"][0]["text"]
    assert not any(agent.sessions for agent in board.who())


def test_silent_jobs_send_no_report_and_a_log_rides_on_its_completion(board, relay, work):
    post(board, 3)
    work(lambda lease: None, {"url": relay.url})
    assert not any(b"report" in request for request in relay.requests.queue)
    board.post("claims/a", 1)
    work(lambda lease: lease.logger.info("hello"), {"url": relay.url})
    assert any(b'"report":' in request and b'"result"' in request for request in relay.requests.queue)


@pytest.mark.parametrize("send_logs", [True, False])
def test_secrets_stay_on_the_machine(board, connect, monkeypatch, send_logs):
    monkeypatch.setenv("OPENAI_API_KEY", "sk-12345678")
    monkeypatch.setenv("SIGNING_SECRET", "first line\nsecond line")
    monkeypatch.setenv("MY_TOKEN_FILE", "/etc/my/token")
    post(board)
    with pytest.raises(OSError), connect(send_logs=send_logs).claim("claims/0") as lease:
        lease.logger.warning("second line of /etc/my/token")
        lease.progress("with sk-12345678")
        raise OSError("x" * 497 + "sk-12345678")
    log = board.logs("claims/0")
    assert "sk-" not in str(log.json) and log.attempts[0].progress == "with ***"
    assert log.text.startswith("WARNING: *** of /etc/my/token\nTraceback") if send_logs else not log.text


@pytest.mark.parametrize("name", ["DB_PASS", "SSHPASS", "GPG_PASSPHRASE", "MYSQL_PWD"])
def test_the_short_names_of_passwords_count(board, monkeypatch, name):
    monkeypatch.setenv(name, "abcdefgh")
    monkeypatch.setenv("PWD", "/home/ann")
    with board.claim("claims/0") as lease:
        lease.logger.info("abcdefgh in /home/ann")
    assert board.logs("claims/0").text == "*** in /home/ann\n"


def test_a_colored_secret_and_the_password_of_a_url_are_masked(board, monkeypatch):
    monkeypatch.setenv("DB", "postgres://u:pass%2Fword@db/x")
    with board.claim("claims/0") as lease:
        lease.logger.info("u:pass%2Fword@db pa\x1b[31m\x1b[Kss\x1b[m/word")
        lease.fail("bad pass/word")
    log = board.logs("claims/0")
    assert (log.text, log.attempts[0].reason) == ("u:***@db ***\n", "bad ***")


def test_a_count_of_none_is_left_out_and_a_bad_one_is_named(board):
    with board.claim("claims/0") as lease:
        lease.progress("x", pages=2)
        lease.progress("x", tokens=None, pages=None)
        for bad in "12", [1], 1j:
            with pytest.raises(TypeError, match="the count tokens"):
                lease.progress(tokens=bad)
    assert board.logs("claims/0").sums == {"pages": 2}


@pytest.mark.parametrize("logs", ["kept", "not kept", "not sent"])
def test_without_a_log_the_progress_keeps_a_cause_that_no_reason_has(board, work, configure, logs):
    def job(lease):
        lease.progress("half")
        if lease.generation == 1:
            raise RetryAfter(0, "busy") from OSError("429")
        raise ValueError("bad")

    if logs == "not kept":
        configure("keep_logs=0")
    post(board)
    work(job, {"send_logs": logs != "not sent"})
    cause = "" if logs == "kept" else "RetryAfter: try again in 0 s: busy; OSError: 429; "
    assert [attempt.progress for attempt in board.logs("claims/0").attempts] == ["half", cause + "half"]


class Unprintable(Exception):
    def __str__(self):
        raise ValueError


@pytest.mark.parametrize(
    ("error", "reason"),
    [
        (ExceptionGroup("tasks", [KeyError("model")]), "KeyError: 'model'"),
        (subprocess.CalledProcessError(1, "agent", b"hello\nFATAL\n", "deprecated"), "deprecated | FATAL"),
        (Unprintable(), "Unprintable"),
    ],
)
def test_the_reason_says_what_the_text_of_an_exception_hides(board, error, reason):
    post(board)
    with board.claim("claims/0") as lease:
        lease.fail(error)
    assert reason in board.logs("claims/0").attempts[0].reason


@pytest.mark.parametrize("counts", [{"a b": 1}, {"n": -1}, {"n": float("nan")}, {f"n{n}": 1 for n in range(17)}])
def test_bad_counts_are_refused_at_once(board, counts):
    with board.claim("claims/0") as lease, pytest.raises(ValueError, match="count"):
        lease.progress(**counts)


def test_a_log_is_followed_while_it_grows_and_through_a_handover_and_a_retry(board, relay):
    post(board)
    relay.lose_first_answers()
    pieces = board.follow_logs("claims/0")
    with relay.board.claim("claims/0") as lease:
        lease.logger.info("one")
        assert next(pieces).text == "one\n"
        lease.logger.info("two")
        handle = lease.detach()
    with board.adopt(handle) as lease:
        lease.logger.info("three")
    with board.claim("claims/0") as lease:
        lease.logger.info("x" * 99_999)
        lease.complete()
    first, second = pieces
    assert first.text == "two\nthree\n"
    assert (second.generation, second.dropped, len(second.text)) == (2, 100_000 - 32_768, 32_768)


def test_many_long_logs_all_arrive(board):
    post(board, 20)
    with board.claim_batch("claims/*", 20) as leases:
        for lease in leases:
            lease.logger.info("x" * 30_000)
        board.finish_batch(leases, range(20))
    eventually(lambda: {len(board.logs(lease.key).text) for lease in leases} == {30_001})


def test_a_board_without_logs_gets_no_more_output_but_keeps_progress(board, relay, configure):
    configure("keep_logs=0")
    with relay.board.claim("claims/0") as lease:
        for step in "one", "two":
            lease.logger.info(step)
            lease.progress(step)
            eventually(lambda step=step: board.logs("claims/0").attempts[0].progress == step)
    assert board.logs("claims/0").logs_off
    assert not any(b"dHdvCg==" in request for request in relay.requests.queue)


def test_the_log_of_a_batch_outlives_its_done_items(board):
    def job(leases):
        leases[2].logger.info("loaded")
        leases[1].progress(tokens=2)
        return [0, 1, ValueError("too long"), RetryAfter(600, "busy")]

    post(board, 4)
    stop = threading.Event()
    board.work_batch("claims/*", lambda leases: stop.set() or job(leases), size=4, stop=stop)
    log = board.logs("claims/1")
    assert log.text.startswith("loaded\nclaims/2: ValueError: too long\nclaims/3: ") and log.text.endswith("busy\n")
    assert log.sums == board.sums("claims/*") == {"tokens": 2}
    board.request("POST", "purge", {"pattern": "claims/*"})
    assert board.logs("claims/2").text == board.logs("claims/3").text == log.text


@pytest.mark.parametrize("blocking", [True, False])
def test_the_log_shows_where_an_overdue_job_hung(board, options, blocking):
    async def hang_async(lease):
        await asyncio.Event().wait()

    def hang_blocking(lease):
        ended.wait()

    post(board)
    ended, limits = threading.Event(), {"time_limit": 0.2, "max_attempts": 1, "until_empty": True}
    with pytest.raises(Stuck):
        if blocking:
            board.work("claims/*", hang_blocking, **limits)
        else:
            asyncio.run(raftboard.connect_async(**options).work("claims/*", hang_async, **limits))
    ended.set()
    assert "in hang_" in board.logs("claims/0").text.split('File "')[1]


@pytest.mark.parametrize("size", [None, 1])
def test_a_cancel_interrupts_a_job_that_loops(board, size):
    def job(lease):
        if (lease[0] if size else lease).input:
            return [1]
        try:
            board.cancel("claims/0")
            while True:
                with suppress(Exception):
                    time.sleep(0.01)
        except raftboard.Interrupted:
            stopped.set()
            raise

    post(board, 2)
    stopped = threading.Event()
    method, more = (board.work_batch, {"size": size}) if size else (board.work, {})
    assert method("claims/*", job, interrupt=True, until_empty=True, **more) == WorkSummary(done=1, cancelled=1)
    assert stopped.wait(60) and "in job" in board.logs("claims/0").text


HANGING_JOB = """
import asyncio, os, signal, sys, time

def job(lease):
    lease.logger.info("last words")
    os.write(1, b"began\\n")
    while True:
        time.sleep(0.1)

async def blocking_the_loop(lease):
    job(lease)

"""


@pytest.mark.parametrize(
    ("call", "status"),
    [
        ('board.work("claims/*", job)', -signal.SIGTERM),
        ('board.work("claims/*", job, concurrency=4)', -signal.SIGTERM),
        ('board.work_batch("claims/*", lambda leases: job(leases[0]), size=2)', -signal.SIGTERM),
        ('asyncio.run(raftboard.connect_async(**options).work("claims/*", blocking_the_loop))', -signal.SIGTERM),
        ('signal.signal(signal.SIGTERM, lambda *_: sys.exit(7)); board.work("claims/*", job)', 7),
    ],
)
@needs_sigterm
def test_a_second_sigterm_gives_the_items_back(board, start_script, call, status):
    post(board)
    worker = start_script(HANGING_JOB + call + '\nprint("went on", flush=True)')
    assert worker.stdout.readline() == "began\n"
    worker.terminate()
    assert "got SIGTERM" in worker.stderr.readline()
    if status < 0:  # The program's own handler acts on the first.
        worker.terminate()
    assert (worker.communicate(timeout=60)[0], worker.returncode) == ("", status)
    assert [row["attempts"] for row in board.claims(state="free")] == [0]
    assert "last words" in board.request("GET", "logs", key="claims/0", generation=1)["pieces"][0]["text"]


FORKING_JOB = """
import os, signal

def job(lease):
    if not (child := os.fork()):
        signal.raise_signal(signal.SIGTERM)
        os._exit(0)
    return os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])

board.work("claims/*", job, until_empty=True)
print(next(board.results("claims/*")).result, signal.getsignal(signal.SIGTERM).name)
"""


@needs_fork
def test_sigterm_is_as_before_in_a_forked_child_and_after_the_work(board, start_script):
    post(board)
    assert start_script(FORKING_JOB).communicate(timeout=60)[0] == "-15 SIG_DFL\n"


def test_a_broken_worker_parks_nothing_and_resumes_by_itself(board, caplog):
    busy, mended, resumed = threading.Event(), threading.Event(), threading.Event()

    def broken(lease):
        if not mended.is_set():
            raise OSError("no credit")
        resumed.set()

    post(board, 20)
    arguments = {"until_empty": True, "max_attempts": 2, "retry_after": 0}
    with ThreadPoolExecutor() as pool:
        healthy = pool.submit(board.work, "claims/*", lambda _: busy.set() or resumed.wait(60), **arguments)
        assert busy.wait(60)
        other = pool.submit(board.work, "claims/*", broken, concurrency=2, **arguments)
        eventually(lambda: "several items in a row" in caplog.text)
        mended.set()
    assert healthy.result().done + other.result().done == 20 and resumed.is_set()


def test_a_slot_gets_a_new_loop_when_its_own_has_ended_and_a_detached_lease_outlives_the_worker(board):
    def job(lease):
        if lease.input == 0:
            lease.complete()
            board.request("DELETE", f"loops/{lease.json['loop']}")
        else:
            lease.detach()
            stop.set()

    post(board, 2)
    stop = threading.Event()
    assert board.work("claims/*", job, stop=stop) == WorkSummary(done=1, detached=1)
    assert board.counts("claims/*")["held"] == 1


def test_batches_stay_full_under_a_running_limit(board):
    post(board, 160)
    board.limit_queue("claims/*", running=16)
    sizes = []

    def job(leases):
        if not sizes:
            eventually(lambda: board.request("GET", "workers")["workers"][0]["waiting"])
        sizes.append(len(leases))
        return [0] * len(leases)

    board.work_batch("claims/*", job, size=16, concurrency=4, until_empty=True)
    assert sizes == [16] * 10


CHILD = """
import raftboard

with raftboard.connect() as board, board.adopt() as lease:
    lease.logger.info("in slot %d", lease.slot)
    lease.progress("half", tokens=4)
"""


def test_a_program_under_the_command_work_logs_through_that_worker(board, node, options, python_environment):
    post(board)
    flags = f"--endpoints={node.grpc[0]}", f"-b={options['board']}", "--timeout=1m", "--until-empty", "--max-attempts=1"
    command = [node.binary, "work", "claims/*", *flags, "--", sys.executable, "-c", CHILD]
    subprocess.run(command, env=python_environment, check=True, timeout=120)
    log = board.logs("claims/0")
    assert (log.text, log.attempts[0].progress, log.sums) == ("in slot 0\n", "half", {"tokens": 4})
