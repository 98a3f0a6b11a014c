"""Tells whose a post is, and names it so that a job that runs again posts nothing twice.

Each of a job's calls of `post_to` gets a name that is the same in every attempt. When a later attempt repeats a call,
the board recognizes the name, and returns the same item instead of a new one. So a post must say whose it is, through
`lease.board` or `lease=`. The caller's context only decides whether a post that does not say so is refused.
A process that `raftboard work` has started has just one job, so its posts need not say so.

An *origin* is an item that the calling code works on. A *hold* is this process's record of a lease, and a *handle* is
the string that names a lease. A job that `raftboard work` has started inherits its handle in the setting LEASE.
"""

import hashlib
import json
import threading
from collections import Counter
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator
from contextlib import asynccontextmanager, contextmanager, suppress
from dataclasses import replace
from pathlib import Path
from typing import NoReturn, TypeVar
from weakref import WeakKeyDictionary

from ._client import Client
from ._config import setting
from ._errors import Error
from ._holding import Hold, listed_holds
from ._job_context import Job, hold_of, holds_behind, may_serve_step, place_of_caller
from ._lease import ItemGrant
from ._origin import Origin, is_running, origins_on, running_origins
from ._records import Object, decode, encode, given
from ._request import Request
from ._session import Session
from ._workspace import lease_dir

C = TypeVar("C", bound=Client)

# A post names its enclosing step. It sends this name instead if a later run may skip the post, but the step is unknown.
_OWN_CHECKPOINT = "*"
# Every attempt would meet these.
_LASTING_REFUSALS = (
    "not_child",
    "changed_child",
    "used_child",
    "mixed_pattern",
    "differing_run",
    "repeated_name",
    "unclear_step",
)
_SAY_THE_STEP = "post inside a step that this thread runs, or read lease.board in the step and pass it to the thread"
_SAY_THE_NODE = "read lease.board in the node and pass it to the thread, or post inside a step that this thread runs"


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


def posting_as(client: C, lease: ItemGrant | str | None) -> C:
    """Return the client for a post with this `lease=`."""
    if lease is None:
        return client
    if client._job and client._job.hold and client._job.hold.scope is not None:
        return _within_scope(client, client._job.hold, lease)
    if isinstance(lease, ItemGrant):
        return client._bound_to(Job(lease._hold.grant["lease"], lease._hold))
    return client._bound_to(Job(lease, _hold_with(client._session, lease)))


def _within_scope(client: C, hold: Hold, lease: ItemGrant | str) -> C:
    """The client of a scoped job stays that job's. With another `lease=` it would have the rights of the worker."""
    if (lease._hold.grant["lease"] if isinstance(lease, ItemGrant) else lease) != hold.grant["lease"]:
        raise ValueError("the lease.board of a job with a scope works only for that job: leave lease out")
    return client


def _hold_with(session: Session, handle: str) -> Hold | None:
    holds = (*holds_behind(), *listed_holds(session)) if handle else ()
    return next((hold for hold in holds if hold.grant.get("lease") == handle), None)


def job_of_post(client: Client) -> Job:
    """Return whose a post without a key is, or refuse one that may be a job's and does not say so."""
    if client._job:
        return client._job
    board = client._session.config.board, client._session.incarnation
    around = list(origins_on(*board))
    possible = around.copy()
    if threading.current_thread() is not threading.main_thread():
        possible += (origin for origin in running_origins() if origin.is_on(*board))
    if not possible:
        return Job()
    if around and all(map(_is_inherited, possible)):
        handle = setting(None, "LEASE")
        return Job(handle, _hold_with(client._session, handle))
    if any(map(hold_of, possible)):
        way = "call it on lease.board, as in lease.board.post_to(queue, value)"
    else:
        way = "pass the `lease` of one of the batch's items as lease="
    error = ValueError(
        "nothing was posted, because this client cannot tell which job a child or a post without a key belongs to, "
        f'and a job that runs again would post again: {way}, or pass lease="" for a post of no job'
    )
    for hold in holds_behind():
        hold.unfit_values.append(error)  # Every attempt would meet it, so a job that fails with it is parked.
    raise error


def _is_inherited(origin: Origin) -> bool:
    """Whether this is the one item for which `raftboard work` has started the process."""
    handle = setting(None, "LEASE")
    if hold := hold_of(origin):
        return bool(hold.grant.get("lease") == handle)
    return origin.alone or bool(handle)  # A process of a batch may name one item.


def parent_of_post(client: Client) -> Job:
    """Like `job_of_post`, for a child."""
    job = job_of_post(client)
    if not job.handle:
        raise ValueError("a child or a question needs a running job as its parent: post it through lease.board")
    return job


def child_members(session: Session, job: Job) -> Object:
    """Return what a post of children adds to its body.

    It names the enclosing step, because the board must know that a later run may skip this post together with that
    step.
    """
    place, hold = job.place, _if_held_here(session, job.hold)
    may_be_in_node = place.graph_task or job.is_node_in_doubt
    if place.steps:
        step = place.steps[-1]
    elif may_be_in_node or (hold and may_serve_step(hold)):
        step = _OWN_CHECKPOINT
    else:
        step = setting(None, "STEP") if job.handle == setting(None, "LEASE") else ""
    return given(child=True, step=step or None)


