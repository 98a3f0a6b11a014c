"""Gives a test a board of its own, on a real node, and runs the test's jobs on it.

With pytest, import the fixture `board` or `async_board`, as in conftest.py:

    from raftboard.testing import board

A test that takes it can then go on like this:

    board.add_worker("reports", write_report)
    key = board.post_to("reports", "Raft")
    [question] = board.run_jobs()
    board.answer(question, True)
    assert board.result(key) == "published"

Without pytest, write `with private_board() as board:` or `async with private_board_async() as board:`.
The node is the program that RAFTBOARD_BIN names, or else `raftboard` on the PATH.
"""

from collections.abc import AsyncIterator, Awaitable, Callable, Iterator
from contextlib import asynccontextmanager, contextmanager
from dataclasses import dataclass, field, replace
from math import inf
from typing import TYPE_CHECKING, Any

from ._blocking import Board, _call
from ._board import AsyncBoard
from ._connect import connect
from ._engine import BlockingRunner, Runner, now
from ._patterns import queue_pattern
from ._records import Result
from ._request import get
from ._test_jobs import AddedWorker, JobFailed, JobRun, Tolerated, end_delay, items
from ._test_node import CALLER, running_node, variables
from ._wait_records import Awaited

__all__ = ["AsyncPrivateBoard", "JobFailed", "PrivateBoard", "private_board", "private_board_async"]


@dataclass
class _Bench:
    url: str
    workers: list[AddedWorker] = field(default_factory=list)
    is_running: bool = False


class AsyncPrivateBoard(AsyncBoard):
    """The board of one test, for asyncio. Its caller has the name "test" and every role.

    Once the test has added a worker, `result` and `post_and_wait` call `run_jobs` first. If there is no result then,
    they raise at once, unless you give a timeout.
    """

    _bench: _Bench

    @property
    def url(self) -> str:
        """The node's HTTP URL. The dashboard is at /ui/ below it."""
        return self._bench.url

    def add_worker(
        self, pattern: str, function: Callable[[Any], Awaitable[Any]], *, tolerate: Tolerated = (), **options: Any
    ) -> None:
        """Say which function runs the items of a pattern. Nothing runs until `run_jobs`.

        The options are those of `work`, or with `size` those of `work_batch`. An exception of the types in `tolerate`
        only fails its attempt, as it does in production, and the next attempt begins without a pause.
        """
        self._bench.workers.append(AddedWorker(pattern, function, tolerate, options))

    async def run_jobs(self) -> list[Awaited]:
        """Run the added workers side by side until nothing more can happen. Return the questions that jobs wait for.

        Every item of theirs has then ended, or waits: for an answer, another item, the clock or a queue's rule.

        The first exception of a job stops the workers, and is raised here. Its attempt has failed as usual, so another
        call goes on with the next one. An attempt that fails without an exception of its job raises JobFailed.
        """
        bench = self._bench
        if not bench.workers:
            raise ValueError("no worker would run the jobs: call board.add_worker(pattern, function) first")
        if bench.is_running:
            raise RuntimeError("run_jobs is running already: wait for that call to return")
        bench.is_running = True
        try:
            await JobRun(AsyncBoard._sharing(self, self._run), bench.workers.copy()).run()
        finally:
            bench.is_running = False
        return [question async for question in self.asked()]

    async def wake(self, pattern: str = "**") -> list[str]:
        """End the sleep, the timeout of the wait, or the delay of the items of a key or pattern. Return their keys.

        The jobs go on at the next `run_jobs`. It is an error if none of these items waits for the clock.
        """
        pattern = await self._run(queue_pattern(self._session, pattern))
        keys = [row["key"] async for row in items(self, pattern, "delayed", "blocked") if "free_in_ms" in row]
        if not keys:
            raise ValueError(f"no item of {pattern} sleeps, has a timeout or is delayed: call run_jobs first")
        for key in keys:
            await end_delay(self, key)
        return keys

    async def answer(self, key: str | Awaited | Result, value: Any, *, idempotency_key: str | None = None) -> Result:
        """Answer a question in the name of the person who was asked. Its job goes on at the next `run_jobs`."""
        item = key.partition("@")[0] if isinstance(key, str) else key.key
        rows = (await self._send(get("claims", pattern=item, state="free")))["claims"]
        name = rows[0].get("for", CALLER) if rows else CALLER
        async with AsyncBoard._sharing(_connect(self._bench.url, name), self._run) as person:
            return await person.answer(key, value, idempotency_key=idempotency_key)

    async def _await_result(self, key: str, deadline: float, since: int | None, outdated: bool = False) -> Any:
        if self._bench.workers and not self._bench.is_running:
            await self.run_jobs()
            deadline = now() if deadline == inf else deadline
        return await super()._await_result(key, deadline, since, outdated)

    def _bound_to(self, job: Any) -> Any:
        """`lease.board` is an ordinary board, as it is in production."""
        return AsyncBoard._sharing(self, self._run)._bound_to(job)


