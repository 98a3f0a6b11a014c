"""Waits for a lock. It logs who is in the way, and refuses a wait for the caller's own lock."""

import asyncio
import math
import random
import threading
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from contextvars import ContextVar

from ._engine import BlockingRunner, Runner, log, now
from ._errors import NotGranted
from ._holding import Hold
from ._lock_turns import Turn
from ._locking import ItemLockClaim, LockClaim
from ._paths import cleaned, overlap
from ._refusals import check_granted, who_is_in_the_way

QUIET_WAIT = 1.0  # A shorter wait is not logged.
TELL_EVERY = 60.0
TURN_POLL = 0.05  # The longest pause before a process tries again for its turn.
# The default wait inside another lock's block. Without a limit, two callers that each hold what the other wants would
# wait for ever.
NESTED_WAIT = 60.0

WAIT_LONGER = "leave wait out to wait until the lock is free, or catch raftboard.NotGranted"
LOCK_TOGETHER = "take all paths in one call, as in lock([first, second]), instead of nesting the blocks"
SIBLING = "another thread, task or process of this job"

_enclosing: ContextVar[tuple["_Block", ...]] = ContextVar("raftboard_locks", default=())
# Only the engine, which is the client's background thread, touches the following two sets.
_item_blocks: set["_Block"] = set()  # The blocks that hold paths for an item, or are asking the board for them.
_told: set[tuple[str, ...]] = set()  # The paths of the waits that were logged lately.


def is_inside_lock() -> bool:
    return any(not block.ended for block in _enclosing.get())


class _Block:
    """One `with` block of a lock, from the start of its wait to its end."""

    def __init__(self, claim: LockClaim, run: Runner) -> None:
        self.claim = claim
        self.owner = threading.current_thread() if isinstance(run, BlockingRunner) else asyncio.current_task()
        self.paths = tuple(map(cleaned, claim.paths))
        self.name = ", ".join(map(repr, self.paths[:3]))
        self.ended = False
        self._left = asyncio.Event()
        self._watcher: asyncio.Task[None] | None = None
        self._turn: Turn | None = None
        self._waits_for_sibling = False

    def overlaps(self, other: "_Block") -> bool:
        ours, theirs = self.claim.session, other.claim.session
        is_same_board = ours.config.board == theirs.config.board and ours.incarnation == theirs.incarnation
        if not is_same_board or ours.engine is not theirs.engine:
            return False
        return overlap(self.paths, other.paths)

    def shares_loop_with(self, other: "_Block") -> bool:
        """Whether both blocks belong to one item or one batch. The board grants a path to all such blocks at once."""
        ours, theirs = self.claim, other.claim
        if not (isinstance(ours, ItemLockClaim) and isinstance(theirs, ItemLockClaim)):
            return False
        our_loop, their_loop = (claim.item.grant.get("loop") if claim.item else None for claim in (ours, theirs))
        return ours.lease == theirs.lease or (our_loop is not None and our_loop == their_loop)

    async def acquire(self, wait: float, hint: str) -> None:
        deadline = now() + wait
        if isinstance(self.claim, ItemLockClaim):
            self.claim.find_item()
            self._waits_for_sibling = True
            try:
                async with asyncio.timeout(None if wait == math.inf else wait):
                    await self._wait_for_siblings()
                    await self._wait_for_processes(self.claim)
            except TimeoutError:
                raise NotGranted.make("held", f"{SIBLING} holds {self.name}", hint) from None
            self._waits_for_sibling = False
        await self.claim.acquire(max(deadline - now(), 0))
        if self.claim.holds:
            self._watcher = asyncio.create_task(self._tell_of_loss(self.claim.holds[0]))

    async def _wait_for_siblings(self) -> None:
        """Wait for the job's other threads and tasks that hold these paths. The board cannot tell them apart."""

        def is_in_the_way(other: _Block) -> bool:
            return other.owner is not self.owner and self.shares_loop_with(other) and self.overlaps(other)

        while sibling := next(filter(is_in_the_way, _item_blocks), None):
            await sibling._left.wait()
        if not self.ended:  # Its caller may have been cancelled meanwhile.
            _item_blocks.add(self)

    async def _wait_for_processes(self, claim: ItemLockClaim) -> None:
        """Wait for the other processes that were handed the lease. The one that claimed it is the job itself."""
        is_claimed_here = claim.item and not claim.item.additions
        while not (is_claimed_here or self.ended):
            self._turn = Turn(claim.lease, self.paths)
            if self._turn.begin():
                return
            self._turn.end()
            await asyncio.sleep(random.uniform(0, TURN_POLL))

    async def tell_of_wait(self) -> None:
        await asyncio.sleep(QUIET_WAIT)
        while True:
            if self.paths not in _told and (cause := self._cause_of_wait()):
                _told.add(self.paths)
                asyncio.get_running_loop().call_later(TELL_EVERY, _told.discard, self.paths)
                log.warning("waiting for the lock on %s, because %s", self.name, cause)
            await asyncio.sleep(QUIET_WAIT)

    def _cause_of_wait(self) -> str:
        if self._waits_for_sibling:
            return f"{SIBLING} holds it"
        was_refused = self.claim.answer.get("locks") and not self.claim.holds
        return who_is_in_the_way(self.claim.answer) if was_refused else ""

    async def _tell_of_loss(self, hold: Hold) -> None:
        await hold.over.wait()
        if loss := hold.loss():
            log.warning("%s was lost while its block ran, so others may hold it now: %s", hold.name, loss.message)

    def leave(self) -> None:
        if self._turn:
            self._turn.end()
        _item_blocks.discard(self)
        self._left.set()


@asynccontextmanager
async def holding_lock(claim: LockClaim, wait: float | None, run: Runner) -> AsyncIterator[None]:
    block = _Block(claim, run)
    enclosing = [outer for outer in _enclosing.get() if not outer.ended]
    for outer in enclosing:
        if outer.owner is block.owner and block.overlaps(outer) and not block.shares_loop_with(outer):
            message = f"the lock on {block.name} would wait for the enclosing block, which holds {outer.name}"
            raise NotGranted.make("held", message, LOCK_TOGETHER)
    if wait is None:
        wait = NESTED_WAIT if enclosing else math.inf
    if not wait >= 0:  # This also refuses NaN.
        raise ValueError("wait must be 0 or more seconds")
    hint = f"{LOCK_TOGETHER}, or pass a longer wait=SECONDS" if enclosing else WAIT_LONGER

    async def acquire(seconds: float) -> None:
        telling = asyncio.create_task(block.tell_of_wait())
        try:
            await block.acquire(seconds, hint)
        finally:
            telling.cancel()

    try:
        async with claim.scope(run):
            await run(acquire(wait))
            is_deadlock = claim.answer.get("field") == "deadlock"
            check_granted(claim.answer, LOCK_TOGETHER if is_deadlock else hint)
            _enclosing.set((*enclosing, block))
            yield
    finally:
        block.ended = True
        claim.session.engine.loop.call_soon_threadsafe(block.leave)
