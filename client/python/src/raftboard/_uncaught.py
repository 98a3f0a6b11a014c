"""Parks the item if a program that `raftboard work` or `run` has started dies of Permanent.

That command sees only an exit status, so it would try the item again.
"""

import asyncio
import sys
from pathlib import Path
from types import TracebackType

from ._causes import Permanent, describe
from ._config import setting
from ._connect import connect_async
from ._disk import COMPLETION
from ._engine import log
from ._errors import Error, LeaseLost
from ._holding import with_reason


def park_on_uncaught_permanent() -> None:
    """Wrap `sys.excepthook` if this process runs as a job. The earlier hook still prints the traceback."""
    if not setting(None, "LEASE"):
        return
    earlier_hook = sys.excepthook

    def hook(kind: type[BaseException], error: BaseException, traceback: TracebackType | None) -> None:
        earlier_hook(kind, error, traceback)
        if isinstance(error, Permanent) and not _has_left_result():
            _park(error)

    sys.excepthook = hook


def _has_left_result() -> bool:
    """Whether the job has left a result in a file, for its worker to store. Parking would throw that result away."""
    outputs = setting(None, "OUT")
    return bool(outputs) and Path(outputs, COMPLETION).exists()


def _park(error: Permanent) -> None:
    if not setting(None, "URL"):  # A client would fall back to a default address, which may be another cluster's.
        log.warning("the item was not parked, because RAFTBOARD_URL is not set: run `raftboard fail --park` instead")
        return
    try:
        asyncio.run(_fail_item(error))
    except LeaseLost:
        pass  # The attempt is over already, for example because the block of `adopt` has parked the item.
    except (Error, OSError, ValueError) as cause:
        log.warning("the item was not parked: %s", cause)


async def _fail_item(error: Permanent) -> None:
    async with connect_async() as board, board.adopt() as lease:
        if lease._held.is_item:  # A key that only serves as a lock must stay free for others.
            # The reason is passed as a text, because `fail` would print the traceback of an exception again.
            await with_reason(error, lambda shown: lease.fail(describe(shown), park=True))
