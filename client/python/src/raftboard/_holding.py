"""Getting, renewing and giving back leases on the engine, where a caller's cancellation cannot cut it short."""

import asyncio
import math
import secrets
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from concurrent.futures import Future
from contextlib import AbstractContextManager, asynccontextmanager, nullcontext, suppress
from dataclasses import replace
from typing import TYPE_CHECKING, TypeVar
from weakref import WeakKeyDictionary, WeakValueDictionary

from ._causes import Permanent, StopWork, describe, is_clean_exit, is_interruption, postponement
from ._engine import PARTING_TIME, Runner, backoff, engine, in_thread, linger, log, now
from ._errors import (
    HALTS,
    Error,
    LeaseLost,
    RateLimited,
    Unavailable,
    UnknownOutcome,
    needs_new_node,
    unless_node_lacks,
)
from ._journal import Journal
from ._origin import writes_for
from ._postponing import NOT_PAUSED, plainer_release, release_for
from ._presence import Slot
from ._records import Object, decode, encode, millis
from ._riding import send_with_reports
from ._session import Request, Session, get, post
from ._workspace import Workspace

if TYPE_CHECKING:
    from ._jobagent import JobAgent

MAX_WAIT = 600.0  # Of one request.
CLEANUP_TIME = 60.0
MAX_PASSED_OVER_PAUSE = 2.0  # The reason may go away sooner than the board expects.
REJECTED_REASON = "a hook rejected the reason; see the worker's log"

# How the holder itself can end a lease: by the operation of a txn, and by the cause that the board records.
TXN_ENDINGS = {"complete": "done", "fail": "failed", "release": "given_back"}
NO_ATTEMPT_LIMIT = 2**32 - 1  # A renewal with 0 keeps the limit that the lease has.
OWN_CAUSES = {"completed": "done", "failed": "failed", "released": "given_back"}

# A claim does not wait on after these outcomes with these fields.
FINAL_ANSWERS = (
    ("not_ready", "cancelled"),
    ("not_ready", "assigned"),
    ("not_ready", "deadlock"),
    ("timeout", "finished"),
    ("timeout", "left_to_other_slots"),
)

# With these fields, a worker's claim does not wait in line although the queue has items.
PASSED_OVER = ("left_to_others", "backing_off", "riding_out")

Cause = TypeVar("Cause", bound=BaseException | None)


def failure_reason(hold: "Hold", cause: str | BaseException) -> str:
    if isinstance(cause, _RejectedReason):
        return REJECTED_REASON
    return hold.journal.line(cause if isinstance(cause, str) else describe(cause))


class _RejectedReason(Exception):
    """Stands in for a cause whose text a node's hook does not accept."""


async def with_reason(cause: Cause, send: Callable[[Cause | Exception], Awaitable[object]]) -> None:
    """A failure must get through even if its reason does not, or the item would never be parked."""
    try:
        await send(cause)
    except Error as error:
        if (error.code, error.json.get("field")) != ("forbidden", "hook"):
            raise
        await send(_RejectedReason())


def is_posted(grant: Object) -> bool:
    return "input" in grant or "input_gone" in grant


def retry_delay(grant: Object) -> float:
    """Delay a failed item for longer after each attempt. A key that serves as a lock is free at once."""
    return min(2.0 ** min(grant["attempt"] - 1, 16), 300) if is_posted(grant) else 0


