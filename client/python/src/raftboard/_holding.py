"""Renews and ends a lease, and sends the requests that its holder makes under it.

This runs on the engine, the client's background thread, where a caller's cancellation cannot cut it short.
A *grant* is the board's answer to a successful claim, as JSON.
"""

import asyncio
import math
import threading
from collections.abc import Awaitable, Callable, Iterator, Mapping, Sequence
from concurrent.futures import Future
from dataclasses import replace
from functools import partial
from typing import Protocol, TypeVar
from weakref import WeakKeyDictionary, WeakValueDictionary

from ._attempt_log import AttemptLog
from ._causes import (
    Permanent,
    RetryAfter,
    StopWork,
    describe,
    disk_limit_of,
    ends_worker,
    is_recursion_limit,
    is_suspension,
    pause_of,
    postponement,
    seconds_of,
    why_postponed,
)
from ._counts import Totals
from ._engine import backoff, in_thread, linger, log, now
from ._errors import HALTS, Error, LeaseLost, NotDone, RateLimited, Unavailable, UnknownOutcome, refusal
from ._kept import KeptOutput
from ._latch import Latch
from ._pieces import Outbox
from ._records import Object, decode, encode, given, millis
from ._request import Request, post
from ._session import MAX_BODY_BYTES, Session
from ._spans import context_in
from ._step_ledger import StepLedger, WaitGate
from ._sync import Sync
from ._workspace import Workspace, remove_lease_dir

Cause = TypeVar("Cause", bound=BaseException | None)


REJECTED_REASON = "a hook rejected the reason; see the worker's log"

# These map an operation of a txn, and a cause that the board records, to the value of `Hold.ended`.
TXN_ENDINGS = {"complete": "done", "fail": "failed", "release": "given_back"}
OWN_CAUSES = {"completed": "done", "failed": "failed", "released": "given_back"}

# A worker sends what these routes of a lease take as a part of `sync`, in the member of the same name.
PARTS = frozenset(("complete", "fail", "release", "steps", "emit"))
RENEWALS_MEET_IN = 0.01  # A heartbeat waits for so many seconds, so that other heartbeats can share its request.


def failure_reason(hold: "Hold", cause: str | BaseException) -> str:
    if isinstance(cause, _RejectedReason):
        return REJECTED_REASON
    cause = hold.steps.fatal or cause
    return hold.attempt_log.line(cause if isinstance(cause, str) else describe(cause))


def failure_request(
    hold: "Hold", cause: str | BaseException, retry_after: float | None, park: bool, kind: str | None
) -> Request:
    hold.error_type = "" if isinstance(cause, str) else type(cause).__name__
    board_chooses_pause = hold.sync or hold.board_retries
    if retry_after is None and not (park or board_chooses_pause):
        retry_after = retry_delay(hold.grant)
    path = f"claims/{hold.grant['lease']}/fail"
    details = given(kind=kind, keeps_output=hold.attempt_log.keeps_output or None, failed_wait=hold.failed_wait(cause))
    return post(path, reason=failure_reason(hold, cause), retry_after_ms=millis(retry_after), park=park, **details)


def _causes_of(error: object) -> Iterator[BaseException]:
    """Follow exception groups and `raise ... from`, which may form a circle. The nearest causes come first."""
    found, seen = [error], set()
    for cause in found:
        if isinstance(cause, BaseException) and id(cause) not in seen:
            seen.add(id(cause))
            yield cause
            found += [cause.__cause__, *(cause.exceptions if isinstance(cause, BaseExceptionGroup) else ())]


class _RejectedReason(Exception):
    """Stands in for a cause whose text a node's hook does not accept."""


async def with_reason(cause: Cause, send: Callable[[Cause | Exception], Awaitable[object]]) -> None:
    """Send a failure, and repeat it with a neutral reason if a node's hook rejects the real one.

    The failure must get through, or the item would never be parked.
    """
    try:
        await send(cause)
    except Error as error:
        if (error.code, error.json.get("field")) != ("forbidden", "hook"):
            raise
        await send(_RejectedReason())


