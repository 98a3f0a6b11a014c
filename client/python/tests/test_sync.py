"""A worker sends what its jobs have ready in shared requests of the route `sync`."""

import asyncio
import json
import math
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from cluster import Cluster
from systems import needs_shell
from test_attempts import eventually

import raftboard
from raftboard import Item, WorkSummary, _holding, _step_ledger, _sync

SLOTS = 8


def sync_requests(relay):
    return [request for request in relay.requests.queue.copy() if b"/sync " in request and b'"parts":' in request]


def parts_of(request):
    return json.loads(request.partition(b"\r\n\r\n")[2])["parts"]


def answer(status, body, kind="application/problem+json"):
    data = json.dumps(body).encode()
    return f"HTTP/1.1 {status} X\r\nContent-Type: {kind}\r\nContent-Length: {len(data)}\r\n\r\n".encode() + data


@pytest.fixture
def work_in_step(board, options, relay, monkeypatch):
    """Run a job for each of SLOTS items. Their first parts become ready while the engine is busy, so they meet."""

    async def together(job, lease):
        if await barrier.wait() == 0:
            relay.board._session.engine.loop.call_soon_threadsafe(engine_may_go_on.wait, 60)
            threading.Timer(0.2, engine_may_go_on.set).start()
        await barrier.wait()
        return await job(lease)

    def work(job, **changes):
        client = raftboard.connect_async(**options | {"url": relay.url} | changes)
        running = client.work("claims/*", lambda lease: together(job, lease), concurrency=SLOTS, until_empty=True)
        return asyncio.run(running)

    barrier, engine_may_go_on = asyncio.Barrier(SLOTS), threading.Event()
    monkeypatch.setattr(_step_ledger, "CONFIRMED_FOR", math.inf)  # A busy machine must not add reads.
    board.post_all(Item(f"claims/{n}", n) for n in range(SLOTS))
    return work


async def double(lease):
    return 2 * lease.input


def test_results_failures_and_steps_share_a_request_and_each_has_its_outcome(board, relay, work_in_step):
    async def job(lease):
        match lease.input:
            case 0:
                raise raftboard.Permanent("no")
            case 1:
                return await lease.step("plan", list)
        return lease.input

    with pytest.raises(raftboard.Stuck) as stuck:
        work_in_step(job)
    assert stuck.value.summary == WorkSummary(done=SLOTS - 1, failed=1)
    shared = next(parts for parts in map(parts_of, sync_requests(relay)) if "lease" in parts[0])
    verbs = [verb for part in shared for verb in ("complete", "fail", "steps") if verb in part]
    assert sorted(verbs) == ["complete"] * (SLOTS - 2) + ["fail", "steps"]


def test_a_request_without_an_answer_is_repeated_unchanged(board, relay, work_in_step, caplog):
    relay.on_answer = lambda request: b'"complete":' not in request or "may have been done" in caplog.text
    assert work_in_step(double, timeout=2) == WorkSummary(done=SLOTS)
    tries = [request for request in sync_requests(relay) if b'"complete":' in request]
    keys = {line for request in tries for line in request.split(b"\r\n") if line.startswith(b"Idempotency-Key")}
    assert len(tries) > 2 and len(keys) == 1
    assert all(parts_of(request) == parts_of(tries[0]) for request in tries)


def test_parts_go_alone_if_a_proxy_finds_their_request_too_large(relay, work_in_step):
    relay.own_answers, relay.own_answers_for = [answer(413, "", "text/plain")], b'"complete":'
    assert work_in_step(double) == WorkSummary(done=SLOTS)
    assert [len(parts_of(each)) for each in sync_requests(relay) if b'"complete":' in each] == [1] * SLOTS