class Hold:
    """One lease, which is renewed until it ends."""

    def __init__(self, session: Session, grant: Object, sent: float, renewal: Request) -> None:
        self.session, self.grant = session, grant
        self.ttl: float = grant["ttl_ms"] / 1000
        self.renewed = sent  # The board began to count after this moment.
        self.expires = sent + self.ttl
        self.limit_at = now() + grant["time_limit_in_ms"] / 1000 if grant.get("time_limit_in_ms") else math.inf
        self.halted: Future[None] = Future()  # The board has said that the job must stop.
        self.halted.set_running_or_notify_cancel()  # No waiter can cancel it.
        self.oversized: Error | None = None  # The refusal of a result as too large.
        self.unfit_files: Exception | None = None  # A refusal of its outputs that every attempt would meet.
        self.unfit_values: list[BaseException] = []  # The same for its result and its steps.
        self.ended = ""  # How the holder ended it.
        self.ended_elsewhere = ""  # How it did so past this client, for example with a model's tool.
        self.ending = self.adopted = False
        self.given_up = False  # Its job is told that it is lost, but the board has yet to get it back.
        self.worker_limit = False  # The attempt limit of a worker would park the item, however this attempt ends.
        self.reported = False  # The caller has had the loss as an answer, so leaving the block does not raise it.
        self.send_renewal: Callable[[Request], Awaitable[Object]] = session.send
        self.over = asyncio.Event()
        self.journal = Journal(session, grant)
        self.workspace = Workspace(grant["key"])
        self.slot: int | None = None
        self.agent: JobAgent | None = None  # While a worker's job runs.
        self.separate = False  # Otherwise only the calls that name the lease are those of that agent.
        self._loss: LeaseLost | None = None
        self._expiry: LeaseLost | None = None
        self._renewal = replace(renewal, key="", renews=self.ttl)
        self._keeper: asyncio.Task[None] | None = None
        holds_of(session)[grant["key"], grant["generation"]] = self

    @property
    def name(self) -> str:
        return str(self.grant["key"])

    @property
    def is_item(self) -> bool:
        return is_posted(self.grant)

    @property
    def depth(self) -> int:
        return int(self.grant.get("depth", 0))

    @property
    def settled(self) -> bool:
        """Whether this client knows that the lease has left its loop."""
        return self.ended not in ("", "detached")

    def is_hopeless(self, cause: object, shared: bool = False) -> bool:
        """Whether this parks the item. A `shared` error has ended a whole batch, and may be that of another item."""
        return (isinstance(cause, Permanent) and not shared) or self.is_unfit(cause)

    def is_unfit(self, cause: object) -> bool:
        """Whether the cause is that something which this attempt has made can never be stored."""
        if isinstance(cause, BaseExceptionGroup):
            return any(map(self.is_unfit, cause.exceptions))
        return cause is not None and (cause is self.unfit_files or cause in self.unfit_values)

    def log_cause(self, cause: BaseException) -> None:
        """A key that serves as a lock gets no log unless its holder writes one."""
        if (self.is_item or self.adopted) and not isinstance(cause, _RejectedReason):
            self.journal.write_cause(cause)
            self.keep_cause(cause)

    def keep_cause(self, cause: BaseException) -> None:
        """Below feature level 5, only a failure has a reason on the board."""
        has_no_reason = postponement(cause) is not None or isinstance(cause, StopWork) or self.loss()
        if has_no_reason and isinstance(cause, Exception) and not isinstance(cause, LeaseLost):
            self.journal.keep_cause(cause)

    def close_journal(self) -> None:
        self.journal.close(last=self.ended != "detached")

    def remove_workspace(self) -> None:
        self.workspace.remove(succeeded=(self.ended or self.ended_elsewhere) in ("done", "detached"))

    def loss(self) -> LeaseLost | None:
        """Any thread may ask. It reads the clock itself, since the engine may not have run since a pause."""
        if self.ended:
            return None
        if not self._loss and self.limit_at <= min(now(), self.expires):
            self._loss = LeaseLost.halt(self.grant["key"], "time_limit")
        if not self._loss and now() >= self.expires:
            message = f"no node renewed the lease of {self.grant['key']} for {self.ttl:g} s"
            self._loss = self._expiry = LeaseLost.make("lease_expired", message, "stop the work, and claim again")
        return self._loss

    def final_loss(self) -> LeaseLost | None:
        """Leave out a loss by this client's clock alone. After an outage the board still takes a finished result."""
        return None if (loss := self.loss()) is self._expiry else loss

    def halt(self) -> str:
        """Return "cancelled" or "time_limit" if that has ended the attempt."""
        return loss.cause if (loss := self.loss()) and loss.cause in HALTS else ""

    def time_left(self) -> float | None:
        return None if self.limit_at == math.inf else max(self.limit_at - now(), 0.001)

    async def start(self) -> None:
        if now() - self.renewed > self.ttl / 3:  # After a wait, the age of the grant is unknown.
            await self.renew()
        self._keeper = asyncio.create_task(self._keep())

    async def renew(self, extend: float | None = None) -> Object:
        sent = now()
        request = replace(self._renewal, body=encode({"extend_ms": millis(extend)})) if extend else self._renewal
        try:
            answer = await self.send_renewal(request)
        except LeaseLost as error:
            if not self.ending:  # Otherwise the holder's own request may have ended the lease.
                await self.refused(error)
            raise
        self.expires = max(self.expires, sent + (extend or self._lifetime(answer)))
        if (extend or self.ttl) >= self.ttl:
            self.renewed = sent
        return answer

    def _lifetime(self, renewal: Object) -> float:
        return self.ttl

    async def notice(self, ending: Object) -> None:
        """Take in an ending that was read between renewals. A renewal reports other causes, in the board's words."""
        if ending["cause"] in HALTS:
            await self.refused(LeaseLost.halt(ending["key"], ending["cause"]))

    async def refused(self, error: LeaseLost) -> None:
        if how := OWN_CAUSES.get(error.cause):
            self.ended_elsewhere = how
        self._loss = error
        self.over.set()
        if error.cause in HALTS and not self.halted.done():
            self.halted.set_result(None)

    async def give_up(self) -> None:
        """Tell work that goes on in another thread that its lease is about to be given back."""
        self.given_up |= not self.loss()
        message = f"the worker was interrupted, and gave {self.grant['key']} back"
        await self.refused(LeaseLost.make("no_lease", message, "stop the work"))

    async def _keep(self) -> None:
        while not self.loss():
            try:
                async with asyncio.timeout(min(self.expires, self.limit_at) - now()):
                    await asyncio.sleep(max(self.renewed + self.ttl / 3 - now(), min(self.ttl / 10, 1)))
                    if not self.loss():
                        await self.renew()
            except (Unavailable, RateLimited, TimeoutError, LeaseLost):
                continue
            except Error as error:
                if not self.ending:
                    self._loss = LeaseLost(error.json)
            except Exception:
                log.exception("renewing the lease of %s failed unexpectedly, and is tried again", self.grant["key"])
        self.over.set()

    async def lift_worker_limit(self) -> None:
        """Prepare a release at a node before 0.5.0, which lacks ignore_claim_limit."""
        claim = {"key": self.name, "ttl_ms": self.grant["ttl_ms"], "max_attempts": NO_ATTEMPT_LIMIT}
        # The handle guards the txn, so the claim cannot take the item anew.
        request = replace(post("txn", ops=[{"claim": claim}]), query={"lease": self.grant["lease"]})
        try:
            await self.session.send(request)
        except Error as error:
            if isinstance(error, Unavailable) or error.code == "limit_requests":  # The release explains the others.
                raise
        self.worker_limit = False

    async def finish(self, request: Request, how: str) -> Object:
        """Send the request even if the lease seems lost, because only the board knows."""
        self.ending = True
        try:
            answer = await send_with_reports(self.session, request, [(self.journal, request.body)], b"".join)
        except LeaseLost as error:
            await self.refused(error)
            raise
        except Error as error:
            if plainer := plainer_release(request, error):
                if "pause_worker_ms" in decode(request.body).keys() - decode(plainer.body):
                    self.session.reporter.warn_once(NOT_PAUSED)
                return await self.finish(plainer, how)
            if how == "done" and error.code == "too_large":
                self.oversized = error
            raise
        finally:
            self.ending = False
        if answer["outcome"] == "ok":
            await self.accepted(answer, how)
        return answer

    async def accepted(self, answer: Object, how: str) -> None:
        if answer.get("message") == NOT_PAUSED:
            self.session.reporter.warn_once(NOT_PAUSED)
        await self.stop(how)

    async def stop(self, how: str = "") -> None:
        self.ended = self.ended or how
        self.over.set()
        if self._keeper:
            self._keeper.cancel()