def is_posted(grant: Object) -> bool:
    """Whether the lease is that of a posted item, and not of a key that only serves as a lock."""
    return "input" in grant or "input_gone" in grant


def retry_delay(grant: Object) -> float:
    """Delay a failed item for longer after each attempt. A key that serves as a lock is free at once."""
    return min(2.0 ** min(grant["attempt"] - 1, 16), 300) if is_posted(grant) else 0


class JobAgent(Protocol):
    """The agent as which a worker's job acts. It is implemented in _claiming.py."""

    news_rev: int

    async def news_position(self) -> int: ...

    async def send(self, request: Request) -> Object: ...


class Hold:
    """The private state behind one lease, which it renews until the lease ends. Users see a Lease, which wraps it."""

    _outbox: Outbox | None = None  # Most jobs emit nothing, and so get none.

    def __init__(self, session: Session, grant: Object, sent: float, renewal: Request | None = None) -> None:
        self.session, self.grant = session, grant
        self.ttl: float = grant["ttl_ms"] / 1000
        self.renewed = sent  # When the claim or renewal was sent. The board began to count the ttl no earlier.
        self.expires = sent + self.ttl
        self.limit_at = now() + grant["time_limit_in_ms"] / 1000 if grant.get("time_limit_in_ms") else math.inf
        self.halted = Latch()  # Set once the board, the worker or a wait says that the job must stop.
        self.oversized: Error | None = None  # The refusal of a result as too large.
        # What is "unfit" can never be stored. Every attempt would meet the same error, so that parks the item.
        self.unfit_files: Exception | None = None  # Such an error about the job's output files.
        self.unfit_values: list[BaseException] = []  # Such errors about its result, steps, posts or waits.
        self.failed_waits: list[tuple[BaseException, str]] = []  # The error and the name of each wait that failed.
        self.rejections: list[BaseException] = []  # Refusals of work that the job has finished.
        self.board_retries = False  # The worker that has started this process lets the board choose each pause.
        self.sync: Sync | None = None  # That of the worker in this process which has claimed it.
        self.fails_with_batch = False  # One error has ended all items of its batch.
        self.outlook = ""  # What the board has said will follow a failure, such as "it is parked".
        self.additions: BoardAdditions | None = None  # Only a lease that came from another process has them.
        self.budgeted_names: frozenset[str] | None = None  # The counts that have a budget, once the board was asked.
        self.parsed_input: tuple[object] | None = None  # In a tuple, because an input may be None.
        self.trace = context_in(grant)  # That of its run, if this is a span, and otherwise that of its item.
        self.error_type = ""  # The class of the exception with which the attempt has failed.
        self.steps = StepLedger()
        self.gate = WaitGate(grant["key"])
        self.in_batch = False
        self.ended = ""  # How the holder ended the lease. This is a field of WorkSummary, such as "done".
        self.ended_elsewhere = ""  # Like `ended`, if the holder ended it by other means, such as a model's tool.
        self.ending = False  # A request that may end the lease is on its way.
        self.adopted = False  # Another process or client made the claim, and handed the lease to this one.
        self.given_up = False  # The job was told that the lease is lost, but the lease has yet to be given back.
        self.has_read_lost = False  # `lease.lost` has given True.
        self.worker_limit = False  # Even a release would park the item, because of its worker's max_attempts.
        self.reported = False  # A call has returned the loss to the caller, so leaving the block does not raise it.
        self.send_renewal: Callable[[Request], Awaitable[Object]] = session.send
        self.over = asyncio.Event()  # Set when the lease is lost or ended.
        self.attempt_log = AttemptLog(session, grant)
        self.workspace = Workspace(grant["key"])
        self.slot: int | None = None
        self.scope: Object | None = None  # What a scoped worker asks for its job's credential.
        self.job_sessions: dict[Session, Session] = {}  # Those with that credential, by the worker's.
        self.agent: JobAgent | None = None  # While a worker's job runs.
        # If this is true, all calls of the job are made as `agent`. Otherwise only those that are passed the lease are.
        self.separate = False
        self._is_closed = False
        self._loss: LeaseLost | None = None
        self._expiry: LeaseLost | None = None  # The loss, if only this client's clock has shown it.
        self.is_renewing = False
        self._renewal = renewal  # By default it is the lease's heartbeat.
        self._renewer: asyncio.Task[None] | None = None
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
        """Whether this client knows that the lease has ended on the board. A detached lease lives on."""
        return self.ended not in ("", "detached")

    def is_hopeless(self, cause: object, shared: bool = False) -> bool:
        """Whether the cause parks the item at once.

        `shared` says that the error has ended a whole batch, so that another item may be to blame.
        """
        # A graph that has hit its recursion limit would start that count anew in each further attempt.
        is_final = isinstance(cause, Permanent) or is_recursion_limit(cause)
        return (is_final and not shared) or self.is_unfit(cause)

    def is_unfit(self, cause: object) -> bool:
        """Whether the cause is that something which this attempt has made can never be stored."""
        if self.steps.fatal and isinstance(cause, Exception):
            return True
        if isinstance(cause, BaseExceptionGroup):
            return any(map(self.is_unfit, cause.exceptions))
        return isinstance(cause, BaseException) and (cause is self.unfit_files or cause in self.unfit_values)

    def failed_wait(self, cause: object) -> str | None:
        """Return the name of the failed wait that has caused this error, if any.

        The board needs the name, so that a retry repeats that wait even if other threads have stored steps since.
        """
        names = {id(error): name for error, name in self.failed_waits}
        return next((names[id(error)] for error in _causes_of(cause) if id(error) in names), None)

    def kind_of(self, cause: object) -> str | None:
        """Return "crash" or "check" for a failure that waiting does not cure. `retry_for` gives it no extra tries."""
        if isinstance(cause, BaseException) and ends_worker(cause):
            return "crash"
        # A count, such as a cost, was refused as invalid. Every try would thus pay for something that no budget knows.
        if self.attempt_log.has_refused_count:
            return "crash"
        if isinstance(cause, BaseExceptionGroup):
            return next(filter(None, map(self.kind_of, cause.exceptions)), None)
        return "check" if cause in self.rejections else None

    def note_rejection(self, error: Exception) -> None:
        """Remember an error as a rejection of finished work, unless the cluster is at fault."""
        if not isinstance(error, Unavailable | RateLimited):
            self.rejections.append(error)

    async def flush_additions(self) -> None:
        if self.additions:
            await self.additions.flush()

    @property
    def outbox(self) -> Outbox:
        if self._outbox:
            return self._outbox
        # Several threads may emit a first piece, and `setdefault` gives all of them the same outbox.
        new = Outbox(self.session, self.grant, self.send, self._takes_pieces, self.give_up)
        outbox: Outbox = vars(self).setdefault("_outbox", new)
        return outbox

    def _takes_pieces(self) -> bool:
        # A worker that gives an item back has told its job that the lease is lost, but the board still takes them.
        return not (self._is_closed or self.settled) and (self.given_up or self._may_live())

    @property
    def has_emitted(self) -> bool:
        return self._outbox is not None

    def reset_losers(self) -> None:
        """Call this in the job once it has its result. Readers drop the pieces of the steps that have lost a race."""
        for step in self.steps.cut_off_losers():
            self.reset_pieces(step)

    def reset_pieces(self, step: str) -> None:
        """If calls of the name have overlapped, some of the pieces may count, so a gap takes their place."""
        if self._outbox:
            self._outbox.reset(step, leaves_gap=self.steps.is_shared(step))

    async def flush_pieces(self) -> None:
        if self._outbox:
            await self._outbox.flush()

    async def flush_before(self, ending: str) -> None:
        """Send what must reach the board before the lease ends. Only a result depends on its pieces."""
        await self.flush_additions()
        try:
            await self.flush_pieces()
        except Unavailable:
            if ending == "done":
                raise

    def warn(self, notice: str) -> None:
        """Write to the attempt's log and to the program's."""
        self.attempt_log.write(f"{notice}\n")
        log.warning("%s: %s", self.name, notice)

    def encode_result(self, completion: Object) -> bytes:
        """Encode a completion. A result that is not JSON parks the item.

        Another attempt would only pay for a result of the same kind.
        """
        try:
            return encode(completion)
        except (TypeError, ValueError, RecursionError) as error:
            unfit = TypeError(f"the result of {self.name} cannot be stored as JSON: {error}")
            self.unfit_values.append(unfit)
            raise unfit from error

    def log_cause(self, cause: BaseException) -> None:
        """Write an exception to the attempt's log. A key that only serves as a lock gets no log for that."""
        if is_suspension(cause):
            return
        if (self.is_item or self.adopted) and not isinstance(cause, _RejectedReason):
            self.attempt_log.write_cause(cause)
            self.remember_cause(cause)

    def remember_cause(self, cause: BaseException) -> None:
        """Put the cause of a postponement, a stop or a loss where a person can find it."""
        is_no_failure = postponement(cause) is not None or isinstance(cause, StopWork) or self.loss()
        if is_no_failure and isinstance(cause, Exception) and not isinstance(cause, LeaseLost):
            self.attempt_log.remember_cause(cause)

    def close(self) -> None:
        """Close the log, and remove what other processes have noted under the lease unless they go on with it."""
        self._is_closed = True
        self.attempt_log.close(last=self.ended != "detached")
        may_have_notes = "lease" in self.grant and not self.steps.is_private
        if may_have_notes and self.ended != "detached" and not self.workspace.inherited:
            remove_lease_dir(self.grant["lease"])

    def remove_workspace(self) -> None:
        succeeded = (self.ended or self.ended_elsewhere) in ("done", "detached")
        attached = self.ended == "done" and self.workspace.sent
        self.workspace.remove(succeeded, attached, self.kept_output())

    def kept_output(self) -> KeptOutput:
        """Return the place on this machine for the item's output, in case that cannot be stored."""
        return KeptOutput([self.session.config.board, self.session.incarnation], self.grant)

    def loss(self) -> LeaseLost | None:
        """Return the error that says how the lease was lost, or None. Any thread may ask.

        It reads the clock itself, because the engine may not have run since the process was paused.
        """
        if self.ended:
            return None
        moment = now()
        if not self._loss and self.limit_at <= moment and self.limit_at <= self.expires:
            self._loss = LeaseLost.halt(self.grant["key"], "time_limit")
        if not self._loss and moment >= self.expires:
            message = f"no node renewed the lease of {self.grant['key']} for {self.ttl:g} s"
            self._loss = self._expiry = LeaseLost.make("lease_expired", message, "stop the work, and claim again")
        return self._loss

    def final_loss(self) -> LeaseLost | None:
        """Like `loss`, but ignore an expiry by this client's clock.

        After an outage the board may still take a result.
        """
        return None if (loss := self.loss()) is self._expiry else loss

    def seen_loss(self) -> LeaseLost | None:
        """Like `loss`, but only once the job knows of it. What the job or a step returns may then be incomplete."""
        loss = self.loss()
        was_raised = loss is not None and loss.__traceback__ is not None  # The job may have caught it.
        return loss if self.has_read_lost or was_raised else None

    def check_may_end(self) -> None:
        """Raise if the board would surely refuse an ending."""
        self.gate.raise_if_suspended()
        if loss := self.final_loss():
            raise loss

    def halt(self) -> str:
        """Return "cancelled" or "time_limit" if that has ended the attempt."""
        return loss.cause if (loss := self.loss()) and loss.cause in HALTS else ""

    @property
    def is_stopped(self) -> bool:
        """Whether the job was told to stop, so that what it returns is no result."""
        return bool(self.halt()) or (self.given_up and not self.ended)

    def time_left(self) -> float | None:
        return None if self.limit_at == math.inf else max(self.limit_at - now(), 0.001)

    @property
    def needs_renewal(self) -> bool:
        return now() - self.renewed > self.ttl / 3

    async def start(self) -> None:
        # A claim that has waited was sent long ago, and does not show when the lease began. A renewal settles that.
        if self.needs_renewal:
            await self.renew()
        self.start_renewing()

    def start_renewing(self) -> None:
        self.is_renewing = True
        self.session.young_leases.add(self, min(self.renewed + self.ttl / 6, self.limit_at))

    def renew_regularly(self) -> None:
        self._renewer = asyncio.create_task(self._renewal_loop())

    async def renew(self, extend: float | None = None) -> Object:
        sent = now()
        request = replace(self._renewal or post(f"claims/{self.grant['lease']}/heartbeat"), key="", renews=self.ttl)
        if extend:
            request = replace(request, body=encode({"extend_ms": millis(extend)}))
        try:
            answer = await self.send_renewal(request)
        except LeaseLost as error:
            if not self.ending:  # Otherwise the holder's own request may have ended the lease.
                await self.refused(error)
            raise
        self.expires = max(self.expires, sent + (extend or self._lifetime(answer)))
        # Only a renewal for at least the ttl puts off the next regular one.
        if (extend or self.ttl) >= self.ttl:
            self.renewed = sent
        return answer

    def _lifetime(self, renewal: Object) -> float:
        """Return for how long the lease lives after a renewal. A lock overrides this, and reads the answer."""
        return self.ttl

    async def notice(self, ending: Object) -> None:
        """Handle the news that the lease has ended, which the session's poll has found between two renewals.

        Only the causes that halt the job are handled here. The next renewal reports the others, in the board's words.
        """
        if ending["cause"] in HALTS:
            await self.refused(LeaseLost.halt(ending["key"], ending["cause"]))

    async def refused(self, error: LeaseLost) -> None:
        """Note that the lease is lost, and wake those who wait for that."""
        if how := OWN_CAUSES.get(error.cause):
            self.ended_elsewhere = how
        self._loss = error
        self.over.set()
        if error.cause in HALTS:
            self.halted.set()

    async def give_up(self, why: str = "was interrupted") -> None:
        """Tell work that goes on in another thread that its lease is about to be given back."""
        self.given_up |= not self.loss()
        message = f"the worker {why}, and gave {self.grant['key']} back"
        await self.refused(LeaseLost.make("no_lease", message, "stop the work"))

    async def stop_job(self) -> None:
        await self.give_up()
        self.halted.set()

    async def _renewal_loop(self) -> None:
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

    async def send(self, request: Request) -> Object:
        """Send a request under the lease. For a worker's lease it is a part of `sync`, if that route can take it."""
        verb = request.path.rpartition("/")[2]
        is_part = request.method == "POST" and verb in PARTS and request.key is None
        if not (self.sync and is_part):
            return await self.session.send(request)
        head = f'{{"lease":"{self.grant["lease"]}",'  # A handle needs no escapes.
        if request.items:
            head += f'"claim":{request.items},"slot":{self.slot},'
        if verb == "fail" and self.is_item:
            head += f'"attempt":{self.grant["attempt"]},"of_batch":{str(self.fails_with_batch).lower()},'
        body = request.body[len(b'{"pieces":') : -1] if verb == "emit" else request.body  # That part is a bare list.
        try:
            return await self.sync.send([f'{head}"{verb}":'.encode(), body, b"}"], request, self._may_live)
        except Error as error:
            if not (error.code == "too_large" and request.smaller):
                raise
            return await self.send(replace(request, body=request.smaller(), smaller=None))

    def _may_live(self) -> bool:
        return not self.final_loss()

    async def finish(self, request: Request, how: str) -> Object:
        """Send the request that ends the lease, even if the lease seems lost, because only the board knows."""
        await self.flush_before(how)
        self.ending = True
        try:
            bodies = [(self.attempt_log, request.body)]
            answer = await send_with_reports(self.session, self.send, request, bodies, b"".join)
        except LeaseLost as error:
            await self.refused(error)
            raise
        except Error as error:
            if plainer := without_rejected_reason(request, error):
                return await self.finish(plainer, how)
            if how == "done" and error.code == "too_large":
                self.oversized = error
            if how == "done" and error.code == "bad_encoding":
                self.unfit_values.append(error)
            raise
        finally:
            self.ending = False
        if answer["outcome"] == "ok":
            await self.accepted(answer, how)
        return answer

    async def accepted(self, answer: Object, how: str) -> None:
        self.outlook = answer.get("outlook", "")
        await self.stop(how)

    async def stop(self, how: str = "") -> None:
        self.ended = self.ended or how
        self.over.set()
        self.session.young_leases.discard(self)
        if self._renewer:
            self._renewer.cancel()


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


