"""Numbered idempotency keys. A board keeps only the newest key of a lane, so a client never runs out."""

import secrets


class Lane:
    """A series of keys that one call at a time uses."""

    def __init__(self) -> None:
        self.name = f"lane:{secrets.token_hex(12)}:"
        self.counter = 0
        self.crowded = False  # The board has asked the client to free the lane when it closes.
        self.unanswered = False  # A request may still arrive, and only the lane's record stops it.

    def next_key(self) -> str:
        self.counter += 1
        return f"{self.name}{self.counter:012x}"
