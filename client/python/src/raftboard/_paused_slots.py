"""Warns when the board pauses one of a worker's slots, which are its parallel places for a job.

Only the first pause of each slot since its last success gets a warning.
"""

from ._engine import log, now

WARNINGS_PER_MINUTE = 3  # In an outage every slot pauses.


class PausedSlots:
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
