"""Gets leases and gives them back, and makes the `with` blocks in which callers hold them.

A Claim runs on the engine, the client's background thread, where a caller's cancellation cannot cut it short.

A *loop* is one client's session on the board. Every lease and every waiting claim belongs to a loop, and ends when that
loop is closed. A *slot* is one of a worker's parallel places for a job, and has a loop of its own.
"""

import asyncio
import math
import secrets
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass, replace
from functools import wraps
from typing import Any, Generic, ParamSpec, TypeVar

from ._causes import is_clean_exit, is_interruption, is_suspension, postponement
from ._engine import PARTING_TIME, Runner, backoff, engine, in_thread, linger, log, now
from ._errors import Error, LeaseLost, RateLimited, Unavailable, UnknownOutcome
from ._guesses import Guiding
from ._holding import BoardAdditions, Hold, failure_reason, is_posted, release_for, retry_delay, with_reason
from ._job_context import holds_behind
from ._presence import Slot
from ._records import Object, millis
from ._request import Request, get, post
from ._session import Session
from ._step_ending import EndingSteps

P = ParamSpec("P")
T = TypeVar("T")
F = TypeVar("F", bound=Callable[..., Awaitable[Any]])


MAX_WAIT = 600.0  # The longest wait in one request.
CLEANUP_TIME = 60.0

# A claim stops waiting when its answer has one of these pairs of `outcome` and `field`.
FINAL_ANSWERS = (
    ("not_ready", "cancelled"),
    ("not_ready", "assigned"),
    ("not_ready", "deadlock"),
    ("timeout", "finished"),
)

NO_ATTEMPT_LIMIT = 2**32 - 1


def attempt_limit(max_attempts: int | None) -> int | None:
    """Convert a caller's `max_attempts`. Its 0 means no limit, whereas the board reads 0 as "use the default"."""
    return NO_ATTEMPT_LIMIT if max_attempts == 0 else max_attempts


