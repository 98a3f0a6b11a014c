"""The constructor and the plumbing that Board and AsyncBoard share."""

import re
from collections.abc import AsyncIterator, Sequence
from contextlib import AbstractContextManager, nullcontext
from dataclasses import replace
from typing import Self

from ._config import Config, File, default_timeout, find_access, read_given, setting, stated_name, system_user
from ._credentials import cluster_of
from ._disk import Attach, Hidden
from ._engine import Coro, Engine, Runner, T, engine
from ._errors import Refused, checked, for_caller
from ._guesses import Guiding
from ._job_context import Job, current_hold
from ._records import Object, Result
from ._request import Request
from ._scope import session_for
from ._session import Session
from ._spans import NO_CONTEXT, inherited_context, is_tracing, traced_post
from ._transfer import Progress, Transfer, references


def not_constructed(kind: str, function: str) -> TypeError:
    return TypeError(
        f"raftboard.{kind} is only a type: write raftboard.{function}(), which takes the same arguments. "
        "Its board raises raftboard.Refused for a write, claim or lock that is refused"
    )


class Client(Guiding):
    _is_async = False
    _run = Runner()
    _job: Job | None = None  # That of `lease.board`.

    def __init__(
        self,
        url: str | Sequence[str] | None = None,
        *,
        profile: str | None = None,
        login: str | None = None,
        board: str | None = None,
        token: str | None = None,
        token_file: File | None = None,
        name: str | None = None,
        agent: str = "",
        parent_agent: str = "",
        cacert: File | None = None,
        cert: File | None = None,
        key_file: File | None = None,
        server_name: str | None = None,
        incarnation: str | None = None,
        timeout: float | None = None,
        send_logs: bool = True,
    ) -> None:
        """Prepare a client. The first call connects.

        `url` is one URL, a list, or several separated by commas. An argument that is None comes from
        its environment variable, such as RAFTBOARD_TOKEN_FILE. For `name` that is RAFTBOARD_AS. Clients with the
        same `agent` count as one reader of shared files. A subagent names the `agent` of the client
        that started it as `parent_agent`. All durations are in seconds.

        The URLs, the authority and the token that are still missing come from the `profile` that
        `raftboard login` has saved, by default the current one, or from a `login` string.

        With `send_logs=False`, neither the lines of `lease.logger` nor tracebacks go to the board.
        """
        given = read_given(url, token, token_file, cacert, cert, key_file, server_name)
        access = find_access(given, profile, login)
        # A client that has no name takes that of its agent, as a plain HTTP caller would. A subagent does not,
        # and the agent's name must be a valid name on the board.
        names_itself = not parent_agent and re.fullmatch(r"[a-z][a-z0-9_-]{0,47}", agent)
        default_name = agent if names_itself else system_user()
        self._config = Config(
            **vars(access),
            board=setting(board, "BOARD") or "default",
            name=stated_name(name) or ("" if access.token or given.cert else default_name),
            agent=agent,
            parent_agent=parent_agent,
            server_name=given.server_name,
            token_cluster=cluster_of(access.token_file),
            incarnation=setting(incarnation, "INCARNATION"),
            timeout=default_timeout() if timeout is None else timeout,
            send_logs=send_logs,
            is_async=self._is_async,
        )
        self._sessions: dict[Engine, Session] = {}

    def __repr__(self) -> str:
        return f"{type(self).__name__}({[url.geturl() for url in self._config.urls]}, board={self._config.board!r})"

    @classmethod
    def _sharing(cls, other: "Client", runner: Runner) -> Self:
        """Make a client with the same connections that waits in another way."""
        client = cls.__new__(cls)
        client._config, client._sessions, client._run = other._config, other._sessions, runner
        client._job = other._job
        return client

    def _bound_to(self, job: Job) -> Self:
        client = self._sharing(self, self._run)
        client._job = job
        return client

    @property
    def _session(self) -> Session:
        """The session of this process. A forked child gets a new one, with its own connections and idempotency keys."""
        current = engine()
        if current not in self._sessions:
            inherited = list(self._sessions.values())
            incarnation = inherited[-1].incarnation if inherited else self._config.incarnation
            self._sessions.setdefault(current, Session(self._config, incarnation))
        session = self._sessions[current]
        return session_for(self._job.hold, session) if self._job and self._job.hold else session

    async def _send(self, request: Request) -> Object:
        pattern = request.query.get("pattern")
        # As on the command line, a pattern that ends in a slash stands for all keys below it.
        if isinstance(pattern, str) and pattern.endswith("/"):
            request = replace(request, query=request.query | {"pattern": f"{pattern}**"})
        return await self._run_for_job(self._session.send(request))

    async def _run_for_job(self, sending: Coro[T]) -> T:
        if not self._job:
            return await self._run(sending)
        with self._job.as_origin():
            return await self._run(sending)

    def _tracing_post(self, name: str) -> AbstractContextManager[None]:
        if self._job and self._job.hold:
            return traced_post(name, self._job.hold.trace, NO_CONTEXT)
        hold = current_hold(self._config.board, self._session.incarnation)
        return traced_post(name, NO_CONTEXT, hold.trace if hold else inherited_context())

    def _tracing_write(self) -> AbstractContextManager[None]:
        """A write that creates a key of a queue posts an item. Most writes do not, so none begins a trace."""
        return self._tracing_post("") if is_tracing() else nullcontext()

    async def _write(self, request: Request, hint: str = "") -> Result:
        return self._checked(await self._send(request), hint)

    def _checked(self, answer: Object, hint: str = "") -> Result:
        try:
            return checked(answer, hint)
        except Refused as error:
            error.hint = error.json["hint"] = self._for_caller(error.hint)
            raise

    def _for_caller(self, hint: str) -> str:
        return for_caller(hint, self._config.is_async)

    async def _attach(self, attach: Attach, hidden: Hidden, progress: Progress | None) -> list[Object]:
        return references(await Transfer(self._session, self._run, progress).attach(attach, hidden))

    async def _rows(
        self, request: Request, name: str, link: str = "next", parameter: str = "after"
    ) -> AsyncIterator[Object]:
        """Iterate over the rows of all pages. Each page has its rows under `name`.

        If there is a further page, the page has the member `link`. Its value is sent as the query `parameter`.
        """
        while True:
            page = await self._send(request)
            for row in page[name]:
                yield row
            if link not in page:
                return
            request = replace(request, query=request.query | {parameter: page[link]})
