"""Sends requests, with failover between nodes and with retries that apply a write only once.

The coroutines of this module run on the engine, which is the client's background thread. A *loop* is a session on the
board that holds an agent's leases. A *lane* is a series of idempotency keys, of which the board remembers the newest.
A request whose `key` is None gets its idempotency key from a lane. A request whose `key` is "" sends none.
"""

import asyncio
import math
import os
import secrets
import ssl
from collections import Counter, deque
from collections.abc import Awaitable, Callable
from concurrent.futures import Future
from contextlib import nullcontext, suppress
from dataclasses import replace
from typing import Protocol
from urllib.parse import quote, urlencode
from weakref import WeakSet

from ._attempt_log import AttemptLog, Reporter
from ._config import Config, check_header, read_token
from ._credentials import NotPinned, ProfileTLS, check_cluster
from ._engine import PARTING_TIME, Coro, backoff, engine, linger, log, now
from ._errors import (
    UNSCRUBBED,
    Error,
    Gone,
    NotDone,
    NotFound,
    UnknownOutcome,
    for_caller,
    name_commands_for_room,
    python_hint,
    refusal,
)
from ._http import ClientRefused, Node, NotANode, Response, Stream, Try, Window
from ._members import Members
from ._origin import item_behind, job_behind
from ._proxy import has_no_route
from ._records import Object, decode, encode, given
from ._request import Lane, Request, announced_leases, get, post, restore_values
from ._spans import context_of_post

FIRST_TRY = 2.0  # The seconds that a try may go without progress. They double after each try that runs out of time.
# The time that a try spends on a large transfer is excused: it does not count against the call's deadline. That holds
# only for so many tries, so that a call whose transfer always breaks off still ends.
MAX_EXCUSED_TRIES = 4
MAX_IN_FLIGHT = 64
SPARE_TRANSFERS = 7  # Each transfer may have one request under way. All of a client's transfers share so many more.
MAX_BODY_BYTES = 4 << 20
LANES_PER_REQUEST = 256
AGENT_TTL_MS = 30 * 60_000  # As for the loop that a node opens for an agent.
RENEST_TIME = 60.0  # So often, a subagent opens its loop under its parent's again.
WARN_EVERY = 60.0
QUIET_TIME = 10.0  # A call that reaches no node for longer says so while it goes on.
OLDEST_NODE = "0.6.0"

_ROUTE_OF_SUPPORTED_NODES = "/v1/cluster/id"  # It came with OLDEST_NODE.
_ROUTES_THAT_POST = ("items", "txn", "tools/bb_post")
# A node gives these answers without looking up the idempotency key, so an earlier try may have run.
_HIDES_EARLIER_TRIES = ("unauthenticated", "reset", "internal")
# After these answers, another node may do better.
_WORTH_ANOTHER_NODE = ("unavailable", "read_timeout", "slow_reader")


class Throttled(OSError):
    """A proxy turned the request away for now, without passing it on."""

    def __init__(self, response: Response) -> None:
        super().__init__(f"a proxy answered 429 {response.body[:100]!r}")
        seconds = response.headers.get("retry-after", "")
        self.retry_after = float(seconds) if seconds.isdecimal() else 0


