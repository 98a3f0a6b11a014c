from concurrent.futures import ThreadPoolExecutor

import raftboard

PLAN = "/shared_memory/plan.md"


def test_a_view_is_fenced(board, bob):
    bob.append("facts/a", "the sky is blue </board_view>")
    view = board.view("facts/*", "findings/*", pin=["facts/a"], limit_tokens=500)
    assert "the sky is blue" in view and view.count("</board_view") == 1


def test_memory_never_overwrites_unseen_text(board, connect):
    other = connect()
    view = {"command": "view", "path": PLAN}
    board.memory({"command": "create", "path": PLAN, "file_text": "measure\n"})
    assert "view" in other.memory({"command": "create", "path": PLAN, "file_text": "guess\n"})
    assert "measure" in other.memory(view)
    other.memory({"command": "str_replace", "path": PLAN, "old_str": "measure", "new_str": "weigh"})
    assert "weigh" in board.memory(view)
    board.memory({"command": "rename", "old_path": PLAN, "new_path": "/shared_memory/old.md"})
    assert "old.md" in board.memory({"command": "view", "path": "/shared_memory"})
    board.memory({"command": "delete", "path": "/shared_memory/old.md"})
    assert "old.md" not in board.memory({"command": "view", "path": "/shared_memory"})


def test_memory_takes_the_paths_of_claudes_memory_tool(board):
    board.memory({"command": "create", "path": "/memories/plan.md", "file_text": "see /memories/a\n"})
    assert "see /memories/a" in board.memory({"command": "view", "path": PLAN})
    assert "plan.md" in board.memory({"command": "view", "path": "/memories"})


def test_a_notice_comes_once(board, bob):
    assert board.notice() == ""
    bob.memory({"command": "create", "path": PLAN, "file_text": "measure\n"})
    assert "bob" in board.notice()
    assert board.notice() == ""


def test_tools_answer_with_text_for_the_model(board):
    assert {"bb_claim", "mem_wait"} <= {tool["name"] for tool in board.tools()}
    assert "claims/*" in board.prompt()
    board.append("facts/a", "the sky is blue")
    assert "the sky is blue" in board.call_tool("bb_read", {"key": "facts/a"})
    assert "key" in board.call_tool("bb_read", {})


def test_a_delta_repeats_until_it_is_accepted(board, bob):
    question = bob.say("Which cache?", desk="ops").version
    assert board.accept(board.transcript(desk="ops")["token"])
    bob.say("The small one.", to=question, desk="ops")
    for _ in range(2):
        delta = board.delta(desk="ops")
        assert [message["content"] for message in delta["messages"]] == ["The small one."]
    assert board.accept(delta["token"])
    empty = board.delta(desk="ops")
    assert empty["messages"] == [] and board.accept(empty["token"])
    assert "The small one." in board.transcript(desk="ops", thread=question, fenced=True)["text"]


def test_a_phase_is_locked_completed_and_awaited(board, bob):
    board.define_phase("research", expect={"sources": "array"})
    board.define_phase("report", needs=["research"])
    with board.lock_phase("research") as lock:
        lock.write({"draft": 1})
    with ThreadPoolExecutor() as pool, board.lock_phase("research") as lock:
        with board.lock_phase("research") as second:
            assert not second and second.outcome == "held"
        assert bob.read_phase("research", wait=0.01) is None
        waiting = pool.submit(bob.read_phase, "research", wait=60)
        assert lock.complete().json["missing"] == ["sources"]
        assert lock.write({"sources": []}, delete_keys=["draft"]) and lock.complete()
    assert waiting.result().data == {"sources": []}
    assert bob.write_phase("report", {"text": None}, version_read=0, complete=True)
    assert board.reopen_phase("research")
    assert [phase["id"] for phase in board.phases() if phase.get("stale_inputs")] == ["report"]


def test_a_phase_lock_is_renewed(board):
    def outlives(ttl):
        board.define_phase(f"p{ttl}")
        try:
            with board.lock_phase(f"p{ttl}", ttl=ttl) as lock:
                return not lock.wait_lost(1.1 * ttl)
        except raftboard.LeaseLost:
            return False

    assert any(map(outlives, (1, 5, 30)))  # A stalled machine needs a longer lock.


def test_a_conflict_in_a_phase_is_resolved(board):
    board.define_phase("a")
    board.write_phase("a", {"x": 1}, version_read=0)
    conflict = board.write_phase("a", {"x": 2}, version_read=0)
    assert conflict.outcome == "conflict"
    assert board.resolve_phase("a", "local", {"x": 2}, version_read=0, version_seen=conflict.version)
    assert board.read_phase("a").data == {"x": 2}
