"""Reads the results of a queue, counts the items that were removed from it, and waits for the result of one item."""

import asyncio
import heapq
import math
import pickle
from collections import Counter
from collections.abc import AsyncIterator
from dataclasses import dataclass, replace
from tempfile import SpooledTemporaryFile
from typing import Any, Literal

from ._client import Client
from ._engine import backoff, log, now
from ._errors import Error, RateLimited, Unavailable, standing_hint
from ._patterns import queue_pattern, warn_of_nested
from ._records import ItemResult, Object, Record, millis
from ._request import Request, get
from ._rules import Queue, count_again_in
from ._triggers import TriggerWait

SPOOL_BYTES = 16 << 20
SHORTEST_PAUSE = 0.01  # The seconds between the first counts of a wait.


@dataclass(frozen=True, kw_only=True)
class Removed(Record):
    """The number of a pattern's items that were removed, by a purge, an erasure or retention.

    It is false if no removed item is known. The number is exact if the two bounds are equal and it is not `incomplete`.
    """

    at_least: int
    at_most: int
    incomplete: bool

    def __bool__(self) -> bool:
        return self.at_most > 0 or self.incomplete

    def __str__(self) -> str:
        if self.incomplete:
            return f"at least {self.at_least}" if self.at_least else "an unknown number"
        return f"between {self.at_least} and {self.at_most}" if self.at_most > self.at_least else str(self.at_least)


def _removed(page: Object) -> Removed:
    count = page.get("removed", 0)
    return Removed.parse(
        {
            "at_least": count,
            "at_most": page.get("removed_at_most", count),
            "incomplete": page.get("removed_incomplete", False),
        }
    )


def _count_all_done(pattern: str, queue: Queue, outdated: bool) -> int:
    """Count the results of a queue, and raise unless all items have one and no more are to come."""
    withdrawn = Counter(queue.withdrawn)
    withheld = {} if outdated else {standing: withdrawn[standing] for standing in ("outdated", "invalidated")}
    # A trigger posted the moot items for results that were withdrawn. It posts others instead, so nothing is lacking.
    counts = dict(queue.counts) | {"cancelled": queue.counts["cancelled"] - withdrawn["moot_cancelled"]} | withheld
    if withheld:  # The board counts erased results among the invalidated ones.
        counts |= {"invalidated": withdrawn["invalidated"] - withdrawn["erased"], "erased": withdrawn["erased"]}
    lacks = [f"{count} {status}" for status, count in counts.items() if count and status != "done"]
    if queue.open:
        lacks.append("the queue is open")
    # Feeders that were posted after a wait began are no reason, because a steady flow of work always has some.
    if any(queue.feeders.get(kind) for kind in ("awaited", "paused", "parked", "stuck")):
        lacks.append(queue.feeders["note"])
    if lacks:
        hint = (
            "pass wait=SECONDS to wait for those that can still run, unfinished=True to list them too, "
            "or partial=True if the done ones are enough"
        )
        # The remedy names the first, because a retry of the pattern would redo all, or would not mend an input.
        if withheld and (withdrawn["invalidated"] or withdrawn["without_input"]):
            hint = queue.withdrawn["remedy"]
        elif withheld.get("outdated") or withdrawn["outdated_jobs"]:
            hint = standing_hint("outdated", pattern)
        message = f"not all items of {pattern} are done: {', '.join(lacks)}"
        raise Error.make("wrong_state", message, hint, counts=queue.json["counts"])
    return queue.counts["done"] - sum(withheld.values()) - (0 if outdated else withdrawn["moot_done"])


