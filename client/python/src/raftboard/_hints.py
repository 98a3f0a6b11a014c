"""Rewrites the hints of common refusals so that they suggest Python calls or commands, and not HTTP routes."""

import re
from collections.abc import Sequence

from ._patterns import may_overlap
from ._records import Object, decode
from ._request import Request

_QUEUE_ROUTES = ("items", "claims", "results", "queue", "queues")
_MODE_OF_ROUTE = {"keys": "shared", "append": "append", "find": "append"} | dict.fromkeys(_QUEUE_ROUTES, "leased")
_CALLS_OF_MODE = {"append": "board.append", "leased": "board.post or board.claim"}


def is_about_name(problem: Object, request: Request) -> bool:
    """Whether a key or a pattern is malformed or undeclared. Its hint then depends on the namespaces."""
    is_malformed = problem["code"] == "bad_request" and problem.get("field") in ("pattern", "path", "to")
    is_refused = is_malformed or problem["code"] in ("bad_key", "undeclared_namespace")
    return is_refused and request.path.partition("/")[0] in _MODE_OF_ROUTE


def python_hint(problem: Object, request: Request) -> str:
    code, field, key = problem["code"], problem.get("field", ""), problem.get("key", "")
    route, _, named = request.path.partition("/")
    if (code, field, route) == ("bad_request", "if_version", "keys"):
        return delete_hint(named) if request.method == "DELETE" else replace_hint(named)
    if code == "wrong_mode" and field and field != _MODE_OF_ROUTE.get(route, field):
        calls = _CALLS_OF_MODE.get(field, "board.set")
        return f"{key} takes {calls}; board.prompt() lists the other keys"
    if code == "no_lease" and route == "keys" and "your_lease" not in problem:
        return f"add an item with board.post, or pass lease=lease.handle inside `with board.claim({key!r}) as lease:`"
    if (code, field) == ("wrong_state", "bare_key"):
        return f"read it with board.get({key!r}); then answer that version: board.answer({key + '@VERSION'!r}, value)"
    return str(problem.get("hint", ""))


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


def name_hint(problem: Object, request: Request, namespaces: Sequence[Object]) -> str:
    """Give one hint that mends all that is wrong with a key or a pattern: its spelling, the call and its namespace."""
    role, name = _named_in(request, problem)
    if role == "key" and (url := re.search("https?://", name)):
        folder = name[: url.start()].replace(":", "/").strip("/") or "urls"
        return (
            f"a key cannot hold a URL, so use its hash: `'{folder}/' + hashlib.sha256(url.encode()).hexdigest()[:32]`"
        )
    legal = re.sub(r"[^A-Za-z0-9._*/-]", "-", re.sub("[:/]+", "/", name)).strip("/")
    if not legal:
        return ""
    route = request.path.partition("/")[0]
    # `legal` is the name without its forbidden characters. `target` becomes the key or pattern that needs a namespace.
    # `role` is the refused argument: "to" is the queue of post_to, "key" is a key, and any other is a pattern.
    folder = legal.partition("*")[0].rstrip("/")
    is_wild = "*" in legal
    is_folder = not is_wild and ("/" not in legal or name.endswith(("/", ":")))
    target = legal
    advice = "" if legal == name else f"write {legal!r} instead of {name!r}"
    if role == "to":
        target = f"{folder}/new"
    elif role != "key":
        if is_folder:
            target = f"{legal}/**"
            advice = f"write the pattern '{legal}/**' instead of {name!r}"
    elif request.path == "items" and (is_wild or is_folder):
        target = f"{folder}/new"
        advice = f"add an item to the queue with `board.post_to({folder!r}, value)`"
    elif is_wild:
        advice = {
            ("GET", "keys"): f"read all that match with `[entry for entry in board.entries({legal!r})]`",
            ("DELETE", "keys"): f"delete all that match with `board.delete_all({legal!r})`",
            ("POST", "claims"): f"claim one item with `with board.claim(next={legal!r}) as lease: ...`",
        }.get((request.method, route), "name one key, without *")
    if not advice and problem["code"] != "undeclared_namespace":
        return ""
    declaring = declaring_advice(target, _MODE_OF_ROUTE[route], namespaces)
    return f"{declaring}, and then {advice or 'repeat the call'}" if declaring else advice


def _named_in(request: Request, problem: Object) -> tuple[str, str]:
    """Return the argument that was refused, and its text."""
    route, _, key = request.path.partition("/")
    if key and route in ("keys", "append", "results"):
        return "key", re.sub(r"@\d+$", "", key)
    members = request.query | (decode(request.body) if request.body else {})
    refused = problem.get("key", "")
    for role in "to", "key", "next", "pattern":
        name = members.get(role)
        if isinstance(name, str) and (not refused or refused.startswith(name.rstrip("/*"))):
            return role, name
    return "key", refused


def declaring_advice(name: str, mode: str, namespaces: Sequence[Object]) -> str:
    """Suggest declaring a namespace for a key or a pattern, namely the widest that overlaps no existing namespace.

    Return "" if every candidate overlaps one.
    """
    segments = name.split("/")
    folders = ["/".join([*segments[:depth], "**"]) for depth in range(1, len(segments))]
    for pattern in *folders, name:
        if not any(may_overlap(pattern, space["pattern"]) for space in namespaces):
            return f"declare it once, as an operator, with `board.add_namespace({pattern!r}, {mode!r})`"
    return ""
