"""Waits for the result of one item."""

import asyncio
import math
from typing import Any

from ._client import Client
from ._engine import backoff, log, now
from ._errors import Error, RateLimited, Unavailable
from ._hints import standing_hint
from ._records import Object, millis
from ._request import Request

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
