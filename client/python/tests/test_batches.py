"""Several items at once."""

import asyncio
import re
import signal
import threading

import pytest
from refusals import not_granted
from systems import send_signal

import raftboard
from raftboard import Item, Permanent, RetryAfter, StopWork, Stuck, WorkSummary


def post(board, count):
    board.post_all(Item(f"claims/{n}", n) for n in range(count))


def squares(leases):
    return [lease.input**2 for lease in leases]


def results(board):
    return [item.result for item in board.results("claims/*", order="posted", partial=True)]


def counts(board):
    return {status: count for status, count in board.counts("claims/*").items() if count and status != "entries"}


def posted_routes(relay):
    """The routes of the requests so far, without repeats and those that the client makes by itself."""
    requests = dict.fromkeys(relay.requests.queue.copy())
    found = (re.match(rb"POST \S*/claims\S*?(/\w+) ", request) for request in requests)
    return [match[1].decode() for match in found if match and match[1] not in (b"/ended", b"/report")]


def assert_no_attempt_was_used(board, count):
    with board.claim_batch("claims/*", 256) as leases:
        assert [lease.attempt for lease in leases] == [1] * count


def test_a_batch_has_an_answer_for_each_item(board, relay):
    assert not_granted(board.claim_batch("claims/*", 8, wait=0.1)).code == "timeout"
    post(board, 8)
    with relay.board.claim_batch("claims/*", 10) as leases:
        board.cancel("claims/1")
        with pytest.raises(ValueError, match="needs as many results"):
            relay.board.finish_batch(leases, [1])
        outcomes = [None, 1, ValueError("no"), Permanent("never"), RetryAfter(600), StopWork()]
        with pytest.raises(raftboard.LeaseLost) as raised:
            relay.board.finish_batch(leases[:6], outcomes)
        answers = [row.get("code") or row["outcome"] for row in raised.value.json["results"]]
        assert answers == ["ok", "no_lease", "ok", "ok", "ok", "ok"] and leases[1].cancelled
        leases[6].complete(6)
    assert posted_routes(relay) == ["/batch", "/finish", "/complete", "/finish"]
    assert results(board) == [None, 6]
    assert [row["key"] for row in board.claims(state="parked")] == ["claims/3"]
    ended = [board.get(f"claims/{n}").json["lease"]["ended_by"] for n in (2, 4, 5, 7)]
    assert ended[0] == "failed" and "failed" not in ended[1:]


def test_a_claim_keeps_retried_items_apart_on_request(board):
    post(board, 3)
    with board.claim_batch("claims/*", 3) as leases:
        for lease in leases:
            lease.fail("out of memory", retry_after=0)
    with board.claim_batch("claims/*", 3, retries_alone=True) as alone, board.claim_batch("claims/*", 3) as rest:
        assert [lease.attempt for lease in alone] == [2]
        assert [lease.attempt for lease in rest] == [2, 2]


def test_a_result_that_is_not_json_does_not_cost_the_other_results(board):
    post(board, 4)
    with pytest.raises(TypeError) as raised, board.claim_batch("claims/*", 4) as leases:
        board.finish_batch(leases, [0, {"a set"}, float("nan"), 9])
    assert results(board) == [0, 9]
    assert "claims/1, claims/2" in raised.value.__notes__[0]


@pytest.mark.parametrize("size", [0, 257, 2.0, "8", None])
def test_a_wrong_size_is_refused_by_its_name(board, size):
    with pytest.raises(ValueError, match="size must be a whole number from 1 to 256"):
        board.work_batch("claims/*", squares, size=size, until_empty=True)


def test_a_batch_waits_for_its_first_item_and_is_renewed_in_one_request(board, relay):
    threading.Thread(target=lambda: (relay.await_request(b"wait_ms"), post(board, 5))).start()
    with relay.board.claim_batch("claims/*", 8, wait=60, ttl=9) as leases:
        assert len(leases) == 5
        while b"/heartbeat" not in (renewal := relay.requests.get(timeout=60)):
            pass
        assert all(lease.handle.encode() in renewal for lease in leases)
        assert all(relay.board.finish_batch(leases, squares(leases)))


