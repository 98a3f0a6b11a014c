"""A worker on the official MCP client. It makes the tool calls that a model would make."""

import asyncio
import re
import ssl
import uuid
from collections.abc import Awaitable, Callable
from datetime import timedelta
from itertools import cycle, islice
from pathlib import Path

import httpx
from mcp import ClientSession, McpError
from mcp.client.streamable_http import streamable_http_client
from mcp.types import TextContent

MAX_CONNECTIONS = 100


class Worker:
    """Remembers its next call with the call's idempotency key, so that another node can be sent the same call."""

    def __init__(self, pace: Callable[[], Awaitable[None]]) -> None:
        self.pace = pace
        self.plan("bb_claim", next="claims/*", ttl=300)

    def plan(self, tool: str, **arguments: object) -> None:
        self.tool, self.arguments, self.key = tool, arguments, str(uuid.uuid4())

    async def work(self, session: ClientSession, http: httpx.AsyncClient) -> None:
        while True:
            http.headers["Idempotency-Key"] = self.key
            result = await session.call_tool(self.tool, self.arguments)
            text = "\n".join(part.text for part in result.content if isinstance(part, TextContent))
            if text.startswith(("unavailable", "read_timeout")):
                raise ConnectionError(text)
            if text.startswith("timeout"):  # No item is ready.
                return
            if text.startswith("completed"):
                self.plan("bb_claim", next="claims/*", ttl=300)
            elif grant := re.search(r"^lease: (\S+).*^input:\n  ([^\n]*)", text, re.MULTILINE | re.DOTALL):
                self.plan("bb_finish", lease=grant[1], action="complete", content=grant[2].upper())
                await self.pace()
            else:
                raise RuntimeError(f"{self.tool} answered: {text}")


async def mcp_worker(urls: list[str], token: str, cacert: Path, pace: Callable[[], Awaitable[None]]) -> None:
    worker, tls = Worker(pace), ssl.create_default_context(cafile=cacert)
    headers = {"Authorization": f"Bearer {token}", "Raftboard-Agent": "example"}
    for url in islice(cycle(urls), MAX_CONNECTIONS):
        try:
            async with (
                httpx.AsyncClient(verify=tls, headers=headers, trust_env=False) as http,
                streamable_http_client(f"{url}/mcp", http_client=http) as (read, write, _),
                ClientSession(read, write, read_timeout_seconds=timedelta(seconds=5)) as session,
            ):
                await session.initialize()
                return await worker.work(session, http)
        except* (httpx.HTTPError, McpError, OSError):
            print(f"The MCP client got no answer from {url}, and tries the next node.")
            await asyncio.sleep(0.2)
    raise ConnectionError("no node answers the MCP client")
