"""Items whose keys the board chooses, and the wait for one result."""

import asyncio
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

import raftboard
from raftboard import _results


def test_a_post_whose_answer_is_lost_adds_one_item(relay, board):
    relay.lose_first_answers()
    keys = [relay.board.post_to(queue, "same") for queue in ("claims", "claims/", "claims/**")]
    assert list(board.keys()) == keys


def test_a_job_that_runs_again_gets_the_same_items(board):
    def job(lease):
        in_step = lease.step("first", lease.board.post_to, "claims/child", "a")
        values = "aab" if lease.attempt == 1 else "baa"
        attempts.append({in_step, *(lease.board.post_to("claims/child", value) for value in values)})
        assert lease.attempt > 1

    attempts = []
    board.post("claims/parent", 1)
    board.work("claims/parent", job, until_empty=True, retry_after=0)
    assert attempts == [set(board.keys("claims/child/*"))] * 2 and len(attempts[0]) == 4


@pytest.fixture
def pool():
    with ThreadPoolExecutor(1) as shared:
        yield shared


def test_a_post_that_its_job_does_not_wait_for_is_made(board):
    def job(lease):
        posts.append(pool.submit(lease.board.post_to, "claims/child", 1))

    posts = []
    board.post_all(raftboard.Item(f"claims/{n}", n) for n in range(20))
    with ThreadPoolExecutor(20) as pool:
        board.work("claims/*", job, until_empty=True)
    assert len({post.result() for post in posts}) == board.counts("claims/child/*")["ready"] == 20


def test_a_post_that_a_step_does_not_wait_for_outlasts_a_failed_attempt(board):
    def job(lease):
        lease.step("post", lambda: posts.append(pool.submit(lease.board.post_to, "claims/child", 1)))
        assert lease.attempt > 1

    posts = []
    board.post_all(raftboard.Item(f"claims/{n}", n) for n in range(100))
    with ThreadPoolExecutor(20) as pool:
        board.work("claims/*", job, concurrency=10, until_empty=True, retry_after=0)
    assert len({post.result() for post in posts}) == board.counts("claims/child/*")["ready"] == 100


def test_a_plain_thread_must_name_its_job(board):
    def post(**options):
        def run():
            try:
                board.post_to("claims/child", 1, **options)
            except ValueError as error:
                refusals.append(str(error))

        (thread := threading.Thread(target=run)).start()
        thread.join()

    refusals = []
    board.post("claims/parent", 1)
    for _ in range(2):
        post()
        with board.claim("claims/parent") as lease:
            post(lease=lease.handle)
            post(lease="")
    with board.claim("claims/parent"):
        post()
    assert board.counts("claims/child/*")["ready"] == 5
    assert ["lease.board" in refusal for refusal in refusals] == [True]


def test_jobs_that_run_again_post_once_through_a_shared_pool(board, pool):
    def job(lease):
        def post(value):
            pool.submit(lease.board.post_to, "claims/child", value).result()

        lease.step("first", post, "in a step")
        post("outside")
        assert lease.attempt > 1
        lease.step("second", post, "in a step")

    board.post_all(raftboard.Item(f"claims/{n}", n) for n in range(2))
    assert board.work("claims/*", job, concurrency=2, until_empty=True, retry_after=0).done == 2
    assert sorted(entry.value for entry in board.entries("claims/child/*")) == ["in a step"] * 4 + ["outside"] * 2


def test_an_async_job_that_runs_again_posts_once_from_an_executor(options, board):
    async def job(lease):
        await asyncio.get_running_loop().run_in_executor(None, lambda: board.post_to("claims/child", 1, lease=lease))
        assert lease.attempt > 1

    async def main():
        async with raftboard.connect_async(**options) as board:
            return await board.work("claims/parent", job, until_empty=True, retry_after=0)

    board.post("claims/parent", 1)
    assert asyncio.run(main()).done == board.counts("claims/child/*")["ready"] == 1


def test_a_job_repeats_a_post_of_unknown_outcome_with_its_key(relay, connect, board):
    hasty = connect(url=relay.url)
    board.post("claims/parent", 1)
    with hasty.claim("claims/parent") as lease:
        vars(hasty._config)["timeout"] = 0.2
        relay.on_answer = lambda request: False
        with pytest.raises(raftboard.UnknownOutcome) as unknown:
            lease.board.post_to("claims/child", 1)
        relay.on_answer = lambda request: True
        vars(hasty._config)["timeout"] = 60
        key = lease.board.post_to("claims/child", 1, idempotency_key=unknown.value.idempotency_key)
    assert list(board.keys("claims/child/*")) == [key]


