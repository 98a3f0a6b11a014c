"""Numbered idempotency keys, which make the retries of a write safe.

A *lane* is a series of such keys. The board remembers only the newest key of each lane, so any number of writes takes
only one record there.
"""

import secrets


class Lane:
    """A series of keys that one call at a time uses."""

    def __init__(self) -> None:
        self.name = f"lane:{secrets.token_hex(12)}:"
        self.counter = 0
        self.crowded = False  # The board has many lanes, and has asked the client to free this one when it closes.
        self.unanswered = False  # A request may still reach the board, which needs the lane's record to refuse it.

    def next_key(self) -> str:
        self.counter += 1
        return f"{self.name}{self.counter:012x}"
