"""Posts items whose keys the board chooses."""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from ._backlog import Item, asking, item_json
from ._disk import Attach, Hidden
from ._errors import LeaseLost, UnknownOutcome
from ._job_posts import (
    between_waits,
    child_members,
    lease_of_job,
    lease_of_parent,
    name_call,
    send_in_turn,
    taking_name,
    was_ended_by_job,
)
from ._lease import ItemGrant, handle_of
from ._records import Result, encode, given
from ._refusals import checked
from ._request import Request
from ._result_calls import ResultWaitCalls, deadline_after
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

        The options are those of `post`. A job that runs again gets the same keys for the same values, and posts
        nothing twice, also from a ThreadPoolExecutor. In a batch, or in another thread or process, pass the `lease`.
        """
        item = Item(queue, value, priority=priority, delay=delay, needs=needs, after=after, assignee=assignee)
        item = replace(item, accept_gaps=accept_gaps)
        handle = handle_of(lease)
        child = child or ask is not None
        async with between_waits(self._session, self._run, handle):
            handle = lease_of_parent(self._session, handle) if child else handle
            with taking_name(self._session, handle, name):
                posted = await self._post_unnamed(
                    item, attach, hidden, progress, handle, idempotency_key, child=child, ask=ask, name=name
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
        handle = handle_of(lease)
        async with between_waits(self._session, self._run, handle):
            posted = await self._post_unnamed(
                item, attach, hidden, progress, handle, idempotency_key, needs_result=True
            )
        return await self._await_result(posted.key, deadline, since=posted.rev or None)

    async def _post_unnamed(
        self,
        item: Item,
        attach: Attach,
        hidden: Hidden,
        progress: Progress | None,
        lease: str | None,
        idempotency_key: str | None,
        needs_result: bool = False,
        child: bool = False,
        ask: str | None = None,
        name: str | None = None,
    ) -> Result:
        """Post an item. A `lease` of None stands for that of the caller's job, if any, and "" for no lease."""
        session = self._session
        body = asking(item_json(item), ask)
        body["to"] = body.pop("key")
        if attach and (files := await self._attach(attach, hidden, progress)):
            body["attachments"] = files
        # `call` is a name by which the board recognizes this post when a later attempt of the job repeats it.
        if idempotency_key:
            # The caller's key makes such a name needless. But the key may come from an earlier post that got no answer.
            # The request must then be the same as before, with that post's lease and call.
            handle, call = session.unanswered_posts.get(idempotency_key, (lease, None))
        else:
            handle = lease_of_job(session) if lease is None else lease
            call = name_call(session, handle, body) if handle and name is None else None
        body |= given(name=name, call=call, repost_removed=needs_result or None)
        if child:
            body |= child_members(session, handle)
        request = Request("POST", "items", encode(body), {"lease": handle or None}, key=idempotency_key or None)
        try:
            return checked(await send_in_turn(self._send, request))
        except LeaseLost:
            if lease is not None or idempotency_key or not was_ended_by_job(handle):
                raise
            # The job has ended its lease without waiting for this post, so nobody would see the error.
            # Post the item without a lease instead.
            return await self._post_unnamed(
                item, attach, hidden, progress, lease="", idempotency_key=None, needs_result=needs_result
            )
        except UnknownOutcome as error:
            if handle and call and error.idempotency_key:
                session.unanswered_posts[error.idempotency_key] = handle, call
            raise
