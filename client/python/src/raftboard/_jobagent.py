"""Makes a worker's job an agent of its own, with its own locks, inbox and views of shared files.

The board keeps leases in a *loop*, which is one client's session on the board. The job acts in the loop that holds its
items, so the board binds its locks and messages to those items. A loop is opened under a random name, its *nonce*, and
a request chooses the loop by sending that nonce as its agent's name. Once a job has acted in a loop, the worker closes
the loop and opens a new one for the next job.
"""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, replace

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
    # The job has seen the news up to this revision. The client keeps it, since the board keeps only one for each name.
    news_rev: int = 0

    async def news_position(self) -> int:
        """Return the revision after which news is fresh for this job.

        At first that is the board's position for the name, but no later than the job's start. Another job with the
        same name may have advanced the board's position since then.
        """
        return self.news_rev or min(self.began_rev, int((await self.claim.session.send(get("news")))["after_rev"]))

    async def send(self, request: Request) -> Object:
        self.claim.was_agent = True
        for hold in self.claim.holds:
            # A tool can end the item, so a step can no longer skip the read which checks that the lease holds.
            hold.steps.knows_all = False
        # A view tells the jobs of one name apart only by the id of their loop.
        query = {"loop": self.claim._slot_loop} if request.path == "tools/bb_view" else {}
        request = replace(request, job_agent=self.claim.nonce, query=query)
        send = self.claim.session.send
        if not request.path.startswith("tools/"):
            return await send(request)
        # A tool's answer includes the news after news_rev, and says up to which revision that news goes.
        answer: Object = {}
        try:
            answer = await send(replace(request, query=query | {"news_rev": await self.news_position()}))
            return answer
        except Error as error:
            answer = error.json  # A tool's refusal has news too.
            raise
        finally:
            self.news_rev = max(self.news_rev, answer.get("news_rev", 0))


@contextmanager
def as_agent(claim: Claim, holds: Sequence[Hold]) -> Iterator[None]:
    """Give the leases an agent while their job runs.

    If the client was given an `agent` or a `parent_agent`, the job's calls are still made as that agent, unless they
    are passed the lease.
    """
    session = claim.session
    shared = session.config.agent or session.config.parent_agent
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
                raise loss  # The job was halted and did not stop, so the worker has left this thread behind.
            return hold if hold.agent and hold.separate else None
    return None
