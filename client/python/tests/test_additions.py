"""The board's sums equal what the provider has charged."""

import sys
from concurrent.futures import ThreadPoolExecutor
from decimal import Decimal

import pytest
from test_attempts import eventually

from raftboard import Stuck, _attempt_log


@pytest.fixture(autouse=True)
def item(board):
    board.post("claims/a", 1)


@pytest.fixture
def no_regular_reports(monkeypatch):
    """The board then has only what it would have after a crash."""
    monkeypatch.setattr(_attempt_log, "REPORT_EVERY", 3600)
    monkeypatch.setattr(_attempt_log, "ADDITIONS_EVERY", 3600)


def test_each_call_counts_once_through_failures_resumes_and_lost_answers(board, relay):
    def call(lease, n):
        lease.add(usd=0.25, tokens=Decimal(100), cached=None)
        if n == lease.attempt:
            raise OSError("503")

    def job(lease):
        return [lease.step(f"call-{n}", call, lease, n) for n in range(3)]

    relay.lose_first_answers()
    relay.board.work("claims/*", job, until_empty=True, max_attempts=3, retry_after=0)
    assert board.sums("claims/*") == {"usd": 1.25, "tokens": 500}


def test_steps_side_by_side_are_stored_with_their_costs(board, no_regular_reports):
    with board.claim("claims/a") as lease, ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda n: lease.step(str(n), lambda: lease.add(usd=0.1)), range(24)))
        assert board.sums("claims/*") == {"usd": 2.4}


def test_a_checkpoint_is_stored_with_the_cost_of_its_node(board, no_regular_reports, caplog):
    pytest.importorskip("langgraph")
    from test_langgraph_saver import chain

    from raftboard.langgraph import RaftboardSaver

    def pay(state, runtime):
        runtime.context.add(usd=1)
        runtime.context.progress(pages=1)

    saver = RaftboardSaver(board)
    graph = chain(pay, pay, lambda _: {"log": [board.sums("claims/*")["usd"]]}).compile(saver)
    with board.claim("claims/a") as lease:
        assert saver.run("t", graph, {"log": []}, context=lease) == {"log": [2]}
    (warning,) = caplog.messages
    assert "lease.add(pages=" in warning


def test_those_who_adopt_a_lease_add_to_what_it_has(board, relay):
    with board.claim("claims/a") as lease:
        lease.add(usd=1)
        handle = lease.detach()
    relay.lose_first_answers()
    with relay.board.adopt(handle) as lease:
        lease.step("ask", lambda: lease.add(usd=2))
        assert board.sums("claims/*") == {"usd": 3}
        lease.add(usd=4)
        lease.complete()
        assert board.sums("claims/*") == {"usd": 7}


def test_the_processes_of_a_shell_job_add_up(node, options, board, binary, python_environment, monkeypatch):
    start = "import os, raftboard\nwith raftboard.connect() as board, board.adopt() as lease: "
    monkeypatch.setenv("PYTHONPATH", python_environment["PYTHONPATH"])
    monkeypatch.setenv("DIES", start + "lease.add(usd=1); os._exit(0)")
    monkeypatch.setenv(
        "STEP", start + "lease.step('s', lambda: lease.add(usd=4)); print(board.sums('claims/*')['usd'])"
    )
    monkeypatch.setenv("AWAY", start + "lease.add(usd=8)")
    script = """
import os, subprocess, sys
subprocess.check_call([sys.executable, "-c", os.environ["DIES"]])
subprocess.check_call([sys.argv[1], "progress", "--add", "usd=2"], stdout=sys.stderr)
subprocess.check_call([sys.executable, "-c", os.environ["STEP"]])
subprocess.check_call([sys.executable, "-c", os.environ["AWAY"]], env=os.environ | {"RAFTBOARD_IN": ""})
"""
    flags = f"--endpoints={node.grpc[0]}", f"--board={options['board']}", "--until-empty", "--max-attempts=1"
    node.run("work", "claims/*", *flags, "--", sys.executable, "-c", script, binary)
    assert (board.get("claims/a").value, board.sums("claims/*")) == (7, {"usd": 15})


def test_a_malformed_amount_is_refused_with_an_example_and_adds_nothing(board):
    with board.claim("claims/a") as lease:
        for amount in -1, "0.02", True, [1], float("nan"), float("inf"), Decimal("NaN"):
            with pytest.raises((TypeError, ValueError), match=r"as in lease.add\(usd=0.02\)"):
                lease.add(tokens=1, usd=amount)
        with pytest.raises(TypeError, match=r"as in lease.add\(usd=0.02\)"):
            lease.add("usd", 0.02)
    assert board.sums("claims/*") == {}


def test_counts_that_the_board_refuses_do_not_cost_a_step(board, caplog):
    with board.claim("claims/a") as lease:
        lease.add(**{f"n{n}": 1 for n in range(16)})
    with board.claim("claims/a") as lease:
        lease.step("ask", lambda: lease.add(usd=1))
        eventually(lambda: "at most 16" in caplog.text)
    assert [step.name for step in board.steps("claims/a")] == ["ask"]


def test_totals_that_go_wrong_name_the_method_once(board, caplog):
    with board.claim("claims/a") as lease:
        for total in 5, 2, 1:
            lease.progress(falls=total, rises=10 - total)
            lease.step(str(total), lambda: lease.progress(inside=1))
        lease.add(added=5)
        lease.progress(added=2)
    with board.claim("claims/a") as lease:
        lease.step("5", print)
        lease.progress(resumed=1)
    advised = [message.partition("lease.add(")[2].partition("=")[0] for message in caplog.messages]
    assert advised == ["inside", "falls", "added", "resumed"]
    assert board.sums("claims/*") == {"falls": 1, "rises": 9, "inside": 1, "added": 5, "resumed": 1}


def test_an_addition_does_not_wait_for_the_regular_report(board, monkeypatch):
    monkeypatch.setattr(_attempt_log, "REPORT_EVERY", 3600)
    with board.claim("claims/a") as lease:
        lease.add(usd=1)
        eventually(lambda: board.sums("claims/*") == {"usd": 1})


@pytest.mark.parametrize("in_batch", [False, True])
def test_a_failure_after_a_refused_amount_is_charged(node, options, board, in_batch):
    board.post("claims/b", 1)
    board.limit_queue("claims/*", budget="usd=50", per_job="usd=1")
    once = {"until_empty": True, "max_attempts": 1}
    with pytest.raises(Stuck):
        if in_batch:
            board.work_batch("claims/*", lambda leases: leases[-1].add(usd="1.00"), size=2, **once)
        else:
            board.work("claims/*", lambda lease: lease.add(usd="1.00"), **once)
    assert "2 estimated" in node.run("queue", "list", f"--endpoints={node.grpc[0]}", f"--board={options['board']}")