class Session:
    """What one Board keeps in one process."""

    def __init__(self, config: Config, incarnation: str) -> None:
        self.config = config
        self.engine = engine()
        self.incarnation = incarnation
        self.token = config.token
        self.agent = config.agent or f"python-{secrets.token_hex(8)}"
        self.members = Members(config, self.credentials)
        self.phases_read: dict[str, int] = {}  # The version of each phase that this client has read.
        self.counted_empty: deque[str] = deque(maxlen=1000)  # The patterns that were warned of for having no items.
        # For each post_to whose outcome is unknown, its lease's handle and the name of its call, by idempotency key.
        self.unanswered_posts: dict[str, tuple[str, str]] = {}
        self.item_locks: Counter[tuple[str, str]] = Counter()  # The open blocks, by lease handle and path.
        self.unlocking = asyncio.Lock()  # A block must not lock a path of an item while another gives it back.
        self.ended_leases = EndedLeases(self._ask_for_ended_leases)
        self.young_leases = YoungLeases()
        self.reporter = Reporter(self.engine.loop, self._send_reports)
        self.window = Window()
        # How many bytes of a file one request moves. It goes by method, since a link may be slow in one direction only.
        self.piece_sizes: dict[str, int] = {}
        self.spare_transfers = SPARE_TRANSFERS
        self._rev = 0  # The highest revision that an answer has shown.
        self._went_back: Object | None = None  # The error for all further calls, once the board has lost writes.
        self._has_loop = False  # A node has opened a loop, which is a session on the board, for this client's agent.
        self._next_warning = 0.0
        self._parent_loop = ""
        self._nested_until = 0.0
        self._free_lanes: list[Lane] = []
        self._cleanups: set[Future[None]] = set()
        self._answered = 0.0  # When a call last got an answer.
        self._calls = asyncio.Semaphore(MAX_IN_FLIGHT)
        self._renewals = asyncio.Semaphore(MAX_IN_FLIGHT)  # A burst of calls must not cost a lease.

    @property
    def root(self) -> "Session":
        """The session of the client itself. A scoped job has another, which shares its connections."""
        return self

    @property
    def nodes(self) -> list[Node]:
        return self.members.nodes

    async def send(self, request: Request) -> Object:
        """Return an answer or an outcome such as a conflict, and raise a refusal."""
        if len(request.body) > MAX_BODY_BYTES:  # A node would hang up, which looks like a lost answer.
            raise Error.make("too_large", f"the request is larger than {MAX_BODY_BYTES} bytes", "send less at once")
        if self._went_back and request.on_board:
            raise Gone(self._went_back)
        self._has_loop |= request.as_agent
        if request.as_agent and self.config.parent_agent and now() >= self._nested_until:
            await self._nest()
        began, seen = now(), self._rev
        # The window limits the bytes in flight. Long polls and renewals do not wait for it.
        bypasses_window = (request.wait and not request.piece) or request.renews
        weight = 0 if bypasses_window else await self.window.enter(request.kind, len(request.body), request.claims or 1)
        semaphore = self._renewals if request.renews else self._calls
        try:
            # A request that may wait at the node takes no semaphore.
            async with nullcontext() if request.wait else semaphore:
                # The time that a call has queued here counts against its timeout only while no other call got an
                # answer. For a large request, the progress of other transfers counts like an answer.
                moved = (node.transfer_moved_at() for node in self.nodes if weight)
                deadline = max(began, self._answered, *moved) + self.config.timeout
                if request.method == "GET" or request.key is not None:
                    call = Call(self, request, request.key or "", deadline)
                    answer = await call.run()
                else:
                    lane = self._free_lanes.pop() if self._free_lanes else Lane()
                    call = Call(self, request, lane.next_key(), deadline)
                    answer = await self._run_in_lane(call, lane)
                self._answered = now()
        finally:
            self.window.leave(weight)
        self._rev = max(self._rev, call.rev)
        # The answer has an older revision than one that was seen before the call, so the board may have lost writes.
        if 0 < call.rev < seen and call.shows_present:
            await self._check_rev(seen)
        if "code" in answer:
            await self._refuse_old_node(request, answer)
            raise self.refusal(answer, request)
        return answer

    def refusal(self, problem: Object, request: Request) -> Error:
        """Make the error for a refusal, with a hint for a user of Python."""
        if problem["code"] == "unauthenticated":
            problem["hint"] = self.config.credential_hint(problem.get("hint", ""))
        if not request.path.startswith("/"):  # A path from the root may be about another board.
            name_commands_for_room(problem, self.config.board)
        problem["hint"] = for_caller(python_hint(problem, request), self.config.is_async)
        return refusal(problem)

    async def _refuse_old_node(self, request: Request, problem: Object) -> None:
        """Raise if a node has refused a route or a field because it is older than this client supports.

        The mistake may also be the caller's. So this asks for a route that every supported node has.
        """
        if not is_unknown_to_node(problem):
            return
        if request.path == _ROUTE_OF_SUPPORTED_NODES:
            message = f"the node is older than {OLDEST_NODE}, which this client needs"
            raise Error.make("not_active", message, "upgrade every node, or install the client of the nodes' release")
        try:
            await self.send(get(_ROUTE_OF_SUPPORTED_NODES))
        except Error as error:
            if error.code == "not_active":
                raise

    async def _ask_for_ended_leases(self, handles: list[str]) -> Object:
        """Ask which leases have ended.

        The session treats this like the renewal of a lease of 6 seconds, so neither a burst of calls nor a hung node
        delays it.
        """
        return await self.send(Request("POST", "claims/ended", encode({"leases": handles}), key="", renews=6))

    def report_soon(self, attempt_log: AttemptLog) -> None:
        self.reporter.add(attempt_log)

    async def _send_reports(self, reports: list[Object]) -> Object:
        return await self.send(Request("POST", "claims/report", encode({"reports": reports}), key=""))

    async def _nest(self) -> None:
        """Open or renew this subagent's loop as a child of its parent agent's loop.

        If the loop were missing, a node would open it by itself, but without a parent.
        """

        async def open_loop(agent: str, parent: str | None = None) -> str:
            request = post("loops", nonce=agent, label=agent, ttl_ms=AGENT_TTL_MS, parent=parent)
            return str((await self.send(request))["loop"])

        began = now()
        # The parent's loop is opened only if its id is unknown, because opening also renews it. A subagent must not
        # keep a lost parent alive.
        self._parent_loop = self._parent_loop or await open_loop(self.config.parent_agent)
        try:
            await open_loop(self.agent, self._parent_loop)
        except NotFound:
            self._parent_loop = await open_loop(self.config.parent_agent)
            await open_loop(self.agent, self._parent_loop)
        self._nested_until = began + RENEST_TIME

    async def _check_rev(self, seen: int) -> None:
        """Raise Gone if the board's revision has fallen below `seen`.

        It asks the board itself, because some answers rightly name an earlier revision.
        """
        try:
            board = await self.send(get(f"/v1/boards/{self.config.board}"))
        except Error:  # The caller must still get its answer, and the next one is checked again.
            return
        if board["incarnation"] == self.incarnation and board["rev"] < seen:
            self._went_back = {
                "code": "reset",
                "field": "rev",
                "message": f"board {self.config.board} went back from rev {seen} to rev {board['rev']}: "
                "the cluster has lost acknowledged writes",
                "hint": "a node was probably started from an old copy of its data: "
                "stop your workers, and follow docs/lost-writes.md",
            }
            raise Gone(self._went_back)

    async def _run_in_lane(self, call: "Call", lane: Lane) -> Object:
        """Run a call whose idempotency key comes from this lane, and then free the lane for the next call."""
        reusable, is_refused = True, False
        try:
            answer = await call.run()
            is_refused = answer.get("code") == "limit_idempotency_keys"
            return answer
        except UnknownOutcome:
            reusable = False  # The caller may repeat this key, so it must stay the newest of its lane.
            raise
        finally:
            lane.crowded |= call.crowded
            lane.unanswered |= call.unanswered > 0
            if is_refused:  # As the next to be used, it would hide the lanes for which the board has room.
                self._free_lanes.insert(0, lane)
            elif reusable:
                self._free_lanes.append(lane)

    def credentials(self) -> dict[str, str]:
        return {"Authorization": self.token and f"Bearer {self.token}", "Raftboard-As": self.config.name}

    def reload_token(self) -> None:
        if self.config.token_file:
            with suppress(OSError, ValueError):  # The caller then gets the refusal of the old token.
                token = read_token(self.config.token_file)
                if self.config.renewal and isinstance(self.config.tls, ProfileTLS):
                    self.config.tls.check_cluster(os.path.join(os.path.dirname(self.config.token_file), "ca.crt"))
                check_cluster(self.config.token_file, self.config.token_cluster)
                self.token = token

    def warn_of_outage(self, node: Node, cause: str) -> None:
        if now() >= self._next_warning:
            self._next_warning = now() + WARN_EVERY
            log.warning("%s: %s; calls keep trying until their timeout", node.url.geturl(), cause)

    def clean_up(self, work: Coro[None]) -> Future[None]:
        future = self.engine.clean_up(work)
        self._cleanups.add(future)
        future.add_done_callback(self._cleanups.discard)
        return future

    async def close(self) -> None:
        with suppress(Error, TimeoutError):  # What stays on the board expires by itself.
            async with asyncio.timeout(PARTING_TIME):
                for cleanup in self._cleanups.copy():
                    await linger(cleanup, None)
                if self._has_loop and not self.config.agent:
                    self._has_loop, self._nested_until = False, 0
                    own = await self.send(post("loops", nonce=self.agent))
                    await self.send(Request("DELETE", f"loops/{own['loop']}"))
                # Free the lanes that the board has asked for, unless a late request may still need their record.
                names = [lane.name for lane in self._free_lanes if lane.crowded and not lane.unanswered]
                self._free_lanes = []
                for start in range(0, len(names), LANES_PER_REQUEST):
                    body = encode({"lanes": names[start : start + LANES_PER_REQUEST]})
                    await self.send(Request("POST", "lanes/forget", body, key=""))
        await self.members.close()


