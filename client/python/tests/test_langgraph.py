import asyncio
import random
from concurrent.futures import ThreadPoolExecutor
from typing import TypedDict

import pytest
from langgraph.graph import START, StateGraph
from langgraph.store.base import BaseStore, GetOp, PutOp
from langgraph.store.memory import InMemoryStore

from raftboard.langgraph import LostUpdate, RaftboardStore

NAMESPACES = [
    ("a",),
    ("A",),
    ("ab",),
    ("a", "b"),
    ("a/b",),
    ("a", "*", "é 😀"),
    ("x" * 300,),
    ("y" * 36,) * 5,
    tuple("abcdefghij"),
    tuple("abcdx"),
]
KEYS = ["", "b", "B", "..", "/notes/a b.md", "/notes/a-b.md", "**", "k" * 999, "\0"]
FILTERS = [
    None,
    {"n": 1},
    {"n": {"$gt": 0, "$lte": 2}},
    {"n": {"$ne": 2}},
    {"v": None},
    {"v": {}},
    {"v": {"x": [1]}},
    {"v": ""},
    {"missing": None},
]


@pytest.fixture
def store(board):
    store = RaftboardStore(board)
    store.setup()
    asyncio.run(store.asetup())
    return store


def contents(items):
    return sorted((item.namespace, item.key, item.value) for item in items if item)


def test_it_answers_as_the_in_memory_store_does(store):
    model, dice = InMemoryStore(), random.Random(1)
    for _ in range(100):
        namespace, key = dice.choice(NAMESPACES), dice.choice(KEYS)
        value = {"n": dice.randrange(4), "v": dice.choice([None, "", {}, [], {"x": [1], "y": 2}])}
        ops = [PutOp(namespace, dice.choice(KEYS), None), PutOp(namespace, key, value), GetOp(namespace, key)]
        assert contents(store.batch(ops)) == contents(model.batch(ops))
        prefix, query = namespace[: dice.randrange(7)], {"filter": dice.choice(FILTERS), "limit": 100}
        assert contents(store.search(prefix, **query)) == contents(model.search(prefix, **query))
    for query in {}, {"prefix": ("a", "*")}, {"suffix": ("b",)}, {"max_depth": 2, "offset": 1, "limit": 4}:
        assert store.list_namespaces(**query) == model.list_namespaces(**query)
    page = {"offset": 1, "limit": 2}
    assert contents(store.search(("A",), **page)) == contents(model.search(("A",), **page))


def test_the_last_write_wins_and_keeps_the_time_of_creation(store):
    store.put(("a",), "k", {})
    first = store.get(("a",), "k")
    assert first.value == {}
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda n: store.put(("a",), "k", {"n": n}), range(16)))
    last = store.get(("a",), "k")
    assert last.created_at == first.created_at < last.updated_at


def test_a_strict_store_reports_lost_updates(store, bob):
    strict = RaftboardStore(bob, strict=True)
    for theirs in {"n": 1}, {"n": 2}, None:
        store.put(("a",), "k", theirs)
        with pytest.raises(LostUpdate):
            strict.put(("a",), "k", {"n": 0})
        strict.get(("a",), "k")
        strict.put(("a",), "k", {"n": 3})
        strict.put(("a",), "k", {"n": 4})
    store.put(("a",), "k", {"n": 5})
    with pytest.raises(LostUpdate):
        strict.delete(("a",), "k")
    assert strict.search(("a",))[0].value == {"n": 5}
    strict.delete(("a",), "k")
    assert store.list_namespaces() == []


def test_an_index_is_ignored_and_expiry_is_refused(store):
    store.put(("a",), "k", {"text": "dogs"}, index=["text"])
    asyncio.run(store.aput(("a",), "l", {"text": "mice"}, index=False))
    assert [item.key for item in store.search(("a",), query="cats", filter={"text": "dogs"})] == ["k"]
    with pytest.raises(NotImplementedError, match="expire"):
        store.batch([PutOp(("a",), "k", {}, ttl=1)])


def test_a_query_orders_the_items_and_removes_none(store, monkeypatch):
    monkeypatch.setattr("raftboard.langgraph.MAX_HITS", 2)
    for n in range(7):
        store.put(("a",), f"k{n}", {"text": "cats " * n + "dogs " * (7 - n), "odd": n % 2})
    store.put(("b",), "elsewhere", {"text": "cats"})
    items = store.search(("a",), query="Which cat?")
    assert [item.key for item in items] == ["k6", "k5", "k4", "k3", "k2", "k1", "k0"]
    assert items[0].score > items[5].score > 0 and items[6].score is None
    even = [(item.key, item.score) for item in items[::2]]
    for offset in range(5):
        page = asyncio.run(store.asearch(("a",), query="Which cat?", filter={"odd": 0}, offset=offset, limit=2))
        assert [(item.key, item.score) for item in page] == even[offset : offset + 2]
    for query in " ", "?", "\0\x1b\ud800":
        assert store.search(("a",), query=query)[0].key == "k0"
    with pytest.warns(UserWarning, match="first 4096 bytes"):
        assert store.search(("a",), query="cats\n" + "é" * 9000)[0].key == "k6"


def test_a_namespace_is_erased_by_its_pattern(store, board):
    for namespace in ("users", "ann@example"), ("users", "ann@example", "mail"), ("users", "bob@example"):
        store.put(namespace, "likes", {"drink": "tea"})
    board.erase(store.pattern_of(("users", "ann@example")))
    assert store.list_namespaces() == [("users", "bob@example")]
    for too_wide in (), tuple("abcde"), "ann":
        with pytest.raises(ValueError, match="1 to 4 labels"):
            store.pattern_of(too_wide)


def test_graphs_share_their_memory(store, bob):
    class State(TypedDict):
        text: str

    def remember(state: State, *, store: BaseStore):
        store.put(("users", "ada"), "likes", dict(state))

    async def recall(state: State, *, store: BaseStore):
        return (await store.aget(("users", "ada"), "likes")).value

    def graph(node, store):
        return StateGraph(State).add_node("only", node).add_edge(START, "only").compile(store=store)

    graph(remember, store).invoke({"text": "tea"})
    assert asyncio.run(graph(recall, RaftboardStore(bob)).ainvoke({"text": ""})) == {"text": "tea"}
