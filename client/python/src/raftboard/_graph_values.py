"""Spells LangGraph's msgpack as JSON, so that hooks can read it and nothing in it escapes the list of types."""

import math
from collections.abc import Iterable
from functools import partial
from typing import Any, NamedTuple

import ormsgpack
from langgraph.checkpoint.serde.jsonplus import JsonPlusSerializer

_METHOD_CALL, _NUMPY_ARRAY, _DELTA_SNAPSHOT = 3, 6, 7  # LangGraph's other extension types call a class by name.


class _Extension(NamedTuple):
    code: int
    data: bytes


_pack = partial(ormsgpack.packb, option=ormsgpack.OPT_NON_STR_KEYS)
_unpack = partial(ormsgpack.unpackb, ext_hook=_Extension, option=ormsgpack.OPT_NON_STR_KEYS)


class Values:
    def __init__(self, types: Iterable[type]) -> None:
        try:  # The store works with older versions too.
            from langgraph.checkpoint.serde._msgpack import SAFE_MSGPACK_METHODS, SAFE_MSGPACK_TYPES
        except ImportError as error:
            raise ImportError("RaftboardSaver needs langgraph-checkpoint 4.0.1 or later: upgrade it") from error
        own = {(each.__module__, each.__name__) for each in types}
        self._allowed = SAFE_MSGPACK_TYPES | SAFE_MSGPACK_METHODS | own
        self.serde = JsonPlusSerializer(allowed_msgpack_modules=own)

    def dump(self, value: Any) -> Any:
        return self._spell(_unpack(self.serde.dumps_typed([value])[1]))[0]  # A list always becomes msgpack.

    def load(self, tree: Any) -> Any:
        return self.serde.loads_typed(("msgpack", _pack(self._restore(tree))))

    def _spell(self, value: Any) -> Any:
        match value:
            case _Extension(code, data):
                return {"$type": [code, self._checked(code, self._spell(_unpack(data)))]}
            case list() | tuple():
                return [self._spell(each) for each in value]
            case dict() if all(isinstance(key, str) and len(key) <= 40 and key[:1] != "$" for key in value):
                return {key: self._spell(each) for key, each in value.items()}
            case dict():  # A long key may have to be cut like any other text.
                return {"$pairs": self._spell(list(value.items()))}
            case bytes():
                encoding = "utf-8" if value.decode(errors="ignore").encode() == value else "latin-1"
                return {"$bytes": [encoding, value.decode(encoding)]}
            case float() if not math.isfinite(value):
                return {"$float": str(value)}
        return value

    def _restore(self, tree: Any) -> Any:
        match tree:
            case {"$type": [code, content]}:
                value = ormsgpack.Ext(code, _pack(self._restore(self._checked(code, content))))
                # LangGraph turns a value into None if its constructor raises.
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
                return tuple(self._restore(each) for each in tree)  # It may be a key.
        return tree

    def _checked(self, code: int, content: Any) -> Any:
        """LangGraph would store any type, and turn an unlisted one into a dict only when a job resumes."""
        if code not in (_NUMPY_ARRAY, _DELTA_SNAPSHOT):
            name = tuple(map(str, content[:2] + (content[3:4] if code == _METHOD_CALL else [])))
            if name not in self._allowed:
                raise TypeError(f"the state holds a {'.'.join(name)}: if it should, add it to RaftboardSaver(types=)")
        return content
