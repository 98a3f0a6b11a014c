"""Confines the calls of a job's `lease.board` to its worker's scope.

The board gives the job a credential that ends with its lease. The worker's own requests, such as renewals, steps and
late costs, stay under the worker's token.
"""

import asyncio
import re
import threading
from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from typing import Any

from ._causes import RetryAfter
from ._errors import Error, Forbidden, LeaseLost, NotDone, RateLimited, Unavailable, UnknownOutcome
from ._holding import Hold, send_patiently
from ._records import Object, encode
from ._request import Request, get, post
from ._session import Session, is_unknown_to_node

Patterns = str | Sequence[str]


def scope_patterns(scope: Patterns | None) -> list[str] | None:
    if scope is None:
        return None
    patterns: list[Any] = list(scope) if isinstance(scope, list | tuple | set | frozenset) else [scope]
    if not all(isinstance(pattern, str) for pattern in patterns):
        raise TypeError(f"scope is a pattern or a list of them, not {scope!r:.60}: write scope='findings/{{group}}/**'")
    return patterns


async def check_scope(session: Session, scope: Object) -> None:
    """Ask the board whether it would give out such credentials. Otherwise every job of the worker would fail."""
    try:
        await session.send(Request("POST", "scope/check", encode(scope), key=""))
    except Error as error:
        if not is_unknown_to_node(error.json):
            raise
        message = "the node is too old to confine a job to a scope"
        raise Error.make("not_active", message, "upgrade the nodes first, and the workers last") from None


def session_for(hold: Hold, session: Session) -> Session:
    """Return the session through which the job of a lease makes its own calls."""
    if isinstance(hold.session, JobSession):  # A scoped job has adopted this lease through its `lease.board`.
        hold = hold.session._hold
    if hold.scope is None:
        return session
    # A forked child has another session of the worker, and so gets another one for the job.
    return hold.job_sessions.get(session) or hold.job_sessions.setdefault(session, JobSession(session, hold))


class JobSession(Session):
    """Shares the connections of the worker's session, but never sends its token."""

    def __init__(self, worker: Session, hold: Hold) -> None:
        vars(self).update(vars(worker))
        self._worker, self._hold = worker, hold
        self._job_token = ""
        self._keys: list[str] = []  # The patterns that the token reaches.
        self._withheld_cause = ""  # The key that a trigger has copied into the input, if the token does not reach it.
        self._asking = asyncio.Lock()
        self._free_lanes = []  # The board keeps a job's idempotency keys apart from those of its worker.
        self.phases_read = {}

    @property
    def root(self) -> Session:
        return self._worker

    def credentials(self) -> dict[str, str]:
        # Without any token, a client's certificate or a cluster with auth off would let the job act as its worker.
        return {"Authorization": f"Bearer {self._job_token or 'none'}"}

    def reload_token(self) -> None:
        """No file has the job's token."""

    async def send(self, request: Request) -> Object:
        hold = self._hold
        if not self._job_token:
            await self._ask_for_token()
        if request.as_agent:  # The token itself tells the board who the agent is.
            hold.steps.knows_all = False  # A tool can end the item, so a step must check that the lease holds.
            request = replace(request, as_agent=False)
        return await super().send(request)

    async def _ask_for_token(self, *, is_patient: bool = False) -> None:
        async with self._asking:
            if self._job_token:
                return
            hold = self._hold
            request = post(f"claims/{hold.grant['lease']}/credential", **(hold.scope or {}))
            try:
                sending = send_patiently(hold, hold.final_loss, request) if is_patient else self._worker.send(request)
                credential = await sending
            except UnknownOutcome as error:  # The caller's own request has not been sent.
                message = f"the job of {hold.name} got no credential: {error.message}"
                raise NotDone.make("unavailable", message, "nothing was done: check that the cluster is up") from None
            self._job_token, self._keys = credential["token"], credential["keys"]

    async def check_wait(self, keys: Sequence[str]) -> None:
        """A wait goes under the worker's token, because the job's would end before a lost answer is asked for again."""
        await self._ask_for_token(is_patient=True)  # A wait outlasts an outage.
        for key in keys:
            if not any(_covers(pattern, key) for pattern in self._keys):
                message = f"the job of {self._hold.name} cannot wait for {key}, which lies beyond its scope"
                raise Forbidden.make("forbidden", message, f"wait within {', '.join(self._keys)}, or widen the scope")

    async def withhold_input(self) -> None:
        """The worker has claimed the item under its own token, so read the input again as the job may see it."""
        grant, name = self._hold.grant, self._hold.name
        await self._ask_for_token(is_patient=True)
        try:
            shown = (await self.send(get(f"keys/{name}@{grant.get('posted_version') or grant['version']}")))["value"]
        except (Unavailable, RateLimited) as error:
            raise RetryAfter(1, f"its input cannot be read now: {error}") from error
        if shown == grant["input"] or not (isinstance(shown, dict) and shown.get("withheld")):
            return
        grant["input"], self._withheld_cause = shown, shown["key"]
        if not grant.get("posted_version"):
            grant["value"] = shown
        grant["input_warnings"] = [
            *grant.get("input_warnings", ()),
            f"{shown['key']} lies beyond the job's scope, so the input lacks the trigger's copy of it; "
            "post the item into that key's group, or widen the scope",
        ]

    async def check_files(self, prerequisite: str, ref: str) -> None:
        """The worker fetches files under its own token, so the board cannot withhold them."""
        beyond = self._withheld_cause
        if prerequisite:
            await self._ask_for_token(is_patient=True)
            result = ref.partition("@")[0]
            beyond = "" if any(_covers(pattern, result) for pattern in self._keys) else result
        if beyond:
            message = f"{self._hold.name} needs the files of {prerequisite or beyond}, which its scope does not reach"
            raise Forbidden.make("forbidden", message, f"add {beyond} to the worker's scope, if the job may read it")

    def refusal(self, problem: Object, request: Request) -> Error:
        if (problem["code"], problem.get("field")) != ("unauthenticated", "lease"):
            return super().refusal(problem, request)
        message = f"the attempt at {self._hold.name} has ended, and so has the credential of its job"
        return self._hold.final_loss() or LeaseLost.make("no_lease", message, "stop the work")