class Claim:
    """One attempt to get leases, and all that it leaves on the board."""

    route = "claims"

    def __init__(self, session: Session, **body: object) -> None:
        self.session, self.body = session, body
        self.answer: Object = {}
        self.holds: list[Hold] = []
        self.delivered = False  # The user's code has got the leases, so the attempt counts.
        self._refused_release: LeaseLost | None = None
        self._asking: asyncio.Task[Any] | None = None  # The latest request that may be granted leases.
        # A request whose outcome is unknown. Repeating it shows what it was granted.
        self._unanswered: Request | None = None
        self._loop = ""  # A loop that may have a wait, or a grant of which this client has not heard.
        self.slot: Slot | None = None  # Of the worker that claims.
        self.left_leases = False  # The slot's loop may still hold a lease that is no longer among `holds`.
        self.was_agent = False  # A job has acted as an agent in the slot's loop, so no other job may use that loop.
        self.needs_loop = False  # The slot's loop must stay open, because an attempt such as a detached one uses it.
        self._slot_loop = self.nonce = ""  # The id of the slot's loop, and the name under which that was opened.
        self._closing = asyncio.Lock()  # A worker that is interrupted closes the claims of its other threads.

    @asynccontextmanager
    async def scope(self, run: Runner) -> AsyncIterator[None]:
        """Give back what is left when the block ends. This is the only method that runs in the caller's thread."""
        cause: BaseException | None = None
        try:
            async with EndingSteps(lambda: self.holds if self.delivered else (), run):
                yield
        except BaseException as error:
            cause = error
            if self.delivered and self.session.engine is engine():
                for hold in self.holds:
                    if not (hold.ended or hold.attempt_log.to_stderr):
                        hold.log_cause(error)
            raise
        finally:
            loss = None
            if self.session.engine is engine():  # A forked child leaves its parent's leases alone.
                # Find a lost lease of which the caller has not heard yet. It is raised below if the block succeeded.
                losses = (hold.loss() for hold in self.holds if not (hold.ended_elsewhere or hold.reported))
                loss = next(filter(None, losses), None)
                closing = self.session.clean_up(self.close(cause))
                unreachable = isinstance(cause, Unavailable) and cause.code != "store_unavailable"
                # The clean-up runs in the background. The caller waits for it, unless the cluster cannot be reached or
                # a generator is being closed. It waits only briefly after a loss, or an error that postpones nothing.
                if not (unreachable or isinstance(cause, GeneratorExit)):
                    hurried = loss or (cause and postponement(cause) is None)
                    await run(linger(closing, PARTING_TIME if hurried else self.session.config.timeout))
        loss = loss or self._refused_release
        if loss:
            raise loss

    async def acquire(self, wait: float = 0) -> None:
        """Ask for the leases. If none is granted, wait for so many seconds behind earlier claims."""
        if not wait >= 0:
            raise ValueError("wait must be 0 or more seconds")
        deadline = now() + wait
        self._asking = asyncio.create_task(self._ask())
        await asyncio.shield(self._asking)  # Even if this call is cancelled, `close` must learn what was granted.
        await self._wait_and_start(deadline)

    async def _wait_and_start(self, deadline: float) -> None:
        failures = 0
        while self._worth_waiting and (left := deadline - now()) > 0:
            try:
                await self._wait(min(left, MAX_WAIT))
            except Error as error:
                if not self._waits_on_after(error):
                    raise
                if error.code != "limit_waits":
                    await self._close_loop()
            if self._worth_waiting:
                await asyncio.sleep(min(self._pause_after(failures), deadline - now()))
                failures += 1
        await asyncio.gather(*(hold.start() for hold in self.holds))

    def _pause_after(self, failures: int) -> float:
        return backoff(failures)

    def _waits_on_after(self, error: Error) -> bool:
        return isinstance(error, LeaseLost) or error.code in ("limit_waits", "loop_ended")

    @property
    def _worth_waiting(self) -> bool:
        outcome = self.answer["outcome"]
        return not self.holds and outcome != "done" and (outcome, self.answer.get("field")) not in FINAL_ANSWERS

    async def _ask(self) -> None:
        while True:
            try:
                return await self._send(self._claim_request(await self._loop_of_slot()))
            except Error as error:
                if not (self._slot_loop and error.code in ("loop_ended", "not_found") and "loop" in error.json):
                    raise
                self._slot_loop = ""  # The slot's loop has expired while the slot was idle. Ask again in a new one.

    def _claim_request(self, loop: str | None, wait: float | None = None) -> Request:
        return post(self.route, **self.body, loop=loop, wait_ms=millis(wait))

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
        request = replace(self._claim_request(self._loop, wait), wait=wait)

        def let_it_arrive() -> None:
            if not limit.expired():
                limit.reschedule(None)

        try:
            # After a failover the board may begin the wait anew, so the client keeps its own limit on the time.
            # `let_it_arrive` lifts that limit once an answer has begun to arrive.
            async with asyncio.timeout(wait + PARTING_TIME) as limit:
                await self._request(replace(request, on_arriving=let_it_arrive))
        except TimeoutError:
            await self._close_loop()
            self.answer = {"outcome": "timeout"}
        if self.holds:
            # Forget the loop, so that `close` does not end it: its leases may be handed to another process.
            # The loop expires by itself after them.
            self._loop = ""

    async def _request(self, request: Request) -> None:
        sent = now()
        self.answer = await self.session.send(request)
        if self.answer["outcome"] == "ok":
            self.holds = [self._hold(grant, sent) for grant in self.answer.get("results", [self.answer])]

    def _hold(self, grant: Object, sent: float) -> Hold:
        hold = Hold(self.session, grant, sent)
        hold.in_batch = "count" in self.body or len(self.answer.get("results", ())) > 1
        self.session.ended_leases.watch(hold)
        return hold

    def _release(self, hold: Hold, cause: BaseException | None) -> Request:
        """Choose the request that ends a lease which the user's block has left open. `cause` is what that raised."""
        grant = hold.grant
        path = f"claims/{grant['lease']}"
        if is_suspension(cause):  # The job around this block waits, which is no failure of this item.
            return post(f"{path}/release", refund=True)
        if cause is not None and (delay := postponement(cause)) is not None:
            # The key was never posted as an item, and only serves as a lock. Others must not wait for it, so it is
            # released without a delay.
            is_lock = "attempt" in grant and not is_posted(grant)
            if is_lock:
                return post(f"{path}/release", refund=True)
            return release_for(hold.attempt_log, cause, delay)
        if cause is not None and is_clean_exit(cause) and not is_interruption(cause):
            cause = None
        # Only a posted item can be parked, and `is_posted` tells that from the input in the grant. An adopted lease
        # came as a handle without an input, so the client assumes that it is an item.
        can_park = is_posted(grant) or hold.adopted
        if self.delivered and cause is not None:  # The user's block has raised.
            if hold.is_hopeless(cause) and can_park:
                reason = failure_reason(hold, cause)
                return post(f"{path}/fail", reason=reason, park=True, failed_wait=hold.failed_wait(cause))
            if not is_interruption(cause):
                reason = failure_reason(hold, cause)
                return post(f"{path}/fail", reason=reason, retry_after_ms=millis(retry_delay(grant)))
        return post(f"{path}/release", refund=cause is not None or not self.delivered)

    async def _end(self, hold: Hold, cause: BaseException | None) -> None:
        how = "" if hold.loss() else "given_back"
        await with_reason(cause, lambda shown: hold.finish(self._release(hold, shown), how))

    async def _open_loop(self) -> None:
        self._loop = self._loop or await self._loop_of_slot() or ""
        if not self._loop:
            self._loop = (await self.session.send(post("loops", nonce=secrets.token_hex(12), label="claim")))["loop"]

    async def _close_loop(self) -> None:
        """Close the loop, which ends its waits and leases. Release the leases first, which refunds their attempts."""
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
        """End the remaining leases and clean up after them.

        A worker's slot gets its loop back if that is surely empty.
        """
        async with self._closing:
            await self._settle(cause)
        for hold in self.holds:
            hold.close()
            try:
                await hold.flush_additions()
            except Unavailable as error:
                log.warning("%s, so its sums may lack that", error.message)
            if hold.workspace.close():
                await in_thread(hold.remove_workspace)
        if not self.slot:  # A worker sends the rest of its logs with its next regular report.
            await self.session.reporter.flush(PARTING_TIME, [hold.attempt_log for hold in self.holds])
        elif loop := self._slot_loop:
            self._slot_loop = ""
            may_hold_leases = self.left_leases or self._unanswered or self._loop
            in_doubt = may_hold_leases or self.was_agent  # A job's locks would stay in the loop too.
            if self.was_agent and not self.needs_loop:
                await self.slot.presence.end_loop(loop)
            else:
                self.slot.put_back(loop, self.nonce, empty=not in_doubt and all(hold.settled for hold in self.holds))

    async def _settle(self, cause: BaseException | None) -> None:
        """Stop renewing and give the leases back. During an outage, keep trying for CLEANUP_TIME."""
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
        """Repeat an unanswered request under its idempotency key, to learn which leases must be given back."""
        if self._unanswered:
            with suppress(LeaseLost):
                await self._request(self._unanswered)
            self._unanswered = None

    def _living(self) -> list[Hold]:
        """Return the leases that are still valid on the board, as far as this client knows."""
        # `given_up` means that the job was told to stop, while the lease is still valid on the board.
        # `reported` means that the caller has already heard that the lease is lost.
        valid = (hold for hold in self.holds if hold.given_up or not hold.loss())
        return [hold for hold in valid if not (hold.ended or hold.reported)]

    async def _give_back(self, cause: BaseException | None) -> None:
        await self._learn_grants()
        for hold in self.holds:
            # A lease that was halted, by a cancellation or its time limit, needs no request.
            # The board itself fails an overdue attempt within a second.
            if not (hold.ended or hold.reported or hold.halt()):
                try:
                    await self._end(hold, cause)
                except LeaseLost as error:
                    if not hold.ended_elsewhere:
                        self._refused_release = error
        await self._close_loop()


