"""Lets the callers of `mutate` in one process take turns on a key.

Taking turns only avoids conflicts. The value stays right even without it, because each write states the version that
it replaces. So it is safe to let callers go out of turn.
"""

import asyncio
from collections import deque
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from contextvars import ContextVar

from ._engine import Engine, Runner, engine
from ._errors import Unavailable

MAX_STANDSTILL = 10.0  # When a line has not moved for so long, all who wait in it go ahead.

Place = tuple[Engine, str, str]  # The engine, the board and the key. A forked child has its own engine.

_lines: dict[Place, "_Line"] = {}  # Only the engine, which runs the client's event loop, touches these.
# The turns of the calls of `mutate` inside which the present code runs.
_enclosing: ContextVar[tuple["_Turn", ...]] = ContextVar("raftboard_turns", default=())


class _Line:
    """The callers that wait for one key. The first has its turn."""

    def __init__(self, place: Place) -> None:
        self._place = place
        self.turns: deque[_Turn] = deque()
        self._timer = asyncio.get_running_loop().call_later(MAX_STANDSTILL, self.dissolve)

    def note_progress(self) -> None:
        self._timer.cancel()
        self._timer = asyncio.get_running_loop().call_later(MAX_STANDSTILL, self.dissolve)

    def dissolve(self) -> None:
        """Let all callers go ahead at once."""
        self._timer.cancel()
        del _lines[self._place]
        for turn in self.turns:
            turn.begun.set()


class _Turn:
    def __init__(self, place: Place) -> None:
        self.place = place
        self.begun = asyncio.Event()
        self.ended = False

    def join(self) -> None:
        if self.place not in _lines:
            _lines[self.place] = _Line(self.place)
            self.begun.set()
        _lines[self.place].turns.append(self)

    def leave(self, answered: bool) -> None:
        # `answered` is False if the caller got no answer from the cluster. That does not count as progress of the line.
        line = _lines.get(self.place)
        if not line or self not in line.turns:
            return
        line.turns.remove(self)
        if not line.turns:
            return line.dissolve()
        line.turns[0].begun.set()
        had_its_turn = self.begun.is_set()
        if answered and had_its_turn:
            line.note_progress()


@asynccontextmanager
async def taking_turns(board: str, key: str, run: Runner) -> AsyncIterator[None]:
    turn, loop = _Turn((engine(), board, key)), engine().loop
    enclosing = [outer for outer in _enclosing.get() if not outer.ended]
    # This `mutate` is called from inside another one on the same key. If it took a turn, it would wait for its caller.
    if any(outer.place == turn.place for outer in enclosing):
        yield
        return
    _enclosing.set((*enclosing, turn))
    answered = True
    try:
        loop.call_soon_threadsafe(turn.join)
        await run(turn.begun.wait())
        yield
    except Unavailable:
        # In an outage, the line must dissolve. Otherwise the callers would use up their timeouts one after another.
        answered = False
        raise
    finally:
        turn.ended = True
        loop.call_soon_threadsafe(turn.leave, answered)
