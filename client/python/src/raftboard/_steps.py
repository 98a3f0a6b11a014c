"""Runs, stores and replays the steps of a job.

A step runs in the caller's thread, where the user's function must run. `read` and `store` run on the engine, which is
the client's background thread, so pass them to a Runner.

A *hold* is the client's state for one lease. Its `gate` keeps steps from running while the job begins a wait.
"""

import asyncio
import hashlib
import inspect
import operator
import socket
import sys
import traceback
from collections import Counter
from collections.abc import Awaitable, Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from contextvars import copy_context
from dataclasses import dataclass
from functools import partial, reduce
from types import GenericAlias, NoneType, UnionType
from typing import Any, TypeVarTuple, get_args, get_origin

from ._causes import StopWork
from ._engine import PARTING_TIME, BlockingRunner, Runner, in_thread, log, now
from ._errors import Error, LeaseLost, Unavailable
from ._holding import Hold, send_patiently, send_with_counts
from ._job_context import is_in_job, is_inside_step, steps_around_caller
from ._kept import KeptValue
from ._locks import is_inside_lock
from ._records import Object, decode, encode
from ._request import Request, get, post
from ._spans import step_span
from ._step_ledger import StepCall, StepLedger, enclosing_calls
from ._values import class_of, copy_json, differences, fields_of, from_json

# Running a step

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
        if call.name.shared:  # This comes last, because forgetting the stored step resets its gaps too.
            hold.reset_pieces(name)
        hold.steps.leave(call, returned=returned)
        hold.gate.leave(call, failed=not returned)

    try:
        await hold.gate.enter(call, run, is_inside_step=is_inside_step())
        step = _Step(hold, run, call, partial(function, *args), returns)
        # Steps that begin together must see each other before any function runs. A new task starts late enough.
        if _may_outlive_caller(run):
            value = await in_own_task(step.value, hold.steps, call)
        else:
            await run.let_others_run()
            value = await step.value()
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


@dataclass(slots=True)
class _Step:
    hold: Hold
    run: Runner
    call: StepCall
    function: Callable[[], Any]
    returns: Any
    is_handed_in: bool = False  # The result of its function has been sent to the board.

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
        # A name that is known needs no read. But if the lease may have ended, the read shows whether it has.
        may_have_ended = hold.ending or hold.over.is_set() or hold.loss()
        rows = None if may_have_ended else hold.steps.known_rows(self.call.name)
        return await self.run(read(hold, [self.name])) if rows is None else rows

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
        self.hold.reset_pieces(self.name)  # An earlier call may have been cancelled while it stored its result.
        with step_span(self.name, self.hold.grant, self.hold.trace):
            try:
                return await self._run_and_store()
            except BaseException as error:
                self.call.has_failed = self.hold.steps.has_failed_call = True
                is_refused = isinstance(error, Error) and not isinstance(error, Unavailable | LeaseLost)
                if is_refused or not self.is_handed_in:  # Otherwise the step may be stored, and its pieces must stay.
                    self.call.is_cut_off = True
                    self.hold.reset_pieces(self.name)
                raise

    async def _run_and_store(self) -> Any:
        files = self.hold.workspace.files_of_result()
        given = await self._call_function()
        if loss := self.hold.seen_loss():
            raise loss
        self.hold.steps.note_result(self.call)
        try:
            data = encode(given)
        except (TypeError, ValueError, RecursionError) as error:
            message = f"the step {self.name!r} must return a JSON value: {place_without_json(given)}: {error}"
            raise self._unfit(TypeError(message)) from error
        try:
            value = self._read_back(given, data)
        except Exception as error:
            self.hold.note_rejection(error)
            raise
        # A later attempt would skip a stored step, and would then lack the files that the step has written.
        if self.hold.workspace.files_of_result() != files:
            self._warn("is not stored, because the job's files changed while it ran")
            return value
        if self.call.is_cut_off and self.hold.has_emitted:  # The same goes for its pieces.
            return value
        self.is_handed_in = True
        try:
            await self._hand_in(data)
        except Exception as error:
            if lacks_room(error):
                await self.run(KeptStep(self.hold, self.name).keep(data))
            raise
        return value

    async def _call_function(self) -> Any:
        self.call.inside, self.call.is_jobs_own = steps_around_caller(self.hold), is_in_job(self.hold)
        self.call.started = True  # This comes early, so that a thread which closes the ledger now waits for the call.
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
        copy, is_plain = copy_json(given)
        try:
            value = from_json(self.returns, copy if is_plain else decode(data))
        except Exception as error:
            self._report_loss(loss_by_refusal(given, data, error))
            raise
        if not is_plain:  # Plain JSON is stored whole.
            with suppress(RecursionError):  # The board refuses a value that is nested so deeply.
                self._report_loss(loss_in(given, value, data))
        return value

    def _report_loss(self, loss: str) -> None:
        if loss:
            raise self._unfit(TypeError(f"the step {self.name!r} does not survive as JSON: {loss}"))

    async def _hand_in(self, data: bytes, forget: Sequence[str] = ()) -> None:
        """Store the result, even if the caller is cancelled meanwhile."""
        storing = self.run.errand(self._store(data, forget), is_lasting=True)
        try:
            lease_holds = await self.run.run(storing)
            if lease_holds:
                self.hold.steps.confirmed_at = now()
        # The job is being stopped. It has paid for this result, so the request gets a little more time.
        except (asyncio.CancelledError, KeyboardInterrupt, SystemExit):
            with suppress(Exception):  # The caller must get its own exception.
                await self.run(storing.linger(PARTING_TIME))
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


