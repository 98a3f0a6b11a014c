"""Triggers, which post one item for each matching event or due time."""

from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field
from datetime import timedelta
from typing import Any, Literal

from ._client import Client
from ._engine import log
from ._errors import refused
from ._records import Object, Record, millis
from ._request import Request, get
from ._request import post as post_request
from ._rules import Queue


@dataclass(frozen=True, kw_only=True)
class Trigger(Record):
    """A trigger. `items` is the pattern of the items that it posts, and `posted` counts them.

    `waiting` counts the events whose items are not posted yet, as on a full board. A `removed` trigger is still listed
    while it has such events. `catching_up` says that the trigger still goes through records that are older than itself.
    A trigger for the event "stalled" has a `cause` while its pattern is stalled. Its `reason` then says what to do.

    A schedule has the event "schedule", and its `next` three times unless it is `paused`. While a due time cannot
    be posted, `held_up` is "last_item", "full" or "unreadable", and `reason` explains that.
    """

    name: str
    on: str
    event: str
    post: str
    items: str
    max_depth: int
    author: str
    time: str
    posted: int
    waiting: int
    existing: bool = False
    catching_up: bool = False
    removed: bool = False
    stalled_for_ms: int = 0
    cause: str = ""
    reason: str = ""
    stalled_since: str = ""
    warning: str = ""
    cron: str = ""
    tz: str = ""
    every_ms: int = 0
    value: Any = field(default=None, hash=False)
    next: list[str] = field(default_factory=list, hash=False)
    last_item: str = ""
    paused: bool = False
    paused_by: str = ""
    held_up: str = ""
    held_up_since: str = ""


@dataclass(frozen=True, kw_only=True)
class TriggerChange(Record):
    """`items` is the pattern to pass to `work`. `changed` is false if the same trigger was there already."""

    name: str
    items: str
    changed: bool
    rev: int
    # This is set, and logged, if the trigger's items can trigger it again, or if a queue's rule can hold them up.
    warning: str = ""
    next: list[str] = field(default_factory=list, hash=False)  # The next three times of a schedule that runs.
    paused: bool = False
    paused_by: str = ""


def _route_of(name: str) -> str:
    if not name.strip(".") or "/" in name:  # The node would take it for another route.
        raise ValueError(f"{name!r} is not the name of a trigger: list them with board.triggers()")
    return f"triggers/{name}"


def _period_ms(every: float | timedelta | None) -> int | None:
    if isinstance(every, str):
        raise TypeError("every is a number of seconds: write every=600 for ten minutes")
    return millis(every.total_seconds() if isinstance(every, timedelta) else every)


