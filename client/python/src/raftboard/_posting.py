"""Posts items whose keys the board chooses.

Each of a job's calls of `post_to` gets a name that is the same in every attempt. When a later attempt repeats a call,
the board recognizes the name, and returns the same item instead of a new one.

An *origin* is an item that the calling code works on. A *hold* is this process's record of a lease, and a *handle* is
the string that names a lease. A job that `raftboard work` has started inherits its handle in the setting LEASE.
"""

import hashlib
import json
import os
import threading
from collections import Counter
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator, Sequence
from contextlib import asynccontextmanager, contextmanager, nullcontext, suppress
from dataclasses import replace
from pathlib import Path
from typing import Any
from weakref import WeakKeyDictionary

from ._backlog import Item, asking, item_json
from ._config import setting
from ._disk import Attach, Hidden
from ._engine import Runner
from ._errors import Error, LeaseLost, UnknownOutcome, checked
from ._holding import Hold, listed_holds
from ._job_context import hold_of, place_of_caller, writes_for
from ._lease import ItemGrant, handle_of
from ._origin import has_running_job, origins_on, own_origins
from ._records import Object, Result, decode, encode, given
from ._request import Request
from ._results import ResultWaitCalls, deadline_after
from ._session import Session
from ._transfer import Progress
from ._workspace import lease_dir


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

        >>> board.add_namespace("emails/**", "leased")
        >>> key = board.post_to("emails", {"to": "ann"})
        >>> summary = board.work("emails", lambda lease: f"sent to {lease.input['to']}", until_empty=True)
        >>> board.result(key)
        'sent to ann'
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


# Posts of a job

# A post names its enclosing step. It sends this name instead if a later run may skip the post, but the step is unknown.
_OWN_CHECKPOINT = "*"
# Every attempt would meet these.
_LASTING_REFUSALS = ("not_child", "changed_child", "used_child", "mixed_pattern", "differing_run", "repeated_name")


class _Calls:
    """How often one attempt has made each call."""

    def __init__(self) -> None:
        self._counts: Counter[str] = Counter()
        self._lock = threading.Lock()
        self.names: dict[str, object] = {}  # For each name of a child, the call that has taken it.

    def next_number(self, digest: str) -> int:
        with self._lock:
            self._counts[digest] += 1
            return self._counts[digest]


_own_calls: WeakKeyDictionary[Hold, _Calls] = WeakKeyDictionary()
_borrowed_calls: dict[str, _Calls] = {}  # By the handles of leases that another process has claimed.


def lease_of_job(session: Session) -> str | None:
    """Return the handle of the item that the caller works on."""
    board = session.config.board, session.incarnation
    origins = list(origins_on(*board, place_of_caller().origins))
    # Only an item of this very process counts. A forked process inherits the context of the job that started it,
    # but in a process pool it serves later jobs too.
    origin = next((origin for origin in origins if origin.pid == os.getpid()), None)
    if not origin:
        may_serve_job = origins or threading.current_thread() is not threading.main_thread()
        if may_serve_job and has_running_job(*board):
            raise ValueError(
                "nothing was posted, because post_to cannot tell whether this thread or process works for a job, and a "
                "job that runs again would post again: pass lease=lease.handle, or lease='' for a post of no job"
            )
        return None
    if not origin.alone:  # The item is part of a batch.
        raise ValueError("a batch must say for which of its items it posts: write post_to(queue, value, lease=lease)")
    if hold := hold_of(origin):
        may_use = not hold.ended and hold.session.credentials() == session.credentials()
        return str(hold.grant["lease"]) if may_use else None
    return setting(None, "LEASE") or None


def lease_of_parent(session: Session, handle: str | None) -> str:
    """Return the handle under which a child is posted."""
    if handle is None:
        handle = lease_of_job(session)
    if handle:
        return handle
    raise ValueError(
        "a child or a question needs a running job as its parent: post inside a job or the block of a claim, "
        "and from a thread of your own pass lease=lease"
    )


