"""Finds the classes that a graph's schemas name. They come from the program, and never from a stored checkpoint."""

import sys
import threading
import traceback
from collections.abc import Iterator
from dataclasses import is_dataclass
from enum import Enum
from typing import Any, get_args, get_origin, get_type_hints
from weakref import WeakSet

from langgraph.pregel import Pregel

from ._differences import is_secret


class KnownGraphs:
    """The graphs that have used one saver. Any thread may use it."""

    def __init__(self) -> None:
        self._graphs: WeakSet[Any] = WeakSet()
        self._lock = threading.Lock()

    def add(self, graph: object) -> None:
        if isinstance(graph, Pregel):
            with self._lock:
                self._graphs.add(graph)

    def add_callers(self) -> None:
        """Add the graphs whose methods have led to this call.

        LangGraph does not tell a saver which graph it serves. But each method of a graph that uses checkpoints begins
        by reading one, and does so from its own thread and task.
        """
        for frame, _ in traceback.walk_stack(sys._getframe()):
            if frame.f_globals.get("__name__") == Pregel.__module__:
                self.add(frame.f_locals.get("self"))

    def classes(self) -> set[type]:
        """Return the classes in the graphs' schemas."""
        with self._lock:
            graphs = list(self._graphs)
        return _classes_in([hint for graph in graphs for hint in _hints_of_graph(graph)])


def _classes_in(hints: list[Any]) -> set[type]:
    seen: dict[int, Any] = {}  # A hint need not be hashable.
    while hints:
        if id(hint := hints.pop()) not in seen:
            seen[id(hint)] = hint
            hints += _hints_inside(hint)
    return {hint for hint in seen.values() if _is_data_class(hint) and _can_be_found(hint)}


def _hints_of_graph(graph: Any) -> Iterator[Any]:
    yield from getattr(getattr(graph, "builder", None), "schemas", ())
    for channel in graph.channels.values():
        yield getattr(channel, "ValueType", None)
    for node in graph.nodes.values():
        for subgraph in node.subgraphs:
            if isinstance(subgraph, Pregel):
                yield from _hints_of_graph(subgraph)


def _hints_inside(hint: Any) -> list[Any]:
    if origin := get_origin(hint):
        return [origin, *get_args(hint)]
    if isinstance(hint, Enum):  # It is the value of a Literal.
        return [type(hint)]
    if not isinstance(hint, type):  # A NewType and a `type` statement stand for another hint.
        return [getattr(hint, "__supertype__", None), getattr(hint, "__value__", None)]
    if hasattr(hint, "model_fields"):
        return [field.annotation for field in hint.model_fields.values()]
    if not (_is_data_class(hint) or issubclass(hint, dict)):
        return []
    try:
        return list(get_type_hints(hint).values())
    # An annotation refers to a class that only a type checker can see. Such a class is not found here, so the saver
    # refuses to store it unless the program lists it in `types`.
    except NameError:
        return list(hint.__annotations__.values())


def _is_data_class(hint: Any) -> bool:
    """Whether a state may hold this class. A secret does not count, because LangGraph would store its text."""
    if not isinstance(hint, type) or is_secret(hint):
        return False
    is_model_or_named_tuple = hasattr(hint, "model_fields") or hasattr(hint, "_fields")
    return is_dataclass(hint) or issubclass(hint, Enum) or is_model_or_named_tuple


def _can_be_found(kind: type) -> bool:
    """Whether LangGraph can find the class again, which it looks up by its module and its name."""
    return getattr(sys.modules.get(kind.__module__), kind.__name__, None) is kind