_holds: WeakKeyDictionary[Session, WeakValueDictionary[tuple[str, int], Hold]] = WeakKeyDictionary()


def holds_of(session: Session) -> WeakValueDictionary[tuple[str, int], Hold]:
    """The leases of a session, by key and generation."""
    holds = _holds.get(session.root)
    return _holds.setdefault(session.root, WeakValueDictionary()) if holds is None else holds


def listed_holds(session: Session) -> list[Hold]:
    """List a session's leases from any thread. The dictionary's own `copy` could fail if the engine adds a lease."""
    return [hold for reference in holds_of(session).valuerefs() if (hold := reference())]


def seen_outage(holds: Sequence[Hold]) -> LeaseLost | None:
    """Return the error of a lease that has run out only by this client's clock, if its job knows that.

    The job may have stopped early, and the board may still take what it returns. A batch may give up all its items when
    it finds one of them lost.
    """
    return next((loss for hold in holds if (loss := hold.seen_loss()) and not hold.final_loss()), None)


def warn_of_inputs(holds: Sequence[Hold]) -> None:
    for hold in holds:
        for warning in hold.grant.get("input_warnings", ()):
            log.warning("%s: %s", hold.name, warning)


async def _send_past_limits(session: Session, txn: Request, released: Sequence[Hold]) -> Object:
    """Send a transaction that releases these leases, and keep their worker's max_attempts from parking the items.

    That limit is meant only for failures.
    """
    if released:
        body, keys = decode(txn.body), [hold.name for hold in released]
        for op in body["ops"]:
            if isinstance(op, dict) and isinstance(op.get("release"), dict) and op["release"].get("key") in keys:
                op["release"]["ignore_claim_limit"] = True
        txn = replace(txn, body=encode(body))
    return await session.send(txn)


