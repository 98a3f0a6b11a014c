"""Runs the waits and sleeps of jobs, shows what jobs wait for, and answers those that wait for a person.

If a wait is over, the call returns. Otherwise the board suspends the job: the attempt ends, and a later one goes on.
A *hold* is this client's state for one lease. Its *gate* holds back new steps and posts while a wait is being sent.
An error that is added to `hold.unfit_values` parks the item, because every attempt would meet it.
"""

import asyncio
import math
from collections.abc import AsyncIterator, Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from datetime import timedelta
from functools import wraps
from typing import Any, ParamSpec, cast

from ._backlog import Posted
from ._client import Client
from ._config import setting
from ._engine import PARTING_TIME, Coro, Runner, T, in_thread, log, now
from ._errors import Error, LeaseLost, checked
from ._holding import Hold, send_patiently, send_with_counts
from ._job_context import may_serve_step, place_of_caller, steps_it_may_serve
from ._patterns import queue_pattern
from ._records import Object, Result, encode, millis
from ._request import Request, get, post
from ._scope import check_wait
from ._wait_records import Awaited, Keys, Wait, WaitFailed, WaitResults, keys_in

P = ParamSpec("P")


class JobWaitCalls(Client):
    async def waits(self, key: str) -> AsyncIterator[Wait]:
        """Iterate over the waits and sleeps of an item, sorted by name. A done item has none."""
        async for row in self._rows(get(f"waits/{key}"), "waits"):
            yield Wait.parse(row)

    async def awaited(self, key: str, name: str, *, values: bool = True) -> AsyncIterator[Awaited]:
        """Iterate over the items of one wait of an item, sorted by key."""
        async for row in self._rows(get(f"waits/{key}", name=name, values=values), "items"):
            yield Awaited.parse(row)

    async def children(self, key: str, *, values: bool = True) -> AsyncIterator[Awaited]:
        """Iterate over what the job of an unfinished item has posted with `child=True`."""
        async for row in self._rows(get(f"waits/{key}", children=True, values=values), "items"):
            yield Awaited.parse(row)

    async def asked(self, *, all: bool = False) -> AsyncIterator[Awaited]:
        """Iterate over the questions that a job waits for. Each is an item whose `assignee` must answer its `input`.

        `all` adds the other open questions, such as those whose job has timed out or is parked. They are `unawaited`.
        """
        async for row in self._rows(get("asked", all=all or None), "items"):
            yield Awaited.parse(row)

    async def answer(self, key: str | Awaited | Result, value: Any, *, idempotency_key: str | None = None) -> Result:
        """Complete an item that is assigned to you, with `value` as its result. Any refusal raises an Error.

        If `key` is what `asked` has returned, the answer is refused in case the question has changed since.
        If the job that asked has ended, or is parked or past its timeout, a warning says so.
        """
        if not isinstance(key, str | Awaited | Result):
            raise TypeError("answer takes the key of an item: answer a message with board.reply(number, text)")
        if isinstance(key, Awaited):
            key = key.input_ref or key.key
        body = encode({"key": key if isinstance(key, str) else key.key, "value": value})
        answer = await self._send(Request("POST", "items/answer", body, key=idempotency_key or None))
        result = checked(answer, hint="board.asked() lists the items that wait for an answer")
        if message := answer.get("message"):
            log.warning("%s", message)
        return result


# Running a wait

LOOK_EVERY = 0.01  # How often a wait checks whether the running steps and posts have finished.
HOLD_BACK_TIME = 10.0  # A wait holds back new steps and posts only for so long, in case a running step needs them.
TELL_AFTER = 60.0  # If they run longer than this, the job gets a warning.
FAILING_TIME = 0.25  # The time that the exception of a step gets to reach the top of its job.
UNWINDING_TIME = 10.0  # The time that a suspended job gets for its `finally` blocks. Then its worker stops it.
MAX_MARK_WARNINGS = 10

