"""Digests, which summarize old messages of the transcript, and queries about the proposals that agents discuss.

A *desk* is a named channel in the transcript.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Self

from ._client import Client
from ._records import Object, Record, Result
from ._request import get, post


@dataclass(frozen=True, kw_only=True)
class DigestPlan(Record):
    """The messages from `first` to `through`, which the next digest covers. `text` has them, quoted for a model."""

    due: bool
    first: int
    through: int
    rows: int
    hash: str
    text: str = ""
    desk: str | None = None
    thread: int | None = None


@dataclass(frozen=True, kw_only=True)
class Standing(Record):
    """The support for one topic."""

    topic: str
    supporters: list[str]
    weight: int
    refuted_by: list[str]
    carried: bool


@dataclass(frozen=True, kw_only=True)
class Standings(Record):
    """The state of a desk's deliberation as of message `at`. `carried` names the topics with enough support.

    Votes up to the message `uncounted_through` do not count, because they are outside `window` or archived.
    """

    at: int
    consensus: str
    carried: list[str]
    standings: list[Standing]
    uncounted_through: int = 0

    @classmethod
    def parse(cls, members: Object) -> Self:
        return replace(super().parse(members), standings=[Standing.parse(row) for row in members["standings"]])


@dataclass(frozen=True, kw_only=True)
class Expert(Record):
    """How much an agent knows about a topic."""

    topic: str
    agent: str
    weight: int
    deferred: bool


@dataclass(frozen=True, kw_only=True)
class Bid(Record):
    """How urgently an agent should speak, and why."""

    agent: str
    urge: int
    reason: str


@dataclass(frozen=True, kw_only=True)
class Bids(Record):
    """`next` is the agent who should speak, or ""."""

    next: str
    bids: list[Bid]

    @classmethod
    def parse(cls, members: Object) -> Self:
        return replace(super().parse(members), bids=[Bid.parse(row) for row in members["bids"]])


class DeliberationCalls(Client):
    async def plan_digest(
        self,
        *,
        desk: str | None = None,
        thread: int | None = None,
        fold_after: int | None = None,
        fold_chars: int | None = None,
    ) -> DigestPlan:
        """Find the messages to summarize next. If the plan is `due`, pass it to `post_digest` with a summary."""
        where = {"desk": desk, "thread": thread}
        plan = await self._send(
            get("transcript/digest", **where, fold_after=fold_after, fold_chars=fold_chars, fenced=True)
        )
        return DigestPlan.parse(plan | where | {"first": plan["from"]})

    async def post_digest(self, plan: DigestPlan, text: str, *, pinned: Sequence[int] = ()) -> Result:
        """Post the summary of a plan's messages. `pinned` lists those that must not be forgotten."""
        covered = {"from": plan.first, "through": plan.through, "hash": plan.hash}
        return await self._write(
            post("transcript/digest", text=text, desk=plan.desk, thread=plan.thread, pinned=pinned, **covered),
            "call board.plan_digest again, and summarize that plan if it is due",
        )

    async def standings(
        self,
        *,
        desk: str | None = None,
        at: int | None = None,
        window: int | None = None,
        threshold: int | None = None,
        ungrounded: bool = False,
        evidential: bool = False,
        refutation_cap: int | None = None,
    ) -> Standings:
        """Count the support for each topic. The options are those of `raftboard transcript standings`."""
        quorum = dict(threshold=threshold, ungrounded=ungrounded, evidential=evidential, refutation_cap=refutation_cap)
        return Standings.parse(await self._send(get("transcript/standings", desk=desk, at=at, window=window, **quorum)))

    async def directory(
        self, *, desk: str | None = None, at: int | None = None, window: int | None = None
    ) -> list[Expert]:
        """Show who knows about which topic."""
        answer = await self._send(get("transcript/directory", desk=desk, at=at, window=window))
        return [Expert.parse(row) for row in answer["rows"]]

    async def bids(
        self,
        members: Sequence[str] | Mapping[str, int] = (),
        *,
        desk: str | None = None,
        at: int | None = None,
        window: int | None = None,
        threshold: int | None = None,
    ) -> Bids:
        """Show who should speak next.

        `members` lists the agents that may speak. As a mapping, it also gives the urge that each needs to speak.
        """
        if isinstance(members, Mapping):
            members = [f"{agent}={urge}" for agent, urge in members.items()]
        request = get("transcript/bids", member=members, desk=desk, at=at, window=window, threshold=threshold)
        return Bids.parse(await self._send(request))
