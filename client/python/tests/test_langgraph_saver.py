"""The checkpointer, on an item's steps and on keys."""

import asyncio
import base64
import operator
import random
import sys
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from datetime import UTC, datetime
from functools import partial
from typing import Annotated, TypedDict
from uuid import uuid4

import pytest
from cluster import Cluster
from langchain_core.messages import AIMessage
from langgraph.checkpoint.base import empty_checkpoint
from langgraph.func import entrypoint, task
from langgraph.graph import END, START, StateGraph
from langgraph.types import Command, Send, interrupt
from systems import needs_shell

import raftboard
from raftboard.langgraph import RaftboardSaver

THREAD = {"configurable": {"thread_id": "t"}}
DELTA = {"counters_since_delta_snapshot": {"log": [1, 1]}}


class State(TypedDict):
    log: Annotated[list, operator.add]


class Replaced(TypedDict):
    log: list


@dataclass
class Plan:
    title: str


@pytest.fixture
def on_keys(configure):
    configure("threads/**:mode=shared")
    return partial(RaftboardSaver, prefix="threads")


@pytest.fixture(params=["steps", "keys"])
def new_saver(request, relay):
    """Each saver knows only what it has read or written itself, like one in another process."""
    if request.param == "keys":
        yield partial(request.getfixturevalue("on_keys"), relay.board)
    else:
        relay.board.post("claims/a", 0)
        with relay.board.claim("claims/a") as lease:
            yield partial(RaftboardSaver, relay.board)
            lease.complete()


def noise(seed, size=8000):
    return base64.b85encode(random.Random(seed).randbytes(size)).decode()[:size]


def chain(*nodes):
    return StateGraph(State).add_sequence([(f"n{n}", node) for n, node in enumerate(nodes)]).add_edge(START, "n0")


def conversation(turns, schema=State):
    def talk(state):
        return {"log": [*(state["log"] if schema is Replaced else ()), AIMessage(noise(len(state["log"])))]}

    builder = StateGraph(schema).add_node(talk).add_edge(START, "talk")
    return builder.add_conditional_edges("talk", lambda state: "talk" if len(state["log"]) < turns else END)


def put(saver, values, parent=THREAD, **metadata):
    return saver.put(parent, empty_checkpoint() | {"channel_values": values}, metadata, {})


def latest(saver):
    return saver.get(THREAD)["channel_values"]


def stored(board):
    return list(board.keys()) if not board.get("claims/a") else board.request("GET", "steps/claims/a")["steps"]


SIX_NODES = """
import operator, os
from typing import Annotated, TypedDict
from langgraph.graph import START, StateGraph
from raftboard.langgraph import RaftboardSaver

def node(state):
    print(n := len(state["log"]), end="", flush=True)
    return os._exit(1) if n == %d else {"log": [n]}

builder = StateGraph(TypedDict("State", {"log": Annotated[list, operator.add]})).add_edge(START, "a")
graph = builder.add_sequence([(name, node) for name in "abcdef"]).compile(checkpointer=(saver := RaftboardSaver(board)))
board.work("claims/*", lambda lease: saver.run("six", graph, lease.input), until_empty=True)
"""


def test_another_worker_runs_only_the_nodes_from_the_crash_on(board, start_script):
    board.post("claims/a", {"log": [0]})
    assert start_script(SIX_NODES % 4).communicate(timeout=120)[0] == "1234"
    board.request("POST", "items/release", {"pattern": "claims/*", "expect": 1})
    assert start_script(SIX_NODES % 0, name="bob").communicate(timeout=120)[0] == "456"
    assert board.get("claims/a").value == {"log": [0, 1, 2, 3, 4, 5, 6]}
    assert not stored(board)


def test_concurrent_jobs_share_a_graph_and_a_thread_id(board, options):
    async def main():
        together = asyncio.Barrier(3)

        async def repeat(state):
            await together.wait()
            return {"log": state["log"][:1]}

        async def job(lease):
            await saver.arun("t", graph, lease.input)
            return await saver.arun("t", graph, lease.input)

        async with raftboard.connect_async(**options) as own:
            graph = chain(repeat, repeat).compile(checkpointer=(saver := RaftboardSaver(own)))
            await own.work("claims/*", job, concurrency=3, until_empty=True)

    for n in range(3):
        board.post(f"claims/{n}", {"log": [noise(n % 2)]})
    asyncio.run(main())
    assert [board.get(f"claims/{n}").value["log"] for n in range(3)] == [[noise(n % 2)] * 3 for n in range(3)]


def test_a_fenced_worker_stores_nothing_and_stops(board):
    def lose(state):
        board.request("POST", "items/release", {"pattern": "claims/*", "expect": 1})
        return {"log": ["too late"]}

    board.post("claims/a", 0)
    saver, ran = RaftboardSaver(board), []
    with pytest.raises(raftboard.LeaseLost), board.claim("claims/a"):
        saver.run("t", chain(lose, ran.append).compile(checkpointer=saver), {"log": ["in time"]})
    assert not ran and "in time" in str(stored(board)) and "too late" not in str(stored(board))


