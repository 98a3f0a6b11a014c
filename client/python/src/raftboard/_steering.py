"""Cancelling, retrying, editing and accepting items."""

from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Any

from ._backlog import key_list
from ._client import Client
from ._disk import Attach, Hidden
from ._engine import log
from ._errors import Refused, refused
from ._records import Object, Record, encode, given, millis
from ._request import Request
from ._transfer import Progress

STEERING_TIME = 600.0  # The node changes all selected items within one request, however many there are.

_UNCHANGED: Any = ...  # The default of `value` in `edit`. None cannot be that, because it is a valid value.


@dataclass(frozen=True, kw_only=True)
class Steered(Record):
    """What `cancel`, `retry` or `edit` did. After a dry run, it is false if selected items would have to stay.

    `dependents` counts the items that were cancelled or redone along with the `changed` ones. `held` counts the leases
    that the call has ended, or for an edit the held items that it left alone. `forbidden` counts the items that you may
    not change. `skipped` counts the items that a retry left alone, because they have lost their input or a
    prerequisite, would wait for themselves, or exceed `max_rounds`.

    To retry a done item is to *send back* its result.
    """

    changed: int
    dependents: int = 0
    held: int = 0
    forbidden: int = 0
    skipped: int = 0
    done: int = 0  # Changed items that an edit found done. They keep their results until you retry them.
    outdated: int = 0  # Done, held and triggered items that still rest on a result which a retry has sent back.
    outdated_keys: list[str] = field(default_factory=list, hash=False)  # The first ten.
    withdrawn: int = 0  # Items that triggers had posted for such a result, and that the retry cancelled.
    children: int = 0  # They were cancelled along with their parents.
    children_left: int = 0  # Unfinished items that the cancelled ones have as children, or waited for.
    children_left_keys: list[str] = field(default_factory=list, hash=False)  # The first ten.
    dry_run: bool = False
    left_alone: int = 0  # All selected items that had to stay as they are.

    def __bool__(self) -> bool:
        return not self.left_alone


def _warn_of_surprises(verb: str, selected: str, body: Object, answer: Object, steered: Steered) -> None:
    """Warn of outcomes that the caller may not expect. `selected` names the selection, and `body` is the request's."""
    if steered.done:
        again = 'they keep their results, so run them again with board.retry(status="done")'
        log.warning("edit found %d of the items of %s done already: %s", steered.done, selected, again)
    if steered.children_left:
        how = "by their keys" if "children" in body else "by their keys, or pass children=True"
        left = f"{steered.children_left} children or awaited items ({', '.join(steered.children_left_keys)})"
        log.warning("cancelling %s leaves %s: cancel them %s", selected, left, how)
    if answer.get("children_unknown"):
        log.warning("cancelling %s may leave children: list them with board.children(key)", selected)
    if steered.outdated:
        redo = "redo them with board.retry(keys, outdated=True), or keep them with board.accept_items(keys)"
        log.warning("the retry leaves %d items outdated (%s): %s", steered.outdated, steered.outdated_keys, redo)
    if not any((steered.left_alone, steered.changed, steered.dependents, steered.withdrawn, steered.children)):
        log.warning("%s found no item to change in %s: check the keys and their status", verb, selected)


