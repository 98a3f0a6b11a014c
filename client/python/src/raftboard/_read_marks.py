"""Marks messages as read in the background, so that those which a loop handles quickly share a commit."""

import asyncio
from collections.abc import Callable

from ._engine import log
from ._errors import Error, refused
from ._request import Request
from ._session import Session


class ReadMarks:
    """A mark goes at once, unless one is under way. The next then covers all messages that were handled meanwhile."""

    def __init__(self, session: Session, request: Callable[[int], Request]) -> None:
        self._session, self._request = session, request
        self._wanted = 0  # Only the caller's thread writes this.
        self._sent = 0  # Only the engine, the client's background thread, writes this.
        self._sending = asyncio.Lock()

    def add(self, through: int) -> None:
        self._wanted = through
        delivery = self._session.clean_up(self._deliver())
        self._session.read_marks.add(delivery)
        delivery.add_done_callback(self._session.read_marks.discard)

    def drop_unsent(self) -> None:
        self._wanted = 0

    async def _deliver(self) -> None:
        async with self._sending:
            if (through := self._wanted) <= self._sent:
                return
            self._sent = through
            try:
                answer = await self._session.send(self._request(through))
                if answer["outcome"] != "ok":  # A hook can answer with a conflict.
                    raise refused(answer)
            except Error as error:
                log.warning("the messages up to %d may come again, because marking them failed: %s", through, error)
