"""The cases of waiting claims that every interface passes. cmd/raftboard/claim_wait_test.go explains the steps."""

import json
import signal
import time
from contextlib import ExitStack
from pathlib import Path

import pytest
from systems import IS_WINE, send_signal

CASES = json.loads((Path(__file__).parents[2] / "testdata/waiting_claims.json").read_text())["cases"]

CLAIMS = {
    "key": "claim({target!r}, ttl=3600, wait={wait})",
    "keys": "claim_all({target!r}.split(','), ttl=3600, wait={wait})",
    "next": "claim(next={target!r}, ttl=3600, wait={wait})",
}

CALLER = """
import signal, time
signal.signal(signal.SIGINT, signal.default_int_handler)
try:
    with board.{claim}:
        print("ok", flush=True)
        time.sleep(3600)
except raftboard.Error as error:
    print(error.code, flush=True)
"""


def eventually(step, want, look):
    deadline = time.monotonic() + 60
    while (got := look()) != want:
        assert time.monotonic() < deadline, f"{step}: got {got}"
        time.sleep(0.1)


@pytest.mark.parametrize("name", CASES)
def test_a_waiting_claim(name, bob, node, options, start_script):
    held, caller, awaited = {}, None, None

    def record(key):
        return bob.get(key).json["lease"]

    def line(key):
        return node.command("why", key, "-b", options["board"]).count(" in the line")

    assert CASES[name]
    with ExitStack() as leases:
        for step in CASES[name]:
            match step.split():
                case ["post", key]:
                    assert bob.post(key, 1)
                case ["post-needing", key, needed]:
                    assert bob.post(key, 1, needs=[needed])
                case ["hold", key]:
                    held[key] = leases.enter_context(bob.claim(key, ttl=3600))
                    assert held[key]
                case ["release", key]:
                    assert held[key].release()
                case ["complete", key]:
                    assert held[key].complete(1)
                case ["park", key]:
                    assert held[key].fail("it is broken", park=True)
                case ["delete", key]:
                    assert bob.delete(key)
                case ["post-for", key, assignee]:
                    assert bob.post(key, 1, assignee=assignee)
                case ["withdraw", key]:
                    assert bob.cancel(key).changed == 1
                case ["pause" | "resume" | "open" | "finish" as verb, pattern]:
                    getattr(bob, f"{verb}_queue")(pattern)
                case ["limit-to-one", pattern]:
                    bob.limit_queue(pattern, running=1)
                case ["claim", kind, target, wait]:
                    caller = start_script(CALLER.format(claim=CLAIMS[kind].format(target=target, wait=int(wait))))
                case ["cancel"]:
                    send_signal(caller, signal.SIGINT)
                    caller.wait(60)
                case ["kill"]:
                    caller.kill()
                    caller.wait(60)
                    if IS_WINE:  # It reports the end before it closes the process's sockets.
                        eventually(step, 0, lambda key=awaited: line(key))
                case ["answer", word]:
                    assert caller.stdout.readline().strip() == word, step
                case ["line", key, count]:
                    awaited = key
                    eventually(step, int(count), lambda key=key: line(key))
                case ["item", key, status, attempts]:
                    want = [status, int(attempts)]
                    eventually(step, want, lambda key=key: list(map(record(key).get, ["status", "attempts"])))
                case ["lasts", key]:
                    assert record(key)["expires_in_ms"] > 3_000_000, step
                case _:
                    pytest.fail(f"unknown step {step!r}")
