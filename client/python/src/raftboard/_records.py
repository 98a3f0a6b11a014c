"""Typed views of the API's JSON objects."""

import json
import math
from dataclasses import dataclass, field, replace
from decimal import Decimal
from typing import TYPE_CHECKING, Any, Self

from ._guesses import Guiding
from ._values import to_json

Object = dict[str, Any]

_encoder = json.JSONEncoder(ensure_ascii=False, allow_nan=False, separators=(",", ":"), default=to_json)


def encode(value: Any) -> bytes:
    return _encoder.encode(value).encode()


def decode(document: bytes) -> Any:
    try:
        return json.loads(document)
    except ValueError:  # Python refuses integers of thousands of digits, which other clients can store.
        return json.loads(document, parse_int=_integer)


def _integer(digits: str) -> int | Decimal:
    try:
        return int(digits)
    except ValueError:
        return Decimal(digits)


def given(**members: Any) -> Object:
    """Leave out the members that are None."""
    return {name: value for name, value in members.items() if value is not None}


def millis(seconds: float | None) -> int | None:
    """Convert to milliseconds. Round up, because a short time must not become 0, which nodes read as "not given"."""
    if seconds is not None and not math.isfinite(seconds):
        raise ValueError(f"a duration of {seconds} is not possible here: give a finite number of seconds")
    return None if seconds is None else math.ceil(seconds * 1000)


def limit_millis(seconds: float | None) -> int | None:
    """Convert a time limit. The result is None for 0 and for math.inf, which set no limit."""
    return None if seconds == math.inf else millis(seconds) or None


@dataclass(frozen=True, kw_only=True)
class Record(Guiding):
    """The usual members are attributes, and `json` has all that the node sent."""

    json: Object = field(repr=False, compare=False)

    # __getitem__ only explains the mistake `record["name"]`. A type checker that saw the method would accept such code.
    if not TYPE_CHECKING:

        def __getitem__(self, name):
            members = [member for member in self.__dataclass_fields__ if member != "json"]
            ways = [f"`.{name}`"] if name in members else []
            ways += [f"`.{member}[{name!r}]`" for member in ("value", "result") if member in members]
            advice = f"write {' or '.join(ways)}" if ways else f"its attributes are {', '.join(members)}"
            raise TypeError(f"{type(self).__name__!r} object is not subscriptable: {advice}")

        __iter__ = None  # Otherwise __getitem__ would make it look iterable.

    @classmethod
    def parse(cls, members: Object) -> Self:
        return cls(json=members, **{name: members[name] for name in cls.__dataclass_fields__ if name in members})


@dataclass(frozen=True, kw_only=True)
class Result(Record):
    """The answer to a write. It is false only as the `result` of a Refused error."""

    outcome: str
    key: str = ""
    version: int = 0
    rev: int = 0
    value: Any = None
    replayed: bool = False

    def __bool__(self) -> bool:
        return self.outcome == "ok"

    @property
    def mark(self) -> "Mark | None":
        """After a conflict, what is wrong with `value`, if anything."""
        return mark_in(self.json)

    @property
    def offered(self) -> bool:
        """Whether the completion is pending until `work --git` has merged your changes. The program should end now."""
        return bool(self.json.get("offered"))

    @property
    def overlap(self) -> list[str]:
        """After a conflict in a phase, the keys that both writers changed."""
        return list(self.json.get("overlap", ()))

    @property
    def theirs(self) -> list[str]:
        """After a conflict or a merge in a phase, the keys that others changed."""
        return list(self.json.get("theirs", ()))

    @property
    def missing(self) -> list[str]:
        """The expected keys that keep a phase from being completed."""
        return list(self.json.get("missing", ()))

    @property
    def conflict_id(self) -> str:
        """After an escalation, the id that `settle_conflict` takes."""
        return str(self.json.get("field", "")) if self.outcome == "escalated" else ""


@dataclass(frozen=True, kw_only=True)
class Step(Record):
    """What `lease.step` has stored. `generation` is that of the attempt which ran it."""

    name: str
    value: Any = None
    generation: int
    time: str


@dataclass(frozen=True, kw_only=True)
class Invalidation(Record):
    """Who marked a record as wrong, and why."""

    by: str
    time: str
    rev: int
    reason: str = ""


def invalidation_in(members: Object) -> Invalidation | None:
    return Invalidation.parse(members["invalidated"]) if "invalidated" in members else None


@dataclass(frozen=True, kw_only=True)
class Mark(Record):
    """What is wrong with the version `ref`. The other members mean the same as in `Entry`."""

    ref: str
    invalidated: Invalidation | None = None
    rests_on_invalidated: list[str] = field(default_factory=list, hash=False)
    rests_on_more: bool = False
    rests_on_unknown: bool = False
    outdated: bool = False

    @classmethod
    def parse(cls, members: Object) -> Self:
        return replace(super().parse(members), invalidated=invalidation_in(members))


