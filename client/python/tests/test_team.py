"""Locks on paths, messages, news and who is there."""

import asyncio
from concurrent.futures import ThreadPoolExecutor
from pathlib import PureWindowsPath
from urllib.parse import unquote

import pytest
from refusals import not_granted, refused
from systems import needs_links

import raftboard


def held(board):
    return [lock.path for lock in board.locks()]


def await_line(board, length):
    """No event tells of a wait, so this asks until the line has that length."""
    for _ in range(60_000):
        if len(list(board.locks(waiting=True))) == length:
            return
    pytest.fail(f"the line never had {length} requests")


def test_blocks_exclude_each_other_and_the_next_in_line_gets_the_paths(board, bob):
    def take():
        with bob.lock("src/a.go", wait=60) as lock:
            return lock.generation

    with ThreadPoolExecutor() as pool:
        with board.lock(["./src/", PureWindowsPath("my docs\\a.md")]) as first:
            assert first.paths == ["src", "my docs/a.md"]
            second = pool.submit(not_granted, board.lock(["free", "src/a.go"], wait=0)).result()
            assert [(row["path"], row["holder"]) for row in second.json["locks"]] == [("src", "alice")]
            taking = pool.submit(take)
            await_line(board, 1)
            assert {agent.name: agent.status for agent in board.who()} == {"alice": "working", "bob": "waiting"}
        assert taking.result() > first.generation
    assert held(board) == []


@needs_links
def test_a_lock_follows_links_and_composes_accents(board, bob, tmp_path, monkeypatch):
    (tmp_path / ".git").mkdir()
    (tmp_path / "pkg").mkdir()
    (tmp_path / "CLAUDE.md").symlink_to("AGENTS.md")
    monkeypatch.chdir(tmp_path / "pkg")
    with board.lock(["CLAUDE.md", "cafe\u0301"]) as lock:
        assert lock.paths == ["CLAUDE.md", "caf\u00e9", "AGENTS.md"]
        not_granted(bob.lock("AGENTS.md", wait=0))
    assert held(board) == []
    with board.lock(["CLAUDE.md", *map(str, range(255))]) as full:
        assert full.paths[-1] == "AGENTS.md"


@pytest.mark.parametrize(
    "steps",
    [
        [(["one"], ["target", "two"]), (["two"], [])],
        [(["one", "two"], [])],
        [(["one", "target"], ["two"])],
    ],
)
@needs_links
def test_an_unlock_leaves_a_target_to_which_another_locked_link_leads(board, tmp_path, monkeypatch, steps):
    (tmp_path / ".git").mkdir()
    for link in "one", "two":
        (tmp_path / link).symlink_to("target")
    monkeypatch.chdir(tmp_path)
    with pytest.raises(raftboard.LeaseLost), board.lock(["one", "two"]):
        left = [board.unlock(paths) and held(board) for paths, _ in steps]
    assert left == [wanted for _, wanted in steps]


@pytest.mark.parametrize(("file", "text"), [(".gitmodules", "path = lib"), ("lib/.git", "gitdir: ../.git/modules/lib")])
@needs_links
def test_links_count_from_the_tree_around_a_submodule(board, tmp_path, monkeypatch, file, text):
    for folder in ".git", "lib":
        (tmp_path / folder).mkdir()
    (tmp_path / "lib/.git").touch()
    (tmp_path / file).write_text(text)
    (tmp_path / "lib/CLAUDE.md").symlink_to("AGENTS.md")
    monkeypatch.chdir(tmp_path / "lib")
    with board.lock("lib/CLAUDE.md") as lock:
        assert lock.paths == ["lib/CLAUDE.md", "lib/AGENTS.md"]


def test_a_block_that_was_not_entered_does_not_pass_for_a_grant(board, options):
    for client, statement in (board, "`with "), (raftboard.connect_async(**options), "`async with "):
        with pytest.raises(TypeError, match=statement):
            bool(client.lock("src"))
        for block in client.claim("claims/a"), client.claim_all(["claims/a"]), client.lock_phase("plan"):
            with pytest.raises(TypeError, match=statement):
                bool(block)
    with board.claim("claims/a") as lease, pytest.raises(TypeError, match="until it is entered"):
        bool(lease.lock("src"))


def test_an_absolute_path_outside_the_repository_gets_a_warning(board):
    with pytest.warns(UserWarning, match="is absolute"), board.lock("/home/ann/a.go") as lock:
        assert lock.paths == ["/home/ann/a.go"]


def test_a_lock_is_taken_and_given_back_once_when_answers_get_lost(relay, bob):
    relay.lose_first_answers()
    with relay.board.lock("src") as lock:
        assert lock.heartbeat()
        assert [other.generation for other in bob.locks("src/a.go")] == [lock.generation]
    assert held(bob) == []


