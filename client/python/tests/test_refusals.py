"""Every refusal raises."""

import asyncio
import inspect
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

import raftboard
from raftboard import Conflict, Item, NotGranted, Refused, _locks


@pytest.mark.parametrize(("kind", "function"), [("Board", "connect"), ("AsyncBoard", "connect_async")])
def test_a_board_is_only_a_type_and_names_the_function_that_makes_it(options, kind, function):
    with pytest.raises(TypeError, match=rf"raftboard\.{function}\(\)"):
        getattr(raftboard, kind)(**options)
    assert type(getattr(raftboard, function)(**options)) is getattr(raftboard, kind)
    assert "token_file" in inspect.signature(getattr(raftboard, function)).parameters


def test_each_guess_at_connecting_under_asyncio_works_or_names_the_fix(options):
    async def main():
        async with await raftboard.connect_async(**options) as board:
            await board.set("draft", 1)
            with pytest.raises(Conflict) as conflict:
                await board.set("draft", 2)
        assert (conflict.value.result.value, conflict.value.result.version) == (1, 1)
        with pytest.raises(TypeError, match="connect_async"):
            async with raftboard.connect(**options):
                pass
        with pytest.raises(TypeError, match="connect_async"):
            await raftboard.connect(**options)
        with pytest.raises(TypeError, match="async with"), raftboard.connect_async(**options):
            pass

    asyncio.run(main())


@pytest.fixture
def taken(bob):
    """Bob has written or holds one thing of each kind."""
    bob.set("draft", 1)
    bob.post("claims/a", 1)
    bob.define_phase("held")
    bob.define_phase("later", needs=["held"])
    bob.define_phase("open", expect={"title": "string"})
    bob.write_phase("open", {"n": 1}, version_read=0)
    with bob.claim("claims/a"), bob.lock("deploy"), bob.lock_phase("held"):
        yield


def under_phase_lock(board, call):
    with board.lock_phase("open") as lock:
        return call(lock)


def finish_a_cancelled_item(board):
    board.post_all([Item("claims/b/1", 1), Item("claims/b/2", 2)])
    with board.claim_batch("claims/b/*", 2) as leases:
        board.cancel("claims/b/1")
        board.finish_batch(leases, [1, 2])


# Each call is listed under the fix that its error names.
WRITES = {
    "board.mutate": lambda board: board.set("draft", 2),
    "if_version=": lambda board: board.delete("draft", if_version=7),
    "repeat the txn": lambda board: board.txn([{"set": {"key": "draft", "value": 2}}]),
    "accept_identical=True": lambda board: board.post("claims/a", 1),
    "board.edit": lambda board: board.post_all([Item("claims/a", 2)]),
    "board.resolve_phase": lambda board: board.write_phase("open", {"n": 2}, version_read=0),
    "result.version": lambda board: under_phase_lock(board, lambda lock: lock.write({"n": 2}, version_read=0)),
    "result.missing": lambda board: under_phase_lock(board, lambda lock: lock.complete()),
    "once their attempts end": lambda board: board.edit("claims/*", priority=1),
    "force=True": lambda board: board.unlock("deploy"),
}

BLOCKS = {
    "claim": lambda board: board.claim("claims/a"),
    "next": lambda board: board.claim(next="claims/*"),
    "claim_all": lambda board: board.claim_all(["claims/a", "claims/b"]),
    "claim_batch": lambda board: board.claim_batch("claims/*", 2),
    "lock": lambda board: board.lock("deploy", wait=0),
    "lock_phase": lambda board: board.lock_phase("held"),
    "early_phase": lambda board: board.lock_phase("later"),
}


@pytest.mark.parametrize("fix", WRITES)
def test_a_refused_write_raises(board, taken, caplog, fix):
    with pytest.raises(Refused, match=fix):
        WRITES[fix](board)
    assert not caplog.messages


def test_the_refusals_of_routes_reads_and_batches_raise(board, taken):
    with pytest.raises(Conflict):
        board.request("PUT", "keys/draft", {})
    with pytest.raises(Refused, match="wait longer"):
        board.read_phase("later", wait=0.01)
    with pytest.raises(raftboard.LeaseLost, match="refused claims/b/1"):
        finish_a_cancelled_item(board)
    assert [row.key for row in board.results("claims/b/*", partial=True)] == ["claims/b/2"]


def test_what_the_caller_asked_for_is_no_refusal(board, taken):
    assert board.resolve_phase("open", "escalate", {"n": 2}, version_read=0, version_seen=1).conflict_id
    assert board.edit("claims/*", priority=1, dry_run=True).held == 1
    board.post_all([Item("claims/b", 1)])
    board.work("claims/b*", lambda lease: "another value", until_empty=True)
    assert board.post_all([Item("claims/b", 1), Item("claims/c", 1)]).existing == 1


@pytest.mark.parametrize("name", BLOCKS)
def test_a_block_without_its_grant_does_not_run(board, taken, name):
    with pytest.raises(NotGranted, match="wait"), BLOCKS[name](board):
        pytest.fail("the block ran")
    with pytest.raises(TypeError, match="`with "):
        bool(BLOCKS[name](board))


