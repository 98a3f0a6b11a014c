"""Locks on paths, with which agents keep off each other's files.

Paths are normalized, so that all who mean the same file lock the same path. Getting, renewing and giving back a lock
reuses the code for leases, in the classes Claim and Hold.
"""

import asyncio
import math
import os
import posixpath
import random
import threading
import unicodedata
import warnings
from collections.abc import AsyncIterator, Iterable
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass, replace
from pathlib import Path, PurePath

from ._claiming import AsyncGrant, Claim, Grant, lock_block
from ._client import Client
from ._disk import as_on_disk
from ._engine import PARTING_TIME, BlockingRunner, Runner, log, now
from ._errors import Error, LeaseLost, NotGranted, Refused, check_granted, who_is_in_the_way
from ._holding import Hold, holds_of
from ._lock_turns import Turn, overlap
from ._records import Object, PathLock, Record, Result, millis
from ._request import get, post
from ._session import Session
from ._variables import Variable

# Paths

Paths = str | PurePath | Iterable[str | PurePath]

_MAX_PATHS = 256


def path_list(paths: Paths) -> list[str]:
    """Return the paths to lock, together with the targets of links among them.

    A string is one path. Each gets forward slashes, and accents are composed, so that all systems agree.
    """
    names = _names(paths)
    targets = _link_targets(names)
    # If one request has no room for both the links and their targets, only the targets are locked.
    if len(names) + len(targets) > _MAX_PATHS:
        names = [name for name in names if cleaned(name) not in targets]
    return _composed([*names, *targets.values()])


def _names(paths: Paths) -> list[str]:
    several = [paths] if isinstance(paths, str | PurePath) else paths
    names = [path.as_posix() if isinstance(path, PurePath) else os.fspath(path) for path in several]
    return [name.replace(os.sep, "/") for name in names]


def _composed(names: Iterable[str]) -> list[str]:
    return [unicodedata.normalize("NFC", name) for name in names]


def _is_under(path: str, outers: Iterable[str]) -> bool:
    return any(outer == "." or f"{path}/".startswith(f"{outer}/") for outer in outers)


def _shared_targets(names: list[str], held: list[str]) -> set[str]:
    """Return the targets that an unlock of `names` must leave, because another link among `held` leads there."""
    named, targets = _composed(map(cleaned, names)), _composed(_link_targets(names).values())
    kept = [path for path in held if not _is_under(path, [*named, *targets])]
    ends = _composed(end for link in kept for end in _link_targets([link]).values())
    needed = {target for target in targets if any(_is_under(end, [target]) for end in ends)}
    return {target for target in needed if not _is_under(target, named)}


def check_lockable(paths: Iterable[str]) -> None:
    """Refuse a path whose lock would not exclude those who lock the files that it stands for."""
    for path in paths:
        if "*" in path:
            raise ValueError(f"a lock has no wildcards, so {path!r} would lock no file: lock the directory")
        if os.path.isabs(path) and (top := _work_tree()) and (real := Path(os.path.realpath(path))).is_relative_to(top):
            inside = real.relative_to(top).as_posix()
            raise ValueError(f"others lock {path!r} by its path from the repository's top: write {inside!r}")


def cleaned(path: str) -> str:
    """Spell a path as the board does. POSIX keeps two leading slashes, and the board does not."""
    return posixpath.normpath(path).replace("//", "/")


def _link_targets(names: list[str]) -> dict[str, str]:
    """Map each path to the real path in the current Git work tree, if a link or the letter case makes them differ."""
    if (top := _work_tree()) is None:
        return {}
    targets = {}
    for name in map(cleaned, names):
        if os.path.isabs(name) or name.startswith("../"):
            continue
        with suppress(ValueError, OSError):  # A lock's path may be any text, and a link may lead out of the tree.
            target = as_on_disk(top, Path(os.path.realpath(top / name)).relative_to(top).as_posix())
            if target != name and target not in names:
                targets[name] = target
    return targets


def _work_tree() -> Path | None:
    try:
        here = Path.cwd().resolve()
    except OSError:  # The directory was removed.
        return None
    trees = [folder for folder in (here, *here.parents) if os.path.lexists(folder / ".git")]
    # The paths in a submodule count from the top of the outer tree.
    while len(trees) > 1 and _is_submodule(trees[0], trees[1]):
        del trees[0]
    return trees[0] if trees else None


def _is_submodule(tree: Path, outer: Path) -> bool:
    git_dir = PurePath(_text_of(tree / ".git").strip())
    if ".git/modules/" in git_dir.as_posix() and git_dir.parent.name != "worktrees":
        return True
    # A clone that was added in place keeps its .git directory.
    settings = (line.partition("=") for line in _text_of(outer / ".gitmodules").splitlines())
    return any(name.strip() == "path" and outer / path.strip().strip('"') == tree for name, _, path in settings)


