"""The scheduled job of nightly.test.ts. Each step prints a line, so that the test can count them."""

import os
import time
from typing import Any

import raftboard

board = raftboard.connect()


def step(lease: raftboard.Lease, name: str, value: Any) -> Any:
    def run() -> Any:
        print("step", name)
        return value

    return lease.step(name, run)


def part(lease: raftboard.Lease) -> Any:
    if lease.input == 13:
        raise raftboard.Permanent("part 13 is bad")
    square = step(lease, f"square-{lease.input}", lease.input**2)
    if str(lease.input) == os.environ.get("HANG_AT"):
        print("hanging")
        time.sleep(3600)
    return square


def night(lease: raftboard.Lease) -> Any:
    numbers = step(lease, "plan", list(range(50)))
    children = [lease.board.post_to("claims/night/part", n, child=True) for n in numbers]
    parts = lease.wait_for("parts", children, partial=True)
    text = step(lease, "draft", f"Publish {len(parts)} parts? {len(parts.failed)} failed.")
    question = lease.board.post_to("claims/night/approval", text, ask="ann")
    answers = lease.wait_for("approval", question)
    step(lease, "publish", answers[question])
    lease.sleep("cool-off", 30)
    report = {"squares": list(parts.values()), "failed": [row.input for row in parts.failed.values()]}
    return step(lease, "report", {**report, "approved": answers[question], "by": answers.rows[question].by})


board.work("claims/night/**", lambda lease: part(lease) if "/part/" in lease.key else night(lease), concurrency=1)