async def send_txn(session: Session, request: Request, ops: Sequence[Object]) -> Object:
    """Send a txn, and note which of this client's leases it ends."""
    endings = [
        (hold, TXN_ENDINGS[verb], bool(lease.get("attachments")))
        for op in ops
        if isinstance(op, dict)  # The node refuses a txn of another form.
        for verb, lease in op.items()
        if verb in TXN_ENDINGS and isinstance(lease, dict)
        if isinstance(lease.get("key"), str) and isinstance(lease.get("generation"), int)
        if (hold := holds_of(session).get((lease["key"], lease["generation"])))
    ]
    for hold, how, names_files in endings:
        if how == "done" and not names_files:
            await in_thread(partial(hold.workspace.refuse_to_drop_outputs, "the txn"))
    limited = [hold for hold, how, _ in endings if how == "given_back" and hold.worker_limit]
    for hold, how, _ in endings:
        await hold.flush_before(how)
    for hold, _, _ in endings:
        hold.ending = True
    try:
        answer = await _send_past_limits(session, request, limited)
    finally:
        for hold, _, _ in endings:
            hold.ending = False
    if answer["outcome"] == "ok":
        for hold, how, names_files in endings:
            hold.workspace.sent |= names_files
            await hold.stop(how)
    return answer


# Requests that give an item back for later


