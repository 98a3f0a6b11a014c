"""Converts the values of a LangGraph graph between its msgpack and JSON.

As JSON, a checkpoint can be read by the nodes' hooks, and every class in it is checked against the allowed ones. Those
include the classes that the graph's schemas name, which come from the program and never from a stored checkpoint.
"""

import math
import sys
import threading
import traceback
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from dataclasses import is_dataclass
from enum import Enum
from functools import partial
from typing import Any, NamedTuple, TypeGuard, get_args, get_origin, get_type_hints
from weakref import WeakSet

import ormsgpack
from langgraph.checkpoint.serde.jsonplus import JsonPlusSerializer
from langgraph.pregel import Pregel

from ._graph_storage import digest
from ._records import encode
from ._values import SECRET_ADVICE, Difference, differences, fields_of, is_answer_class, is_secret

# These are the codes of LangGraph's extension types in msgpack. All types but an array and a snapshot name a class:
# their content is [module, class, data], and a method call has the method's name as a fourth member.
_ONE_ARGUMENT, _MODEL = 0, 5
_METHOD_CALL, _NUMPY_ARRAY, _DELTA_SNAPSHOT = 3, 6, 7


class _Extension(NamedTuple):
    code: int
    data: bytes


_pack = partial(ormsgpack.packb, option=ormsgpack.OPT_NON_STR_KEYS)
_unpack = partial(ormsgpack.unpackb, ext_hook=_Extension, option=ormsgpack.OPT_NON_STR_KEYS)


