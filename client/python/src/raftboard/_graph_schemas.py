"""Finds the classes that a graph's schemas name. They come from the program, and never from a stored checkpoint."""

import gc
import sys
from collections.abc import Iterator, Mapping
from dataclasses import is_dataclass
from enum import Enum
from typing import Any, get_args, get_origin, get_type_hints

from langgraph.pregel import Pregel

from ._differences import is_secret

_GRAPH_ATTRIBUTES = {"nodes", "channels", "input_channels", "trigger_to_nodes"}


def classes_for(saver: object) -> set[type]:
    """Return the classes in the schemas of the graphs that use this saver.

    LangGraph does not tell a saver which graph calls it, so this looks for the graphs that refer to the saver.

    That takes a pass over the heap, so call it only when a state holds a class that is not known yet.
    """
    hints: list[Any] = []
    for referrer in gc.get_referrers(saver):
        graph = vars(referrer) if issubclass(type(referrer), Pregel) else referrer  # It may be the graph's __dict__.
        if type(graph) is dict and graph.get("checkpointer") is saver and graph.keys() >= _GRAPH_ATTRIBUTES:
            hints += _hints_of_graph(graph)
    seen: dict[int, Any] = {}  # A hint need not be hashable.
    while hints:
        if id(hint := hints.pop()) not in seen:
            seen[id(hint)] = hint
            hints += _hints_inside(hint)
    return {hint for hint in seen.values() if _is_data_class(hint) and _can_be_found(hint)}


def _hints_of_graph(graph: Mapping[str, Any]) -> Iterator[Any]:
    yield from getattr(graph.get("builder"), "schemas", ())
    for channel in graph["channels"].values():
        yield getattr(channel, "ValueType", None)
    for node in graph["nodes"].values():
        for subgraph in node.subgraphs:
            if isinstance(subgraph, Pregel):
                yield from _hints_of_graph(vars(subgraph))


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