def release_later(
    attempt_log: AttemptLog, delay: float | str | None, pause: float | str | None, reason: str
) -> Request:
    # `delay` holds back the item, and `pause` holds back the worker. The nodes read 0 as "not given", so 0 is sent as a
    # small time instead.
    return post(
        f"claims/{attempt_log.handle}/release",
        retry_after_ms=None if delay is None else millis(seconds_of(delay)) or 1,
        pause_worker_ms=None if pause is None else millis(seconds_of(pause)) or 1000,
        reason=attempt_log.line(reason) or None,
        keeps_output=attempt_log.keeps_output or None,
    )


def release_for(attempt_log: AttemptLog, cause: BaseException, delay: float) -> Request:
    if limit := disk_limit_of(cause):
        path, reason = f"claims/{attempt_log.handle}/release", attempt_log.line(str(cause))
        return post(path, retry_after_ms=millis(delay), disk_limit=limit, reason=reason)
    pause = pause_of(cause)
    # If the delay is just the worker's pause, the item itself is not delayed, so that other workers can take it.
    return release_later(attempt_log, None if delay == pause else delay, pause, why_postponed(cause))


def release_until_budget(attempt_log: AttemptLog) -> Request:
    """Give back an item whose job would have to run again although its budget is spent.

    The board has granted the item only so that this machine could store the output that an earlier attempt has kept.
    """
    reason = "its job has to run again, so it waits for its budget"
    return post(f"claims/{attempt_log.handle}/release", retry_after_ms=1, needs_job=True, reason=reason)


