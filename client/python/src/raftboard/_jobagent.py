"""Makes a worker's job an agent of its own.

The job acts in the loop that holds its items, so the board binds its locks and messages to them. An agent's name is
the nonce of its loop. Once a job has used that loop, the slot closes it and takes a new one.
"""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, replace

from ._holding import Claim, Hold
from ._origin import holds_behind
from ._session import Request, Session


@dataclass
class JobAgent:
    claim: Claim
    by_default: bool  # Otherwise only the calls that name the lease are its own.
    began_rev: int
    news_rev: int = 0  # The board keeps only one such position for a name.

    def own(self, request: Request) -> Request:
        self.claim.was_agent = True
        # A view tells the jobs of one name apart only by the id of their loop.
        query = {"loop": self.claim._slot_loop} if request.path == "tools/bb_view" else {}
        return replace(request, as_agent=False, job_agent=self.claim.nonce, query=query)


@contextmanager
def as_agent(claim: Claim, holds: Sequence[Hold]) -> Iterator[None]:
    session = claim.session
    shared = session.config.agent or session.config.parent_agent or sum(session.slots.copy().values()) == 1
    agent = JobAgent(claim, not shared, session._rev)
    for hold in holds:
        hold.agent = agent
    try:
        yield
    finally:
        for hold in holds:
            hold.agent = None  # A task that outlives the job must not act as the slot's next one.


def separate_job(session: Session) -> Hold | None:
    """Return the lease of the job that the caller runs in, if that job is an agent of its own."""
    for hold in holds_behind():
        if hold.session is session and hold.slot is not None:
            if not hold.agent and hold.halt() and (loss := hold.loss()):  # The worker has left this thread behind.
                raise loss
            return hold if hold.agent and hold.agent.by_default else None
    return None
