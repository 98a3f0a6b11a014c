"""Reads and writes of keys."""

import asyncio
import inspect
from collections.abc import AsyncIterator, Callable, Sequence
from copy import deepcopy
from dataclasses import replace
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, Literal

from . import _features
from ._client import Client
from ._disk import Attach
from ._engine import backoff, log
from ._errors import NotFound
from ._hints import delete_hint
from ._holding import send_txn
from ._mutate_turns import taking_turns
from ._nested import warn_of_nested_keys
from ._records import Attachment, Entry, Object, Result, encode
from ._refusals import checked
from ._request import Request, get, post
from ._transfer import Progress, Transfer
from ._unseen import answer_of

MUTATE_ATTEMPTS = 4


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
        progress: Progress | None = None,
        lease: str | None = None,
        for_claim: str | None = None,
        idempotency_key: str | None = None,
    ) -> Result:
        """Create a key, or replace the version that you read. Anything else raises Conflict.

        With a lease's handle in `lease`, the write happens only while you hold that lease. With a handle in
        `for_claim`, the next holder of that item is told of this partial work. `attach` has paths of files and
        directories, or what `upload` has returned. See `upload` for `progress`.
        """
        query = dict(
            if_version=if_version, summary=summary, source=source, cite=cites, lease=lease, for_claim=for_claim
        )
        request = Request("PUT", f"keys/{key}", encode(value), query, key=idempotency_key or None)
        return await self._write_value(request, attach, progress)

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
        progress: Progress | None = None,
        lease: str | None = None,
        for_claim: str | None = None,
        idempotency_key: str | None = None,
    ) -> Result:
        """Add an item to a key. `attach`, `lease` and `for_claim` work as in `set`."""
        query = dict(unique=unique, summary=summary, source=source, cite=cites, lease=lease, for_claim=for_claim)
        request = Request("POST", f"append/{key}", encode(value), query, key=idempotency_key or None)
        return await self._write_value(request, attach, progress)

    async def _write_value(self, request: Request, attach: Attach, progress: Progress | None) -> Result:
        if attach and (files := await self._attach(attach, progress)):
            body = b'{"value":%b,"attachments":%b}' % (request.body, encode(files))
            request = replace(request, body=body, query=request.query | {"envelope": True})
        written = await self._write(request)
        # Reading `written.json` would count as the caller's look at the result, and suppress the warning about an
        # ignored refusal. `answer_of` does not.
        if warning := answer_of(written).get("warning"):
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
        with _features.ADDED_NAMESPACES.required():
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
        return checked(answer, self._raises)

    async def invalidate(self, ref: str, reason: str = "") -> Result:
        """Mark a key, "KEY@VERSION" or "msg:17" as wrong. Its Entry shows that, as do those that cite it."""
        return await self._write(post("invalidate", ref=ref, reason=reason))

    async def mutate(self, key: str, change: Callable[[Any], Any], *, default: Any = None) -> Result:
        """Replace a value by `change(value)`. For a missing key, `change` gets a copy of `default`.

        The callers of one process take turns on a key. After a conflict with another writer it pauses and reads
        again, up to three times, so `change` may run four times. It reports the fourth conflict to the
        orchestrator and raises Conflict. The result has the new `value`. The key keeps its files.

        If `change` returns None, a strict board writes nothing and raises TypeError. Other boards warn and store None.
        """
        async with taking_turns(self._config.board, key, self._run):
            for conflicts in range(MUTATE_ATTEMPTS):
                if conflicts:
                    await self._run(asyncio.sleep(backoff(conflicts - 1)))
                entry, version = await self._read(key)
                try:
                    value = change(entry.value if entry else deepcopy(default))
                    if inspect.isawaitable(value):
                        value = await value
                except (TypeError, AttributeError) as error:
                    if entry is None and default is None:
                        call = self._for_caller(f"`board.mutate({key!r}, function, default=0)`")
                        error.add_note(
                            f"{key} does not exist, so the function got None: give a first value, as in {call}"
                        )
                    raise
                if value is None:
                    self._report_none_result(key)
                result = await self._lenient._set_with_files(key, value, version, entry.attachments if entry else ())
                if result:
                    return Result.parse(result.json | {"value": value})
                if result.outcome != "conflict":
                    return checked(dict(result.json), self._raises)
        await self._send(post(f"report-conflict/{key}", version=result.version, attempts=MUTATE_ATTEMPTS))
        hint = (
            f"mutate met {MUTATE_ATTEMPTS} conflicts in a row and changed nothing: "
            f"call it again, or let every writer call it inside `with board.lock({key!r}):`"
        )
        return checked(dict(result.json), self._raises, hint)

    def _report_none_result(self, key: str) -> None:
        """Raise or warn because `change` returned None, as a function like list.append does that works in place."""
        message = (
            f"the function given to mutate returned None, which erases the value of {key}: return the new value, "
            f"as in `lambda old: [*old, new]`, or store None with board.set({key!r}, None, if_version=...)"
        )
        if self._config.strict:
            raise TypeError(f"nothing was written, because {message}")
        log.warning("%s", message)

    async def _set_with_files(self, key: str, value: Any, version: int, files: Sequence[Attachment]) -> Result:
        """Set a value, and attach the files of the version that it replaces.

        Below feature level 5, the board wants proof of an upload even for those files. They are then downloaded and
        uploaded again.
        """
        try:
            return await self.set(key, value, if_version=version, attach=files)
        except NotFound as error:
            if not _features.REUSED_FILES.is_missing(error):
                raise
        with TemporaryDirectory(prefix="raftboard-mutate-") as directory:
            await Transfer(self._session, self._run).download(((file.name, file) for file in files), Path(directory))
            return await self.set(key, value, if_version=version, attach=sorted(Path(directory).iterdir()))
