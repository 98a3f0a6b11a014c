"""Triggers, and the depth that ends a circle of them."""

import asyncio
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

import pytest

import raftboard

ITEMS = "claims/echo/*"
PARKED_CIRCLE = [(1, "done"), (2, "done"), (3, "parked")]


@pytest.fixture(autouse=True)
def circle(board):
    board.add_trigger("echo", on="findings/*", post="claims/echo/", max_depth=2)
    board.append("findings/a", 0)


def items(board):
    return [(item.input["depth"], item.status) for item in board.results(ITEMS, unfinished=True, order="posted")]


def depths(board):
    """The depth that each finding with a text has given to its item."""
    inputs = [item.input for item in board.results(ITEMS, unfinished=True)]
    return {cause["value"]: cause["depth"] for cause in inputs if cause["value"]}


def next_round(lease):
    if lease.input["value"] > 3:
        raise raftboard.StopWork("the circle does not end")
    return lease.input["value"] + 1


def test_triggers_are_added_listed_and_removed(board):
    again = board.add_trigger("echo", on="findings/*", post="claims/echo/", max_depth=2)
    assert (again.items, again.changed) == (ITEMS, False)
    with pytest.raises(raftboard.Error, match="exists"):
        board.add_trigger("echo", on="facts/*", post="claims/echo/")
    board.invalidate("findings/a@1")
    assert board.add_trigger("mend", on="findings/*", post="claims/mend", event="invalidated", existing=True).changed
    assert [(t.name, t.event, t.posted) for t in board.triggers()] == [("echo", "write", 1), ("mend", "invalidated", 1)]
    assert board.remove_trigger("echo").changed
    board.append("findings/a", 1)
    assert items(board) == [(1, "cancelled")]  # Its finding was invalidated, and the new one has posted nothing.
    with pytest.raises(raftboard.NotFound):
        board.remove_trigger("echo")


@pytest.mark.parametrize("concurrency", [1, 2])
@pytest.mark.parametrize("batch", [False, True])
def test_a_handler_that_feeds_itself_ends_parked(board, batch, concurrency):
    def echo(lease):
        board.append("findings/a", next_round(lease))

    with pytest.raises(raftboard.Stuck):
        if batch:
            board.work_batch(ITEMS, lambda leases: map(echo, leases), size=4, concurrency=concurrency, until_empty=True)
        else:
            board.work(ITEMS, echo, concurrency=concurrency, until_empty=True)
    assert items(board) == PARKED_CIRCLE


@pytest.mark.parametrize("batch", [False, True])
def test_an_async_handler_that_feeds_itself_ends_parked(board, options, batch):
    async def main():
        async def echo(lease):
            await other.append("findings/a", next_round(lease))

        async with raftboard.connect_async(**options) as other:
            if batch:
                await other.work_batch(ITEMS, lambda some: asyncio.gather(*map(echo, some)), size=4, until_empty=True)
            else:
                await other.work(ITEMS, echo, until_empty=True)

    with pytest.raises(raftboard.Stuck):
        asyncio.run(main())
    assert items(board) == PARKED_CIRCLE


def test_a_script_that_feeds_itself_ends_parked(board, binary, node, options, python_environment):
    script = "import raftboard; b = raftboard.connect(); b.get('findings/a').version > 4 or b.append('findings/a', 0)"
    flags = f"--endpoints={node.grpc[0]}", f"-b={options['board']}", "--timeout=1m", "--until-empty", "--max-attempts=1"
    environment = python_environment | {"RAFTBOARD_URL": options["url"]}
    subprocess.run([binary, "work", ITEMS, *flags, "--", sys.executable, "-c", script], env=environment, timeout=240)
    assert items(board) == PARKED_CIRCLE


def test_only_the_writes_of_the_block_belong_to_its_item(board, bob):
    with ThreadPoolExecutor(1) as unrelated:
        unrelated.submit(board.append, "findings/a", "before").result()
        with board.claim(next=ITEMS) as lease:
            assert lease.depth == 1
            bob.append("findings/a", "other client")
            board.txn([{"append": {"key": "findings/a", "value": "txn"}}])
            with board.claim("claims/mutex"):
                board.append("findings/a", "nested")
            unrelated.submit(board.append, "findings/a", "thread").result()
    board.append("findings/a", "after")
    assert depths(board) == {"before": 1, "other client": 2, "txn": 2, "nested": 2, "thread": 1, "after": 1}


def test_an_unrelated_task_writes_for_itself(board, options):
    async def main():
        async def unrelated():
            await claimed.wait()
            await other.append("findings/a", "unrelated")

        claimed, task = asyncio.Event(), asyncio.create_task(unrelated())
        async with raftboard.connect_async(**options) as other, other.claim(next=ITEMS):
            claimed.set()
            await asyncio.gather(task, other.append("findings/a", "child"))

    asyncio.run(main())
    assert depths(board) == {"unrelated": 1, "child": 2}


def test_the_shallowest_of_several_items_counts(board):
    with board.claim_all(["claims/mutex", *board.keys(ITEMS)]):
        board.append("findings/a", "all")
    with board.claim_batch(ITEMS, 2) as leases:
        assert sorted(lease.depth for lease in leases) == [1, 2]
        board.append("findings/a", "batch")
    assert depths(board) == {"all": 2, "batch": 2}


def test_a_reused_thread_forgets_its_last_item(board):
    def job(lease):
        if not lease.depth:
            board.append("findings/a", "ordinary")
            stop.set()

    stop = threading.Event()
    board.post("claims/ordinary", 1)
    assert board.work("claims/**", job, time_limit=60, stop=stop).done == 2
    assert depths(board) == {"ordinary": 1}


def test_a_block_may_end_in_another_thread(board):
    with ThreadPoolExecutor(1) as pool:
        with ExitStack() as blocks:
            assert pool.submit(blocks.enter_context, board.claim(next=ITEMS)).result()
        pool.submit(board.append, "findings/a", "after").result()
    assert depths(board) == {"after": 1}


def test_another_board_is_not_told_of_the_item(board, connect, options):
    board.request("POST", "/v1/boards", {"board": (name := options["board"] + "-twin")})
    twin = connect(board=name)
    twin.add_trigger("echo", on="findings/*", post="claims/echo/")
    twin.append("findings/a", 0)
    with board.claim(next=ITEMS) as lease:
        assert twin.get(lease.key)
        twin.append("findings/a", "twin")
    assert depths(twin) == {"twin": 1}


def test_a_stall_posts_a_notice_and_a_rule_over_it_warns(board, caplog):
    night = dict(on="claims/jobs/*", post="claims/notify/", event="stalled")
    with pytest.raises(raftboard.Error, match="1 second"):
        board.add_trigger("night", stalled_for=0, **night)
    board.add_trigger("night", stalled_for=1, **night)
    board.post("claims/jobs/a", 1)
    with board.claim(next="claims/notify/*", wait=30) as notice:
        row = board.triggers()[1]
        assert (row.cause, row.reason, row.stalled_for_ms) == ("no_worker", notice.input["reason"], 1000)
    board.pause_queue("claims/**")
    assert "can hold up the notices of the trigger night" in caplog.text
    assert "can hold up" in board.add_trigger("night", **night).warning
