"""What a model reads and calls: views, the transcript, shared files and tools."""

import re
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any, Literal, Self

from ._engine import log
from ._errors import Error, LeaseLost, NotFound
from ._inbox import _Attempt, _job, acting_job
from ._job_context import holds_behind
from ._job_posts import between_waits, identify, job_of_post, posting_as
from ._lease import ItemGrant
from ._records import Object, Result, SharedFile, encode
from ._request import Request, get, post
from ._scope import refuse_outer_tool
from ._search import SearchCalls

LONGEST_TOOL_WAIT = 3600.0


class AgentCalls(SearchCalls):
    async def view(
        self,
        *patterns: str,
        pin: Sequence[str] = (),
        limit_tokens: int | None = None,
        about: str | None = None,
        lease: _Attempt | None = None,
    ) -> str:
        """Return what others wrote, as quoted text that fits within `limit_tokens`.

        The keys in `pin` come first. With `about`, they are followed by what matches those words, the best first, and
        patterns are optional.

        A view hides your own writes. If the caller is a job, it hides only that job's writes, and shows those of other
        jobs with your name. That holds if you pass a `lease`, in a worker's job, and under `raftboard work`.
        """
        job = _job(self, lease)
        request = get("view", pattern=patterns, pin=pin, limit_tokens=limit_tokens, about=about or None, **job)
        return str((await (self._rank(request, "about") if about else self._send(request)))["text"])

    async def prompt(self) -> str:
        """Return the board's namespaces and rules, for the prompt of a model that has `tools`."""
        return str((await self._send(get("prompt")))["text"])

    async def say(
        self,
        content: str,
        *,
        to: int | None = None,
        desk: str | None = None,
        cites: Sequence[str] = (),
        idempotency_key: str | None = None,
    ) -> Result:
        """Post a message, or a reply to message `to`. The result's version is the message's number."""
        request = post("transcript", content=content, to=to, desk=desk, cites=cites)
        said = await self._write(replace(request, key=idempotency_key or None))
        if warning := said.json.get("warning"):
            log.warning("%s", warning)
        return said

    async def transcript(
        self,
        *,
        desk: str | None = None,
        thread: int | None = None,
        before: int | None = None,
        window: int | None = None,
        fenced: bool = False,
    ) -> Object:
        """Read a conversation: `messages`, a `token` for `accept`, and with `fenced` a `text` for a model."""
        return await self._send(
            get("transcript", desk=desk, thread=thread, before=before, window=window, fenced=fenced)
        )

    async def delta(
        self, *, desk: str | None = None, thread: int | None = None, catch_up: bool = False, fenced: bool = False
    ) -> Object:
        """Read the messages since the last `accept`. They come again until their token is accepted."""
        return await self._send(get("transcript/delta", desk=desk, thread=thread, catch_up=catch_up, fenced=fenced))

    async def accept(self, token: str) -> Result:
        """Mark what `transcript` or `delta` returned as read."""
        if token == "":  # An empty delta has nothing to accept.
            return Result.parse({"outcome": "ok"})
        return await self._write(post("transcript/accept", token=token))

    async def memory(self, command: Mapping[str, Any], *, lease: ItemGrant | Literal[""] | None = None) -> str:
        """Run a memory command on the shared files: view, create, str_replace, insert, delete or rename.

        The returned text is for the model, and may tell it of a refusal that it can mend. Claude's memory tool starts
        its paths with /memories, so that prefix stands for /shared_memory. `call_tool` explains `lease`.
        """
        command = dict(command)
        for name in ("path", "old_path", "new_path"):
            if isinstance(command.get(name), str):
                command[name] = re.sub(r"^/memories(?=/|$)", "/shared_memory", command[name])
        wait = LONGEST_TOOL_WAIT if command.get("command") == "wait" else 0
        request = Request("POST", "memory", encode(command), wait=wait)
        return await self._for_tool(lease)._observe(request, lease or None)

    async def read_file(self, path: str) -> SharedFile | None:
        """Read a shared file by its path or id, or an earlier version as "f-3@2". A missing file gives None.

        The text is plain, without the quoting for a model. Reading the current version counts as a view.
        """
        try:
            answer = await self._send_as_agent(Request("GET", f"files/{path.lstrip('/')}"))
        except NotFound as error:
            if "key" not in error.json:  # The board itself is missing.
                raise
            return None
        if not answer["key"].startswith("file:"):
            raise Error.make("bad_path", f"{path} is a directory", "list the files with board.files()")
        if answer["file"].get("deleted"):
            return None
        return SharedFile.parse(answer | {"id": answer["key"].removeprefix("file:")})

    async def files(self) -> list[SharedFile]:
        """List the shared files, without their text."""
        return [SharedFile.parse(row) for row in (await self._send(get("files"))).get("file", {}).get("files", ())]

    async def notice(self) -> str:
        """Return a line about files that others have changed, or "". Each change is told once."""
        answer = await self._send_as_agent(Request("POST", "notice"))
        return str(answer.get("file", {}).get("notice", ""))

    async def tools(self, *toolsets: str) -> list[Object]:
        """Return the name, description and input_schema of each tool for a model."""
        return list((await self._send(get("tools", toolsets=",".join(toolsets) or None)))["tools"])

    async def call_tool(
        self, name: str, arguments: Mapping[str, Any], *, lease: ItemGrant | Literal[""] | None = None
    ) -> str:
        """Run a model's tool call, and return the text for the model as `memory` does.

        In a worker's job, call it on `lease.board`, or pass the `lease`. The call is then made as that job's own agent,
        from any thread or task. `bb_post` with `to` follows the rules of `post_to`, also for `lease=""`.
        While a worker with a `scope` runs, its client refuses a call that names neither a lease nor `lease=""`.
        """
        waits = name in ("mem_wait", "swarm_wait") or arguments.get("command") == "wait" or arguments.get("wait")
        searches = name == "bb_search" or arguments.get("about")
        wait = LONGEST_TOOL_WAIT if waits else self._search_wait if searches else 0
        request = Request("POST", f"tools/{name}", encode(dict(arguments)), wait=wait)
        client = self._for_tool(lease)
        if name != "bb_post":
            return await client._observe(request, lease or None)
        with client._tracing_post(str(arguments.get("to") or "**")):
            if not arguments.get("to"):
                return await client._observe(request, lease or None)
            job = job_of_post(client)
            async with between_waits(client):
                if job.handle:
                    call, during = identify(self._session, job, {"input": dict(arguments)})
                    request = replace(request, query={"lease": job.handle, "call": call, "during": during})
                return await client._observe(request, lease or None)

    def _for_tool(self, lease: ItemGrant | Literal[""] | None) -> Self:
        client = posting_as(self, lease)
        if not (client._job and client._job.hold):
            refuse_outer_tool(self._session, list(holds_behind()), is_of_no_job=client._job is not None)
        return client

    async def _send_as_agent(self, request: Request, lease: ItemGrant | None = None) -> Object:
        """Send a request as the agent of the caller's job if that has one, and otherwise as the client's agent."""
        hold = acting_job(self) if lease is None else lease._held
        if hold and hold.has_emitted and hold.session is self._session.root:
            await self._run(hold.flush_pieces())  # A tool can end the item.
        if self._session is not self._session.root:
            return await self._send(replace(request, as_agent=True))
        if hold and hold.session is self._session and (agent := hold.agent):
            return await self._run_for_job(agent.send(request))
        if lease is not None:
            raise ValueError("this is not the lease of a job that this client's worker is running: leave lease out")
        # The client's own agent must not stand in for a job that has ended, since its locks would outlive that job.
        if hold and hold.separate:
            message = f"the job of {hold.name} has ended, or runs in another process"
            raise hold.loss() or LeaseLost.make("no_lease", message, "stop the work")
        return await self._send(replace(request, as_agent=True))

    async def _observe(self, request: Request, lease: ItemGrant | None) -> str:
        """Return a tool's text for the model. A refusal that has such a text is not raised."""
        try:
            return str((await self._send_as_agent(request, lease))["text"])
        except Error as error:
            if "text" not in error.json:
                raise
            return str(error.json["text"])
