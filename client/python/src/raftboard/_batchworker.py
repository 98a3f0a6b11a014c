"""The worker loop for a function that takes several items at once."""

import math
from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence, Set
from concurrent.futures import Future, InvalidStateError
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Any

from ._batching import BatchClaim, Ending, check_size, finish_each, finish_request, in_parts
from ._causes import Permanent, StopWork, is_interruption, is_stray_cancellation, postponement
from ._engine import log, now
from ._errors import Error, LeaseLost, UnknownOutcome
from ._holding import ChainedClaim, Hold
from ._lease import AsyncLease
from ._records import Object, given
from ._worker import BaseWorker, ends_worker, passes, some


class BatchJob:
    """The leases of one call of the function. The job must stop only when no item is left for it."""

    def __init__(self, leases: Sequence[AsyncLease]) -> None:
        self._holds = [lease._held for lease in leases]
        self.session = self._holds[0].session
        self.name = some(lease.key for lease in leases)
        self.limit_at = max(hold.limit_at for hold in self._holds)
        self.halted: Future[None] = Future()
        self.halted.set_running_or_notify_cancel()  # No waiter can cancel it.
        for hold in self._holds:
            hold.halted.add_done_callback(self._halt_if_last)

    def _halt_if_last(self, _: object) -> None:
        if all(hold.halted.done() or hold.ended for hold in self._holds):
            with suppress(InvalidStateError):  # Another thread was first.
                self.halted.set_result(None)

    def time_left(self) -> float | None:
        return None if self.limit_at == math.inf else max(self.limit_at - now(), 0.001)

    async def give_up(self) -> None:
        for hold in self._holds:
            await hold.give_up()


def one_for_each(results: object, count: int) -> list[Any]:
    """Results belong to items by their position, so a list of another length cannot be trusted in any part."""
    if isinstance(results, str | bytes | Mapping | Set) or not isinstance(results, Iterable):
        got = "None" if results is None else f"a value of type {type(results).__name__}"
        raise TypeError(f"a batch needs a list with one result for each item, and got {got}")
    listed = list(results)
    if len(listed) != count:
        raise ValueError(f"a batch needs as many results as items, in their order: it got {len(listed)} for {count}")
    return listed


def returned_for(leases: Sequence[AsyncLease], results: object) -> list[Any]:
    """Like one_for_each, but a function that has ended every lease itself need not return anything."""
    if results is None and all(lease._held.ended or lease._held.ended_elsewhere or lease.lost for lease in leases):
        results = [None] * len(leases)
    return one_for_each(results, len(leases))