def without_rejected_reason(request: Request, refusal: Error) -> Request | None:
    """If a hook may have rejected the reason of a release, return the release without it, which saves the attempt."""
    if refusal.json.get("field") != "hook" or not request.path.endswith("/release"):
        return None
    body = decode(request.body)
    return replace(request, body=encode(body)) if body.pop("reason", None) else None


# Sending requests under a lease


async def send_with_reports(
    session: Session,
    send: Callable[[Request], Awaitable[Object]],
    request: Request,
    bodies: Sequence[tuple[AttemptLog, bytes]],
    join: Callable[[list[bytes]], bytes],
) -> Object:
    """Send a request that ends leases, with each attempt's last report in its part of the body, which saves a commit.

    A report has an attempt's new output, progress and counts. `bodies` has a pair for each lease: the attempt's log,
    and the JSON object that ends the lease. `join` makes the request's body from such objects. If a report does not get
    through in this way, the session's reporter sends it later.
    """
    reports = session.reporter.last_reports(attempt_log for attempt_log, _ in bodies)
    if not reports:
        return await send(request)

    def with_reports() -> bytes:
        # Each report becomes the first member of its object, by replacing the object's opening brace.
        starts = {report.attempt_log: b'{"report":%b,' % encode(report.json) for report in reports}
        return join([starts.get(attempt_log, b"{") + one[1:] for attempt_log, one in bodies])

    # This is called if a node or a proxy finds the body too large.
    def without_reports() -> bytes:
        reports.clear()
        return request.body

    if len(body := with_reports()) > MAX_BODY_BYTES:
        return await send(request)
    # An earlier report that is still on its way could overwrite the counts with older ones. So the new report of such
    # an attempt does not count as delivered, and the reporter sends it once more.
    in_doubt = {report.attempt_log.handle for report in reports if session.reporter.is_unanswered(report.attempt_log)}
    answer = await send(replace(request, body=body, smaller=without_reports))
    in_doubt |= {row.get("lease") for row in answer.get("results", ()) if row.get("outcome") != "ok"}
    if answer["outcome"] == "ok" and not answer.get("replayed"):
        session.reporter.delivered(report for report in reports if report.attempt_log.handle not in in_doubt)
    return answer


