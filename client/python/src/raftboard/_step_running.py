"""Runs or replays one step. This happens in the caller's thread, where the user's function must run.

A *hold* is the client's state for one lease. Its `gate` keeps steps from running while the job begins a wait.
"""

import asyncio
import inspect
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from typing import Any, TypeVarTuple

from ._causes import StopWork
from ._engine import PARTING_TIME, BlockingRunner, Runner, linger, now
from ._errors import Error, LeaseLost
from ._holding import Hold
from ._job_context import place_of_caller
from ._lock_waiting import is_inside_lock
from ._records import Object, decode, encode
from ._step_kept import KeptStep, lacks_room
from ._step_ledger import StepCall, enclosing_calls
from ._step_tasks import in_own_task
from ._step_values import loss_by_refusal, loss_in, place_without_json
from ._steps import GRAPH_PREFIX, read, store
from ._values import from_json

Args = TypeVarTuple("Args")

_NAME_ADVICE = "give each step its own name"


async def run_step(
    hold: Hold, run: Runner, name: str, function: Callable[..., Any], args: tuple[Any, ...], returns: Any
) -> Any:
    if not (isinstance(name, str) and callable(function)):
        raise TypeError(f"a step takes a text as its name, and a function: write step({str(name)!r}, lambda: ...)")
    if name.startswith(GRAPH_PREFIX):
        raise ValueError(f"names that begin with {GRAPH_PREFIX} belong to RaftboardSaver: give the step another one")
    call = hold.steps.enter(name)
    returned = False

    def leave(_: object = None) -> None:
        hold.steps.leave(call, returned=returned)
        hold.gate.leave(call, failed=not returned)

    try:
        await hold.gate.enter(call, run, is_inside_step=bool(place_of_caller().steps))
        step = _Step(hold, run, call, partial(function, *args), returns)
        value = await (in_own_task(step.value, hold.steps, call) if _may_outlive_caller(run) else step.value())
        returned = True
        return value
    finally:
        if call.orphan:  # The caller was cancelled, and the step goes on in this task.
            call.orphan.add_done_callback(leave)
        else:
            leave()


def _may_outlive_caller(run: Runner) -> bool:
    """Whether the step runs in a task of its own, so that it can finish after a sibling has failed.

    A step inside a lock stays in its caller's task, because the lock ends with the task that has taken it.
    """
    is_async = not isinstance(run, BlockingRunner)
    return is_async and not is_inside_lock()