class AdoptedClaim(Claim):
    """A lease that was claimed elsewhere. `body["lease"]` is its handle."""

    async def _ask(self) -> None:
        sent = now()
        answer = await self.session.send(replace(post(f"claims/{self.body['lease']}/heartbeat"), key=""))
        self.answer = {"ttl_ms": answer["expires_in_ms"], **answer, **self.body}
        printed = await self._printed()
        self.holds = [hold := self._hold(self.answer, sent)]
        hold.adopted = True
        hold.additions = BoardAdditions(self.session, self.answer)
        hold.attempt_log.continue_at(printed)

    async def _printed(self) -> int:
        """Return the length of the attempt's log, which goes on where the earlier holder has left it."""
        request = get("logs", key=self.answer["key"], generation=self.answer["generation"], raw=True)
        try:
            return int((await self.session.send(request))["next_stderr"])
        except (Unavailable, RateLimited):
            raise
        except Error:  # The caller may not read the log.
            return 0


class BorrowedClaim(Claim):
    """The lease of the `raftboard work` or `run` that started this process, which renews and ends it."""

    def __init__(self, session: Session, grant: Object) -> None:
        super().__init__(session)
        self.answer = grant

    async def acquire(self, wait: float = 0) -> None:
        hold = self._hold(self.answer, now())
        self.holds = [hold]
        hold.expires = math.inf  # The process that started this one renews the lease.
        hold.slot = self.answer.get("slot")
        hold.board_retries = bool(self.answer.get("retry_for_ms"))
        hold.attempt_log.inherit()
        hold.additions = BoardAdditions(self.session, self.answer)
        await hold.renew()  # This proves that the lease lives.

    async def _settle(self, cause: BaseException | None) -> None:
        # The worker that started this process sees only an exit status, and would fail the attempt. So if the cause
        # should park or postpone the item, this process ends the lease itself. It does not do so if it has
        # left an output for the worker to store.
        parks = any(hold.is_hopeless(cause) for hold in self.holds)
        excused = parks or postponement(cause) is not None
        if excused and not any(hold.workspace.left_to_worker for hold in self.holds):
            return await super()._settle(cause)
        for hold in self.holds:
            with suppress(Unavailable):
                await hold.flush_pieces()
            await hold.stop()


