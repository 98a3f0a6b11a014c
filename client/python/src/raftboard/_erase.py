"""Erasing records for good, and waiting until the nodes have scrubbed their disks."""

from dataclasses import dataclass, field
from typing import Self

from ._client import Client
from ._engine import now
from ._errors import UNSCRUBBED, Error, NotFound, RateLimited, Unavailable, refused
from ._records import Object, Record, encode, given, millis
from ._request import Request, post

ERASING_TIME = 600.0  # The node erases all that matches within one request, however much that is.
WAIT_PIECE = 5.0  # A wait is sent in pieces, so that a node which falls silent costs only one of them.
STATUS_TIME = 5.0  # The node that is asked waits for the others, and one that is down makes that slow.

_SCRUB_PATH = "/v1/cluster/scrub"
_LISTS = ("matches", "citing", "more_citing", "boards")


@dataclass(frozen=True, kw_only=True)
class PendingScrub(Record):
    """A node that may still hold erased text."""

    node: str
    why: str


@dataclass(frozen=True, kw_only=True)
class OlderBackups(Record):
    """The scheduled backups that one node took before a scrub. They may hold erased text."""

    node: str
    directory: str
    files: int


@dataclass(frozen=True, kw_only=True)
class Scrub(Record):
    """How far the nodes have scrubbed their disks. It is false while a node is pending."""

    scrub_point: int
    pending: list[PendingScrub] = field(hash=False)
    older_backups: list[OlderBackups] = field(hash=False)  # With `backups=True`, the nodes replace them.

    def __bool__(self) -> bool:
        return not self.pending

    @classmethod
    def parse(cls, members: Object) -> Self:
        pending = [PendingScrub.parse(row) for row in members["pending"]]
        backups = [OlderBackups.parse(row) for row in members["older_backups"]]
        return cls(json=members, scrub_point=members["scrub_point"], pending=pending, older_backups=backups)


@dataclass(frozen=True, kw_only=True)
class Erased(Record):
    """What `erase` has removed, or would remove."""

    dry_run: bool
    records: int  # Keys, versions, messages, files and phases.
    results: int  # Other keys and versions, with results or partial work of the items among them.
    bytes: int
    running: int  # Attempts that were stopped.
    copies: int  # Inputs that triggers had copied from them.
    matches: list[str] = field(hash=False)  # The first 100 of those records and results.
    citing: list[str] = field(hash=False)  # The first 100 records that stay, and that may quote those.
    more_citing: int
    boards: list[str] = field(hash=False)  # Other boards, such as forks, on which a target matches too.
    below: list[str] = field(hash=False)  # Patterns of deeper keys that stay, such as a/*/** for the target a/*.
    limited: bool = False  # Your token reaches only some keys or boards, so those lists leave out the others.
    scrub_point: int = 0  # For `await_scrub`.
    replayed: bool = False  # An earlier call had the same key. The counts include its work, but the lists do not.

    @property
    def scrub(self) -> Scrub | None:
        """The state of the nodes, if the call has waited for them."""
        return Scrub.parse(self.json["scrub"]) if "scrub" in self.json else None


class Unscrubbed(Error):
    """A wait for a scrub has failed. What was erased stays erased, and the nodes go on by themselves."""

    @property
    def scrub_point(self) -> int:
        """With this, `await_scrub` waits again."""
        return int(self.json["scrub_point"])

    @property
    def pending(self) -> list[PendingScrub] | None:
        """The nodes that may still hold the text. It is None if no node has said which they are."""
        return Scrub.parse(self.json["scrub"]).pending if "scrub" in self.json else None

    @property
    def erased(self) -> Erased | None:
        """What the call has erased before it waited. It is None for `scrub` and `await_scrub`."""
        return Erased.parse(self.json["erased"]) if "erased" in self.json else None


def _check_targets(targets: tuple[object, ...]) -> None:
    if any(isinstance(target, list | tuple | set) for target in targets):
        raise TypeError("nothing was erased, because each target is an argument of its own: write erase(*targets)")
    if not targets or not all(isinstance(target, str) for target in targets):
        kinds = '"findings/c-17/**", "KEY", "KEY@VERSION", "msg:NUMBER", "file:PATH" or "phase:ID"'
        raise TypeError(f"nothing was erased: give one or more strings such as {kinds}")


