"""Asks the board what the workers of all languages leave to it.

That is what their claims say, when their queue has ended, and what they tell their user. The coroutines run on the
engine, which is the client's background thread.
"""

import math
import time

from ._engine import log, now
from ._errors import Error
from ._records import Object, encode, given
from ._request import Request
from ._session import Session, is_unknown_to_node

AFTER_ERROR = 1.0  # The seconds until a question is asked again.


class Advisor:
    def __init__(self, session: Session, worker: Object, terms: Object) -> None:
        """`worker` describes the worker, and `terms` are the user's own members of its claims."""
        self._session, self._terms = session, terms
        self._worker = worker | {"language": "python"}
        self._quiet_until: dict[str, float] = {}  # By the subject of a notice.
        self._job_ended_at: float | None = None
        self._started_at = now()
        self._asked_at = self._ask_again_at = -math.inf
        self._is_asking = False

    @property
    def pattern(self) -> str:
        return str(self._worker["pattern"])

    @property
    def max_attempts(self) -> int:
        return int(self._worker.get("max_attempts", 0))

    def members(self) -> Object:
        """Return what each request of `sync` has beside its parts."""
        return self._terms | {"worker": self._worker | {"utc_offset_s": time.localtime().tm_gmtoff}}

    async def start(self) -> None:
        """Settle the pattern and the attempt limit. This raises if the cluster is too old for this worker."""
        try:
            answer = await self._ask(asks="start")
        except Error as error:
            if not is_unknown_to_node(error.json):
                raise
            message = "this worker needs feature level 7, and the node is too old for that"
            raise Error.make("not_active", message, "upgrade the nodes first, and the workers last") from None
        limit = answer.get("max_attempts", 0)
        self._worker |= {"pattern": answer["pattern"], "max_attempts": limit}
        self._terms |= {"next": answer["pattern"], "max_attempts": limit}

    def note_job_end(self) -> None:
        """Any thread may call this."""
        self._job_ended_at = now()

    async def check_for_end(self, lacking_store: int) -> Object | None:
        """Return the board's answer if the queue has ended. Call this while no job runs, as often as you like."""
        ended_at = self._job_ended_at
        may_have_been_last = self._worker["until_empty"] and ended_at is not None and ended_at >= self._asked_at
        is_due = may_have_been_last or now() >= self._ask_again_at
        if self._is_asking or not is_due:
            return None
        self._is_asking = True
        self._asked_at, self._ask_again_at = now(), now() + AFTER_ERROR
        idle_ms = int((now() - (ended_at or self._started_at)) * 1000)
        try:
            answer = await self._ask(
                asks="idle", had_job=ended_at is not None, idle_ms=idle_ms, lacking_store=lacking_store
            )
        finally:
            self._is_asking = False
        self._ask_again_at = now() + answer["ask_again_ms"] / 1000
        return None if answer["verdict"] == "go_on" else answer

    def tell(self, answer: Object) -> None:
        """Log the notices of an answer."""
        for notice in answer.get("notices", ()):
            if now() >= self._quiet_until.get(notice["subject"], -math.inf):
                self._quiet_until[notice["subject"]] = now() + notice["quiet_ms"] / 1000
                log.warning("%s", notice["text"])

    async def _ask(self, **question: object) -> Object:
        body = encode({"worker": self.members()["worker"] | given(**question)})
        answer = await self._session.send(Request("POST", "sync", body, key=""))
        self.tell(answer)
        return answer
