"""The client for raftboard. Start with `Board`, or with `AsyncBoard` under asyncio."""

from ._backlog import Item, Posted
from ._blocking import Board, Lease, PhaseLock, Watch
from ._board import AsyncBoard
from ._errors import Error, Forbidden, Gone, LeaseLost, NotDone, NotFound, RateLimited, Unavailable, UnknownOutcome
from ._lease import AsyncLease
from ._phases import AsyncPhaseLock
from ._records import Entry, Event, ItemResult, Phase, Result
from ._watch import AsyncWatch
from ._worker import StopWork, Stuck, WorkSummary

__all__ = [
    "AsyncBoard",
    "AsyncLease",
    "AsyncPhaseLock",
    "AsyncWatch",
    "Board",
    "Entry",
    "Error",
    "Event",
    "Forbidden",
    "Gone",
    "Item",
    "ItemResult",
    "Lease",
    "LeaseLost",
    "NotDone",
    "NotFound",
    "Phase",
    "PhaseLock",
    "Posted",
    "RateLimited",
    "Result",
    "StopWork",
    "Stuck",
    "Unavailable",
    "UnknownOutcome",
    "Watch",
    "WorkSummary",
]