@asynccontextmanager
async def between_waits(client: Client) -> AsyncIterator[None]:
    """Keep a wait from ending the job in the middle of a post, and a suspended job from posting."""
    session, job = client._session, client._job
    if not (hold := _if_held_here(session, job.hold if job else _hold_around_caller(session))):
        yield
        return
    call = object()  # Identifies this post at the gate, which keeps the job's posts and waits apart.
    place = job.place if job else place_of_caller()
    failed = True
    try:
        await hold.gate.enter(call, client._run, is_inside_step=bool(place.steps) or may_serve_step(hold))
        yield
        failed = False
    except Error as error:
        if error.json.get("field") == "unclear_step":
            error.hint = error.json["hint"] = f"make the posts differ, or {_SAY_THE_STEP}; then retry the item"
        if error.json.get("field") in _LASTING_REFUSALS:
            hold.unfit_values.append(error)  # The item is parked if the job fails with this error.
        raise
    finally:
        hold.gate.leave(call, failed=failed)


def _hold_around_caller(session: Session) -> Hold | None:
    """Return the lease of the job that the caller runs in. A task that outlives its job may serve the next one."""
    for origin in origins_on(session.config.board, session.incarnation):
        if origin.alone and is_running(origin):
            return hold_of(origin)
    return _hold_with(session, setting(None, "LEASE"))


def _if_held_here(session: Session, hold: Hold | None) -> Hold | None:
    """A forked process has only a copy of its parent's hold."""
    return hold if hold and hold.session.engine is session.engine else None


def was_ended_by(job: Job) -> bool:
    """Whether the job itself has ended its lease, as opposed to the board having taken it away."""
    return bool(job.hold and (job.hold.ended or job.hold.ending))


def identify(session: Session, job: Job, body: Object) -> tuple[str, list[str] | None]:
    """Return the `call` and `during` of a post, by which the board recognizes it in a later attempt.

    A pool's thread cannot know whether it works for a running step. Its post then counts as outside those steps, which
    is wrong only if a later attempt skips one of them and makes an equal post. `during` lets the board refuse that.

    If pools run the steps too, the post is likely to be beside them, and every later attempt would be refused. So it
    is refused now, before it has cost anything. So is a post that may be a node's, because the board knows no nodes.
    """
    hold = _if_held_here(session, job.hold)
    in_doubt = job.steps_in_doubt() if hold else []
    if hold and (other := next((call for call in in_doubt if not call.is_jobs_own), None)):
        _refuse_unplaced(hold, f"the step {other.name.text!r}, which runs in another thread: {_SAY_THE_STEP}")
    if hold and job.is_node_in_doubt:
        _refuse_unplaced(hold, f"a node of the job's graph: {_SAY_THE_NODE}")
    return _name_call(session, job, body), sorted({call.name.text for call in in_doubt}) or None


def _refuse_unplaced(hold: Hold, place_and_advice: str) -> NoReturn:
    error = ValueError(f"nothing was posted, because this thread cannot tell whether it works for {place_and_advice}")
    hold.unfit_values.append(error)  # Every attempt would meet it, so a job that fails with it is parked.
    raise error


def _name_call(session: Session, job: Job, body: Object) -> str:
    """Return the name under which the board recognizes this post in a later attempt.

    It depends on what is posted and on the enclosing steps, but not on the order of the calls, which may differ between
    attempts. Equal calls get rising numbers.
    """
    is_inherited = job.handle == setting(None, "LEASE")
    place = job.place
    files = sorted((file["name"], file["sha256"]) for file in body.get("attachments", ()))
    lists = {name: sorted(body.get(name) or ()) for name in ("needs", "after")}
    # The delay may differ between attempts, so it is no part of the name.
    lasting = decode(encode(body | lists | {"delay_ms": None, "attachments": files}))
    identity = ["py", setting(None, "STEP") if is_inherited else "", place.steps, place.graph_task, lasting]
    digest = _sha256(json.dumps(identity, sort_keys=True, default=str))
    # Each run of a graph numbers its calls anew, because after an interrupt a node runs again and repeats its posts.
    counted = f"{digest}/{place.graph_run}"
    if calls := _calls_in_memory(session, job):
        return f"{digest}-{calls.next_number(counted)}"
    # Other processes count apart from the one that claimed the lease, so their names must differ from its names.
    return f"{digest}-{'' if is_inherited else 'shared-'}{_shared_number(job.handle, counted, is_inherited)}"


def _calls_in_memory(session: Session, job: Job) -> _Calls | None:
    """Return the calls under a lease that this process has claimed itself. Those of any other are counted in files."""
    hold = _if_held_here(session, job.hold)
    if not hold or hold.adopted or job.handle == setting(None, "LEASE"):
        return None
    return _own_calls.setdefault(hold, _Calls())


@contextmanager
def taking_name(session: Session, job: Job | None, name: str | None) -> Iterator[None]:
    """Reserve the name of a child for this attempt. Like a step that has failed, a failed post may be tried again."""
    if name is None or not (job and job.handle):
        yield
        return
    give_back = _take_name(session, job, name)
    if not give_back:
        message = f"this run has used the name {name!r} for a child already, so this post would get that child"
        hint = "give each child its own name; in a loop, put the index into the name"
        raise Error.make("bad_request", message, hint, field="repeated_name")
    try:
        yield
    except BaseException:
        give_back()
        raise


def _take_name(session: Session, job: Job, name: str) -> Callable[[], object] | None:
    """Return a function that gives the name back, or None if it is taken."""
    if calls := _calls_in_memory(session, job):
        names, call = calls.names, object()
        return (lambda: names.pop(name)) if names.setdefault(name, call) is call else None
    is_inherited = job.handle == setting(None, "LEASE")
    try:
        path = (_job_dir() if is_inherited else lease_dir(job.handle)) / f"name-{_sha256(job.handle + name)}"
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