class PrivateBoard(Board):
    """The board of one test. It is an AsyncPrivateBoard for blocking code, whose jobs run in other threads."""

    _bench: _Bench

    @property
    def _async(self) -> AsyncPrivateBoard:
        return _for_asyncio(self, BlockingRunner())

    @property
    def url(self) -> str:
        return self._bench.url

    def add_worker(
        self, pattern: str, function: Callable[[Any], Any], *, tolerate: Tolerated = (), **options: Any
    ) -> None:
        self._async.add_worker(pattern, function, tolerate=tolerate, **options)

    url.__doc__, add_worker.__doc__ = AsyncPrivateBoard.url.__doc__, AsyncPrivateBoard.add_worker.__doc__
    run_jobs = _call(AsyncPrivateBoard.run_jobs)
    wake = _call(AsyncPrivateBoard.wake)
    answer = _call(AsyncPrivateBoard.answer)


def _connect(url: str, name: str) -> Board:
    """Leave nothing to the variables, since a test may set some of its own."""
    none: dict[str, Any] = dict.fromkeys(("token", "cacert", "cert", "key_file", "server_name", "incarnation"), "")
    return connect(url, profile="none", board="default", name=name, timeout=60, **none)


def _for_asyncio(board: PrivateBoard, runner: Runner) -> AsyncPrivateBoard:
    shared = AsyncPrivateBoard._sharing(board, runner)
    shared._bench = board._bench
    return shared


@contextmanager
def _started(*, any_key: bool, is_async: bool) -> Iterator[PrivateBoard]:
    with running_node(any_key=any_key) as node, variables.pointing_at(node):
        client = _connect(node.url, CALLER)
        client._config = replace(client._config, is_async=is_async)
        with PrivateBoard._sharing(client, BlockingRunner()) as board:
            board._bench = _Bench(node.url)
            yield board


@contextmanager
def private_board(*, any_key: bool = True) -> Iterator[PrivateBoard]:
    """Start a node on free ports of loopback, and give the block its empty board. The node ends with the block.

    During the block, the RAFTBOARD_ variables lead to this board and to no profile. So `raftboard.connect()` in the
    code under test reaches it, as does a program that the test starts. With `any_key=False`, a key needs a namespace,
    as it does on a cluster.
    """
    with _started(any_key=any_key, is_async=False) as board:
        yield board


@asynccontextmanager
async def private_board_async(*, any_key: bool = True) -> AsyncIterator[AsyncPrivateBoard]:
    """Like `private_board`, for asyncio."""
    with _started(any_key=any_key, is_async=True) as board:
        yield _for_asyncio(board, Runner())


def _board() -> Iterator[PrivateBoard]:
    """A board of the test's own."""
    with private_board() as board:
        yield board


def _async_board() -> Iterator[AsyncPrivateBoard]:
    """A board of the test's own, for asyncio. It belongs to no event loop, so it suits every plugin for async tests."""
    with _started(any_key=True, is_async=True) as board:
        yield _for_asyncio(board, Runner())


if TYPE_CHECKING:
    board, async_board = _board, _async_board
else:

    def __getattr__(name):
        """Make a fixture only when it is imported, so that this module needs no pytest."""
        if name not in ("board", "async_board"):
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        import pytest

        return pytest.fixture(globals()[f"_{name}"], name=name)