def _text_of(file: Path) -> str:
    try:
        return file.read_text("utf-8", "replace")
    except OSError:
        return ""


# Getting, renewing and giving back a lock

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
        self.enclosing: list[str] = []  # The paths of the locks that other processes of the job hold around this one.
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
        """Return the paths of this claim that no open block, and no lock around this process, holds any more."""
        left = (path for lease, path in self._counted if (lease, path) not in self.session.item_locks)
        return sorted(path for path in left if path not in self.enclosing)

    async def _end(self, hold: Hold, cause: BaseException | None) -> None:
        async with self.session.unlocking:
            if paths := self._unused():
                await self._unlock(hold, paths)

    async def _give_back(self, cause: BaseException | None) -> None:
        await super()._give_back(cause)
        async with self.session.unlocking:
            if self._may_be_granted and not self.holds and (paths := self._unused()):
                await self.session.send(post("locks/release", paths=paths, lease=self.lease, generation=ANY_GENERATION))


# Waiting for a lock

QUIET_WAIT = 1.0  # A shorter wait is not logged.
TELL_EVERY = 60.0
TURN_POLL = 0.05  # The longest pause before a process tries again for its turn.
# The default wait inside another lock's block. Without a limit, two callers that each hold what the other wants would
# wait for ever.
NESTED_WAIT = 60.0

WAIT_LONGER = "leave wait out to wait until the lock is free, or catch raftboard.NotGranted"
LOCK_TOGETHER = "take all paths in one call, as in lock([first, second]), instead of nesting the blocks"
SIBLING = "another thread, task or process of this job"

_enclosing: Variable[tuple["_Block", ...]] = Variable("raftboard_locks", default=())
# Only the engine, which is the client's background thread, touches the following two sets.
_item_blocks: set["_Block"] = set()  # The blocks that hold paths for an item, or are asking the board for them.
_told: set[tuple[str, ...]] = set()  # The paths of the waits that were logged lately.


def is_inside_lock() -> bool:
    blocks = _enclosing.get()
    return bool(blocks) and any(not block.ended for block in blocks)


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
                claim.enclosing = self._turn.enclosing
                return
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
    """Wait for a lock, and hold it. Log who is in the way, and refuse a wait for the caller's own lock."""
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


# What users call


class PathGrant(Grant):
    def __repr__(self) -> str:
        return f"<{type(self).__name__} {self.paths!r} generation={self.generation}>"

    @property
    def paths(self) -> list[str]:
        """The paths that were granted, as the board spells them."""
        return [row["path"] for row in self.json["locks"]]


class AsyncLock(PathGrant, AsyncGrant):
    """A lock on paths, which is renewed in the background."""

    async def heartbeat(self) -> Result:
        """Renew the lock now, or raise LeaseLost. Call this before a step that you cannot undo."""
        self.check()
        return Result.parse(await self._run(self._held.renew()))


@lock_block
async def hold_lock(claim: LockClaim, wait: float | None, run: Runner) -> AsyncIterator[AsyncLock]:
    async with holding_lock(claim, wait, run):
        for warning in claim.answer.get("warnings", ()):
            warnings.warn(warning, stacklevel=1)
        yield AsyncLock(claim.answer, claim.holds[0], run)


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

        >>> with board.lock(["docs", "src/parser"], wait=30):
        ...     [lock.path for lock in board.locks()]
        ['docs', 'src/parser']
        >>> list(board.locks())
        []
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
        A link's target is unlocked with it, unless you keep another link to it locked.
        """
        names = _names(paths)
        shared = _shared_targets(names, await self._own_locks()) if _link_targets(names) and not force else set()
        unshared = [path for path in path_list(names) if path not in shared]
        request, count = post("locks/release", paths=unshared, force=force), 0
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

    async def _own_locks(self) -> list[str]:
        me = await self._send(get("/v1/whoami"))
        request = get("locks", holder=me.get("acting_for") or me["principal"])
        return [row["path"] async for row in self._rows(request, "locks")]

    async def locks(
        self, *paths: str | PurePath, holder: str | None = None, waiting: bool = False
    ) -> AsyncIterator[PathLock]:
        """Iterate over all locks, or those on, above or below some paths.

        With `waiting`, iterate over the requests that wait for a lock instead.
        """
        request = get("locks", path=path_list(paths), holder=holder)
        async for row in self._rows(request, "waiting" if waiting else "locks"):
            yield PathLock.parse(row)
