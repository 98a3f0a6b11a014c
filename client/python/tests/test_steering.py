"""Cancelling, retrying and editing items, last steps, and the rules of queues."""

from concurrent.futures import ThreadPoolExecutor
from functools import partial

import pytest
from cluster import Cluster
from refusals import not_granted, refused

import raftboard
from raftboard import Item, Rate
from raftboard._backlog import prepare
from raftboard._patterns import KeyFinder


def record(board, key="claims/a"):
    return board.get(key).json["lease"]


def test_cancelled_items_are_counted_apart_and_come_back_with_a_note(board, caplog):
    board.post_all([Item("claims/a", 1), Item("claims/b", 2, needs=["claims/a"]), Item("claims/c", 3)])
    assert board.cancel("claims/*", status="ready", dry_run=True).changed == 2
    assert board.counts("claims/*")["cancelled"] == 0
    steered = board.cancel("claims/a", reason="wrong prompt", dependents=True)
    assert steered and (steered.changed, steered.dependents) == (1, 1)
    summary = board.work("claims/*", lambda lease: "first", until_empty=True)
    assert (summary.done, summary.cancelled, summary.cancelled_in_queue) == (1, 0, 2)
    assert board.counts("claims/*") == dict(ready=0, delayed=0, blocked=0, held=0, parked=0, done=1, cancelled=2)
    assert [item.key for item in board.results("claims/*", wait=60, partial=True)] == ["claims/c"]
    assert "0 parked, 2 cancelled" in caplog.text
    first = next(board.results("claims/*", unfinished=True))
    assert (first.status, first.reason) == ("cancelled", "cancelled by alice: wrong prompt")
    assert [len(list(board.claims(state=state))) for state in ("cancelled", "parked")] == [2, 0]

    assert board.retry("claims/*").changed == board.retry([]).changed == 0
    assert "retry found no item to change in claims/*" in caplog.text
    with pytest.raises(raftboard.Error, match="wrong_state"):
        board.cancel("claims/c")
    assert board.retry(["claims/a", "claims/c"], status=["cancelled", "done"], note="again").changed == 2
    with board.claim("claims/c") as lease:
        assert (lease.retried.by, lease.retried.note) == ("alice", "again")
        assert board.get(lease.retried.result_ref).value == "first"


def test_an_edit_changes_only_what_it_names_and_reports_held_items(board):
    board.post_all([Item("claims/a", 1, assignee="bob"), Item("claims/b", 2)])
    assigned = not_granted(board.claim("claims/a", wait=600)).json
    assert (assigned["field"], assigned["holder"]) == ("assigned", "bob")
    with board.claim("claims/b"):
        assert board.edit("claims/*", delay=0, reason="a held item has no delay to end").held == 1
        edited = refused(board.edit, "claims/*", priority=0, delay=600)
    assert (edited.json["changed"], edited.json["held"]) == (1, 1) and "they are held" in edited.hint
    assert [record(board)[name] for name in ("priority", "status", "for")] == [0, "delayed", "bob"]
    assert board.work("claims/*", lambda lease: 1, until_empty=True).for_others == 1
    assert board.edit("claims/a", delay=0, assignee="", value=None, needs=["claims/b"], after=["claims/b"])
    assert record(board)["after"] == ["claims/b"]
    with board.claim("claims/a") as lease:
        assert (lease.input, lease.retried, [need.key for need in lease.needs]) == (None, None, ["claims/b"])
    with pytest.raises(TypeError, match=r"after=\['claims/b'\]"):
        board.edit("claims/a", after="claims/b")


def test_items_of_another_poster_raise_after_the_others_are_changed(binary, tmp_path):
    with Cluster(binary, tmp_path, size=1) as node, node.operator() as operator:
        operator.post("claims/a", 1)
        with raftboard.connect(node.urls, token=node.token("w"), cacert=node.cacert, timeout=60) as worker:
            worker.post("claims/b", 2)
            error = refused(worker.cancel, "claims/*")
            assert (error.json["changed"], error.json["forbidden"]) == (1, 1) and "only their poster" in error.hint
            with pytest.raises(raftboard.Forbidden):
                worker.cancel("claims/a")


def test_a_list_posts_last_steps_behind_what_they_wait_for(board):
    last = [
        Item("claims/mail", 0, after=["claims/p/sum"]),
        *(Item(f"claims/p/{name}", 0, after=["claims/p/*"]) for name in ("sum", "index")),
    ]
    with pytest.raises(ValueError, match=r"claims/mail -> claims/p/sum -> claims/p/\* -> claims/p/0 -> claims/mail"):
        board.post_all([*last, Item("claims/p/0", 0, needs=["claims/mail"])])
    board.post_all([*last, Item("claims/p/1", 0), Item("claims/p/0", 0)])
    posted = [item.key for item in board.results("claims/**", order="posted", unfinished=True)]
    assert posted == ["claims/p/1", "claims/p/0", "claims/p/sum", "claims/mail", "claims/p/index"]
    assert board.counts("claims/**")["blocked"] == 3
    board.cancel("claims/p/*", status="ready")
    assert board.work("claims/**", lambda lease: 1, until_empty=True).done == 3


