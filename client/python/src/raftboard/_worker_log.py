"""What a worker tells the person who runs it: which jobs fail, when they are tried again, and why it is idle.

The board runs the retries. These functions only say when a failed item is tried again.
"""

import logging
import math
import threading
import time
import traceback
from collections.abc import Iterable
from contextlib import suppress

from ._causes import describe
from ._engine import engine, log, now
from ._errors import Error
from ._holding import Hold, retry_delay
from ._records import Object
from ._request import get
from ._session import Session

# Failures

COUNT_EVERY = 10.0
MAX_REMEMBERED = 10_000


def _logs_only_to_terminal() -> bool:
    """Whether every log handler is a terminal. Only then may repeats be left out: a file or collector needs all."""
    handlers: list[logging.Handler | None] = []
    logger: logging.Logger | None = log
    while logger:
        handlers += logger.handlers
        logger = logger.parent if logger.propagate else None
    return all(map(_is_terminal, handlers or [logging.lastResort]))


def _is_terminal(handler: logging.Handler | None) -> bool:
    try:
        return isinstance(handler, logging.StreamHandler) and bool(handler.stream.isatty())
    except (AttributeError, ValueError):  # The stream is closed, or is no file.
        return False


class FailureLog:
    """Logs a worker's failures. A terminal gets each traceback once, and a count of the repeats."""

    def __init__(self) -> None:
        # The failures that were logged. Each adds two hashes: one of its traceback, and one of traceback and reason.
        self._shown: set[int] = set()
        self._repeats: dict[str, tuple[int, str]] = {}  # For each reason, the count of repeats and the last headline.
        self._lock = threading.Lock()

    def add(self, headline: str, key: str, error: BaseException) -> None:
        if not _logs_only_to_terminal():
            return log.warning("%s", headline, exc_info=error)
        # The item's key is replaced, so that the same failure of different items counts as a repeat.
        reason = describe(error).replace(key, "KEY")
        # `place` stands for the traceback: the type of the error, and the code and line of each frame.
        place = type(error), *((frame.f_code, line) for frame, line in traceback.walk_tb(error.__traceback__))
        with self._lock:
            if hash((place, reason)) in self._shown:
                return self._count(reason, headline)
            traceback_was_shown = hash(place) in self._shown
            if len(self._shown) >= MAX_REMEMBERED:
                self._shown.clear()
            self._shown |= {hash(place), hash((place, reason))}
        if traceback_was_shown:
            log.warning("%s (%s)", headline, describe(error))
        else:
            log.warning("%s", headline, exc_info=error)

    def _count(self, reason: str, headline: str) -> None:
        if not self._repeats:  # The first repeat schedules the next `flush`.
            loop = engine().loop
            loop.call_soon_threadsafe(loop.call_later, COUNT_EVERY, self.flush)
        count, _ = self._repeats.get(reason, (0, ""))
        self._repeats[reason] = count + 1, headline

    def flush(self) -> None:
        with self._lock:
            repeats, self._repeats = self._repeats, {}
        for reason, (count, headline) in repeats.items():
            failures = "failure" if count == 1 else "failures"
            log.warning("%d more %s with %s (the latest: %s)", count, failures, reason, headline)


# Retries

LONGEST_PAUSE = 300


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


# Idle workers

QUIET_WAIT = 10.0
TELL_EVERY = 60.0


class IdleWait:
    """Logs for which held item an idle worker waits, and who holds it.

    If the holder has died, its lease may still last for minutes, and the worker would seem to hang.
    """

    def __init__(self, session: Session, pattern: str) -> None:
        self._session, self._pattern = session, pattern
        self._idle_since = now()
        self._told_at = -math.inf

    def restart(self) -> None:
        self._idle_since = now()

    async def explain(self) -> None:
        """Log the item whose lease ends first. Its holder is the most likely to be dead, since the others renew."""
        if now() < max(self._idle_since + QUIET_WAIT, self._told_at + TELL_EVERY):
            return
        self.restart()  # So the request below is not repeated at once if it fails or finds nothing.
        with suppress(Error):  # The worker's own requests report an outage.
            page = await self._session.send(get("claims", pattern=self._pattern, state="held", limit=1000))
            if first := min(page["claims"], key=lambda row: row.get("expires_in_ms", 0), default=None):
                self._told_at = now()
                log.warning(
                    "waiting for %s, which %s holds; if that worker has died, the item is free in %d s; "
                    "pass a shorter ttl=SECONDS to work to shorten this wait next time",
                    first["key"],
                    first["holder"],
                    max(1, round(first.get("expires_in_ms", 0) / 1000)),
                )


# Paused slots

WARNINGS_PER_MINUTE = 3  # In an outage every slot pauses.


class PausedSlots:
    """Warns when the board pauses one of a worker's slots, which are its parallel places for a job.

    Only the first pause of each slot since its last success gets a warning.
    """

    def __init__(self) -> None:
        self._paused: set[int] = set()
        self._minute_ends = now()
        self._in_minute = 0  # How many slots have begun to pause in this minute.

    def note_pause(self, slot: int, message: str) -> None:
        if slot in self._paused:
            return
        self._paused.add(slot)
        if now() >= self._minute_ends:
            self._minute_ends, self._in_minute = now() + 60, 0
        self._in_minute += 1
        if self._in_minute == WARNINGS_PER_MINUTE:
            message += "; further slots that pause in this minute get no warning, but the dashboard shows them"
        if self._in_minute <= WARNINGS_PER_MINUTE:
            log.warning("slot %d: %s", slot, message)

    def note_success(self, slot: int) -> None:
        self._paused.discard(slot)