class TriggerCalls(Client):
    async def add_trigger(
        self,
        name: str,
        *,
        on: str | None = None,
        post: str,
        event: Literal["write", "done", "parked", "invalidated", "question", "stalled", "schedule"] = "write",
        existing: bool = False,
        max_depth: int | None = None,
        stalled_for: float | None = None,
        cron: str | None = None,
        tz: str | None = None,
        every: float | timedelta | None = None,
        value: Any = None,
        paused: bool = False,
    ) -> TriggerChange:
        """Make the board post one item under the prefix `post` for each event that matches the pattern `on`.

        The item's input has `ref`, `key`, `author` and, unless it is too large or hidden from the worker, `value`.
        `existing` also covers what is there already. An item that more than `max_depth` triggers in a row have led
        to is parked; the default is 8. Adding the same trigger again changes only its `max_depth`, if you give one.
        Another one of that name raises an Error. The caller must be an orchestrator or an operator.

        The event "stalled" posts one item if the queue `on` has had work to do for `stalled_for` seconds, but no item
        was completed. That item has a `cause` and a `reason`. The default of `stalled_for` is 900, and adding the
        trigger again can change it.

        With `cron` or `every` in place of `on`, it is a schedule, which posts one item for each due time. `cron` is
        an expression such as "0 22 * * *" in the zone `tz`, by default UTC, and `every` is in whole seconds. The input
        has `due`, `missed` and your `value`. Adding it again keeps the zone, value and pause that you leave out.

        >>> trigger = board.add_trigger("review", on="findings/*", post="claims/review-")
        >>> written = board.append("findings/ui", "The logo is blurred.")
        >>> with board.claim(next=trigger.items, wait=30) as lease:
        ...     lease.input["value"]
        'The logo is blurred.'
        """
        is_schedule = cron is not None or every is not None
        if on is None and not is_schedule:
            raise TypeError("add_trigger needs on='findings/*', or for a schedule cron='0 22 * * *' or every=600")
        if is_schedule and event == "write":
            event = "schedule"
        body: Object = dict(name=name, on=on, post=post, event=event, existing=existing, max_depth=max_depth)
        # The node would read 0 as "use the default". So 0 is sent as -1, which the node refuses.
        body["stalled_for_ms"] = None if stalled_for is None else millis(stalled_for) or -1
        body |= dict(cron=cron, tz=tz, every_ms=_period_ms(every), value=value, paused=paused or None)
        request = post_request("triggers", **body)
        change = TriggerChange.parse(await self._about_triggers(request))
        if change.warning:
            log.warning("%s", change.warning)
        return change

    async def remove_trigger(self, name: str) -> TriggerChange:
        """End a trigger, or raise NotFound. Its items stay."""
        return TriggerChange.parse(await self._about_triggers(Request("DELETE", _route_of(name))))

    async def pause_schedule(self, name: str) -> TriggerChange:
        """Let a schedule post nothing until you resume it."""
        request = Request("POST", f"{_route_of(name)}/pause")
        return TriggerChange.parse(await self._about_triggers(request))

    async def resume_schedule(self, name: str) -> TriggerChange:
        """Let a paused schedule post again, from its next future time on."""
        request = Request("POST", f"{_route_of(name)}/resume")
        return TriggerChange.parse(await self._about_triggers(request))

    async def triggers(self) -> list[Trigger]:
        """List the triggers by name."""
        return [Trigger.parse(row) for row in (await self._about_triggers(get("triggers")))["triggers"]]

    async def _about_triggers(self, request: Request) -> Object:
        answer = await self._send(request)
        if answer.get("outcome", "ok") != "ok":  # A hook can answer with a conflict.
            raise refused(answer)
        return answer


class TriggerWait:
    """Waits for the items that triggers will still add to a queue.

    A *feeder* is an unfinished item whose completion will make a trigger post to the queue. This counts the queue
    together with its feeders for one wait, and logs once why they make the wait longer.
    """

    def __init__(self, pattern: str) -> None:
        self._pattern = pattern
        # Only the feeders that were posted before the first count are awaited. This is the position in the order of
        # posting at which that count was made. It is 0 until the first answer.
        self._posted_before = 0
        self._said_owed = self._said_feeders = False

    async def count(self, send: Callable[[Request], Awaitable[Object]]) -> Queue:
        queue = Queue.parse(await send(get("queue", pattern=self._pattern, feeders=self._posted_before)))
        self._posted_before = queue.feeders.get("posted_before", self._posted_before)
        return queue

    def explain(self, queue: Queue) -> None:
        # `owed` counts the items that triggers should have posted by now, but have not.
        if queue.owed and not self._said_owed:
            self._said_owed = True
            advice = "if the board is full, call purge or raise max_board_bytes"
            log.warning("waiting for triggers to post %d more of %s: %s", queue.owed, self._pattern, advice)
        if queue.feeders.get("awaited") and not self._said_feeders:
            self._said_feeders = True
            log.info("waiting for %s: %s", self._pattern, queue.feeders["note"])

    def note_feeders(self, queue: Queue) -> None:
        if "note" in queue.feeders:
            log.warning("%s is not complete: %s", self._pattern, queue.feeders["note"])
