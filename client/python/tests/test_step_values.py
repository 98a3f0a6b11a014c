"""A step gives back what its function returned, or says what it cannot keep."""

import re
from collections import Counter
from contextlib import suppress
from dataclasses import dataclass
from datetime import date

import pytest
from langchain_core.messages import AIMessage, AnyMessage, BaseMessage, HumanMessage, ToolMessage
from pydantic import BaseModel, Field, SecretStr
from test_steps import THRICE, Plan, never, stored

import raftboard


class Animal(BaseModel):
    name: str = "Rex"


class Dog(Animal):
    tricks: int = 3


class Home(BaseModel):
    pet: Animal


class Login(BaseModel):
    password: SecretStr


class Aliased(BaseModel):
    page_count: int = Field(0, alias="pageCount")


class Renamed(BaseModel, serialize_by_alias=True):
    pages: int = Field(0, serialization_alias="pageCount")


class Excluded(BaseModel):
    raw: str = Field("", exclude=True)


class Incomplete(BaseModel):
    raw: str = Field(exclude=True)


class Private(BaseModel):
    _raw: str = ""

    def holding(self, raw):
        self._raw = raw
        return self


class Tree(BaseModel):
    children: list["Tree"] = []
    raw: str = Field("", exclude=True)
    _parent: "Tree | None" = None

    def model_post_init(self, context):
        for child in self.children:
            child._parent = self


@dataclass
class DatedPlan(Plan):
    due: date


MESSAGES = [
    HumanMessage("hi"),
    AIMessage("", tool_calls=[{"name": "add", "args": {"a": 1}, "id": "1"}]),
    ToolMessage("1", tool_call_id="1"),
]


@pytest.fixture(autouse=True)
def item(board):
    board.post("claims/a", 1)


def reason_after_one_run(board, function, **typed):
    def job(lease):
        with suppress(TypeError):
            lease.step("ask", lambda: runs.append(1) or function(), **typed)

    runs = []
    with pytest.raises(raftboard.Stuck):
        board.work("claims/*", job, **THRICE)
    [row] = board.claims(state="parked")
    assert runs == [1] and stored(board) == {} and "JSON" in row["reason"]
    return row["reason"]


def in_two_attempts(board, function, returns):
    values = []
    for each in function, never:
        with board.claim("claims/a") as lease:
            values.append(lease.step("ask", each, returns=returns))
    return values


@pytest.mark.parametrize(
    ("value", "returns"),
    [
        (MESSAGES, list[AnyMessage]),
        (Aliased(pageCount=2), Aliased),
        (Excluded(), Excluded),
        (Private(), Private),
        ({"z": 1.0, "a": [None, True, 2**70]}, object),
        (AIMessage("a text of LangChain's own class").text, object),
    ],
)
def test_every_attempt_gets_what_the_function_returned(board, caplog, value, returns):
    assert repr(in_two_attempts(board, lambda: value, returns)) == repr([value] * 2) and not caplog.text


@pytest.mark.parametrize(
    ("value", "returns"),
    [
        (Dog(), object),
        (Dog(), Animal),
        (DatedPlan(("a",), date(2030, 1, 1)), Plan),
        (MESSAGES, list[BaseMessage]),
        (("a", 1), object),
        ({1: "a", 2: None}, object),
        ({"due": date(2030, 1, 1), "count": 2}, object),
        (Counter("aab"), object),
    ],
)
def test_the_type_that_the_reason_suggests_brings_the_value_back(board, value, returns):
    reason = reason_after_one_run(board, lambda: value, returns=returns)
    suggested = eval(re.search(r"pass returns=([^(]+)", reason)[1])
    board.retry("claims/a")
    assert repr(in_two_attempts(board, lambda: value, suggested)) == repr([value] * 2)


@pytest.mark.parametrize(
    ("value", "words"),
    [
        (Home(pet=Dog()), "result.pet would turn from Dog into Animal"),
        (Login(password="hunter2"), "result.password is a secret"),
        (Excluded(raw="hunter2"), "result.raw is excluded"),
        (Tree(children=[Tree()], raw="hunter2"), "result.raw is excluded"),
        (Incomplete(raw="hunter2"), "Incomplete.raw"),
        (Private().holding("hunter2"), "result._raw is private"),
        (Renamed(pages=2), "serialize_by_alias"),
        ({1: "a", "1": "b"}, "number of keys"),
        ({"rows": [{"tags": {"a"}}]}, "result['rows'][0]['tags']"),
    ],
)
def test_what_no_type_can_keep_is_named_but_not_shown(board, caplog, value, words):
    reason = reason_after_one_run(board, lambda: value, returns=type(value))
    assert words in reason and "hunter2" not in f"{reason} {caplog.text} {board.logs('claims/a').json}"


def test_plain_data_is_parsed_and_may_be_asked_for_again_if_it_does_not_fit(board):
    answers = [{"tricks": "4", "mood": "good"}, {"tricks": "many"}]
    board.work("claims/*", lambda lease: lease.step("ask", answers.pop, returns=Dog).tricks, **THRICE)
    assert board.get("claims/a").value == 4
