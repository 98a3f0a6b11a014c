"""Several items of a queue at once: the calls for users, their requests, and the worker behind `work_batch`.

Several leases are got, renewed and ended with one request each time. The coroutines which do that run on the engine,
which is the client's own event loop. A `Hold` is one lease that the client holds.
"""

import asyncio
import inspect
import math
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Iterator, Mapping, Sequence, Set
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from typing import Any, Unpack, overload

from ._attachments import keep_unanswered, share_patience, store_outputs
from ._attempt_log import Capturing
from ._causes import (
    Permanent,
    RetryAfter,
    StopWork,
    ends_worker,
    holds_up_files,
    is_interruption,
    is_stray_cancellation,
    postponement,
)
from ._claiming import AsAgent, Claim, attempt_limit, claim_block
from ._disk import Hidden
from ._engine import log, now
from ._errors import (
    Error,
    LeaseLost,
    RateLimited,
    Unavailable,
    check_granted,
    name_commands_for_room,
    refusal,
    refused,
)
from ._holding import Hold, SharedRenewals, failure_request, release_for, send_with_reports, warn_of_inputs
from ._inputs import Input, InputType, Json
from ._job_context import writes_under
from ._latch import Latch
from ._lease import AsyncLease, ItemGrant
from ._patterns import queue_pattern
from ._presence import Slot
from ._queue import QueueCalls
from ._records import Object, Result, encode, limit_millis, millis
from ._request import Request, post
from ._session import MAX_BODY_BYTES, Session
from ._slots import SlotClaim
from ._step_ending import FinishingSteps, outcomes_after_steps
from ._stopping import run_until_halted
from ._summary import WorkSummary
from ._work_keywords import WorkKeywords
from ._worker import BaseWorker, ExplainingErrors, Flag, WorkOptions, name_some
from ._worker_log import outlook


