"""Locks on paths, with which agents keep off each other's files."""

from collections.abc import AsyncIterator
from dataclasses import dataclass, field
from pathlib import PurePath

from . import _features
from ._block import lock_block
from ._client import Client
from ._engine import log
from ._errors import Refused
from ._lease import AsyncLock, hold_lock
from ._locking import ItemLockClaim, LockClaim
from ._paths import Paths, path_list
from ._records import PathLock, Record, millis
from ._request import get, post
from ._strict_locks import LEFT_OUT


@dataclass(frozen=True, kw_only=True)
class Unlocked(Record):
    """What `unlock` did. It is false if it ended no lock. `held_by_others` has the first few locks that stay."""

    count: int
    held_by_others: list[PathLock] = field(hash=False)

    def __bool__(self) -> bool:
        return self.count > 0


class LockCalls(Client):
    @lock_block
    async def lock(
        self, paths: Paths, *, wait: float = LEFT_OUT, ttl: float | None = None, lease: str | None = None
    ) -> AsyncIterator[AsyncLock]:
        """Hold one path or several, all or none, for the length of a `with` block.

        Paths are relative to the repository's top, and a directory covers what is below it. If the program
        runs in a Git work tree, a symbolic link there is locked together with its target.

        If you leave `wait` out, the call waits until the paths are free, and logs who is in the way. If you pass
        `wait`, even as 0, it raises NotGranted after so many seconds. Inside another lock's block the default is 60,
        which ends a deadlock. `wait=math.inf` waits without end, also on a board that is not strict.
        A lock that is lost during the block is logged at once, and leaving the block raises LeaseLost.

        Any two blocks exclude each other, even nested ones, so take all paths in one call. With a
        handle in `lease`, the lock is for that item: it ends with the lease at the latest, takes no
        `ttl`, may be nested, and does not exclude other processes that work on the item.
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
            with _features.PATH_LOCKS.required():
                answer = await self._send(request)
            count += answer.get("unlocked", 0)
            if not answer.get("has_more"):
                break
        others = [PathLock.parse(row) for row in answer.get("locks", ())]
        if others and self._raises:
            message = f"unlock has ended {count} locks, but {others[0].holder} still holds {others[0].path!r}"
            hint = "name only your own paths, or pass force=True as an orchestrator or an operator"
            raise Refused.make("held", message, hint, unlocked=count, locks=answer["locks"])
        if others:
            log.warning("unlock has left the locks of others, such as that of %s", others[0].holder)
        return Unlocked(json=answer, count=count, held_by_others=others)

    async def locks(
        self, *paths: str | PurePath, holder: str | None = None, waiting: bool = False
    ) -> AsyncIterator[PathLock]:
        """Iterate over all locks, or those on, above or below some paths.

        With `waiting`, iterate over the requests that wait for a lock instead.
        """
        request = get("locks", path=path_list(paths), holder=holder)
        with _features.PATH_LOCKS.required():
            async for row in self._rows(request, "waiting" if waiting else "locks"):
                yield PathLock.parse(row)
