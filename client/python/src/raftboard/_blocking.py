"""The blocking client. Its methods take their code, types and documentation from the asyncio client."""

import inspect
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Iterator, Sequence
from contextlib import AbstractContextManager, closing
from functools import partial, wraps
from typing import TYPE_CHECKING, Any, Concatenate, Generic, ParamSpec, Self, TypeVar, Unpack, overload

from ._attempt_log import Capturing
from ._batches import BatchJob, BatchWorker, returned_for
from ._board import AsyncBoard
from ._causes import StopWork
from ._claiming import AsyncBlock, Block, Grant
from ._client import Client, not_constructed
from ._disk import Hidden
from ._engine import BlockingRunner, Coro, drive
from ._following import AsyncFollow, RunEvent
from ._guesses import checking_arguments
from ._inputs import Input, InputType, Json
from ._lease import AsyncLease, ItemGrant
from ._locks import AsyncLock, PathGrant
from ._phases import AsyncPhaseLock
from ._records import Event
from ._scope import Patterns, scope_patterns
from ._steps import Args, run_step
from ._stopping import JobThreads
from ._summary import WorkSummary
from ._watch import AsyncWatch
from ._work_keywords import BlockingWorkKeywords
from ._worker import Flag, Worker, WorkOptions

P = ParamSpec("P")
T = TypeVar("T")
U = TypeVar("U")


def _adapt(method: Callable[Concatenate[Any, P], T], convert: Callable[[T], U]) -> Callable[Concatenate[Any, P], U]:
    """Make a blocking method that calls an asyncio method on `self._async`, and converts what that returns."""

    @wraps(method)
    def adapted(self: Any, /, *args: P.args, **kwargs: P.kwargs) -> U:
        return convert(method(self._async, *args, **kwargs))

    return adapted


def _call(method: Callable[Concatenate[Any, P], Coro[T]]) -> Callable[Concatenate[Any, P], T]:
    return _adapt(method, drive)


def _iterate(method: Callable[Concatenate[Any, P], AsyncIterator[T]]) -> Callable[Concatenate[Any, P], Iterator[T]]:
    return _adapt(method, _Iterator)


def _enter(
    method: Callable[Concatenate[Any, P], AsyncBlock[T]], convert: Callable[[T], U]
) -> Callable[Concatenate[Any, P], AbstractContextManager[U, None]]:
    return _adapt(method, lambda manager: _Block(manager, convert))


async def _awaited(awaitable: Awaitable[T]) -> T:
    return await awaitable


class _Iterator(Generic[T]):
    def __init__(self, iterator: AsyncIterator[T]) -> None:
        self._iterator = iterator

    def __iter__(self) -> Self:
        return self

    def __repr__(self) -> str:
        return "<an iterator of raftboard: loop over it, or pass it to list()>"

    def __next__(self) -> T:
        try:
            return drive(_awaited(anext(self._iterator)))
        except StopAsyncIteration:
            raise StopIteration from None


# The errors that Python raises for len(iterator) and iterator[0] quote the class's name, so the name holds the advice.
# A __len__ that raised the advice itself would break callers such as Pool.map.
_Iterator.__name__ = "iterator (pass it to list() first)"


class _Block(Block, Generic[T, U]):
    def __init__(self, manager: AsyncBlock[T], convert: Callable[[T], U]) -> None:
        self._manager, self._convert = manager, convert

    def __enter__(self) -> U:
        return self._convert(drive(self._manager.__aenter__()))

    def __exit__(self, *exception: Any) -> None:
        drive(self._manager.__aexit__(*exception))

    def __bool__(self) -> bool:
        raise self._manager.untestable("with")


class Watch(_Iterator[Event]):
    """An iterator over events. It holds no connection between events, so it needs no closing."""

    def __init__(self, watch: AsyncWatch) -> None:
        super().__init__(drive(_awaited(watch)))


class Follow(_Iterator[RunEvent]):
    """An iterator over the events of a run. Its connection is closed at the run's end, or if you drop or close it."""

    def __init__(self, follow: AsyncFollow) -> None:
        super().__init__(drive(_awaited(follow)))
        self._async = follow

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()

    def close(self) -> None:
        """Stop following. The run goes on. This also ends the wait of another thread for an event."""
        drive(self._async.aclose())


class _BlockingGrant(Grant):
    def __init__(self, grant: Grant) -> None:
        super().__init__(grant._answer, grant._hold)
        self._async = grant

    wait_lost = _call(AsyncLease.wait_lost)


class Lock(PathGrant, _BlockingGrant):
    """A lock on paths, which is renewed in the background."""

    heartbeat = _call(AsyncLock.heartbeat)


