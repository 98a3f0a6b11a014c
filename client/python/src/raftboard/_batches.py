"""Several items of a queue at once."""

import inspect
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Sequence
from typing import Any

from ._batching import BatchClaim, Ending, check_size, finish_each
from ._batchworker import BatchJob, BatchWorker, one_for_each, returned_for
from ._block import claim_block
from ._causes import StopWork
from ._claiming import attempt_limit
from ._disk import Hidden
from ._errors import Error, LeaseLost, refusal
from ._job_context import writes_under
from ._job_stopping import run_until_halted
from ._jobfiles import share_patience, store_outputs
from ._lease import AsyncLease, ItemGrant
from ._queue import QueueCalls
from ._queue_names import queue_pattern
from ._records import Object, Result, millis
from ._refusals import check_granted, refused
from ._step_ending import outcomes_after_steps
from ._summary import WorkSummary
from ._work_options import Flag, WorkOptions
from ._worker import name_some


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
            time_limit_ms=millis(time_limit) or None,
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

    async def work_batch(
        self,
        pattern: str,
        function: Callable[[Sequence[AsyncLease]], Awaitable[Iterable[Any] | None]],
        *,
        size: int,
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
            with leases[0]._held.attempt_log.capturing(capture_output):
                return returned_for(leases, await run_until_halted(results, BatchJob(leases)))

        worker = BatchWorker(self, pattern, options, call, size)
        return await worker.run()
