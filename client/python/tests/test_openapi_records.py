"""Holds the client's records to a real node's OpenAPI document.

Each record is made from a sample answer that has every member of its schema. The sample notes any other name that the
client asks for, and afterwards each field and property of the record must have the type that it declares.
"""

import dataclasses
import inspect
from collections.abc import Iterator
from types import UnionType
from typing import Any, get_args, get_origin, get_type_hints

import pytest

import raftboard
from raftboard._records import Record
from raftboard._rules import Queue
from raftboard._session import Session

# The records that `parse` makes from an answer. A name in lower case is an operation, and any other is a schema.
# A record with several names has members of each.
PARSED = {
    raftboard.Agent: "Agent",
    raftboard.Attachment: "Upload",
    raftboard.Attempt: "Previous",
    raftboard.AuditRecord: "AuditRecord",
    raftboard.Awaited: "AwaitedItem",
    raftboard.Bids: "getBids",
    raftboard.ConflictCheck: "detectConflict",
    raftboard.Entry: "getKey",
    raftboard.Erased: "Erased",
    raftboard.Event: "FeedEvent EventPage",  # A watch gives each event a cursor of the form that its page has.
    raftboard.Expert: "Expert",
    raftboard.Hits: "find",
    raftboard.ItemResult: "ItemResult UnfinishedItem",
    raftboard.Log: "getLogs",
    raftboard.Message: "Letter",
    raftboard.Need: "Need",
    raftboard.News: "getNews",
    raftboard.PathLock: "PathLock",
    raftboard.Phase: "getPhase",
    raftboard.PhaseConflict: "PhaseConflict",
    raftboard.Result: "Result",
    raftboard.Retried: "Retried",
    raftboard.Rule: "Rule",
    raftboard.EachLimits: "EachLimits",
    raftboard.RunEvent: "RunEvent",
    raftboard.Sent: "sendMessage",
    raftboard.Standings: "getStandings",
    raftboard.Steered: "cancelItems editItems retryItems",
    raftboard.Step: "JobStep",
    raftboard.Trigger: "Trigger",
    raftboard.TriggerChange: "TriggerChange",
    raftboard.Wait: "JobWait",
    Queue: "getQueue",
}

# The records that a method puts together, each with its operation, the values that the call needs, and the call.
ASSEMBLED = {
    raftboard.DigestPlan: ("planDigest", {}, lambda board: board.plan_digest()),
    raftboard.Removed: ("listResults", {}, lambda board: board.removed("claims/*")),
    raftboard.SharedFile: ("viewFile", {"key": "file:f-1"}, lambda board: board.read_file("a.md")),
    raftboard.Trace: ("getTrace", {"next": 0}, lambda board: board.trace("a@1")),
    raftboard.Unlocked: ("unlockPaths", {"locks": []}, lambda board: board.unlock("a")),
}

# The names that the client asks for although their schema rightly lacks them.
NOT_IN_SCHEMA = {
    "Attachment.ticket",  # Only a file that was just uploaded has one.
    "RunEvent._text",  # The client keeps the text that it has parsed.
    "Upload.ref",  # Only a file that was read has one.
    "retryItems.left_alone",  # The client adds it up.
}

SCALARS = {"string": "text", "integer": 1, "number": 1.5, "boolean": False, "null": None}


class Sample(dict):
    """A JSON object that adds to `unknown` each name that it is asked for in vain."""

    def __init__(self, members, name, unknown):
        super().__init__(members)
        self.name, self.unknown = name, unknown

    def __contains__(self, member):
        is_known = super().__contains__(member)
        if not is_known and member != "json":  # Every record has that field for the answer itself.
            self.unknown.add(f"{self.name}.{member}")
        return is_known

    def get(self, member, default=None):
        return super().get(member) if member in self else default

    def __or__(self, other):
        return Sample({**self, **other}, self.name, self.unknown)

    def __ror__(self, other):
        return Sample({**other, **self}, self.name, self.unknown)


