"""Messages by name, questions to a person, news, and who is on the board."""

import asyncio
from collections.abc import AsyncIterator, Callable, Sequence
from dataclasses import dataclass, field, replace
from typing import Protocol, Self

from ._claiming import Grant, separate_job
from ._client import Client
from ._config import setting
from ._engine import log, now
from ._errors import Error, RateLimited, Unavailable, refused
from ._holding import Hold, JobAgent
from ._records import Object, Record, Result, millis
from ._request import Request, get, post
from ._watch import POLL_TIME

MAX_AGENTS = 1000  # Of one answer.


@dataclass(frozen=True, kw_only=True)
class Sent(Record):
    """A message that was sent. `absent` names the recipients that have left or ended, or are unknown."""

    message: int
    absent: list[str] = field(default_factory=list, hash=False)


@dataclass(frozen=True, kw_only=True)
class Message(Record):
    """A message of an inbox. `text` is what the transcript has, so it begins with a mention of each recipient."""

    number: int
    sender: str
    to: list[str] = field(hash=False)
    text: str
    at: str
    reply_to: int = 0
    person: bool = False
    from_item: str = ""  # The item that its sender worked on.

    @classmethod
    def parse(cls, members: Object) -> Self:
        return replace(super().parse(members | {"number": members["message"], "sender": members["from"]}), json=members)


@dataclass(frozen=True, kw_only=True)
class News(Record):
    """What has happened that concerns you. It is true if something is new since you last asked.

    `unread` counts your messages, new or not, until you have read them.
    `sent_back` lists your results that a retry has sent back, each with its `key` and `by` whom.
    `plan` lists the changes that others made to the plan or the objective, each with `key`, `version` and `author`.
    `invalidated` lists the invalidated sources of your work, each with its `ref`, `by` whom, and what it was `used_in`.
    """

    rev: int
    fresh: bool
    unread: int
    senders: list[str] = field(hash=False)
    sent_back: list[Object] = field(hash=False)
    plan: list[Object] = field(hash=False)
    more_sent_back: int = 0
    more_plan: int = 0
    invalidated: list[Object] = field(default_factory=list, hash=False)
    more_invalidated: int = 0

    def __bool__(self) -> bool:
        return self.fresh


@dataclass(frozen=True, kw_only=True)
class Agent(Record):
    """Somebody on the board. `status` is asking, working, waiting, idle or gone. Each list is cut after ten entries."""

    name: str
    status: str
    items: list[str] = field(hash=False)
    held: int
    paths: list[str] = field(hash=False)
    locks: int
    waits_for: list[str] = field(hash=False)
    waits_for_paths: list[str] = field(hash=False)
    unread: int
    sessions: int
    question: int = 0
    last_seen: str = ""


class _Attempt(Protocol):
    """A lease of either client."""

    @property
    def key(self) -> str: ...

    @property
    def generation(self) -> int: ...


def acting_job(client: Client) -> Hold | None:
    """Return the lease of `lease.board`, or else that of the caller's job if this is an agent of its own."""
    return client._job.hold if client._job else separate_job(client._session)


def _job(client: Client, lease: _Attempt | None) -> Object:
    """The query for the inbox of a lease's attempt, or of the job that the caller runs in."""
    if lease is not None:
        return {"item": lease.key, "generation": lease.generation}
    if hold := acting_job(client):
        return {"item": hold.name, "generation": hold.grant["generation"]}
    key = setting(None, "KEY") or setting(None, "BATCH_ITEM")
    return {"item": key, "generation": setting(None, "GENERATION") or None} if key else {}


def _listener(client: Client, lease: _Attempt | None) -> JobAgent | None:
    """Return the agent of the caller's job, if that job has its own position in the news."""
    hold = lease._hold if isinstance(lease, Grant) else acting_job(client)
    return hold.agent if hold and hold.separate else None


def _check_wait(wait: float) -> None:
    if not wait >= 0:
        raise ValueError("wait must be 0 or more seconds")


