"""The client for asyncio."""

from collections.abc import Generator, Mapping, Sequence
from typing import TYPE_CHECKING, Any, Literal, Self

from ._agents import AgentCalls
from ._attachments import AttachmentCalls
from ._batches import BatchCalls
from ._client import not_constructed
from ._deliberation import DeliberationCalls
from ._erase import EraseCalls
from ._errors import refused
from ._following import AsyncFollow
from ._guesses import checking_all_arguments
from ._inbox import InboxCalls
from ._keys import DeleteCalls, KeyCalls
from ._locks import LockCalls
from ._logs import LogCalls
from ._phases import PhaseCalls
from ._posting import PostCalls
from ._records import Object, encode
from ._request import Request
from ._results import ResultCalls
from ._rules import RuleCalls
from ._steering import SteeringCalls
from ._trace import TraceCalls
from ._triggers import TriggerCalls
from ._waits import JobWaitCalls
from ._watch import AsyncWatch


@checking_all_arguments
class AsyncBoard(
    KeyCalls,
    DeleteCalls,
    EraseCalls,
    AttachmentCalls,
    TraceCalls,
    TriggerCalls,
    BatchCalls,
    PostCalls,
    JobWaitCalls,
    SteeringCalls,
    RuleCalls,
    ResultCalls,
    LogCalls,
    PhaseCalls,
    AgentCalls,
    InboxCalls,
    LockCalls,
    DeliberationCalls,
):
    """A board for asyncio, which `raftboard.connect_async()` makes. Tasks and event loops may share one.

    The examples of its methods show the blocking Board. Here, use `await`, `async with` and `async for`:

    >>> import asyncio
    >>> async def square(lease):
    ...     return lease.input**2
    >>> async def main():
    ...     async with raftboard.connect_async() as board:
    ...         await board.post("claims/square-3", 3)
    ...         await board.work("claims/square-*", square, until_empty=True)
    ...         return [item.result async for item in board.results("claims/square-*")]
    >>> asyncio.run(main())
    [9]
    """

    _is_async = True

    def __init__(self, *arguments: object, **options: object) -> None:
        raise not_constructed("AsyncBoard", "connect_async")

    def __await__(self) -> Generator[None, None, Self]:
        """Allow `await connect_async()`, which people write because other libraries need it."""
        yield from ()
        return self

    # A type checker must not see these methods, or it would accept the mistake that they explain.
    if not TYPE_CHECKING:

        def __enter__(self, *_):
            raise TypeError("connect_async() needs `async with`: without asyncio, use raftboard.connect()")

        __exit__ = __enter__

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *exception: object) -> None:
        await self.close()

    async def close(self) -> None:
        """Free idle connections and what the board keeps for this client. A later call connects again.

        On `lease.board` it does nothing, because other jobs share those.
        """
        if not self._job:
            await self._run(self._session.close())

    def watch(
        self,
        *patterns: str,
        kinds: Sequence[str] = (),
        to: str | None = None,
        after_rev: int | None = None,
        cursor: str | None = None,
        values: bool = True,
        timeout: float | None = None,
    ) -> AsyncWatch:
        """Iterate over changes in order, from now on or after a revision or cursor.

        A name without * stands for that key and all keys below it.
        The watch resumes after a failure without a gap or a repeat, or raises Gone if the board has
        dropped its events. It ends once `timeout` seconds pass without an event.

        >>> first = board.set("draft", "first")
        >>> second = board.set("draft", "second", if_version=first.version)
        >>> event = next(board.watch("draft", after_rev=first.rev))
        >>> event.key, event.value
        ('draft', 'second')
        """
        query = {"pattern": patterns, "kind": kinds, "to": to, "values": values}
        return AsyncWatch(self, query, {"after_rev": after_rev, "cursor": cursor}, timeout)

    def follow(self, key: str, *, after: str | None = None, children: bool = False) -> AsyncFollow:
        """Iterate over an item's states, progress and emitted pieces, in order and until its end. See RunEvent.

        It begins with what the board has, or behind the event whose `cursor` you pass as `after`. With `children`, it
        includes the item's descendants. It outlives outages, without a gap or a repeat. A missing item or a bad cursor
        raises at once; under asyncio, write `events = await board.follow(key)` for that.

        >>> def greet(lease):
        ...     lease.step("draft", lease.emit, "Hello")
        ...     return "greeted"
        >>> posted = board.post("claims/greeting", None)
        >>> summary = board.work("claims/greeting*", greet, until_empty=True)
        >>> [event.value or event.result for event in board.follow("claims/greeting") if event.kind in ("piece", "end")]
        ['Hello', 'greeted']
        """
        return AsyncFollow(self, key, after, children)

    async def request(
        self,
        /,
        method: Literal["GET", "POST", "PUT", "DELETE"],
        path: str,
        body: Mapping[str, Any] | None = None,
        *,
        idempotency_key: str | None = None,
        **query: Any,
    ) -> Object:
        """Call any route that answers with a JSON object, with failover and retries.

        The path is relative to the board, as in "stats", or absolute, as in "/v1/cluster".
        """
        if method not in ("GET", "POST", "PUT", "DELETE"):
            raise ValueError("method must be GET, POST, PUT or DELETE")
        wait_ms = query.get("wait_ms") or (body or {}).get("wait_ms")
        wait = (wait_ms or 0) / 1000
        data = b"" if body is None else encode(dict(body))
        answer = await self._send(Request(method, path, data, query, wait, key=idempotency_key or None))
        is_problem = "outcome" in answer and isinstance(answer.get("status"), int)
        if is_problem:
            # Keep the node's own hint. It speaks of HTTP routes, which suits a caller of this method.
            raise refused(answer, answer.get("hint", ""))
        return answer