# Async steps in a TaskGroup


class _Waiter(asyncio.Future[None]):
    """What the caller of a step awaits. It decides whether a cancellation reaches the step's task.

    Asyncio does not say why it cancels a task. But it calls this `cancel` while the canceller is on the stack, so a
    TaskGroup can be recognized there.
    """

    def __init__(self, task: asyncio.Task[Any], ledger: StepLedger, call: StepCall) -> None:
        super().__init__()
        self._task, self._ledger, self._call = task, ledger, call
        self._earlier_failures = ledger.failures
        task.add_done_callback(self.wake)

    def wake(self, _: object = None) -> None:
        if not self.done():
            self.set_result(None)

    def cancel(self, msg: Any = None) -> bool:
        if self.done():
            return False
        if self._call.started and self._has_sibling_failed():
            return super().cancel(msg)
        return self._task.cancel(msg)

    def _has_sibling_failed(self) -> bool:
        # If a CancelledError is being handled, the cancellation is only passed on, for example by an inner TaskGroup.
        # The stack then does not show who began it, so check whether another step has failed meanwhile.
        if isinstance(sys.exception(), asyncio.CancelledError):
            return self._ledger.failures > self._earlier_failures
        modules = (frame.f_globals.get("__name__") for frame, _ in traceback.walk_stack(inspect.currentframe()))
        return asyncio.TaskGroup.__module__ in modules


async def in_own_task(work: Callable[[], Awaitable[Any]], ledger: StepLedger, call: StepCall) -> Any:
    """Await the work so that it outlives a TaskGroup that fails. Any other cancellation, such as a timeout, reaches it.

    If it goes on without its caller, its task becomes the call's `orphan`.
    """

    async def outcome() -> tuple[Any, BaseException | None]:
        value = failure = None
        try:
            value = await work()
        # Errors are returned as values, because SystemExit or KeyboardInterrupt in a task would end the event loop.
        except (Exception, SystemExit, KeyboardInterrupt) as error:
            ledger.failures += 1
            failure = error
        # The callback would take one more turn of the loop, so it serves only a task that is cancelled.
        task.remove_done_callback(waiter.wake)
        waiter.wake()
        return value, failure

    context = copy_context()
    task = asyncio.create_task(outcome(), context=context)
    waiter = _Waiter(task, ledger, call)
    try:
        await waiter
    finally:
        if not task.done():
            call.orphan = task
    for variable, setting in context.items():  # The caller sees what the work has set, as after a plain `await`.
        variable.set(setting)
    value, error = task.result()
    if error is not None:
        raise error
    return value


# Reading and storing steps

