"""Sends what a worker's jobs have ready, such as results, steps and claims, in one request of the route `sync`.

Each of these is a *part*, and gets an *outcome* of its own. A request goes at once, and what becomes ready meanwhile
goes in the next. So a lone job never waits for company. All of this runs on the engine, the client's background thread.
"""

import asyncio
from collections.abc import Callable, Iterator, Sequence
from contextvars import copy_context
from dataclasses import dataclass, replace

from ._advisor import Advisor
from ._engine import backoff, log, now
from ._errors import Error, RateLimited, Unavailable, UnknownOutcome
from ._records import Object, encode, given, millis
from ._request import Request
from ._session import Session
from ._variables import forget_inherited

MAX_PARTS = 256
MAX_OPERATIONS = 512  # The board takes so many endings, steps and claimed items in one request.
# Of a request and its expected answer together. Many proxies take no more than a megabyte. A larger part goes alone.
MAX_BYTES = 512 << 10
# Parts wait no longer for the answer to earlier ones, so that a slow transfer or a hung node holds up no other job.
LONGEST_HOLD_UP = 0.05
HOOK_TIME = 1.0  # A node's hook may take so long for each part, and may get the parts one after the other.

_MAY_BE_OF_ONE_PART = ("too_large", "bad_request", "bad_encoding")


@dataclass(slots=True)
class _Part:
    json: Sequence[bytes]  # In pieces, so that a large value is copied only into the request.
    size: int
    items: int  # How many it claims.
    is_wanted: Callable[[], bool]
    outcome: asyncio.Future[Object]


class Sync:
    def __init__(self, session: Session, advisor: Advisor, stopping: Callable[[], bool]) -> None:
        self.session, self._advisor, self._stopping = session, advisor, stopping
        # A request names the item that its sender works on. That must be the worker's, and not that of some job.
        forget_inherited()
        self._context = copy_context()
        self._ready: list[_Part] = []
        self._next_round: asyncio.Handle | None = None  # While this is set, new parts wait for it.
        self._awaited: set[asyncio.Task[None]] = set()  # The requests whose answers begin the next round.
        self._requests: set[asyncio.Task[None]] = set()  # The loop keeps only weak references to its tasks.

    async def send(self, json: Sequence[bytes], request: Request, is_wanted: Callable[[], bool]) -> Object:
        """Return a part's outcome, or raise its refusal as `request` would, which does the same alone.

        A request whose outcome is unknown is repeated until the worker stops, or none of its parts is wanted any more.
        """
        loop, began, tries = self.session.engine.loop, now(), 0
        while True:
            part = _Part(json, sum(map(len, json)), request.items, is_wanted, loop.create_future())
            self._ready.append(part)
            if not self._next_round:
                self._next_round = loop.call_soon(self._send_ready)
            outcome = await part.outcome
            if "code" not in outcome:
                return outcome
            pause = outcome.get("retry_after_ms", 0) / 1000 + backoff(tries)
            if outcome["code"] != "limit_requests" or now() + pause > began + self.session.config.timeout:
                raise self.session.refusal(outcome, request)
            await asyncio.sleep(pause)
            tries += 1

    async def wait(self, request: Request) -> Object:
        """Send a claim that waits for an item, in a request of its own. The body of `request` is the part."""
        body = self._body([[request.body]], wait_ms=millis(request.wait))
        answer = await self.session.send(replace(request, path="sync", body=body, claims=1))
        self._advisor.tell(answer)
        outcome: Object = answer["parts"][0]
        if "code" in outcome:
            raise self.session.refusal(outcome, request)
        return outcome

    def _send_ready(self) -> None:
        ready, self._ready = [part for part in self._ready if not part.outcome.done()], []
        loop = self.session.engine.loop
        self._awaited = {self._start(parts) for parts in self._split(ready)}
        self._next_round = loop.call_later(LONGEST_HOLD_UP, self._send_ready) if ready else None

    def _split(self, ready: list[_Part]) -> Iterator[list[_Part]]:
        window = self.session.window
        groups = [ready]
        if window.is_full:  # A claim waits for its turn on the link, and must not take results along.
            groups = [[part for part in ready if not part.items], [part for part in ready if part.items]]
        grant_bytes = window.expected("claim")
        for group in groups:
            parts: list[_Part] = []
            size = operations = 0
            for part in group:
                weight = part.size + (grant_bytes if part.items else 0)
                size, operations = size + weight, operations + 1 + part.items
                overflows = size > MAX_BYTES or operations > MAX_OPERATIONS or len(parts) == MAX_PARTS
                if parts and overflows:
                    yield parts
                    parts, size, operations = [], weight, 1 + part.items
                parts.append(part)
            if parts:
                yield parts

    def _start(self, parts: list[_Part]) -> asyncio.Task[None]:
        task = self.session.engine.loop.create_task(self._exchange(parts), context=self._context.copy())
        self._requests.add(task)
        task.add_done_callback(self._note_end)
        return task

    def _note_end(self, task: asyncio.Task[None]) -> None:
        self._requests.discard(task)
        if task in self._awaited and self._next_round:
            self._awaited.discard(task)
            if not self._awaited:
                self._next_round.cancel()
                self._send_ready()

    async def _exchange(self, parts: list[_Part]) -> None:
        try:
            answer = await self._until_answered(parts)
            self._advisor.tell(answer)
            for part, outcome in zip(parts, answer["parts"], strict=True):
                if not part.outcome.done():
                    part.outcome.set_result(outcome)
        except Exception as error:
            waiting = [part for part in parts if not part.outcome.done()]
            has_unknown_culprit = len(parts) > 1 and isinstance(error, Error) and error.code in _MAY_BE_OF_ONE_PART
            for part in waiting:
                if has_unknown_culprit:
                    self._start([part])
                else:
                    part.outcome.set_exception(_own_copy(error))

    async def _until_answered(self, parts: list[_Part]) -> Object:
        claims = sum(part.items > 0 for part in parts)
        body = self._body([part.json for part in parts])
        request = Request("POST", "sync", body, claims=claims, busy=HOOK_TIME * len(parts))
        doubt: UnknownOutcome | None = None
        failures = 0
        while True:
            try:
                return await self.session.send(request)
            except (Unavailable, RateLimited) as error:
                doubt = error if isinstance(error, UnknownOutcome) else doubt
                if not doubt:  # Nothing was done, so each part may go again in any request.
                    raise
                if self._stopping() or not any(part.is_wanted() and not part.outcome.done() for part in parts):
                    raise doubt from None
                request = replace(request, key=doubt.idempotency_key)
                log.warning("the worker continues after an error: %s", error)
            except Error as error:
                if doubt and error.code in _MAY_BE_OF_ONE_PART:  # The parts must not go again under other keys.
                    raise doubt from error
                raise
            await asyncio.sleep(backoff(failures))
            failures += 1

    def _body(self, parts: Sequence[Sequence[bytes]], wait_ms: int | None = None) -> bytes:
        pieces = [encode(self._advisor.members() | given(wait_ms=wait_ms))[:-1], b',"parts":[']
        for part in parts:
            pieces += part
            pieces.append(b",")
        pieces[-1] = b"]}"
        return b"".join(pieces)


def _own_copy(error: Exception) -> Exception:
    """Each job adds its own traceback and notes to an error. The request's idempotency key would repeat no one part."""
    if not isinstance(error, Error):
        return error
    return type(error)({name: value for name, value in error.json.items() if name != "idempotency_key"})