def test_an_unknown_route_is_not_blamed_on_a_new_node(board):
    with pytest.raises(raftboard.Error, match=r"^bad_request"):
        board.request("GET", "no-such-route")


def test_a_write_without_its_version_names_the_argument(board):
    board.set("draft", 1)
    for write in lambda: board.delete("draft"), lambda: board.set("draft", 2, if_version="*"):
        with pytest.raises(raftboard.Error, match=r"if_version=board\.get"):
            write()


def test_a_write_of_the_wrong_kind_names_the_right_call(board):
    board.post("claims/a", 1)
    for key, call in ("facts/a", "board.append"), ("claims/a", "board.post"):
        with pytest.raises(raftboard.Error, match=call):
            board.set(key, 1)


def test_an_undeclared_key_works_after_the_line_that_its_error_names(board):
    for write, key in (board.set, "counter"), (board.append, "notes/a"), (board.post, "jobs/a"):
        with pytest.raises(raftboard.Error, match="undeclared_namespace") as refusal:
            write(key, 1)
        exec(refusal.value.hint.split("`")[1], {"board": board})
        assert write(key, 1)


def test_a_lock_that_would_miss_its_files_is_refused(board, tmp_path, monkeypatch):
    (tmp_path / ".git").mkdir()
    monkeypatch.chdir(tmp_path)
    for path, fix in ("src/*.py", "lock the directory"), (tmp_path / "src", "write 'src'"):
        with pytest.raises(ValueError, match=fix), board.lock(path):
            pytest.fail("the block ran")


def test_a_lock_outside_a_with_statement_is_logged(board, caplog):
    board.lock("deploy")
    assert "never entered" in caplog.text


def test_a_lock_waits_and_says_for_whom(start_script, bob):
    with bob.lock("deploy"):
        program = start_script("with raftboard.connect(**options).lock('deploy'): print(board.get('draft').value)")
        assert "bob holds 'deploy'" in program.stderr.readline()
        bob.set("draft", "after Bob")
    assert program.communicate()[0] == "after Bob\n"


@pytest.mark.parametrize("rivals", ["threads", "jobs", "items", "threads of a job", "threads of a batch"])
def test_a_lock_excludes_the_others_of_its_process_and_name(board, rivals):
    def increment(locker):
        together.wait(60)
        with locker.lock("counter"):
            entry = board.get("draft")
            board.set("draft", entry.value + 1, if_version=entry.version)

    def in_threads(lockers):
        with ThreadPoolExecutor(4) as pool:
            return list(pool.map(increment, lockers))

    together, once = threading.Barrier(4), {"until_empty": True, "max_attempts": 1}
    board.set("draft", 0)
    board.post_all(Item(f"claims/{n}", n) for n in range(4))
    ways = {
        "threads": lambda: in_threads([board] * 4),
        "jobs": lambda: board.work("claims/*", lambda lease: increment(board), concurrency=4, **once),
        "items": lambda: board.work("claims/*", increment, concurrency=4, **once),
        "threads of a job": lambda: board.work("claims/0*", lambda lease: in_threads([lease] * 4), **once),
        "threads of a batch": lambda: board.work_batch("claims/*", in_threads, size=4, **once),
    }
    ways[rivals]()
    assert board.get("draft").value == 4


def test_a_lock_excludes_other_tasks(options):
    async def increment(board, locker):
        async with locker.lock("counter"):
            entry = await board.get("draft")
            await board.set("draft", entry.value + 1, if_version=entry.version)

    async def main():
        async with raftboard.connect_async(**options) as board, board.claim("claims/a") as lease:
            await board.set("draft", 0)
            await asyncio.gather(*(increment(board, locker) for locker in [board, lease] * 4))
            return (await board.get("draft")).value

    assert asyncio.run(main()) == 8


def test_nested_locks_do_not_wait_for_ever(board, taken, monkeypatch):
    with board.lock("src"), pytest.raises(NotGranted, match="enclosing block"), board.lock("src/parser"):
        pass
    monkeypatch.setattr(_locks, "NESTED_WAIT", 0.01)
    with board.lock("src"), pytest.raises(NotGranted, match="in one call"), board.lock("deploy"):
        pass
    with board.claim("claims/b") as lease, lease.lock("src"), lease.lock("src/parser") as inner:
        assert inner


def test_a_lock_that_is_lost_is_logged_during_its_block_and_raises_after_it(board, bob, caplog):
    with pytest.raises(raftboard.LeaseLost), board.lock("deploy") as lock:
        bob.unlock("deploy", force=True)
        assert lock.wait_lost(60)
        assert "'deploy' was lost" in caplog.text


def test_the_store_for_langgraph_settles_conflicts(board):
    store = pytest.importorskip("raftboard.langgraph").RaftboardStore(board)
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(lambda n: store.setup(), range(4)))
        list(pool.map(lambda n: store.put(("notes",), "one", {"n": n}), range(12)))
    assert [entry.version for entry in board.entries("store/**")] == [12]
