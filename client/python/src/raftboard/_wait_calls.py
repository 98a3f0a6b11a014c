"""Shows what jobs wait for, and answers those that wait for a person."""

from collections.abc import AsyncIterator
from typing import Any

from ._client import Client
from ._engine import log
from ._records import Result, encode
from ._refusals import checked
from ._request import Request, get
from ._wait_records import Awaited, Wait


class JobWaitCalls(Client):
    async def waits(self, key: str) -> AsyncIterator[Wait]:
        """Iterate over the waits and sleeps of an item, sorted by name. A done item has none."""
        async for row in self._rows(get(f"waits/{key}"), "waits"):
            yield Wait.parse(row)

    async def awaited(self, key: str, name: str, *, values: bool = True) -> AsyncIterator[Awaited]:
        """Iterate over the items of one wait of an item, sorted by key."""
        async for row in self._rows(get(f"waits/{key}", name=name, values=values), "items"):
            yield Awaited.parse(row)

    async def children(self, key: str, *, values: bool = True) -> AsyncIterator[Awaited]:
        """Iterate over what the job of an unfinished item has posted with `child=True`."""
        async for row in self._rows(get(f"waits/{key}", children=True, values=values), "items"):
            yield Awaited.parse(row)

    async def asked(self, *, all: bool = False) -> AsyncIterator[Awaited]:
        """Iterate over the questions that a job waits for. Each is an item whose `assignee` must answer its `input`.

        `all` adds the other open questions, such as those whose job has timed out or is parked. They are `unawaited`.
        """
        async for row in self._rows(get("asked", all=all or None), "items"):
            yield Awaited.parse(row)

    async def answer(self, key: str | Awaited | Result, value: Any, *, idempotency_key: str | None = None) -> Result:
        """Complete an item that is assigned to you, with `value` as its result. Any refusal raises an Error.

        If `key` is what `asked` has returned, the answer is refused in case the question has changed since.
        If the job that asked has ended, or is parked or past its timeout, a warning says so.
        """
        if not isinstance(key, str | Awaited | Result):
            raise TypeError("answer takes the key of an item: answer a message with board.reply(number, text)")
        if isinstance(key, Awaited):
            key = key.input_ref or key.key
        body = encode({"key": key if isinstance(key, str) else key.key, "value": value})
        answer = await self._send(Request("POST", "items/answer", body, key=idempotency_key or None))
        result = checked(answer, hint="board.asked() lists the items that wait for an answer")
        if message := answer.get("message"):
            log.warning("%s", message)
        return result