def test_an_unlisted_type_parks_the_item_after_one_run(board):
    board.post("claims/a", {"log": []})
    saver, ran = RaftboardSaver(board), []
    graph = chain(lambda state: ran.append(1) or {"log": [Plan("x")]}).compile(checkpointer=saver)
    with pytest.raises(raftboard.Stuck):
        board.work("claims/*", lambda lease: saver.run("t", graph, lease.input), until_empty=True)
    assert ran == [1] and "RaftboardSaver(types=" in str(board.request("GET", "search", status="parked"))


def test_mistakes_name_the_next_step(board):
    with pytest.raises(RuntimeError, match="give the saver a prefix"):
        put(RaftboardSaver(board), {})
    saver = RaftboardSaver(board, prefix="threads")
    for call in latest, partial(put, values={}):
        with pytest.raises(raftboard.Error, match=r"raftboard board settings -b \S+ 'threads/\*\*:mode=shared'"):
            call(saver)
    with pytest.raises(ValueError, match="checkpointer=saver"):
        saver.run("t", conversation(1).compile(), {})
    board.post("claims/a", 0)
    with pytest.raises(ValueError, match="belong to RaftboardSaver"), board.claim("claims/a") as lease:
        lease.step("__langgraph__/records/mine", list)


def test_parallel_subgraphs_resume_after_an_interrupt(new_saver):
    def work(state):
        ran.append(state["log"][0])

    def ask(state):
        return {"log": [interrupt("first?"), interrupt("second?")] if state["log"] == [19] else []}

    def run(given):
        return (saver := new_saver()).run("t", builder.compile(checkpointer=saver), given)

    ran, builder = [], StateGraph(State).add_node("inner", chain(work, ask).compile())
    builder.add_conditional_edges(START, lambda state: [Send("inner", {"log": [n]}) for n in range(20)])
    for given, question in ({"log": []}, "first?"), ({"log": []}, "first?"), (Command(resume="a"), "second?"):
        assert [each.value for each in run(given)["__interrupt__"]] == [question]
    new_saver().prune(["t"])
    assert run(Command(resume="b")) == {"log": [*range(20), "a", "b"]}
    assert sorted(ran) == list(range(20))


def test_the_functional_api_resumes_too(new_saver):
    saver, ran, divisors = new_saver(), [], [1, 0]

    @task
    def pay(n):
        ran.append(n)
        return n

    @entrypoint(checkpointer=saver)
    def flow(n):
        return pay(n).result() / divisors.pop()

    with pytest.raises(ZeroDivisionError):
        saver.run("t", flow, 7)
    assert [saver.run("t", flow, 7), saver.run("t", flow, 7), ran] == [7, 7, [7]]


@pytest.mark.parametrize("schema", [State, Replaced])
def test_sixty_checkpoints_of_a_growing_conversation(new_saver, board, relay, schema):
    conversation(60, schema).compile(checkpointer=new_saver()).invoke({"log": []}, THREAD)
    size = board.request("GET", "counts")["bytes"]
    lines = [request.partition(b"\r\n")[0] for request in relay.requests.queue if request.startswith(b"POST ")]
    commits = sum(b"/txn" in line or b"/steps" in line for line in lines)
    saver, relay.rate = new_saver(), 10**8  # The relay counts bytes only at a rate.
    assert [message.content for message in latest(saver)["log"]] == [noise(n) for n in range(60)]
    print(f"{size} bytes in {commits} commits, and {sum(relay.carried)} bytes to resume")
    assert 480_000 < size < 3_000_000 and sum(relay.carried) < 600_000
    assert commits == 62 + 61  # One for each checkpoint, and one for each task.
    put(saver, latest(saver))
    assert board.request("GET", "counts")["bytes"] < size + 10_000


@pytest.mark.parametrize(("limit", "size"), [(512, 3000), (524_288, 1_200_000)])
def test_a_state_may_exceed_the_limit_of_a_value(new_saver, configure, limit, size):
    saver = new_saver(types=[Plan])
    odd = [b"\xff\0", "é".encode(), {1: 2, (3, 4): 5}, {"$chunks": ["x"]}, {"$type": 1}, '"$chunks":', float("inf")]
    values = {"odd": odd, "typed": [Plan("p"), {1}, datetime.now(UTC), uuid4(), 2**63, None]}
    parent = put(saver, values)
    configure(f"max_value_bytes={limit}")
    values |= {"text": noise(0, size), "wide": "\0😀" * 20_000, "list": list(range(5000))}
    values |= {"dict": {str(n): n for n in range(3000)}, "key": {noise(1, 3000): 1}}
    saver.put_writes(put(saver, values, parent, note=noise(2)), [("all", values)], "task")
    found = new_saver(types=[Plan]).get_tuple(THREAD)
    assert found.checkpoint["channel_values"] == values and found.pending_writes == [("task", "all", values)]
    assert found.metadata == {"note": noise(2)}