class BatchCalls(QueueCalls):
    @claim_block
    async def claim_batch(
        self,
        pattern: str,
        size: int,
        *,
        ttl: float | None = None,
        wait: float = 0,
        max_attempts: int | None = None,
        time_limit: float | None = None,
        retries_alone: bool = False,
    ) -> AsyncIterator[list[AsyncLease]]:
        """Like `claim(next=pattern)`, for up to `size` items in one commit.

        `wait` waits for the first item only. End the leases with `finish_batch`, or one by one.
        With `retries_alone`, an item that is past its first attempt comes without others.
        """
        check_size("size", size)
        claim = BatchClaim(
            self._session,
            size,
            next=await self._run(queue_pattern(self._session, pattern)),
            ttl_ms=millis(ttl),
            max_attempts=attempt_limit(max_attempts),
            time_limit_ms=limit_millis(time_limit),
            retries_alone=retries_alone or None,
        )
        async with claim.scope(self._run):
            leases = await self._acquire(claim, wait)
            check_granted(claim.answer)
            with writes_under(claim.holds):
                yield leases

    async def finish_batch(
        self, leases: Sequence[ItemGrant], results: Iterable[Any], *, hidden: Hidden = None
    ) -> list[Result]:
        """Complete each lease with the result at its position, in one commit, and return an answer for each.

        An exception in place of a result fails that item. Permanent parks it, RetryAfter delays it, and
        StopWork gives it back; the last two use no attempt. If the board refuses one item, the others still count.
        That refusal is raised, with all answers in `json["results"]`. A result that is not JSON raises TypeError or
        ValueError, after the others have been sent. If an `output_dir` cannot be stored, its error is raised at that
        point too. `hidden` works as in `complete`.
        """
        outcomes = one_for_each(results, len(leases))
        outcomes = await outcomes_after_steps([lease._held for lease in leases], outcomes, self._run)
        endings: list[Ending] = []
        not_json: dict[str, Exception] = {}
        not_stored: dict[str, Exception] = {}
        lost: dict[int, Object] = {}  # The answers for lost leases, by their position among all answers.
        share_patience([lease._held for lease in leases])
        for lease, outcome in zip(leases, outcomes, strict=True):
            if isinstance(outcome, BaseException):
                lease._held.log_cause(outcome)
            files: Object = {}
            try:
                if not isinstance(outcome, BaseException):
                    files = await store_outputs(lease._held, self._run, {"result": outcome}, hidden=hidden)
            # No result is sent for this item. The board may still consider the lease valid, and would then store the
            # result without its files.
            except LeaseLost as loss:
                lost[len(endings) + len(lost)] = {"key": lease.key, **loss.json}
                lease._held.reported = True
                continue
            except (Error, OSError, ValueError) as error:
                not_stored[lease.key] = error
                continue
            park = lease._held.is_hopeless(outcome)
            try:
                endings.append(Ending.of(lease._held, outcome, park=park, files=files))
            except (TypeError, ValueError, RecursionError) as error:
                not_json[lease.key] = error
        rows = await self._run(finish_each(self._session, endings))
        if not_json:
            first = not_json[min(not_json)]
            first.add_note(f"Convert the result of {name_some(not_json)} to JSON. The other results were sent.")
            raise first
        if not_stored:
            first = not_stored[min(not_stored)]
            first.add_note(f"The files of {name_some(not_stored)} were not stored. The other results were sent.")
            raise first
        for position, row in lost.items():
            rows.insert(position, row)
        unfinished = {lease.key: row for lease, row in zip(leases, rows, strict=True) if row.get("outcome") != "ok"}
        if unfinished:
            problem = unfinished[min(unfinished)] | {"results": rows}
            first = refusal(problem) if "code" in problem else refused(problem)
            first.add_note(f"The board has refused {name_some(unfinished)}. The other results were stored.")
            raise first
        return [Result.parse(row) for row in rows]

    @overload
    async def work_batch(
        self,
        pattern: str,
        function: Callable[[Sequence[AsyncLease[Json]]], Awaitable[Iterable[Any] | None]],
        *,
        size: int,
        input: None = None,
        **options: Unpack[WorkKeywords],
    ) -> WorkSummary: ...

    @overload
    async def work_batch(
        self,
        pattern: str,
        function: Callable[[Sequence[AsyncLease[Input]]], Awaitable[Iterable[Any] | None]],
        *,
        size: int,
        input: InputType[Input],
        **options: Unpack[WorkKeywords],
    ) -> WorkSummary: ...

    async def work_batch(
        self,
        pattern: str,
        function: Callable[[Sequence[AsyncLease[Input]]], Awaitable[Iterable[Any] | None]],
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
    ) -> WorkSummary:
        """Like `work`, for a function that takes up to `size` leases and returns a result for each, in their order.

        >>> def measure(leases):
        ...     return [len(lease.input) for lease in leases]
        >>> posted = board.post_all(raftboard.Item(f"claims/word-{word}", word) for word in ("log", "raft"))
        >>> summary = board.work_batch("claims/word-*", measure, size=32, until_empty=True)
        >>> [item.result for item in board.results("claims/word-*")]
        [3, 4]

        The worker does not wait for a batch to fill, and a batch also ends once its inputs exceed 1 MiB.

        An exception in place of a result concerns that item alone, as in `finish_batch`. An exception that the
        function raises concerns all items. From its second attempt on, an item runs alone. So an item that always
        makes the function raise gets no other item parked, provided that items have at least two attempts.
        If the model is down, raise RetryAfter: that uses no attempt, so the items stay in batches. A raised Permanent
        parks only an item that ran alone, so return it in place of that item's result instead.

        The job is stopped after `time_limit` seconds, or once all its items are cancelled.
        """
        options = WorkOptions.from_arguments(locals())

        async def call(leases: Sequence[AsyncLease]) -> list[Any]:
            results = function(leases)
            if not inspect.isawaitable(results):
                raise StopWork("AsyncBoard.work_batch needs an async function: use connect() for a plain one")
            with Capturing(leases[0]._hold.attempt_log if capture_output else None):
                return returned_for(leases, await run_until_halted(results, BatchJob(leases)))

        worker = BatchWorker(self, pattern, options, call, size)
        return await worker.run()


