"""The defaults and endings of workers, and the deadline for draining."""

import asyncio
import os
import signal
import subprocess
import threading
from pathlib import Path

import pytest
from systems import needs_program, needs_sigterm, send_signal, status_after
from test_attempts import eventually
from test_outages import processes

import raftboard
from raftboard import Item, Stuck, WorkSummary


@pytest.fixture(params=["work", "work_batch"])
def work(request, board):
    def work_batch(pattern, job, **options):
        return board.work_batch(pattern, lambda leases: list(map(job, leases)), size=2, **options)

    return board.work if request.param == "work" else work_batch


def only_item(board):
    (row,) = board.results("claims/*", unfinished=True)
    return row


@pytest.mark.parametrize(("of_namespace", "attempts"), [(0, 3), (2, 2), (4, 4)])
def test_an_item_is_parked_after_three_attempts_or_those_of_its_namespace(board, work, of_namespace, attempts):
    def job(lease):
        raise raftboard.StopWork if lease.attempt > attempts else RuntimeError

    settings = board.request("GET", "settings")
    limits = {"claims/*": of_namespace, "claims/*/**": 9}
    for namespace in settings["namespaces"]:
        namespace["max_attempts"] = limits.get(namespace["pattern"], 0)
    board.request("PUT", "settings", settings)
    board.post("claims/a", 1)
    with pytest.raises(Stuck):
        work("claims/*", job, until_empty=True, retry_after=0)
    assert only_item(board).attempts == attempts


def test_a_result_that_is_not_json_parks_its_item_after_one_run(board, work):
    values = [object(), float("nan"), "\ud800"]
    board.post_all(Item(f"claims/{n}", n) for n in range(3))
    with pytest.raises(Stuck):
        work("claims/*", lambda lease: values[lease.input], until_empty=True, max_attempts=2)
    board.post("claims/itself", 0)
    with pytest.raises(Stuck):
        work("claims/*", lambda lease: lease.complete(object()), until_empty=True, max_attempts=2)
    rows = board.results("claims/*", unfinished=True)
    assert [(row.attempts, "JSON" in row.reason) for row in rows] == [(1, True)] * 4


@pytest.mark.parametrize("slots", [1, 2])
def test_a_job_sees_the_findings_of_the_one_before_with_any_number_of_slots(board, slots):
    def job(lease):
        board.append("findings/db", f"found by the {lease.input}")
        return board.view("findings/*")

    board.post_all([Item("claims/a", "first"), Item("claims/b", "second", needs=["claims/a"])])
    board.work("claims/*", job, concurrency=slots, until_empty=True)
    assert "found by the first" in board.get("claims/b").value


def test_results_warn_of_a_repeated_step(board, caplog):
    board.post("claims/a", 1)
    with board.claim("claims/a") as lease:
        board.request("POST", f"claims/{lease.handle}/steps", {"repeated": "ask"})
        lease.complete(1)
    row = only_item(board)
    assert row.repeated_step == "ask"
    assert caplog.messages == [f"claims/a: {row.result_warnings[0]}"]


# The job ends once the key `draft` is written.
JOBS = """
import asyncio, signal, threading
signal.signal(signal.SIGINT, signal.default_int_handler)
board, async_board = raftboard.connect(**options), raftboard.connect_async(**options)

def job(lease):
    print("started", flush=True)
    return next(board.watch("draft", after_rev=0)).value

async def async_job(lease):
    print("started", flush=True)
    return (await anext(async_board.watch("draft", after_rev=0))).value
"""
SIGNALS = [pytest.param(signal.SIGTERM, marks=needs_sigterm), signal.SIGINT]
WORKERS = {
    "blocking": "board.work('claims/*', job)",
    "batch": "board.work_batch('claims/*', lambda leases: [job(leases[0])], size=1, concurrency=2)",
    "async": "asyncio.run(async_board.work('claims/*', async_job))",
}


@pytest.fixture
def start_draining(board, start_script):
    def start(script, number):
        board.post("claims/a", 1)
        program = start_script(JOBS + script)
        assert program.stdout.readline() == "started\n"
        send_signal(program, number)
        assert "once it has finished claims/a" in program.stderr.readline()
        return program

    return start