_holds: WeakKeyDictionary[Session, WeakValueDictionary[tuple[str, int], Hold]] = WeakKeyDictionary()


def holds_of(session: Session) -> WeakValueDictionary[tuple[str, int], Hold]:
    """The leases of a session, by key and generation."""
    return _holds[session] if session in _holds else _holds.setdefault(session, WeakValueDictionary())


def writes_under(holds: Sequence[Hold]) -> AbstractContextManager[None]:
    """Of several items the shallowest counts, as on the board, so that no depth grows by mere company."""
    hold = min((hold for hold in holds if hold.is_item), key=lambda hold: hold.depth, default=None)
    if not hold:
        return nullcontext()
    return writes_for(hold, alone=len(holds) == 1)


def warn_of_inputs(holds: Sequence[Hold]) -> None:
    for hold in holds:
        for warning in hold.grant.get("input_warnings", ()):
            log.warning("%s: %s", hold.name, warning)


async def _send_past_limits(session: Session, txn: Request, released: Sequence[Hold]) -> Object:
    """Keep the limit of a worker, which is for failures only, from parking the items that a txn releases."""
    if released:
        body, keys = decode(txn.body), [hold.name for hold in released]
        for op in body["ops"]:
            if isinstance(op, dict) and isinstance(op.get("release"), dict) and op["release"].get("key") in keys:
                op["release"]["ignore_claim_limit"] = True
        with unless_node_lacks("ignore_claim_limit"):
            return await session.send(replace(txn, body=encode(body)))
        for hold in released:
            await hold.lift_worker_limit()
    return await session.send(txn)


