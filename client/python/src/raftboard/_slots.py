"""Gets items for a worker's slots, through the route `sync`. The coroutines run on the client's background thread.

A *slot* runs one job at a time, and holds its leases in a *loop*, which is a session on the board.
"""

import asyncio
from collections.abc import Callable
from contextlib import suppress

from ._claiming import MAX_WAIT, Claim
from ._engine import Coro, T, first, now
from ._errors import Error, RateLimited, Unavailable, UnknownOutcome
from ._holding import Hold, SharedRenewals
from ._presence import Slot
from ._records import Object, encode
from ._request import Request
from ._sync import Sync

# The board may pass a worker over, which means that it grants it no item for a while. The worker asks again after at
# most so many seconds, because the reason may go away sooner than the board expects.
MAX_PASSED_OVER_PAUSE = 2.0
# With such a `field`, the board passes a worker over although the queue has items, and does not let it wait.
PASSED_OVER = ("left_to_others", "backing_off", "riding_out")
# A slot that has found an item wakes so many others. A burst then fills all slots in a few requests, and a lone item
# wakes few.
WOKEN_BY_AN_ITEM = 4


class SlotClaim(Claim):
    """The claims of one slot in one loop. `holds` has its present leases, and `answer` says why it has got none."""

    def __init__(self, sync: Sync, slot: Slot, batch_size: int | None) -> None:
        super().__init__(sync.session)
        self.slot, self.is_batch = slot, batch_size is not None
        self._sync, self._number, self._size = sync, slot.number, batch_size or 1

    @property
    def has_found_nothing(self) -> bool:
        return self.answer.get("outcome") == "timeout"

    @property
    def is_paused(self) -> bool:
        """Whether only this slot was passed over, so that another of the worker may get an item."""
        return self.answer.get("field") in ("left_to_other_slots", "slot_paused")

    @property
    def is_reusable(self) -> bool:
        """Whether the jobs so far have left nothing in the loop."""
        return not (self.was_agent or self.needs_loop or self._loop)

    @property
    def _worth_waiting(self) -> bool:
        return not (self.holds or self.is_paused)

    async def wait(self) -> None:
        """Wait for an item, at most for the time of one long request."""
        try:
            await self._wait_and_start(now() + MAX_WAIT)
        except RateLimited as error:
            if error.code == "limit_idempotency_keys":  # Only during this call does a worker look for its queue's end.
                await asyncio.sleep(MAX_PASSED_OVER_PAUSE)
            raise

    async def pause(self) -> None:
        await asyncio.sleep(self._pause_after(0))

    def _pause_after(self, failures: int) -> float:
        if self.is_paused or self.answer.get("field") in PASSED_OVER:
            return min(float(self.answer["retry_after_ms"]) / 1000, MAX_PASSED_OVER_PAUSE)
        return super()._pause_after(failures)

    async def complete(self, hold: Hold, request: Request) -> None:
        """Send a completion, which may claim the next item. Never cancel it: `close` must learn what was granted."""
        self._asking, sent = asyncio.current_task(), now()
        try:
            outcome = await hold.finish(request, "done")
        except UnknownOutcome:
            if request.items:
                self._loop = self._slot_loop
            raise
        if outcome["outcome"] != "ok":  # A hook can answer with a conflict.
            raise Error(outcome)
        if request.items:
            self._take(outcome, sent)
            following = self.holds[0]
            if following is hold:
                return
            # The renewals begin here, because another job may block the caller's event loop.
            if following.needs_renewal:
                with suppress(Error):  # The worker tries again, and then reports it.
                    await following.start()
            else:
                following.start_renewing()

    async def end_all(self, finish: Callable[[], Coro[T]]) -> T:
        """Send the endings of a batch. Never cancel it, or `close` would give back items whose results are sent."""
        self._asking = asyncio.current_task()
        return await finish()

    def _claim_request(self, loop: str | None, wait: float | None = None) -> Request:
        part = encode({"loop": loop, "claim": self._size, "slot": self._number})
        return Request("POST", self.route, part, items=self._size)

    async def _send(self, request: Request) -> None:
        try:
            await self._request(request)
        except UnknownOutcome:
            self._loop = self._slot_loop  # Closing the loop gives back what it may have been granted.
            raise

    async def _request(self, request: Request) -> None:
        sent = now()
        sending = self._sync.wait(request) if request.wait else self._sync.send([request.body], request, lambda: True)
        self._take(await sending, sent)
        if "code" in self.answer:
            raise self.session.refusal(self.answer, request)
        self._loop = ""

    def _take(self, outcome: Object, sent: float) -> None:
        grants = outcome.get("claims")
        self.answer = {} if grants else outcome.get("no_more", {})
        if not grants:
            return
        holds = [self._hold(grant, sent) for grant in grants]
        renewals = SharedRenewals(self.session) if self.is_batch else None
        for hold in holds:
            hold.sync, hold.slot, hold.in_batch = self._sync, self._number, self.is_batch
            if renewals:
                hold.send_renewal = renewals.send
            if (rows := hold.grant.pop("steps", None)) is not None or hold.grant.get("no_steps"):
                hold.steps.learn_all(rows or ())
        self.holds = holds

    async def _give_back(self, cause: BaseException | None) -> None:
        if self.is_batch:
            endings = (self._end(hold, cause) for hold in self._living())
            for error in await asyncio.gather(*endings, return_exceptions=True):
                if isinstance(error, Unavailable | RateLimited):
                    raise error
        # The base class ends the leases that are still open, one by one, and reports those that were lost.
        await super()._give_back(cause)


class IdleSlots:
    """A board limits the number of waiting requests. So only one idle slot waits there, and it wakes the others."""

    def __init__(self, stopping: Callable[[], bool], until_stopped: Callable[[], Coro[None]]) -> None:
        self._stopping, self._until_stopped = stopping, until_stopped
        self.waiting = asyncio.Lock()  # Held by the slot that waits at the board.
        self._asleep: list[asyncio.Future[None]] = []

    async def acquire(self, claim: SlotClaim) -> None:
        """Get items for a slot. It gets none if the worker stops, or if the board has passed over the slot."""
        # If the queue limits how many items may run, a batch would take a part of those that the waiting slot needs.
        must_ask = not (claim.has_found_nothing or (claim.is_batch and self.waiting.locked()))
        try:
            while not (claim.holds or claim.is_paused or self._stopping()):
                if must_ask:
                    await claim.acquire()
                    must_ask = False
                elif self.waiting.locked():
                    self._asleep.append(asyncio.Future())
                    await self._asleep[-1]
                    must_ask = True
                else:
                    async with self.waiting:
                        await first(claim.wait(), self._until_stopped())
        finally:
            # A slot that leaves without an item wakes one too, because some idle slot must wait at the board.
            if not self.waiting.locked() or self._stopping():
                self._wake(WOKEN_BY_AN_ITEM if claim.holds else 1)
        if claim.is_paused:
            await first(claim.pause(), self._until_stopped())
            claim.answer = {}

    def _wake(self, count: int) -> None:
        """Wake the slots that fell asleep last, whose loops are the least likely to have ended."""
        while count and self._asleep:
            if not (woken := self._asleep.pop()).done():
                woken.set_result(None)
                count -= 1
