"""mypy checks this file, to show that the blocking client keeps the types of the asyncio one."""

import asyncio
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, TypedDict, assert_type

from raftboard import AsyncBoard, AsyncLease, Board, Entry, Event, Lease, Lock, Message, Result, Retried, Rule, Steered


def page(number: int = 1) -> str:
    return str(number)


def blocking(board: Board) -> None:
    assert_type(board.get("draft"), Entry | None)
    assert_type(next(board.entries("facts/*")), Entry)
    assert_type(next(board.watch("facts/*")), Event)
    with board.claim(next="claims/*") as lease:
        assert_type(lease.complete(1), Result)
        assert_type(lease.step("plan", lambda: ["a"], returns=list[str]), list[str])
        assert_type(lease.step("letter", chr, 97, returns=str), str)
        assert_type(lease.wait_for("parts", [lease.board.post("claims/a", 1, child=True)]).rows["claims/a"].by, str)
        assert_type(lease.board, Board)
        lease.sleep(5)  # type: ignore[arg-type, call-arg]
        lease.step("default", page)
        lease.step("empty", list)
        lease.step("letter", chr, "a")  # type: ignore[arg-type]
        assert_type(lease.retried, Retried | None)
        print(lease.needs[0].result)  # type: ignore[attr-defined]
        with lease.lock("src") as lock:
            assert_type(lock, Lock)
    with board.claim_batch("claims/*", 8) as leases:
        assert_type(board.finish_batch(leases, [lease.input for lease in leases]), list[Result])
    board.work_batch("claims/*", lambda leases: [lease.input for lease in leases], size=8)
    with board.follow("claims/a", children=True) as events:
        assert_type(next(events).sse(), str)
    assert_type(next(board.inbox()), Message)
    assert_type(board.ask("human", "May I?"), Message | None)
    assert_type(board.cancel("claims/*", reason="wrong prompt"), Steered)
    assert_type(board.limit_queue("claims/*", rate="100/m"), list[Rule])
    assert_type([hit.score for hit in board.search("deadlock")], list[float])
    assert_type(board.trace("draft").record, Entry)
    assert_type(board.post_to("emails", 1), str)
    assert_type(board.delete_all("cache/**"), int)
    board.incr("count")  # type: ignore[attr-defined]
    board.set("draft", 1, ttl=60)  # type: ignore[call-arg]
    board.add_trigger("verify", on="findings/*", post="claims/", event="written")  # type: ignore[arg-type]
    board.set("draft", 1, if_version="1")  # type: ignore[arg-type]


async def awaiting(board: AsyncBoard) -> None:
    assert_type(await board.get("draft"), Entry | None)
    assert_type([event.sse() async for event in await board.follow("claims/a")], list[str])
    async with board.claim(next="claims/*") as lease:
        assert_type(lease, AsyncLease)
        assert_type(lease.board, AsyncBoard)


@dataclass
class Ask:
    topic: str


class Fields(TypedDict):
    topic: str


async def typed_inputs(board: Board, async_board: AsyncBoard) -> None:
    def job(lease: Lease[Ask]) -> None:
        assert_type(lease.input, Ask)
        lease.board.post_to("claims/parts", lease.input, lease=lease)

    async def async_job(lease: AsyncLease[Ask]) -> None:
        assert_type(lease.input, Ask)

    async def batch(leases: Sequence[AsyncLease[Ask]]) -> list[str]:
        return [lease.input.topic for lease in leases]

    def either(lease: Lease[Ask | int]) -> None: ...

    def plain_json(lease: Lease[Fields | list[int] | str | int | None]) -> None: ...

    def untyped(lease: Lease) -> None:
        assert_type(lease.input, Any)

    board.work("claims/*", job, input=Ask)
    board.work("claims/*", either, input=Ask | int)
    board.work("claims/*", untyped)
    board.work("claims/*", lambda lease: assert_type(lease.input, Any))
    board.work("claims/*", lambda lease: lease.input[0].title, input=list[Ask])  # type: ignore[attr-defined]
    board.work("claims/*", lambda lease: lease.input.title, input=Ask)  # type: ignore[attr-defined]
    board.work("claims/*", job, input=int)  # type: ignore[arg-type]
    board.work("claims/*", job)  # type: ignore[type-var]
    board.work("claims/*", either)  # type: ignore[type-var]
    board.work("claims/*", plain_json, until_empty=True)
    board.work("claims/*", untyped, concurrency="2")  # type: ignore[call-overload]
    await asyncio.to_thread(board.work, "claims/*", untyped, until_empty=True)
    await async_board.work("claims/*", async_job)  # type: ignore[type-var]
    await async_board.work_batch("claims/*", batch, size=8)  # type: ignore[type-var]
    board.work_batch("claims/*", lambda leases: [leases[0].input.title], size=1, input=Ask)  # type: ignore[attr-defined]
    await async_board.work("claims/*", async_job, input=Ask)
    await async_board.work_batch("claims/*", batch, size=8, input=Ask)