def test_a_request_is_split_at_its_size(relay, work_in_step, monkeypatch):
    async def job(lease):
        await lease.complete("x" * 1000)

    monkeypatch.setattr(_sync, "MAX_BYTES", 2500)
    assert work_in_step(job) == WorkSummary(done=SLOTS)
    assert [len(parts_of(each)) for each in sync_requests(relay) if b'"complete":' in each] == [2] * (SLOTS // 2)


def test_a_part_that_meets_a_rate_limit_goes_again(board, relay):
    busy = {"outcome": "ok", "parts": [{"code": "limit_requests", "status": 429, "retry_after_ms": 1}]}
    relay.own_answers, relay.own_answers_for = [answer(200, busy, "application/json")] * 2, b'"complete":'
    board.post("claims/a", 1)
    summary = relay.board.work("claims/*", lambda lease: lease.complete(2), until_empty=True, max_attempts=1)
    assert (summary, board.result("claims/a"), relay.own_answers) == (WorkSummary(done=1), 2, [])


def test_a_request_names_no_jobs_item(board, relay):
    board.add_trigger("next", on="facts/*", post="claims/")
    board.append("facts/a", 1)
    summary = relay.board.work("claims/*", lambda lease: lease.step("depth", int, lease.depth), until_empty=True)
    assert summary.done == 1 and [row.result for row in board.results("claims/*")] == [1]
    assert any(b'"steps":' in request for request in sync_requests(relay))
    assert not any(b"Raftboard-Item" in request or b"Raftboard-Job" in request for request in sync_requests(relay))


def test_a_job_that_resumes_gets_its_steps_with_its_item(board, relay, monkeypatch):
    def job(lease):
        values = [lease.step(name, lambda name=name: ran.append(name) or [name]) for name in "ab"[: lease.attempt]]
        return values if lease.attempt == 2 else 1 / 0

    ran = []
    monkeypatch.setattr(_step_ledger, "CONFIRMED_FOR", math.inf)
    board.post("claims/a", 1)
    relay.board.work("claims/*", job, retry_after=0, until_empty=True)
    assert (ran, board.result("claims/a")) == (["a", "b"], [["a"], ["b"]])
    assert not any(b"/steps?" in request for request in relay.requests.queue)


def test_one_idle_slot_waits_at_the_board_and_wakes_the_others(board, relay):
    def count(text):
        return sum(request.count(text) for request in relay.requests.queue.copy())

    def job(lease):
        all_run.wait(60)
        stop.set()

    all_run, stop = threading.Barrier(SLOTS), threading.Event()
    board.open_queue("claims/*")
    with ThreadPoolExecutor() as pool:
        worker = pool.submit(relay.board.work, "claims/*", job, concurrency=SLOTS, stop=stop, until_empty=True)
        eventually(lambda: count(b'"claim":') > SLOTS and count(b'"asks":"idle"') > 1)
        waits = count(b'"wait_ms"')
        board.post_all(Item(f"claims/{n}", n) for n in range(SLOTS))
    assert (waits, worker.result()) == (1, WorkSummary(done=SLOTS))


def test_leases_outlive_the_download_of_their_inputs(board, relay):
    board.post_all(Item(f"claims/{n}", [str(n) * 200_000]) for n in range(2))
    relay.rate = 50_000

    def job(lease):
        return lease.input == lease.json["value"] and lease.input is not lease.json["value"]

    assert relay.board.work("claims/*", job, concurrency=2, ttl=3, until_empty=True) == WorkSummary(done=2)
    assert [row.result for row in board.results("claims/*")] == [True, True]
    assert sum(relay.carried) < 1.2 * 2 * 200_000


def test_a_worker_stops_before_it_claims_if_the_node_lacks_the_route(board, relay):
    unrouted = {"code": "bad_request", "status": 404, "field": "path", "message": "there is no such route"}
    relay.own_answers, relay.own_answers_for = [answer(404, unrouted)], b"/sync "
    board.post("claims/a", 1)
    with pytest.raises(raftboard.Error, match=r"not_active: .*upgrade the nodes first, and the workers last"):
        relay.board.work("claims/*", str, until_empty=True)
    assert board.counts("claims/*")["ready"] == 1


def test_a_worker_stops_before_it_claims_below_level_7(binary, tmp_path):
    flags = ("--max-feature-level=6",)
    with Cluster(binary, tmp_path, size=1, secure=False, flags=flags) as node, node.operator() as board:
        board.post("claims/a", 1)
        with pytest.raises(raftboard.Error, match=r"not_active: .*needs feature level 7"):
            board.work("claims/*", str, until_empty=True)
        with board.claim("claims/a") as lease:
            assert lease.attempt == 1


SLOW_HOOK = """#!/bin/sh
while read -r line; do
  case $line in *'"operation":"complete"'*) sleep 0.3 ;; esac
  echo '{}'
done
"""


@needs_shell
def test_a_request_gets_the_time_that_a_hook_needs_for_its_parts(binary, tmp_path):
    def job(leases):
        limit.start()
        return [lease.input for lease in leases]

    (tmp_path / "before-write").write_text(SLOW_HOOK)
    (tmp_path / "before-write").chmod(0o700)
    limit = threading.Timer(20, (stop := threading.Event()).set)
    with Cluster(binary, tmp_path, size=1, secure=False, flags=("--hooks=.",)) as node, node.operator() as board:
        board.post_all(Item(f"claims/{n}", n) for n in range(16))
        with raftboard.connect(node.urls, name="alice", timeout=1) as hasty:
            summary = hasty.work_batch("claims/*", job, size=16, until_empty=True, stop=stop)
    limit.cancel()
    assert (summary, stop.is_set()) == (WorkSummary(done=16), False)


def test_a_result_that_is_nested_too_deeply_parks_only_its_item(board, work_in_step):
    async def job(lease):
        return json.loads("[" * 600 + "]" * 600) if lease.input == 0 else lease.input

    with pytest.raises(raftboard.Stuck) as stuck:
        work_in_step(job)
    assert stuck.value.summary == WorkSummary(done=SLOTS - 1, failed=1)


def test_a_lease_that_came_late_is_renewed_while_the_event_loop_is_blocked(board, options, relay, monkeypatch):
    async def job(lease):
        loops.append(asyncio.get_running_loop())

    def block_from_first_completion_until_renewal(request):
        if b'"complete":' in request and not seen:
            loops[0].call_soon_threadsafe(lambda: seen.append(renewed.wait(10)))
            monkeypatch.setattr(_holding.Hold, "needs_renewal", True)
        if b"/heartbeat " in request:
            renewed.set()
        return True

    loops, seen, renewed = [], [], threading.Event()
    relay.on_answer = block_from_first_completion_until_renewal
    board.post_all(Item(f"claims/{n}", n) for n in range(2))
    client = raftboard.connect_async(**options | {"url": relay.url})
    assert asyncio.run(client.work("claims/*", job, until_empty=True)) == WorkSummary(done=2)
    assert seen == [True]
