"""What a search of the store finds, and how many bytes it moves."""

import random

import pytest
from langgraph.store.base import PutOp
from langgraph.store.memory import InMemoryStore

from raftboard.langgraph import RaftboardStore, _stored

SPACES = [("a",), ("a", "b"), ("a", "é"), tuple("abcde"), tuple("abcdf"), ("b", "b")]
ANYTHING = [None, True, 1, 1.0, "1", "", 2**60, 2**60 + 1, [], [1, {"x": 1, "y": 2}], [1, {"x": 1}], {}, {"x": None}]


@pytest.fixture(params=["the node selects", "the client selects"])
def store(request, relay, monkeypatch):
    store = RaftboardStore(relay.board)
    store.setup()
    if request.param == "the client selects":
        monkeypatch.setattr("raftboard.langgraph._MAX_FILTER_BYTES", 0)
    return store


def keys(items):
    return [item.key for item in items]


def test_filters_and_pages_agree_with_the_in_memory_store(store):
    model, dice = InMemoryStore(), random.Random(3)
    for n, space in enumerate(sorted(SPACES * 8)):
        value = {"user": {"level": dice.choice([0, 1, 2.5, "3", True]), "more": {"tag": dice.choice(ANYTHING)}}}
        for each in store, model:
            each.put(space, str(n), value)
    found = 0
    for _ in range(150):
        level = {dice.choice(["$gt", "$gte", "$lt", "$lte", "$ne"]): dice.choice([0, 1, 2.5, "3"])}
        tag = dice.choice([other := dice.choice(ANYTHING), {"$eq": other}, {"$ne": other}])
        nested = {"user": {"level": level, "more": {"tag": tag}}}
        dotted = [{"user.level": level, "user.more.tag": tag}, {"user": {"level": level, "more.tag": tag}}]
        prefix, page = (
            dice.choice(SPACES)[: dice.randrange(6)],
            {"offset": dice.randrange(2), "limit": dice.randrange(9)},
        )
        expected = keys(model.search(prefix, filter=nested, **page))
        assert keys(store.search(prefix, filter=dice.choice([nested, *dotted]), **page)) == expected
        found += len(expected)
        page |= {"prefix": prefix, "suffix": dice.choice([None, ("b",), ("*", "*"), ("d", "*")])}
        page["max_depth"] = dice.choice([None, 0, 1, 2, 5, 100])
        assert store.list_namespaces(**page) == model.list_namespaces(**page)
    assert found > 100


def test_a_field_wins_over_a_path(store):
    store.put(("a",), "both", {"user.level": None, "user": {"level": 2}, "$ref": 1})
    store.put(("a",), "path", {"user": {"level": 2}, "tags": ["x", "y"]})
    store.put(("a",), "field", {"user.level": 2})
    assert keys(store.search((), filter={"user.level": 2})) == ["path", "field"]
    assert keys(store.search((), filter={"user.level": {"$lt": float("inf")}})) == ["path", "field"]
    assert keys(store.search((), filter={"tags.1": "y", "other": {"$ne": "é" * 50_000}})) == ["path"]
    assert keys(store.search((), filter={"$ref": 1})) == ["both"]
    with pytest.raises(ValueError, match="unknown operator"):
        store.search((), filter={"user.level": {"$in": [2]}})


def test_only_the_value_is_ranked(store):
    store.put(("tea",), "tea", {"text": "coffee"})
    store.put(("z",), "k", {"text": "likes green tea in the afternoon"})
    for limit in 1, 5:
        items = store.search((), query="tea, created in a namespace", limit=limit)
        assert [(item.key, bool(item.score)) for item in items] == [("k", True), ("tea", False)][:limit]


def test_a_page_may_be_larger_than_one_answer(store):
    for key in "abcde":
        store.put(("a",), key, {"text": key * 400_000})
    assert keys(store.search((), offset=1)) == list("bcde")


def test_only_the_page_moves(board, relay):
    store = RaftboardStore(relay.board)
    store.setup()
    values = ({"text": f"note {n} " + "green tea " * 100, "user": {"level": n % 500}} for n in range(3000))
    puts = [PutOp(("users", str(n // 1000)), str(n), value) for n, value in enumerate(values)]
    for at in range(0, len(puts), 60):
        assert board.txn(
            [{"set": {"key": store._key(*op[:2]), "value": _stored(op, None)}} for op in puts[at : at + 60]]
        )
    relay.rate = 10**8  # The relay counts bytes only at a rate.

    def cheaply(call, *arguments, **options):
        relay.carried.clear()
        found = call(*arguments, limit=3, **options)
        print(call.__name__, options, sum(relay.carried), "bytes")
        assert len(found) == 3 and 0 < sum(relay.carried) < 12_000
        return found

    assert all(item.score for item in cheaply(store.search, (), query="tea"))
    assert keys(cheaply(store.search, (), query="2777")) == ["2777", "0", "1"]
    assert keys(cheaply(store.search, ())) == ["0", "1", "2"]
    assert keys(cheaply(store.search, (), offset=2500)) == ["2500", "2501", "2502"]
    assert keys(cheaply(store.search, (), filter={"user.level": 7})) == ["7", "507", "1007"]
    assert all(item.score for item in cheaply(store.search, (), query="tea", filter={"user.level": 7}, offset=3))
    assert cheaply(store.list_namespaces) == [("users", n) for n in "012"]
