"""Leases and jobs whose item is cancelled, overdue or postponed."""

import asyncio
import json
import signal
import sqlite3
import threading
from contextlib import ExitStack, closing

import pytest
from systems import send_signal

import raftboard
from raftboard import Item, LeaseLost, RetryAfter, WorkSummary


def record(board, key="claims/a"):
    return board.get(key).json["lease"]


def test_one_read_tells_any_number_of_long_leases_of_a_cancel(board, relay):
    keys = [f"claims/{n}" for n in range(5)]
    board.post_all(Item(key, 1) for key in keys)
    with pytest.raises(LeaseLost, match="claims/0 was cancelled") as lost, ExitStack() as stack:
        leases = stack.enter_context(relay.board.claim_all(keys, ttl=3600))
        board.cancel(keys[:4])
        assert all(lease.wait_lost(60) for lease in leases[:4])
        assert [lease.cancelled for lease in leases] == [True] * 4 + [False]
        asked = list(relay.requests.queue)[1:]
        assert asked and all(b"/claims/ended" in request for request in asked)
        assert len(json.loads(asked[0].partition(b"\r\n\r\n")[2])["leases"]) == 5
    assert lost.value.cause == "cancelled"


def test_a_lease_is_lost_at_its_time_limit_although_no_node_says_so(board, relay):
    board.post("claims/a", 1)
    with pytest.raises(LeaseLost, match="time limit"), relay.board.claim("claims/a", ttl=600, time_limit=0.2) as lease:
        relay.cut_off = True
        assert 0 < lease.time_left <= 0.2
        assert lease.wait_lost(60) and lease.overdue and not lease.cancelled


def test_an_async_job_is_cancelled_with_its_item_or_at_its_time_limit(board, options):
    board.post_all([Item("claims/a", 1), Item("claims/b", 2), Item("claims/c/late", 3)])
    client, stopped = raftboard.connect_async(**options), []

    async def job(lease):
        if lease.key == "claims/b":
            return "done"
        try:
            if lease.key == "claims/a":
                await client.cancel(lease.key)
            await asyncio.Event().wait()
        except asyncio.CancelledError:
            stopped.append(lease.key)
            return "no result"

    async def main():
        return await asyncio.gather(
            client.work("claims/*", job, ttl=3600, until_empty=True),
            client.work("claims/c/*", job, ttl=3600, until_empty=True, time_limit=0.2, max_attempts=1),
            return_exceptions=True,
        )

    summary, stuck = asyncio.run(main())
    assert (summary, stuck.summary) == (WorkSummary(done=1, cancelled=1), WorkSummary(failed=1))
    assert sorted(stopped) == ["claims/a", "claims/c/late"]
    assert record(board, "claims/c/late")["ended_by"] == "time_limit"


HUNG_WORKERS = """
import socket
from concurrent.futures import ThreadPoolExecutor
ours, theirs = socket.socketpair()

def job(lease):
    if lease.input == "cancel":
        board.cancel(lease.key)
    return ours.recv(1) if lease.input else "done"

def work(pattern, **options):
    try:
        return board.work(pattern, job, ttl=3600, until_empty=True, max_attempts=1, **options)
    except raftboard.Stuck as stuck:
        return stuck.summary

with ThreadPoolExecutor() as pool:
    cancelled = pool.submit(work, "claims/cancel/*", concurrency=2)
    print(work("claims/late/*", time_limit=0.2).failed, cancelled.result().cancelled, cancelled.result().done)
"""


def test_jobs_that_hang_in_a_read_hold_up_neither_the_worker_nor_the_process(board, start_script):
    inputs = {"cancel/a": "cancel", "cancel/b": "cancel", "cancel/c": "", "late/a": "hang"}
    board.post_all(Item(f"claims/{key}", value) for key, value in inputs.items())
    output, warnings = start_script(HUNG_WORKERS).communicate(timeout=120)
    assert output == "1 2 1\n", warnings
    assert warnings.count("leaves its thread behind") == 3
    assert "time limit" in record(board, "claims/late/a")["reason"]


INTERRUPTED_WORKER = """
import signal, threading, time
signal.signal(signal.SIGINT, signal.default_int_handler)
stopped = threading.Event()

def job(lease):
    try:
        print("began", flush=True)
        while True:
            time.sleep(0.01)
    except KeyboardInterrupt:
        stopped.set()

try:
    board.work("claims/*", job, time_limit=600)
except KeyboardInterrupt:
    print(stopped.wait(20))
"""


def test_a_second_ctrl_c_reaches_the_job_whose_item_it_gives_back(board, start_script):
    board.post("claims/a", 1)
    worker = start_script(INTERRUPTED_WORKER)
    assert worker.stdout.readline() == "began\n"
    send_signal(worker, signal.SIGINT)
    assert "got SIGINT" in worker.stderr.readline()
    send_signal(worker, signal.SIGINT)
    assert worker.communicate(timeout=60)[0] == "True\n"
    assert (record(board)["status"], record(board)["attempts"]) == ("ready", 0)


def test_a_job_that_runs_alone_stays_in_the_thread_of_the_caller(board):
    def job(lease):
        if lease.key == "claims/a":
            board.cancel(lease.key)
        return database.execute("select 1").fetchone()

    board.post_all([Item("claims/a", 1), Item("claims/b", 2)])
    with closing(sqlite3.connect(":memory:")) as database:
        assert board.work("claims/*", job, until_empty=True, max_attempts=1) == WorkSummary(done=1, cancelled=1)


def test_the_threads_of_jobs_are_reused_and_end_with_the_worker(board):
    board.post_all(Item(f"claims/{n}", n) for n in range(5))
    threads = set()
    board.work("claims/*", lambda lease: threads.add(threading.current_thread()), until_empty=True, time_limit=600)
    [thread] = threads
    thread.join(60)
    assert not thread.is_alive()


@pytest.mark.parametrize("error", [RetryAfter(-5), ExceptionGroup("calls", [RetryAfter(0), RetryAfter(0.01)])])
def test_a_postponed_job_uses_no_attempt(board, error):
    def job(lease):
        if lease.generation < 3:
            with board.claim("claims/locks/provider"):
                raise error
        return lease.attempt

    board.post("claims/a", 1)
    assert board.work("claims/*", job, until_empty=True, max_attempts=1) == WorkSummary(done=1, postponed=2)
    assert [item.result for item in board.results("claims/*")] == [1]


def test_a_block_postpones_its_item_but_frees_a_lock(board):
    board.post_all([Item("claims/a", 1), Item("claims/b", 2)])
    with pytest.raises(RetryAfter), board.claim("claims/a"), board.claim("claims/lock"):
        raise RetryAfter(1e9)
    with board.claim("claims/b") as lease, board.claim("claims/lock") as lock:
        assert lock and lease.release(retry_after=600)
    for key in "claims/a", "claims/b":
        assert (record(board, key)["status"], record(board, key)["attempts"]) == ("delayed", 0)
