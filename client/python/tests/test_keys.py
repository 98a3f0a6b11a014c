import asyncio
import pickle
from contextlib import nullcontext
from itertools import islice

import pytest
from refusals import refused

import raftboard


@pytest.mark.parametrize("value", [None, "", [], {}, 0, False, 2**70, 0.1, "é\u2028😀\r\n<&>", {"a": None, "A": 1}])
def test_values_come_back_unchanged(board, value):
    assert board.get("draft") is None
    board.set("draft", value)
    board.post("claims/a", value)
    with board.claim("claims/a") as lease:
        lease.complete(lease.input)
    [item] = board.results("claims/*")
    event = next(board.watch("draft", after_rev=0))
    assert repr([board.get("draft").value, item.input, item.result, event.value]) == repr([value] * 4)


def test_letter_case_matters_in_keys(board):
    board.append("facts/a", 1)
    board.append("facts/A", 2)
    assert {entry.key: entry.value for entry in board.entries("facts/*")} == {"facts/a": 1, "facts/A": 2}


@pytest.mark.parametrize("key", ["", "draft?raw", "draft#x", "facts/../draft", "draft/", "dr%61ft", "a b\r\nX: y", "é"])
def test_a_bad_key_never_reads_another(board, key):
    board.set("draft", 1)
    with pytest.raises(raftboard.Error, match=r"^bad_"):
        board.get(key)


def test_bad_values_are_refused(board):
    with pytest.raises(ValueError):
        board.set("draft", float("nan"))
    for size in 1_500_000, 5_000_000:
        with pytest.raises(raftboard.Error) as refused:
            board.set("draft", "x" * size)
        assert pickle.loads(pickle.dumps(refused.value)).code == "too_large"


def test_a_missing_board_is_not_a_missing_key(connect):
    with pytest.raises(raftboard.NotFound):
        connect(board="missing").get("draft")


def test_a_replaced_board_is_reported(board, options, node):
    board.set("draft", 1)
    node.command("board", "delete", options["board"], "--yes")
    node.command("board", "create", options["board"])
    with pytest.raises(raftboard.Gone):
        board.set("draft", 2)


def test_a_unique_append_adds_a_value_once_or_is_refused(board):
    for _ in range(2):
        board.append("findings/a", "the same", unique=True)
    with pytest.raises(raftboard.Error, match=r"^wrong_mode.*not in a unique namespace"):
        board.append("facts/a", "the same", unique=True)
    assert [entry.key for entry in board.entries("**")] == ["findings/a"]


def test_a_conflict_raises_with_the_current_value(board):
    first = board.set("draft", 1)
    conflict = refused(board.set, "draft", 2).result
    assert (bool(conflict), conflict.outcome, conflict.value) == (False, "conflict", 1)
    refused(board.txn, [{"append": {"key": "facts/a", "value": 1}}], guards=[{"absent": "draft"}])
    assert board.set("draft", 2, if_version=first.version)
    refused(board.delete, "draft", if_version=1)
    assert board.delete("draft", if_version=2)
    assert board.get("draft") is None
    assert board.get("draft", at_rev=first.rev).value == board.get("draft@1").value == 1
    assert board.mutate("draft", lambda n: n + 1, default=10).value == 11


@pytest.mark.parametrize("conflicts", [3, 4])
def test_mutate_retries_three_times(board, bob, conflicts):
    seen = []

    def change(value):
        seen.append(value)
        if len(seen) <= conflicts:
            bob.mutate("draft", lambda n: n + 1, default=0)
        return "mine"

    with pytest.raises(raftboard.Conflict) if conflicts == 4 else nullcontext():
        board.mutate("draft", change, default=None)
    reports = list(board.watch(kinds=["persistent_conflict"], after_rev=0, timeout=0))
    assert seen == [None, 1, 2, 3]
    assert (board.get("draft").value, len(reports)) == (("mine", 0) if conflicts == 3 else (4, 1))


def test_iterators_cross_pages(board):
    for start in range(0, 1200, 60):
        board.txn([{"append": {"key": f"facts/k{n:04}", "value": n}} for n in range(start, start + 60)])
    assert len(set(board.keys("facts/*"))) == 1200
    assert [entry.value for entry in board.entries("facts/*")] == list(range(1200))
    events = list(board.watch("facts/*", after_rev=0, timeout=0))
    assert [event.value for event in events] == list(range(1200))
    assert list(board.watch("facts/*", cursor=events[70].cursor, timeout=0)) == events[71:]
    for n in range(60):
        board.append("questions", n)
    assert [entry.value for entry in board.history("questions")] == list(reversed(range(60)))


def test_a_watch_begins_when_it_is_made_and_survives_lost_answers(board, relay):
    board.append("facts/a", "old")
    relay.lose_first_answers()
    watch = relay.board.watch("facts/*")
    for n in range(3):
        board.append("facts/a", n)
        board.append("facts/b", n)
        assert [event.value for event in islice(watch, 2)] == [n, n]


def test_a_write_warns_of_an_invalidated_source(board, caplog):
    board.append("findings/a", 1)
    board.invalidate("findings/a@1")
    board.append("findings/b", 2, cites=["findings/a@1"])
    assert "findings/b@1 rests on invalidated findings/a@1" in caplog.text


def test_a_txn_warns_of_an_invalidated_source(board, caplog):
    board.append("findings/a", 1)
    board.invalidate("findings/a@1")
    board.txn([{"append": {"key": "findings/b", "value": 2, "cites": ["findings/a@1"]}}])
    assert "findings/b@1 rests on invalidated findings/a@1" in caplog.text


def test_a_watch_warns_of_a_pattern_outside_the_namespaces(board, caplog):
    board.watch("typo/*")
    assert "typo/*" in caplog.text


def test_a_watch_reports_a_gap(board, options, node):
    watch = board.watch("facts/*")
    revs = [board.append("facts/a", n).rev for n in range(3)]
    node.command("board", "compact", "-b", options["board"], f"--before={revs[-1]}", "--yes")
    with pytest.raises(raftboard.Gone):
        next(watch)


def test_hundreds_of_waits_leave_room_for_other_calls(options):
    async def main():
        async with raftboard.connect_async(**options) as board:
            watches = await asyncio.gather(*(board.watch("draft") for _ in range(300)))
            waits = asyncio.gather(*map(anext, watches))
            writes = await asyncio.gather(*(board.append("facts/a", n) for n in range(300)))
            assert len({write.version for write in writes}) == 300
            await board.mutate("draft", lambda _: asyncio.to_thread(str, "go"), default=None)
            assert [event.value for event in await waits] == ["go"] * 300

    asyncio.run(main())


def test_an_entry_shows_that_it_is_invalidated_or_rests_on_one_that_is(board):
    board.append("findings/a", 1)
    board.append("findings/b", 2, cites=["findings/a@1"], summary="two")
    assert (board.get("findings/a").invalidated, board.get("findings/b").rests_on_invalidated) == (None, [])
    assert board.invalidate("findings/a@1", "measured on the wrong host")
    for a, b in (
        (board.get("findings/a"), board.get("findings/b")),
        (board.get("findings/a@1"), board.get("findings/b@1")),
        (next(board.history("findings/a")), next(board.history("findings/b"))),
        board.entries("findings/*"),
    ):
        assert (a.invalidated.by, a.invalidated.reason) == ("alice", "measured on the wrong host")
        assert "wrong host" in repr(a) and len({a, b}) == 2
        assert (b.invalidated, b.summary) == (None, "two")
        assert b.rests_on_invalidated == b.cites == ["kv:findings/a@1"]
