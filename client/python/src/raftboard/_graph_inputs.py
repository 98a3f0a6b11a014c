"""Tells whether a LangGraph thread is resumed with the same input with which it began."""

from typing import Any

from ._graph_records import digest
from ._records import encode


def fingerprint(tree: Any) -> str:
    """Return the same text for equal inputs in every process. The `tree` is an input as the saver stores it."""
    return digest(_canonical(tree))


def _canonical(tree: Any) -> Any:
    # Remove what differs between equal inputs: the order of sets and keys, and the ids of messages.
    # The saver stores a set under "$type", and a dict whose keys are not plain texts under "$pairs".
    match tree:
        case {"$type": [_, ["builtins", "set" | "frozenset", members]]} | {"$pairs": members}:
            return {"$unordered": sorted(map(_canonical, members), key=encode)}
        case {"id": _, **message} if "additional_kwargs" in message:  # LangGraph gives each message a random id.
            return _canonical(message)
        case dict():
            return {key: _canonical(tree[key]) for key in sorted(tree)}
        case list():
            return [_canonical(each) for each in tree]
    return tree
