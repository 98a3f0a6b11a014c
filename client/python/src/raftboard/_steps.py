"""Reads and stores the steps of an item.

The coroutines run on the engine, which is the client's background thread, so pass them to a Runner.
"""

import asyncio
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Any

from ._causes import RetryAfter, StopWork
from ._engine import backoff, log
from ._errors import Error, LeaseLost, RateLimited, Unavailable, UnknownOutcome
from ._holding import Hold
from ._records import Object, encode
from ._request import Request, get

GRAPH_PREFIX = "__langgraph__/"


async def read(hold: Hold, names: Sequence[str] | None = None, **query: Any) -> list[Object]:
    """Return the rows of these names, or of a `prefix`, sorted by name. `after`, `limit` and `values` narrow them."""
    if loss := hold.loss():  # Nothing renews the lease any more, so no step may begin.
        raise loss
    path = f"claims/{hold.grant['lease']}/steps"
    limit = query.get("limit")
    rows = []
    while True:
        page = await send_patiently(hold, hold.loss, get(path, name=names, **query))
        rows += page["steps"]
        if not page.get("next") or (limit and len(rows) >= limit):
            return rows[:limit]
        query["after"] = page["next"]


async def store(hold: Hold, steps: Mapping[str, bytes], forget: Sequence[str] = ()) -> Object:
    """Store encoded values and forget others in one commit, which takes up to 256 names and 1 MiB."""
    rows = b",".join(b'{"name":%b,"value":%b}' % (encode(name), value) for name, value in steps.items())
    body = b'{"steps":[%b],"forget":%b}' % (rows, encode(list(forget)))
    with hold.handing_in():
        try:
            answer = await send_with_counts(hold, Request("POST", f"claims/{hold.grant['lease']}/steps", body))
        except Error as error:
            if error.code in ("too_large", "bad_request", "bad_encoding"):
                hold.unfit_values.append(error)
            raise
        if answer["outcome"] != "ok":  # A hook can answer with a conflict.
            raise Error(answer)
        return answer


async def send_with_counts(hold: Hold, request: Request) -> Object:
    """Send a request together with the attempt's unsent counts, so that no crash keeps a result and loses its cost."""
    send = partial(send_patiently, hold, hold.final_loss)
    if not (totals := hold.attempt_log.unsent_totals()):
        return await send(request)
    try:
        # Merge the two JSON objects: drop the closing brace of the counts, and the opening one of the body.
        return await send(replace(request, body=b"%b,%b" % (encode(totals.json())[:-1], request.body[1:])))
    finally:
        hold.attempt_log.resend_if_newer_than(totals)


async def send_patiently(hold: Hold, loss: Callable[[], LeaseLost | None], request: Request) -> Object:
    """Keep trying until `loss` returns an error, because neither an outage nor a full board is a fault of the item."""
    worker = hold.workspace.worker
    failures = 0
    while True:
        try:
            await hold.flush_additions()
            return await hold.session.send(request)
        except LeaseLost as error:
            if not hold.ending:
                await hold.refused(error)
            raise
        except Error as error:
            full = error.code == "limit_board_bytes"
            if not (full or isinstance(error, Unavailable | RateLimited)):
                raise
            if lost := loss():
                raise lost from error
            if worker and worker.stopping():
                raise RetryAfter(0, "the worker stopped while a step waited for the board") from error
            if worker and worker.until_empty and full:
                raise StopWork(f"the board has no room for a step of {hold.name}: {error}") from error
            key = request.key
            if isinstance(error, UnknownOutcome):  # The repeat must have the idempotency key that was sent.
                key = error.idempotency_key
            elif full:  # The repeat gets a new key, since the old one could bring the same refusal back.
                key = None
            request = replace(request, key=key)
            if not failures:
                log.warning("a step of %s waits for the board: %s", hold.name, error)
        await asyncio.sleep(backoff(failures))
        failures += 1
