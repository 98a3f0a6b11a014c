"""The ways in which an attempt ends, and which of them count."""

import asyncio
import signal
import subprocess
import sys
import threading

import pytest
from refusals import refused
from systems import OWN_SIGNAL, send_signal

import raftboard
from raftboard import Item, LeaseLost


def record(board, key="claims/a"):
    return board.get(key).json["lease"]


def work(options, function, *, blocking, **arguments):
    async def awaitable(lease):
        return function(lease)

    if blocking:
        return raftboard.connect(**options).work("claims/*", function, until_empty=True, **arguments)
    return asyncio.run(raftboard.connect_async(**options).work("claims/*", awaitable, until_empty=True, **arguments))


@pytest.mark.parametrize("blocking", [True, False])
@pytest.mark.parametrize("error", [SystemExit(2), SystemExit("no such model"), asyncio.CancelledError()])
def test_a_job_that_exits_has_failed_and_the_other_items_run(board, options, error, blocking):
    def job(lease):
        if lease.key == "claims/a":
            raise error

    board.post_all([Item("claims/a", 1), Item("claims/b", 2)])
    with pytest.raises(raftboard.Stuck):
        work(options, job, blocking=blocking, max_attempts=2, retry_after=0)
    assert (record(board)["status"], record(board)["attempts"]) == ("parked", 2)
    assert type(error).__name__ in record(board)["reason"]
    assert record(board, "claims/b")["status"] == "done"


class Panic(BaseException):
    pass


@pytest.mark.parametrize("error", [SystemExit(0), Panic()])
def test_an_exit_that_ends_the_worker_still_counts_as_an_attempt(board, options, error):
    def job(lease):
        raise error

    board.post("claims/a", 1)
    with pytest.raises(type(error)):
        work(options, job, blocking=True)
    assert (record(board)["ended_by"], record(board)["attempts"]) == ("failed", 1)


@pytest.mark.parametrize(("status", "ended_by"), [(2, "failed"), (0, "released")])
def test_an_exit_inside_a_claim_counts_as_an_attempt(board, status, ended_by):
    board.post("claims/a", 1)
    with pytest.raises(SystemExit), board.claim("claims/a"):
        sys.exit(status)
    board.close()
    assert (record(board)["ended_by"], record(board)["attempts"]) == (ended_by, 1)


@pytest.mark.parametrize("handler", [lambda *_: sys.exit(143), lambda number, frame: sys.exit(0)])
def test_an_exit_from_a_signal_handler_stops_the_worker_and_costs_no_attempt(board, handler):
    board.post("claims/a", 1)
    before = signal.signal(OWN_SIGNAL, handler)
    try:
        with pytest.raises(SystemExit):
            board.work("claims/*", lambda _: signal.raise_signal(OWN_SIGNAL), until_empty=True, max_attempts=1)
    finally:
        signal.signal(OWN_SIGNAL, before)
    board.close()
    assert (record(board)["status"], record(board)["attempts"]) == ("ready", 0)


def test_a_worker_with_zero_as_its_limit_keeps_trying(board):
    board.post("claims/a", 1)
    summary = board.work(
        "claims/*", lambda lease: 1 / (lease.attempt > 5), until_empty=True, retry_after=0, max_attempts=0
    )
    assert summary == raftboard.WorkSummary(done=1, failed=5)


@pytest.mark.parametrize(
    "job", [lambda _: "x" * 2000, lambda _: "x" * 5_000_000, lambda lease: lease.complete("x" * 2000)]
)
def test_a_result_above_the_limit_parks_the_item_at_once(board, configure, job):
    configure("max_value_bytes=1024")
    board.post("claims/a", 1)
    with pytest.raises(raftboard.Stuck):
        board.work("claims/*", job, until_empty=True, max_attempts=3)
    assert record(board)["attempts"] == 1
    assert "too_large" in record(board)["reason"]


def test_another_write_that_is_too_large_is_an_ordinary_failure(board, configure):
    configure("max_value_bytes=1024")
    board.post("claims/a", 1)
    with pytest.raises(raftboard.Stuck):
        board.work(
            "claims/*", lambda _: board.set("draft", "x" * 2000), until_empty=True, max_attempts=2, retry_after=0
        )
    assert record(board)["attempts"] == 2


@pytest.mark.parametrize(("verb", "status"), [("complete", "done"), ("fail", "ready"), ("release", "ready")])
def test_a_txn_may_end_the_item_of_its_block(board, verb, status):
    board.post("claims/a", 1)
    with board.claim("claims/a") as lease:
        ops = [{"append": {"key": "facts/a", "value": 1}}, {verb: {"key": lease.key, "generation": lease.generation}}]
        refused(board.txn, ops, guards=[{"exists": "draft"}], lease=lease.handle)
        assert lease.heartbeat()
        assert board.txn(ops, lease=lease.handle)
        assert not lease.wait_lost()
    assert record(board)["status"] == status


def test_a_job_may_complete_its_item_in_a_txn_or_with_a_tool(board):
    def job(lease):
        if lease.input == "txn":
            board.txn([{"complete": {"key": lease.key, "generation": 1, "result": "txn"}}], lease=lease.handle)
        else:
            board.call_tool("bb_finish", {"lease": lease.handle, "action": "complete", "content": "tool"})

    board.post_all([Item("claims/a", "txn"), Item("claims/b", "tool")])
    assert board.work("claims/*", job, until_empty=True, max_attempts=1) == raftboard.WorkSummary(done=2)
    with board.claim("claims/c") as lease:
        job(lease)
    assert [item.result for item in board.results("claims/*")] == ["txn", "tool", "tool"]


