"""What a worker returns or raises when it ends."""

from dataclasses import dataclass, field

from ._errors import Error, NotDone
from ._guesses import Guiding
from ._holding import Hold


class Stuck(Error):
    """Only items remain that are parked, or blocked until somebody acts. `json["parked"]` lists up to ten causes.

    `json["stranded"]` is there if no running worker can hold the files of some items on its disk.
    """

    summary: "WorkSummary"  # What `work` would have returned.


class StuckWithoutStore(Stuck, NotDone):
    """Only items remain whose files need a store, and the cluster has none."""


@dataclass(frozen=True)
class WorkSummary(Guiding):
    """The attempts of one call of `work`, by how they ended. `failed` includes parked items and overdue jobs.

    With `until_empty`, `cancelled_in_queue` and `for_others` count what the queue had at the end.
    `interrupted` says that SIGTERM or Ctrl-C has stopped the worker, so items may be left.
    `waiting` counts how often a job has given its item back to wait or to sleep.
    """

    done: int = 0
    failed: int = 0
    given_back: int = 0
    detached: int = 0
    lost: int = 0
    cancelled: int = 0
    postponed: int = 0
    cancelled_in_queue: int = field(default=0, compare=False)
    for_others: int = field(default=0, compare=False)
    interrupted: bool = field(default=False, compare=False, repr=False)
    waiting: int = 0


def counted_as(hold: Hold) -> str:
    """Name the count of WorkSummary to which an attempt belongs."""
    if how := hold.ended or hold.ended_elsewhere:
        return how
    if halt := hold.halt():
        return "cancelled" if halt == "cancelled" else "failed"
    return "given_back" if hold.given_up else "lost"