@pytest.mark.parametrize("form", ["claims/g{}-{}", "claims/{1}-g{0}", "claims/{1}-g{0}-{1}"])
def test_the_pattern_of_a_last_step_is_not_tried_on_every_key(form):
    groups = range(100, 300)
    steps = [Item(f"claims/sum/{group}", 0, after=[form.format(group, "*")]) for group in groups]
    parts = [Item(form.format(group, n), 0) for n in range(2) for group in groups]
    keys = [row["key"] for request in prepare(steps + parts).requests for row in request["items"]]
    assert keys == [key for g in groups for key in (form.format(g, 0), form.format(g, 1), f"claims/sum/{g}")]
    finder = KeyFinder([item.key for item in steps + parts], {item.after[0] for item in steps})
    assert all(len(finder.candidates(item.after[0])) == 2 for item in steps)


def test_an_empty_list_of_statuses_does_not_select_everything(board):
    board.post("claims/a", 1)
    for steer in board.cancel, board.retry, partial(board.edit, priority=0):
        with pytest.raises(ValueError, match="status is empty"):
            steer("claims/*", status=[])


def test_stuck_names_the_step_for_each_cause(board):
    board.post_all([Item("claims/a", 1), Item("claims/b", 2, needs=["claims/a"]), Item("claims/c", 3)])
    board.post("claims/report", 0, after=["claims/pages/*"])
    board.cancel("claims/a")
    with pytest.raises(raftboard.Stuck, match=r"put claims/a back.*that claims/report comes after") as stuck:
        board.work("claims/*", lambda lease: 1, until_empty=True)
    assert "fix the cause" not in stuck.value.hint
    assert stuck.value.summary == raftboard.WorkSummary(done=1)


@pytest.mark.parametrize(
    ("steer", "why"),
    [
        (lambda board: board.cancel("claims/a"), "cancelled"),
        (lambda board: board.edit("claims/a", assignee="bob"), "assigned"),
        (lambda board: board.resume_queue("claims/*"), ""),
    ],
)
def test_a_claim_waits_in_a_paused_queue_until_it_has_its_answer(board, relay, steer, why):
    def claim():
        try:
            with relay.board.claim("claims/a", wait=600):
                return ""
        except raftboard.NotGranted as error:
            return error.json["field"]

    board.post("claims/a", 1)
    board.pause_queue("claims/*")
    with ThreadPoolExecutor() as pool:
        answer = pool.submit(claim)
        relay.await_request(b"wait_ms")
        steer(board)
    assert answer.result() == why


def test_rules_are_listed_and_lifted_one_by_one(board, caplog):
    board.post_all([Item("claims/a", 1), Item("claims/b", 2)])
    for rate, seconds in (
        ("9/m", 60),
        ("9/1.1s", 1.1),
        ("9/50ms", 0.05),
        ("9/2 hours", 7200),
        ("9/hr", 3600),
        ((9, 3), 3),
    ):
        assert board.limit_queue("claims/*", running=1, rate=rate)[0].rate == Rate(9, seconds)
    for wrong in {}, {"rate": "9"}, {"rate": 9}, {"rate": "9/M"}, {"rate": "9/mss"}:
        with pytest.raises(ValueError, match="100/m"):
            board.limit_queue("claims/*", **wrong)
    with board.claim(next="claims/*"):
        why = not_granted(board.claim("claims/b")).json["field"]
        [rule] = board.rules()
        assert (why, rule.holds_back, rule.running, rule.counts["ready"]) == (*["running_limit"] * 2, 1, 1)
    board.pause_queue("claims/**", reason="outage")
    board.resume_queue("claims/*")
    assert caplog.messages == ["the rule of claims/** covers items of claims/*, and still pauses them: change it too"]
    [rule] = board.limit_queue("claims/*", running=0, rate=0)
    assert (rule.pattern, rule.paused, rule.reason, rule.max_running) == ("claims/**", True, "outage", None)


def test_an_open_queue_keeps_workers_and_results_waiting_until_it_is_finished(board, relay):
    def claim():
        return not_granted(relay.board.claim(next="claims/*", wait=600)).json["field"]

    board.open_queue("claims/*")
    with pytest.raises(raftboard.Error, match=r"^timeout.*finish_queue"):
        next(board.results("claims/*", wait=0.01))
    with ThreadPoolExecutor() as pool:
        worker = pool.submit(relay.board.work, "claims/*", lambda lease: 2, until_empty=True)
        for _ in range(2):  # It has seen the empty queue, and counts again.
            relay.await_request(b'"asks":"idle"')
        board.post("claims/a", 1)
        board.finish_queue("claims/*")
        assert [item.result for item in board.results("claims/*", wait=60)] == [2]
        assert worker.result() == raftboard.WorkSummary(done=1)

        board.open_queue("claims/*")
        waiting = pool.submit(claim)
        while not waiting.done():  # Only a claim that is in line hears of the end.
            board.open_queue("claims/*")
            board.finish_queue("claims/*")
        assert waiting.result() == "finished"


def test_an_edit_leaves_a_result_with_its_input(board, caplog):
    board.post("claims/a", "apple")
    board.work("claims/*", lambda lease: lease.input.upper(), until_empty=True)
    edited = board.edit("claims/a", value="banana")
    assert edited.done == 1
    assert "/items/retry" in edited.json["hint"]
    assert "board.retry" in caplog.text
    assert [(row.input, row.result) for row in board.results("claims/*")] == [("apple", "APPLE")]
    board.retry("claims/a", status="done")
    with board.claim("claims/a") as lease:
        assert lease.input == "banana"
        assert lease.retried.input_ref == lease.previous[0].input_ref == "claims/a@1"