@pytest.mark.parametrize("number", SIGNALS)
@pytest.mark.parametrize("kind", WORKERS)
def test_a_signal_lets_the_job_finish_and_work_return(board, start_draining, kind, number):
    script = f"print({WORKERS[kind]}.interrupted, signal.getsignal(signal.SIGTERM).name)"
    program = start_draining(script, number)
    board.set("draft", "finished")
    assert (program.communicate(timeout=60)[0], program.returncode) == ("True SIG_DFL\n", 0)
    assert only_item(board).result == "finished"


@pytest.mark.parametrize("number", SIGNALS)
@pytest.mark.parametrize("kind", WORKERS)
def test_a_second_signal_gives_the_item_back_and_ends_the_program(board, start_draining, kind, number):
    program = start_draining(WORKERS[kind], number)
    send_signal(program, number)
    assert program.wait(60) == status_after(number)
    assert (only_item(board).status, only_item(board).attempts) == ("ready", 0)


@needs_program("unshare")
@pytest.mark.parametrize("kind", WORKERS)
def test_a_second_sigterm_ends_the_first_process_of_a_container(board, start_script, kind):
    container = ["unshare", "--map-root-user", "--pid", "--fork", "--kill-child"]
    if subprocess.run([*container, "true"], capture_output=True, check=False).returncode:
        pytest.skip("this user cannot make a namespace for processes")
    board.post("claims/a", 1)
    program = start_script(f"import os\nassert os.getpid() == 1{JOBS}{WORKERS[kind]}", under=container)
    assert program.stdout.readline() == "started\n"
    worker = int(Path(f"/proc/{program.pid}/task/{program.pid}/children").read_text())
    os.kill(worker, signal.SIGTERM)
    assert "once it has finished claims/a" in program.stderr.readline()
    os.kill(worker, signal.SIGTERM)
    assert program.wait(60) == 128 + signal.SIGTERM
    assert (only_item(board).status, only_item(board).attempts) == ("ready", 0)


@pytest.mark.parametrize("number", SIGNALS)
def test_the_programs_own_handler_hears_the_signal_and_a_lingering_process_is_named(start_draining, number):
    script = f"""
raftboard._stopping.LINGER_TIME = 0
signal.signal({number}, lambda *_: print("heard", flush=True))
board.work("claims/*", job, drain_timeout=0)
threading.Event().wait(60)
"""
    program = start_draining(script, number)
    assert program.stdout.readline() == "heard\n"
    assert any("this process still runs" in line for line in program.stderr)


def test_ctrl_c_is_heard_while_the_job_waits_on_a_socket(board, start_draining):
    script = """
import socket
def job(lease):
    ours, provider = socket.socketpair()
    ours.settimeout(60)
    print("started", flush=True)
    ours.recv(1)
board.work("claims/*", job)
"""
    program = start_draining(script, signal.SIGINT)
    # Python can miss a signal that comes while it returns from the first handler to the socket.
    eventually(lambda: any(row.get("draining") for row in processes(board)))
    send_signal(program, signal.SIGINT)
    with board.claim("claims/a", wait=30) as lease:
        assert lease and lease.attempt == 1


@pytest.mark.parametrize("job_notices", [True, False])
def test_after_the_drain_timeout_the_item_is_given_back_without_an_attempt(board, work, caplog, job_notices):
    def job(lease):
        stop.set()
        wait = lease.wait_lost if job_notices else test_ended.wait
        wait(60)
        return "half of the work"

    stop, test_ended = threading.Event(), threading.Event()
    board.post("claims/a", 1)
    summary = work("claims/*", job, stop=stop, drain_timeout=0.01, max_attempts=1)
    test_ended.set()
    assert (summary, only_item(board).status, only_item(board).attempts) == (WorkSummary(given_back=1), "ready", 0)
    assert "drain_timeout" in caplog.text


def test_after_the_drain_timeout_an_async_job_is_cancelled(board, options):
    async def job(lease):
        stop.set()
        await asyncio.Future()

    stop = threading.Event()
    board.post("claims/a", 1)
    summary = asyncio.run(raftboard.connect_async(**options).work("claims/*", job, stop=stop, drain_timeout=0))
    assert (summary, only_item(board).status, only_item(board).attempts) == (WorkSummary(given_back=1), "ready", 0)