GRAPH_PREFIX = "__langgraph__/"


async def read(hold: Hold, names: Sequence[str] | None = None, **query: Any) -> list[Object]:
    """Return the rows of these names, or of a `prefix`, sorted by name. `after`, `limit` and `values` narrow them."""
    if loss := hold.loss():  # Nothing renews the lease any more, so no step may begin.
        raise loss
    path = f"claims/{hold.grant['lease']}/steps"
    limit = query.get("limit")
    rows = []
    while True:
        page = await send_patiently(hold, hold.loss, get(path, name=names, **query))
        rows += page["steps"]
        if not page.get("next") or (limit and len(rows) >= limit):
            return rows[:limit]
        query["after"] = page["next"]


async def store(hold: Hold, steps: Mapping[str, bytes], forget: Sequence[str] = ()) -> Object:
    """Store encoded values and forget others in one commit, which takes up to 256 names and 1 MiB."""
    rows = b",".join([b'{"name":%b,"value":%b}' % (encode(name), value) for name, value in steps.items()])
    body = b'{"steps":[%b],"forget":[%b]}' % (rows, b",".join(map(encode, forget)))
    try:
        answer = await send_with_counts(hold, Request("POST", f"claims/{hold.grant['lease']}/steps", body))
        if answer["outcome"] != "ok":  # A hook can answer with a conflict.
            raise Error(answer)
    except Exception as error:
        if isinstance(error, Error) and error.code in ("too_large", "bad_request", "bad_encoding"):
            hold.unfit_values.append(error)
        hold.note_rejection(error)
        raise
    return answer


# Values for which the board has no room


def _hash(data: bytes) -> str:
    return hashlib.sha256(data).hexdigest()[:24]


def lacks_room(error: BaseException) -> bool:
    """Whether a step was refused for its size. A worker that does not wait for room raises from that refusal."""
    refusals = [cause for cause in (error, error.__cause__) if isinstance(cause, Error)]
    return any(refusal.code in ("too_large", "limit_board_bytes") for refusal in refusals)


class KeptStep:
    """Keeps a step's value on this machine if the board has no room for it, so that no later attempt runs the step.

    The board gets a note with the value's hash, as a small step of its own. Whatever would have deleted the real step
    deletes the note, such as a new input or `forget_steps`. So the value is up to date for as long as the note exists.
    """

    def __init__(self, hold: Hold, name: str) -> None:
        self._hold, self._name = hold, name
        self.note = f"__kept__/{_hash(encode(name))}"
        self.value = KeptValue([hold.session.config.board, hold.session.incarnation, hold.name, name])

    async def keep(self, data: bytes) -> None:
        hold = self._hold
        try:
            await in_thread(lambda: self.value.write(data))
        except OSError as error:
            log.warning("the value of the step %s of %s could not be kept: %s", self._name, hold.name, error)
            return
        where = f"the output is kept on {socket.gethostname()} in {self.value.place}"
        log.warning("the step %s of %s was not stored, and %s", self._name, hold.name, where)
        hold.attempt_log.progress(where, {})
        with suppress(Error):  # Without the note, only a person can use the value.
            steps = [{"name": self.note, "value": _hash(data)}]
            await hold.session.send(post(f"claims/{hold.grant['lease']}/steps", steps=steps))
            hold.attempt_log.keeps_output = True

    async def is_up_to_date(self, data: bytes) -> bool:
        return [row["value"] for row in await read(self._hold, [self.note])] == [_hash(data)]


# Values that JSON would change

DEEPEST_PLACE = 8  # The search for a bad part stops at this depth, because a value may contain itself.
LONGEST_FIXED_TUPLE = 4  # A longer one is suggested as tuple[X, ...].
_PLAIN_ADVICE = "return only the plain data that you need, or name the exact class in `returns` and in each field"