def mark_in(members: Object) -> Mark | None:
    """Return what is wrong with the value in a JSON object, or None. The object must have a `key` and a `version`."""
    if members.keys().isdisjoint(("invalidated", "rests_on_invalidated", "rests_on_unknown", "outdated")):
        return None
    return Mark.parse(members | {"ref": f"{members['key']}@{members['version']}"})


@dataclass(frozen=True, kw_only=True)
class Attachment(Record):
    """A file.

    If it comes from `upload`, it has a `ticket`, which proves the upload when a write attaches the file.
    If it comes from a read, `ref` is the KEY@VERSION to which it is attached.
    """

    name: str
    size: int
    sha256: str
    executable: bool = field(default=False, compare=False)
    ref: str = field(default="", compare=False)
    ticket: str = field(default="", compare=False, repr=False)


def attachments_in(members: Object, name: str, ref: str) -> list[Attachment]:
    return [Attachment.parse(file | {"ref": ref}) for file in members.get(name, ())]


@dataclass(frozen=True, kw_only=True)
class Entry(Record):
    """One version of a key.

    `invalidated` is set if it was marked as wrong. `rests_on_invalidated` names such records that it
    cites, directly or through others, and `rests_on_more` says that this list is incomplete.
    `rests_on_unknown` says that a record in between is gone, so that the board cannot tell.
    `outdated` says that it is the result of an item, and was made from something that no longer stands.
    """

    key: str
    value: Any = None
    version: int
    rev: int
    author: str
    time: str
    deleted: bool = False
    erased: bool = False  # An operator has erased its value. `deleted` is set too.
    summary: str = ""
    source: str = ""
    cites: list[str] = field(default_factory=list, hash=False)
    invalidated: Invalidation | None = None
    rests_on_invalidated: list[str] = field(default_factory=list, hash=False)
    rests_on_more: bool = False
    rests_on_unknown: bool = False
    outdated: bool = False

    @classmethod
    def parse(cls, members: Object) -> Self:
        entry = super().parse(members)
        return replace(entry, invalidated=invalidation_in(members)) if entry.invalidated else entry

    @property
    def attachments(self) -> list[Attachment]:
        """The files of this version, which `download` saves."""
        return attachments_in(self.json, "attachments", f"{self.key}@{self.version}")


@dataclass(frozen=True, kw_only=True)
class Event(Record):
    """One event of the feed. Pass its `cursor` to `watch` to continue after it."""

    kind: str
    rev: int
    cursor: str
    key: str = ""
    version: int = 0
    author: str = ""
    value: Any = None
    value_gone: bool = False

    @property
    def mark(self) -> Mark | None:
        """What is wrong with `value`, if anything."""
        return mark_in(self.json)


@dataclass(frozen=True, kw_only=True)
class Landing(Record):
    """What became of the files that an attempt changed under `work --git`.

    The changes have *landed* once `commit` is on `branch`, and only then is `stage` "landed". `files` has the names
    of the first changed files. `ref` is the Git ref of any saved work. `ignored` lists some new files that Git ignores,
    which never land. `only_on` is the host whose clone has `ref`, if the remote lacks it.
    The stage becomes "dropped" if landing is resumed on a branch that has lost the commit.
    """

    stage: str
    branch: str
    commit: str = ""
    files: list[str] = field(default_factory=list, hash=False)
    files_changed: int = 0
    ref: str = ""
    only_on: str = ""
    problem: str = ""
    ignored: list[str] = field(default_factory=list, hash=False)


@dataclass(frozen=True, kw_only=True)
class InputGaps(Record):
    """What the input of an attempt lacks, in numbers of items."""

    gone: int = 0  # They were done, and had been removed when the attempt began.
    perhaps_gone: int = 0  # Up to so many more may have been removed before the job could read them.
    parked: int = 0
    invalidated: int = 0  # Their results were left out, because they had been invalidated.
    feeders: int = 0  # Unfinished items whose completion will make triggers add to the input.
    outdated_by: str = ""  # A source whose result was discarded by a retry, or was made from a discarded result.
    doubtful_source: str = ""  # The first source whose result had a warning: a triggering item, `needs` or `after`.


def gaps_in(members: Object) -> InputGaps | None:
    return InputGaps.parse(members["input_gaps"]) if members.get("input_gaps") else None