_LASTING_REFUSALS = ("bad_request", "bad_key", "too_large", "wrong_state", "wrong_mode", "undeclared_namespace")
_START_AFRESH = "; then start the job afresh with board.retry({key!r}, forget_steps=True)"
_HINTS = {  # These replace the node's own hints, which are written for callers of HTTP.
    "other_wait": "every run must post the same children in the same order: give a child a name=..., "
    "make what varies with lease.step, "
    "let parallel posts differ in their values, give each wait its own name, and let parallel waits name keys"
    + _START_AFRESH,
    "unread_waits": "call every wait in every run under the same name, or wait once for all children" + _START_AFRESH,
    "superseded_child": "give the child a name=..., or make what varies with lease.step and post after that step, "
    "or wait for the children's keys" + _START_AFRESH,
    "not_an_item": "post it as an item first, with board.post({key!r}, value)",
}


class _WaitCall:
    has_started = False


def noting_wait(method: Callable[P, Coro[T]]) -> Callable[P, Coro[T]]:
    """Make a lease's method record each wait as unfinished as soon as it is called.

    That cannot happen inside the coroutine, because a coroutine runs no code if the job forgets to await it.
    """

    @wraps(method)
    def call(*args: P.args, **options: P.kwargs) -> Coro[T]:
        lease = cast(Any, args[0])
        name = args[1] if len(args) > 1 else options.get("name")
        unfinished = lease._held.gate.unfinished
        token = _WaitCall()
        unfinished[token] = name

        @wraps(method)  # Python's warning of a missing await quotes the name.
        async def wait() -> T:
            token.has_started = True
            try:
                return await method(*args, **options)
            # asyncio.gather raises the first failure, and leaves the other waits running. Those are not the job's
            # mistake, so they no longer count as unfinished.
            except WaitFailed:
                for other in list(unfinished):
                    if other.has_started:
                        unfinished.pop(other, None)
                raise
            finally:
                unfinished.pop(token, None)

        return wait()

    return call


def refuse_unfinished_waits(hold: Hold) -> None:
    """Make an attempt park its item if it is about to succeed although one of its waits is not over."""
    if not (hold.ended or hold.gate.suspended_at):
        for name in hold.gate.unfinished.copy().values():
            # This stores the error in `hold.steps.fatal`, which the caller raises.
            _refusal(hold, name, "was not over when the job ended: write `await` before it, or await its task")


async def run_wait(
    hold: Hold, run: Runner, name: str, given: Keys, timeout: float | timedelta | None, partial: bool, first: bool
) -> WaitResults:
    with _parking(hold, name):
        keys = keys_in(given)
        timeout_ms = None if timeout in (None, math.inf) else _millis_of(timeout)
    with _under_way(hold, name, is_sleep=False):
        if isinstance(given, str):
            keys = [await run(queue_pattern(hold.session, given))]
        request = post(
            _route(hold),
            name=name,
            keys=keys,
            timeout_ms=timeout_ms,
            partial=bool(partial) or None,
            any=bool(first) or None,
        )
        answer = await _ask(hold, run, name, request, keys)
    hold.gate.answered.append(name)
    is_list = isinstance(given, Iterable | Posted) and not isinstance(given, str)
    results = WaitResults._of(keys, answer["items"], is_bare_key=not is_list and "*" not in keys[0])
    _warn_of_marks(hold, results)
    if problem := answer.get("problem"):
        failure = WaitFailed(problem | {"hint": "pass partial=True to go on with the results that there are"})
        failure.results = results
        hold.unfit_values.append(failure)
        hold.failed_waits.append((failure, name))
        raise failure
    return results


async def run_sleep(hold: Hold, run: Runner, name: str, seconds: float | timedelta) -> None:
    with _parking(hold, name):
        sleep_ms = _millis_of(seconds)
    with _under_way(hold, name, is_sleep=True):
        await _ask(hold, run, name, post(_route(hold), name=name, sleep_ms=sleep_ms))


def _route(hold: Hold) -> str:
    return f"claims/{hold.grant['lease']}/wait"