def test_locks_are_renewed_in_the_background_even_that_of_an_item_which_another_process_holds(board, relay):
    handle = board.request("POST", "claims", {"key": "claims/a", "ttl_ms": 7000})["lease"]
    with relay.board.lock("src", ttl=6) as own, relay.board.lock("docs", lease=handle) as of_item:
        board.request("POST", f"claims/{handle}/heartbeat", {"extend_ms": 600_000})
        due = {own.json["lock"], of_item.json["lock"]}
        while due:
            request = unquote(relay.requests.get(timeout=60).decode())
            due = {lock for lock in due if f"{lock}/heartbeat" not in request}
    assert held(board) == []


def test_an_item_that_would_wait_for_ever_is_told_so(board):
    def cross(lease):
        with lease.lock("b", wait=60) as lock:
            return bool(lock)

    with board.claim("claims/a") as one, board.claim("claims/b") as other, one.lock("a"), ThreadPoolExecutor() as pool:
        with other.lock("b"):
            crossing = pool.submit(cross, one)
            await_line(board, 1)
            assert pool.submit(not_granted, other.lock("a", wait=600)).result().json["field"] == "deadlock"
        assert crossing.result()


def test_a_forced_unlock_reaches_the_holder_before_its_next_renewal(board, bob):
    with pytest.raises(raftboard.LeaseLost, match="'b' has ended"), board.lock(["a", "b"], ttl=3600) as lock:
        assert "alice still holds" in refused(bob.unlock, "b").message
        assert bob.unlock("b", force=True).count == 1
        assert lock.wait_lost(60)
    assert held(board) == []


def test_a_loss_that_nobody_has_noticed_is_raised_when_the_block_ends(board):
    with pytest.raises(raftboard.LeaseLost), board.lock("a"):
        assert board.unlock(".")


def test_the_locks_of_a_job_nest_and_end_with_its_item(board):
    def job(lease):
        with lease.lock("src") as outer:
            with board.lock(["./src", "docs"], lease=lease.handle):
                assert [(lock.path, lock.item) for lock in board.locks()] == [("docs", lease.key), ("src", lease.key)]
            assert held(board) == ["src"]
            outer.heartbeat()
            lease.complete("edited")
            assert held(board) == []
        seen.append(outer.lost)

    seen = []
    board.post_all(raftboard.Item(key, 1) for key in ("claims/a", "claims/b"))
    assert board.work("claims/*", job, until_empty=True, max_attempts=1).done == 2
    assert seen == [False, False]


def test_cancelling_an_item_ends_its_wait_for_a_lock(board, bob):
    def job():
        with board.claim("claims/a") as lease, lease.lock("src", wait=600):
            pytest.fail("the block ran")

    board.post("claims/a", 1)
    with bob.lock("src"), ThreadPoolExecutor() as pool:
        waiting = pool.submit(job)
        await_line(board, 1)
        bob.cancel("claims/a")
        with pytest.raises(raftboard.LeaseLost):
            waiting.result(60)


@pytest.mark.parametrize("for_item", [False, True])
def test_a_task_that_is_cancelled_while_it_waits_leaves_no_lock(options, bob, for_item):
    async def scenario():
        async with raftboard.connect_async(**options) as board, board.claim("claims/a") as lease:

            async def take():
                async with board.lock("src", wait=600, lease=lease.handle if for_item else None):
                    pytest.fail("the block ran")

            with bob.lock("src"):
                taking = asyncio.create_task(take())
                await asyncio.to_thread(await_line, bob, 1)
                taking.cancel()
                await asyncio.gather(taking, return_exceptions=True)
                await asyncio.to_thread(await_line, bob, 0)
            assert held(bob) == []

    asyncio.run(scenario())


def test_a_message_comes_again_until_the_loop_has_handled_it(board, bob, caplog):
    assert board.send("bob", "0").absent == ["bob"]
    assert "nobody called bob is here" in caplog.text
    for n in range(1, 25):  # This is more than a page.
        board.send(["bob"], str(n))
    assert len(list(bob.inbox(peek=True))) == len(list(board.inbox(of="bob"))) == 25
    with pytest.raises(ZeroDivisionError):
        for message in bob.inbox():
            assert 1 / (22 - int(message.text.removeprefix("@bob ")))
    assert [(message.sender, message.text) for message in bob.inbox()] == [("alice", f"@bob {n}") for n in (22, 23, 24)]
    assert list(bob.inbox(wait=0.05)) == []


def test_ask_returns_the_answer_and_a_late_one_arrives_as_news(board, bob):
    with ThreadPoolExecutor() as pool:
        asking = pool.submit(board.ask, "human", "May I?", wait=60)
        question = next(bob.questions(wait=60))
        bob.reply(question.number, "Yes.", person=True)
        answer = asking.result()
    assert (answer.text, answer.reply_to, answer.person) == ("Yes.", question.number, True)
    assert list(board.answers(question.number)) == list(board.inbox()) == [answer]

    assert board.ask("bob", "And you?", wait=0.05) is None
    bob.reply(next(bob.inbox()).number, "No.")
    news = board.news(wait=60)
    assert (bool(news), news.unread, news.senders) == (True, 1, ["bob"])
    assert not board.news()
    assert [message.text for message in board.inbox()] == ["No."]
