"""Logs for which held item an idle worker waits, and who holds it.

If the holder has died, its lease may still last for minutes, and the worker would seem to hang.
"""

import math
from contextlib import suppress

from ._engine import log, now
from ._errors import Error
from ._request import get
from ._session import Session

QUIET_WAIT = 10.0
TELL_EVERY = 60.0


class IdleWait:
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