# Several leases in one request

MAX_BATCH = 256
FINISH = "claims/finish"
ITEM_OVERHEAD = 512  # Bytes for a handle and the names around it.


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


def _joined(endings: Sequence[Ending], bodies: Sequence[bytes]) -> bytes:
    """Join the bodies of the single requests, so that no result is encoded twice."""
    items = []
    for ending, body in zip(endings, bodies, strict=True):
        _, handle, verb = ending.request.path.split("/")
        items.append(b'{"lease":%b,"%b":%b}' % (encode(handle), verb.encode(), body))
    return b'{"items":[%b]}' % b",".join(items)


async def send_endings(session: Session, endings: Sequence[Ending]) -> Object:
    """End several leases in one request, and note which have ended.

    The answer is empty if the request is too large. The caller then ends the leases one by one.
    """
    for ending in endings:
        await ending.hold.flush_before(ending.how)
    for ending in endings:
        ending.hold.ending = True
    try:
        bodies = [(ending.hold.attempt_log, ending.request.body) for ending in endings]
        request = Request("POST", FINISH, _joined(endings, [body for _, body in bodies]))
        answer = await send_with_reports(session, session.send, request, bodies, partial(_joined, endings))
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
    if any(ending.hold.sync for ending in endings):  # The worker's `sync` joins them.
        for row in await finish_side_by_side(endings):
            if isinstance(row, BaseException):
                raise row
            rows.append(row)
    else:
        for part in in_parts(endings):
            answer = await send_endings(session, part)
            rows += answer["results"] if answer else [await _finish_alone(ending) for ending in part]
    for ending in endings:
        if ending.hold.loss():
            ending.hold.reported = True
    return rows


async def finish_side_by_side(endings: Sequence[Ending]) -> list[Object | BaseException]:
    return await asyncio.gather(*map(_finish_alone, endings), return_exceptions=True)


async def _finish_alone(ending: Ending) -> Object:
    try:
        return await ending.hold.finish(ending.request, ending.how)
    except (Unavailable, RateLimited):
        raise
    except Error as error:
        return {"key": ending.hold.grant["key"], **error.json}


class BatchClaim(Claim):
    """A claim of several items by pattern."""

    route = "claims/batch"

    def __init__(self, session: Session, count: int, **body: object) -> None:
        super().__init__(session, count=count, **body)

    async def _request(self, request: Request) -> None:
        sent = now()
        self.answer = await self.session.send(request)
        renewals = SharedRenewals(self.session)
        for grant in self.answer.get("claims", ()):
            self.holds.append(hold := self._hold(grant, sent))
            hold.send_renewal = renewals.send

    async def _give_back(self, cause: BaseException | None) -> None:
        await self._learn_grants()
        for part in in_parts([Ending(hold, self._release(hold, cause), "given_back") for hold in self._living()]):
            await send_endings(self.session, part)
        # The base class ends the leases that are still open, one by one, and reports those that were lost.
        await super()._give_back(cause)


# The worker for batches


class BatchJob:
    """The leases of one call of the function. The job must stop only when no item is left for it."""

    def __init__(self, leases: Sequence[AsyncLease]) -> None:
        self._holds = [lease._held for lease in leases]
        self.session = self._holds[0].session
        self.name = name_some(lease.key for lease in leases)
        self.limit_at = max(hold.limit_at for hold in self._holds)
        self.halted = Latch()
        for hold in self._holds:
            hold.halted.when_set(self._halt_if_last)

    def _halt_if_last(self) -> None:
        if all(hold.halted.is_set or hold.ended for hold in self._holds):
            self.halted.set()

    def time_left(self) -> float | None:
        return None if self.limit_at == math.inf else max(self.limit_at - now(), 0.001)

    async def give_up(self) -> None:
        for hold in self._holds:
            await hold.give_up()


