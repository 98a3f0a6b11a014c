"""What a record rests on, and what rests on it."""

from dataclasses import dataclass, replace
from typing import Self

from ._client import Client
from ._errors import Error
from ._records import Entry, Invalidation, Object, Record, invalidation_in
from ._request import get


@dataclass(frozen=True, kw_only=True)
class Citation(Record):
    """A record that is `distance` citations away. If it is `gone`, the board knows only its `ref`."""

    ref: str
    distance: int
    author: str = ""
    time: str = ""
    source: str = ""
    gone: bool = False
    invalidated: Invalidation | None = None

    @classmethod
    def parse(cls, members: Object) -> Self:
        return replace(super().parse(members), invalidated=invalidation_in(members))


@dataclass(frozen=True, kw_only=True)
class Trace(Record):
    """A `record` without its value, what it `cites` and what it is `cited_by`, each with the nearest first.

    `readers` names who was shown it. `truncated` says that there was more than the board looks through.
    """

    record: Entry
    cites: list[Citation]
    cited_by: list[Citation]
    readers: list[str]
    truncated: bool


class TraceCalls(Client):
    async def trace(self, ref: str, *, partial: bool = False) -> Trace:
        """Follow the citations of a key, "KEY@VERSION" or "msg:17" in both directions, or raise NotFound.

        More than 10,000 records in one direction raise an Error. With `partial`, you get the nearest ones instead.
        """
        answer = await self._send(get("trace", ref=ref))
        if answer.get("truncated") and not partial:
            message = f"more is connected with {ref} than the board looks through"
            raise Error.make("too_large", message, "pass partial=True for the nearest ones, and trace those to go on")
        record = Entry.parse(answer["record"])
        # A plain key stands for its newest version, which may change between two pages. So ask for this version.
        # A ref with a colon, such as "msg:17", is not a key.
        if ref == record.key and ":" not in ref:
            ref = f"{ref}@{record.version}"
        if after := answer.pop("next", None):
            answer["rows"] += [row async for row in self._rows(get("trace", ref=ref, after=after), "rows")]
        # Drop duplicates. A citation that is added between two pages makes a row appear on both.
        rows = {row["ref"]: row for row in answer["rows"]}.values()
        return Trace(
            json=answer,
            record=record,
            cites=[Citation.parse(row) for row in rows if not row["cites_it"]],
            cited_by=[Citation.parse(row) for row in rows if row["cites_it"]],
            readers=list(dict.fromkeys(reader["principal"] for reader in answer["readers"])),
            truncated=answer.get("truncated", False),
        )
