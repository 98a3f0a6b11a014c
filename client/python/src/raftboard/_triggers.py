"""Triggers, which post one item for each matching event."""

from dataclasses import dataclass
from typing import Literal

from ._client import Client
from ._engine import log
from ._errors import Error, needs_new_node
from ._records import Object, Record, millis
from ._session import Request, get
from ._session import post as post_request


@dataclass(frozen=True, kw_only=True)
class Trigger(Record):
    """A trigger. `items` is the pattern of the items that it has `posted`.

    `waiting` counts events whose items are not posted yet, as on a full board. A `removed` trigger is listed
    only because of those. One that is `catching_up` still goes through what was there before it.
    While the pattern of a trigger on stalls is stalled, it has a `cause`, and a `reason` with the next command.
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


@dataclass(frozen=True, kw_only=True)
class TriggerChange(Record):
    """`items` is the pattern to pass to `work`. `changed` is false if the same trigger was there already."""

    name: str
    items: str
    changed: bool
    rev: int
    warning: str = ""  # Set, and logged, if the trigger feeds itself or a rule can hold up its notices.


class TriggerCalls(Client):
    async def add_trigger(
        self,
        name: str,
        *,
        on: str,
        post: str,
        event: Literal["write", "done", "parked", "invalidated", "question", "stalled"] = "write",
        existing: bool = False,
        max_depth: int | None = None,
        stalled_for: float | None = None,
    ) -> TriggerChange:
        """Make the board post one item under the prefix `post` for each event that matches the pattern `on`.

        The item's input has `ref`, `key`, `author` and, unless it is too large or hidden from the worker, `value`.
        `existing` also covers what is there already. An item that more than `max_depth` triggers in a row have led
        to is parked; the default is 8. Adding the same trigger again changes only its `max_depth`, if you give one.
        Another one of that name raises an Error. The caller must be an orchestrator or an operator.

        The event "stalled" posts one item with a `cause` and a `reason` when `on` has had work that could be due, but
        no completion, for `stalled_for` seconds. The default is 900, and adding the trigger again can change it.
        """
        body = dict(name=name, on=on, post=post, event=event, existing=existing, max_depth=max_depth)
        body["stalled_for_ms"] = None if stalled_for is None else millis(stalled_for) or -1  # 0 is not the default.
        change = TriggerChange.parse(await self._about_triggers(post_request("triggers", **body)))
        if change.warning:
            log.warning("%s", change.warning)
        return change

    async def remove_trigger(self, name: str) -> TriggerChange:
        """End a trigger, or raise NotFound. Its items stay."""
        if not name.strip(".") or "/" in name:  # The node would take it for another route.
            raise ValueError(f"{name!r} is not the name of a trigger: list them with board.triggers()")
        return TriggerChange.parse(await self._about_triggers(Request("DELETE", f"triggers/{name}")))

    async def triggers(self) -> list[Trigger]:
        """List the triggers by name."""
        return [Trigger.parse(row) for row in (await self._about_triggers(get("triggers")))["triggers"]]

    async def _about_triggers(self, request: Request) -> Object:
        with needs_new_node("0.4.0", "feature level 4"):
            answer = await self._send(request)
        if answer.get("outcome", "ok") != "ok":  # A hook can answer with a conflict.
            raise Error(answer)
        return answer
