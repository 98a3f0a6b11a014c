"""A result that the board refuses for its size stays on this machine, and its job is not paid for again."""

import os
import tempfile
import threading

import pytest

import raftboard


@pytest.fixture(autouse=True)
def own_temp(monkeypatch, tmp_path):
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))


@pytest.mark.parametrize("how", ["returns", "completes", "batch", "batch completes"])
@pytest.mark.parametrize(
    ("tight", "roomy"),
    [("max_value_bytes=1024", "max_value_bytes=1MiB"), ("max_board_bytes=65536", "max_board_bytes=10MiB")],
)
def test_a_refused_result_is_stored_later_without_its_job(board, configure, tmp_path, how, tight, roomy):
    def job(lease):
        runs.append(lease.key)
        return lease.complete(result) if "completes" in how else result

    def work():
        if "batch" in how:
            return board.work_batch("claims/*", lambda leases: [job(*leases)], size=2, until_empty=True)
        return board.work("claims/*", job, until_empty=True, retry_after=0)

    runs, result = [], "x" * 100_000
    board.post("claims/a", 1)
    configure(tight)
    with pytest.raises(raftboard.Error) as refused:
        work()
    configure(roomy)
    for place in tmp_path.glob("raftboard-kept-*/*"):
        os.utime(place, (0, 0))
    if isinstance(refused.value, raftboard.Stuck):
        board.retry("claims/a")
    work()
    (row,) = board.results("claims/*")
    assert (row.result == result, runs) == (True, ["claims/a"])
    assert not list(tmp_path.glob("raftboard-kept-*/*"))


@pytest.mark.parametrize("how", ["alone", "batch"])
def test_a_worker_that_stops_in_an_outage_keeps_its_result(board, connect, relay, how):
    def job(_):
        relay.cut_off = True
        stop.set()
        return "paid"

    stop, worker = threading.Event(), connect(url=relay.url, timeout=1)
    board.post("claims/a", 1)
    if how == "batch":
        worker.work_batch("claims/*", lambda leases: [job(*leases)], size=2, stop=stop, ttl=2)
    else:
        worker.work("claims/*", job, stop=stop, ttl=2)
    board.work("claims/*", lambda _: "paid again", until_empty=True)
    assert [row.result for row in board.results("claims/*")] == ["paid"]


def test_the_reason_says_that_the_limit_may_be_that_of_a_namespace(board, configure):
    configure("claims/**:max_value_bytes=1024")
    board.post("claims/a", 1)
    with pytest.raises(raftboard.Stuck):
        board.work("claims/*", lambda _: "x" * 2000, until_empty=True)
    assert "namespace" in board.request("GET", "keys/claims/a")["lease"]["reason"]


def test_a_corrected_job_runs_if_the_kept_result_is_still_too_large(board, configure, tmp_path):
    configure("max_value_bytes=1024")
    board.post("claims/a", 1)
    with pytest.raises(raftboard.Stuck):
        board.work("claims/*", lambda _: "x" * 2000, until_empty=True)
    board.retry("claims/a")
    board.work("claims/*", lambda _: "short", until_empty=True)
    assert [row.result for row in board.results("claims/*")] == ["short"]
    assert not list(tmp_path.glob("raftboard-kept-*/*"))


@pytest.mark.parametrize(
    ("tight", "then", "retry", "length"),
    [
        ("max_value_bytes=1024", "max_value_bytes=1MiB", {}, 100_000),
        ("max_board_bytes=65536", "max_board_bytes=10MiB", None, 100_000),
        ("max_value_bytes=1024", "max_value_bytes=2048", {}, 1),
        ("max_value_bytes=1024", "max_value_bytes=1MiB", {"forget_steps": True}, 1),
    ],
)
def test_a_refused_step_runs_again_only_if_its_value_is_of_no_use(
    board, configure, tmp_path, tight, then, retry, length
):
    def work():
        board.work("claims/*", lambda lease: len(lease.step("ask", lambda: next(answers))), until_empty=True)

    answers = iter(["x" * 100_000, "y"])
    board.post("claims/a", 1)
    configure(tight)
    with pytest.raises((raftboard.Stuck, raftboard.StopWork)):
        work()
    configure(then)
    if retry is not None:
        board.retry("claims/a", **retry)
    work()
    assert [row.result for row in board.results("claims/*")] == [length]
    assert not list(tmp_path.glob("raftboard-kept-*/*"))
