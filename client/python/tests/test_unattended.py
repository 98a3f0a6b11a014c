"""What a job that nobody watches leaves behind: its pauses, its prints and its counts."""

import asyncio
import json
import logging
import sys
import threading
import time
from email.utils import formatdate
from pathlib import Path

import pytest
import test_attempts
from cluster import Cluster
from systems import needs_shell
from test_attempts import eventually, post

import raftboard
from raftboard import PauseWorker, RetryAfter, WorkSummary, _attempt_log

work = test_attempts.work
BARS = json.loads((Path(__file__).parents[3] / "client/worker/joblog/testdata/redraw.json").read_text("utf-8"))


def pauses_once(lease):
    lease.progress(tokens=lease.input + 1)
    if lease.generation == 1:
        raise PauseWorker("0.05\r", "over quota") from OSError("429")


def test_a_pause_uses_no_attempt_and_keeps_its_reason_and_counts(board, work):
    post(board)
    assert work(pauses_once) == WorkSummary(done=1, postponed=1)
    reason = board.logs("claims/0").attempts[1].reason
    assert "over quota; OSError: 429" in reason
    assert "the worker rests" in reason
    assert [result.sums for result in board.results("claims/*")] == [{"tokens": 2}]


def test_a_delay_may_be_a_providers_header(board):
    later = formatdate(time.time() + 3600, usegmt=True) + "\r"
    assert 3000 < RetryAfter(later).seconds <= 3600
    assert [RetryAfter(text).seconds for text in ("30", "0", "Sun Nov  6 08:49:37 1994")] == [30, 0, 0]
    post(board, 2)
    with board.claim("claims/0") as first, board.claim("claims/1") as second:
        with pytest.raises(ValueError, match="HTTP date"):
            first.release(retry_after="soon")
        first.release(pause_worker=later, reason="busy")
        second.fail("busy", retry_after=later)
    assert board.counts("claims/*")["delayed"] == 2


@pytest.mark.parametrize("bar", BARS)
def test_redraws_push_nothing_out(board, bar):
    def job(_):
        print("loading")
        for n in range(600):
            print(BARS[bar]["frame"].replace("#", f"{n}"), end=BARS[bar]["between"] if n == 300 else "")

    post(board)
    board.work("claims/*", job, until_empty=True, capture_output=True)
    log = board.logs("claims/0")
    assert all(text in log.text for text in ("loading", "warning", "step 599"))
    assert log.attempts[0].json["printed_bytes"] < 500


def test_prints_are_logged_once_and_masked_across_writes(board, work, monkeypatch, capsys):
    def job(lease):
        monkeypatch.setattr(logging.root, "handlers", [logging.StreamHandler()])
        lease.logger.info("once")
        print("key sk-01", end="", file=sys.stderr)
        eventually(lambda: "key" in board.logs(lease.key).text)
        print("23456789", end="")

    monkeypatch.setenv("MY_API_KEY", "sk-0123456789")
    post(board)
    work(job, capture_output=True)
    assert board.logs("claims/0").text == "once\nkey ***\n"
    assert capsys.readouterr().out == "23456789"


@pytest.mark.parametrize("blocking", [True, False])
def test_each_job_gets_its_own_prints(board, options, blocking):
    def job(lease):
        together.wait(60)
        print(lease.key)
        together.wait(60)

    together, arguments = threading.Barrier(3), {"concurrency": 3, "until_empty": True, "capture_output": True}
    post(board, 3)
    if blocking:
        board.work("claims/*", job, **arguments)
    else:
        asyncio.run(
            raftboard.connect_async(**options).work(
                "claims/*", lambda lease: asyncio.to_thread(job, lease), **arguments
            )
        )
    assert [board.logs(f"claims/{n}").text for n in range(3)] == [f"claims/{n}\n" for n in range(3)]


def test_a_worker_delivers_the_counts_of_a_cancelled_attempt_before_it_returns(board, relay, monkeypatch):
    def job(lease):
        board.cancel(lease.key)
        lease.wait_lost(60)
        lease.progress(tokens=7)

    monkeypatch.setattr(_attempt_log, "GIVE_UP_AFTER", 0)
    body = b'{"code":"rate_limited","status":429}'
    head = b"HTTP/1.1 429 Busy\r\nContent-Type: application/problem+json\r\nContent-Length: %d\r\n\r\n" % len(body)
    relay.own_answers, relay.own_answers_for = [head + body] * 3, b"/claims/report"
    post(board)
    relay.board.work("claims/*", job, until_empty=True)
    assert board.sums("claims/*") == {"tokens": 7}


@needs_shell
def test_a_hook_sees_the_reason_and_its_rejection_costs_no_attempt(binary, tmp_path):
    (hooks := tmp_path / "hooks").mkdir()
    (hook := hooks / "before-write").write_text(
        """#!/bin/sh\nwhile read -r l; do case $l in *quota*) echo '{"reject":"no"}';; *) echo '{}';; esac; done"""
    )
    hook.chmod(0o755)
    flags = (f"--hooks={hooks}",)
    with Cluster(binary, tmp_path, size=1, secure=False, flags=flags) as node, node.operator() as board:
        post(board)
        summary = board.work_batch("claims/*", lambda leases: map(pauses_once, leases), size=2, until_empty=True)
        assert summary == WorkSummary(done=1, postponed=1)
        assert "quota" not in board.logs("claims/0").attempts[1].reason


def test_the_command_line_delivers_the_counts_of_a_python_job_that_dies(binary, tmp_path, monkeypatch):
    script = "import os, raftboard\nwith raftboard.connect().adopt() as job: job.progress(usd=1e-7); os._exit(0)"
    monkeypatch.setenv("PYTHONPATH", str(Path(raftboard.__file__).parents[1]))
    with Cluster(binary, tmp_path, size=1, secure=False) as node, node.operator() as board:
        post(board)
        node.run("work", "claims/*", f"--endpoints={node.grpc[0]}", "--until-empty", "--", sys.executable, "-c", script)
        assert board.sums("claims/*") == {"usd": 1e-7}


def test_a_missing_header_is_a_short_delay():
    assert PauseWorker(None).args == RetryAfter("").args == (5,)
