"""Waits for the items that triggers will still add to a queue.

A *feeder* is an unfinished item whose completion will make a trigger post to the queue.
"""

from collections.abc import Awaitable, Callable

from ._engine import log
from ._records import Object
from ._request import Request, get
from ._rules import Queue


class TriggerWait:
    """Counts a queue together with its feeders for one wait, and logs once why they make the wait longer."""

    def __init__(self, pattern: str) -> None:
        self._pattern = pattern
        # Only the feeders that were posted before the first count are awaited. This is the position in the order of
        # posting at which that count was made. It is 0 until the first answer.
        self._posted_before = 0
        self._said_owed = self._said_feeders = False

    async def count(self, send: Callable[[Request], Awaitable[Object]]) -> Queue:
        queue = Queue.parse(await send(get("queue", pattern=self._pattern, feeders=self._posted_before)))
        self._posted_before = queue.feeders.get("posted_before", self._posted_before)
        return queue

    def explain(self, queue: Queue) -> None:
        # `owed` counts the items that triggers should have posted by now, but have not.
        if queue.owed and not self._said_owed:
            self._said_owed = True
            advice = "if the board is full, call purge or raise max_board_bytes"
            log.warning("waiting for triggers to post %d more of %s: %s", queue.owed, self._pattern, advice)
        if queue.feeders.get("awaited") and not self._said_feeders:
            self._said_feeders = True
            log.info("waiting for %s: %s", self._pattern, queue.feeders["note"])

    def note_feeders(self, queue: Queue) -> None:
        if "note" in queue.feeders:
            log.warning("%s is not complete: %s", self._pattern, queue.feeders["note"])