class Call:
    """The tries of one request, which all carry the same idempotency key."""

    def __init__(self, session: Session, request: Request, key: str, deadline: float) -> None:
        self.session, self.request, self.key, self.deadline = session, request, key, deadline
        self.unanswered = 0  # Tries that may have been applied.
        self.crowded = False  # The board has asked the client to free its lanes.
        self.causes: dict[Node, Exception] = {}
        self.wait_left = request.wait
        self.on_board, self.kind = request.on_board, request.kind
        self.rev = 0  # Of the answer, if it is about the session's incarnation of the board.
        self.shows_present = False  # The answer is about the board as it is now, so its revision must not be old.
        self._excuses_left = MAX_EXCUSED_TRIES
        self._renewing: asyncio.Task[None] | None = None
        board = f"/v1/boards/{quote(session.config.board, safe='')}/" if self.on_board else ""
        self.target = board + quote(request.path)
        if request.query:
            query = {name: str(v).lower() if isinstance(v, bool) else v for name, v in given(**request.query).items()}
            self.target = f"{self.target}?{urlencode(query, doseq=True)}".rstrip("?")
        writes = self.on_board and request.method != "GET" and not request.renews
        item = item_behind(session.config.board, session.incarnation) if writes else ""
        writes_key = writes and request.path.startswith(("keys/", "append/", "txn"))
        is_about_items = request.path in ("items", "items/retry", "queue") or request.path.startswith("results/")
        asks_for_advice = request.path == "sync" and not key
        names_job = writes_key or is_about_items or asks_for_advice
        job = job_behind(session.config.board, session.incarnation) if names_job else ""
        self.headers = {
            "Content-Type": "application/json" if request.piece is None else "application/octet-stream",
            "Idempotency-Key": check_header("idempotency_key", key),
            "Raftboard-Agent": session.agent if request.as_agent else request.job_agent,
            "Raftboard-Attachments": "true",
            "Raftboard-Incarnation": session.incarnation if self.on_board else "",
            "Raftboard-Item": check_header("RAFTBOARD_KEY", item),
            "Raftboard-Job": check_header("RAFTBOARD_KEY", job),
            "Raftboard-Lean-Grants": "true" if self.kind == "claim" else "",
        }
        if request.path in _ROUTES_THAT_POST or (request.method == "PUT" and writes_key):
            trace = context_of_post.get()
            self.headers |= {"traceparent": trace.parent, "tracestate": check_header("tracestate", trace.state)}
        if request.piece and request.method == "GET":
            self.headers["Range"] = f"bytes={request.piece[0]}-{request.piece[-1]}"

    @property
    def in_doubt(self) -> bool:
        """Whether a write may have been applied without an answer saying so."""
        return self.unanswered > 0 and self.request.method != "GET" and self.request.piece is None

    async def run(self) -> Object:
        try:
            return await self._try_nodes()
        finally:
            if self._renewing:
                self._renewing.cancel()

    async def _try_nodes(self) -> Object:
        """Try the nodes in turn until one gives a final answer or the time is up.

        A round has one try for each node. Within a round there is no pause, unless a node asks for one.
        """
        session, began = self.session, now()
        tries = timeouts = 0
        answer: Object = {}
        without_store: dict[Node, Object] = {}
        while now() < self.deadline and not self._misconfigured():
            node, token = session.nodes[0], session.token
            rounds, position = divmod(tries, len(session.nodes))
            ends_round = position == len(session.nodes) - 1
            tries += 1
            try:
                answer = await self._try(node, self._patience(timeouts))
            except OSError as error:
                self.causes[node], answer = error, {}
                pause = backoff(rounds) + _asked_pause(error) if ends_round else 0
                timeouts += isinstance(error, TimeoutError)
                await self._move_on_after_error(node, error, rounds, began)
            else:
                code = answer.get("code")
                if not code or answer.get("field") == UNSCRUBBED:  # Every node would say the same of the others.
                    return answer
                pause = backoff(rounds) if ends_round else 0
                if code == "too_large" and self._switch_to_smaller_body():
                    continue
                self._note_refusal(node, answer)
                if code == "unauthenticated" and self._switch_to_new_token(token):
                    continue

                if code == "limit_requests":
                    pause = answer.get("retry_after_ms", 0) / 1000 + backoff(tries)
                elif code in _WORTH_ANOTHER_NODE:
                    self._move_on_after_refusal(node, answer, rounds)
                elif code == "store_unavailable" and node not in without_store:  # Another node may reach it.
                    without_store[node] = answer
                    if len(without_store) >= len(session.nodes):  # The cluster has no store only if all say so.
                        return _best_store_refusal(without_store)
                    session.members.move_on(node)
                elif self.in_doubt and _hides_earlier_tries(answer):
                    raise self._failure()  # The outcome is unknown.
                else:
                    return answer
            time_left = self.deadline - now()
            await asyncio.sleep(min(pause, time_left))
            if pause >= time_left:  # The clock cannot decide this, because on Windows a timer may fire early.
                break
        if answer.get("code") == "limit_requests" and not self.in_doubt:
            return answer
        raise self._failure()

    async def _move_on_after_error(self, node: Node, error: OSError, rounds: int, began: float) -> None:
        """Leave a node that gave no answer. `rounds` counts the full rounds of this call, which started at `began`."""
        self.session.members.move_on(node)
        if self._misconfigured():  # The call is about to give up, unless a spare (a member not yet in use) answers.
            await self.session.members.await_spares()
        elif rounds and began + QUIET_TIME < now() < self.deadline:
            self.session.warn_of_outage(node, str(error) or "no answer")

    def _move_on_after_refusal(self, node: Node, answer: Object, rounds: int) -> None:
        self.session.members.move_on(node)
        if rounds and answer.get("field") in ("majority", "replay"):  # No other node has done better.
            self.session.warn_of_outage(node, answer["message"])

    def _switch_to_smaller_body(self) -> bool:
        """Use the request's smaller body, and return whether it had one."""
        if not self.request.smaller:
            return False
        self.request = replace(self.request, body=self.request.smaller(), smaller=None)
        return True

    def _switch_to_new_token(self, refused: str) -> bool:
        """Reload the token, and return whether it differs from the refused one."""
        self.session.reload_token()
        return self.session.token != refused

    def _note_refusal(self, node: Node, answer: Object) -> None:
        """Record a refusal as the node's cause, unless that would hide an earlier try that is in doubt."""
        if self.in_doubt and node in self.causes and _only_this_try_failed(answer):
            return
        self.causes[node] = refusal(answer)

    def _patience(self, timeouts: int) -> float:
        """Return the seconds that the next try may go without progress.

        It leaves time for the other nodes, and grows after timeouts, for a cluster that is merely slow.
        """
        share_of_lease = self.request.renews / 6 or FIRST_TRY  # `renews` is the lease's duration, or 0 for no renewal.
        share_of_timeout = self.session.config.timeout / len(self.session.nodes)
        first = min(FIRST_TRY, share_of_lease, share_of_timeout)
        grown = first * 2.0 ** min(timeouts, 8)
        least = min(first, 0.5)
        return max(min(grown, self.deadline - now()), least)

    async def _try(self, node: Node, patience: float) -> Object:
        request, credentials = self.request, self.session.credentials()
        # A renewal is cheap to repeat, and cannot wait long.
        attempt = Try(node, credentials, patience, crowded_patience=patience * (2 if request.renews else 8))
        try:
            connection = await attempt.connect()
        except OSError:
            self._excuse(attempt)
            raise
        # The node must stop waiting for a leader before this try runs out of time. Only then does its answer arrive,
        # and show that nothing was done.
        leader_wait = min(request.wait + patience * 0.6, 24 * 3600)
        self.headers["Raftboard-Leader-Wait-Ms"] = str(round(leader_wait * 1000))
        self.headers["Raftboard-Known-Members"] = node.members_version
        # The first silence is taken for a lost answer, which is far more common than a busy node.
        is_repeat = self.unanswered or request.key
        held = request.wait + (request.busy if is_repeat else 0)
        self.unanswered += 1  # This is taken back below, once the outcome of the try is known.
        sent = now()
        try:
            exchange = node.exchange(connection, request.method, self.target, self.headers | credentials, request.body)
            response = await attempt.answer(connection, exchange, held, self._arriving)
            if response.is_stream and request.on_stream:
                request.on_stream(Stream(node, connection, response))
            elif response.is_stream:
                connection.transport.abort()
                raise NotANode("the answer is a stream of events: use board.follow or board.watch")
            has_data = request.piece and response.status == 206 and response.body
            answer: Object = {"data": response.body} if has_data or response.is_stream else _decode(response)
        except (NotANode, ClientRefused, Throttled):
            self.unanswered -= 1
            raise
        finally:
            # The time that a long poll was meant to wait does not count against the deadline.
            waited = min(now() - sent, self.wait_left)
            self.wait_left -= waited
            self.deadline += waited
            self._excuse(attempt)
        self.session.members.note(node, response.headers.get("raftboard-members"))
        self.session.window.note(self.kind, len(request.body), len(response.body), now() - sent, request.claims or 1)
        if self.kind == "claim":
            restore_values(answer)
        if answer.get("proposed") != "unknown" and answer.get("code") != "internal":
            self.unanswered -= 1
        self.crowded |= self.on_board and "raftboard-forget-lane" in response.headers
        if self.on_board and not self.session.incarnation:
            self.session.incarnation = response.headers.get("raftboard-incarnation", "")
        if self.on_board and response.headers.get("raftboard-incarnation") == self.session.incarnation:
            self.rev = int(response.headers.get("raftboard-rev", 0))
            may_lag = request.wait or any(map(request.query.get, ("at_rev", "cursor", "after_rev")))
            self.shows_present = not (may_lag or response.headers.keys() & {"idempotent-replayed", "raftboard-stale"})
        return answer

    def _excuse(self, attempt: Try) -> None:
        if attempt.excused and self._excuses_left:
            self._excuses_left -= 1
            self.deadline += attempt.excused

    def _arriving(self, start: bytes) -> None:
        if self.request.on_arriving:
            self.request.on_arriving()
        if not self._renewing and self.kind == "claim" and (granted := announced_leases(start)):
            self._renewing = asyncio.create_task(self._renew(granted["leases"], granted["ttl_ms"] / 1000))

    async def _renew(self, handles: list[str], ttl: float) -> None:
        """Keep leases alive while their inputs arrive."""
        renewal = Request("POST", "claims/heartbeat", encode({"leases": handles}), key="", renews=ttl)
        while True:
            await asyncio.sleep(ttl / 4)
            with suppress(Error):  # The holder's first renewal reports a loss.
                await self.session.send(renewal)

    def _misconfigured(self) -> bool:
        """Whether every node has failed in a way that no retry can mend."""
        if not self.causes:
            return False
        lasting = ssl.SSLError | NotANode | ClientRefused | NotPinned
        return all(isinstance(self.causes.get(node), lasting) for node in self.session.nodes)

    def _failure(self) -> Error:
        causes = [f"{node.url.geturl()}: {str(cause) or 'no answer'}" for node, cause in self.causes.items()]
        message = "; ".join(causes) or "the time ran out behind other calls that got no answer"
        if origin := self.session.config.origin:
            message = f"with {origin}: {message}"
        if self.in_doubt:
            message = f"the outcome is unknown, because a try may have been done: {message}"
            hint = "it may have been done: read first, or repeat it with this error's idempotency_key"
            return UnknownOutcome.make("unavailable", message, hint, idempotency_key=self.key or None)
        remedy = "log in with a new string from `raftboard invite NAME`" if origin else "give the new URLs"
        advice = f"check that the nodes run, and repeat it; if all were replaced, {remedy}"
        if any(isinstance(cause, ClientRefused) for cause in self.causes.values()):
            advice = "check that cert has not expired, and that an authority which the nodes trust has issued it"
        elif any(isinstance(cause, Throttled) for cause in self.causes.values()):
            advice = "send less, or raise the proxy's rate limit"
        elif at_proxy := [node.dialer.next_step for node in self.causes if node.dialer.next_step]:
            advice = at_proxy[0]
        elif self.causes and all(map(has_no_route, self.causes.values())):
            advice = (
                "this machine has no route to the nodes: check its network, "
                "or set HTTPS_PROXY=http://HOST:PORT if it needs a proxy"
            )
        elif self._misconfigured() and origin:
            advice = 'check url, or get a new login string; for another cluster pass profile="none" and its settings'
        elif self._misconfigured():
            advice = "check url, cacert and server_name"
        return NotDone.make("unavailable", message, f"nothing was done: {advice}{self.session.config.passed_over}")


