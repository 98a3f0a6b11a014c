"""Python's words for the next step after the usual first mistakes. The node's own hints name HTTP routes."""

import shlex

from ._records import Object

_MODE_OF_ROUTE = {"keys": "shared", "append": "append", "items": "leased", "claims": "leased"}
_CALLS_OF_MODE = {"append": "board.append", "leased": "board.post or board.claim"}


def python_hint(problem: Object, board: str, path: str) -> str:
    code, field, key = problem["code"], problem.get("field", ""), problem.get("key", "")
    route = path.partition("/")[0]
    if code == "bad_request" and field == "if_version":
        return "pass if_version=board.get(key).version, or use board.mutate(key, function)"
    if code == "undeclared_namespace" and key and route in _MODE_OF_ROUTE:
        folder, slash, _ = key.partition("/")
        namespace = shlex.quote(f"{folder}{'/**' if slash else ''}:mode={_MODE_OF_ROUTE[route]}")
        command = f"raftboard board settings -b {board} {namespace}"
        return f"use a key that board.prompt() lists, or have an operator run `{command}`"
    if code == "wrong_mode" and field and field != _MODE_OF_ROUTE.get(route, field):
        calls = _CALLS_OF_MODE.get(field, "board.set")
        return f"{key} takes {calls}; board.prompt() lists the other keys"
    if code == "no_lease" and route == "keys" and "your_lease" not in problem:
        return f"add an item with board.post, or pass lease=lease.handle inside `with board.claim({key!r}) as lease:`"
    return str(problem.get("hint", ""))
