"""What a worker tells the person who runs it about the jobs that fail. The board words what follows a failure."""

import logging
import threading
import traceback
from collections.abc import Iterable

from ._causes import describe
from ._engine import engine, log
from ._holding import Hold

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


def outlook(hold: Hold) -> str:
    """Return the end of a failure's log line, which says what happens to the item next."""
    return hold.outlook and f"; {hold.outlook}"


def tell_of_overdue(holds: Iterable[Hold]) -> None:
    """Warn of attempts that ran out of time. The board itself ends them, so their grants have said what follows."""
    if overdue := [hold for hold in holds if "if_overdue" in hold.grant and hold.halt() == "time_limit"]:
        first = overdue[0]
        what = first.name if len(overdue) == 1 else f"the batch of {first.name}"
        log.warning("%s ran out of time; %s", what, first.grant["if_overdue"])