def child_members(session: Session, handle: str | None) -> Object:
    """Return what a post of children adds to its body.

    It names the enclosing step, because the board must know that a later run may skip this post together with that
    step.
    """
    place = place_of_caller()
    # A thread that a step has started knows neither its item nor its step. So it may belong to any step that runs.
    hold = None if place.origins else _hold_of_poster(session, handle)
    may_be_thread_of_step = bool(hold and hold.steps.running())
    if place.steps:
        step = place.steps[-1]
    elif place.graph_task or may_be_thread_of_step:
        step = _OWN_CHECKPOINT
    else:
        step = setting(None, "STEP") if handle == setting(None, "LEASE") else ""
    return given(child=True, step=step or None)


@asynccontextmanager
async def between_waits(session: Session, run: Runner, handle: str | None) -> AsyncIterator[None]:
    """Keep a wait from ending the caller's job in the middle of a post, and a suspended job from posting."""
    if not (hold := _hold_of_poster(session, handle)):
        yield
        return
    call = object()  # Identifies this post at the gate, which keeps the job's posts and waits apart.
    failed = True
    try:
        await hold.gate.enter(call, run, is_inside_step=bool(place_of_caller().steps))
        # If a job has waited and runs again, the board accepts its repeated post only if the request says which item
        # the job works on. A function in a thread pool has no item of its own, so it is given the lease's item here.
        must_name_item = not own_origins() and _has_waited(hold)
        with writes_for(hold, alone=True) if must_name_item else nullcontext():
            yield
        failed = False
    except Error as error:
        if error.json.get("field") in _LASTING_REFUSALS:
            hold.unfit_values.append(error)  # The item is parked if the job fails with this error.
        raise
    finally:
        hold.gate.leave(call, failed=failed)


def _has_waited(hold: Hold) -> bool:
    return any(attempt.get("reason", "").startswith("waits at ") for attempt in hold.grant.get("previous", ()))


def _hold_of_poster(session: Session, handle: str | None) -> Hold | None:
    for origin in origins_on(session.config.board, session.incarnation, place_of_caller().origins):
        is_here = origin.alone and origin.pid == os.getpid()
        hold = hold_of(origin)
        if is_here and hold and handle in (None, hold.grant["lease"]):
            return hold
    handle = setting(None, "LEASE") if handle is None else handle
    holds = listed_holds(session) if handle else ()
    return next((hold for hold in holds if hold.grant.get("lease") == handle), None)


def was_ended_by_job(handle: str | None) -> bool:
    """Whether the caller's own job has ended this lease, as opposed to the board having taken it away."""
    holds = filter(None, map(hold_of, place_of_caller().origins))
    return any(hold.grant.get("lease") == handle and (hold.ended or hold.ending) for hold in holds)


def name_call(session: Session, handle: str, body: Object) -> str:
    """Return the name under which the board recognizes this post in a later attempt.

    It depends on what is posted and on the enclosing steps, but not on the order of the calls, which may differ between
    attempts. Equal calls get rising numbers.
    """
    is_inherited = handle == setting(None, "LEASE")
    place = place_of_caller()
    files = sorted((file["name"], file["sha256"]) for file in body.get("attachments", ()))
    lists = {name: sorted(body.get(name) or ()) for name in ("needs", "after")}
    # The delay may differ between attempts, so it is no part of the name.
    lasting = decode(encode(body | lists | {"delay_ms": None, "attachments": files}))
    identity = ["py", setting(None, "STEP") if is_inherited else "", place.steps, place.graph_task, lasting]
    digest = _sha256(json.dumps(identity, sort_keys=True, default=str))
    # Each run of a graph numbers its calls anew, because after an interrupt a node runs again and repeats its posts.
    counted = f"{digest}/{place.graph_run}"
    if calls := _calls_in_memory(session, handle):
        return f"{digest}-{calls.next_number(counted)}"
    # Other processes count apart from the one that claimed the lease, so their names must differ from its names.
    return f"{digest}-{'' if is_inherited else 'shared-'}{_shared_number(handle, counted, is_inherited)}"


