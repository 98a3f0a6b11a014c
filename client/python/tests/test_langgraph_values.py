"""A resumed graph gets the state that it stored, and a thread answers only its own input."""

import asyncio
import gc
from collections.abc import Sequence
from dataclasses import dataclass
from enum import Enum
from typing import Any, NamedTuple, NotRequired, TypedDict

import pytest
from langchain_core.messages import HumanMessage
from langgraph.checkpoint.memory import InMemorySaver
from langgraph.func import entrypoint
from langgraph.graph import START, MessagesState, StateGraph
from langgraph.types import Command, Send, interrupt
from pydantic import BaseModel
from test_langgraph_saver import THREAD, chain, conversation, latest, put, stored
from test_step_values import MESSAGES, Aliased, Dog, Excluded, Home, Login, Private
from test_steps import THRICE

import raftboard
from raftboard.langgraph import RaftboardSaver

PREFIX = "results/alice"


class Mood(Enum):
    GOOD = 1


class Span(NamedTuple):
    ends: tuple[int, int]


@dataclass
class Note:
    mood: Mood
    span: Span


class Box(BaseModel):
    content: Any


class Notes(TypedDict):
    notes: NotRequired[Sequence[Note] | None]


NOTE = Note(Mood.GOOD, Span((1, 2)))


def one_node(schema, node):
    return StateGraph(schema).add_node("only", node).add_edge(START, "only")


def echo(saver):
    return chain(lambda state: {"log": [f"about {state['log'][-1]}"]}).compile(saver)


def parked_reason(board, job):
    board.post("claims/a", 0)
    with pytest.raises(raftboard.Stuck):
        board.work("claims/*", job, **THRICE)
    [row] = board.claims(state="parked")
    assert row["attempts"] == 1
    return row["reason"]


@pytest.mark.parametrize("way", ["run", "invoke", "ainvoke"])
def test_classes_of_the_schema_need_no_list(board, way):
    builder = one_node(Notes, lambda _: {"notes": [NOTE]})
    graph = builder.compile(saver := RaftboardSaver(board, prefix=PREFIX))
    if way == "run":
        saver.run("t", graph, {})
    elif way == "invoke":
        graph.invoke({}, THREAD)
    else:
        asyncio.run(graph.ainvoke({}, THREAD))
    assert builder.compile(RaftboardSaver(board, prefix=PREFIX)).get_state(THREAD).values == {"notes": [NOTE]}
    with pytest.raises(TypeError, match="types="):
        latest(RaftboardSaver(board, prefix=PREFIX))


@pytest.mark.parametrize("way", ["run", "invoke", "ainvoke", "get_state", "get_state_history"])
def test_a_program_that_freezes_its_heap_resumes(board, request, way):
    builder = one_node(Notes, lambda _: {"notes": [NOTE]})
    builder.compile(RaftboardSaver(board, prefix=PREFIX)).invoke({}, THREAD)
    graph = builder.compile(saver := RaftboardSaver(board, prefix=PREFIX))
    request.addfinalizer(gc.unfreeze)
    gc.freeze()
    ways = {
        "run": lambda: saver.run("t", graph, {}),
        "invoke": lambda: graph.invoke(None, THREAD),
        "ainvoke": lambda: asyncio.run(graph.ainvoke(None, THREAD)),
        "get_state": lambda: graph.get_state(THREAD).values,
        "get_state_history": lambda: next(graph.get_state_history(THREAD)).values,
    }
    assert ways[way]() == {"notes": [NOTE]}


def test_the_input_of_a_wrapped_graph_may_hold_its_classes(board):
    graph = one_node(Notes, lambda _: {}).compile(saver := RaftboardSaver(board, prefix=PREFIX))
    assert saver.run("t", graph.with_listeners(), {"notes": [NOTE]}) == {"notes": [NOTE]}


def test_subgraphs_and_entrypoints_have_schemas_too(board):
    saver = RaftboardSaver(board, prefix=PREFIX)
    graph = chain(one_node(Notes, lambda _: {"notes": [NOTE]}).compile()).compile(saver)
    assert saver.run("nested", graph, {"log": [1]}) == {"log": [1]}

    @entrypoint(checkpointer=saver)
    def flow(name: str) -> Dog:
        return Dog(name=name)

    assert [saver.run("flow", flow, "Bo") for _ in range(2)] == [Dog(name="Bo")] * 2


def test_a_saver_keeps_tuples_aliases_and_the_classes_inside_a_model(board):
    saver = RaftboardSaver(board, prefix=PREFIX, types=[Aliased, Box, Dog])
    values = {"plain": {1: (2, [(3,)]), (4, 5): {(6, 7)}}, "box": Box(content=[(Dog(),)]), "send": Send("a", (1,))}
    put(saver, values := values | {"messages": MESSAGES, "aliased": Aliased(pageCount=2)})
    assert latest(saver) == values


LOSSES = [
    (Home(pet=Dog()), ".pet would turn from Dog into Animal"),
    (Excluded(raw="hunter2"), ".raw is excluded"),
    (Private().holding("hunter2"), "._raw is private"),
]