@dataclass
class BatchWorker(BaseWorker[BatchClaim]):
    function: Callable[[Sequence[AsyncLease]], Awaitable[list[Any]]]
    size: int

    def __post_init__(self) -> None:
        super().__post_init__()
        check_size("size", self.size)
        self._alone = 0  # So many of the next claims ask for one item, because items are waiting to run alone.

    def _next_count(self) -> int:
        with self._counting:
            count, self._alone = 1 if self._alone else self.size, max(self._alone - 1, 0)
        return count

    def _new_claim(self, body: Object) -> BatchClaim:
        return BatchClaim(self.client._session, self._next_count(), **body)

    async def _work_through(self, claim: BatchClaim) -> None:
        while claim.holds and not self._stopping:
            holds = await self._isolate(claim)
            with self._working_on(claim, holds):
                await self._attempt(claim, tuple(AsyncLease(hold.grant, hold, self.client._run) for hold in holds))
            claim.holds = claim.holds[len(holds) :]

    async def _isolate(self, claim: BatchClaim) -> list[Hold]:
        """Run an item alone after its first attempt, since it may be the one that ends every batch that has it.

        The others are given back. If they waited here, they would share its crash or its time limit.
        """
        suspects = [hold for hold in claim.holds if hold.grant["attempt"] > 1]
        if suspects and len(claim.holds) > 1:
            others = [Ending.giving_back(hold) for hold in claim.holds if hold is not suspects[0]]
            await self.client._run(finish_each(claim.session, others))
            for other in others:
                if not other.hold.ended:
                    await self.client._run(other.hold.stop())
            claim.holds = suspects[:1]
            with self._counting:
                self._alone += len(suspects) - 1
        return list(claim.holds)

    async def _attempt(self, claim: BatchClaim, leases: Sequence[AsyncLease]) -> None:
        fatal: BaseException | None = None
        shared = False  # The call has failed as a whole, so no single item is to blame.
        try:
            outcomes = await self.function(leases)
            fatal = next((outcome for outcome in outcomes if isinstance(outcome, StopWork)), None)
        except BaseException as error:
            if is_interruption(error) and not is_stray_cancellation(error):
                raise
            outcomes, shared = [error] * len(leases), len(leases) > 1
            if isinstance(error, StopWork) or (ends_worker(error) and postponement(error) is None):
                fatal = error
        if fatal:
            self._stopped = True
            with suppress(Error):  # The caller must get its own exception.
                await self._finish(claim, leases, outcomes, shared)
            raise fatal
        await self._finish(claim, leases, outcomes, shared)

    async def _finish(self, claim: BatchClaim, leases: Sequence[AsyncLease], outcomes: list[Any], shared: bool) -> None:
        """Send what can go together. The rest, and what the board refuses, is treated as the single worker does."""
        items = list(zip(leases, outcomes, strict=True))
        endings = []
        for lease, outcome in items:
            hold = lease._held
            if not (hold.ended or hold.halt() or (lease.lost and isinstance(outcome, BaseException))):
                with suppress(TypeError, ValueError, RecursionError):  # The result is not JSON.
                    park = self._is_last(lease) or (isinstance(outcome, Permanent) and not shared)
                    endings.append(Ending.of(hold, outcome, retry_after=self.retry_after, park=park))
        parts = list(in_parts(endings))
        for part in parts:
            await self._send(claim, part, claims_next=part is parts[-1])
        together = {ending.hold for ending in endings if ending.hold.ended == ending.how}
        self._report([item for item in items if item[0]._held in together and item[0]._held.ended == "failed"], shared)
        lost: dict[str, LeaseLost] = {}
        for lease, outcome in items:
            if lease._held not in together:
                try:
                    await self._finish_alone(lease, outcome, shared)
                except LeaseLost as error:
                    lost[lease.key] = error
                await self.client._run(lease._held.stop())
        if lost:
            log.warning("the worker gives up %s: %s", some(lost), lost[min(lost)].message)

    async def _send(self, claim: BatchClaim, endings: Sequence[Ending], claims_next: bool) -> None:
        """Keep trying while a lease lives, because giving up would throw finished work away."""
        more = given(**claim.body) | {"count": self._next_count()} if claims_next and self._chains(claim) else {}
        request, failures = finish_request(endings, more), 0
        while True:
            try:
                return await self.client._run(claim.finish(endings, request))
            except Error as error:
                if not passes(error):
                    return  # Each item meets the refusal again when it is sent alone.
                if all(ending.hold.loss() for ending in endings) or self._stopping:
                    raise
                if isinstance(error, UnknownOutcome):
                    request = replace(request, key=error.idempotency_key)
                await self._pause(error, failures)
                failures += 1

    def _report(self, failed: Sequence[tuple[AsyncLease, BaseException]], shared: bool) -> None:
        if shared and failed:
            keys = some(lease.key for lease, _ in failed)
            log.warning("the batch of %s failed", keys, exc_info=failed[0][1])
            return
        for lease, error in failed:
            self._log_failure(lease, error)

    async def _finish_alone(self, lease: AsyncLease, outcome: Any, shared: bool) -> None:
        if lease._held.halt():  # What a stopped job returns is no result.
            lease.check()
        if not isinstance(outcome, BaseException):
            alone = ChainedClaim(lease._held.session, max_attempts=None)
            alone.holds = [lease._held]
            await self._deliver(alone, lease, outcome)
        elif isinstance(outcome, StopWork):
            if not lease._held.ended:
                await lease.release(refund=True)
        elif (delay := postponement(outcome)) is not None:
            await self._postpone(lease, delay)
        else:
            await self._fail(lease, outcome, shared=shared)