def _check_wait(wait: object) -> None:
    is_time = isinstance(wait, int | float) and wait >= 0
    if not is_time or isinstance(wait, bool):
        raise TypeError("nothing was done, because wait is a number of seconds from 0 up: write wait=120")


class EraseCalls(Client):
    async def erase(
        self,
        *targets: str,
        dry_run: bool = False,
        wait: float | None = None,
        backups: bool = False,
        idempotency_key: str | None = None,
    ) -> Erased:
        """Remove records for good, in every mode and state, and stop their jobs. It takes an operator.

        A target is a pattern, a key, "KEY@VERSION", "msg:NUMBER", "file:PATH" or "phase:ID". Unless each
        matches something, the call raises NotFound and changes nothing. `dry_run` only says what would go.

        The nodes scrub their disks afterwards. With `wait`, the call waits so many seconds for all of them,
        and otherwise raises Unscrubbed. With `backups`, they also replace their scheduled backups.
        """
        _check_targets(targets)
        if wait is not None:
            _check_wait(wait)
        try:
            preview = await self._send_erasure({"targets": targets, "dry_run": True})
        except NotFound:
            if dry_run or not idempotency_key:
                raise
            preview = {}  # An earlier call with this key may have erased the targets.
        if dry_run:
            return Erased.parse(preview)
        answer = await self._send_erasure({"targets": targets, "backups": backups}, idempotency_key)
        if answer.get("replayed") and preview:  # The first answer was lost, and no node can list what has gone since.
            answer |= {name: preview[name] for name in _LISTS} | {"replayed": bool(idempotency_key)}
        if wait is not None:
            answer["scrub"] = await self._await_scrub(answer["scrub_point"], wait, erased=answer)
        return Erased.parse(answer)

    async def _send_erasure(self, body: Object, key: str | None = None) -> Object:
        answer = await self._send(Request("POST", "erase", encode(body), busy=ERASING_TIME, key=key or None))
        if "outcome" in answer:  # A hook can answer with a conflict.
            raise refused(answer)
        return answer

    async def scrub(self, *, wait: float | None = None, backups: bool = False) -> Scrub:
        """Have the nodes remove from their disks what the boards no longer have, such as deleted or refused text.

        It takes an operator of the whole cluster. `wait` and `backups` are as in `erase`.
        """
        if wait is not None:
            _check_wait(wait)
        point = (await self._send(post(_SCRUB_PATH, backups=backups)))["scrub_point"]
        if wait is None:
            return Scrub.parse(await self._ask_for_scrub(point))
        return Scrub.parse(await self._await_scrub(point, wait))

    async def await_scrub(self, scrub_point: int, *, wait: float) -> Scrub:
        """Wait until all nodes have scrubbed their disks after an earlier `erase` or `scrub`, or raise Unscrubbed."""
        _check_wait(wait)
        if type(scrub_point) is not int or scrub_point <= 0:
            raise TypeError("give the scrub_point of an erasure that was no dry run, of a scrub, or of Unscrubbed")
        return Scrub.parse(await self._await_scrub(scrub_point, wait))

    async def _ask_for_scrub(self, point: int, wait: float | None = None) -> Object:
        query = {"scrub_point": point, "wait_ms": millis(wait)}
        return await self._send(Request("GET", _SCRUB_PATH, query=query, wait=(wait or 0) + STATUS_TIME))

    async def _await_scrub(self, point: int, wait: float, erased: Object | None = None) -> Object:
        deadline = now() + wait
        while True:
            try:
                return await self._ask_for_scrub(point, min(max(deadline - now(), 0), WAIT_PIECE))
            except Error as error:
                may_pass = isinstance(error, Unavailable | RateLimited) or error.json.get("field") == UNSCRUBBED
                if not may_pass or now() >= deadline:
                    raise self._unscrubbed(error, point, erased) from None

    def _unscrubbed(self, cause: Error, point: int, erased: Object | None) -> Unscrubbed:
        """The cause may say that nothing was done, which is true only of the wait."""
        state = cause.json.get("scrub")
        message = cause.message if state else f"no node has said whether the disks are scrubbed: {cause.message}"
        if erased:
            message = f"the count of erased records is {erased['records']}, but {message}"
        hint = self._for_caller(f"the nodes go on by themselves; to wait again: `board.await_scrub({point}, wait=120)`")
        members = given(field=UNSCRUBBED, scrub_point=point, scrub=state, erased=erased)
        return Unscrubbed.make("unavailable", message, hint, **members)