class InboxCalls(Client):
    async def send(
        self,
        to: str | Sequence[str],
        text: str,
        *,
        reply_to: int | None = None,
        person: bool = False,
        lease: _Attempt | None = None,
        idempotency_key: str | None = None,
    ) -> Sent:
        """Send a message to names, to the keys of items, or to "all". "human" reaches a person. It is not private.

        If the sender is a job, replies also reach later attempts at its item. The sender is a job if you pass `lease`,
        in a worker's job, and under `raftboard work`.

        >>> with raftboard.connect(name="ann") as ann, raftboard.connect(name="ben") as ben:
        ...     sent = ann.send("ben", "The parser is yours.")
        ...     [(message.sender, message.text) for message in ben.inbox()]
        [('ann', '@ben The parser is yours.')]
        """
        request = post("inbox", to=[to] if isinstance(to, str) else [*to], text=text, reply_to=reply_to, person=person)
        request = replace(request, query={"item": _job(self, lease).get("item")})
        sent = Sent.parse(await self._accepted(replace(request, key=idempotency_key or None)))
        if warning := sent.json.get("warning"):
            log.warning("%s", warning)
        if sent.absent:
            log.warning(
                "nobody called %s is here: message %d waits in that inbox", " or ".join(sent.absent), sent.message
            )
        return sent

    async def reply(self, message: int, text: str, *, person: bool = False, idempotency_key: str | None = None) -> Sent:
        """Answer the message with this number. Its author gets the answer.

        A question to "human" stays open until somebody replies with `person=True`, which says that a person answers.
        """
        return await self.send((), text, reply_to=message, person=person, idempotency_key=idempotency_key)

    async def ask(
        self, to: str | Sequence[str], text: str, *, wait: float = 600, lease: _Attempt | None = None
    ) -> Message | None:
        """Send a message and return the first answer, or None after `wait` seconds.

        Only a reply with `person=True` answers a question to "human".
        An answer also arrives in your inbox, so one that comes too late is not lost.
        """
        _check_wait(wait)
        sent = await self.send(to, text, lease=lease)
        page = await self._poll("inbox", {"answers_to": sent.message, "limit": 1}, wait, _has_messages)
        return Message.parse(page["messages"][0]) if page["messages"] else None

    def answers(self, message: int, *, wait: float = 0) -> AsyncIterator[Message]:
        """Iterate over what others have answered to a message, until `wait` seconds pass without another answer."""
        return self._messages("inbox", {"answers_to": message}, wait)

    def questions(self, *, wait: float = 0) -> AsyncIterator[Message]:
        """Iterate over the messages to "human" that wait for a person, until `wait` seconds pass without another."""
        return self._messages("questions", {}, wait)

    async def inbox(
        self,
        *,
        wait: float = 0,
        peek: bool = False,
        after: int | None = None,
        of: str | None = None,
        lease: _Attempt | None = None,
    ) -> AsyncIterator[Message]:
        """Iterate over your unread messages, the oldest first, until `wait` seconds pass without another.

        A message is marked as read when your loop asks for the next one. So after a crash, an exception
        or a `break`, it comes again, unless you have passed it to `mark_read`.

        With `peek`, `after` or `of`, nothing is marked as read. `after` begins behind the message with that number,
        and includes messages that were read. `of` reads the inbox of another name.

        A job has an inbox of its own. It has all messages to the job's item, and those to your name or to all since the
        attempt began. You get that inbox if you pass `lease`, in a worker's job, and under `raftboard work`.
        `mark_read` and `news` take `lease` too.
        """
        whose = _job(self, lease) if of is None else {"name": of}
        async for message in self._messages("inbox", {"after": after} | whose, wait):
            yield message
            if not peek and after is None and of is None:
                await self.mark_read(message.number, lease=lease)

    async def mark_read(self, through: int = 0, *, news: int = 0, lease: _Attempt | None = None) -> Result:
        """Mark your messages as read up to the number `through`, or your news up to the revision `news`."""
        if news and (job := _listener(self, lease)):
            job.news_rev = max(job.news_rev, news)
        request = replace(post("inbox/read", through=through, through_rev=news), query=_job(self, lease))
        return Result.parse(await self._accepted(request))

    async def news(self, *, wait: float = 0, peek: bool = False, lease: _Attempt | None = None) -> News:
        """Return what has happened since the last call under your name, and wait if nothing has.

        With `peek`, the news stays fresh until you call `mark_read(news=news.rev)`.
        """
        _check_wait(wait)
        query = _job(self, lease)
        job = _listener(self, lease)
        if job:
            query["after_rev"] = job.news_rev = await self._run(job.news_position())
        news = News.parse(await self._poll("news", query, wait, lambda answer: answer["fresh"]))
        if news and not peek:
            await self.mark_read(news=news.rev, lease=lease)
        return news

    async def who(self, *, limit: int | None = None) -> list[Agent]:
        """List who is on the board or has left it within the last hour, and what each one does.

        `limit` keeps only so many of those that were seen last. Without it, more than 1,000 agents raise an Error.
        """
        if limit is not None and not 1 <= limit <= MAX_AGENTS:
            raise ValueError(f"limit must be from 1 to {MAX_AGENTS}")
        answer = await self._send(get("who", limit=limit or MAX_AGENTS))
        if limit is None and answer["total"] > len(answer["agents"]):
            message = f"the board lists only {len(answer['agents'])} of its {answer['total']} agents"
            raise Error.make("too_large", message, f"pass limit={MAX_AGENTS} for those that were seen last")
        return [Agent.parse(row) for row in answer["agents"]]

    async def _accepted(self, request: Request) -> Object:
        """Send a write, and raise unless its outcome is "ok"."""
        answer = await self._send(request)
        if answer["outcome"] != "ok":  # A hook can answer with a conflict.
            raise refused(answer)
        return answer

    async def _messages(self, path: str, query: Object, wait: float) -> AsyncIterator[Message]:
        _check_wait(wait)
        while rows := (await self._poll(path, query, wait, _has_messages))["messages"]:
            for row in rows:
                yield Message.parse(row)
            query = query | {"after": rows[-1]["message"]}

    async def _poll(self, path: str, query: Object, wait: float, enough: Callable[[Object], bool]) -> Object:
        """Repeat a long poll until its answer is enough or the wait is over. The wait outlasts an outage."""
        deadline = now() + wait
        while True:
            poll = max(0, min(POLL_TIME, deadline - now()))
            request = Request("GET", path, query=query | {"wait_ms": millis(poll)}, wait=poll)
            try:
                answer = await self._send(request)
            except (Unavailable, RateLimited) as error:
                if now() >= deadline:
                    raise
                log.warning("the wait goes on after an error: %s", error)
                await self._run(asyncio.sleep(1))
                continue
            if enough(answer) or now() >= deadline:
                return answer


def _has_messages(page: Object) -> bool:
    return bool(page["messages"])