# What `claim` and `lock` give to the caller


class Grant(Guiding):
    """A lease or a lock that was granted."""

    def __init__(self, answer: Object, hold: Hold) -> None:
        self._answer, self._hold = answer, hold
        self.key: str = answer.get("key", "")
        self.generation: int = answer.get("generation", 0)
        self.version: int = answer.get("version", 0)

    def __repr__(self) -> str:
        return f"<{type(self).__name__} {self.key!r} generation={self.generation}>"

    @property
    def json(self) -> Object:
        """All that the node sent."""
        # The JSON has the lease's handle, with which another process could store steps. So from now on this client
        # cannot assume that it knows all stored steps.
        self._hold.steps.knows_all = False
        return self._answer

    @property
    def _held(self) -> Hold:
        if self._hold.session.engine is not engine():
            raise RuntimeError("this lease belongs to the parent process: pass its handle to board.adopt")
        return self._hold

    @property
    def lost(self) -> bool:
        """Whether the board has ended the lease, its time limit is over, or no renewal succeeded in time.

        Once this has given True, what a worker's job or a step returns is not stored, because it may be incomplete.
        """
        if self._held.loss() is None:
            return bool(self._held.gate.suspended_at)
        self._held.has_read_lost = True
        return True

    def check(self) -> None:
        """Raise LeaseLost if the lease is lost. This sends no request."""
        self._held.gate.raise_if_suspended()
        if loss := self._held.loss():
            raise loss


class AsyncGrant(Grant):
    def __init__(self, answer: Object, hold: Hold, run: Runner) -> None:
        super().__init__(answer, hold)
        self._run = run

    async def wait_lost(self, timeout: float | None = None) -> bool:
        """Wait until the lease is lost or ended, or the time is up. Return whether it is lost."""

        async def wait() -> None:
            with suppress(TimeoutError):
                async with asyncio.timeout(timeout):
                    await self._held.over.wait()

        await self._run(wait())
        return self.lost


class Block(Guiding):
    """The base of the blocking and the asyncio form, so that both give the same advice for a wrong attribute."""


class AsyncBlock(Block, Generic[T]):
    """The context manager that `claim` and `lock` return.

    It claims nothing until a `with` statement enters it. So it is a mistake to test its truth or never to enter it, and
    it reports both.
    """

    _unused = False  # The default for `__del__`, in case wrong arguments end the constructor early.

    def __init__(self, generator: Callable[[], AsyncIterator[T]], name: str) -> None:
        self._manager, self._name = asynccontextmanager(generator)(), name
        self._unused = True

    def __del__(self) -> None:
        if self._unused:
            log.warning("%s(...) took nothing, because it was never entered: use it in a `with` statement", self._name)

    async def __aenter__(self) -> T:
        self._unused = False
        return await self._manager.__aenter__()

    async def __aexit__(self, *exception: Any) -> bool | None:
        return await self._manager.__aexit__(*exception)

    def __call__(self, function: F) -> F:
        """Decorate a coroutine function, as the managers of contextlib do."""
        self._unused = False
        return self._manager(function)

    def __bool__(self) -> bool:
        raise self.untestable("async with")

    def untestable(self, statement: str) -> TypeError:
        """Make the error for a test of the block's truth. `statement` is "with" or "async with"."""
        self._unused = False
        call = f"{self._name}(...)"
        return TypeError(
            f"{call} takes nothing until it is entered: write `{statement} ….{call}:`, and catch raftboard.NotGranted"
        )


