"""Raises the outcomes other than "ok", with a hint that names Python calls."""

from ._errors import Conflict, NotGranted, Refused
from ._hints import replace_hint
from ._records import Object, Result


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
