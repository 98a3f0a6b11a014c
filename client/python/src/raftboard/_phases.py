"""Phases and their locks."""

from collections.abc import AsyncIterator, Mapping, Sequence
from dataclasses import replace
from typing import Any, Literal

from ._claiming import AsyncGrant, Claim, claim_block
from ._client import Client
from ._engine import now
from ._errors import check_granted, checked, refused
from ._holding import Hold
from ._records import AuditRecord, ConflictCheck, Object, Phase, PhaseConflict, Result, millis
from ._request import Request, get, post
from ._session import Session
from ._watch import POLL_TIME

MAX_INPUTS = 64

Strategy = Literal["merge", "local", "remote", "escalate"]


class PhaseClaim(Claim):
    """The claim of a phase's lock.

    It opens a loop of its own, which is a session on the board, because all who share a loop also share its locks.
    """

    def __init__(self, session: Session, phase: str, ttl: float | None) -> None:
        super().__init__(session, ttl_ms=millis(ttl))
        self.phase = phase
        self._query: Object = {}

    def request(self, verb: str, **body: Any) -> Request:
        return replace(post(f"phases/{self.phase}/{verb}", **body), query=self._query)

    async def _ask(self) -> None:
        await self._open_loop()
        self._query = {"loop": self._loop}
        await self._request(self.request("lock", **self.body))

    def _hold(self, grant: Object, sent: float) -> Hold:
        return Hold(self.session, grant, sent, self.request("renew", generation=grant["generation"], **self.body))

    def _release(self, hold: Hold, cause: BaseException | None) -> Request:
        return self.request("unlock", generation=hold.grant["generation"])


class AsyncPhaseLock(AsyncGrant):
    """The lock of a phase, which is renewed in the background."""

    def __init__(self, board: "PhaseCalls", claim: PhaseClaim) -> None:
        super().__init__(claim.answer, claim.holds[0], board._run)
        self._board, self._claim = board, claim
        self._version_read = self.version

    async def write(self, patch: Object, *, version_read: int | None = None, delete_keys: Sequence[str] = ()) -> Result:
        """Change top-level keys. `version_read` defaults to the version that this lock last saw or wrote."""
        version = self._version_read if version_read is None else version_read
        result = await self._board._write(
            await self._request("write", patch=patch, version_read=version, delete_keys=delete_keys)
        )
        self._version_read = result.version
        return result

    async def complete(self) -> Result:
        """Complete the phase, which ends the lock. It raises Refused while expected keys are missing."""
        request = await self._request("complete")
        return checked(await self._run(self._held.finish(request, "done")))

    async def _request(self, verb: str, **body: Any) -> Request:
        generation = self._held.grant["generation"]
        return self._claim.request(
            verb, generation=generation, inputs=await self._board._inputs(self._claim.phase), **body
        )


