from concurrent.futures import ThreadPoolExecutor

import pytest
from refusals import not_granted, refused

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


def test_an_empty_queue_is_an_ordinary_answer_to_a_loose_input(board):
    loose = {"next": "claims/*", "ttl": 0, "wait": "0", "wait_for_previous": True}
    assert board.call_tool("bb_claim", loose).startswith("timeout: nothing to claim")
    assert {"shared_memory", "swarm_wait"} <= {tool["name"] for tool in board.tools("memory")}
    assert "schema" not in board.call_tool("swarm_wait", {"timeout": "0"})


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
        assert not_granted(board.lock_phase("research")).code == "held"
        assert "wait longer" in refused(bob.read_phase, "research", wait=0.01).hint
        waiting = pool.submit(bob.read_phase, "research", wait=60)
        assert refused(lock.complete).result.missing == ["sources"]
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
    conflict = refused(board.write_phase, "a", {"x": 2}, version_read=0).result
    assert conflict.outcome == "conflict"
    assert board.resolve_phase("a", "local", {"x": 2}, version_read=0, version_seen=conflict.version)
    assert board.read_phase("a").data == {"x": 2}


def test_an_escalated_conflict_is_listed_settled_and_audited(board):
    board.define_phase("a")
    board.write_phase("a", {"x": 1}, version_read=0)
    check = board.detect_conflict("a", version_read=0, keys=["x"])
    assert (check.conflict, check.overlap, check.mergeable) == (True, ["x"], False)
    assert refused(board.write_phase, "a", {"x": 2}, version_read=0).result.overlap == ["x"]
    escalated = board.resolve_phase("a", "escalate", {"x": 2}, version_read=0, version_seen=check.version_current)
    [conflict] = board.phase_conflicts()
    assert (conflict.id, conflict.local, conflict.current) == (escalated.conflict_id, {"x": 2}, {"x": 1})
    assert board.settle_conflict(conflict.id, {"x": 3})
    assert board.read_phase("a").data == {"x": 3}
    assert list(board.phase_conflicts()) == []
    assert [decided.resolved_by for decided in board.phase_conflicts("a", decided=True)] == ["alice"]
    audit = list(board.phase_audit("a"))
    assert any(record.conflict_detected for record in audit) and audit[-1].keys_modified == ["x"]
    assert list(board.phase_audit("a", after=audit[0].number)) == audit[1:]


def test_a_digest_is_planned_and_posted(board):
    for n in range(33):
        board.say(f"step {n}", desk="ops")
    assert not board.plan_digest(desk="ops").due
    plan = board.plan_digest(desk="ops", fold_after=2)
    assert plan.due and (plan.first, plan.through) == (1, 3) and "step 2" in plan.text
    assert board.post_digest(plan, "Three steps.", pinned=[2])
    assert "Three steps." in board.transcript(desk="ops", window=99, fenced=True)["text"]


def test_a_deliberation_has_standings_experts_and_bids(board, bob):
    assert board.standings().carried == []
    board.set("draft", 1)
    board.say("!propose #draft-1 ready to publish", cites=["draft@1"])
    bob.say("!support #draft-1 ^1 I checked the examples")
    standings = board.standings()
    assert standings.carried == ["draft-1"] and sorted(standings.standings[0].supporters) == ["alice", "bob"]
    assert board.standings(threshold=3).carried == board.standings(at=1).carried == []
    assert "draft-1" in {expert.topic for expert in board.directory()}
    assert {bid.agent for bid in board.bids(["alice", "bob"]).bids} == {"alice", "bob"}
    assert board.bids({"alice": 10**9, "bob": 0}).next == "bob"


def test_a_subagent_is_nested_under_its_parent(connect, bob):
    parent, child = connect(agent="lead"), connect(parent_agent="lead")
    bob.memory({"command": "create", "path": "/shared_memory/news.md", "file_text": "news\n"})
    assert child.notice() == "" and "bob" in parent.notice()
    child.memory({"command": "create", "path": PLAN, "file_text": "measure\n"})
    child.close()
    child.memory({"command": "append", "path": PLAN, "text": "report\n"})
    writes = [event for event in bob.watch(kinds=["delivered"], after_rev=0, timeout=0) if event.author == "alice"]
    assert [event.json.get("nested") for event in writes] == [True, True]
    assert parent.notice()


def test_a_file_is_read_at_any_version_that_is_kept(board):
    assert board.read_file(PLAN) is None and board.files() == []
    board.memory({"command": "create", "path": PLAN, "file_text": "measure\n"})
    board.memory({"command": "str_replace", "path": PLAN, "old_str": "measure", "new_str": "weigh"})
    now = board.read_file(PLAN)
    assert (now.id, now.path, now.version, now.text) == ("f-1", PLAN, 2, "weigh\n")
    assert [(file.id, file.version) for file in board.files()] == [("f-1", 2)]
    assert board.read_file("f-1@1").text == board.read_file("file:f-1@1").text == "measure\n"
    assert board.read_file("f-1@3") is None
    with pytest.raises(raftboard.Error, match="directory"):
        board.read_file("/shared_memory")
    board.memory({"command": "delete", "path": PLAN})
    assert board.read_file("f-1") is None
