"""Getting, renewing and ending several leases with one request each time.

These coroutines run on the engine, which is the client's own event loop. A `Hold` is one lease that the client holds.
"""

import asyncio
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Any

from ._causes import StopWork, postponement
from ._claiming import Claim
from ._engine import now
from ._errors import Error, LeaseLost, RateLimited, Unavailable, refusal
from ._hints import name_commands_for_room
from ._holding import Hold, failure_request
from ._last_reports import send_with_reports
from ._postponing import release_for
from ._records import Object, decode, encode
from ._request import Request, post
from ._session import MAX_BODY_BYTES, Session

MAX_BATCH = 256
FINISH = "claims/finish"
ITEM_OVERHEAD = 512  # Bytes for a handle and the names around it.
RENEWALS_MEET_IN = 0.01  # A heartbeat waits for so many seconds, so that other heartbeats can share its request.


def check_size(name: str, size: int) -> None:
    if not (isinstance(size, int) and 1 <= size <= MAX_BATCH):
        raise ValueError(f"{name} must be a whole number from 1 to {MAX_BATCH}, not {size!r}")


@dataclass(frozen=True)
class Ending:
    """How one item of a batch ends.

    `request` would end the item's lease if it were sent on its own. `how` is the field of WorkSummary that counts it.
    """

    hold: Hold
    request: Request
    how: str

    @classmethod
    def of(
        cls,
        hold: Hold,
        outcome: Any,
        *,
        retry_after: float | None = None,
        park: bool = False,
        files: Object | None = None,
    ) -> "Ending":
        """An exception fails, postpones or gives back the item. Anything else is its result."""
        handle = hold.grant["lease"]
        if not isinstance(outcome, BaseException):
            body = hold.encode_result({"result": outcome} | (files or {}))
            return cls(hold, Request("POST", f"claims/{handle}/complete", body), "done")
        if isinstance(outcome, StopWork):
            return cls.giving_back(hold)
        if (delay := postponement(outcome)) is not None:
            return cls(hold, release_for(hold.attempt_log, outcome, delay), "postponed")
        request = failure_request(hold, outcome, None if park else retry_after, park, hold.kind_of(outcome))
        return cls(hold, request, "failed")

    @classmethod
    def giving_back(cls, hold: Hold) -> "Ending":
        return cls(hold, post(f"claims/{hold.grant['lease']}/release", refund=True), "given_back")


def in_parts(endings: Sequence[Ending]) -> Iterator[list[Ending]]:
    """Split endings into as few requests as can carry them."""
    part: list[Ending] = []
    size = 0
    for ending in endings:
        more = len(ending.request.body) + ITEM_OVERHEAD
        if part and (len(part) == MAX_BATCH or size + more > MAX_BODY_BYTES - ITEM_OVERHEAD):
            yield part
            part, size = [], 0
        part.append(ending)
        size += more
    if part:
        yield part


def finish_request(endings: Sequence[Ending]) -> Request:
    return Request("POST", FINISH, _joined(endings, [ending.request.body for ending in endings]))


def _joined(endings: Sequence[Ending], bodies: Sequence[bytes]) -> bytes:
    """Join the bodies of the single requests, so that no result is encoded twice."""
    items = []
    for ending, body in zip(endings, bodies, strict=True):
        _, handle, verb = ending.request.path.split("/")
        items.append(b'{"lease":%b,"%b":%b}' % (encode(handle), verb.encode(), body))
    return b'{"items":[%b]}' % b",".join(items)


async def send_endings(session: Session, endings: Sequence[Ending], request: Request) -> Object:
    """Send a finish_request, and note which leases it ends.

    The answer is empty if the request is too large. The caller then ends the leases one by one.
    """
    for ending in endings:
        await ending.hold.flush_additions()
    for ending in endings:
        ending.hold.ending = True
    try:
        bodies = [(ending.hold.attempt_log, ending.request.body) for ending in endings]
        answer = await send_with_reports(session, request, bodies, partial(_joined, endings))
    except Error as error:
        if error.code == "too_large":
            return {}
        raise
    finally:
        for ending in endings:
            ending.hold.ending = False
    for ending, row in zip(endings, answer["results"], strict=True):
        name_commands_for_room(row, session.config.board)
        if row.get("outcome") == "ok":
            await ending.hold.accepted(row, ending.how)
        elif isinstance(loss := refusal(row), LeaseLost):
            await ending.hold.refused(loss)
    return answer