class Lease(ItemGrant[Input], _BlockingGrant):
    """A lease that is renewed in the background.

    A job gets one from `work`, and a `with` block from `claim`.

    >>> def summarize(lease):
    ...     lease.progress("reading", pages=1)
    ...     return f"attempt {lease.attempt} at {lease.key} read {lease.input}"
    >>> posted = board.post("claims/report", "report.pdf")
    >>> summary = board.work("claims/report*", summarize, until_empty=True)
    >>> board.result("claims/report")
    'attempt 1 at claims/report read report.pdf'
    """

    _async: AsyncLease

    @property
    def board(self) -> "Board":
        return Board._sharing(self._async.board, BlockingRunner())

    board.__doc__ = AsyncLease.board.__doc__

    @overload
    def step(self, name: str, function: Callable[[*Args], object], *args: *Args, returns: type[T]) -> T: ...
    @overload
    def step(self, name: str, function: Callable[[*Args], object], *args: *Args, returns: object = ...) -> Any: ...
    def step(self, name: str, function: Callable[[*Args], object], *args: *Args, returns: object = Any) -> Any:
        return drive(run_step(self._held, BlockingRunner(), name, function, args, returns))

    step.__doc__ = AsyncLease.step.__doc__
    wait_for = _call(AsyncLease.wait_for)
    sleep = _call(AsyncLease.sleep)
    download = _call(AsyncLease.download)
    complete = _call(AsyncLease.complete)
    fail = _call(AsyncLease.fail)
    release = _call(AsyncLease.release)
    heartbeat = _call(AsyncLease.heartbeat)
    lock = _enter(AsyncLease.lock, Lock)
    detach = _call(AsyncLease.detach)


class PhaseLock(_BlockingGrant):
    """The lock of a phase, which is renewed in the background."""

    write = _call(AsyncPhaseLock.write)
    complete = _call(AsyncPhaseLock.complete)


def _lease(lease: AsyncLease) -> Lease:
    return Lease(lease)


def _leases(leases: list[AsyncLease]) -> list[Lease]:
    return [Lease(lease) for lease in leases]


def _needs_own_thread(options: WorkOptions, interrupt: bool) -> bool:
    """A job stays in the caller's thread if it can, so that it may use signals or that thread's SQLite connection."""
    may_be_stopped = bool(options.time_limit) or interrupt or options.drain_timeout is not None
    return options.concurrency > 1 or may_be_stopped


