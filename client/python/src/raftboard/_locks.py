"""Locks on paths, with which agents keep off each other's files."""

from collections.abc import AsyncIterator
from dataclasses import dataclass
from pathlib import PurePath

from ._block import lock_block
from ._client import Client
from ._errors import Refused
from ._lease import AsyncLock, hold_lock
from ._locking import ItemLockClaim, LockClaim
from ._paths import Paths, path_list
from ._records import PathLock, Record, millis
from ._request import get, post


@dataclass(frozen=True, kw_only=True)
class Unlocked(Record):
    """What `unlock` did. It is false if it ended no lock."""

    count: int

    def __bool__(self) -> bool:
        return self.count > 0


class LockCalls(Client):
    @lock_block
    async def lock(
        self, paths: Paths, *, wait: float | None = None, ttl: float | None = None, lease: str | None = None
    ) -> AsyncIterator[AsyncLock]:
        """Hold one path or several, all or none, for the length of a `with` block.

        Paths are relative to the repository's top, and a directory covers what is below it. If the program
        runs in a Git work tree, a symbolic link there is locked together with its target.

        If you leave `wait` out, the call waits until the paths are free, and logs who is in the way. If you pass
        `wait`, even as 0, it raises NotGranted after so many seconds. Inside another lock's block the default is 60,
        which ends a deadlock. `wait=math.inf` waits without end.
        A lock that is lost during the block is logged at once, and leaving the block raises LeaseLost.

        Any two blocks exclude each other, even nested ones, so take all paths in one call. With a
        handle in `lease`, the lock is for that item: it ends with the lease at the latest, takes no
        `ttl`, may be nested, and does not keep out the commands that its block starts, such as a commit hook.
        """
        claim: LockClaim
        if lease is None:
            claim = LockClaim(self._session, paths, ttl_ms=millis(ttl))
        elif ttl is None:
            claim = ItemLockClaim(self._session, paths, lease)
        else:
            raise ValueError("a lock for an item lasts as long as its lease: leave ttl out")
        async with hold_lock(claim, wait, self._run) as lock:
            yield lock

    async def unlock(self, paths: Paths, *, force: bool = False) -> Unlocked:
        """End all locks that your name holds on and below these paths, in whichever process. "." covers all.

        A block unlocks its own paths, so this is for the locks of a program that has crashed. `force` also ends the
        locks of others, and needs the role orchestrator or operator. Without `force`, a lock of another raises Refused.
        """
        request, count = post("locks/release", paths=path_list(paths), force=force), 0
        while True:
            answer = await self._send(request)
            count += answer.get("unlocked", 0)
            if not answer.get("has_more"):
                break
        others = [PathLock.parse(row) for row in answer.get("locks", ())]
        if others:
            message = f"unlock has ended {count} locks, but {others[0].holder} still holds {others[0].path!r}"
            hint = "name only your own paths, or pass force=True as an orchestrator or an operator"
            raise Refused.make("held", message, hint, unlocked=count, locks=answer["locks"])
        return Unlocked(json=answer, count=count)

    async def locks(
        self, *paths: str | PurePath, holder: str | None = None, waiting: bool = False
    ) -> AsyncIterator[PathLock]:
        """Iterate over all locks, or those on, above or below some paths.

        With `waiting`, iterate over the requests that wait for a lock instead.
        """
        request = get("locks", path=path_list(paths), holder=holder)
        async for row in self._rows(request, "waiting" if waiting else "locks"):
            yield PathLock.parse(row)
