"""Gets, renews and gives back locks on paths. It reuses the code for leases, in the classes Claim and Hold."""

import asyncio
import math
from dataclasses import replace

from ._claiming import Claim
from ._engine import PARTING_TIME
from ._errors import Error, LeaseLost
from ._holding import Hold, holds_of
from ._paths import Paths, check_lockable, cleaned, path_list
from ._records import Object, millis
from ._request import post
from ._session import Session

# The board releases a lock only if its generation is not above the given one. This number covers every lock.
ANY_GENERATION = 2**63


def _least_left(answer: Object) -> float:
    """Return the milliseconds until the first of the paths expires."""
    return max(1.0, float(min(row["expires_in_ms"] for row in answer["locks"])))


class LockHold(Hold):
    """All paths of one grant. `item` is the lease that the lock is for, if this client holds it."""

    def __init__(self, session: Session, answer: Object, sent: float, item: Hold | None) -> None:
        first, *others = answer["locks"]
        name = f"the lock on {first['path']!r}" + (f" and {len(others)} more" if others else "")
        ttl_ms = item.ttl * 1000 if item else _least_left(answer)
        grant = answer | {"key": name, "ttl_ms": ttl_ms, "lease": answer["lock"]}
        super().__init__(session, grant, sent, post(f"locks/{answer['lock']}/heartbeat"))
        self._item = item
        self._following: asyncio.Task[None] | None = None
        self.expires = sent + self._lifetime(answer)

    def _lifetime(self, renewal: Object) -> float:
        """Return for how long the lock lives from now on, and note its ttl.

        A lock for an item lives as long as the item's lease. The lock's own heartbeats do not renew that lease.
        """
        if self._item:
            return math.inf
        self.ttl = _least_left(renewal) / 1000
        return self.ttl

    def loss(self) -> LeaseLost | None:
        if not self._item or self.ended:
            return super().loss()
        if self._item.ended or self._item.ended_elsewhere:  # The holder has finished the item, and the lock with it.
            return None
        return self._item.loss() or super().loss()

    async def start(self) -> None:
        await super().start()
        if self._item:
            self._following = asyncio.create_task(self._follow(self._item))

    async def _follow(self, item: Hold) -> None:
        """Stop renewing the lock when its item's lease ends."""
        await item.over.wait()
        if item.ended == "detached":  # Somebody else renews the item's lease now.
            self._item, self.expires = None, item.expires
        else:
            await super().stop()

    async def stop(self, how: str = "") -> None:
        await super().stop(how)
        if self._following:
            self._following.cancel()

    async def refused(self, error: LeaseLost) -> None:
        await super().refused(error)
        # The base class excuses a lease that its holder has released by other means. For a lock that is still a loss,
        # because the block went on without the paths.
        self.ended_elsewhere = ""

    async def notice(self, ending: Object) -> None:
        message = f"the lock on {ending['path']!r} has ended: {ending['cause']}"
        await self.refused(LeaseLost.make("no_lease", message, "stop changing its paths", your_lease=ending))


class LockClaim(Claim):
    """One attempt to lock paths. It has its own loop (a session on the board), so it excludes every other block."""

    route = "locks"

    def __init__(self, session: Session, paths: Paths, **body: object) -> None:
        self.paths = path_list(paths)
        check_lockable(self.paths)
        self.item: Hold | None = None
        super().__init__(session, paths=self.paths, **body)

    def _hold(self, grant: Object, sent: float) -> Hold:
        hold = LockHold(self.session, grant, sent, self.item)
        self.session.ended_leases.watch(hold)
        return hold

    async def _end(self, hold: Hold, cause: BaseException | None) -> None:
        await self._unlock(hold, [row["path"] for row in hold.grant["locks"]])

    async def _unlock(self, hold: Hold, paths: list[str]) -> None:
        """Release the paths by name, and raise LeaseLost if some of them were no longer held.

        The answer counts the paths that it has unlocked. A retry of the request gets that same first answer.
        """
        answer = await self.session.send(post(f"locks/{hold.grant['lock']}/release", paths=paths))
        if answer["unlocked"] < len(set(paths)):
            lost = LeaseLost.make("no_lease", f"{hold.grant['key']} ended before its block did", "check those paths")
            await hold.refused(lost)
            if hold.loss():
                raise lost
        await hold.stop("" if hold.loss() else "given_back")


class ItemLockClaim(LockClaim):
    """A lock for an item.

    The board has one holder for all locks of an item, namely the item's loop. So the client counts the open blocks of
    each path, and the last block to leave a path unlocks it.
    """

    def __init__(self, session: Session, paths: Paths, lease: str, item: Hold | None = None) -> None:
        super().__init__(session, paths, lease=lease)
        self.lease, self.item = lease, item
        self._counted: set[tuple[str, str]] = set()
        self._may_be_granted = False  # A wait has ended without an answer, so the board may have granted the paths.

    def find_item(self) -> None:
        self.item = self.item or next(
            (hold for hold in holds_of(self.session).values() if hold.grant.get("lease") == self.lease), None
        )

    async def acquire(self, wait: float = 0) -> None:
        self.find_item()
        async with self.session.unlocking:
            self._counted = {(self.lease, cleaned(path)) for path in self.paths}
            self.session.item_locks.update(self._counted)
        await super().acquire(wait)

    def _waits_on_after(self, error: Error) -> bool:
        return error.code == "limit_waits"  # Another try cannot bring back a lost item.

    async def _wait(self, wait: float) -> None:
        """Wait for the paths.

        Other claims end a wait by closing their loop, but this loop also holds the item. Here the node ends the wait
        when the connection closes.
        """
        self._may_be_granted = True
        try:
            async with asyncio.timeout(wait + PARTING_TIME):
                await self._request(replace(post(self.route, **self.body, wait_ms=millis(wait)), wait=wait))
            self._may_be_granted = False
        except TimeoutError:
            self.answer = {"outcome": "timeout"}

    async def close(self, cause: BaseException | None) -> None:
        blocks = self.session.item_locks
        for name in self._counted:
            blocks[name] -= 1
            if not blocks[name]:
                del blocks[name]
        await super().close(cause)

    def _unused(self) -> list[str]:
        """Return the paths of this claim that no open block holds any more."""
        return sorted(path for lease, path in self._counted if (lease, path) not in self.session.item_locks)

    async def _end(self, hold: Hold, cause: BaseException | None) -> None:
        async with self.session.unlocking:
            if paths := self._unused():
                await self._unlock(hold, paths)

    async def _give_back(self, cause: BaseException | None) -> None:
        await super()._give_back(cause)
        async with self.session.unlocking:
            if self._may_be_granted and not self.holds and (paths := self._unused()):
                await self.session.send(post("locks/release", paths=paths, lease=self.lease, generation=ANY_GENERATION))