def test_a_worker_keeps_its_loop_and_runs_each_item_once_although_answers_are_lost(board, relay):
    post(board, 10)
    relay.lose_first_answers()
    sizes = []

    def job(leases):
        sizes.append(len(leases))
        yield from squares(leases)

    assert relay.board.work_batch("claims/*", job, size=4, until_empty=True) == WorkSummary(done=10)
    assert (sizes, results(board)) == ([4, 4, 2], [n * n for n in range(10)])
    requests = [each for each in dict.fromkeys(relay.requests.queue) if b'"parts":' in each]
    assert [(each.count(b'"claim":'), each.count(b'"complete":')) for each in requests[:4]] == [(1, 0), (0, 4)] * 2
    assert len({board.get(f"claims/{n}").json["lease"]["loop"] for n in range(10)}) == 1


def test_results_that_exceed_one_request_are_all_stored(board):
    post(board, 256)
    summary = board.work_batch("claims/*", lambda leases: ["x" * 20_000] * len(leases), size=256, until_empty=True)
    assert summary == WorkSummary(done=256)


def test_each_item_of_an_async_batch_ends_in_its_own_way(board, options):
    post(board, 8)
    client = raftboard.connect_async(**options)

    async def job(leases):
        if len(leases) < 8:
            return squares(leases)
        await client.cancel("claims/1")
        await leases[2].complete("by itself")
        return [0, 1, 2, ValueError("no"), Permanent("never"), RetryAfter(0), "x" * (5 << 20), {"no JSON"}]

    with pytest.raises(Stuck) as stuck:
        asyncio.run(client.work_batch("claims/*", job, size=8, until_empty=True, max_attempts=2, retry_after=0))
    assert stuck.value.summary == WorkSummary(done=4, failed=4, cancelled=1, postponed=1)
    assert results(board) == [0, "by itself", 9, 25]
    assert [row["key"] for row in board.claims(state="parked")] == ["claims/4", "claims/6", "claims/7"]


@pytest.mark.parametrize("fault", ["raises", "gives up", "miscounts"])
def test_an_item_that_ends_every_batch_is_parked_alone(board, fault):
    post(board, 9)

    def job(leases):
        if all(lease.input != 1 for lease in leases):
            return squares(leases)
        if fault == "miscounts":
            return squares(leases)[1:]
        raise (ValueError if fault == "raises" else Permanent)("poison")

    with pytest.raises(Stuck):
        board.work_batch("claims/*", job, size=4, until_empty=True, max_attempts=2, retry_after=0)
    assert results(board) == [n * n for n in range(9) if n != 1]
    assert counts(board) == {"done": 8, "parked": 1}


def test_a_retried_item_runs_alone_and_nothing_is_given_back(board):
    calls = []

    def job(leases):
        calls.append([lease.input for lease in leases])
        return [(lease.generation, counts(board)["held"] - len(leases)) for lease in leases]

    for n in range(6):
        board.post(f"claims/{n}", n)
        if n in (2, 3):
            with board.claim(f"claims/{n}") as lease:
                lease.fail("out of memory", retry_after=0)
    assert board.work_batch("claims/*", job, size=8, until_empty=True) == WorkSummary(done=6)
    grants, waiting = zip(*(board.get(f"claims/{n}").value for n in range(6)), strict=True)
    assert grants == (1, 1, 2, 2, 1, 1)
    assert calls == [[0, 1], [2], [3], [4, 5]]
    assert max(waiting) == 0


def test_a_full_board_takes_the_results_that_fit_and_no_more_is_claimed(board, configure):
    configure("max_board_bytes=1048576")
    post(board, 6)
    for n in range(9):
        board.post(f"claims/ballast{n}", "x" * 100_000)
    with pytest.raises(raftboard.Error, match="limit_board_bytes"):
        board.work_batch("claims/*", lambda leases: ["x" * 200_000] * 3 + [1], size=4, until_empty=True)
    assert results(board)[-1] == 1
    with board.claim("claims/4", wait=60) as lease:
        assert lease.generation == 1