async def send_patiently(hold: Hold, loss: Callable[[], LeaseLost | None], request: Request) -> Object:
    """Keep trying until `loss` returns an error, because neither an outage nor a full board is a fault of the item."""
    worker = hold.workspace.worker
    failures = 0
    while True:
        try:
            await hold.flush_additions()
            if request.method != "GET":
                await hold.flush_pieces()
            return await hold.send(request)
        except LeaseLost as error:
            if not hold.ending:
                await hold.refused(error)
            raise
        except Error as error:
            full = error.code == "limit_board_bytes"
            if not (full or isinstance(error, Unavailable | RateLimited)):
                raise
            if lost := loss():
                raise lost from error
            if worker and worker.stopping():
                raise RetryAfter(0, "the worker stopped while a step waited for the board") from error
            if worker and worker.until_empty and full:
                raise StopWork(f"the board has no room for a step of {hold.name}: {error}") from error
            key = request.key
            if isinstance(error, UnknownOutcome):  # The repeat must have the idempotency key that was sent.
                key = error.idempotency_key
            elif full:  # The repeat gets a new key, since the old one could bring the same refusal back.
                key = None
            request = replace(request, key=key)
            if not failures:
                log.warning("a step of %s waits for the board: %s", hold.name, error)
        await asyncio.sleep(backoff(failures))
        failures += 1