def one_for_each(results: object, count: int) -> list[Any]:
    """Results belong to items by their position, so a list of another length cannot be trusted in any part."""
    if isinstance(results, str | bytes | Mapping | Set) or not isinstance(results, Iterable):
        got = "None" if results is None else f"a value of type {type(results).__name__}"
        raise TypeError(f"a batch needs a list with one result for each item, and got {got}")
    listed = list(results)
    if len(listed) != count:
        raise ValueError(f"a batch needs as many results as items, in their order: it got {len(listed)} for {count}")
    return listed


def _is_over(lease: AsyncLease) -> bool:
    return bool(lease._held.ended or lease._held.ended_elsewhere or lease.lost)


def returned_for(leases: Sequence[AsyncLease], results: object) -> list[Any]:
    """Like one_for_each, but a function that has ended every lease itself need not return anything."""
    if results is None and all(map(_is_over, leases)):
        results = [None] * len(leases)
    if isinstance(results, Iterator):  # What a generator raises is a failure of the job, and not of its results.
        results = list(results)
    try:
        return one_for_each(results, len(leases))
    except (TypeError, ValueError) as error:
        for lease in leases:
            lease._held.rejections.append(error)
        raise


def _lacks_result(hold: Hold, outcome: Any) -> bool:
    if hold.ended:
        return hold.ended != "done"
    return hold.loss() is not None or isinstance(outcome, BaseException)


def keep_log_for_failures(holds: Sequence[Hold], outcomes: Sequence[Any]) -> None:
    """Move the batch's one log to an item that has no result, because the done items may be purged much earlier."""
    failed = [hold.attempt_log for hold, outcome in zip(holds, outcomes, strict=True) if _lacks_result(hold, outcome)]
    if failed:
        failed[0].take_over(failed[1:])


