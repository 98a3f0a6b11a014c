"""What a job waits for, and what comes of it."""

import sys
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from typing import Any, Self

from ._backlog import Item, Posted
from ._causes import Permanent
from ._errors import Error
from ._patterns import KeyFinder
from ._records import Attachment, Mark, Object, Record, Result, attachments_in

Keys = str | Result | Item | Posted | Iterable[str | Result | Item | Posted]


def keys_in(given: Keys) -> list[str]:
    keys: list[str] = []
    for one in given if isinstance(given, Iterable) and not isinstance(given, str) else [given]:
        if isinstance(one, Posted):
            keys += one._keys
        elif isinstance(one, str | Result | Item):
            keys.append(one if isinstance(one, str) else one.key)
        else:
            raise TypeError(f"wait_for takes keys, patterns or what a post has returned, and got {one!r:.60}")
    return list(dict.fromkeys(keys))


@dataclass(frozen=True, kw_only=True)
class Wait(Record):
    """A wait or a sleep of an item. Its `state` is "waiting", "over" or "interrupted".

    `pending`, `done` and `failed` count its items, and `failure` says which results it lacks.
    """

    name: str
    state: str
    sleep: bool = False
    patterns: list[str] = field(default_factory=list, hash=False)
    pending: int = 0
    done: int = 0
    failed: int = 0
    since: str = ""
    failure: str = ""

    @property
    def ends_in(self) -> float | None:
        """The seconds until its timeout or the end of its sleep, or None."""
        return self.json["ends_in_ms"] / 1000 if "ends_in_ms" in self.json else None


@dataclass(frozen=True, kw_only=True)
class Awaited(Record):
    """An item that the job of `parent` waits for, or has posted as its `child`. `by` is who completed it.

    After a wait, `status` is done, parked, cancelled, timed_out, missing, removed, invalidated or wrong_person.
    `reason` says why it is not done, and `unreadable` why you cannot have its result.
    A question is `unawaited` if no job waits for it now. It then has a `note` if no job is going to use an answer.
    """

    key: str
    status: str
    parent: str = ""
    input: Any = None
    input_ref: str = ""
    result: Any = None
    result_ref: str = ""
    by: str = ""
    reason: str = ""
    unreadable: str = ""
    child: bool = False
    question: bool = False
    unawaited: bool = False
    note: str = ""

    @property
    def assignee(self) -> str:
        """For whom the item was posted, or ""."""
        return str(self.json.get("for", ""))

    @property
    def attachments(self) -> list[Attachment]:
        """The files of the result, which `download` saves."""
        return attachments_in(self.json, "attachments", self.result_ref)

    @property
    def result_mark(self) -> Mark | None:
        """Set if the result is invalidated, or rests on a record that is."""
        return Mark.parse({"ref": self.result_ref} | self.json["mark"]) if "mark" in self.json else None


class WaitResults(dict[str, Any]):
    """The results of the done items by key, in the order in which the wait named them.

    `rows` has an Awaited for each key, and `failed` only those of the items that are not done.

    `if results:` would be true even if the awaited answer is no. So that test raises Permanent in two cases: if the
    wait was for a single key, or if its one result is a person's answer other than True. Test `results[key]` instead.
    """

    rows: dict[str, Awaited]
    failed: dict[str, Awaited]
    _is_of_one = False  # Testing its truth is a mistake, as the class's description explains.

    @classmethod
    def _of(cls, keys: Sequence[str], rows: Iterable[Object], *, is_bare_key: bool) -> Self:
        # `is_bare_key` says that the wait was given a single key, and neither a list nor a pattern.
        found = {row["key"]: Awaited.parse(row) for row in rows}
        finder = KeyFinder(found, {key for key in keys if "*" in key})
        order = (match for key in keys for match in (sorted(finder.matches(key)) if "*" in key else [key]))
        ordered = {key: found[key] for key in order if key in found} | found
        results = cls((key, row.result) for key, row in ordered.items() if row.status == "done")
        results.rows = ordered
        results.failed = {key: row for key, row in ordered.items() if row.status != "done"}
        may_be_no = any(row.assignee and row.result is not True for row in ordered.values())
        results._is_of_one = len(ordered) == len(results) == 1 and (is_bare_key or may_be_no)
        return results

    def __bool__(self) -> bool:
        # The standard library may test the truth without an error, because json and logging do that with any dict.
        asker = sys._getframe(1).f_globals.get("__name__", "").partition(".")[0]
        if self._is_of_one and asker not in sys.stdlib_module_names:
            raise Permanent(
                "wait_for returns a dict by key, which would be true even if the answer is no: "
                "write `results[key] is True`, or `key in results` to see whether there is a result"
            )
        return len(self) > 0

    def __getitem__(self, key: str | Result | Item) -> Any:
        return super().__getitem__(key.key if isinstance(key, Result | Item) else key)

    def __missing__(self, key: str) -> Any:
        if row := self.failed.get(key):
            raise KeyError(f"{key} has no result, because its status is {row.status}: look in .failed first")
        raise KeyError(f"{key!r} is no item of this wait: its results go by key, and .values() has them in order")


class WaitFailed(Error):
    """An awaited item has no result, or the time is over. Unless the job catches this, its item is parked at once.

    `results` is what the wait would have returned with `partial=True`.
    """

    results: WaitResults

    def __str__(self) -> str:
        return self.message
