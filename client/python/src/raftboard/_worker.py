"""The worker loop."""

import asyncio
import threading
from collections import Counter
from collections.abc import Awaitable, Callable
from contextlib import suppress
from dataclasses import dataclass
from typing import Any, Protocol

from ._client import Client
from ._engine import backoff, first, log, now
from ._errors import Error, LeaseLost, RateLimited, Unavailable, UnknownOutcome
from ._holding import MAX_WAIT, ChainedClaim, Claim, with_reason
from ._lease import AsyncLease
from ._records import encode, given, millis
from ._session import Request, get

STOP_POLL = 0.1
COUNT_EVERY = 0.5


class StopWork(Exception):
    """Raise this for a fault of the worker. The item keeps its attempt, and `work` raises it again."""


class Stuck(Error):
    """Only parked items remain, or items that need them. `json["parked"]` lists up to ten."""


class Flag(Protocol):
    """An Event of threading, asyncio or multiprocessing."""

    def is_set(self) -> bool: ...


@dataclass(frozen=True)
class WorkSummary:
    """The attempts of one call of `work`, by how they ended. `failed` includes parked items."""

    done: int = 0
    failed: int = 0
    given_back: int = 0
    detached: int = 0
    lost: int = 0


def _passes(error: Error) -> bool:
    return isinstance(error, Unavailable | RateLimited) or error.code == "limit_leases"


@dataclass
class Worker:
    client: Client
    pattern: str
    function: Callable[[AsyncLease], Awaitable[Any]]
    ttl: float | None
    until_empty: bool
    max_attempts: int | None
    retry_after: float | None
    stop: Flag | None

    def __post_init__(self) -> None:
        self._stopped = False
        self._error: BaseException | None = None
        self._counts: Counter[str] = Counter()
        self._counting = threading.Lock()
        self._turn = asyncio.Lock()  # A board allows only so many waits, so one idle slot waits for all.

    @property
    def _stopping(self) -> bool:
        return self._stopped or (self.stop is not None and self.stop.is_set())

    async def run(self, concurrency: int) -> WorkSummary:
        if concurrency < 1:
            raise ValueError("concurrency must be 1 or more")
        await self.client._run.parallel(concurrency, self._slot)
        if self._error:
            raise self._error
        return WorkSummary(**self._counts)

    async def _slot(self) -> None:
        failures = 0
        try:
            while not self._stopping:
                try:
                    await self._series()
                    failures = 0
                except Error as error:
                    if not (_passes(error) or isinstance(error, LeaseLost)):
                        raise
                    await self._pause(error, failures)
                    failures += 1
        except BaseException as error:
            self._stopped, self._error = True, self._error or error
            if not isinstance(error, Exception):
                raise

    async def _pause(self, error: Error, failures: int) -> None:
        log.warning("the worker continues after an error: %s", error)
        await self.client._run(asyncio.sleep(backoff(failures)))

    async def _series(self) -> None:
        """Claim an item, and work for as long as each completion brings another."""
        run = self.client._run
        claim = ChainedClaim(self.client._session, next=self.pattern, ttl_ms=millis(self.ttl))
        async with claim.scope(run):  # It refunds an attempt that `_attempt` did not end.
            await run(self._acquire(claim))
            while claim.holds and not self._stopping:
                hold = claim.holds[0]
                try:
                    await self._attempt(claim, AsyncLease(hold.grant, hold, run))
                finally:
                    with self._counting:
                        self._counts[hold.ended or "lost"] += 1
                if claim.holds[0] is hold:  # If the claim was refused, the next series hears why.
                    return
                await run(claim.holds[0].start())

    async def _acquire(self, claim: Claim) -> None:
        await claim.acquire()
        if not claim.holds:
            async with self._turn:
                if not self._stopping:
                    await first(claim.acquire(MAX_WAIT), self._until_stopped())

    async def _until_stopped(self) -> None:
        count_at = 0.0
        while not self._stopping:
            await asyncio.sleep(STOP_POLL)
            if self.until_empty and now() >= count_at:
                began = now()
                with suppress(Unavailable, RateLimited):  # The claim beside this reports an outage.
                    await self._stop_if_empty()
                count_at = now() + min(COUNT_EVERY + 10 * (now() - began), 3)  # A long queue is costly to count.

    async def _stop_if_empty(self) -> None:
        queue = await self.client._session.send(get("queue", pattern=self.pattern))
        counts = queue["counts"]
        if counts["ready"] or counts["held"] or counts["delayed"] or counts["blocked"] > queue["stuck"]:
            return
        self._stopped = True
        if counts["parked"] or queue["stuck"]:
            message = f"{self.pattern} has {counts['parked']} parked items, and {queue['stuck']} that need a parked one"
            hint = "fix and unpark " + ", ".join(item["key"] for item in queue["parked"])
            self._error = self._error or Stuck.make("stuck", message, hint, **queue)

    async def _attempt(self, claim: ChainedClaim, lease: AsyncLease) -> None:
        try:
            result = await self.function(lease)
        except StopWork:
            self._stopped = True
            raise
        except Exception as error:
            return await self._fail(lease, error)
        try:
            if not lease._held.ended:
                await self._complete(claim, lease, result)
        except (TypeError, ValueError, RecursionError) as error:  # The result is not JSON.
            await self._fail(lease, error)
        except Error as error:
            if _passes(error) or isinstance(error, LeaseLost) or error.code == "limit_board_bytes":
                raise
            await self._fail(lease, error)

    async def _complete(self, claim: ChainedClaim, lease: AsyncLease, result: Any) -> None:
        """Keep trying while the lease lives, because giving up would throw finished work away."""
        key, failures = None, 0
        while True:
            if key is None:  # A repeat under the same key needs the same body.
                body = encode({"result": result} | ({} if self._stopping else given(**claim.body)))
            try:
                request = Request("POST", f"claims/{lease.handle}/complete", body, key=key)
                await self.client._run(claim.complete(request))
                return
            except Error as error:
                full = error.code == "limit_board_bytes" and not self.until_empty
                if not (_passes(error) or full) or lease.lost or self._stopping:
                    raise
                key = error.idempotency_key if isinstance(error, UnknownOutcome) else None if full else key
                await self._pause(error, failures)
                failures += 1

    async def _fail(self, lease: AsyncLease, error: Exception) -> None:
        lease.check()
        log.warning("attempt %d at %s failed", lease.attempt, lease.key, exc_info=error)
        if not lease._held.ended:
            park = bool(self.max_attempts and lease.attempt >= self.max_attempts)
            delay = None if park else self.retry_after
            await with_reason(error, lambda shown: lease.fail(shown, retry_after=delay, park=park))
