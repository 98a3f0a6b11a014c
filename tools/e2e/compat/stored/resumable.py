"""Leaves steps and LangGraph checkpoints half done, or resumes them and prints what ran.

    resumable.py begin|resume TAG...

make.sh puts a copy of this script into each archive of a release's stored data. The mode "begin" runs with that
release's Python package. The tests run the mode "resume" with the script and the package of this tree.
"""

import operator
import sys
import zlib
from contextlib import suppress
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Annotated, Any, TypedDict

from langchain_core.messages import AIMessage
from langgraph.graph import START, StateGraph
from langgraph.types import Command, interrupt

import raftboard
from raftboard.langgraph import RaftboardSaver, RaftboardStore

MODE, *TAGS = sys.argv[1:]
DUE = datetime(2026, 1, 2, tzinfo=UTC)
LONG_TEXT = "Zürich " * 3000  # The saver stores a text of this size apart from its checkpoint.


class OutageError(Exception):
    pass


@dataclass
class Plan:
    made_in: str
    due: datetime


class State(TypedDict):
    log: Annotated[list[Any], operator.add]


def plan(_: State) -> State:
    return {"log": [Plan(MODE, DUE), AIMessage(LONG_TEXT, id="m1")]}


def read(_: State) -> State:
    return {"log": [f"read in {MODE}"]}


def write(_: State) -> State:
    if MODE == "begin":
        raise OutageError
    return {"log": [f"written in {MODE}"]}


def ask(_: State) -> State:
    return {"log": [interrupt("May it go out?")]}


def graphs(saver: RaftboardSaver) -> dict[str, Any]:
    """Build a graph that ends, one that fails in a subgraph, and one that asks a question in one of two branches."""
    inner = StateGraph(State).add_sequence([read, write]).add_edge(START, "read").compile()
    builders = {
        "finished": StateGraph(State).add_sequence([plan, read]),
        "failed": StateGraph(State).add_sequence([plan, ("inner", inner)]),
        "asking": StateGraph(State).add_sequence([plan, ask]).add_node(read).add_edge("plan", "read"),
    }
    return {name: builder.add_edge(START, "plan").compile(checkpointer=saver) for name, builder in builders.items()}


def run_graphs(saver: RaftboardSaver, tag: str) -> None:
    for name, graph in graphs(saver).items():
        thread = f"{tag}-{name}"
        with suppress(OutageError):
            state = saver.run(thread, graph, {"log": [tag]})
            if MODE == "resume" and "__interrupt__" in state:
                state = saver.run(thread, graph, Command(resume=f"{state['__interrupt__'][0].value} Yes."))
            print(thread, [brief(part) for part in state["log"]])


def brief(part: Any) -> Any:
    return (part.id, zlib.crc32(part.text.encode())) if isinstance(part, AIMessage) else part


def run_item(board: raftboard.Board, tag: str) -> None:
    with board.claim(f"claims/graph-{tag}") as lease:
        print(lease.step("plain", lambda: {"made_in": MODE}))
        print(lease.step("typed", lambda: Plan(MODE, DUE), returns=Plan))
        run_graphs(RaftboardSaver(board, types=[Plan]), tag)
        if MODE == "begin":
            lease.release()
        else:
            lease.complete()


def main() -> None:
    with raftboard.connect() as board:
        store = RaftboardStore(board)
        for tag in TAGS:
            if MODE == "begin":
                board.post(f"claims/graph-{tag}", tag)
                store.setup()
                store.put(("users",), tag, {"likes": "tea"})
            run_item(board, tag)
            run_graphs(RaftboardSaver(board, prefix="threads", types=[Plan]), tag)
            print(store.get(("users",), tag).value)


if __name__ == "__main__":
    main()