async def send_with_counts(hold: Hold, request: Request) -> Object:
    """Send a request together with the attempt's unsent counts, so that no crash keeps a result and loses its cost."""
    if totals := hold.attempt_log.unsent_totals():
        # Merge the two JSON objects: drop the closing brace of the counts, and the opening one of the body.
        request = replace(request, body=b"%b,%b" % (encode(totals.json())[:-1], request.body[1:]))
    try:
        return await send_patiently(hold, hold.final_loss, request)
    finally:
        if totals:
            hold.attempt_log.resend_if_newer_than(totals)


# Counts of a lease from another process


class BoardAdditions:
    """Sends the amounts of `lease.add` to the board as increments, and lets the board sum them up.

    A lease that came from another process needs this. Other reports carry the attempt's totals, but the new holder does
    not know what the earlier one has added.

    Any thread may call `add`. The coroutines run on the engine, which is the client's background thread.
    """

    def __init__(self, session: Session, grant: Object) -> None:
        self._session, self._grant = session, grant
        self._lock = threading.RLock()  # A signal handler may add.
        self._unsent = Totals()
        self._sending = asyncio.Lock()
        self._last_delivery: Future[None] | None = None

    def add(self, amounts: Mapping[str, float]) -> None:
        with self._lock:
            has_delivery = bool(self._unsent.values)  # A delivery that has yet to begin takes these amounts too.
            self._unsent = self._unsent.plus(amounts).checked()
            if amounts and not has_delivery:
                self._last_delivery = self._session.clean_up(self._deliver())

    async def flush(self) -> None:
        """Wait until the amounts so far have reached the board, so that it never has a result without its cost."""
        if delivery := self._last_delivery:
            await linger(delivery, self._session.config.timeout)
            if not delivery.done():
                message = f"what was added to the counts of {self._grant['key']} has not reached the board"
                raise NotDone.make("unavailable", message, "check that the cluster is up")

    async def _deliver(self) -> None:
        async with self._sending:
            with self._lock:
                amounts, self._unsent = self._unsent.values, Totals()
            try:
                await self._send(amounts)
            # The job does not fail for this, because its next attempt would only pay the same costs again.
            except Error as error:
                log.warning("the sums of %s lack %s, which the board refused: %s", self._grant["key"], amounts, error)

    async def _send(self, amounts: Mapping[str, float]) -> None:
        request, failures = post(f"claims/{self._grant['lease']}/add", counts=amounts), 0
        while True:
            try:
                await self._session.send(request)
                return
            except (Unavailable, RateLimited) as error:
                if isinstance(error, UnknownOutcome):
                    request = replace(request, key=error.idempotency_key)
            await asyncio.sleep(backoff(failures))
            failures += 1
