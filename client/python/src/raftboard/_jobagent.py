"""Makes a worker's job an agent of its own, with its own locks, inbox and views of shared files.

The board keeps leases in a *loop*, which is one client's session on the board. The job acts in the loop that holds its
items, so the board binds its locks and messages to them. A request chooses that loop by sending the loop's nonce as its
agent's name. Once a job has acted in a loop, the worker closes it and opens a new one for the next job.
"""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, replace

from . import _features
from ._claiming import Claim
from ._errors import Error
from ._holding import Hold
from ._job_context import holds_behind
from ._records import Object
from ._request import Request, get
from ._session import Session


@dataclass
class _AgentInLoop:
    claim: Claim
    began_rev: int  # The newest revision that the client had seen when the job began.
    news_rev: int = 0  # The job has had the news up to here. The board keeps only one such position for each name.

    async def news_position(self) -> int:
        """Return the revision after which news is fresh. Another job may have moved the name's position meanwhile."""
        return self.news_rev or min(self.began_rev, int((await self.claim.session.send(get("news")))["after_rev"]))

    async def send(self, request: Request) -> Object:
        self.claim.was_agent = True
        for hold in self.claim.holds:
            hold.steps.knows_all = False  # A tool can end the item.
        # A view tells the jobs of one name apart only by the id of their loop.
        query = {"loop": self.claim._slot_loop} if request.path == "tools/bb_view" else {}
        request, send, answer = replace(request, job_agent=self.claim.nonce, query=query), self.claim.session.send, {}
        if request.path.startswith("tools/"):
            try:
                return (answer := await send(replace(request, query=query | {"news_rev": await self.news_position()})))
            except Error as error:
                answer = error.json  # A tool's refusal has news too.
                if "text" in answer or not _features.JOB_NEWS.is_missing(error):
                    raise
            finally:
                self.news_rev = max(self.news_rev, answer.get("news_rev", 0))
        return await send(request)


@contextmanager
def as_agent(claim: Claim, holds: Sequence[Hold]) -> Iterator[None]:
    """Give the leases an agent while their job runs.

    The job's calls stay those of the client if that has named an agent, or is not strict and runs only one job at a
    time.
    """
    session = claim.session
    acts_as_client = not session.config.strict and sum(session.slots.copy().values()) == 1
    shared = session.config.agent or session.config.parent_agent or acts_as_client
    agent = _AgentInLoop(claim, session._rev)
    for hold in holds:
        hold.agent, hold.separate = agent, not shared
    try:
        yield
    finally:
        for hold in holds:
            hold.agent = None  # A task that outlives the job must not act as the slot's next one.


def separate_job(session: Session) -> Hold | None:
    """Return the lease of the job that the caller runs in, if that job is an agent of its own."""
    for hold in holds_behind():
        if hold.session is session and hold.slot is not None:
            has_job_ended = hold.separate and not hold.agent
            if has_job_ended and hold.halt() and (loss := hold.loss()):
                raise loss  # The worker has left this thread behind.
            return hold if hold.agent and hold.separate else None
    return None