def test_a_full_board_does_not_let_the_next_worker_lose_the_same_result(board, configure):
    post(board, 6)
    configure("max_board_bytes=1024")
    runs = []

    def job(lease):
        runs.append(lease.key)
        return "x" * 5000

    with pytest.raises(raftboard.Error, match="limit_board_bytes"):
        board.work_batch("claims/*", lambda leases: [job(lease) for lease in leases], size=2, until_empty=True)
    with pytest.raises(raftboard.Error, match="the worker takes no item"):
        board.work("claims/*", job, concurrency=2, until_empty=True)
    assert runs == ["claims/0", "claims/1"]


def test_a_worker_that_stops_in_an_outage_names_the_results_that_it_could_not_store(board, relay, connect, caplog):
    post(board, 3)

    def job(leases):
        relay.cut_off = True
        return [0, 1, StopWork("no GPU")]

    with pytest.raises(StopWork) as raised:
        connect(url=relay.url, timeout=1).work_batch("claims/*", job, size=3)
    relay.cut_off = False
    (note,) = raised.value.__notes__
    assert "claims/0, claims/1 may not be stored" in note and note in caplog.text


def test_a_stop_in_an_outage_names_the_results(board, relay, connect, caplog):
    post(board, 3)
    stop = threading.Event()

    def job(leases):
        relay.cut_off = True
        stop.set()
        return ["x" * 600_000] * 3

    connect(url=relay.url, timeout=1).work_batch("claims/*", job, size=3, stop=stop)
    relay.cut_off = False
    assert "claims/0, claims/1, claims/2 may not be stored" in caplog.text


def test_a_job_is_stopped_at_its_time_limit_and_when_its_last_item_is_cancelled(board, options):
    post(board, 2)
    client = raftboard.connect_async(**options)

    async def hang(leases):
        await asyncio.Event().wait()

    async def cancel(leases):
        await client.cancel(leases[0].key)
        await leases[0].wait_lost()
        await client.cancel(leases[1].key)
        await hang(leases)

    summary = asyncio.run(client.work_batch("claims/*", cancel, size=2, ttl=3600, until_empty=True))
    assert summary == WorkSummary(cancelled=2)

    stop = threading.Event()

    def overrun(leases):
        stop.set()
        assert all(lease.wait_lost(60) for lease in leases)
        return squares(leases)

    board.post_all(Item(f"claims/late/{n}", n) for n in range(2))
    assert board.work_batch("claims/late/*", overrun, size=2, time_limit=0.5, stop=stop) == WorkSummary(failed=2)


def test_a_worker_that_stops_keeps_its_results_and_claims_no_more(board):
    post(board, 6)
    stop = threading.Event()
    assert board.work_batch("claims/*", lambda batch: stop.set() or squares(batch), size=2, stop=stop).done == 2
    with pytest.raises(StopWork, match="no GPU"):
        board.work_batch("claims/*", lambda batch: [4, StopWork("no GPU")], size=2)
    assert results(board) == [0, 1, 4]
    assert_no_attempt_was_used(board, 3)


def test_a_second_ctrl_c_gives_a_batch_back(board, start_script):
    post(board, 3)
    worker = start_script(
        "import signal\nsignal.signal(signal.SIGINT, signal.default_int_handler)\n"
        "def job(leases):\n    print(len(leases), flush=True)\n    leases[0].wait_lost()\n"
        "board.work_batch('claims/*', job, size=3)"
    )
    assert worker.stdout.readline() == "3\n"
    send_signal(worker, signal.SIGINT)
    assert "got SIGINT" in worker.stderr.readline()
    send_signal(worker, signal.SIGINT)
    assert "KeyboardInterrupt" in worker.communicate(timeout=60)[1]
    with board.claim_batch("claims/*", 3, wait=60) as leases:
        assert [lease.attempt for lease in leases] == [1] * 3


def test_permanent_parks_a_single_item(board):
    post(board, 2)

    def job(lease):
        raise Permanent("never")

    with pytest.raises(Permanent), board.claim("claims/0") as lease:
        job(lease)
    with pytest.raises(Stuck) as stuck:
        board.work("claims/*", job, until_empty=True)
    assert (stuck.value.summary, counts(board)) == (WorkSummary(failed=1), {"parked": 2})