class Values:
    def __init__(self, types: Iterable[type], schema_classes: Callable[[], Iterable[type]]) -> None:
        # This import comes late because the LangGraph store, unlike the saver, also works with versions that lack it.
        try:
            from langgraph.checkpoint.serde._msgpack import SAFE_MSGPACK_METHODS, SAFE_MSGPACK_TYPES
        except ImportError as error:
            raise ImportError("RaftboardSaver needs langgraph-checkpoint 4.0.1 or later: upgrade it") from error
        self._allowed = SAFE_MSGPACK_TYPES | SAFE_MSGPACK_METHODS
        self._schema_classes = schema_classes
        self._allowing = threading.Lock()
        self._allow([tuple, *types])

    def dump(self, value: Any) -> Any:
        """Turn a value into JSON, with the details that LangGraph's own form leaves out."""
        return self._exact(value, self.dump_as_langgraph(value))

    def dump_as_langgraph(self, value: Any) -> Any:
        # The value is wrapped in a list, because LangGraph always turns a list into msgpack.
        _, packed = self.serde.dumps_typed([value])
        return self._spell(_unpack(packed))[0]

    def load(self, tree: Any) -> Any:
        data = _pack(self._restore(tree))  # This may allow further classes, and so replace the serializer.
        return self.serde.loads_typed(("msgpack", data))

    def losses(self, value: Any, path: str) -> list[Difference]:
        """Say how a resumed graph would see the value differently."""
        tree = self.dump(value)
        try:
            found = list(differences(value, self.load(tree), path))
        except (TypeError, ValueError) as error:
            return [Difference(path, "cannot be read back", str(error))]
        # The graph goes on in another thread, and may have changed the value meanwhile, as by giving a message its id.
        # So the differences count only if the value still gives the same JSON.
        return found if found and self.dump(value) == tree else []

    def _exact(self, value: Any, tree: Any) -> Any:
        """Add what LangGraph's form leaves out: tuples, aliases, and the classes of the values inside a model.

        `tree` is the JSON of `value` in that form. The two are walked side by side.
        """
        held = fields_of(value)
        match tree:
            case list() if isinstance(value, list | tuple | set | frozenset | deque) and len(value) == len(tree):
                members = [self._exact(*pair) for pair in zip(list(value), tree, strict=False)]
                return {"$type": [_ONE_ARGUMENT, ["builtins", "tuple", members]]} if type(value) is tuple else members
            case {"$type": [code, [str() as module, name, content, *rest]]} if name == type(value).__name__:
                if held is not None and isinstance(content, dict):
                    content = self._exact_fields(value, held, content)
                else:
                    content = self._exact(value if held is None else list(held.values()), content)
                return {"$type": [code, [module, name, content, *rest]]}
            case {"$pairs": pairs} if isinstance(value, dict):
                members = self._exact(list(value.values()), [member for _, member in pairs])
                return {"$pairs": [[key, member] for (key, _), member in zip(pairs, members, strict=True)]}
            case dict() if isinstance(value, dict):
                return {key: self._exact(value.get(key), each) for key, each in tree.items()}
            case dict() if held is not None and "$type" not in tree:  # The enclosing model has turned it into a dict.
                return self._exact_fields(value, held, tree)
        return tree

    def _exact_fields(self, value: Any, held: dict[str, Any], tree: dict[str, Any]) -> dict[str, Any]:
        declared = getattr(type(value), "model_fields", {})
        exact = {}
        takes_aliases = getattr(value, "model_config", {}).get("validate_by_alias", True)
        for name, each in tree.items():
            field = declared.get(name)
            if field and is_answer_class(type(value)) and name not in value.model_fields_set:
                # A model's server sent this response without the field. The field must not appear when the response
                # is sent back to that server in a later request.
                continue
            alias = field.validation_alias if field and takes_aliases else None
            if field and _has_open_type(field.annotation):
                each = self._with_classes(held[name], each)
            exact[alias if _is_plain_key(alias) else name] = self._exact(held.get(name), each)
        return exact

    def _with_classes(self, value: Any, tree: Any) -> Any:
        """Add the classes of allowed models to the JSON of a field whose type, such as Any, does not tell them.

        This adds no data, so fields that a model hides stay hidden.
        """
        if isinstance(value, list | tuple) and isinstance(tree, list) and len(value) == len(tree):
            return [self._with_classes(*pair) for pair in zip(value, tree, strict=False)]
        if isinstance(value, dict) and isinstance(tree, dict):
            return {key: self._with_classes(value.get(key), each) for key, each in tree.items()}
        name = type(value).__module__, type(value).__name__
        if hasattr(type(value), "model_fields") and isinstance(tree, dict) and self._is_allowed(name):
            return {"$type": [_MODEL, [*name, tree, "model_validate_json"]]}
        return tree

    def _spell(self, value: Any) -> Any:
        """Turn unpacked msgpack into JSON. What JSON lacks becomes an object with one key that begins with $."""
        match value:
            case _Extension(code, data):
                return {"$type": [code, self._checked(code, self._spell(_unpack(data)))]}
            case list() | tuple():
                return [self._spell(each) for each in value]
            case dict() if all(map(_is_plain_key, value)):
                return {key: self._spell(each) for key, each in value.items()}
            # A key that is long, is no text or begins with $ is stored as a value. A long one can then be cut into
            # chunks like any other text.
            case dict():
                return {"$pairs": self._spell(list(value.items()))}
            case bytes():
                encoding = "utf-8" if value.decode(errors="ignore").encode() == value else "latin-1"
                return {"$bytes": [encoding, value.decode(encoding)]}
            case float() if not math.isfinite(value):
                return {"$float": str(value)}
        return value

    def _restore(self, tree: Any) -> Any:
        """Undo `_spell`."""
        match tree:
            case {"$type": [code, content]}:
                value = ormsgpack.Ext(code, _pack(self._restore(self._checked(code, content))))
                # The codes below _METHOD_CALL call a constructor. If that raises, LangGraph silently gives None.
                if code < _METHOD_CALL and self.serde.loads_typed(("msgpack", _pack(value))) is None:
                    raise TypeError(f"{content[1]} does not take its stored fields: accept them, or use a new thread")
                return value
            case {"$pairs": pairs}:
                return dict(self._restore(pairs))
            case {"$bytes": ["utf-8" | "latin-1" as encoding, text]}:
                return text.encode(encoding)
            case {"$float": text}:
                return float(text)
            case dict():
                return {key: self._restore(each) for key, each in tree.items()}
            case list():
                return tuple(self._restore(each) for each in tree)  # A tuple, since it may be a dict's key.
        return tree

    def _checked(self, code: int, content: Any) -> Any:
        """Raise TypeError unless the class of an extension is allowed.

        LangGraph itself would store any class. It would turn an unlisted one into a dict, but only when a job resumes.
        """
        if code not in (_NUMPY_ARRAY, _DELTA_SNAPSHOT):
            name = tuple(map(str, content[:2] + (content[3:4] if code == _METHOD_CALL else [])))
            if not self._is_allowed(name):
                raise TypeError(f"the state holds a {'.'.join(name)}, which is not JSON: {_advice_for(*name[:2])}")
        return content

    def _is_allowed(self, name: tuple[str, ...]) -> bool:
        if name not in self._allowed:
            self._allow(self._schema_classes())
        return name in self._allowed

    def _allow(self, types: Iterable[type]) -> None:
        with self._allowing:
            allowed = self._allowed | {(each.__module__, each.__name__) for each in types}
            self.serde = JsonPlusSerializer(allowed_msgpack_modules=allowed)
            self._allowed = allowed  # This comes last, so that no other thread reads with the old serializer.


def _is_plain_key(key: object) -> TypeGuard[str]:
    return isinstance(key, str) and len(key) <= 40 and key[:1] != "$"


def _has_open_type(hint: Any) -> bool:
    return hint in (Any, object, dict, list, tuple) or any(map(_has_open_type, get_args(hint)))


def _advice_for(module: str, name: str) -> str:
    kind = getattr(sys.modules.get(module), "__dict__", {}).get(name)  # A stored name must not set off a lazy import.
    if isinstance(kind, type) and is_secret(kind):
        return SECRET_ADVICE
    return "define it at the top of a module, and name it in the state's schema or in RaftboardSaver(types=)"


# The classes in a graph's schemas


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


# Fingerprints of inputs


def fingerprint(tree: Any) -> str:
    """Return the same text for equal inputs in every process. The `tree` is an input as the saver stores it.

    This tells whether a thread is resumed with the same input with which it began.
    """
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
