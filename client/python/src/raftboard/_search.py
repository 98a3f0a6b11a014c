"""Ranked search."""

from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from typing import Self

from ._client import Client
from ._errors import Error
from ._records import Invalidation, Object, Record, invalidation_in
from ._request import Request, get

MAX_QUERY_BYTES = 4096
MAX_HITS = 1000  # Of one answer.


@dataclass(frozen=True, kw_only=True)
class Hit(Record):
    """A record that matches. Pass its `ref` in `cites`. `kind` is "entry", "input", "result", "message" or "file".

    `snippet` is its best passage, and `truncated` says that there is more. Scores compare only within one search.
    `superseded` says that something later has replaced it. The fields after it are as in Entry.
    """

    ref: str
    kind: str
    key: str
    author: str
    time: str
    score: float
    snippet: str
    truncated: bool = False
    summary: str = ""
    source: str = ""
    superseded: bool = False
    invalidated: Invalidation | None = None
    rests_on_invalidated: list[str] = field(default_factory=list, hash=False)
    rests_on_more: bool = False
    rests_on_unknown: bool = False
    outdated: bool = False

    @classmethod
    def parse(cls, members: Object) -> Self:
        return replace(super().parse(members), score=float(members["score"]), invalidated=invalidation_in(members))


@dataclass(frozen=True, kw_only=True)
class Hits(Record):
    """One page of hits, the best first. You can iterate over it and index it, and it is false if it is empty.

    `total` counts the matching records, out of all that were `searched`.
    `left_out` says in words what the search could not look at.
    `unmatched` has the words of the query that no record has.
    """

    hits: list[Hit]
    total: int
    searched: int
    left_out: list[str]
    rev: int
    unmatched: list[str] = field(default_factory=list)

    @classmethod
    def parse(cls, members: Object) -> Self:
        return replace(super().parse(members), hits=[Hit.parse(hit) for hit in members["hits"]])

    def __iter__(self) -> Iterator[Hit]:
        return iter(self.hits)

    def __len__(self) -> int:
        return len(self.hits)

    def __getitem__(self, index: int) -> Hit:
        return self.hits[index]


class SearchCalls(Client):
    async def search(self, text: str, *, pattern: str | None = None, limit: int = 10, offset: int = 0) -> Hits:
        """Rank entries, inputs, results, messages and shared files by plain words, of which any may match.

        With a `pattern`, only the matching keys are searched. `limit` is at most 1,000, and `offset` skips the best
        hits. Invalidated and superseded records come last. A snippet is another agent's text without any quoting, so
        give a model `view(about=text)` instead.

        >>> written = board.append("findings/db", "Two migrations deadlock on the orders table.")
        >>> [(hit.ref, hit.snippet) for hit in board.search("what deadlocks?")]
        [('findings/db@1', 'Two migrations deadlock on the orders table.')]
        """
        if limit < 1:  # The nodes read 0 as "not given".
            raise ValueError("limit must be 1 or more")
        return Hits.parse(await self._rank(get("find", text=text, pattern=pattern, limit=limit, offset=offset), "text"))

    async def _rank(self, request: Request, parameter: str) -> Object:
        size = len(request.query[parameter].encode())
        if size > MAX_QUERY_BYTES:  # A very long URL would be turned away before the node could say why.
            message = f"the query has {size} bytes, and the limit is {MAX_QUERY_BYTES}"
            raise Error.make("bad_request", message, "search for its most telling words", field=parameter)
        return await self._send(replace(request, wait=self._search_wait))

    @property
    def _search_wait(self) -> float:
        """How long a node may hold a search.

        A node queues searches, so this is long. A second try would lose the place in that queue, and the work so far.
        """
        return self._config.timeout
