"""Limits the bytes of large requests and answers that are in flight at once.

A slow link then finishes one transfer after another, and has room left for the renewals of leases.
"""

import asyncio
import math
from collections import deque

from ._connection import LARGE_BYTES
from ._engine import now

LEAST_WINDOW_BYTES = 512 << 10
TRANSIT_TIME = 2.0  # The limit is LEAST_WINDOW_BYTES plus what the link carried in about this many past seconds.
FIRST_GUESS = 128 << 10  # The expected size of an answer whose kind has had none yet.


class Window:
    """Admits requests by their weight, which is their size plus the expected size of the answer.

    It expects an answer to be as large as the recent ones of the same `Request.kind`. The kind "" has only small
    answers. Small requests weigh nothing, and never wait.
    """

    def __init__(self) -> None:
        self._expected: dict[str, int] = {"": 0}
        self._line: deque[tuple[str, int, asyncio.Future[int]]] = deque()
        self._used = 0
        # The bytes that the link has lately carried, which decay over TRANSIT_TIME, and when that was computed.
        self._carried = self._carried_at = 0.0

    @property
    def has_waiting_requests(self) -> bool:
        return bool(self._line)

    async def enter(self, kind: str, size: int) -> int:
        """Wait for room, in the order of arrival. Pass the result to `leave`."""
        weight = self._weigh(kind, size)
        if not weight or (not self._line and self._has_room()):
            self._used += weight
            return weight
        admitted: asyncio.Future[int] = asyncio.Future()
        self._line.append((kind, size, admitted))
        try:
            return await admitted
        except asyncio.CancelledError:
            if not admitted.cancelled():  # The request was admitted just before it was cancelled.
                self.leave(admitted.result())
            raise

    def note(self, kind: str, sent: int, received: int, took: float) -> None:
        """Learn from a finished request how large its kind's answers are, and how much the link carries."""
        if kind:
            self._expected[kind] = max(received, self._expected.get(kind, 0) * 3 // 4)
        # A slow transfer sent its first bytes long ago, so only the share `recent` of its bytes counts. If all counted,
        # transfers that end together would make room for as many new ones, however slow the link is.
        age = took / TRANSIT_TIME
        recent = -math.expm1(-age) / age if age > 0 else 1  # The mean of the decay over the time of the transfer.
        self._carried = self._lately_carried() + (sent + received) * recent
        self._carried_at = now()

    def leave(self, weight: int) -> None:
        self._used -= weight
        while self._line and self._has_room():
            kind, size, admitted = self._line.popleft()
            if not admitted.cancelled():
                admitted.set_result(self._weigh(kind, size))
                self._used += admitted.result()

    def _weigh(self, kind: str, size: int) -> int:
        weight = size + self._expected.get(kind, FIRST_GUESS)
        return weight if weight >= LARGE_BYTES else 0

    def _has_room(self) -> bool:
        return self._used < LEAST_WINDOW_BYTES + self._lately_carried()

    def _lately_carried(self) -> float:
        return self._carried * math.exp(min(self._carried_at - now(), 0) / TRANSIT_TIME)