def test_a_heartbeat_extends_the_lease_and_reports_its_loss(board):
    board.post("claims/a", 1)
    with pytest.raises(LeaseLost), board.claim("claims/a", ttl=60) as lease:
        assert lease.heartbeat(extend=600)
        assert record(board)["expires_in_ms"] > 300_000
        board.request("POST", "items/release", {"key": "claims/a"})
        with pytest.raises(LeaseLost):
            lease.heartbeat()
        assert lease.lost


HANGING_WORKER = """
import os, signal, time
signal.signal(signal.SIGINT, signal.default_int_handler)

def job(lease):
    os.write(1, b"began\\n")
    while not os.path.exists(lease.input):
        time.sleep(0.1)

board.work("claims/*", job, concurrency=3, ttl=600)
"""


@pytest.mark.parametrize("finished", [0, 3])
def test_ctrl_c_says_what_it_waits_for_and_a_second_one_gives_that_back(board, start_script, tmp_path, finished):
    board.post_all(Item(f"claims/{n}", tmp_path / "finish") for n in range(3))
    worker = start_script(HANGING_WORKER)
    assert [worker.stdout.readline() for _ in range(3)] == ["began\n"] * 3
    send_signal(worker, signal.SIGINT)
    notice = worker.stderr.readline()
    assert notice.count("claims/") == 3 and "a second signal" in notice
    if finished:
        (tmp_path / "finish").touch()
    else:
        send_signal(worker, signal.SIGINT)
    assert ("KeyboardInterrupt" in worker.communicate(timeout=60)[1]) == (not finished)
    assert board.counts("claims/*")["done"] == finished
    assert [row["attempts"] for row in board.claims(state="free")] == [0] * (3 - finished)


def test_an_unexpected_error_of_a_renewal_is_logged_and_tried_again(board, relay, caplog):
    not_a_result = b"HTTP/1.1 200 OK\r\nContent-Length: 100000\r\n\r\n" + b"[" * 100_000  # json raises RecursionError.
    renewed = threading.Event()
    with relay.board.claim("claims/a", ttl=6) as lease:
        relay.own_answers, relay.own_answers_for = [not_a_result], b"/heartbeat"
        relay.on_answer = lambda request: (b"/heartbeat" in request and renewed.set()) or True
        assert renewed.wait(60)
        lease.detach()
    assert "renewing the lease of claims/a failed unexpectedly" in caplog.text


KILLED_WORKER = """
import os
board.work("claims/*", lambda lease: lease.input and os._exit(9), ttl=1, max_attempts=2, until_empty=True)
"""


def test_the_board_parks_an_item_that_kills_its_workers(board, start_script):
    board.post_all([Item("claims/first", False), Item("claims/a", True)])
    runs = [start_script(KILLED_WORKER).communicate(timeout=120)[1] for _ in range(3)]
    assert "Stuck" in runs[-1]
    assert (record(board)["status"], record(board)["attempts"]) == ("parked", 2)


CHILD = """
import raftboard

with raftboard.connect() as board, board.adopt() as lease:
    if lease.key == "claims/a":
        lease.complete(lease.input + 1)
    elif lease.attempt == 1:
        board.set(lease.key, "checkpoint", if_version=1, lease=lease.handle)
        lease.fail("again", retry_after=0)
    else:
        board.append("facts/b", lease.previous[-1].reason, lease=lease.handle)
        print(lease.input + board.get(lease.needs[0].result_ref).value)
"""


def test_a_program_under_the_command_work_connects_and_acts_under_its_lease(board, node, options, python_environment):
    board.post_all([Item("claims/a", 1), Item("claims/b", 10, needs=["claims/a"])])
    flags = [
        f"--endpoints={node.grpc[0]}",
        "-b",
        options["board"],
        "--timeout=60s",
        "--until-empty",
        "--max-attempts=2",
    ]
    command = [node.binary, "work", "claims/*", *flags, "--", sys.executable, "-c", CHILD]
    subprocess.run(command, env=python_environment, check=True, timeout=120)
    assert [item.result for item in board.results("claims/*")] == [2, 12]
    assert board.get("facts/b").value == "again"
    with pytest.raises(ValueError, match="RAFTBOARD_LEASE"), board.adopt():
        pytest.fail("this process has no lease")


@pytest.mark.parametrize("in_txn", [False, True])
def test_the_limit_of_a_worker_does_not_park_an_item_that_its_job_releases(board, in_txn):
    def job(lease):
        if lease.attempt == 5:
            return "done"
        if in_txn:
            return board.txn([{"release": {"key": lease.key, "generation": lease.generation}}], lease=lease.handle)
        return lease.release()

    board.post("claims/a", 1)
    assert board.work("claims/*", job, max_attempts=3, until_empty=True) == raftboard.WorkSummary(done=1, given_back=4)


def test_the_limits_of_a_namespace_and_of_a_claim_count_releases(board, configure):
    configure("max_attempts=3")
    board.post("claims/a", 1)
    board.post("claims/b", 1)
    with board.claim("claims/a", max_attempts=1) as lease:
        lease.release()
    with pytest.raises(raftboard.Stuck, match="2 parked") as stuck:
        board.work("claims/*", lambda lease: lease.release(), max_attempts=1, until_empty=True)
    assert stuck.value.summary.given_back == 3