def _calls_in_memory(session: Session, handle: str) -> _Calls | None:
    """Return the calls under a lease that this process has claimed itself. Those of any other are counted in files."""
    is_inherited = handle == setting(None, "LEASE")
    holds = filter(None, map(hold_of, place_of_caller().origins))
    for hold in *holds, *listed_holds(session):
        is_own = not (is_inherited or hold.adopted) and hold.session.engine is session.engine
        if is_own and hold.grant.get("lease") == handle:
            return _own_calls.setdefault(hold, _Calls())
    return None


@contextmanager
def taking_name(session: Session, handle: str | None, name: str | None) -> Iterator[None]:
    """Reserve the name of a child for this attempt. Like a step that has failed, a failed post may be tried again."""
    if name is None or not handle:
        yield
        return
    give_back = _take_name(session, handle, name)
    if not give_back:
        message = f"this run has used the name {name!r} for a child already, so this post would get that child"
        hint = "give each child its own name; in a loop, put the index into the name"
        raise Error.make("bad_request", message, hint, field="repeated_name")
    try:
        yield
    except BaseException:
        give_back()
        raise


def _take_name(session: Session, handle: str, name: str) -> Callable[[], object] | None:
    """Return a function that gives the name back, or None if it is taken."""
    if calls := _calls_in_memory(session, handle):
        names, call = calls.names, object()
        return (lambda: names.pop(name)) if names.setdefault(name, call) is call else None
    is_inherited = handle == setting(None, "LEASE")
    try:
        path = (_job_dir() if is_inherited else lease_dir(handle)) / f"name-{_sha256(handle + name)}"
        path.touch(exist_ok=False)
    except FileExistsError:
        return None
    except OSError as error:
        where = "the directory above $RAFTBOARD_IN" if is_inherited else "$TMPDIR"
        message = f"nothing was posted, because a job notes the names of its children in {where} ({error})"
        raise OSError(f"{message}: let this process write there") from error
    return path.unlink


async def send_in_turn(send: Callable[[Request], Awaitable[Object]], request: Request) -> Object:
    """Send a post, and repeat it while the board gives the job's other branches time to repeat their earlier posts.

    A node holds each such request for a few seconds, so there is no need to pause here.
    """
    while True:
        try:
            return await send(request)
        except Error as error:
            if error.json.get("field") == "differing_run":
                error.hint = error.json["hint"] = (
                    "a child that is posted with name=... keeps its first value; for this job, restore the earlier "
                    "code and retry it, or run its children again with board.retry(parent, forget_steps=True)"
                )
            if error.json.get("field") != "catching_up":
                raise
        request = replace(request, key=None)  # The board may remember the refusal under the earlier key.


def _shared_number(handle: str, digest: str, is_inherited: bool) -> int:
    """Number a call under a lease that several processes may use. A process takes a number by creating a file."""
    number = _borrowed_calls.setdefault(handle, _Calls()).next_number(digest)
    try:
        # The processes of a job may each have a container, with a temporary directory of its own.
        directory = _job_dir() if is_inherited else lease_dir(handle)
        while True:
            with suppress(FileExistsError):
                (directory / f"post-{_sha256(handle + digest)}-{number}").touch(exist_ok=False)
                return number
            number += 1
    except OSError as error:
        where = "the directory above $RAFTBOARD_IN" if is_inherited else "$TMPDIR"
        raise OSError(
            f"nothing was posted, because the processes of a job count their posts in {where} ({error}): "
            "let this one write there, or pass lease='' to post anew in every attempt"
        ) from error


def _job_dir() -> Path:
    if not (input_dir := setting(None, "IN")):
        raise OSError("that variable is empty")
    return Path(input_dir).parent


def _sha256(text: str) -> str:
    return hashlib.sha256(text.encode()).hexdigest()
