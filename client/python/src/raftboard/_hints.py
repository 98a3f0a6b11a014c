"""Rewrites the hints of common refusals so that they suggest Python calls or commands, and not HTTP routes."""

import shlex

from ._records import Object
from ._request import Request

_QUEUE_ROUTES = ("items", "claims", "results", "queue", "queues")
_MODE_OF_ROUTE = {"keys": "shared", "append": "append", "find": "append"} | dict.fromkeys(_QUEUE_ROUTES, "leased")
_CALLS_OF_MODE = {"append": "board.append", "leased": "board.post or board.claim"}


def python_hint(problem: Object, request: Request) -> str:
    code, field, key = problem["code"], problem.get("field", ""), problem.get("key", "")
    route, _, named = request.path.partition("/")
    if (code, field, route) == ("bad_request", "if_version", "keys"):
        return delete_hint(named) if request.method == "DELETE" else replace_hint(named)
    if (code, route) == ("bad_key", "keys") and "*" in named:
        call = f"board.delete_all({named!r})" if request.method == "DELETE" else f"board.entries({named!r})"
        return f"this takes one key, and `{call}` a pattern"
    if code == "wrong_mode" and field and field != _MODE_OF_ROUTE.get(route, field):
        calls = _CALLS_OF_MODE.get(field, "board.set")
        return f"{key} takes {calls}; board.prompt() lists the other keys"
    if code == "no_lease" and route == "keys" and "your_lease" not in problem:
        return f"add an item with board.post, or pass lease=lease.handle inside `with board.claim({key!r}) as lease:`"
    if (code, field) == ("wrong_state", "bare_key"):
        return f"read it with board.get({key!r}); then answer that version: board.answer({key + '@VERSION'!r}, value)"
    hint = str(problem.get("hint", ""))
    if code == "bad_key" and "GET /keys?pattern=" in hint:
        return "this takes one key, and no pattern; board.keys(pattern) lists the keys that match"
    if space := problem.get("add_namespace"):
        return f"{hint}; in Python, that is `board.add_namespace({space['pattern']!r}, {space['mode']!r})`"
    return hint


def standing_hint(standing: str, items: str) -> str:
    """Say what to do about the results of a key or pattern that are "outdated" or "invalidated"."""
    word = shlex.quote(items)
    if standing == "invalidated":
        return f"to redo it: `board.retry({items!r}, status='done')`, or `raftboard retry {word} --status done`"
    return (
        f"to redo what is outdated: `board.retry({items!r}, outdated=True)`, or `raftboard retry {word} --outdated`; "
        f"to use it as it is: `board.accept_items({items!r})`, or `raftboard accept {word}`"
    )


def name_commands_for_room(problem: Object, board: str) -> None:
    """If a board or the cluster is full, replace the hint with one that names commands, since a person must act."""
    code, field = problem.get("code"), problem.get("field")
    settings = f"raftboard board settings -b {board}"
    if code == "limit_attachments":
        problem["hint"] = (
            f'save what you need, then remove finished items with `raftboard purge -b {board} "**" --state done`; '
            f"or raise the limit with `{settings} max_board_attachment_bytes=SIZE`"
        )
    elif code == "limit_board_bytes" and field in ("memory_budget", "disk_budget"):
        largest = problem.get("largest_board")
        problem["hint"] = (
            "`raftboard status` shows an operator which boards use it; "
            + (f"{_room_advice(largest)}; " if largest else "")
            + f"if the nodes have the room, raise the budget with `raftboard node settings {field}=SIZE`"
        )
    elif code == "limit_board_bytes":
        problem["hint"] = f"{_room_advice(board)}; or raise the limit with `{settings} max_board_bytes=SIZE`"


def _room_advice(board: str) -> str:
    return f"`raftboard stats --room -b {board}` shows what takes the room, and how to remove it"


def replace_hint(key: str) -> str:
    return (
        f"change the value with `board.mutate({key!r}, lambda old: value)`, "
        f"or name the version that you replace: `board.set({key!r}, value, if_version=board.get({key!r}).version)`"
    )


def delete_hint(key: str) -> str:
    return (
        f"delete whatever it holds with `board.delete_all({key!r})`, "
        f"or name the version that you read: `board.delete({key!r}, if_version=board.get({key!r}).version)`"
    )
