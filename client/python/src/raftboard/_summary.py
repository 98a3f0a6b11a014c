"""What a worker returns or raises when it ends."""

from dataclasses import dataclass, field

from ._errors import Error, NotDone
from ._guesses import Guiding
from ._holding import Hold
from ._records import Object
from ._rules import Queue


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


def stranded_in(queue: Queue) -> int:
    """Count the items that wait for a worker whose disk can hold their files."""
    return int(queue.json.get("stranded", {}).get("items", 0))


def cause_of(row: Object) -> str:
    """Say in one word why an item holds up others."""
    if row.get("standing") == "outdated" and not row.get("moot"):
        return "outdated"
    return "withdrawn" if row.get("moot") or row.get("held_up_by") else str(row["status"])


def stuck_error(pattern: str, queue: Queue) -> Stuck:
    advice = {
        "parked": "fix the cause, and put {} back with board.retry",
        "cancelled": 'put {} back with board.retry(status="cancelled"), '
        "or give up what needs it with board.cancel(dependents=True)",
        "blocked": "post the items that {} comes after, or say with board.finish_queue that none will come",
        "outdated": "redo {} with board.retry(outdated=True), or use it as it is with board.accept_items",
        "withdrawn": "use {} as it is with board.accept_items, or cancel what is stuck; it came from withdrawn work",
    }
    causes = {cause: [row["key"] for row in queue.json["parked"] if cause_of(row) == cause] for cause in advice}
    hint = "; ".join(advice[status].format(", ".join(keys)) for status, keys in causes.items() if keys)
    message = f"{pattern} has items that wait until you act: {queue.counts['parked']} parked and {queue.stuck} blocked"
    if stranded := queue.json.get("stranded"):
        key = stranded.get("key", "a prerequisite")
        left = f"{stranded['items']} left to other workers, because the files of {key} need {stranded['needs']}"
        message = f"{message}; {left}" if queue.counts["parked"] or queue.stuck else f"{pattern} has {left}"
        hint = "; ".join(filter(None, [hint, "start a worker on Linux, or attach the files under other names"]))
    return Stuck.make("stuck", message, hint, **queue.json)
