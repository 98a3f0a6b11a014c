"""Refusals and failures: the exceptions, which answer raises which, and their hints.

The hints of common refusals are rewritten so that they suggest Python calls or commands, and not HTTP routes.
"""

import ast
import re
import shlex
from typing import Self

from ._records import Object, Result
from ._request import Request

# If a lease ends for one of these causes, the worker halts its job. The values are the error messages.
HALTS = {"cancelled": "{} was cancelled", "time_limit": "the attempt at {} exceeded its time limit"}

# The `field` of a wait that has ended while nodes had yet to scrub their disks.
UNSCRUBBED = "unscrubbed"


class Error(Exception):
    """A call failed. Compare `code`, never the text. `json` is the whole problem document."""

    def __init__(self, problem: Object) -> None:
        super().__init__(problem)
        self.json = problem
        self.code: str = problem.get("code") or problem.get("outcome", "")
        self.message: str = problem.get("message") or problem.get("text", "")  # a refused tool has only text
        self._of_upload = False  # A job's transfer of files sets this if the failed request was an upload.
        self.hint: str = problem.get("hint", "")

    @classmethod
    def make(cls, code: str, message: str, hint: str, **more: object) -> Self:
        return cls({"code": code, "message": message, "hint": hint, **more})

    def __str__(self) -> str:
        return f"{self.code}: {self.message}" + (f" ({self.hint})" if self.hint else "")


class Refused(Error):
    """The outcome was not "ok". The `code` says what it was."""

    @property
    def result(self) -> Result:
        """The board's answer. After a conflict it has the current `version` and `value`."""
        return Result.parse(self.json | {"outcome": self.code})


class Conflict(Refused):
    """The key exists, or has changed since the version that the write names."""


class NotGranted(Refused):
    """A claim or a lock was not granted, so its block did not run."""


class NotFound(Error):
    """The board, or something that the call names, does not exist."""


class Forbidden(Error):
    """The credential is missing or invalid, or its roles and scopes do not allow the call."""


class Gone(Error):
    """The revision was compacted, or the board was replaced or has lost acknowledged writes."""


class LeaseLost(Error):
    """The caller does not hold the lease, or can no longer be sure of it."""

    @classmethod
    def halt(cls, key: str, cause: str) -> Self:
        """Make the error for a lease that has ended for one of the causes in HALTS."""
        return cls.make("no_lease", HALTS[cause].format(key), "stop the work", your_lease={"key": key, "cause": cause})

    @property
    def cause(self) -> str:
        """How the lease ended, such as "cancelled" or "time_limit", or "" if that is not known."""
        return str(self.json.get("your_lease", {}).get("cause", ""))


class RateLimited(Error):
    """The call met a limit that passes with time."""

    @property
    def retry_after(self) -> float:
        """The seconds that the node asked the caller to wait."""
        return float(self.json.get("retry_after_ms", 0)) / 1000


class Unavailable(Error):
    """No node answered in time, or the store for files is unavailable. This is always NotDone or UnknownOutcome."""


class NotDone(Unavailable):
    """The request changed nothing, so it is safe to repeat."""


class UnknownOutcome(Unavailable):
    """The write may have been applied, or may still be."""

    @property
    def idempotency_key(self) -> str | None:
        """Repeat the call with this key within an hour, and it is still applied only once."""
        return self.json.get("idempotency_key")


_BY_STATUS = {401: Forbidden, 403: Forbidden, 404: NotFound, 410: Gone, 429: RateLimited}


def refusal(problem: Object) -> Error:
    if problem.get("code") in ("lease_expired", "stale_lease", "no_lease", "not_holder"):
        return LeaseLost(problem)
    if problem.get("code") == "store_unavailable":
        return NotDone(problem)
    return _BY_STATUS.get(problem.get("status", 0), Error)(problem)


# Outcomes other than "ok"


def checked(answer: Object, hint: str = "") -> Result:
    """Return the result of a write, or raise its refusal."""
    if answer["outcome"] != "ok":
        raise refused(answer, hint)
    return Result.parse(answer)


def check_granted(answer: Object, hint: str = "") -> None:
    """Like `checked`, for a claim or a lock."""
    if answer["outcome"] == "ok":
        return
    message = answer.get("message") or "the wait is over, and nothing was granted"
    if answer.get("locks"):
        message = f"the lock was not granted, because {who_is_in_the_way(answer)}"
    raise NotGranted(answer | {"message": message, "hint": hint or _phase_hint(answer) or _claim_hint(answer)})


def refused(answer: Object, hint: str = "") -> Refused:
    kind = Conflict if answer["outcome"] == "conflict" else Refused
    message = answer.get("message") or f"the outcome was {answer['outcome']}"
    return kind(answer | {"message": message, "hint": hint or _phase_hint(answer) or _write_hint(answer)})