def test_history_can_be_listed_copied_and_deleted(new_saver, board):
    def numbers(config=THREAD, **options):
        return [each.metadata["n"] for each in saver.list(config, **options)]

    saver, at = new_saver(), [THREAD]
    for n in range(4):
        at.append(put(saver, {"text": noise(n)}, at[-1], n=n, run_id=f"run{n % 2}"))
    for value in 1, 2:
        saver.put_writes(at[-1], [("out", value), ("__error__", value)], "task")
    assert numbers(before=at[4], limit=2) == [2, 1] and numbers(filter={"run_id": "run0"}) == [2, 0]
    saver.copy_thread("t", "copy")
    saver.delete_for_runs(["run0"])
    assert numbers(None) == [3, 3, 1, 1]
    saver.delete_thread("t")
    saver.prune(["copy"])
    assert [each.pending_writes for each in saver.list(None)] == [[("task", "out", 1), ("task", "__error__", 2)]]
    assert len(stored(board)) == 3  # The checkpoint, its text and its task.
    saver.prune(["copy"], strategy="delete")
    assert not stored(board)


def test_a_thread_is_erased_by_its_pattern(on_keys, board):
    saver, other = on_keys(board), {"configurable": {"thread_id": "other"}}
    put(saver, {"text": noise(1)}, other)
    keys_of_other = stored(board)
    put(saver, {"text": noise(1)})
    board.erase(saver.pattern_of("t"))
    assert stored(board) == keys_of_other
    put(saver, {"text": noise(1)})  # This saver still remembers the erased chunks.
    assert latest(on_keys(board)) == {"text": noise(1)}
    with pytest.raises(ValueError, match="erase its item"):
        RaftboardSaver(board).pattern_of("t")


def test_a_checkpoint_needs_nothing_older_than_itself_where_keys_expire(on_keys, board, configure):
    configure("threads/**:keep_ms=30d")
    saver = on_keys(board)
    first = put(saver, {"text": noise(1)})
    older_keys = stored(board)
    second = put(saver, {"text": noise(1)}, first)
    board.erase(*older_keys)
    assert latest(on_keys(board)) == {"text": noise(1)}
    with pytest.raises(raftboard.Error, match="keep_ms would remove"):
        put(saver, {}, second, **DELTA)


def test_a_checkpoint_whose_older_parts_have_expired_does_not_load(on_keys, board):
    saver = on_keys(board)
    first = put(saver, {"text": noise(1)})
    older_keys = stored(board)
    shares_chunks = put(saver, {"text": noise(1)}, first)
    has_delta = put(saver, {}, first, **DELTA)
    board.erase(*older_keys)
    with pytest.raises(raftboard.Error, match="has lost its chunk"):
        on_keys(board).get_tuple(shares_chunks)
    with pytest.raises(raftboard.Error, match="has lost the history"):
        on_keys(board).get_tuple(has_delta)
    assert saver.get_tuple(first) is None


def test_chunks_that_another_saver_deleted_are_sent_again(new_saver):
    saver = new_saver()
    parent = put(saver, {"text": noise(2)}, put(saver, {"text": noise(1)}))
    for strategy in "keep_latest", "delete":
        new_saver().prune(["t"], strategy=strategy)
        parent = put(saver, {"text": noise(1)}, parent)
        assert latest(new_saver()) == {"text": noise(1)}


def test_a_delta_channel_keeps_its_ancestors(new_saver):
    saver, at = new_saver(), THREAD
    for n in range(5):
        at = put(saver, {"log": [n]}, at, run_id=str(n)) if n == 2 else put(saver, {}, at, run_id=str(n), **DELTA)
        saver.put_writes(at, [("log", n)], "task")
    saver.prune(["t"])
    saver.delete_for_runs(["2", "3"])
    assert [each.pending_writes[0][2] for each in saver.list(THREAD)] == [4, 3, 2]
    new_saver().delete_thread("t")
    with pytest.raises(raftboard.Error, match="delta channel"):
        put(saver, {}, at, **DELTA)


def test_pruning_beside_a_running_graph(on_keys, board, bob):
    graph, other = conversation(30).compile(checkpointer=on_keys(board)), on_keys(bob)
    with ThreadPoolExecutor() as pool:
        running = pool.submit(graph.invoke, {"log": []}, THREAD)
        while not running.done():
            other.prune(["t"])
            list(other.list(THREAD))
    assert latest(other)["log"] == running.result()["log"]


