"""Reads, writes and deletes keys."""

import asyncio
import inspect
import operator
from collections import deque
from collections.abc import AsyncIterator, Callable, Iterator, Sequence
from contextlib import asynccontextmanager
from copy import deepcopy
from dataclasses import replace
from typing import Any, Literal

from ._client import Client
from ._disk import Attach, Hidden
from ._engine import Engine, Runner, backoff, engine, log
from ._errors import (
    Conflict,
    Error,
    Gone,
    NotFound,
    RateLimited,
    Refused,
    Unavailable,
    UnknownOutcome,
    checked,
    delete_hint,
    refused,
)
from ._holding import send_txn
from ._patterns import may_overlap, warn_of_keys_below, warn_of_nested_keys
from ._records import Entry, Object, Result, encode, millis
from ._request import Request, get, post
from ._transfer import Progress
from ._variables import Variable

MUTATE_ATTEMPTS = 4

_NO_DEFAULT: Any = ...  # None cannot be the default of `mutate`, because it is a valid first value.


class KeyCalls(Client):
    async def get(self, key: str, *, at_rev: int | None = None, stale: bool = False) -> Entry | None:
        """Read a key, or "KEY@VERSION". A missing or deleted key gives None."""
        entry, _ = await self._read(key, at_rev=at_rev, stale=stale)
        return entry

    async def _read(self, key: str, **query: Any) -> tuple[Entry | None, int]:
        try:
            entry = Entry.parse(await self._send(get(f"keys/{key}", **query)))
        except NotFound as error:
            if "key" not in error.json:  # The board itself is missing.
                raise
            return None, error.json.get("version", 0)
        return entry, entry.version

    async def keys(self, pattern: str = "**", *, at_rev: int | None = None) -> AsyncIterator[str]:
        """Iterate over the names of keys, all at one revision."""
        await self._run(warn_of_nested_keys(self._session, pattern))
        request = get("keys", pattern=pattern, at_rev=at_rev, limit=1000)
        async for row in self._rows(request, "keys", link="cursor", parameter="cursor"):
            yield row["key"]

    async def entries(self, pattern: str, *, at_rev: int | None = None) -> AsyncIterator[Entry]:
        """Iterate over values, all at one revision. An append key gives each of its items."""
        await self._run(warn_of_nested_keys(self._session, pattern))
        request = get("keys", pattern=pattern, at_rev=at_rev, values=True, limit=1000)
        async for row in self._rows(request, "keys", link="cursor", parameter="cursor"):
            yield Entry.parse(row)

    async def history(self, key: str) -> AsyncIterator[Entry]:
        """Iterate over the versions that the board keeps of a key, newest first."""
        before = None
        while True:
            page = await self._send(get(f"history/{key}", before_version=before))
            for row in page["versions"]:
                yield Entry.parse(row)
                before = row["version"]
            if not page["has_more"]:
                return

    async def set(
        self,
        key: str,
        value: Any,
        *,
        if_version: int | Literal["*"] = 0,
        summary: str | None = None,
        source: str | None = None,
        cites: Sequence[str] = (),
        attach: Attach = (),
        hidden: Hidden = None,
        progress: Progress | None = None,
        lease: str | None = None,
        for_claim: str | None = None,
        idempotency_key: str | None = None,
    ) -> Result:
        """Create a key, or replace the version that you read. Anything else raises Conflict.

        With a lease's handle in `lease`, the write happens only while you hold that lease. With a handle in
        `for_claim`, the next holder of that item is told of this partial work. `attach` has paths of files and
        directories, or what `upload` has returned. See `upload` for `hidden` and `progress`.

        >>> created = board.set("draft", "first")
        >>> board.set("draft", "second", if_version=created.version).version
        2
        >>> try:
        ...     board.set("draft", "third", if_version=created.version)
        ... except raftboard.Conflict:
        ...     board.get("draft").value
        'second'
        """
        query = dict(
            if_version=if_version, summary=summary, source=source, cite=cites, lease=lease, for_claim=for_claim
        )
        request = Request("PUT", f"keys/{key}", encode(value), query, key=idempotency_key or None)
        with self._tracing_write():
            return await self._write_value(request, attach, hidden, progress)

    async def append(
        self,
        key: str,
        value: Any,
        *,
        unique: bool = False,
        summary: str | None = None,
        source: str | None = None,
        cites: Sequence[str] = (),
        attach: Attach = (),
        hidden: Hidden = None,
        progress: Progress | None = None,
        lease: str | None = None,
        for_claim: str | None = None,
        idempotency_key: str | None = None,
    ) -> Result:
        """Add an item to a key. `attach`, `lease` and `for_claim` work as in `set`.

        With `unique`, nothing is added if the key has an equal item. The key must be in a unique namespace for that.

        >>> for finding in "Two migrations deadlock.", "The index is missing.":
        ...     written = board.append("findings/db", finding)
        >>> [entry.value for entry in board.entries("findings/db")]
        ['Two migrations deadlock.', 'The index is missing.']
        """
        if unique:
            await self._require_unique(key)
        query = dict(unique=unique, summary=summary, source=source, cite=cites, lease=lease, for_claim=for_claim)
        request = Request("POST", f"append/{key}", encode(value), query, key=idempotency_key or None)
        return await self._write_value(request, attach, hidden, progress)

    async def _require_unique(self, key: str) -> None:
        """A node of 0.6.0 would append the value without comparing it, and only warn."""
        namespaces = (await self._send(get("schema")))["namespaces"]
        if not any(space.get("unique") and may_overlap(key, space["pattern"]) for space in namespaces):
            message = f"{key} is not in a unique namespace, so its items cannot be compared, and nothing was appended"
            hint = (
                'use a key such as findings/NAME, give the namespace "unique: true" in the schema, or leave out unique'
            )
            raise Error.make("wrong_mode", message, hint, key=key)

    async def _write_value(self, request: Request, attach: Attach, hidden: Hidden, progress: Progress | None) -> Result:
        if attach and (files := await self._attach(attach, hidden, progress)):
            body = b'{"value":%b,"attachments":%b}' % (request.body, encode(files))
            request = replace(request, body=body, query=request.query | {"envelope": True})
        written = await self._write(request)
        if warning := written.json.get("warning"):
            log.warning("%s", warning)
        return written

    async def delete(
        self, key: str, *, if_version: int | None = None, lease: str | None = None, idempotency_key: str | None = None
    ) -> Result:
        """Delete a key. For a shared key, pass the version that you read. Any other version raises Conflict."""
        query = dict(if_version=if_version, lease=lease)
        answer = await self._send(Request("DELETE", f"keys/{key}", query=query, key=idempotency_key or None))
        return self._checked(answer, delete_hint(key) if answer["outcome"] == "conflict" else "")

    async def add_namespace(
        self,
        pattern: str,
        mode: Literal["shared", "append", "leased", "owned", "single", "once"],
        *,
        writer: str | None = None,
        purpose: str | None = None,
        keep: float | None = None,
    ) -> None:
        """Declare keys, such as "emails/**". This takes the role operator, and a repeat changes nothing.

        The mode is "shared" for `set`, "append" for `append`, and "leased" for a queue.
        `writer` names who may write under "single" and "once", or post under "leased". Agents are shown the `purpose`.
        Records expire after `keep` seconds, unless an unfinished item needs them, and 0 keeps them for ever.
        `keep` also changes a namespace that exists, and applies to the records that it has.
        """
        answer = await self._send(
            post("namespaces", pattern=pattern, mode=mode, writer=writer, purpose=purpose, keep_ms=millis(keep))
        )
        if removed := answer.get("removed"):
            log.warning("%s has replaced the default namespaces that it overlaps: %s", pattern, ", ".join(removed))

    async def txn(
        self,
        ops: Sequence[Object],
        *,
        guards: Sequence[Object] = (),
        lease: str | None = None,
        idempotency_key: str | None = None,
    ) -> Result:
        """Apply all operations or none. `raftboard txn --help` describes operations and guards.

        To complete, fail or release an item in it, pass that item's handle as `lease`.
        """
        body = encode({"guards": guards, "ops": ops})
        request = Request("POST", "txn", body, {"lease": lease}, key=idempotency_key or None)
        with self._tracing_write():
            answer = await self._run_for_job(send_txn(self._session, request, ops))
        for written in answer.get("results", ()):
            if warning := written.get("warning"):
                log.warning("%s", warning)
        return checked(answer)

    async def invalidate(self, ref: str, reason: str = "") -> Result:
        """Mark a key, "KEY@VERSION" or "msg:17" as wrong. Its Entry shows that, as do those that cite it."""
        return await self._write(post("invalidate", ref=ref, reason=reason))

    async def mutate(self, key: str, change: Callable[[Any], Any], *, default: Any = _NO_DEFAULT) -> Result:
        """Replace a value by `change(value)`. A missing key raises NotFound, unless `default` gives its first value.

        The callers of one process take turns on a key. After a conflict with another writer it pauses and reads
        again, up to three times, so `change` may run four times. It reports the fourth conflict to the
        orchestrator and raises Conflict. The result has the new `value`. The key keeps its files.

        `change` must return the whole new value. If it returns None, or changes its argument and returns only a part of
        that, nothing is written and this raises TypeError.

        >>> written = board.mutate("draft", lambda lines: [*lines, "Raise the timeout."], default=[])
        >>> board.get("draft").value
        ['Raise the timeout.']
        """
        async with taking_turns(self._config.board, key, self._run):
            for conflicts in range(MUTATE_ATTEMPTS):
                if conflicts:
                    await self._run(asyncio.sleep(backoff(conflicts - 1)))
                entry, version = await self._read(key)
                if entry is None and default is _NO_DEFAULT:
                    call = self._for_caller(f"`board.mutate({key!r}, function, default=0)`")
                    hint = f"check the key, or give a first value, as in {call}"
                    raise NotFound.make("not_found", f"{key} does not exist, so nothing was written", hint, key=key)
                value = await _changed(key, entry.value if entry else deepcopy(default), change)
                try:
                    written = await self.set(key, value, if_version=version, attach=entry.attachments if entry else ())
                    return Result.parse(written.json | {"value": value})
                except Conflict as error:
                    conflict = error.result
        await self._send(post(f"report-conflict/{key}", version=conflict.version, attempts=MUTATE_ATTEMPTS))
        hint = (
            f"mutate met {MUTATE_ATTEMPTS} conflicts in a row and changed nothing: "
            f"call it again, or let every writer call it inside `with board.lock({key!r}):`"
        )
        raise refused(conflict.json, hint)