def who_is_in_the_way(answer: Object) -> str:
    row = answer["locks"][0]
    verb = "is ahead in line for" if row.get("waiting") else "holds"
    purpose = f" for {row['item']}" if row.get("item") else ""
    return f"{row['holder']} {verb} {row['path']!r}{purpose}"


def _write_hint(answer: Object) -> str:
    key = answer.get("key", "")
    if answer.get("field") == "not_child":
        return "give each job's children their own keys, with board.post_to or with lease.key in the key"
    if answer.get("field") == "used_child":
        return "give each round's child its own key, or post it with board.post_to"
    if answer.get("field") == "changed_child":
        return (
            "every run must post the same children: give the child a name=... or make what varies with lease.step, "
            "give each child its own key, and then start the job afresh with board.retry(parent, forget_steps=True)"
        )
    if answer.get("field") == "posted":
        return (
            f"let the board choose a new key with `board.post_to({key.rpartition('/')[0] or key!r}, value)`, "
            "pass accept_identical=True to accept the very same item, "
            f"or change it with board.edit({key!r}, value=...)"
        )
    if answer["outcome"] in ("held", "done"):
        return f"leave {key} to its worker, or see what became of it with board.results({key!r}, unfinished=True)"
    if answer.get("next_step") != "merge":
        return str(answer.get("hint", ""))
    if "failed_op" in answer or "failed_guard" in answer:
        return f"nothing was changed: read board.get({key!r}) again, and repeat the txn with its version"
    return replace_hint(key)


def _claim_hint(answer: Object) -> str:
    key = answer.get("key", "")
    status = "done" if answer["outcome"] == "done" else answer.get("field")
    if status in ("done", "parked", "cancelled"):
        return f"catch raftboard.NotGranted to skip it, or put it back with board.retry({key!r}, status={status!r})"
    if status == "assigned":
        return f"catch raftboard.NotGranted to skip it, or open it to all with board.edit({key!r}, assignee='')"
    if status == "finished":
        return "no more items will come: catch raftboard.NotGranted, or use board.work with until_empty=True"
    return "wait longer with wait=SECONDS, or catch raftboard.NotGranted; board.work does both for a whole queue"


def _phase_hint(answer: Object) -> str:
    kind, _, phase = answer.get("key", "").partition(":")
    if kind != "phase":
        return ""
    if answer.get("field") == "dependencies" and answer.get("missing"):
        return f"wait with board.read_phase({answer['missing'][0]!r}, wait=SECONDS), and try again"
    if answer.get("field") == "expected":
        return "write the keys of error.result.missing, and then complete the phase"
    hints = {
        "conflict": "merge with error.result.value and name error.result.version, or call board.resolve_phase",
        "held": f"try again later, or wait for its completion with board.read_phase({phase!r}, wait=SECONDS)",
        "done": f"call board.reopen_phase({phase!r}) first",
        "escalated": "a supervisor decides with board.settle_conflict(error.result.conflict_id, data)",
    }
    return hints.get(answer["outcome"], str(answer.get("hint", "")))


# Hints that name Python calls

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


# Code in messages


def for_caller(text: str, is_async: bool) -> str:
    """Rewrite the code that a message quotes in backticks, from the blocking form to the form for asyncio."""
    return re.sub(r"`([^`]*\bboard\.[^`]*)`", _rewrite, text) if is_async else text


def _rewrite(quoted: re.Match[str]) -> str:
    try:
        tree = ast.parse(quoted[1])
    except SyntaxError:  # It is a command, or a part of a statement.
        return quoted[0]
    code = ast.unparse(ast.fix_missing_locations(_Awaiting().visit(tree)))
    return "`" + re.sub(r"\n +", " ", code).replace("\n", "; ") + "`"


def _calls_board(node: ast.expr) -> bool:
    return isinstance(node, ast.Call) and ast.unparse(node.func).rpartition(".")[0] in ("board", "lease")


class _Awaiting(ast.NodeTransformer):
    def visit_Call(self, node: ast.Call) -> ast.AST:
        self.generic_visit(node)
        return ast.Await(node) if _calls_board(node) else node

    def visit_comprehension(self, node: ast.comprehension) -> ast.AST:
        node.is_async = _calls_board(node.iter)
        return node if node.is_async else self.generic_visit(node)

    def visit_For(self, node: ast.For) -> ast.AST:
        return ast.AsyncFor(node.target, node.iter, [self.visit(line) for line in node.body], [])

    def visit_With(self, node: ast.With) -> ast.AST:
        return ast.AsyncWith(node.items, [self.visit(line) for line in node.body])