@dataclass
class _Step:
    hold: Hold
    run: Runner
    call: StepCall
    function: Callable[[], Any]
    returns: Any

    @property
    def name(self) -> str:
        return self.call.name.text

    async def value(self) -> Any:
        """Return the step's stored result if there is one, and otherwise run its function."""
        rows = await self._look_up()
        if self.call.name.shared:
            self._warn(f"runs several times side by side, so it is not stored; {_NAME_ADVICE}")
            await self.run(self._forget())
            return await self._compute()
        is_repeat = self.call.name.returned or any(map(self._is_from_another_client, rows))
        if is_repeat:
            raise self._unfit(ValueError(f"the step {self.name!r} has already run in this attempt: {_NAME_ADVICE}"))
        if not rows:
            may_have_kept = self.hold.grant.get("previous") or self.hold.adopted
            return await (self._use_kept_or_compute() if may_have_kept else self._compute())
        self.hold.steps.resumed = True
        self.hold.attempt_log.write(f"the step {self.name} has run before, so its stored result is used\n")
        return self._replay(rows[0])

    async def _look_up(self) -> list[Object]:
        """Return the step's stored result as a list of one row, or an empty list."""
        hold = self.hold
        await self.run.let_others_run()  # Steps that begin together must see each other before any function runs.
        # A name that is known to be new needs no read. But if the lease may have ended, the read shows whether it has.
        may_have_ended = hold.ending or hold.over.is_set() or hold.loss()
        if not may_have_ended and hold.steps.is_known_new(self.call.name):
            return []
        return await self.run(read(hold, [self.name]))

    def _is_from_another_client(self, row: Object) -> bool:
        """Whether another program has stored the step in this very attempt. Several programs can adopt one lease."""
        return row["generation"] == self.hold.grant["generation"] and not self.call.name.stored_here

    def _replay(self, row: Object) -> Any:
        try:
            return from_json(self.returns, row["value"])
        except Exception as error:  # A class may refuse a value with any exception.
            advice = "give the step a new name, or call board.retry with forget_steps=True"
            raise self._unfit(TypeError(f"the stored step {self.name!r} does not fit, so {advice}: {error}")) from error

    async def _use_kept_or_compute(self) -> Any:
        """Store the value that this machine has kept of an earlier attempt. If that is of no use, run the function."""
        kept = KeptStep(self.hold, self.name)
        if (data := kept.value.read()) is None:
            return await self._compute()
        if await self.run(kept.is_up_to_date(data)) and await self._is_taken_now(data, kept.note):
            self.hold.steps.resumed = True
            self._warn("did not run again, because this machine had kept its output")
            kept.value.remove()
            return self._replay({"value": decode(data)})
        value = await self._compute()
        kept.value.remove()
        return value

    async def _is_taken_now(self, data: bytes, note: str) -> bool:
        try:
            await self._hand_in(data, forget=[note])
        except Error as error:
            if error.code in ("too_large", "forbidden"):  # The function may have been corrected meanwhile.
                return False
            raise
        return True

    async def _compute(self) -> Any:
        files = self.hold.workspace.files_of_result()
        given = await self._call_function()
        try:
            data = encode(given)
        except (TypeError, ValueError, RecursionError) as error:
            message = f"the step {self.name!r} must return a JSON value: {place_without_json(given)}: {error}"
            raise self._unfit(TypeError(message)) from error
        with self.hold.handing_in():
            value = self._read_back(given, data)
        # A later attempt would skip a stored step, and would then lack the files that the step has written.
        if self.hold.workspace.files_of_result() != files:
            self._warn("is not stored, because the job's files changed while it ran")
            return value
        try:
            await self._hand_in(data)
        except Exception as error:
            if lacks_room(error):
                await self.run(KeptStep(self.hold, self.name).keep(data))
            raise
        return value

    async def _call_function(self) -> Any:
        self.call.started = True  # This comes first, so that a thread which closes the ledger now waits for the call.
        if self.hold.steps.fatal:
            raise self.hold.steps.fatal
        if self.hold.steps.closed:
            message = f"the attempt at {self.hold.name} is ending, so the step {self.name!r} does not start"
            raise LeaseLost.make("no_lease", message, "stop the work")
        outer = enclosing_calls.get()
        enclosing_calls.set((*outer, self.call))
        try:
            if not inspect.isawaitable(value := self.function()):
                return value
            if isinstance(self.run, BlockingRunner):
                raise StopWork("Lease.step needs a plain function: use connect_async() for an async one")
            return await value
        finally:
            enclosing_calls.set(outer)

    def _read_back(self, given: Any, data: bytes) -> Any:
        """Return the value as a later attempt would get it from JSON.

        If it does not fit `returns`, this raises before the value is stored. Otherwise every attempt would get it.
        """
        try:
            value = from_json(self.returns, decode(data))
        except Exception as error:
            self._report_loss(loss_by_refusal(given, data, error))
            raise
        with suppress(RecursionError):  # The board refuses a value that is nested so deeply.
            self._report_loss(loss_in(given, value, data))
        return value

    def _report_loss(self, loss: str) -> None:
        if loss:
            raise self._unfit(TypeError(f"the step {self.name!r} does not survive as JSON: {loss}"))

    async def _hand_in(self, data: bytes, forget: Sequence[str] = ()) -> None:
        """Store the result, even if the caller is cancelled meanwhile."""
        storing = self.hold.session.engine.clean_up(self._store(data, forget))
        try:
            lease_holds = await self.run.wait_for(storing)
            if lease_holds:
                self.hold.steps.confirmed_at = now()
        # The job is being stopped. It has paid for this result, so the request gets a little more time.
        except (asyncio.CancelledError, KeyboardInterrupt, SystemExit):
            with suppress(Exception):  # The caller must get its own exception.
                await self.run(linger(storing, PARTING_TIME))
            raise
        finally:
            storing.cancel()

    async def _store(self, data: bytes, forget: Sequence[str]) -> bool:
        """Store the result. Return whether the answer shows that the lease holds now, which a replayed one does not."""
        async with self.call.name.writing:
            if self.call.name.shared:
                return False
            self.call.name.stored_here = True
            answer = await store(self.hold, {self.name: data}, forget)
            return not answer.get("replayed")

    async def _forget(self) -> None:
        async with self.call.name.writing:
            if not self.call.name.forgotten:
                await store(self.hold, {}, [self.name])
                self.call.name.forgotten = True

    def _unfit(self, error: Exception) -> Exception:
        """Return the error, marked to park the item even if the job catches it, since every attempt would meet it."""
        self.hold.unfit_values.append(error)
        self.hold.steps.fatal = self.hold.steps.fatal or error
        return error

    def _warn(self, notice: str) -> None:
        if self.hold.steps.is_first_time((self.name, notice)):
            self.hold.warn(f"the step {self.name} {notice}")