@dataclass(frozen=True, kw_only=True)
class ItemResult(Record):
    """An item with its result. Only one whose `status` is "done" has a result.

    `result_withheld` says that the result is stored under a key outside your credential's scope.
    `standing` is "outdated" or "invalidated" if the result no longer stands. That is then the `status` too, and the
    row has the result only if you have asked for it. `incomplete` says that it was made without some of its input.
    """

    key: str
    input: Any
    result: Any
    worker: str
    attempts: int
    input_gone: bool = False
    result_gone: bool = False
    result_withheld: bool = False
    status: str = "done"
    reason: str = ""
    standing: str = ""
    incomplete: bool = False

    @property
    def attachments(self) -> list[Attachment]:
        """The files of the result, which `download` saves."""
        return attachments_in(self.json, "attachments", self.json.get("result_ref", ""))

    @property
    def input_mark(self) -> Mark | None:
        """Set if the input is invalidated, or rests on a record that is."""
        return Mark.parse(self.json["input_mark"]) if "input_mark" in self.json else None

    @property
    def result_mark(self) -> Mark | None:
        """The same for the result."""
        return Mark.parse(self.json["result_mark"]) if "result_mark" in self.json else None

    @property
    def input_gaps(self) -> InputGaps | None:
        """Set if the item ran on only a part of its input."""
        return gaps_in(self.json)

    @property
    def repeated_step(self) -> str:
        """The name of a step that the job used twice in one attempt, so that the result may be wrong, or ""."""
        return str(self.json.get("repeated_step", ""))

    @property
    def result_warnings(self) -> list[str]:
        """A sentence for each reason to doubt the result."""
        return list(self.json.get("result_warnings", ()))

    @property
    def sums(self) -> dict[str, float]:
        """What all attempts at the item have counted, by name."""
        return dict(self.json.get("sums", {}))

    @property
    def run_sums(self) -> dict[str, float]:
        """`sums`, and those of all the item's descendants, also of removed ones: the cost of its run."""
        return dict(self.json.get("run_sums", {}))

    @property
    def run_partial(self) -> str:
        """Why `run_sums` may be too low: "limited" if your token is, or "incomplete". Otherwise it is ""."""
        return str(self.json.get("run_partial", ""))

    @property
    def input_attachments(self) -> list[Attachment]:
        """The files with which the item was posted."""
        return attachments_in(self.json, "input_attachments", self.json.get("input_ref", ""))

    @property
    def landing(self) -> Landing | None:
        """The changes of the last attempt, if that ran under `work --git` and was not sent back."""
        return Landing.parse(self.json["landing"]) if "landing" in self.json else None


@dataclass(frozen=True, kw_only=True)
class Phase(Record):
    """A phase and its data."""

    id: str
    status: str
    version: int
    data: Object = field(default_factory=dict)
    owner: str = ""
    locked_by: str = ""
    dependencies: list[str] = field(default_factory=list)
    stale_inputs: bool = False


@dataclass(frozen=True, kw_only=True)
class ConflictCheck(Record):
    """Whether a write to a phase would conflict, and the strategy that is `suggested` for it."""

    conflict: bool
    version_current: int
    modified_by: str
    theirs: list[str]
    overlap: list[str]
    mergeable: bool
    suggested: str
    not_ready: bool


@dataclass(frozen=True, kw_only=True)
class PhaseConflict(Record):
    """An escalated conflict. `local` and `current` are None for a caller who may not read the phase."""

    id: str
    phase: str
    base_version: int
    current_version: int
    overlap: list[str]
    raised_by: str
    time: str
    local: Object | None = None
    current: Object | None = None
    resolution: str = ""
    resolved_by: str = ""


@dataclass(frozen=True, kw_only=True)
class AuditRecord(Record):
    """One command on a phase, which may have been refused."""

    number: int
    timestamp: str
    agent: str
    phase: str
    operation: str
    status: str
    version_before: int
    version_after: int
    keys_modified: list[str]
    conflict_detected: bool
    strategy: str = ""
    reason: str = ""


@dataclass(frozen=True, kw_only=True)
class Need(Record):
    """A prerequisite of an item. `get(result_ref)` reads its result, unless it was `purged`."""

    key: str
    result_ref: str = ""
    purged: bool = False


@dataclass(frozen=True, kw_only=True)
class Attempt(Record):
    """An earlier attempt at an item. `partial_refs` refer to the work that it left, which `get` can read.

    If the item's input was edited since, `input_ref` refers to the input that this attempt had. Its work is then in
    `outdated_refs`.
    """

    owner: str
    generation: int
    ended_by: str
    reason: str = ""
    partial_refs: list[str] = field(default_factory=list)
    input_ref: str = ""
    outdated_refs: list[str] = field(default_factory=list)
    forgotten: bool = False


@dataclass(frozen=True, kw_only=True)
class Retried(Record):
    """Who put an item back into the queue, and why. `get(result_ref)` reads the result that `worker` had made."""

    by: str
    note: str = ""
    result_ref: str = ""
    worker: str = ""
    input_ref: str = ""  # The input of that result, if it was edited since.


@dataclass(frozen=True, kw_only=True)
class SharedFile(Record):
    """One version of a shared file. `path` is "" if the version was asked for by its number."""

    id: str
    version: int
    author: str
    path: str = ""
    text: str = ""


@dataclass(frozen=True, kw_only=True)
class PathLock(Record):
    """A lock on a path, or with `waiting`, a request in line for it. `item` is the item that it is for."""

    path: str
    holder: str
    generation: int = 0
    item: str = ""
    since: str = ""
    waiting: bool = False