def _asked_pause(error: OSError) -> float:
    """Return the seconds that a proxy has asked the client to wait."""
    return error.retry_after if isinstance(error, Throttled) else 0


def _best_store_refusal(answers: dict[Node, Object]) -> Object:
    """Prefer the answer of a node that has a store. `min` does so because False sorts before True."""
    return min(answers.values(), key=lambda answer: answer.get("field") == "no_store")


def is_unknown_to_node(problem: Object) -> bool:
    is_unrouted = problem.get("field") in ("path", "method")
    is_unknown = is_unrouted or problem.get("message", "").endswith('" is unknown')
    return problem.get("code") == "bad_request" and is_unknown


def _hides_earlier_tries(answer: Object) -> bool:
    """Whether a refusal leaves open if an earlier try was applied."""
    return answer["code"] in _HIDES_EARLIER_TRIES or answer.get("field") == "proxy"


def _only_this_try_failed(answer: Object) -> bool:
    """Whether the answer says that nothing was done. That is true only of this try, and not of an earlier one."""
    return answer.get("code") == "unavailable" and answer.get("proposed") == "no"


def _decode(response: Response) -> Object:
    with suppress(ValueError):
        answer = decode(response.body)
        is_problem = response.headers.get("content-type", "").startswith("application/problem+json")
        if isinstance(answer, dict):
            is_success = response.status == 200 or (response.status == 202 and "suspended" in answer)
            if is_success or (is_problem and answer.keys() & {"code", "outcome"}):
                return answer
    if response.status == 429:
        raise Throttled(response)
    if response.status == 413:
        message, hint = "a proxy refused the request as too large", "raise the proxy's limit on request bodies to 4 MiB"
        return {"code": "too_large", "status": 413, "field": "proxy", "message": message, "hint": hint}
    # A proxy that answers 5xx may have passed the request on, and some answer 408 after they have.
    failure = NotANode if 300 <= response.status < 500 and response.status != 408 else ConnectionError
    raise failure(f"unexpected answer {response.status} {response.body[:100]!r}")


