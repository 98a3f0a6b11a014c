"""Reads and writes of keys."""

import asyncio
import inspect
import operator
from collections.abc import AsyncIterator, Callable, Iterator, Sequence
from copy import deepcopy
from dataclasses import replace
from typing import Any, Literal

from ._client import Client
from ._disk import Attach, Hidden
from ._engine import backoff, log
from ._errors import Conflict, Error, NotFound
from ._hints import delete_hint
from ._holding import send_txn
from ._mutate_turns import taking_turns
from ._nested import warn_of_nested_keys
from ._patterns import may_overlap
from ._records import Entry, Object, Result, encode
from ._refusals import checked, refused
from ._request import Request, get, post
from ._transfer import Progress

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
        """
        query = dict(
            if_version=if_version, summary=summary, source=source, cite=cites, lease=lease, for_claim=for_claim
        )
        request = Request("PUT", f"keys/{key}", encode(value), query, key=idempotency_key or None)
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
    ) -> None:
        """Declare keys, such as "emails/**". This takes the role operator, and a repeat changes nothing.

        The mode is "shared" for `set`, "append" for `append`, and "leased" for a queue.
        `writer` names who may write under "single" and "once", or post under "leased". Agents are shown the `purpose`.
        """
        answer = await self._send(post("namespaces", pattern=pattern, mode=mode, writer=writer, purpose=purpose))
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
        answer = await self._run(send_txn(self._session, request, ops))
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
