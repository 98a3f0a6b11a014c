"""Claims and the work queue."""

import inspect
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Sequence
from contextlib import asynccontextmanager
from typing import Any

from ._backlog import Item, Posted, batches, item_json
from ._client import Client
from ._errors import Error
from ._holding import AdoptedClaim, Claim
from ._lease import AsyncLease
from ._records import ItemResult, Object, Result, encode, millis
from ._session import Request, get, post
from ._worker import Flag, StopWork, Worker, WorkSummary


class QueueCalls(Client):
    async def post(
        self,
        key: str,
        value: Any,
        *,
        priority: int | None = None,
        delay: float | None = None,
        needs: Sequence[str] = (),
        idempotency_key: str | None = None,
    ) -> Result:
        """Post one item. The result is false if the key exists."""
        body = encode(item_json(Item(key, value, priority=priority, delay=delay, needs=needs)))
        return await self._write(Request("POST", "items", body, key=idempotency_key or None))

    async def post_all(self, items: Iterable[Item]) -> Posted:
        """Post any number of items in batches, prerequisites first. Existing items stay as they are.

        An error may leave earlier batches on the board. Post the same list again to add the rest.
        """
        total = Posted()
        for body in await self._run.compute(batches, list(items)):
            answer = await self._send(post("items", **body))
            if answer["outcome"] != "ok":
                raise Error(answer)
            total.posted += answer["posted"]
            total.existing += answer["existing"]
            total.different += answer["different"]
        return total

    @asynccontextmanager
    async def claim(
        self,
        key: str | None = None,
        *,
        next: str | None = None,
        ttl: float | None = None,
        wait: float = 0,
        takeover: bool = False,
    ) -> AsyncIterator[AsyncLease]:
        """Hold a key, or the next item of a pattern, for the length of a `with` block.

        The block also runs if the claim was not granted, so test the lease with `if`. Leaving the
        block releases an unfinished item, or fails it after an exception. If the lease was lost
        meanwhile, leaving raises LeaseLost.
        """
        claim = Claim(self._session, key=key, next=next, ttl_ms=millis(ttl), takeover=takeover)
        async with claim.scope(self._run):
            leases = await self._acquire(claim, wait)
            yield leases[0] if leases else AsyncLease(claim.answer, None, self._run)

    @asynccontextmanager
    async def claim_all(
        self, keys: Sequence[str], *, ttl: float | None = None, wait: float = 0
    ) -> AsyncIterator[list[AsyncLease]]:
        """Like `claim`, for all of several keys or none. The list is empty if they were not granted."""
        claim = Claim(self._session, keys=keys, ttl_ms=millis(ttl))
        async with claim.scope(self._run):
            yield await self._acquire(claim, wait)

    @asynccontextmanager
    async def adopt(self, handle: str) -> AsyncIterator[AsyncLease]:
        """Like `claim`, for a lease that the same principal got elsewhere, such as over MCP."""
        claim = AdoptedClaim(self._session, lease=handle)
        async with claim.scope(self._run):
            yield (await self._acquire(claim, 0))[0]

    async def _acquire(self, claim: Claim, wait: float) -> list[AsyncLease]:
        await self._run(claim.acquire(wait))
        claim.delivered = True
        return [AsyncLease(hold.grant, hold, self._run) for hold in claim.holds]

    async def work(
        self,
        pattern: str,
        function: Callable[[AsyncLease], Awaitable[Any]],
        *,
        concurrency: int = 1,
        ttl: float | None = None,
        until_empty: bool = False,
        max_attempts: int | None = None,
        retry_after: float | None = None,
        stop: Flag | None = None,
    ) -> WorkSummary:
        """Claim items, and complete each with what `function` returns, or fail it with what it raises.

        The worker outlives outages. Once the event `stop` is set, it finishes the items at hand and
        returns. With `until_empty` it returns when nothing is left, or raises Stuck. An item that
        fails on attempt `max_attempts` is parked.
        """

        async def checked(lease: AsyncLease) -> Any:
            result = function(lease)
            if not inspect.isawaitable(result):
                raise StopWork("AsyncBoard.work needs an async function: use Board for a plain one")
            return await result

        return await Worker(self, pattern, checked, ttl, until_empty, max_attempts, retry_after, stop).run(concurrency)

    async def results(self, pattern: str) -> AsyncIterator[ItemResult]:
        """Iterate over the done items, in the order of their keys."""
        async for row in self._rows(get("results", pattern=pattern), "results"):
            yield ItemResult.parse(row)

    async def claims(self, pattern: str | None = None, *, state: str = "held") -> AsyncIterator[Object]:
        """Iterate over the items in one state: held, free, parked or done."""
        async for row in self._rows(get("claims", pattern=pattern, state=state), "claims"):
            yield row

    async def counts(self, pattern: str) -> dict[str, int]:
        """Count the items that are ready, delayed, blocked, held, parked and done."""
        counts = (await self._send(get("queue", pattern=pattern)))["counts"]
        return {status: counts[status] for status in ("ready", "delayed", "blocked", "held", "parked", "done")}