@pytest.mark.parametrize(("value", "words"), [*LOSSES, (Login(password="hunter2"), "leave the secret out")])
def test_a_state_that_would_resume_changed_parks_the_item(board, value, words):
    class Holder(TypedDict):
        held: type(value)

    graph = one_node(Holder, lambda _: {"held": value}).compile(saver := RaftboardSaver(board))
    reason = parked_reason(board, lambda _: saver.run("t", graph, {}))
    assert words in reason and "JSON" in reason and "hunter2" not in f"{reason} {stored(board)}"


class Pages(BaseModel):
    numbers: list[int]


@pytest.mark.filterwarnings("ignore:Pydantic serializer warnings")
def test_a_tuple_that_would_resume_as_a_list_is_refused(board):
    saver = RaftboardSaver(board, prefix=PREFIX, types=[Pages])
    with pytest.raises(TypeError, match="from tuple into list: use a list"):
        put(saver, {"pages": Pages.model_construct(numbers=(1, 2))})


def test_a_failed_task_keeps_the_mark_that_leads_to_its_error_handler(board):
    """LangGraph 1.2 makes these writes. Without the second, a resume runs the failed node again."""
    found = []
    for saver in InMemorySaver(), RaftboardSaver(board, prefix=PREFIX):
        at = put(saver, {}, {"configurable": {"thread_id": "t", "checkpoint_ns": ""}})
        saver.put_writes(at, [("__error__", ValueError("declined")), ("__error_source_node__", "charge")], "task")
        found.append(saver.get_tuple(at).pending_writes)
    assert found[0] == found[1]


@pytest.mark.parametrize("failing", ["plan", "inner", "last"])
def test_a_resume_equals_that_of_the_saver_in_memory(board, caplog, failing):
    def history(saver):
        def node(name):
            def run(state):
                ran.append(name)
                if name == failing and ran.count(name) == 1:
                    raise ConnectionError
                return {"log": [interrupt("go on?") if name == "ask" else name]}

            return run

        ran, inner = [], chain(node("first"), node("inner")).compile()
        graph = chain(node("plan"), inner, node("last"), node("ask")).compile(saver)
        with pytest.raises(ConnectionError):
            graph.invoke({"log": []}, THREAD)
        graph.invoke(None, THREAD)
        graph.invoke(Command(resume="yes"), THREAD)
        return ran, [(each.values, each.next, each.metadata) for each in graph.get_state_history(THREAD)]

    assert history(RaftboardSaver(board, prefix=PREFIX)) == history(InMemorySaver())
    assert not caplog.text


@pytest.mark.parametrize("past", ["run", "pruned", "invoke", "two turns"])
def test_a_thread_does_not_answer_a_new_input_in_silence(board, caplog, past):
    graph = echo(saver := RaftboardSaver(board, prefix=PREFIX))
    tea, coffee = {"log": ["tea"]}, {"log": ["coffee"]}
    if past == "two turns":
        saver.run("t", graph, coffee)
    answer = saver.run("t", graph, tea) if past in ("run", "pruned") else graph.invoke(tea, THREAD)
    if past == "pruned":
        saver.prune(["t"])
    assert saver.run("t", graph, tea) == saver.run("t", graph, None) == answer and not caplog.text
    with pytest.raises(ValueError, match="its own thread id"):
        saver.run("t", graph, coffee)


def test_a_thread_whose_input_is_gone_takes_none(board):
    graph = echo(saver := RaftboardSaver(board, prefix=PREFIX))
    graph.invoke({"log": ["tea"]}, THREAD)
    saver.prune(["t"])
    with pytest.raises(ValueError, match=r"no longer known.*pass None"):
        saver.run("t", graph, {"log": ["coffee"]})
    assert saver.run("t", graph, None) == {"log": ["tea", "about tea"]}


def test_a_job_that_gives_one_thread_two_inputs_is_parked(board):
    graph = echo(saver := RaftboardSaver(board))
    reason = parked_reason(board, lambda _: [saver.run("t", graph, {"log": [each]}) for each in ("tea", "coffee")])
    assert "its own thread id" in reason


def test_a_later_attempt_resumes_although_its_input_names_the_attempt(board, caplog):
    divisors = [1, 0]
    graph = chain(lambda _: {"log": [5 // divisors.pop()]}).compile(saver := RaftboardSaver(board))
    board.post("claims/a", 0)
    board.work("claims/*", lambda lease: saver.run("t", graph, {"log": [lease.attempt]}), **THRICE)
    assert board.get("claims/a").value == {"log": [1, 5]} and "another input" in caplog.text


def test_an_input_is_the_same_whatever_its_order_and_the_ids_of_its_messages(board, caplog):
    first = {"messages": [HumanMessage("hi"), ("user", "ho")], "set": {0, 8}, "keys": {1: 1, 2: 2}}
    second = {"keys": {2: 2, 1: 1}, "set": {8} | {0}, "messages": [HumanMessage("hi"), ("user", "ho")]}
    for given in first, second:
        saver = RaftboardSaver(board, prefix=PREFIX)
        saver.run("t", one_node(MessagesState, lambda _: {"messages": [("ai", "hello")]}).compile(saver), given)
    assert not caplog.text


def test_a_graph_at_its_recursion_limit_is_parked(board):
    graph = conversation(100).compile(saver := RaftboardSaver(board))
    reason = parked_reason(board, lambda _: saver.run("t", graph, {"log": []}, {"recursion_limit": 4}))
    assert "recursion_limit" in reason