class PhaseCalls(Client):
    async def define_phase(
        self, phase: str, *, needs: Sequence[str] = (), expect: Mapping[str, str] | None = None, strict: bool = False
    ) -> Result:
        """Define a phase. `expect` maps the keys that its completion requires to JSON types."""
        expected = [{"key": key, "type": kind} for key, kind in (expect or {}).items()]
        return await self._write(
            post("phases", phases=[{"id": phase, "dependencies": needs, "expected_data": expected, "strict": strict}])
        )

    async def phases(self) -> AsyncIterator[Object]:
        """Iterate over the phases, without their data."""
        async for row in self._rows(get("phases"), "phases"):
            yield row

    async def read_phase(self, phase: str, *, wait: float = 0) -> Phase:
        """Read a phase, or with `wait`, wait for its completion. It raises Refused if the phase is not ready.

        Without `wait`, its owner and supervisors also get an unfinished phase.
        """
        deadline = now() + wait
        while True:
            poll = wait and max(0.001, min(POLL_TIME, deadline - now()))  # Without `wait`, this is 0.
            answer = await self._send(replace(get(f"phases/{phase}", wait_ms=millis(poll)), wait=poll))
            if answer.get("outcome", "ok") == "ok":
                if answer["status"] == "completed":
                    self._session.phases_read[phase] = answer["version"]
                return Phase.parse(answer)
            if now() >= deadline:
                raise refused(answer, f"wait longer with board.read_phase({phase!r}, wait=SECONDS)")

    async def write_phase(
        self, phase: str, patch: Object, *, version_read: int, delete_keys: Sequence[str] = (), complete: bool = False
    ) -> Result:
        """Change top-level keys without the lock. It raises Refused if others changed those keys or hold the lock."""
        inputs = await self._inputs(phase)
        return await self._write(
            post(
                f"phases/{phase}/write",
                patch=patch,
                version_read=version_read,
                delete_keys=delete_keys,
                complete=complete,
                inputs=inputs,
            )
        )

    async def resolve_phase(
        self, phase: str, strategy: Strategy, local: Object, *, version_read: int, version_seen: int
    ) -> Result:
        """Resolve a conflict. `version_seen` is the version that the conflict named."""
        answer = await self._send(
            post(
                f"phases/{phase}/resolve",
                strategy=strategy,
                local=local,
                version_read=version_read,
                version_seen=version_seen,
            )
        )
        is_as_asked = strategy == "escalate" and answer["outcome"] == "escalated"
        return Result.parse(answer) if is_as_asked else checked(answer)

    async def detect_conflict(self, phase: str, *, version_read: int, keys: Sequence[str] = ()) -> ConflictCheck:
        """Check whether a write of `keys`, or of every key, would conflict. This changes nothing."""
        return ConflictCheck.parse(await self._send(get(f"phases/{phase}/detect", version_read=version_read, key=keys)))

    async def phase_conflicts(self, phase: str | None = None, *, decided: bool = False) -> AsyncIterator[PhaseConflict]:
        """Iterate over the escalated conflicts that wait for a supervisor. `decided` adds the others."""
        async for row in self._rows(get("phase-conflicts", phase=phase, decided=decided), "conflicts"):
            yield PhaseConflict.parse(row)

    async def settle_conflict(
        self, conflict_id: str, data: Object | None = None, *, keep: bool = False, if_version: int | None = None
    ) -> Result:
        """As a supervisor, decide a conflict: set the keys of `data`, or `keep` the phase as it is."""
        request = post(f"phase-conflicts/{conflict_id}/settle", data=data, keep=keep, if_version=if_version)
        return await self._write(request)

    async def phase_audit(self, phase: str | None = None, *, after: int | None = None) -> AsyncIterator[AuditRecord]:
        """Iterate over the commands on phases that the board keeps, oldest first, after the record `after`."""
        async for row in self._rows(get("phase-audit", phase=phase, after=after), "records"):
            yield AuditRecord.parse(row)

    async def reopen_phase(self, phase: str) -> Result:
        """Reopen a completed phase, which marks the phases that were built from it as stale."""
        return await self._write(post(f"phases/{phase}/reopen"))

    @claim_block
    async def lock_phase(self, phase: str, *, ttl: float | None = None) -> AsyncIterator[AsyncPhaseLock]:
        """Hold a phase's lock for the length of a `with` block, or raise NotGranted.

        >>> defined = board.define_phase("design")
        >>> with board.lock_phase("design") as lock:
        ...     written = lock.write({"database": "postgres"})
        ...     completed = lock.complete()
        >>> board.read_phase("design").data
        {'database': 'postgres'}
        """
        claim = PhaseClaim(self._session, phase, ttl)
        async with claim.scope(self._run):
            await self._run(claim.acquire())
            check_granted(claim.answer)
            yield AsyncPhaseLock(self, claim)

    async def _inputs(self, phase: str) -> list[Object]:
        """List the versions of the phases that this client has read, so that the board can tell when `phase` is stale.

        If those are too many for one request, only the dependencies of `phase` are listed.
        """
        read = self._session.phases_read.copy()
        if len(read) > MAX_INPUTS:
            needs = [need async for row in self.phases() if row["id"] == phase for need in row.get("dependencies", ())]
            read = {need: read[need] for need in needs if need in read}
        return [{"phase": name, "version": version} for name, version in read.items()]