def _covers(pattern: str, other: str) -> bool:
    """Whether the pattern matches every key that the other one does."""
    for ours, theirs in zip(pattern.split("/"), other.split("/"), strict=False):
        if ours == "**":
            return True
        if theirs in ("**", "") or not re.fullmatch(re.escape(ours).replace(r"\*", ".*"), theirs):
            return False
    return pattern.count("/") == other.count("/")


async def check_wait(hold: Hold, keys: Sequence[str]) -> None:
    """Keep a scoped job from getting other groups' results as the answer of a wait."""
    if keys and hold.scope is not None and isinstance(session := session_for(hold, hold.session), JobSession):
        await session.check_wait(keys)


def may_have_copy(hold: Hold) -> bool:
    """Whether the input of a scoped job may be a trigger's copy of a record. Every such item has a depth."""
    return hold.scope is not None and hold.depth > 0 and "input" in hold.grant


async def withhold_input(hold: Hold) -> None:
    """Keep a scoped job from getting a trigger's copy of another group's record as its input."""
    if isinstance(session := session_for(hold, hold.session), JobSession):
        await session.withhold_input()


async def check_files(hold: Hold, prerequisite: str, ref: str) -> None:
    """Keep a scoped job from getting other groups' files. Without a prerequisite, they are those of its input."""
    if isinstance(session := session_for(hold, hold.session), JobSession):
        await session.check_files(prerequisite, ref)


def refuse_lock(hold: Hold) -> None:
    if hold.scope is not None:
        hint = "keep what its group shares in the keys of its scope"
        raise Forbidden.make("forbidden", "a job with a scope gets no locks", hint)


# Tools of the outer client

_scoped_workers: Counter[Session] = Counter()
_counting = threading.Lock()


@contextmanager
def running_scoped(session: Session) -> Iterator[None]:
    with _counting:
        _scoped_workers[session] += 1
    try:
        yield
    finally:
        with _counting:
            _scoped_workers[session] -= 1
            if not _scoped_workers[session]:
                del _scoped_workers[session]


def refuse_outer_tool(session: Session, around: Sequence[Hold], is_of_no_job: bool) -> None:
    """Refuse a tool of a client without a job, if the call may come from the model of a scoped job.

    `around` has the leases that the caller works under. Any thread or task may serve a job without knowing it.
    """
    scoped = [hold for hold in around if hold.scope is not None]
    if not scoped and (is_of_no_job or session not in _scoped_workers):
        return
    other_way = "" if scoped else ', or pass lease="" for a tool of no job'
    error = ValueError(
        "the tool did not run, because this client would take a model beyond the scope of its job: "
        f"call it on lease.board, as in lease.board.call_tool(name, arguments){other_way}"
    )
    for hold in scoped:
        hold.unfit_values.append(error)  # Every attempt would meet it, so a job that fails with it is parked.
    raise error