class SteeringCalls(Client):
    async def cancel(
        self,
        items: str | Sequence[str],
        *,
        reason: str = "",
        dependents: bool = False,
        children: bool = False,
        status: str | Sequence[str] | None = None,
        dry_run: bool = False,
        idempotency_key: str | None = None,
    ) -> Steered:
        """Withdraw the unfinished items of a key, a pattern or a list of keys. Their holders lose their leases.

        `dependents` also cancels the items that need them. `status` selects only items with that status,
        and `dry_run` only counts. A single key that cannot be changed raises an Error. Otherwise such
        items raise Refused, after the others have been changed. Its `json` has the counts.

        `children` also cancels what their jobs have posted with `child=True`, and the children of those, even
        below items that are done or cancelled. Otherwise these go on, and a warning names them.
        """
        body = given(reason=reason or None, dependents=dependents or None, children=children or None)
        return await self._steer("cancel", items, status, dry_run, idempotency_key, body)

    async def retry(
        self,
        items: str | Sequence[str],
        *,
        status: str | Sequence[str] | None = "parked",
        note: str = "",
        dependents: bool = False,
        forget_steps: bool = False,
        outdated: bool = False,
        from_step: str | None = None,
        dry_run: bool = False,
        idempotency_key: str | None = None,
    ) -> Steered:
        """Put parked items back into the queue, or those whose `status` is cancelled, done or delayed.

        The next claimant finds the note and the earlier result in `lease.retried`. With `dependents`, the done and held
        items that used such an earlier result are redone too, whether this retry or a former one has withdrawn it.
        With `forget_steps`, the items start afresh instead of resuming after their stored steps. If you also pass
        `status=None`, the items that wait in the queue start afresh too. See `cancel` for the rest.

        `outdated` selects the outdated items instead of a status, and also redoes the outdated ones that they were
        made from. `from_step` makes the job of one key forget the step or wait of that name, and all that came after.
        """
        if from_step == "":
            raise ValueError("from_step is empty: give the name of a step, or leave it out")
        if outdated and status == "parked":  # The default is no choice of the caller's.
            status = None
        needs_no_status = forget_steps or outdated or from_step
        if status is None and not needs_no_status:
            status = "parked"  # Without a status, a node of 0.6.0 only ends delays.
        body = given(note=note or None, dependents=dependents or None, forget_steps=forget_steps or None)
        body |= given(outdated=outdated or None, from_step=from_step)
        return await self._steer("retry", items, status, dry_run, idempotency_key, body)

    async def accept_items(
        self, items: str | Sequence[str], *, reason: str = "", dry_run: bool = False, idempotency_key: str | None = None
    ) -> Steered:
        """Make outdated items count as good, so that their results are handed on as they are.

        It also lets an item run that the board has parked because an input is gone or invalidated.
        See `cancel` for the rest.
        """
        return await self._steer("accept", items, None, dry_run, idempotency_key, given(reason=reason or None))

    async def edit(
        self,
        items: str | Sequence[str],
        *,
        priority: int | None = None,
        delay: float | None = None,
        needs: Sequence[str] | None = None,
        after: Sequence[str] | None = None,
        assignee: str | None = None,
        value: Any = _UNCHANGED,
        attach: Attach | None = None,
        hidden: Hidden = None,
        progress: Progress | None = None,
        reason: str = "",
        status: str | Sequence[str] | None = None,
        dry_run: bool = False,
        idempotency_key: str | None = None,
    ) -> Steered:
        """Change items that nobody holds. What you leave out stays as it is. See `cancel` for the rest.

        `delay` counts from now, and 0 ends a delay. `needs` and `after` replace their lists.
        The assignee "" lets anybody claim the item. `attach` replaces the files of the input, so []
        removes them. To keep some, add them from the `attachments` of its entry.
        """
        body = given(
            priority=priority,
            delay_ms=millis(delay),
            needs=None if needs is None else key_list("needs", needs),
            after=None if after is None else key_list("after", after),
            reason=reason or None,
            **{"for": assignee},
        )
        if value is not _UNCHANGED:
            body["value"] = value
        if attach is not None:
            body["attachments"] = [] if dry_run else await self._attach(attach, hidden, progress)
        return await self._steer("edit", items, status, dry_run, idempotency_key, body)

    async def _steer(
        self,
        verb: str,
        items: str | Sequence[str],
        status: str | Sequence[str] | None,
        dry_run: bool,
        key: str | None,
        body: Object,
    ) -> Steered:
        # An empty list may be the result of a computation. It must not select the usual statuses, as None does.
        if status is not None and not status:
            raise ValueError("status is empty: name a status, or leave it out for the usual ones")
        selection: Object = {"pattern": items} if isinstance(items, str) else {"keys": list(items)}
        if selection.get("keys") == []:
            return Steered.parse({"changed": 0, "dry_run": dry_run})
        statuses = [status] if isinstance(status, str) else list(status or ())
        data = encode(selection | given(status=statuses or None, dry_run=dry_run or None) | body)
        answer = await self._send(Request("POST", f"items/{verb}", data, wait=STEERING_TIME, key=key or None))
        if answer["outcome"] != "ok":  # A hook can answer with a conflict.
            raise refused(answer)
        why_skipped = "they have lost their input or a prerequisite, would wait for themselves, or exceed max_rounds"
        only_ends_delays = body.keys() <= {"delay_ms", "reason"} and body.get("delay_ms") == 0
        misses_held = verb == "edit" and not only_ends_delays  # A held item has no delay to end.
        left_alone = {
            "only their poster, an orchestrator or an operator may change them": answer.get("forbidden", 0),
            why_skipped: answer.get("skipped", 0),
            "they are held, so edit them once their attempts end": answer.get("held", 0) if misses_held else 0,
        }
        steered = Steered.parse(answer | {"left_alone": sum(left_alone.values())})
        if dry_run:
            return steered
        selected = items if isinstance(items, str) else "the given keys"
        _warn_of_surprises(verb, selected, body, answer, steered)
        if steered.left_alone:
            message = f"{verb} changed {steered.changed} of the items of {selected}, and left {steered.left_alone}"
            reasons = "; ".join(why for why, count in left_alone.items() if count)
            hint = f"{reasons}; catch raftboard.Refused if a part is enough"
            raise Refused(steered.json | {"outcome": "not_ready", "message": message, "hint": hint})
        return steered