def test_a_batch_names_the_item_for_which_it_posts(board):
    board.post_all(raftboard.Item(f"claims/{n}", n) for n in range(2))
    for _ in range(2):
        with board.claim_batch("claims/*", 2) as leases:
            with pytest.raises(ValueError, match=r"lease\.board"):
                board.post_to("claims/child", 1)
            for lease in leases:
                lease.board.post_to("claims/child", 1)
    assert board.counts("claims/child/*")["ready"] == 2


def test_a_wait_says_once_that_no_worker_runs_and_returns_the_result(relay, board, caplog, monkeypatch):
    monkeypatch.setattr(_results, "QUIET_WAIT", 0.01)
    monkeypatch.setattr(_results, "POLL_TIME", 0.01)
    with ThreadPoolExecutor(1) as pool:
        waiter = pool.submit(relay.board.post_and_wait, "claims", 6, timeout=60)
        for _ in range(3):
            relay.await_request(b"/results/claims/")
        board.work("claims", lambda lease: lease.input * 7, until_empty=True)
        assert waiter.result() == 42
    assert caplog.text.count("`board.work('claims/**', function)`") == 1


def test_an_async_wait_returns_a_result_of_none(options):
    async def main():
        async with raftboard.connect_async(**options) as board:
            waiter = asyncio.create_task(board.post_and_wait("claims", "input", timeout=60))
            async with board.claim(next="claims", wait=60) as lease:
                await lease.complete(None)
            return await waiter, await board.result(lease.key)

    assert asyncio.run(main()) == (None, None)


def test_a_wait_that_fails_names_the_key_and_the_reason(board):
    with pytest.raises(ValueError):
        board.post_and_wait("claims", 1, timeout=-1)
    with pytest.raises(raftboard.Error, match="timeout") as late:
        board.post_and_wait("claims", 1, timeout=0)
    (key,) = board.keys()
    assert late.value.json["key"] == key
    with board.claim(key) as lease:
        lease.fail("no such model", park=True)
    with pytest.raises(raftboard.Error, match=f"{key}.*no such model") as parked:
        board.result(key)
    exec(parked.value.hint.split("`")[1], {"board": board})
    assert board.counts(key)["ready"] == 1
    board.cancel(key, reason="not needed")
    with pytest.raises(raftboard.Error, match=f"{key}.*not needed"):
        board.result(key)
    board.delete(key)
    with pytest.raises(raftboard.NotFound, match=key):
        board.result(key)


def test_a_wait_that_ends_in_an_outage_does_not_invite_another_post(relay, connect):
    relay.cut_off = True
    with pytest.raises(raftboard.Error, match=r"timeout: claims/a .*the item stays"):
        connect(url=relay.url, timeout=0.05).result("claims/a", timeout=0.2)


def test_any_key_needs_no_namespaces(any_key_url):
    with raftboard.connect(any_key_url, name="alice", timeout=60) as board:
        assert board.get("count") is None
        assert board.mutate("count", lambda n: n + 1, default=0).value == 1
        assert board.post_all(raftboard.Item(f"jobs/{n}", n) for n in range(300)).posted == 300
        assert board.work("sms", str, until_empty=True).done == 0
        with pytest.raises(raftboard.NotGranted), board.claim("faxes"):
            pass
        with pytest.raises(raftboard.Error, match="emails is the name of a queue: post to it"):
            board.post("emails", 1)
        for queue in "emails", "sms", "faxes":
            board.post_to(queue, 1)
            assert board.work(queue, str, until_empty=True).done == 1


def test_equal_children_with_their_own_idempotency_keys_are_posted_once_each(board):
    def job(lease):
        keys.append([lease.board.post_to("claims/samples", 1, child=True, idempotency_key=key) for key in "ab"])
        if lease.attempt == 1:
            raise RuntimeError("once more")

    keys = []
    board.post("claims/parent", 0)
    board.work("claims/parent", job, until_empty=True, retry_after=0)
    assert keys[0] == keys[1]
    assert len(set(keys[0])) == 2