# Leases that need no renewal yet


class Renewable(Protocol):
    def renew_regularly(self) -> None: ...


class YoungLeases:
    """Starts the renewals of leases late, with one timer for all, so that a short job costs no task and no timer.

    It runs on the engine, which is the client's background thread.
    """

    def __init__(self) -> None:
        self._holds: set[Renewable] = set()
        self._timer: asyncio.TimerHandle | None = None
        self._due = math.inf

    def add(self, hold: Renewable, due: float) -> None:
        self._holds.add(hold)
        if due < self._due:
            if self._timer:
                self._timer.cancel()
            self._due, self._timer = due, asyncio.get_running_loop().call_later(due - now(), self._start_all)

    def discard(self, hold: Renewable) -> None:
        self._holds.discard(hold)

    def _start_all(self) -> None:
        holds, self._holds, self._due = self._holds, set(), math.inf
        for hold in holds:
            hold.renew_regularly()


# Leases that have ended

ASK_EVERY = 1.0
LEASES_PER_REQUEST = 4096


class Watched(Protocol):
    """A lease or lock that wants to hear of its end."""

    grant: Object
    over: asyncio.Event

    async def notice(self, ending: Object) -> None: ...


class EndedLeases:
    """Asks the board every second which of a session's leases have ended, as long as the session holds any.

    So the client learns between renewals that the board has cancelled an item, ended its attempt or taken a lock away.
    It runs on the engine, which is the client's background thread.
    """

    def __init__(self, ask: Callable[[list[str]], Awaitable[Object]]) -> None:
        self._ask = ask
        self._holds: WeakSet[Watched] = WeakSet()
        self._task: asyncio.Task[None] | None = None

    def watch(self, hold: Watched) -> None:
        self._holds.add(hold)
        if not self._task or self._task.done():
            self._task = asyncio.create_task(self._run())

    async def _run(self) -> None:
        while True:
            await asyncio.sleep(ASK_EVERY)
            held = [hold for hold in self._holds if not hold.over.is_set()]
            if not held:
                return
            for start in range(0, len(held), LEASES_PER_REQUEST):
                await self._check(held[start : start + LEASES_PER_REQUEST])

    async def _check(self, held: list[Watched]) -> None:
        holds: dict[str, list[Watched]] = {}
        for hold in held:  # Nested locks of an item can have one handle.
            holds.setdefault(hold.grant["lease"], []).append(hold)
        try:
            for row in (await self._ask(list(holds)))["ended"]:
                for hold in holds[row["lease"]]:
                    await hold.notice(row)
        except Error:  # The leases' renewals report an outage or a refused credential.
            pass
        except Exception:
            log.exception("looking for cancelled items failed unexpectedly, and is tried again")
