"""The service's web API. Run it with: uvicorn app:app"""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Annotated

from fastapi import FastAPI, Header, HTTPException, Path, Request
from fastapi.responses import StreamingResponse
from reports import Ask

import raftboard

# A real service takes the customer from its own login. Both names become segments of a key, so they hold no "/" or "*".
Customer = Annotated[str, Header(pattern="^[a-z0-9-]{1,40}$")]
Run = Annotated[str, Path(pattern="^[a-z0-9]{1,40}$")]


@asynccontextmanager
async def connected(_: FastAPI) -> AsyncIterator[dict[str, raftboard.AsyncBoard]]:
    async with raftboard.connect_async() as board:
        yield {"board": board}


app = FastAPI(lifespan=connected)


@app.post("/runs")
async def start(request: Request, customer: Customer, ask: Ask) -> dict[str, str]:
    board: raftboard.AsyncBoard = request.state.board
    if not (await board.group("jobs/*/**", customer)).has_budget:
        raise HTTPException(402, "this month's budget is spent")
    key = await board.post_to(f"jobs/{customer}/runs", ask)
    return {"run": key.rpartition("/")[2]}


@app.get("/runs/{run}")
async def follow(
    request: Request, customer: Customer, run: Run, last_event_id: Annotated[str | None, Header()] = None
) -> StreamingResponse:
    board: raftboard.AsyncBoard = request.state.board
    try:
        events = await board.follow(f"jobs/{customer}/runs/{run}", after=last_event_id, children=True)
    except raftboard.NotFound:
        raise HTTPException(404, "there is no such run") from None
    except raftboard.Error as error:
        if error.code != "bad_request":
            raise
        raise HTTPException(400, "Last-Event-ID is no event of this run") from None
    return StreamingResponse((event.sse() async for event in events), media_type="text/event-stream")