@dataclass
class BatchWorker(BaseWorker):
    """The worker loop for a function that takes several items at once."""

    function: Callable[[Sequence[AsyncLease]], Awaitable[list[Any]]]
    size: int

    def __post_init__(self) -> None:
        super().__post_init__()
        check_size("size", self.size)

    def _new_claim(self, slot: Slot) -> SlotClaim:
        return SlotClaim(self._sync, slot, self.size)

    async def _work(self, claim: SlotClaim) -> bool:
        """The next batch is claimed in a request of its own, and not together with the results.

        A result may have to wait for room on the board, and the new items would use up their time limit meanwhile.
        """
        if not (holds := [hold for hold in claim.holds if not hold.loss()]):
            return False
        await self._work_on(claim, holds)
        claim.holds = [hold for hold in claim.holds if hold not in holds or hold.given_up]
        return not claim.holds and claim.is_reusable

    async def _attempt_all(self, claim: SlotClaim, leases: Sequence[AsyncLease]) -> None:
        if ready := await self._fetch_inputs(claim, leases):
            await self._attempt(claim, ready)

    async def _fetch_inputs(self, claim: SlotClaim, leases: Sequence[AsyncLease]) -> Sequence[AsyncLease]:
        """Parse the items' inputs, download their files, and return the leases for which the job must run.

        The other attempts end here: their input does not fit, their files did not arrive, or this machine has kept an
        earlier attempt's output.
        """
        failed: dict[AsyncLease, Exception] = {}
        late_at = now() + (leases[0]._held.limit_at - now()) / 10  # A tenth of the time limit.
        claimed = len(leases)
        # `_end_without_job` may wait for the store. The items share one allowance for that, so the batch waits once.
        patience = leases[0]._held.workspace.patience()
        for lease in leases:
            lease._held.workspace.shared_patience = patience
        leases = [lease for lease in leases if not await self._end_without_job(lease)]
        for lease in leases:
            lease._held.workspace.shared_patience = None
            try:
                self._parse_input(lease)
            except (Permanent, Error) as error:
                lease._held.log_cause(error)
                failed[lease] = error
        outage = None  # Once the store is unavailable, the remaining downloads fail with that error without waiting.
        for lease in (lease for lease in leases if lease._may_have_files and lease not in failed):
            try:
                if outage:
                    raise outage.with_traceback(None)
                await lease.download()
            except Exception as error:
                lease._held.log_cause(error)
                self._tell_of_disk(lease, error)
                failed[lease] = error
                outage = error if isinstance(error, Unavailable) else None
                if lease._held.workspace.close():  # The others may need the room.
                    await self.client._run.compute(lease._held.remove_workspace)
        # If the items that dropped out have taken too long, give the others back.
        # Those then get their full time in a new batch.
        if (failed or len(leases) < claimed) and now() > late_at:
            failed = dict.fromkeys(leases, RetryAfter(0, "the files of another item took the batch's time")) | failed
        if failed:
            await self._finish(claim, list(failed), list(failed.values()), shared=False)
        return tuple(lease for lease in leases if lease not in failed)

    async def _attempt(self, claim: SlotClaim, leases: Sequence[AsyncLease]) -> None:
        fatal: BaseException | None = None  # An error that stops the whole worker.
        shared = False  # The call has failed as a whole, so no single item is to blame.
        holds = [lease._held for lease in leases]
        holds[0].attempt_log.share_with([hold.attempt_log for hold in holds[1:]])
        try:
            warn_of_inputs(holds)
            with writes_under(holds), ExplainingErrors(holds), AsAgent(claim, holds):
                async with FinishingSteps(lambda: holds, self.client._run):
                    outcomes = await outcomes_after_steps(holds, await self.function(leases), self.client._run)
            for hold, outcome in zip(holds, outcomes, strict=True):
                if isinstance(outcome, BaseException):
                    hold.attempt_log.write_cause(outcome, f"{hold.name}: ")
                    hold.remember_cause(outcome)
            fatal = next((outcome for outcome in outcomes if isinstance(outcome, StopWork)), None)
        except BaseException as error:
            if is_interruption(error) and not is_stray_cancellation(error):
                raise
            outcomes = [hold.steps.fatal or error for hold in holds]
            shared = len(leases) > 1
            if isinstance(error, StopWork) or (ends_worker(error) and postponement(error) is None):
                fatal = error
        keep_log_for_failures(holds, outcomes)
        share_patience(holds)
        if fatal:
            self._stopped = True
        try:
            await self._finish(claim, leases, outcomes, shared)
        except Error as error:
            unstored = {
                hold: outcome
                for hold, outcome in zip(holds, outcomes, strict=True)
                if not (hold.ended or isinstance(outcome, BaseException))
            }
            for hold, result in unstored.items():
                if isinstance(error, Unavailable) and not (hold.is_stopped or hold.workspace.unstored):
                    keep_unanswered(hold, {"result": result})
            if keys := name_some(hold.name for hold in unstored):
                (fatal or error).add_note(note := f"the results of {keys} may not be stored: {error}")
                log.warning("%s", note)
            if not fatal:  # Otherwise the caller must get its own exception.
                raise
        if fatal:
            raise fatal

    async def _finish(self, claim: SlotClaim, leases: Sequence[AsyncLease], outcomes: list[Any], shared: bool) -> None:
        """End as many items as possible in one request.

        The remaining items, and those that the board refuses, are ended one by one. `shared` says that the function
        has raised one error for the whole batch, so that no single item is to blame.
        """
        items = list(zip(leases, outcomes, strict=True))
        endings = []
        for lease, outcome in items:
            hold = lease._held
            if holds_up_files(outcome) or (hold.workspace.outputs and not isinstance(outcome, BaseException)):
                continue  # It is ended on its own below, so that its files do not hold up the other results.
            if hold.ended or hold.is_stopped:
                continue
            if lease.lost and isinstance(outcome, BaseException):
                continue  # It is ended on its own too, since an outage may excuse it.
            is_oversized = hold.oversized is not None and outcome is hold.oversized
            with suppress(TypeError, ValueError, RecursionError):  # The result is not JSON.
                park = self._is_last(lease) or hold.is_hopeless(outcome, shared) or is_oversized
                endings.append(Ending.of(hold, outcome, retry_after=self.options.retry_after, park=park))
        for ending in endings:
            ending.hold.fails_with_batch = shared
        errors = await self._send(claim, endings)  # The first is raised at the end, so that it costs no other result.
        # These leases have ended as the joint requests asked.
        together = {ending.hold for ending in endings if ending.hold.ended == ending.how}
        ended = [(lease, outcome) for lease, outcome in items if lease._held in together]
        self._report([(lease, outcome) for lease, outcome in ended if lease._held.ended == "failed"], shared)
        rest = [(lease, outcome) for lease, outcome in items if not (lease._held in together or lease._held in errors)]
        errors |= await self._finish_one_by_one(claim, rest, shared)
        if errors:
            raise next(iter(errors.values()))

    async def _finish_one_by_one(
        self, claim: SlotClaim, items: Sequence[tuple[AsyncLease, Any]], shared: bool
    ) -> dict[Hold, Error]:
        """Results go first, because they cost the most to make again."""
        errors: dict[Hold, Error] = {}
        lost: dict[str, LeaseLost] = {}
        for lease, outcome in sorted(items, key=lambda item: isinstance(item[1], BaseException)):
            try:
                await self._finish_alone(claim, lease, outcome, shared)
            except LeaseLost as error:
                lost[lease.key] = error
            except Error as error:
                errors[lease._held] = error
                if isinstance(error, Unavailable) and self._stopping:
                    break  # Each further item would hold up the stop for a whole timeout.
            await self.client._run(lease._held.stop())
        if lost:
            log.warning("the worker gives up %s: %s", name_some(lost), lost[min(lost)].message)
        return errors

    async def _send(self, claim: SlotClaim, endings: Sequence[Ending]) -> dict[Hold, Error]:
        """Keep trying while a lease lives, because giving up would throw finished work away.

        Return the errors of an outage that has outlasted that. An item meets any other again when it is sent alone.
        """
        run, failures = self.client._run, 0
        while endings:
            rows = await run.run(run.errand(claim.end_all(partial(finish_side_by_side, endings))))
            errors = {}
            for ending, row in zip(endings, rows, strict=True):
                if isinstance(row, Error):
                    errors[ending.hold] = row
                elif isinstance(row, BaseException):
                    raise row
            if self._stopping or all(hold.final_loss() for hold in errors):
                return errors
            endings = [ending for ending in endings if ending.hold in errors]
            await self._pause(errors[endings[0].hold], failures)
            failures += 1
        return {}

    def _report(self, failed: Sequence[tuple[AsyncLease, BaseException]], shared: bool) -> None:
        if shared and failed:
            keys = name_some(lease.key for lease, _ in failed)
            lease, error = failed[0]
            self._failures.add(f"the batch of {keys} failed{outlook(lease._held)}", lease.key, error)
            return
        for lease, error in failed:
            self._log_failure(lease, error)

    async def _finish_alone(self, claim: SlotClaim, lease: AsyncLease, outcome: Any, shared: bool) -> None:
        if lease._held.is_stopped:
            lease.check()
        lease._held.fails_with_batch = False  # It gets a line of its own in the log.
        if not isinstance(outcome, BaseException):
            await self._deliver(claim, lease, outcome)
        elif isinstance(outcome, StopWork):
            if not lease._held.ended:
                await lease.release(refund=True)
        elif (delay := postponement(outcome)) is not None:
            await self._postpone(lease, delay, outcome)
        else:
            await self._fail(lease, outcome, shared=shared)
