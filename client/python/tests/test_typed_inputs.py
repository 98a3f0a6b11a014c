"""A worker parses each input into the type that it names."""

import inspect
import typing
from dataclasses import dataclass, field
from datetime import date
from typing import NotRequired, TypedDict

import pytest
from test_attempts import work  # noqa: F401

import raftboard
from raftboard import AsyncLease, Item, Lease, StopWork


class Source(TypedDict):
    url: str
    note: "NotRequired[str]"


@dataclass
class Ask:
    topic: str
    due: date | None = None
    depth: int = 1
    sources: list[Source] = field(default_factory=list)


def reasons(board):
    return {item.key: item.reason for item in board.results("claims/*", unfinished=True) if item.status == "parked"}


def test_a_job_gets_the_type_and_an_input_that_does_not_fit_parks_only_its_item(board, work):  # noqa: F811
    good = Ask("raft", date(2027, 1, 2), sources=[{"url": "a"}])
    misfits = {
        "claims/1": ({"topic": 5}, "input.topic: 5 does not fit"),
        "claims/2": ({}, "'topic'"),
        "claims/3": ({"topic": "a", "colour": 1}, "'colour'"),
        "claims/4": ({"topic": "a", "sources": [{"url": "a"}, {"url": 1}]}, "input.sources[1].url: 1 does not fit"),
        "claims/5": ({"topic": "a", "sources": [{}]}, "input.sources[0]: the key 'url' is missing"),
        "claims/6": ({"topic": "a", "depth": True}, "input.depth: True does not fit"),
        "claims/7": ({"topic": "a", "due": "soon"}, "input.due"),
        "claims/8": (None, "input: None does not fit"),
    }
    board.post_all([Item("claims/0", good), *(Item(key, value) for key, (value, _) in misfits.items())])
    seen = []
    work(lambda lease: seen.append(lease.input), input=Ask, max_attempts=3)
    assert seen == [good]
    parked = reasons(board)
    for key, (_, text) in misfits.items():
        assert "the input does not fit Ask" in parked[key]
        assert text in parked[key]
        assert len(board.logs(key).attempts) == 1

    board.edit("claims/1", value={"topic": "five"})
    board.retry("claims/1")
    work(lambda lease: lease.input.topic, input=Ask)
    assert board.result("claims/1") == "five"


def test_a_model_names_its_field_in_one_line(board, work):  # noqa: F811
    pydantic = pytest.importorskip("pydantic")

    class Order(pydantic.BaseModel):
        amounts: list[int]

    board.post_all([Item("claims/0", [{"amounts": [1, 2]}]), Item("claims/1", [{"amounts": [1, "many"]}])])
    work(lambda lease: sum(lease.input[0].amounts), input=list[Order])
    assert board.result("claims/0") == 3
    assert "input[0].amounts[1]: Input should be a valid integer" in reasons(board)["claims/1"]


def test_a_fault_of_the_type_parks_nothing(board, work):  # noqa: F811
    @dataclass
    class Broken:
        part: "Missing"  # noqa: F821

    board.post("claims/0", {"part": 1})
    with pytest.raises(TypeError, match="write input=YourClass"):
        work(print, input=Ask("raft"))
    with pytest.raises(StopWork, match="Missing"):
        work(print, input=Broken)
    assert board.counts("claims/*")["ready"] == 1


def test_the_annotations_of_a_job_work_at_run_time():
    assert (Lease[Ask].__args__, AsyncLease[Ask].__args__) == ((Ask,), (Ask,))


@pytest.mark.parametrize("board_class", [raftboard.Board, raftboard.AsyncBoard])
@pytest.mark.parametrize("name", ["work", "work_batch"])
def test_the_overloads_have_every_argument_of_their_method(board_class, name):
    method = getattr(board_class, name)
    without_input, with_input = typing.get_overloads(method)
    for variant in without_input, with_input:
        named = dict(inspect.signature(variant).parameters)
        (keywords,) = typing.get_args(named.pop("options").annotation)
        assert {*named, *keywords.__annotations__} == set(inspect.signature(method).parameters)
