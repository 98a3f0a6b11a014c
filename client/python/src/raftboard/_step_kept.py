"""Keeps a step's value on this machine if the board has no room for it, so that a later attempt need not run the step.

The board gets a note with the value's hash, as a small step of its own. Whatever would have deleted the real step
deletes the note, such as a new input or `forget_steps`. So the value is up to date for as long as the note exists.
"""

import hashlib
import socket
from contextlib import suppress

from ._engine import in_thread, log
from ._errors import Error
from ._holding import Hold
from ._kept import KeptValue
from ._records import encode
from ._request import post
from ._steps import read


def _hash(data: bytes) -> str:
    return hashlib.sha256(data).hexdigest()[:24]


def lacks_room(error: BaseException) -> bool:
    """Whether a step was refused for its size. A worker that does not wait for room raises from that refusal."""
    refusals = [cause for cause in (error, error.__cause__) if isinstance(cause, Error)]
    return any(refusal.code in ("too_large", "limit_board_bytes") for refusal in refusals)


class KeptStep:
    def __init__(self, hold: Hold, name: str) -> None:
        self._hold, self._name = hold, name
        self.note = f"__kept__/{_hash(encode(name))}"
        self.value = KeptValue([hold.session.config.board, hold.session.incarnation, hold.name, name])

    async def keep(self, data: bytes) -> None:
        hold = self._hold
        try:
            await in_thread(lambda: self.value.write(data))
        except OSError as error:
            log.warning("the value of the step %s of %s could not be kept: %s", self._name, hold.name, error)
            return
        where = f"the output is kept on {socket.gethostname()} in {self.value.place}"
        log.warning("the step %s of %s was not stored, and %s", self._name, hold.name, where)
        hold.attempt_log.progress(where, {})
        with suppress(Error):  # Without the note, only a person can use the value.
            steps = [{"name": self.note, "value": _hash(data)}]
            await hold.session.send(post(f"claims/{hold.grant['lease']}/steps", steps=steps))
            hold.attempt_log.keeps_output = True

    async def is_up_to_date(self, data: bytes) -> bool:
        return [row["value"] for row in await read(self._hold, [self.note])] == [_hash(data)]