class Board(Client):
    """A board, which `raftboard.connect()` makes. Threads may share one, and it keeps working in a forked child.

    It has keys (`set`, `get`, `append`), queues (`post`, `work`, `results`), locks (`lock`), messages (`send`,
    `inbox`), `search`, `watch` and triggers (`add_trigger`).

    >>> board = raftboard.connect()
    >>> board.set("plan", ["read", "write"]).version
    1
    >>> board.get("plan").value
    ['read', 'write']
    >>> board.close()
    """

    def __init__(self, *arguments: object, **options: object) -> None:
        raise not_constructed("Board", "connect")

    @property
    def _async(self) -> AsyncBoard:
        return AsyncBoard._sharing(self, BlockingRunner())

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()

    # The following methods only explain common mistakes. A type checker must not see them, or it would accept those.
    if not TYPE_CHECKING:

        def __aenter__(self, *_):
            raise TypeError("connect() gives a blocking board: write `async with raftboard.connect_async() as board:`")

        __aexit__ = __aenter__

        def __getitem__(self, key, *_):
            raise TypeError(
                f"a board is no dict: write `board.get({key!r})`, which returns an entry with a value or None, "
                f"`board.set({key!r}, value)` or `board.delete_all({key!r})`"
            )

        __setitem__ = __delitem__ = __contains__ = __getitem__
        __iter__ = None

        def __await__(self):
            raise TypeError("connect() gives a blocking board: leave `await` out, or use raftboard.connect_async()")

    close = _call(AsyncBoard.close)
    request = _call(AsyncBoard.request)

    get = _call(AsyncBoard.get)
    keys = _iterate(AsyncBoard.keys)
    entries = _iterate(AsyncBoard.entries)
    history = _iterate(AsyncBoard.history)
    set = _call(AsyncBoard.set)
    append = _call(AsyncBoard.append)
    delete = _call(AsyncBoard.delete)
    delete_all = _call(AsyncBoard.delete_all)
    add_namespace = _call(AsyncBoard.add_namespace)
    txn = _call(AsyncBoard.txn)
    invalidate = _call(AsyncBoard.invalidate)
    mutate = _call(AsyncBoard.mutate)
    watch = _adapt(AsyncBoard.watch, Watch)
    upload = _call(AsyncBoard.upload)
    download = _call(AsyncBoard.download)

    search = _call(AsyncBoard.search)
    trace = _call(AsyncBoard.trace)
    add_trigger = _call(AsyncBoard.add_trigger)
    remove_trigger = _call(AsyncBoard.remove_trigger)
    pause_schedule = _call(AsyncBoard.pause_schedule)
    resume_schedule = _call(AsyncBoard.resume_schedule)
    triggers = _call(AsyncBoard.triggers)

    post = _call(AsyncBoard.post)
    post_to = _call(AsyncBoard.post_to)
    post_and_wait = _call(AsyncBoard.post_and_wait)
    result = _call(AsyncBoard.result)
    post_all = _call(AsyncBoard.post_all)
    claim = _enter(AsyncBoard.claim, _lease)
    claim_all = _enter(AsyncBoard.claim_all, _leases)
    claim_batch = _enter(AsyncBoard.claim_batch, _leases)
    finish_batch = _call(AsyncBoard.finish_batch)
    adopt = _enter(AsyncBoard.adopt, _lease)
    results = _iterate(AsyncBoard.results)
    removed = _call(AsyncBoard.removed)
    claims = _iterate(AsyncBoard.claims)
    steps = _iterate(AsyncBoard.steps)
    counts = _call(AsyncBoard.counts)
    logs = _call(AsyncBoard.logs)
    follow_logs = _iterate(AsyncBoard.follow_logs)
    follow = _adapt(AsyncBoard.follow, Follow)
    sums = _call(AsyncBoard.sums)

    waits = _iterate(AsyncBoard.waits)
    awaited = _iterate(AsyncBoard.awaited)
    children = _iterate(AsyncBoard.children)
    asked = _iterate(AsyncBoard.asked)
    answer = _call(AsyncBoard.answer)

    erase = _call(AsyncBoard.erase)
    scrub = _call(AsyncBoard.scrub)
    await_scrub = _call(AsyncBoard.await_scrub)

    cancel = _call(AsyncBoard.cancel)
    retry = _call(AsyncBoard.retry)
    edit = _call(AsyncBoard.edit)
    accept_items = _call(AsyncBoard.accept_items)
    pause_queue = _call(AsyncBoard.pause_queue)
    resume_queue = _call(AsyncBoard.resume_queue)
    limit_queue = _call(AsyncBoard.limit_queue)
    open_queue = _call(AsyncBoard.open_queue)
    finish_queue = _call(AsyncBoard.finish_queue)
    rules = _call(AsyncBoard.rules)
    group = _call(AsyncBoard.group)
    groups = _iterate(AsyncBoard.groups)

    define_phase = _call(AsyncBoard.define_phase)
    phases = _iterate(AsyncBoard.phases)
    read_phase = _call(AsyncBoard.read_phase)
    write_phase = _call(AsyncBoard.write_phase)
    resolve_phase = _call(AsyncBoard.resolve_phase)
    detect_conflict = _call(AsyncBoard.detect_conflict)
    phase_conflicts = _iterate(AsyncBoard.phase_conflicts)
    settle_conflict = _call(AsyncBoard.settle_conflict)
    phase_audit = _iterate(AsyncBoard.phase_audit)
    reopen_phase = _call(AsyncBoard.reopen_phase)
    lock_phase = _enter(AsyncBoard.lock_phase, PhaseLock)

    view = _call(AsyncBoard.view)
    prompt = _call(AsyncBoard.prompt)
    say = _call(AsyncBoard.say)
    transcript = _call(AsyncBoard.transcript)
    delta = _call(AsyncBoard.delta)
    accept = _call(AsyncBoard.accept)
    memory = _call(AsyncBoard.memory)
    read_file = _call(AsyncBoard.read_file)
    files = _call(AsyncBoard.files)
    notice = _call(AsyncBoard.notice)
    tools = _call(AsyncBoard.tools)
    call_tool = _call(AsyncBoard.call_tool)

    send = _call(AsyncBoard.send)
    reply = _call(AsyncBoard.reply)
    ask = _call(AsyncBoard.ask)
    answers = _iterate(AsyncBoard.answers)
    inbox = _iterate(AsyncBoard.inbox)
    questions = _iterate(AsyncBoard.questions)
    mark_read = _call(AsyncBoard.mark_read)
    news = _call(AsyncBoard.news)
    who = _call(AsyncBoard.who)

    lock = _enter(AsyncBoard.lock, Lock)
    unlock = _call(AsyncBoard.unlock)
    locks = _iterate(AsyncBoard.locks)

    plan_digest = _call(AsyncBoard.plan_digest)
    post_digest = _call(AsyncBoard.post_digest)
    standings = _call(AsyncBoard.standings)
    directory = _call(AsyncBoard.directory)
    bids = _call(AsyncBoard.bids)

    @overload
    def work(
        self,
        pattern: str,
        function: Callable[[Lease[Json]], Any],
        *,
        input: None = None,
        scope: Patterns | None = None,
        **options: Unpack[BlockingWorkKeywords],
    ) -> WorkSummary: ...

    @overload
    def work(
        self,
        pattern: str,
        function: Callable[[Lease[Input]], Any],
        *,
        input: InputType[Input],
        scope: Patterns | None = None,
        **options: Unpack[BlockingWorkKeywords],
    ) -> WorkSummary: ...

    @checking_arguments
    def work(
        self,
        pattern: str,
        function: Callable[[Lease[Input]], Any],
        *,
        input: InputType[Input] | None = None,
        scope: Patterns | None = None,
        concurrency: int = 1,
        ttl: float | None = None,
        until_empty: bool = False,
        max_attempts: int | None = None,
        retry_for: float | None = None,
        retry_after: float | None = None,
        stop: Flag | None = None,
        drain_timeout: float | None = None,
        time_limit: float | None = None,
        keep_failed: bool = False,
        hidden: Hidden = None,
        capture_output: bool = False,
        interrupt: bool = False,
    ) -> WorkSummary:
        options = WorkOptions.from_arguments(locals())
        threads = JobThreads(interrupt)
        in_own_thread = _needs_own_thread(options, interrupt)

        def job(lease: AsyncLease) -> Any:
            with Capturing(lease._hold.attempt_log if capture_output else None):
                return function(Lease(lease))

        async def call(lease: AsyncLease) -> Any:
            result = threads.run(partial(job, lease), lease._hold) if in_own_thread else job(lease)
            if inspect.iscoroutine(result):
                result.close()
                raise StopWork("Board.work needs a plain function: use connect_async() for an async one")
            return result

        worker = Worker(self._async, pattern, options, call, scope=scope_patterns(scope))
        with closing(threads):
            return drive(worker.run())

    work.__doc__ = AsyncBoard.work.__doc__

    @overload
    def work_batch(
        self,
        pattern: str,
        function: Callable[[Sequence[Lease[Json]]], Iterable[Any] | None],
        *,
        size: int,
        input: None = None,
        **options: Unpack[BlockingWorkKeywords],
    ) -> WorkSummary: ...

    @overload
    def work_batch(
        self,
        pattern: str,
        function: Callable[[Sequence[Lease[Input]]], Iterable[Any] | None],
        *,
        size: int,
        input: InputType[Input],
        **options: Unpack[BlockingWorkKeywords],
    ) -> WorkSummary: ...

    @checking_arguments
    def work_batch(
        self,
        pattern: str,
        function: Callable[[Sequence[Lease[Input]]], Iterable[Any] | None],
        *,
        size: int,
        input: InputType[Input] | None = None,
        concurrency: int = 1,
        ttl: float | None = None,
        until_empty: bool = False,
        max_attempts: int | None = None,
        retry_for: float | None = None,
        retry_after: float | None = None,
        stop: Flag | None = None,
        drain_timeout: float | None = None,
        time_limit: float | None = None,
        keep_failed: bool = False,
        hidden: Hidden = None,
        capture_output: bool = False,
        interrupt: bool = False,
    ) -> WorkSummary:
        options = WorkOptions.from_arguments(locals())
        threads = JobThreads(interrupt)
        in_own_thread = _needs_own_thread(options, interrupt)

        def job(leases: Sequence[AsyncLease]) -> list[Any]:
            with Capturing(leases[0]._hold.attempt_log if capture_output else None):
                results = function(tuple(map(Lease, leases)))
                if inspect.iscoroutine(results):
                    results.close()
                    raise StopWork("Board.work_batch needs a plain function: use connect_async() for an async one")
                return returned_for(leases, results)  # A generator does its work only now.

        async def call(leases: Sequence[AsyncLease]) -> list[Any]:
            return threads.run(partial(job, leases), BatchJob(leases)) if in_own_thread else job(leases)

        worker = BatchWorker(self._async, pattern, options, call, size)
        with closing(threads):
            return drive(worker.run())

    work_batch.__doc__ = AsyncBoard.work_batch.__doc__