def _blocks(generator: Callable[P, AsyncIterator[T]], name: str) -> Callable[P, AsyncBlock[T]]:
    @wraps(generator)
    def make(*args: P.args, **kwargs: P.kwargs) -> AsyncBlock[T]:
        return AsyncBlock(lambda: generator(*args, **kwargs), name)

    return make


def claim_block(generator: Callable[P, AsyncIterator[T]]) -> Callable[P, AsyncBlock[T]]:
    """Like `asynccontextmanager`, but a test of the block's truth raises."""
    return _blocks(generator, generator.__name__)


def lock_block(generator: Callable[P, AsyncIterator[T]]) -> Callable[P, AsyncBlock[T]]:
    """Like `claim_block`, for a function that users know as `lock`."""
    return _blocks(generator, "lock")


# A job as an agent


@dataclass
class _AgentInLoop:
    """Makes a worker's job an agent of its own, with its own locks, inbox and views of shared files.

    The job acts in the loop that holds its items, so the board binds its locks and messages to those items. A loop is
    opened under a random name, its *nonce*, and a request chooses the loop by sending that nonce as its agent's name.
    Once a job has acted in a loop, the worker closes the loop and opens a new one for the next job.
    """

    claim: Claim
    began_rev: int  # The newest revision that the client had seen when the job began.
    # The job has seen the news up to this revision. The client keeps it, since the job's loop is older than the job.
    news_rev: int = 0

    async def news_position(self) -> int:
        """Return the revision after which news is fresh for this job.

        At first that is the board's position for the name, but no later than the job's start. Another job with the
        same name may have advanced the board's position since then.
        """
        return self.news_rev or min(self.began_rev, int((await self.claim.session.send(get("news")))["after_rev"]))

    async def send(self, request: Request) -> Object:
        self.claim.was_agent = True
        for hold in self.claim.holds:
            # A tool can end the item, so a step can no longer skip the read which checks that the lease holds.
            hold.steps.knows_all = False
        # A view tells the jobs of one name apart only by the id of their loop.
        query = request.query | ({"loop": self.claim._slot_loop} if request.path == "tools/bb_view" else {})
        request = replace(request, job_agent=self.claim.nonce, query=query)
        send = self.claim.session.send
        if not request.path.startswith("tools/"):
            return await send(request)
        # A tool's answer includes the news after news_rev, and says up to which revision that news goes.
        answer: Object = {}
        try:
            answer = await send(replace(request, query=query | {"news_rev": await self.news_position()}))
            return answer
        except Error as error:
            answer = error.json  # A tool's refusal has news too.
            raise
        finally:
            self.news_rev = max(self.news_rev, answer.get("news_rev", 0))


class AsAgent:
    """Gives the leases an agent while their job runs.

    If the client was given an `agent` or a `parent_agent`, the job's calls are still made as that agent, unless they
    are passed the lease.
    """

    def __init__(self, claim: Claim, holds: Sequence[Hold]) -> None:
        self._claim, self._holds = claim, holds

    def __enter__(self) -> None:
        session = self._claim.session
        shared = session.config.agent or session.config.parent_agent
        agent = _AgentInLoop(self._claim, session._rev)
        for hold in self._holds:
            if hold.scope is None:  # A scoped job has no inbox, shared files or locks.
                hold.agent, hold.separate = agent, not shared

    def __exit__(self, *_exception: object) -> None:
        for hold in self._holds:
            hold.agent = None  # A task that outlives the job must not act as the slot's next one.


def separate_job(session: Session) -> Hold | None:
    """Return the lease of the job that the caller runs in, if that job is an agent of its own."""
    for hold in holds_behind():
        if hold.session is session and hold.slot is not None:
            has_job_ended = hold.separate and not hold.agent
            if has_job_ended and hold.halt() and (loss := hold.loss()):
                raise loss  # The job was halted and did not stop, so the worker has left this thread behind.
            return hold if hold.agent and hold.separate else None
    return None