async def send_txn(session: Session, request: Request, ops: Sequence[Object]) -> Object:
    """Send a txn, and note which of this client's leases it ends."""
    endings = [
        (hold, TXN_ENDINGS[verb])
        for op in ops
        if isinstance(op, dict)  # The node refuses a txn of another form.
        for verb, lease in op.items()
        if verb in TXN_ENDINGS and isinstance(lease, dict)
        if isinstance(lease.get("key"), str) and isinstance(lease.get("generation"), int)
        if (hold := holds_of(session).get((lease["key"], lease["generation"])))
    ]
    limited = [hold for hold, how in endings if how == "given_back" and hold.worker_limit]
    for hold, _ in endings:
        hold.ending = True
    try:
        answer = await _send_past_limits(session, request, limited)
    finally:
        for hold, _ in endings:
            hold.ending = False
    if answer["outcome"] == "ok":
        for hold, how in endings:
            await hold.stop(how)
    return answer


class Claim:
    """One attempt to get leases, and all that it leaves on the board."""

    route = "claims"

    def __init__(self, session: Session, **body: object) -> None:
        self.session, self.body = session, body
        self.answer: Object = {}
        self.holds: list[Hold] = []
        self.delivered = False  # The user's code has got the leases, so the attempt counts.
        self._refused_release: LeaseLost | None = None
        self._refused_delay: Error | None = None
        self._asking: asyncio.Task[None] | None = None
        self._unanswered: Request | None = None
        self._loop = ""  # A loop that may have a wait, or a grant of which this client has not heard.
        self.slot: Slot | None = None  # Of the worker that claims.
        self.left_leases = False  # A lease that is no longer among `holds` may still be in the slot's loop.
        self.was_agent = False  # A job has acted in the slot's loop, so no other job may get that.
        self.needs_loop = False  # Closing the slot's loop could end an attempt, such as a detached one.
        self._slot_loop = self.nonce = ""
        self._closing = asyncio.Lock()  # A worker that is interrupted closes the claims of its other threads.

    @asynccontextmanager
    async def scope(self, run: Runner) -> AsyncIterator[None]:
        """Give back what is left when the block ends. This alone runs in the caller's thread."""
        cause: BaseException | None = None
        try:
            yield
        except BaseException as error:
            cause = error
            if self.delivered and self.session.engine is engine():
                for hold in self.holds:
                    if not (hold.ended or hold.journal.to_stderr):
                        hold.log_cause(error)
            raise
        finally:
            loss = None
            if self.session.engine is engine():  # A forked child leaves its parent's leases alone.
                losses = (hold.loss() for hold in self.holds if not (hold.ended_elsewhere or hold.reported))
                loss = next(filter(None, losses), None)
                closing = self.session.clean_up(self.close(cause))
                unreachable = isinstance(cause, Unavailable) and cause.code != "store_unavailable"
                if not (unreachable or isinstance(cause, GeneratorExit)):
                    hurried = loss or (cause and postponement(cause) is None)
                    await run(linger(closing, PARTING_TIME if hurried else self.session.config.timeout))
                if self._refused_delay:  # The caller would otherwise believe that the item waits.
                    raise self._refused_delay
        loss = loss or self._refused_release
        if loss:
            raise loss

    async def acquire(self, wait: float = 0) -> None:
        """Ask, and if that fails, wait in line."""
        if not wait >= 0:
            raise ValueError("wait must be 0 or more seconds")
        deadline, failures = now() + wait, 0
        self._asking = asyncio.create_task(self._ask())
        await asyncio.shield(self._asking)  # `close` needs the answer.
        while self._worth_waiting and (left := deadline - now()) > 0:
            if self.slot and self.answer.get("field") in PASSED_OVER:
                self.slot.presence.hear(self.answer)
                await self.pause()
                failures = 0
            try:
                await self._wait(min(left, MAX_WAIT))
            except Error as error:
                if not self._waits_on_after(error):
                    raise
                if error.code != "limit_waits":
                    await self._close_loop()
            if self._worth_waiting:
                await asyncio.sleep(min(backoff(failures), deadline - now()))
                failures += 1
        await asyncio.gather(*(hold.start() for hold in self.holds))

    async def pause(self) -> None:
        await asyncio.sleep(min(self.answer["retry_after_ms"] / 1000, MAX_PASSED_OVER_PAUSE))

    @property
    def left_to_other_slots(self) -> bool:
        return self.answer.get("field") == "left_to_other_slots"

    def _waits_on_after(self, error: Error) -> bool:
        return isinstance(error, LeaseLost) or error.code in ("limit_waits", "loop_ended")

    @property
    def _worth_waiting(self) -> bool:
        outcome = self.answer["outcome"]
        return not self.holds and outcome != "done" and (outcome, self.answer.get("field")) not in FINAL_ANSWERS

    async def _ask(self) -> None:
        while True:
            try:
                with needs_new_node():
                    return await self._send(post(self.route, **self.body, loop=await self._loop_of_slot()))
            except Error as error:
                if not (self._slot_loop and error.code in ("loop_ended", "not_found") and "loop" in error.json):
                    raise
                self._slot_loop = ""  # It has ended while the slot was idle.

    async def _loop_of_slot(self) -> str | None:
        if self.slot and not self._slot_loop:
            self._slot_loop, self.nonce = await self.slot.take_loop()
        return self._slot_loop or None

    async def _send(self, request: Request) -> None:
        """Keep a request that may have been granted something, so that `close` can find out."""
        try:
            await self._request(request)
        except UnknownOutcome as error:
            self._unanswered = replace(request, key=error.idempotency_key)
            raise

    async def _wait(self, wait: float) -> None:
        await self._open_loop()
        request = replace(post(self.route, **self.body, loop=self._loop, wait_ms=millis(wait)), wait=wait)

        def let_it_arrive() -> None:
            if not limit.expired():
                limit.reschedule(None)

        try:
            # After a failover the board may begin the wait anew.
            async with asyncio.timeout(wait + PARTING_TIME) as limit:
                await self._request(replace(request, on_arriving=let_it_arrive))
        except TimeoutError:
            await self._close_loop()
            self.answer = {"outcome": "timeout"}
        if self.holds:
            self._loop = ""  # It expires after its leases, which may be handed to another process.

    async def _request(self, request: Request) -> None:
        sent = now()
        self.answer = await self.session.send(request)
        if self.answer["outcome"] == "ok":
            self.holds = [self._hold(grant, sent) for grant in self.answer.get("results", [self.answer])]

    def _hold(self, grant: Object, sent: float) -> Hold:
        hold = Hold(self.session, grant, sent, post(f"claims/{grant['lease']}/heartbeat"))
        hold.slot = self.slot.number if self.slot else None
        self.session.endings.watch(hold)
        return hold

    def _release(self, hold: Hold, cause: BaseException | None) -> Request:
        grant = hold.grant
        path = f"claims/{grant['lease']}"
        if cause is not None and (delay := postponement(cause)) is not None:
            is_lock = "attempt" in grant and not is_posted(grant)  # Others must not wait for a key that is a lock.
            if is_lock or self._refused_delay:
                return post(f"{path}/release", refund=True)
            return release_for(hold.journal, cause, delay)
        if cause is not None and is_clean_exit(cause) and not is_interruption(cause):
            cause = None
        if self.delivered and cause is not None and hold.is_hopeless(cause) and is_posted(grant):
            return post(f"{path}/fail", reason=failure_reason(hold, cause), park=True)
        if self.delivered and cause is not None and not is_interruption(cause):
            return post(f"{path}/fail", reason=failure_reason(hold, cause), retry_after_ms=millis(retry_delay(grant)))
        return post(f"{path}/release", refund=cause is not None or not self.delivered)

    async def _end(self, hold: Hold, cause: BaseException | None) -> None:
        how = "" if hold.loss() else "given_back"
        try:
            with needs_new_node():
                await with_reason(cause, lambda shown: hold.finish(self._release(hold, shown), how))
        except Error as error:
            if error.code != "not_active" or postponement(cause) is None or self._refused_delay:
                raise
            self._refused_delay = error
            await self._end(hold, cause)

    async def _open_loop(self) -> None:
        self._loop = self._loop or await self._loop_of_slot() or ""
        if not self._loop:
            self._loop = (await self.session.send(post("loops", nonce=secrets.token_hex(12), label="claim")))["loop"]

    async def _close_loop(self) -> None:
        """Closing ends the loop's waits and leases, but only a release refunds the attempt."""
        if not self._loop:
            return
        try:
            for row in (await self.session.send(get(f"loops/{self._loop}")))["claims"]:
                if "lease" in row:
                    with suppress(LeaseLost):
                        await self.session.send(post(f"claims/{row['lease']}/release", refund=True))
            await self.session.send(Request("DELETE", f"loops/{self._loop}"))
        except Error as error:
            if error.code not in ("loop_ended", "not_found"):
                raise
        self._loop = self._slot_loop = ""

    async def close(self, cause: BaseException | None) -> None:
        async with self._closing:
            await self._settle(cause)
        for hold in self.holds:
            hold.close_journal()
            if hold.workspace.close():
                await in_thread(hold.remove_workspace)
        if not self.slot:  # A worker's last words go with its next report.
            await self.session.reporter.flush(PARTING_TIME, [hold.journal for hold in self.holds])
        elif loop := self._slot_loop:
            self._slot_loop = ""
            in_doubt = self.left_leases or self._unanswered or self._loop or self.was_agent
            if self.was_agent and not self.needs_loop:
                await self.slot.presence.end_loop(loop)
            else:
                self.slot.put_back(loop, self.nonce, empty=not in_doubt and all(hold.settled for hold in self.holds))

    async def _settle(self, cause: BaseException | None) -> None:
        if self._asking:
            await asyncio.gather(self._asking, return_exceptions=True)
        for hold in self.holds:
            await hold.stop()
        deadline = now() + CLEANUP_TIME
        while True:
            try:
                return await self._give_back(cause)
            except Error as error:
                if not isinstance(error, Unavailable | RateLimited) or now() > deadline:
                    log.warning("a lease could not be given back, and will expire instead: %s", error)
                    return
            await asyncio.sleep(1)

    async def abandon(self, cause: BaseException) -> None:
        """Give the leases back while their work goes on in another thread, which then finds them lost."""
        for hold in self.holds:
            await hold.give_up()
            if not hold.ended:
                hold.log_cause(cause)
        await self.close(cause)

    async def _learn_grants(self) -> None:
        if self._unanswered:
            with suppress(LeaseLost):
                await self._request(self._unanswered)
            self._unanswered = None

    async def _give_back(self, cause: BaseException | None) -> None:
        await self._learn_grants()
        for hold in self.holds:
            if not (hold.ended or hold.reported or hold.halt()):  # The board fails an overdue attempt within a second.
                try:
                    await self._end(hold, cause)
                except LeaseLost as error:
                    if not hold.ended_elsewhere:
                        self._refused_release = error
        await self._close_loop()