@pytest.mark.parametrize("strategy", ["keep_latest", "delete"])
def test_a_state_of_several_commits_appears_whole_and_survives_pruning(on_keys, bob, relay, strategy):
    def between_commits(request):
        if not seen:
            seen.append(latest(other))
            other.prune(["t"], strategy=strategy)
        return True

    other, seen = on_keys(bob), []
    parent = put(other, {"text": "old"})
    relay.on_answer = between_commits
    put(on_keys(relay.board), {"text": noise(0, 1_200_000)}, parent)
    assert seen == [{"text": "old"}] and latest(other) == {"text": noise(0, 1_200_000)}


def test_pruning_removes_what_a_failed_upload_left(on_keys, board, configure, monkeypatch):
    configure("max_board_bytes=1MiB")
    parent = put(saver := on_keys(board), {"text": "old"})
    with pytest.raises(raftboard.Error, match="limit_board_bytes"):
        put(saver, {"text": noise(0, 1_500_000)}, parent)
    saver.prune(["t"])
    assert len(stored(board)) > 1
    monkeypatch.setattr("raftboard._graph_storage.UPLOAD_TIME", 0)
    saver.prune(["t"])
    assert len(stored(board)) == 1 and latest(saver) == {"text": "old"}


@pytest.mark.parametrize("code", range(6))
def test_a_forged_record_imports_and_calls_nothing(on_keys, board, tmp_path, code):
    put(saver := on_keys(board), {})
    for call in ["os", "mkdir", str(tmp_path / "made"), "__call__"], ["this", "s", "", "count"]:
        forged = {"data": {"$type": [0, ["builtins", "set", [{"$type": [code, call]}]]]}}
        board.mutate(stored(board)[0], lambda record, forged=forged: record | forged)
        with pytest.raises(TypeError, match=rf"{call[0]}\.{call[1]}"):
            latest(saver)
    assert not (tmp_path / "made").exists() and "this" not in sys.modules


HOOK = """#!/bin/sh
while read -r line; do
  case $line in *hunter2*) echo '{"reject":"no passwords"}';; *) echo '{}';; esac
done
"""


@pytest.mark.parametrize("prefix", [None, "results/ann"], ids=["steps", "keys"])
@needs_shell
def test_a_hook_sees_the_text_of_a_state(binary, tmp_path, prefix):
    (tmp_path / "before-write").write_text(HOOK)
    (tmp_path / "before-write").chmod(0o755)
    with Cluster(binary, tmp_path, 1, False, ("--hooks=.",)) as node, node.operator(name="ann") as board:
        board.post("claims/a", 0)
        with board.claim("claims/a") as lease:
            put(saver := RaftboardSaver(board, prefix=prefix), {"text": "harmless"})
            for secret in AIMessage("hunter2"), b"\xffhunter2", "x" * 16_380 + "hunter2":  # The last one is cut there.
                with pytest.raises(raftboard.Error, match="no passwords"):
                    put(saver, {"text": secret})
            assert latest(saver) == {"text": "harmless"}
            lease.complete()


@pytest.mark.parametrize(("in_a_node", "runs"), [(True, [1, 2]), (False, [1])])
def test_a_later_attempt_has_the_files_of_its_graph(board, in_a_node, runs):
    saver, ran = RaftboardSaver(board), []

    def job(lease):
        def node(_):
            ran.append(lease.attempt)
            (lease.output_dir / "a.txt").touch() if in_a_node else None

        for _ in range(2):
            saver.run("t", chain(node).compile(checkpointer=saver), {"log": []})
        (lease.output_dir / "b.txt").touch()
        assert lease.attempt > 1

    board.post("claims/a", 0)
    board.work("claims/*", job, until_empty=True, max_attempts=2, retry_after=0)
    assert (ran, len(board.get("claims/a").attachments)) == (runs, 1 + in_a_node)


@pytest.mark.parametrize("in_a_node", [True, False])
def test_files_and_an_open_question(board, in_a_node):
    def draft(state):
        (lease.output_dir / "a.txt").touch() if in_a_node else None
        return {"log": [lease.generation]}

    saver = RaftboardSaver(board)
    graph = chain(draft, lambda _: {"log": [interrupt("good?")]}).compile(checkpointer=saver)
    board.post("claims/a", 0)
    with board.claim("claims/a") as lease:
        saver.run("t", graph, {"log": []})
        (lease.output_dir / "b.txt").touch()
        saver.run("t", graph, Command(resume="yes"))
    with board.claim("claims/a") as lease:
        if in_a_node:
            with pytest.raises(ValueError, match="first run it with its input"):
                saver.run("t", graph, Command(resume="yes"))
        assert saver.run("t", graph, {"log": []})["log"] == ([2] if in_a_node else [1, "yes"])
    assert ("resumes from its last checkpoint" in str(board.logs("claims/a").json)) != in_a_node
