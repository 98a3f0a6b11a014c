"""The worker that writes reports. It hands the research to lookups.ts, and streams the text to whoever follows."""

import asyncio
from dataclasses import dataclass
from functools import partial
from typing import Any

from openai import AsyncOpenAI

import raftboard

USD_PER_TOKEN = 0.00001


@dataclass
class Ask:
    topics: list[str]
    review: bool = False  # The editor must agree before the report is written.


RUNS = "jobs/*/runs/*"
OPTIONS: dict[str, Any] = {"input": Ask, "scope": "jobs/{group}/**"}


async def report(model: AsyncOpenAI, lease: raftboard.AsyncLease[Ask]) -> str:
    customer = lease.key.split("/")[1]
    lookups = [
        await lease.board.post_to(f"jobs/{customer}/lookups", {"topic": topic}, child=True)
        for topic in lease.input.topics
    ]
    notes = "\n".join((await lease.wait_for("lookups", lookups)).values())
    if lease.input.review:
        question = await lease.board.post_to(f"jobs/{customer}/reviews", notes, ask="editor")
        if not (await lease.wait_for("review", question))[question]:
            raise raftboard.Permanent("the editor has declined")
    return await lease.step("write", write, model, lease, notes, returns=str)


async def write(model: AsyncOpenAI, lease: raftboard.AsyncLease[Ask], notes: str) -> str:
    stream = await model.chat.completions.create(
        model="writer",
        messages=[{"role": "user", "content": f"Write a report from these notes:\n{notes}"}],
        stream=True,
        stream_options={"include_usage": True},
    )
    text = ""
    async for chunk in stream:
        if chunk.choices and (piece := chunk.choices[0].delta.content):
            lease.emit(piece)
            text += piece
        if chunk.usage:
            lease.add(usd=chunk.usage.total_tokens * USD_PER_TOKEN)
    return text


async def main() -> None:
    async with raftboard.connect_async() as board, AsyncOpenAI() as model:
        await board.work(RUNS, partial(report, model), concurrency=32, ttl=15, **OPTIONS)


if __name__ == "__main__":
    asyncio.run(main())
