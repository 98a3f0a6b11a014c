"""A flag that threads and event loops can wait for. Each lease and step has one, so a Future would cost too much."""

import asyncio
from collections.abc import Callable
from contextlib import suppress


class Latch:
    """Any thread may set it, and it then stays set."""

    __slots__ = ("_listeners", "is_set")

    def __init__(self) -> None:
        self.is_set = False
        self._listeners: list[Callable[[], object]] = []

    def set(self) -> None:
        self.is_set = True
        self._tell_listeners()

    def when_set(self, listener: Callable[[], object]) -> None:
        """Call a function once, in the thread that sets the latch, or now if it is set already."""
        self._listeners.append(listener)
        if self.is_set:
            self._tell_listeners()

    def when_set_on_loop(self, listener: Callable[[], object]) -> None:
        """Like `when_set`, but call the function on the caller's event loop."""
        loop = asyncio.get_running_loop()

        def hand_over() -> None:
            with suppress(RuntimeError):  # The loop is closed.
                loop.call_soon_threadsafe(listener)

        self.when_set(hand_over)

    async def wait(self) -> None:
        self.when_set_on_loop((event := asyncio.Event()).set)
        await event.wait()

    def _tell_listeners(self) -> None:
        while True:
            try:
                listener = self._listeners.pop()  # Two threads may be here, and only one of them gets each listener.
            except IndexError:
                return
            listener()
