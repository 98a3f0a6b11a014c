"""Posts items whose keys the board chooses."""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from ._backlog import Item, asking, item_json
from ._disk import Attach, Hidden
from ._errors import LeaseLost, UnknownOutcome, checked
from ._job_context import Job
from ._job_posts import (
    between_waits,
    child_members,
    identify,
    job_of_post,
    parent_of_post,
    posting_as,
    send_in_turn,
    taking_name,
    was_ended_by,
)
from ._lease import ItemGrant
from ._records import Result, encode, given
from ._request import Request
from ._results import ResultWaitCalls, deadline_after
from ._transfer import Progress


class PostCalls(ResultWaitCalls):
    async def post_to(
        self,
        queue: str,
        value: Any,
        *,
        priority: int | None = None,
        delay: float | None = None,
        needs: Sequence[str] = (),
        after: Sequence[str] = (),
        assignee: str | None = None,
        attach: Attach = (),
        hidden: Hidden = None,
        progress: Progress | None = None,
        lease: ItemGrant | str | None = None,
        idempotency_key: str | None = None,
        child: bool = False,
        ask: str | None = None,
        name: str | None = None,
        accept_gaps: bool = False,
    ) -> str:
        """Add an item to a queue such as "emails", and return its new key. The keys sort by time.

        The options are those of `post`. A job calls it on `lease.board`, or passes its `lease` or that lease's handle.
        If the job runs again, it then gets the same keys for the same values, and posts nothing twice.
        Any other call raises ValueError inside a job, and in all threads but the main one while a job runs.
        Pass `lease=""` there for a post of no job. Under `raftboard work`, every post is that of the process's job.

        >>> board.add_namespace("emails/**", "leased")
        >>> key = board.post_to("emails", {"to": "ann"})
        >>> summary = board.work("emails", lambda lease: f"sent to {lease.input['to']}", until_empty=True)
        >>> board.result(key)
        'sent to ann'
        """
        item = Item(queue, value, priority=priority, delay=delay, needs=needs, after=after, assignee=assignee)
        item = replace(item, accept_gaps=accept_gaps)
        child = child or ask is not None
        client = posting_as(self, lease)
        job = parent_of_post(client) if child else job_of_post(client)
        needs_lease = child or bool(lease)
        async with between_waits(client):
            with taking_name(client._session, job, name):
                posted = await client._post_unnamed(
                    item, attach, hidden, progress, job, needs_lease, idempotency_key, child=child, ask=ask, name=name
                )
        return posted.key

    async def post_and_wait(
        self,
        queue: str,
        value: Any,
        timeout: float | None = None,
        *,
        priority: int | None = None,
        delay: float | None = None,
        needs: Sequence[str] = (),
        after: Sequence[str] = (),
        assignee: str | None = None,
        attach: Attach = (),
        hidden: Hidden = None,
        progress: Progress | None = None,
        lease: ItemGrant | str | None = None,
        idempotency_key: str | None = None,
        accept_gaps: bool = False,
    ) -> Any:
        """Post an item as `post_to` does, and return the value of its result as `result` does.

        In a job, this call would occupy the worker's slot for the whole wait. So there use `post_to` with `child=True`,
        and then `lease.wait_for`.
        """
        deadline = deadline_after(timeout)
        item = Item(queue, value, priority=priority, delay=delay, needs=needs, after=after, assignee=assignee)
        item = replace(item, accept_gaps=accept_gaps)
        client = posting_as(self, lease)
        job = job_of_post(client)
        async with between_waits(client):
            posted = await client._post_unnamed(
                item, attach, hidden, progress, job, bool(lease), idempotency_key, needs_result=True
            )
        return await self._await_result(posted.key, deadline, since=posted.rev or None)

    async def _post_unnamed(
        self,
        item: Item,
        attach: Attach,
        hidden: Hidden,
        progress: Progress | None,
        job: Job,
        needs_lease: bool,
        idempotency_key: str | None,
        needs_result: bool = False,
        child: bool = False,
        ask: str | None = None,
        name: str | None = None,
    ) -> Result:
        """Post an item. With `needs_lease`, it is posted only while the job's lease holds."""
        session = self._session
        body = asking(item_json(item), ask)
        body["to"] = body.pop("key")
        if attach and (files := await self._attach(attach, hidden, progress)):
            body["attachments"] = files
        # `call` is a name by which the board recognizes this post when a later attempt of the job repeats it.
        if idempotency_key:
            # The caller's key serves as that name. But the key may come from an earlier post that got no answer.
            # The request must then be the same as before, with that post's lease and call.
            own = (job.handle, idempotency_key if name is None else None) if needs_lease and job.handle else ("", None)
            handle, call = session.unanswered_posts.get(idempotency_key, own)
            during = None  # It was recorded with that post.
        else:
            handle = job.handle
            call, during = identify(session, job, body) if handle and name is None else (None, None)
        body |= given(name=name, call=call, during=during, repost_removed=needs_result or None)
        if child:
            body |= child_members(session, job)
        request = Request("POST", "items", encode(body), {"lease": handle or None}, key=idempotency_key or None)
        try:
            with self._tracing_post(item.key):
                return checked(await send_in_turn(self._send, request))
        except LeaseLost:
            if needs_lease or idempotency_key or not was_ended_by(job):
                raise
            # The job has ended its lease without waiting for this post, so nobody would see the error.
            # Post the item without a lease instead.
            return await self._post_unnamed(
                item,
                attach,
                hidden,
                progress,
                Job(),
                needs_lease=False,
                idempotency_key=None,
                needs_result=needs_result,
            )
        except UnknownOutcome as error:
            if handle and call and error.idempotency_key:
                session.unanswered_posts[error.idempotency_key] = handle, call
            raise
