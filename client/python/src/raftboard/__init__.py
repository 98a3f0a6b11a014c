"""The client for raftboard. Start with `connect`, or with `connect_async` under asyncio.

>>> import raftboard
>>> with raftboard.connect() as board:
...     posted = board.post("claims/square-3", 3)
...     summary = board.work("claims/square-*", lambda lease: lease.input**2, until_empty=True)
...     board.result("claims/square-3")
9

In the examples of classes and methods, `board` is what `connect` returns. Under asyncio, await the same calls.
"""

import typing as _typing

from . import _causes, _guesses
from ._backlog import Item, Posted
from ._blocking import Board, Follow, Lease, Lock, PhaseLock, Watch
from ._board import AsyncBoard
from ._causes import Interrupted, PauseWorker, Permanent, RetryAfter, StopWork, Suspended
from ._connect import connect, connect_async
from ._deliberation import Bid, Bids, DigestPlan, Expert, Standing, Standings
from ._erase import Erased, OlderBackups, PendingScrub, Scrub, Unscrubbed
from ._errors import (
    Conflict,
    Error,
    Forbidden,
    Gone,
    LeaseLost,
    NotDone,
    NotFound,
    NotGranted,
    RateLimited,
    Refused,
    Unavailable,
    UnknownOutcome,
)
from ._following import AsyncFollow, RunEvent
from ._inbox import Agent, Message, News, Sent
from ._lease import AsyncLease
from ._locks import AsyncLock, Unlocked
from ._logs import Log, LoggedAttempt, LogPiece
from ._phases import AsyncPhaseLock
from ._records import (
    Attachment,
    Attempt,
    AuditRecord,
    ConflictCheck,
    Entry,
    Event,
    InputGaps,
    Invalidation,
    ItemResult,
    Landing,
    Mark,
    Need,
    PathLock,
    Phase,
    PhaseConflict,
    Result,
    Retried,
    SharedFile,
    Step,
)
from ._results import Removed
from ._rules import Budget, EachLimits, Rate, Rule
from ._search import Hit, Hits
from ._steering import Steered
from ._summary import Stuck, WorkSummary
from ._trace import Citation, Trace
from ._triggers import Trigger, TriggerChange
from ._wait_records import Awaited, Wait, WaitFailed, WaitResults
from ._watch import AsyncWatch

__all__ = [
    "Agent",
    "AsyncBoard",
    "AsyncFollow",
    "AsyncLease",
    "AsyncLock",
    "AsyncPhaseLock",
    "AsyncWatch",
    "Attachment",
    "Attempt",
    "AuditRecord",
    "Awaited",
    "Bid",
    "Bids",
    "Board",
    "Budget",
    "Citation",
    "Conflict",
    "ConflictCheck",
    "DigestPlan",
    "EachLimits",
    "Entry",
    "Erased",
    "Error",
    "Event",
    "Expert",
    "Follow",
    "Forbidden",
    "Gone",
    "Hit",
    "Hits",
    "InputGaps",
    "Interrupted",
    "Invalidation",
    "Item",
    "ItemResult",
    "Landing",
    "Lease",
    "LeaseLost",
    "Lock",
    "Log",
    "LogPiece",
    "LoggedAttempt",
    "Mark",
    "Message",
    "Need",
    "News",
    "NotDone",
    "NotFound",
    "NotGranted",
    "OlderBackups",
    "PathLock",
    "PauseWorker",
    "PendingScrub",
    "Permanent",
    "Phase",
    "PhaseConflict",
    "PhaseLock",
    "Posted",
    "Rate",
    "RateLimited",
    "Refused",
    "Removed",
    "Result",
    "Retried",
    "RetryAfter",
    "Rule",
    "RunEvent",
    "Scrub",
    "Sent",
    "SharedFile",
    "Standing",
    "Standings",
    "Steered",
    "Step",
    "StopWork",
    "Stuck",
    "Suspended",
    "Trace",
    "Trigger",
    "TriggerChange",
    "Unavailable",
    "UnknownOutcome",
    "Unlocked",
    "Unscrubbed",
    "Wait",
    "WaitFailed",
    "WaitResults",
    "Watch",
    "WorkSummary",
    "connect",
    "connect_async",
]

_causes.mark_uncaught_permanent()

if not _typing.TYPE_CHECKING:  # A type checker that saw this function would accept every name.

    def __getattr__(name):
        advice = _guesses.attribute_advice(name, __all__, None)
        raise AttributeError(f"module 'raftboard' has no attribute {name!r}: {advice}")
