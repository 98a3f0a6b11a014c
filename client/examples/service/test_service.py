"""Run it with: pytest"""

import json
from functools import partial

import pytest
from app import app
from fastapi.testclient import TestClient
from openai import AsyncOpenAI
from reports import OPTIONS, RUNS, report
from scripted_model import scripted_model

import raftboard
from raftboard.testing import async_board  # noqa: F401

pytestmark = pytest.mark.anyio
ACME = {"Customer": "acme"}


async def look_up(lease):
    return f"{lease.input['topic']} are rising."


@pytest.fixture
async def board(async_board):  # noqa: F811
    await async_board.limit_queue("jobs/*/**", each=True, budget="usd=0.01/30d")
    with scripted_model() as url:
        async with AsyncOpenAI(base_url=url, api_key="none") as model:
            async_board.add_worker(RUNS, partial(report, model), **OPTIONS)
            async_board.add_worker("jobs/*/lookups/*", look_up)
            yield async_board


@pytest.fixture
def web(board):
    with TestClient(app) as client:
        yield client


async def test_a_reader_gets_the_text_of_the_report(board, web):
    run = web.post("/runs", json={"topics": ["Tides", "Rents"]}, headers=ACME).json()["run"]
    await board.run_jobs()

    lines = web.get(f"/runs/{run}", headers=ACME).text.splitlines()
    events = [json.loads(line.removeprefix("data:")) for line in lines if line.startswith("data:")]
    text = "".join(event["value"] for event in events if event["kind"] == "piece")
    assert text == events[-1]["result"]
    assert text.endswith("Tides are rising.\nRents are rising.")
    assert web.get(f"/runs/{run}", headers={"Customer": "zenith"}).status_code == 404
    assert web.get(f"/runs/{run}", headers=ACME | {"Last-Event-ID": "junk"}).status_code == 400


async def test_a_spent_budget_stops_only_its_customer(board, web):
    web.post("/runs", json={"topics": ["Tides"]}, headers=ACME)
    await board.run_jobs()

    assert web.post("/runs", json={"topics": ["Rents"]}, headers=ACME).status_code == 402
    assert web.post("/runs", json={"topics": ["Rents"]}, headers={"Customer": "zenith"}).status_code == 200


async def test_the_editor_can_decline(board):
    await board.post_to("jobs/acme/runs", {"topics": ["Tides"], "review": True})
    [question] = await board.run_jobs()
    await board.answer(question, False)

    with pytest.raises(raftboard.Permanent, match="declined"):
        await board.run_jobs()