class ChainedClaim(Claim):
    """A claim by pattern, whose lease is replaced by the next item's with each completion."""

    async def complete(self, request: Request) -> None:
        self._asking = asyncio.create_task(self._send(request))
        await asyncio.shield(self._asking)  # `close` needs the answer.

    async def _request(self, request: Request) -> None:
        if not request.path.endswith("/complete"):
            return await super()._request(request)
        sent = now()
        try:
            answer = await self.holds[0].finish(request, "done")
        except Error as error:
            if not isinstance(error, Unavailable | RateLimited):
                self._unanswered = None
            raise
        self._unanswered = None
        if answer["outcome"] != "ok":  # A hook can answer with a conflict.
            raise Error(answer)
        if "lease" in answer.get("claim", {}):
            self.holds = [self._hold(answer["claim"], sent)]


class AdoptedClaim(Claim):
    """A lease that was claimed elsewhere. Its body is the handle."""

    async def _ask(self) -> None:
        sent = now()
        answer = await self.session.send(replace(post(f"claims/{self.body['lease']}/heartbeat"), key=""))
        self.answer = {"ttl_ms": answer["expires_in_ms"], **answer, **self.body}
        printed = await self._printed()
        self.holds = [hold := self._hold(self.answer, sent)]
        hold.adopted = True
        hold.journal.continue_at(printed)

    async def _printed(self) -> int:
        """The log goes on where the earlier holder has left it."""
        request = get("logs", key=self.answer["key"], generation=self.answer["generation"], raw=True)
        try:
            return int((await self.session.send(request))["next_stderr"])
        except (Unavailable, RateLimited):
            raise
        except Error:  # The node is older, or the caller may not read the log.
            return 0


class BorrowedClaim(Claim):
    """The lease of the `raftboard work` or `run` that started this process, which renews and ends it."""

    def __init__(self, session: Session, grant: Object) -> None:
        super().__init__(session)
        self.answer = grant

    async def acquire(self, wait: float = 0) -> None:
        self.holds = [self._hold(self.answer, now())]
        self.holds[0].expires, self.holds[0].slot = math.inf, self.answer.get("slot")
        self.holds[0].journal.to_stderr = True
        await self.holds[0].renew()  # This proves that the lease lives.

    async def _settle(self, cause: BaseException | None) -> None:
        # The exception would otherwise only fail the attempt, by the exit status.
        excused = postponement(cause) is not None or any(hold.is_unfit(cause) for hold in self.holds)
        if excused and not any(hold.workspace.left_to_worker for hold in self.holds):
            return await super()._settle(cause)
        for hold in self.holds:
            await hold.stop()