def _millis_of(duration: object) -> int | None:
    """Convert a duration to milliseconds. A negative one counts as 0.

    A job that computes the time until a deadline gets a negative duration when it runs again after that deadline.
    """
    seconds = duration.total_seconds() if isinstance(duration, timedelta) else duration
    if not (isinstance(seconds, int | float) and math.isfinite(seconds)):
        raise TypeError(f"{duration!r:.60} is no duration: give a number of seconds, as in sleep('pause', 3600)")
    return millis(max(seconds, 0))


@contextmanager
def _parking(hold: Hold, name: object) -> Iterator[None]:
    """Make a TypeError of the block park the item, because every attempt would make the same mistake."""
    try:
        yield
    except TypeError as error:
        error.args = (f"the wait {name!r:.80} is refused: {error}",)
        hold.unfit_values.append(error)
        raise


def _refusal(hold: Hold, name: object, problem: str) -> Exception:
    """Return an error that parks the item even if the job catches it, since that job would go on without its wait."""
    hold.steps.fatal = hold.steps.fatal or ValueError(f"the wait {name!r:.80} {problem}")
    return hold.steps.fatal


@contextmanager
def _under_way(hold: Hold, name: str, *, is_sleep: bool) -> Iterator[None]:
    hold.gate.raise_if_suspended()
    if not (isinstance(name, str) and name):
        raise _refusal(hold, name, "needs a text as its name: write wait_for('pages', keys) or sleep('pause', 60)")
    if problem := _problem_of_place(hold) or hold.gate.begin_wait(name, is_sleep=is_sleep):
        raise _refusal(hold, name, problem)
    try:
        yield
    finally:
        hold.gate.end_wait(name)


def _problem_of_place(hold: Hold) -> str:
    """Say why the caller cannot wait where it is, or return ""."""
    place = place_of_caller()
    if hold.in_batch or (hold.adopted and setting(None, "BATCH_ITEM")):
        return "is in a batch, whose other items cannot wait with it: take such items one by one, as with board.work"
    if place.steps or (hold.workspace.inherited and setting(None, "STEP")):
        return "is inside a step, which would run twice: wait between steps"
    if place.graph_task and hold.steps.has_checkpoints:
        return "is inside a node of a graph, which is a step: call interrupt() there, and wait after saver.run returns"
    # The threads of a pool may wait side by side while one of them runs a step. That gets TELL_AFTER to finish.
    if own := [call.name.text for call in steps_it_may_serve(hold) if call.is_jobs_own]:
        return _may_be_inside(own[0])
    return ""


def _may_be_inside(step: str) -> str:
    return f"may be inside the step {step!r}, for which it would wait for ever: wait in the job's own thread or task"


async def _ask(hold: Hold, run: Runner, name: str, request: Request, keys: Sequence[str] = ()) -> Object:
    await run.let_others_run()  # Steps and waits that begin together must see each other.
    answer = await run(_ask_in_turn(hold, name, request, keys, is_in_doubt=may_serve_step(hold)))
    hold.gate.raise_if_suspended()
    return answer


async def _ask_in_turn(hold: Hold, name: str, request: Request, keys: Sequence[str], *, is_in_doubt: bool) -> Object:
    """Send a wait to the board, and return the answer. This runs on the engine, the client's background thread.

    An attempt's waits go one at a time. All pages of this answer are read before the next wait can give the lease back.
    """
    async with hold.gate.one_wait_at_a_time:
        if hold.gate.suspended_at:
            return {}
        try:
            with hold.gate.shut():
                await check_wait(hold, keys)
                await _prepare(hold, name, is_in_doubt=is_in_doubt)
                answer = await _send(hold, request)
                if answer.get("suspended"):
                    await _suspend(hold, name)
                    return answer
            return answer | {"items": await _all_rows(hold, name, answer)}
        except Error as error:
            if error.code in _LASTING_REFUSALS:
                error.message = f"the wait {name!r:.80} is refused: {error.message}"
                if hint := _HINTS.get(error.json.get("field", "")):
                    error.hint = hint.format(key=hold.name)
                hold.unfit_values.append(error)
            raise