class ResultCalls(Client):
    async def results(
        self,
        pattern: str,
        *,
        order: Literal["key", "posted"] = "key",
        unfinished: bool = False,
        partial: bool = False,
        outdated: bool = False,
        wait: float = 0,
    ) -> AsyncIterator[ItemResult]:
        """Iterate over the items with their results, in the order of their keys or of their posting.

        If some are not done, including parked and cancelled ones, it raises an Error with the code "wrong_state"
        before the first row. So it does if the queue is open, or if triggers will post to it when other items are done.
        `partial` leaves those out instead, and `unfinished` lists the existing ones too, each with its
        `status` and `reason`. For the order of posting, all rows are first read into a temporary file.
        A warning is logged if items were removed.

        An item whose result is outdated or invalidated counts as not done. With `outdated`, it is listed with that
        result, and its `standing` says which.

        With `wait`, it first waits until no item can end by itself any more and the queue is not open.
        It also waits for items whose completion will make a trigger post to the pattern, if they exist now and can run.
        It raises an Error with the code "timeout" if that takes more than so many seconds.
        """
        if order not in ("key", "posted"):
            raise ValueError('order must be "key" or "posted"')
        if not wait >= 0:
            raise ValueError("wait must be 0 or more seconds")
        if partial and unfinished:
            raise ValueError("unfinished lists the items that are not done, and partial leaves them out: pass only one")
        pattern = await self._run(queue_pattern(self._session, pattern))
        triggers, unlisted = TriggerWait(pattern), 0
        # The count comes before the rows. Otherwise it would miss an item that ends behind a page that has been read.
        ended = await self._await_end(pattern, wait, triggers) if wait else None
        if not (partial or unfinished):
            queue = await triggers.count(self._send) if ended is None else ended
            unlisted = _count_all_done(pattern, queue, outdated)
            if not (unlisted or wait or queue.withdrawn):
                log.warning("no item matches %s, so there are no results", pattern)
        rows = self._result_rows(pattern, unfinished, outdated)
        async for row in _as_posted(rows) if order == "posted" else rows:
            unlisted -= 1
            yield ItemResult.parse(row | {"status": row["standing"]} if "standing" in row else row)
        if unlisted > 0:  # An item may have been retried before its page was read.
            _count_all_done(pattern, await triggers.count(self._send), outdated)

    async def removed(self, pattern: str) -> Removed:
        """Count the items of a pattern that were removed, and so are missing from `results`."""
        return _removed(await self._send(get("results", pattern=pattern, limit=1)))

    async def _await_end(self, pattern: str, wait: float, triggers: TriggerWait) -> Queue:
        waiting_since = now()
        deadline = waiting_since + wait
        while True:
            began = now()
            try:
                queue = await triggers.count(self._send)
            except (Unavailable, RateLimited) as error:
                if now() >= deadline:
                    raise
                log.warning("the wait for the results of %s goes on after an error: %s", pattern, error)
            else:
                if not (queue.left or queue.open or queue.feeders.get("awaited")):
                    break
                triggers.explain(queue)
                if now() >= deadline:
                    message = f"after {wait:g} s, {pattern} has {queue.left} unfinished items"
                    if "note" in queue.feeders:
                        message += ", and " + queue.feeders["note"]
                    hint = "the queue is open, so wait longer or call finish_queue" if queue.open else "wait longer"
                    raise Error.make("timeout", message, hint, **queue.json)
            # A pause is at most a quarter of the wait so far, so that short work is not made to look long.
            pause = min(count_again_in(now() - began), SHORTEST_PAUSE + (now() - waiting_since) / 4)
            await self._run(asyncio.sleep(min(pause, deadline - now())))
        triggers.note_feeders(queue)
        if not any(queue.counts.values()):
            log.warning("no item matches %s, so there is nothing to wait for", pattern)
        without = queue.counts["parked"], queue.counts["cancelled"], queue.stuck
        if any(without):
            log.warning("%s has items without a result: %d parked, %d cancelled and %d stuck", pattern, *without)
        return queue

    async def _result_rows(self, pattern: str, unfinished: bool, outdated: bool) -> AsyncIterator[Object]:
        request = get("results", pattern=pattern, unfinished=unfinished or None, outdated=outdated or None, limit=1000)
        warned = found_any = False
        while True:
            page = await self._send(request)
            if (removed := _removed(page)) and not warned:
                causes = "purge, erase, keep_done or keep_ms"
                log.warning("the results of %s lack items that %s has removed: %s", pattern, causes, removed)
                warned = True
            for row in heapq.merge(page["results"], page.get("unfinished", ()), key=lambda row: row["key"]):
                for warning in (*row.get("input_warnings", ()), *row.get("result_warnings", ())):
                    log.warning("%s: %s", row["key"], warning)
                found_any = True
                yield row
            if "next" not in page:
                break
            request = replace(request, query=request.query | {"after": page["next"]})
        await self._run(warn_of_nested(self._session, pattern, found_any=found_any))


