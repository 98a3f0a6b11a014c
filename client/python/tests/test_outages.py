"""Trouble outside an item does not park it."""

import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

import pytest
from test_attempts import eventually, post

from raftboard import Item, LeaseLost, RetryAfter, Stuck, WorkSummary
from raftboard._engine import log, now

TOO_MANY_REQUESTS = b"HTTP/1.1 429 X\r\nContent-Length: 0\r\n\r\n"


@pytest.fixture(params=["single", "batch"])
def work(request, board):
    def run(job, client=board, **arguments):
        arguments = {"until_empty": True, "max_attempts": 3, "retry_after": 0} | arguments
        if request.param == "single":
            return client.work("claims/*", job, **arguments)
        return client.work_batch("claims/*", lambda leases: [job(lease) for lease in leases], size=2, **arguments)

    return run


def processes(board):
    return [row for worker in board.request("GET", "workers")["workers"] for row in worker.get("processes", [])]


def test_by_default_a_worker_that_was_healthy_parks_nothing_in_an_outage(board, work, monkeypatch):
    def end_the_outage_once_it_is_noticed(record):
        if "check this machine and the services" in record.getMessage():
            over.set()
        return True

    def job(lease):
        if lease.input == 1:
            lease.wait_lost(5)  # The board waits for as long as the worker has been succeeding.
        if lease.input > 1 and not over.is_set():
            raise OSError("503")

    over, stop = threading.Event(), threading.Event()
    monkeypatch.setattr(log, "filters", [end_the_outage_once_it_is_noticed])
    board.post_all(Item(f"claims/{n:02}", n) for n in range(20))
    with ThreadPoolExecutor() as pool:
        worker = pool.submit(work, job, until_empty=False, stop=stop)
        try:
            eventually(lambda: (counts := board.counts("claims/*"))["done"] + counts["parked"] == 20)
        finally:
            stop.set()
    assert worker.result().done == 20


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


def outlast_the_lease(lease):
    """Let the lease run out only by the client's clock, as in an outage of the cluster."""
    lease._held.expires = now()
    assert lease._held.loss()


def test_outages_give_an_attempt_back_only_three_times(board, work):
    def job(lease):
        attempts.append(lease.attempt)
        if len(attempts) > 6:
            stop.set()
        outlast_the_lease(lease)
        lease.check()

    attempts, stop = [], threading.Event()
    post(board)
    with pytest.raises(Stuck) as stuck:
        work(job, max_attempts=2, stop=stop)
    assert (attempts, stuck.value.summary) == ([1, 1, 1, 1, 2], WorkSummary(given_back=3, failed=2))


def test_a_job_can_postpone_its_item_after_an_outage(board, work):
    def job(lease):
        stop.set()
        outlast_the_lease(lease)
        raise RetryAfter(3600)

    stop = threading.Event()
    post(board)
    assert (work(job, stop=stop), board.counts("claims/*")["delayed"]) == (WorkSummary(postponed=1), 1)


def test_a_failure_that_reaches_no_node_is_sent_again(board, relay, connect, work, monkeypatch):
    def end_the_outage_once_it_is_noticed(record):
        if "the worker continues" in record.getMessage():
            relay.own_answers.clear()
        return True

    def job(lease):
        runs.append(lease.attempt)
        if len(runs) == 1:
            relay.own_answers, relay.own_answers_for = [TOO_MANY_REQUESTS] * 1000, b'"fail":'
        raise OSError("503")

    runs = []
    monkeypatch.setattr(log, "filters", [end_the_outage_once_it_is_noticed])
    post(board)
    with pytest.raises(Stuck):
        work(job, connect(url=relay.url, timeout=1), max_attempts=1)
    assert runs == [1]


def test_a_worker_says_that_it_drains(board, work):
    stop = threading.Event()

    def job(_):
        stop.set()
        return eventually(lambda: any(row.get("draining") for row in processes(board)))

    post(board)
    assert work(job, stop=stop).done == 1


@pytest.mark.parametrize("option", ["ride_out", "back_off_alone"])
def test_a_removed_option_names_its_replacement(work, option):
    with pytest.raises(TypeError, match="retry_for=1800"):
        work(print, **{option: 1})


def break_off(lease):
    if lease.lost:
        return "a part"


def catch_check(lease):
    with suppress(LeaseLost):
        lease.check()


def skip_failed_step(lease):
    with suppress(LeaseLost):
        lease.step("next", lambda: 1)


@pytest.mark.parametrize("place", ["job", "step"])
@pytest.mark.parametrize("look", [break_off, catch_check, skip_failed_step, None])
def test_what_a_job_returns_after_it_has_seen_an_outage_is_no_result(board, work, look, place):
    def compute(lease):
        if lease.generation > 1:
            return "again"
        assert not lease.lost
        outlast_the_lease(lease)
        if look:
            look(lease)
        return "first"

    post(board)
    work(compute if place == "job" else lambda lease: lease.step("parts", compute, lease), max_attempts=1)
    assert [row.result for row in board.results("claims/*")] == ["again" if look else "first"]


def test_a_batch_that_has_seen_one_item_lost_stores_no_result(board):
    def job(leases):
        if leases[0].generation > 1:
            return ["again"] * len(leases)
        for lease in leases:
            outlast_the_lease(lease)
        return [break_off(leases[0])] * len(leases)

    board.post_all([Item("claims/a", 1), Item("claims/b", 2)])
    board.work_batch("claims/*", job, size=2, until_empty=True, max_attempts=1)
    assert [row.result for row in board.results("claims/*")] == ["again", "again"]