async def _prepare(hold: Hold, name: str, *, is_in_doubt: bool) -> None:
    """Bring the attempt to a point at which its end loses nothing."""
    await _let_calls_finish(hold, name, is_in_doubt=is_in_doubt)
    may_have_files = hold.workspace.outputs or hold.workspace.inherited
    if may_have_files and (path := await in_thread(hold.workspace.written_file)):
        raise _refusal(hold, name, f"would lose the job's changes to {path}: write files after the last wait")
    await hold.session.reporter.flush(PARTING_TIME, [hold.attempt_log])
    _check_attempt(hold, name)


async def _let_calls_finish(hold: Hold, name: str, *, is_in_doubt: bool) -> None:
    """With `is_in_doubt`, the waiting thread may work for a running step, which would then never finish."""
    gate = hold.gate
    began = now()
    earlier_failures = gate.failed_calls
    while gate.is_busy:
        _check_attempt(hold, name)
        if now() - began > HOLD_BACK_TIME:
            gate.admit_while_busy()
        is_slow = now() - began > TELL_AFTER
        if is_slow and is_in_doubt and (steps := hold.steps.running()):
            raise _refusal(hold, name, _may_be_inside(steps[0].name.text))
        if is_slow and hold.steps.is_first_time((_let_calls_finish, name)):
            running = ", ".join(sorted(call.name.text for call in hold.steps.running())) or "a post"
            hold.warn(f"the wait {name} keeps its slot until these have finished, so they must not need it: {running}")
        await asyncio.sleep(LOOK_EVERY)
    # A step or post has just failed. Give its exception time to end the attempt, or the failure would show only after
    # the wait.
    if gate.failed_calls > earlier_failures:
        await asyncio.sleep(FAILING_TIME)


def _check_attempt(hold: Hold, name: str) -> None:
    if error := hold.steps.fatal or hold.final_loss():
        raise error
    if hold.steps.closed or hold.ended:
        message = f"the attempt at {hold.name} is ending, so the wait {name!r} does not begin"
        raise LeaseLost.make("no_lease", message, "stop the work")


async def _send(hold: Hold, request: Request) -> Object:
    hold.ending = True  # A renewal may hear of the suspension first, and must not take it for a loss.
    try:
        answer = await send_with_counts(hold, request)
    except LeaseLost as error:
        await hold.refused(error)
        raise
    except Error as error:
        if error.json.get("field") != "wait_failed":
            raise
        return {"problem": error.json}
    finally:
        hold.ending = False
    if "suspended" not in answer:  # A hook can answer with a conflict.
        raise Error(answer)
    return answer


async def _suspend(hold: Hold, name: str) -> None:
    hold.gate.suspended_at = name
    await hold.stop("waiting")
    log.info("waiting %s at %s", hold.name, name)
    asyncio.get_running_loop().call_later(UNWINDING_TIME, hold.halted.set)


async def _all_rows(hold: Hold, name: str, page: Object) -> list[Object]:
    rows = list(page.get("items", ()))
    # The answer to a failed wait has no rows, so in that case the first page is read too.
    while "problem" in page or page.get("next"):
        page = await send_patiently(hold, hold.final_loss, get(_route(hold), name=name, after=page.get("next")))
        rows += page["items"]
    return rows


def _warn_of_marks(hold: Hold, results: WaitResults) -> None:
    """Warn of results that are invalidated, or rest on a record that is."""
    marks = [mark for row in results.rows.values() if (mark := row.result_mark)]
    for mark in marks[:MAX_MARK_WARNINGS]:
        if mark.invalidated:
            hold.warn(f"the input {mark.ref} was invalidated by {mark.invalidated.by}")
        elif mark.rests_on_invalidated:
            hold.warn(f"the input {mark.ref} rests on the invalidated {', '.join(mark.rests_on_invalidated)}")
        else:
            hold.warn(f"the input {mark.ref} may rest on an invalidated record")
    if len(marks) > MAX_MARK_WARNINGS:
        hold.warn(f"the board has such a warning for {len(marks) - MAX_MARK_WARNINGS} more of the inputs")