async def _as_posted(rows: AsyncIterator[Object]) -> AsyncIterator[Object]:
    """Sort on disk, since the results of a large queue need not fit in memory."""
    with SpooledTemporaryFile(SPOOL_BYTES) as spool:
        places = []
        async for row in rows:
            places.append((row["posted_pos"], spool.tell()))  # Equal positions stay in the order of keys.
            pickle.dump(row, spool)
        for _, offset in sorted(places):
            spool.seek(offset)
            yield pickle.load(spool)


# The result of one item

QUIET_WAIT = 3.0  # The seconds of the first poll. Only after it is the cause of a wait logged.
POLL_TIME = 20.0  # The seconds of each later poll.


def deadline_after(timeout: float | None) -> float:
    if timeout is not None and not timeout >= 0:
        raise ValueError("timeout must be 0 or more seconds, or None to wait without end")
    return math.inf if timeout is None else now() + timeout


class ResultWaitCalls(Client):
    async def result(self, key: str, timeout: float | None = None, *, outdated: bool = False) -> Any:
        """Wait until an item is done, and return the value of its result. The wait outlives outages.

        It raises an Error with the code "wrong_state" if the item or a prerequisite is parked or cancelled, and
        NotFound if the item is missing or was removed. After `timeout` seconds, the code is "timeout" and the item
        stays. Each has the key in `json["key"]`. If no worker runs the item, the reason is logged after a few seconds.

        A result that is outdated or invalidated raises "wrong_state" too, unless you pass `outdated=True`.
        """
        if not isinstance(key, str):
            raise TypeError("result takes an item's key: pass what post_to returns, or the `.key` of what post returns")
        return await self._await_result(key, deadline_after(timeout), since=None, outdated=outdated)

    async def _await_result(self, key: str, deadline: float, since: int | None, outdated: bool = False) -> Any:
        """Poll until the item is done.

        `since` is a revision at which the item existed. With it, the board can tell this item from a later one that
        has the same key.
        """
        # `told` has the causes of waiting that need no further warning. A running item needs none at all.
        told = {"running"}
        poll_time = QUIET_WAIT
        failures = 0
        while True:
            try:
                answer = await self._poll_result(key, max(0, min(poll_time, deadline - now())), since, outdated)
            # An outage counts as a poll that timed out. Raising NotDone would tell the caller that it may post again.
            except (Unavailable, RateLimited) as error:
                answer = {"outcome": "timeout", "field": "outage", "message": f"{key} cannot be read: {error.message}"}
                await self._run(asyncio.sleep(min(backoff(failures), deadline - now())))
                failures += 1
            if answer.get("outcome") != "timeout":
                for warning in answer.get("warnings", ()):
                    log.warning("%s: %s", key, warning)
                return answer["result"]
            cause, message = answer["field"], answer["message"]
            if cause == "unserved":
                pattern = f"{key.rpartition('/')[0]}/**" if "/" in key else key
                worker = self._for_caller(f"`board.work({pattern!r}, function)`")
                message = f"{message.rstrip('.')}; start a worker in another process with {worker}"
            if now() >= deadline:
                hint = self._for_caller(f"the item stays: wait longer with `board.result({key!r})`")
                raise Error.make("timeout", message, hint, key=key, field=cause)
            if cause not in told:
                told.add(cause)
                log.warning("still waiting: %s", message)
            since = answer.get("rev") or since
            poll_time = POLL_TIME

    async def _poll_result(self, key: str, wait: float, since: int | None, outdated: bool) -> Object:
        query = {"wait_ms": millis(wait), "since": since, "outdated": outdated or None}
        request = Request("GET", f"results/{key}", query=query, wait=wait)
        try:
            return await self._send(request)
        except Error as error:
            error.json.setdefault("key", key)
            status = error.json.get("field") if error.code == "wrong_state" else ""
            if status in ("outdated", "invalidated"):
                error.hint = error.json["hint"] = self._for_caller(standing_hint(status, key))
            elif status in ("parked", "cancelled"):
                hint = f"fix the cause, and put the item back with `board.retry({key!r}, status={status!r})`"
                error.hint = error.json["hint"] = self._for_caller(hint)
            raise