async def finish_each(session: Session, endings: Sequence[Ending]) -> list[Object]:
    """Return the board's answer for each ending, whether it is a refusal or not."""
    rows: list[Object] = []
    for part in in_parts(endings):
        answer = await send_endings(session, part, finish_request(part))
        rows += answer["results"] if answer else [await _finish_alone(ending) for ending in part]
    for ending in endings:
        if ending.hold.loss():
            ending.hold.reported = True
    return rows


async def _finish_alone(ending: Ending) -> Object:
    try:
        return await ending.hold.finish(ending.request, ending.how)
    except (Unavailable, RateLimited):
        raise
    except Error as error:
        return {"key": ending.hold.grant["key"], **error.json}


class SharedRenewals:
    """Sends the heartbeats of leases that were granted together, and so fall due together, in one request."""

    def __init__(self, session: Session) -> None:
        self._session = session
        self._due: set[str] = set()  # The handles of the leases that the next request renews.
        # The task that will send that request. Its result has the board's answer for each handle.
        self._round: asyncio.Task[dict[str, Object]] | None = None

    async def send(self, heartbeat: Request) -> Object:
        if "extend_ms" in decode(heartbeat.body):
            return await self._session.send(heartbeat)
        handle = heartbeat.path.split("/")[1]
        self._due.add(handle)
        if not self._round:
            self._round = asyncio.create_task(self._renew(heartbeat))
            # Reading the exception keeps asyncio from logging one that came after every lease had ended.
            self._round.add_done_callback(lambda task: task.cancelled() or task.exception())
        row = (await asyncio.shield(self._round))[handle]
        if "code" in row:
            raise refusal(row)
        return row

    async def _renew(self, like: Request) -> dict[str, Object]:
        await asyncio.sleep(RENEWALS_MEET_IN)
        due = self._due
        # From here on, a heartbeat begins the next round.
        self._due = set()
        self._round = None
        answer = await self._session.send(replace(like, path="claims/heartbeat", body=encode({"leases": list(due)})))
        return {row["lease"]: row for row in answer["results"]}


class BatchClaim(Claim):
    """A claim of several items by pattern."""

    route = "claims/batch"

    def __init__(self, session: Session, count: int, **body: object) -> None:
        super().__init__(session, count=count, **body)
        self._granted_to: str | None = None  # The loop (a session on the board) that got the last grant.
        self._endings: Sequence[Ending] = ()

    async def again(self) -> None:
        """Claim the next batch once `holds` is empty.

        The claim is made in the same loop as before, since a board allows only a limited number of loops.
        """
        try:
            await self._add(post(self.route, **self.body, loop=self._granted_to))
        except Error as error:
            if error.code not in ("loop_ended", "not_found"):
                raise

    async def finish(self, endings: Sequence[Ending], request: Request) -> None:
        """Send a finish_request. The leases that it does not end stay as they are."""
        self._endings = endings
        # An earlier request that got no answer must not be repeated, because it would not match these endings.
        self._unanswered = None
        await self._send_shielded(request)

    async def _add(self, request: Request) -> None:
        known = len(self.holds)
        await self._send_shielded(request)
        await asyncio.gather(*(hold.start() for hold in self.holds[known:]))

    async def _send_shielded(self, request: Request) -> None:
        self._asking = asyncio.create_task(self._send(request))
        await asyncio.shield(self._asking)  # Even if this call is cancelled, `close` must learn what was granted.

    async def _request(self, request: Request) -> None:
        sent = now()
        try:
            answer = await (self._finish(request) if request.path == FINISH else self._claim(request))
        except Error as error:
            if not isinstance(error, Unavailable | RateLimited):
                self._unanswered = None
            raise
        self._unanswered = None
        renewals = SharedRenewals(self.session)
        for grant in answer.get("claims", ()):
            self.holds.append(hold := self._hold(grant, sent))
            hold.send_renewal = renewals.send

    async def _finish(self, request: Request) -> Object:
        return await send_endings(self.session, self._endings, request)

    async def _claim(self, request: Request) -> Object:
        self.answer = await self.session.send(request)
        if self.answer["outcome"] == "ok":
            self._granted_to = self.answer.get("loop")
        return self.answer

    async def _give_back(self, cause: BaseException | None) -> None:
        await self._learn_grants()
        # `given_up` means that the job was told to stop, while the lease is still valid on the board.
        # `reported` means that the caller has already heard that the lease is lost.
        living = (hold for hold in self.holds if hold.given_up or not hold.loss())
        left = [hold for hold in living if not (hold.ended or hold.reported)]
        for part in in_parts([Ending(hold, self._release(hold, cause), "given_back") for hold in left]):
            await send_endings(self.session, part, finish_request(part))
        # The base class ends the leases that are still open, one by one, and reports those that were lost.
        await super()._give_back(cause)
