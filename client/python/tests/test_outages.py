"""Trouble outside an item does not park it."""

import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from test_attempts import eventually, post

from raftboard import Stuck


@pytest.fixture(params=["single", "batch"])
def work(request, board):
    def run(job, **arguments):
        arguments = {"until_empty": True, "max_attempts": 3, "retry_after": 0} | arguments
        if request.param == "single":
            return board.work("claims/*", job, **arguments)
        return board.work_batch("claims/*", lambda leases: [job(lease) for lease in leases], size=2, **arguments)

    return run


def processes(board):
    return [row for worker in board.request("GET", "workers")["workers"] for row in worker.get("processes", [])]


def test_a_worker_rides_out_an_outage(board, work):
    over = threading.Event()

    def job(_):
        if not over.is_set():
            raise OSError("503")

    post(board, 30)
    with ThreadPoolExecutor() as pool:
        worker = pool.submit(work, job, concurrency=4, ride_out=1800)
        eventually(lambda: worker.done() or any(row.get("rides_out_ms", 0) > 1_700_000 for row in processes(board)))
        over.set()
    assert worker.result().done == 30


def test_a_dead_slot_is_named_and_parks_nothing(board, work):
    named = threading.Event()

    def job(lease):
        if lease.slot == 2:
            raise OSError("no CUDA device")
        named.wait(60)

    post(board, 40)
    with ThreadPoolExecutor() as pool:
        worker = pool.submit(work, job, concurrency=4)
        eventually(lambda: any(row.get("failing_slots") == [2] for row in processes(board)))
        named.set()
    assert worker.result().done == 40


def test_a_job_that_never_works_parks_all_items(board, work):
    post(board, 30)
    with pytest.raises(Stuck, match="30 parked"):
        work(lambda _: 1 / 0, concurrency=4)


def test_a_worker_says_that_it_drains(board, work):
    stop = threading.Event()

    def job(_):
        stop.set()
        return eventually(lambda: any(row.get("draining") for row in processes(board)))

    post(board)
    assert work(job, stop=stop).done == 1


@pytest.mark.parametrize("seconds", [-1, float("nan"), 90_000])
def test_a_wrong_ride_out_is_refused(work, seconds):
    with pytest.raises(ValueError, match="ride_out must be"):
        work(print, ride_out=seconds)
