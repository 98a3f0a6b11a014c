"""A resumed graph skips its finished nodes, so a post must not be taken for an equal one of theirs."""

import asyncio
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

import pytest
from langgraph.types import Command, interrupt
from test_langgraph_saver import chain
from test_lease_board import AGAIN, UNPLACED, parked_for, posted

import raftboard
from raftboard.langgraph import RaftboardSaver

INPUT = {"log": []}
RUNS = {
    "run": lambda saver, graph: saver.run("t", graph, INPUT),
    "arun": lambda saver, graph: asyncio.run(saver.arun("t", graph, INPUT)),
    "stream": lambda saver, graph: list(graph.stream(**saver.prepare("t", graph, INPUT))),
}


@pytest.fixture(params=[None, "results/alice"], ids=["steps", "keys"])
def saver(request, board):
    board.post("claims/a", 0)
    return RaftboardSaver(board, prefix=request.param)


def in_pool(function, *args):
    with ThreadPoolExecutor(1) as pool:
        return pool.submit(function, *args).result()


def failing_twice(saver, post, run=RUNS["run"]):
    """Return a job with two nodes that post. It fails between them, and again after the second has posted."""

    def job(lease):
        def first(_):
            post(lease)

        def second(_):
            assert lease.attempt > 1
            post(lease)
            assert lease.attempt > 2

        run(saver, chain(first, second).compile(saver))

    return job


@pytest.mark.parametrize("child", [False, True])
def test_nodes_make_equal_posts_once_each(board, saver, child):
    job = failing_twice(saver, lambda lease: lease.board.post_to("claims/child", 1, child=child))
    board.work("claims/a", job, max_attempts=3, **AGAIN)
    assert posted(board) == [1, 1]


def test_a_node_hands_its_client_to_a_pool(board, saver):
    job = failing_twice(saver, lambda lease: in_pool(lease.board.post_to, "claims/child", 1))
    board.work("claims/a", job, max_attempts=3, **AGAIN)
    assert posted(board) == [1, 1]


@pytest.mark.parametrize("run", RUNS.values(), ids=RUNS)
@pytest.mark.parametrize("post", UNPLACED.values(), ids=UNPLACED)
def test_a_pool_that_does_not_know_its_node_is_refused_at_once(board, saver, post, run):
    attempts, reason = parked_for(board, failing_twice(saver, lambda lease: in_pool(post, lease, "equal"), run))
    assert attempts == 1 and "read lease.board in the node" in reason and posted(board) == []


def test_a_graph_that_is_invoked_directly_refuses_it_too(board):
    board.post("claims/a", 0)
    job = failing_twice(
        RaftboardSaver(board),
        lambda lease: in_pool(UNPLACED["program"], lease, 1),
        lambda _, graph: graph.invoke(INPUT, {"configurable": {"thread_id": "t"}}),
    )
    assert "read lease.board in the node" in parked_for(board, job)[1]


def test_a_node_that_runs_again_after_its_interrupt_posts_once(board, saver):
    with board.claim("claims/a") as lease:
        graph = chain(lambda _: {"log": [interrupt(lease.board.post_to("claims/child", 1))]}).compile(saver)
        saver.run("t", graph, INPUT)
        saver.run("t", graph, Command(resume="done"))
    assert posted(board) == [1]


def test_a_pool_posts_between_graphs(board, saver):
    def job(lease):
        in_pool(UNPLACED["child"], lease, "before")
        saver.run("t", chain(lambda _: None).compile(saver), INPUT)
        with suppress(ZeroDivisionError):
            saver.run("failing", chain(lambda _: 1 / 0).compile(saver), INPUT)
        in_pool(UNPLACED["child"], lease, "after")
        assert lease.attempt > 1

    board.work("claims/a", job, max_attempts=2, **AGAIN)
    assert posted(board) == ["after", "before"]


def test_a_step_hands_its_client_to_a_pool_after_a_streamed_graph(board, saver):
    def job(lease):
        RUNS["stream"](saver, chain(lambda _: None).compile(saver))
        lease.step("post", lambda: in_pool(lease.board.post_to, "claims/child", 1))
        assert lease.attempt > 1

    board.work("claims/a", job, max_attempts=2, **AGAIN)
    assert posted(board) == [1]


def test_the_client_of_a_step_around_a_graph_does_not_tell_a_pool_its_node(board, saver):
    def job(lease):
        clients = []
        graph = chain(lambda _: {"log": [in_pool(clients[0].post_to, "claims/child", 1)]}).compile(saver)
        updates = graph.stream(**saver.prepare("t", graph, INPUT))
        lease.step("around", lambda: clients.append(lease.board) or list(updates))

    assert "read lease.board in the node" in parked_for(board, job)[1]


def test_a_named_child_of_a_pool_may_be_skipped_with_its_node(board, saver):
    def job(lease):
        def post(_):
            in_pool(lambda: lease.board.post_to("claims/child", 1, child=True, name="first"))

        saver.run("t", chain(post).compile(saver), INPUT)
        assert lease.attempt > 1
        lease.board.post_to("claims/child", 2, child=True)
        lease.wait_for("both", "claims/child/*")

    with pytest.raises(AssertionError), board.claim("claims/a") as lease:
        job(lease)
    with pytest.raises(raftboard.Suspended), board.claim("claims/a", wait=60) as lease:
        job(lease)


def test_a_budgeted_total_in_the_pool_of_a_node_parks_the_item_after_one_payment(board, saver):
    def job(lease):
        saver.run("t", chain(lambda _: in_pool(lambda: lease.progress(usd=1))).compile(saver), INPUT)

    board.limit_queue("claims/*", budget="usd=50")
    attempts, reason = parked_for(board, job)
    assert attempts == 1 and "usd has a budget" in reason and board.rules()[0].budgets[0].spent == 1
