"""Claims an item through the bridge and finishes it over HTTP, with the official Python client.

The arguments are the two Codex configurations.
"""

import asyncio
import sys
import tomllib
from pathlib import Path

import httpx
from mcp import ClientSession, StdioServerParameters
from mcp.client.stdio import stdio_client
from mcp.client.streamable_http import streamable_http_client


async def call(session, tool, *, refused=False, **arguments):
    result = await session.call_tool(tool, arguments)
    assert result.isError == refused and result.structuredContent is None, result
    return result.content[0].text


async def work(bridge, node):
    for session in bridge, node:
        assert "bb_claim" in (await session.initialize()).instructions
        assert len((await session.list_tools()).tools) == 23
        assert "facts/* (append)" in await call(session, "bb_guide")

    await call(node, "bb_write", key="claims/python", content="dig", expected_version=0, summary="work")
    lease = (await call(bridge, "bb_claim", next="claims/*", ttl=600)).split("lease: ")[1].split()[0]
    assert "held" in await call(node, "bb_claim", key="claims/python", refused=True)
    assert "completed" in await call(node, "bb_finish", lease=lease, action="complete", content="finished")

    path = "/shared_memory/notes.md"
    await call(bridge, "mem_create", path=path, file_text="first")
    assert "call mem_view" in await call(node, "mem_create", path=path, file_text="second", refused=True)
    assert "first" in await call(node, "mem_view", path=path)
    await call(node, "mem_create", path=path, file_text="second", expected_version=1)


async def main(stdio, http):
    async with (
        stdio_client(StdioServerParameters(**stdio)) as pipes,
        httpx.AsyncClient(headers=http["http_headers"], timeout=60, trust_env=False) as web,
        streamable_http_client(http["url"], http_client=web) as (read, write, _),
        ClientSession(*pipes) as bridge,
        ClientSession(read, write) as node,
    ):
        await work(bridge, node)
    print("ok  Python client, stdio and http")


asyncio.run(main(*(tomllib.loads(Path(file).read_text())["mcp_servers"]["raftboard"] for file in sys.argv[1:])))
