"""The worker loop for a function that takes several items at once."""

import math
from collections.abc import Awaitable, Callable, Iterable, Iterator, Mapping, Sequence, Set
from concurrent.futures import Future, InvalidStateError
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Any

from ._batching import BatchClaim, Ending, check_size, finish_request, in_parts
from ._causes import (
    RetryAfter,
    StopWork,
    ends_worker,
    holds_up_files,
    is_interruption,
    is_stray_cancellation,
    postponement,
)
from ._claiming import ChainedClaim, Claim
from ._engine import log, now
from ._errors import Error, LeaseLost, Unavailable, UnknownOutcome
from ._holding import Hold, warn_of_inputs
from ._job_context import writes_under
from ._jobagent import as_agent
from ._jobfiles import excusing_full_disk, keep_unanswered, share_patience
from ._lease import AsyncLease
from ._records import Object
from ._retrying import outlook
from ._step_ending import finishing_steps, outcomes_after_steps
from ._worker import BaseWorker, is_transient, logging_cause, name_some


class BatchJob:
    """The leases of one call of the function. The job must stop only when no item is left for it."""

    def __init__(self, leases: Sequence[AsyncLease]) -> None:
        self._holds = [lease._held for lease in leases]
        self.session = self._holds[0].session
        self.name = name_some(lease.key for lease in leases)
        self.limit_at = max(hold.limit_at for hold in self._holds)
        self.halted: Future[None] = Future()
        self.halted.set_running_or_notify_cancel()  # No waiter can cancel it.
        for hold in self._holds:
            hold.halted.add_done_callback(self._halt_if_last)

    def _halt_if_last(self, _: object) -> None:
        if all(hold.halted.done() or hold.ended for hold in self._holds):
            with suppress(InvalidStateError):  # Another thread was first.
                self.halted.set_result(None)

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
class BatchWorker(BaseWorker[BatchClaim]):
    function: Callable[[Sequence[AsyncLease]], Awaitable[list[Any]]]
    size: int

    def __post_init__(self) -> None:
        super().__post_init__()
        check_size("size", self.size)

    def _new_claim(self, body: Object) -> BatchClaim:
        # A retried item runs alone, because it may be the one that makes the function fail.
        return BatchClaim(self.client._session, self.size, retries_alone=True, **body)

    async def _acquire(self, claim: Claim) -> None:
        """Claim a batch, but first let a slot that already waits for items fill its own.

        If the queue limits how many items may run, the two slots would otherwise each get only a part of a batch.
        """
        async with self._idle_wait:  # The slot that waits for items holds this lock.
            pass
        await super()._acquire(claim)

    async def _work_through(self, claim: BatchClaim) -> None:
        while (holds := [hold for hold in claim.holds if not hold.loss()]) and not self._stopping:
            with self._working_on(claim, holds):
                leases = [AsyncLease(hold.grant, hold, self.client._run) for hold in holds]
                if ready := await self._fetch_inputs(claim, leases):
                    async with self._storing_failed(holds):
                        await self._attempt(claim, ready)
            claim.holds = [hold for hold in claim.holds if hold not in holds or hold.given_up]
            # The next batch is claimed in a request of its own, and not together with the results. A result may have to
            # wait for room on the board, and the new items would use up their time limit meanwhile.
            if not claim.holds and self._claims_with_completion(claim) and not self._idle_wait.locked():
                await self.client._run(claim.again())

    async def _fetch_inputs(self, claim: BatchClaim, leases: Sequence[AsyncLease]) -> Sequence[AsyncLease]:
        """Download the items' files, and return the leases for which the job must run.

        The other attempts end here: their files did not arrive, or this machine has kept an earlier attempt's output.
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
        outage = None  # Once the store is unavailable, the remaining downloads fail with that error without waiting.
        for lease in (lease for lease in leases if lease._may_have_files):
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

    async def _attempt(self, claim: BatchClaim, leases: Sequence[AsyncLease]) -> None:
        fatal: BaseException | None = None  # An error that stops the whole worker.
        shared = False  # The call has failed as a whole, so no single item is to blame.
        holds = [lease._held for lease in leases]
        holds[0].attempt_log.share_with([hold.attempt_log for hold in holds[1:]])
        try:
            warn_of_inputs(holds)
            with writes_under(holds), logging_cause(holds[0]), excusing_full_disk(holds), as_agent(claim, holds):
                async with finishing_steps(lambda: holds, self.client._run):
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

    async def _finish(self, claim: BatchClaim, leases: Sequence[AsyncLease], outcomes: list[Any], shared: bool) -> None:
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
                continue  # Only a result is still sent, because the board may take it after an outage.
            is_oversized = hold.oversized is not None and outcome is hold.oversized
            with suppress(TypeError, ValueError, RecursionError):  # The result is not JSON.
                park = self._is_last(lease) or hold.is_hopeless(outcome, shared) or is_oversized
                endings.append(Ending.of(hold, outcome, retry_after=self.options.retry_after, park=park))
        errors: dict[Hold, Error] = {}  # The first is raised at the end, so that it costs no other item its result.
        for part in in_parts(endings):
            try:
                await self._send(claim, part)
            except Error as error:
                errors |= {ending.hold: error for ending in part}
                if isinstance(error, Unavailable) and self._stopping:
                    errors |= {ending.hold: error for ending in endings if not ending.hold.ended}
                    break  # Each further part would hold up the stop for a whole timeout.
        # These leases have ended as the joint requests asked.
        together = {ending.hold for ending in endings if ending.hold.ended == ending.how}
        ended = [(lease, outcome) for lease, outcome in items if lease._held in together]
        self._report([(lease, outcome) for lease, outcome in ended if lease._held.ended == "failed"], shared)
        rest = [(lease, outcome) for lease, outcome in items if not (lease._held in together or lease._held in errors)]
        errors |= await self._finish_one_by_one(rest, shared)
        if errors:
            raise next(iter(errors.values()))

    async def _finish_one_by_one(self, items: Sequence[tuple[AsyncLease, Any]], shared: bool) -> dict[Hold, Error]:
        """Results go first, because they cost the most to make again."""
        errors: dict[Hold, Error] = {}
        lost: dict[str, LeaseLost] = {}
        for lease, outcome in sorted(items, key=lambda item: isinstance(item[1], BaseException)):
            try:
                await self._finish_alone(lease, outcome, shared)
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

    async def _send(self, claim: BatchClaim, endings: Sequence[Ending]) -> None:
        """Keep trying while a lease lives, because giving up would throw finished work away."""
        request, failures = finish_request(endings), 0
        while True:
            try:
                return await self.client._run(claim.finish(endings, request))
            except Error as error:
                if not is_transient(error):
                    return  # Each item meets the refusal again when it is sent alone.
                if all(ending.hold.final_loss() for ending in endings) or self._stopping:
                    raise
                if isinstance(error, UnknownOutcome):
                    request = replace(request, key=error.idempotency_key)
                await self._pause(error, failures)
                failures += 1

    def _report(self, failed: Sequence[tuple[AsyncLease, BaseException]], shared: bool) -> None:
        if shared and failed:
            keys = name_some(lease.key for lease, _ in failed)
            lease, error = failed[0]
            self._failures.add(f"the batch of {keys} failed{outlook(lease._held, self.pattern)}", lease.key, error)
            return
        for lease, error in failed:
            self._log_failure(lease, error)

    async def _finish_alone(self, lease: AsyncLease, outcome: Any, shared: bool) -> None:
        if lease._held.is_stopped:
            lease.check()
        if not isinstance(outcome, BaseException):
            alone = ChainedClaim(lease._held.session, max_attempts=None)
            alone.holds = [lease._held]
            await self._deliver(alone, lease, outcome)
        elif isinstance(outcome, StopWork):
            if not lease._held.ended:
                await lease.release(refund=True)
        elif (delay := postponement(outcome)) is not None:
            await self._postpone(lease, delay, outcome)
        else:
            await self._fail(lease, outcome, shared=shared)