async def _changed(key: str, old: Any, change: Callable[[Any], Any]) -> Any:
    """Call the function of `mutate`, and refuse what methods such as list.append and dict.pop return."""
    before = list(_parts(old))
    new = change(old)
    if inspect.isawaitable(new):
        new = await new
    if new is None:
        raise TypeError(
            f"nothing was written, because the function given to mutate returned None, which erases the value of "
            f"{key}: return the new value, as in `lambda old: [*old, new]`, "
            f"or store None with board.set({key!r}, None, if_version=...)"
        )
    if new is old:
        return new
    after = list(_parts(old))
    changed_in_place = len(before) != len(after) or not all(map(operator.is_, before, after))
    if changed_in_place and any(new is part for part in (*before, *after)):
        raise TypeError(
            f"nothing was written, because the function given to mutate changed its argument and returned only a part "
            f"of it, which erases the rest of {key}: end the function with `return old`"
        )
    return new


def _parts(value: Any) -> Iterator[Any]:
    """Yield the members of a JSON value, at any depth."""
    pending = [value]
    for each in pending:
        if isinstance(each, dict | list):
            members = list(each.values() if isinstance(each, dict) else each)
            pending += members
            yield from members


# Deleting by pattern

TXN_OPERATIONS = 64


class DeleteCalls(Client):
    async def delete_all(self, pattern: str) -> int:
        """Delete the keys that `keys(pattern)` lists, each under its own rules, and return their number.

        A key stays if it changes after it was listed, or if you may not delete it. The call then deletes the others,
        and raises Refused. The error's `json` has the number of keys that were `deleted`.
        Under `spared` it maps each key that stays to the reason.
        """
        if not pattern:  # A node lists all keys for an empty pattern.
            raise ValueError("delete_all needs a key, or a pattern such as 'cache/**'")
        # The caller may have meant f"cache/{name}" with an empty name, so this must not delete all keys below it.
        if pattern.endswith("/"):
            call = self._for_caller(f"`board.delete_all('{pattern}**')`")
            raise ValueError(f"{pattern} ends in /, so nothing was deleted: for all keys below it, write {call}")
        await self._run(warn_of_keys_below(self._session, pattern))
        rows = self._rows(get("keys", pattern=pattern, limit=1000), "keys", "cursor", "cursor")
        listed = [(row["key"], row["version"]) async for row in rows]
        try:
            spared = await self._delete_in_rounds(listed)
        # The error may be NotDone, which says that nothing has changed. But earlier requests may have deleted keys.
        except Unavailable as error:
            message = f"some of the {len(listed)} keys may have been deleted. Then: {error.message}"
            raise UnknownOutcome.make(error.code, message, "repeat the call to delete the rest") from error
        deleted = len(listed) - len(spared)
        if spared:
            key = min(spared)
            message = f"{deleted} of {len(listed)} keys were deleted; the first that stays is {key}: {spared[key]}"
            hint = "error.json['spared'] has each key's reason: look at those keys before you repeat the call"
            raise Refused.make("conflict", message, hint, deleted=deleted, spared=spared)
        return deleted

    async def _delete_in_rounds(self, listed: Sequence[tuple[str, int]]) -> dict[str, str]:
        """Delete the keys, and return those that stay, with the reasons.

        A prerequisite can be deleted only after the items that need it. So the keys that stay are tried again in
        reverse order, until a round deletes nothing.
        """
        while True:
            spared: dict[str, str] = {}
            for start in range(0, len(listed), TXN_OPERATIONS):
                spared |= await self._delete_listed(listed[start : start + TXN_OPERATIONS])
            if len(spared) == len(listed):
                return dict(sorted(spared.items()))
            listed = [(key, version) for key, version in reversed(listed) if key in spared]

    async def _delete_listed(self, listed: Sequence[tuple[str, int]]) -> dict[str, str]:
        """Delete the keys in one transaction, and return those that stay, with the reasons.

        A transaction is all or nothing, so after a refusal each half of the keys is tried on its own.
        """
        guards = [{"version": {"key": key, "version": version}} for key, version in listed]
        ops = [{"delete": {"key": key, "if_version": version}} for key, version in listed]
        try:
            answer = await self._send(post("txn", guards=guards, ops=ops))
        except (Unavailable, RateLimited, Gone):
            raise
        except Error as error:
            if error.code == "unauthenticated":
                raise
            answer = error.json
        if answer.get("outcome") == "ok":
            return {}
        if len(listed) == 1:
            return {listed[0][0]: "it changed after it was listed" if "failed_guard" in answer else answer["message"]}
        half = len(listed) // 2
        return await self._delete_listed(listed[:half]) | await self._delete_listed(listed[half:])