def place_without_json(value: Any, path: str = "result", depth: int = DEEPEST_PLACE) -> str:
    """Find the innermost part that keeps a value from being encoded."""
    parts: Iterable[tuple[str, Any]] = ()
    if isinstance(value, dict):
        parts = ((f"{path}[{key!r:.40}]", member) for key, member in value.items())
    elif isinstance(value, list | tuple):
        parts = ((f"{path}[{index}]", member) for index, member in enumerate(value))
    for place, member in parts if depth else ():
        try:
            encode(member)
        except (TypeError, ValueError, RecursionError):
            return place_without_json(member, place, depth - 1)
    return path


def loss_in(given: Any, back: Any, data: bytes) -> str:
    """Describe the first difference between a result and what came back from its JSON, or return ""."""
    found = next(differences(given, back, "result"), None)
    return f"{found}: {found.advice or _advice(given, data)}" if found else ""


def loss_by_refusal(given: Any, data: bytes, refusal: Exception) -> str:
    """Describe why the type in the step's `returns` has refused the JSON of a result.

    Return "" if the result was plain data. It has then lost nothing as JSON, and the next attempt's result may fit.
    """
    if not any(differences(given, decode(data), "result")):
        return ""
    problem = str(refusal)
    if hasattr(refusal, "error_count") and hasattr(refusal, "errors"):  # Pydantic's own text takes many lines.
        first = refusal.errors()[0]
        problem = f"{'.'.join(map(str, (getattr(refusal, 'title', 'result'), *first['loc'])))}: {first['msg']}"
    return f"it cannot be read back ({problem:.200}): {_advice(given, data)}"


def _advice(given: Any, data: bytes) -> str:
    """Say how to keep the result whole. A type for `returns` is suggested only if it restores this very result."""
    with suppress(Exception):  # A class may refuse a value with any exception.
        hint = _hint_for(given)
        found = next(differences(given, from_json(hint, decode(data)), "result"), None)
        if not found:
            return f"pass returns={_spelled(hint)}{_home_of(given)}"
        if found.advice:
            return f"{found}: {found.advice}"
    return _PLAIN_ADVICE


def _hint_for(value: Any) -> Any:
    """Build the type annotation that describes a value."""
    kind: Any = type(value)
    if fields_of(value) is not None:
        return _with_parameter(value)
    if kind is Counter and value:
        return GenericAlias(Counter, _hint_for_all(value))
    if isinstance(value, Mapping) and value:
        return GenericAlias(kind, (_hint_for_all(value), _hint_for_all(value.values())))
    if kind is tuple and value:
        is_short = len(value) <= LONGEST_FIXED_TUPLE
        return GenericAlias(tuple, tuple(map(_hint_for, value)) if is_short else (_hint_for_all(value), ...))
    if kind is list and value:
        return GenericAlias(list, _hint_for_all(value))
    return kind


def _with_parameter(model: Any) -> Any:
    """Return a model's class. If that is generic, fill in its parameter, as in ParsedChatCompletion[YourClass].

    A library may leave the parameter open. It is guessed as the first class in the model from another package.
    """
    generic: Any = class_of(model)
    if len(getattr(generic, "__pydantic_generic_metadata__", {}).get("parameters", ())) != 1:
        return type(model)
    parameter = next(_foreign_classes(model, _package_of(model)), None)
    return generic[parameter] if parameter else type(model)


def _foreign_classes(value: Any, package: str) -> Iterator[type]:
    held = fields_of(value)
    if held is not None and _package_of(value) != package:
        yield type(value)
    for member in value if isinstance(value, list) else (held or {}).values():
        yield from _foreign_classes(member, package)


def _package_of(value: Any) -> str:
    return class_of(value).__module__.partition(".")[0]


def _hint_for_all(values: Iterable[Any]) -> Any:
    return reduce(operator.or_, dict.fromkeys(map(_hint_for, values)))


def _spelled(hint: Any) -> str:
    if isinstance(hint, UnionType):
        return " | ".join(map(_spelled, get_args(hint)))
    if origin := get_origin(hint):
        return f"{origin.__name__}[{', '.join(map(_spelled, get_args(hint)))}]"
    return {NoneType: "None", ...: "..."}.get(hint) or str(hint.__name__)


def _home_of(value: Any) -> str:
    module = class_of(value).__module__
    return "" if module in ("builtins", "__main__") else f" (from {module})"