class Samples:
    def __init__(self, document):
        self.schemas, self.unknown = dict(document["components"]["schemas"]), set()
        for path in document["paths"].values():
            for operation in path.values():
                if content := operation["responses"].get("200", {}).get("content", {}).get("application/json"):
                    self.schemas[operation["operationId"]] = content["schema"]

    def of(self, names):
        members = {member: value for name in names.split() for member, value in self.named(name, ()).items()}
        return Sample(members, names.split()[-1], self.unknown)

    def named(self, name, enclosing):
        return {} if name in enclosing else self.value(self.schemas[name], name, (*enclosing, name))

    def value(self, schema, name, enclosing):
        if "$ref" in schema:
            return self.named(schema["$ref"].rpartition("/")[2], enclosing)
        if "anyOf" in schema:
            return self.value(schema["anyOf"][0], name, enclosing)
        kind = schema["type"][0] if isinstance(schema["type"], list) else schema["type"]
        if kind == "array":
            return [self.value(schema["items"], name, enclosing)]
        if kind != "object":
            return SCALARS[kind]
        if "properties" in schema:
            members = {member: self.value(each, name, enclosing) for member, each in schema["properties"].items()}
            return Sample(members, name, self.unknown)
        values = schema.get("additionalProperties")
        return {"name": self.value(values, name, enclosing)} if isinstance(values, dict) and values else {}


def fits(value, hint):
    kind, members = get_origin(hint) or hint, get_args(hint)
    if kind is Any:
        return True
    if kind is UnionType:
        return any(fits(value, member) for member in members)
    if kind in (int, float):
        return type(value) in (int, kind)
    if not isinstance(value, kind):
        return False
    if kind is dict:
        return all(fits(each, members[1]) for each in value.values())
    return all(fits(each, members[0]) for each in value) if kind in (list, tuple) else True


def attributes_of(record) -> Iterator[tuple[str, Any, Any]]:
    """Yield the name, the value and the declared type of each field and property, also of the records inside."""
    kind = type(record)
    declared = get_type_hints(kind)
    hints = {field.name: declared[field.name] for field in dataclasses.fields(kind)}
    for name, member in inspect.getmembers(kind, lambda member: isinstance(member, property)):
        hints[name] = get_type_hints(member.fget)["return"]
    for name, hint in hints.items():
        value = getattr(record, name)
        yield f"{kind.__name__}.{name}", value, hint
        for each in value if isinstance(value, list | tuple) else [value]:
            if isinstance(each, Record):
                yield from attributes_of(each)


@pytest.fixture(scope="module")
def document(node):
    with node.operator(name="alice") as board:
        return board.request("GET", "/openapi.json")


@pytest.fixture
def samples(document):
    return Samples(document)


@pytest.fixture
def make(samples, node, monkeypatch):
    """Make a record from the sample of its answer."""

    def make(kind):
        if kind in PARSED:
            return kind.parse(samples.of(PARSED[kind]))
        operation, values, call = ASSEMBLED[kind]

        async def answer(session, request):
            return samples.of(operation) | values

        monkeypatch.setattr(Session, "send", answer)
        with node.operator(name="alice") as board:
            return call(board)

    return make


@pytest.mark.parametrize("kind", [*PARSED, *ASSEMBLED], ids=lambda kind: kind.__name__)
def test_a_record_reads_only_members_of_its_schema_and_gets_the_types_that_it_declares(kind, make, samples):
    record = make(kind)
    assert isinstance(record, kind)
    misfits = [f"{name} is {value!r}" for name, value, hint in attributes_of(record) if not fits(value, hint)]
    assert misfits == []
    assert samples.unknown - NOT_IN_SCHEMA == set()


def test_every_record_is_checked(make):
    checked = {name.partition(".")[0] for kind in (*PARSED, *ASSEMBLED) for name, _, _ in attributes_of(make(kind))}
    assert {kind.__name__ for kind in Record.__subclasses__()} - checked == set()