# Turns for `mutate`

MAX_STANDSTILL = 10.0  # When a line has not moved for so long, all who wait in it go ahead.

Place = tuple[Engine, str, str]  # The engine, the board and the key. A forked child has its own engine.

_lines: dict[Place, "_Line"] = {}  # Only the engine, which runs the client's event loop, touches these.
# The turns of the calls of `mutate` inside which the present code runs.
_enclosing: Variable[tuple["_Turn", ...]] = Variable("raftboard_turns", default=())


class _Line:
    """The callers that wait for one key. The first has its turn."""

    def __init__(self, place: Place) -> None:
        self._place = place
        self.turns: deque[_Turn] = deque()
        self._timer = asyncio.get_running_loop().call_later(MAX_STANDSTILL, self.dissolve)

    def note_progress(self) -> None:
        self._timer.cancel()
        self._timer = asyncio.get_running_loop().call_later(MAX_STANDSTILL, self.dissolve)

    def dissolve(self) -> None:
        """Let all callers go ahead at once."""
        self._timer.cancel()
        del _lines[self._place]
        for turn in self.turns:
            turn.begun.set()


class _Turn:
    def __init__(self, place: Place) -> None:
        self.place = place
        self.begun = asyncio.Event()
        self.ended = False

    def join(self) -> None:
        if self.place not in _lines:
            _lines[self.place] = _Line(self.place)
            self.begun.set()
        _lines[self.place].turns.append(self)

    def leave(self, answered: bool) -> None:
        # `answered` is False if the caller got no answer from the cluster. That does not count as progress of the line.
        line = _lines.get(self.place)
        if not line or self not in line.turns:
            return
        line.turns.remove(self)
        if not line.turns:
            return line.dissolve()
        line.turns[0].begun.set()
        had_its_turn = self.begun.is_set()
        if answered and had_its_turn:
            line.note_progress()


@asynccontextmanager
async def taking_turns(board: str, key: str, run: Runner) -> AsyncIterator[None]:
    """Let the callers of `mutate` in one process take turns on a key.

    Taking turns only avoids conflicts. The value stays right even without it, because each write states the version
    that it replaces. So it is safe to let callers go out of turn.
    """
    turn, loop = _Turn((engine(), board, key)), engine().loop
    enclosing = [outer for outer in _enclosing.get() if not outer.ended]
    # This `mutate` is called from inside another one on the same key. If it took a turn, it would wait for its caller.
    if any(outer.place == turn.place for outer in enclosing):
        yield
        return
    _enclosing.set((*enclosing, turn))
    answered = True
    try:
        loop.call_soon_threadsafe(turn.join)
        await run(turn.begun.wait())
        yield
    except Unavailable:
        # In an outage, the line must dissolve. Otherwise the callers would use up their timeouts one after another.
        answered = False
        raise
    finally:
        turn.ended = True
        loop.call_soon_threadsafe(turn.leave, answered)
