"""Checks a worker's `retry_for`, and says when a failed item is tried again. The board runs the retries."""

import time
from collections.abc import Iterable
from numbers import Real

from ._engine import log
from ._holding import Hold, retry_delay
from ._records import Object

MAX_RETRY_FOR = 86_400
LONGEST_PAUSE = 300


def check_retry_for(seconds: float | None, max_attempts: int | None, retry_after: float | None) -> None:
    if seconds is None:
        return
    is_number = isinstance(seconds, Real) and not isinstance(seconds, bool)
    if not (is_number and 0 <= seconds <= MAX_RETRY_FOR):
        raise ValueError(f"retry_for must be from 0 to {MAX_RETRY_FOR} seconds, as in retry_for=1800 for 30 minutes")
    if seconds and max_attempts == 1:
        raise ValueError("retry_for tries a failed item again, which max_attempts=1 forbids: leave out max_attempts")
    if seconds and retry_after is not None:
        raise ValueError("under retry_for the board chooses the pauses: leave out retry_after")


def warn_of_hard_limits(seconds: float, namespaces: Iterable[Object], board: str) -> None:
    """Warn of each namespace whose max_attempts would park an item before `retry_for` is over."""
    for space in namespaces:
        limit = space.get("max_attempts", 0)
        # Add up the pauses between the attempts that the limit allows. They double from one second on.
        attempts, paused = 1, 0
        while attempts < limit and paused < seconds:
            paused += min(2 ** (attempts - 1), LONGEST_PAUSE)
            attempts += 1
        if limit and paused < seconds:
            log.warning(
                "%s parks an item at attempt %d, after pauses of %d s, which cuts retry_for=%g short: run %s",
                space["pattern"],
                limit,
                paused,
                seconds,
                _command(f"board settings '{space['pattern']}:max_attempts=0'", board),
            )


def outlook(hold: Hold, batch_of: str = "") -> str:
    """Return the end of a failure's log line, which says what happens to the item next.

    `batch_of` is the worker's pattern, if the line is about a whole batch.
    """
    if hold.ended != "failed" or hold.pause is None:
        return ""
    # If the board chooses the pauses and has given none, it has parked the item.
    if hold.asked_to_park or (hold.board_retries and not hold.pause):
        return "; they are parked" if batch_of else "; it is parked"
    retry = "each is tried again alone" if batch_of else "it is tried again"
    when = _after(hold.pause)
    if not hold.board_retries:  # The board's answer then does not say whether the namespace's limit has parked it.
        return f"; if attempts are left, {retry} {when if hold.pause else 'at once'}"
    items = f"'{batch_of}'" if batch_of else hold.name
    command = _command(f"retry {items} --status delayed", hold.session.config.board)
    return f"; {retry} {when}; to end the wait, run {command}"


def tell_of_overdue(holds: Iterable[Hold]) -> None:
    """Warn of attempts that ran out of time under `retry_for`.

    The board itself ends such an attempt, so the worker gets no answer with the pause. It knows only an upper bound.
    """
    if overdue := [hold for hold in holds if hold.board_retries and hold.halt() == "time_limit"]:
        first = overdue[0]
        what = first.name if len(overdue) == 1 else f"the batch of {first.name}"
        pause = retry_delay(first.grant)
        log.warning("%s ran out of time, and is tried again after at most %g s, unless it is now parked", what, pause)


def warn_of_held_back(workers: Object) -> None:
    """Warn of items whose last attempts the board holds back because all workers fail."""
    for wait in workers.get("retry_waits", ()):
        if wait["rides_out"]:
            log.warning(
                "all workers fail, so the last attempts of %s (%d in all) are held back; they begin %s at the latest",
                wait["pattern"],
                wait["items"],
                _after(round(wait["ends_in_ms"] / 1000)),
            )


def _after(seconds: float) -> str:
    return f"in {seconds:g} s, at {time.strftime('%H:%M:%S', time.localtime(time.time() + seconds))}"


def _command(words: str, board: str) -> str:
    return f"`raftboard {words}`" if board == "default" else f"`raftboard {words} -b {board}`"
