"""A job that goes back to a wait or a step uses nothing that it had made from there on."""

import tempfile
from contextlib import suppress

import pytest
from langgraph.types import Command, interrupt
from test_langgraph_saver import chain, noise

import raftboard
from raftboard import Permanent, Stuck, Suspended
from raftboard.langgraph import RaftboardSaver

PARENT = "claims/parent"


@pytest.fixture(autouse=True)
def parent(board, monkeypatch, tmp_path):
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    board.post(PARENT, 1)


def run_once(board, job):
    with suppress(Suspended), board.claim(PARENT) as lease:
        lease.complete(job(lease))


def work(board, job, child=None):
    with suppress(Stuck):
        board.work("claims/**", lambda lease: (job if lease.key == PARENT else child)(lease), until_empty=True)


def answer(board, value):
    (question,) = board.asked()
    board.answer(question, value)
    return question.key


def interview(board, saver, paid):
    """Return the manual's job, for a graph that asks two questions. Its state is large enough to be split."""

    def pay(state):
        paid.append(state["log"][-1][:10])
        return {"log": [noise(1, 40_000)]}

    def ask(question):
        return lambda _: {"log": [interrupt(question)]}

    graph = chain(pay, ask("colour?"), pay, ask("size?"), pay).compile(checkpointer=saver)

    def job(lease):
        state = saver.run("t", graph, {"log": ["start"]})
        while "__interrupt__" in state:
            question = state["__interrupt__"][0]
            key = lease.board.post_to("claims/approvals", {"id": question.id, "question": question.value}, ask="alice")
            reply = lease.wait_for(question.id, key)[key]
            state = saver.run("t", graph, Command(resume={question.id: reply}))
        return state["log"][::2]

    return job


@pytest.mark.parametrize("is_done", [False, True])
@pytest.mark.parametrize("how", ["corrected", "from the wait"])
def test_a_graph_goes_back_to_its_question(board, is_done, how):
    job = interview(board, RaftboardSaver(board), paid := [])
    run_once(board, job)
    (first_wait,) = board.waits(PARENT)
    colour = answer(board, "red")
    run_once(board, job)
    if is_done:
        answer(board, "big")
        run_once(board, job)
    del paid[:]

    if how == "corrected":
        board.retry(colour, status="done", dependents=True)
        run_once(board, job)
        assert answer(board, "blue") == colour
    else:
        board.retry(PARENT, status="done" if is_done else None, from_step=first_wait.name)
    run_once(board, job)
    answer(board, "small")
    run_once(board, job)
    answers = ["blue" if how == "corrected" else "red", "small"]
    assert (board.result(PARENT, timeout=0), paid) == (["start", *answers], answers)


def test_a_graph_resumes_from_any_of_its_steps(board):
    def job(lease):
        log = saver.run("t", graph, {"log": []})["log"]
        assert log == texts
        raise Permanent("look at it")

    texts = [noise(n, 40_000) for n in range(3)]
    saver = RaftboardSaver(board)
    graph = chain(*(lambda _, text=text: {"log": [text]} for text in texts)).compile(checkpointer=saver)
    work(board, job)
    for place in range(len(list(board.steps(PARENT)))):
        steps = list(board.steps(PARENT))
        board.retry(PARENT, from_step=steps[place % len(steps)].name)
        work(board, job)
        assert "look at it" in board.request("GET", f"keys/{PARENT}")["lease"]["reason"]


def test_a_thread_below_a_prefix_does_not_hand_on_a_corrected_answer(board):
    job = interview(board, saver := RaftboardSaver(board, prefix="results/alice"), [])
    run_once(board, job)
    colour = answer(board, "red")
    run_once(board, job)
    answer(board, "big")
    run_once(board, job)
    assert board.result(PARENT, timeout=0) == ["start", "red", "big"]

    board.retry(colour, status="done", dependents=True)
    with suppress(ValueError):
        run_once(board, job)
    with pytest.raises(raftboard.Error, match=r"delete_thread"):
        board.result(PARENT, timeout=0)

    saver.delete_thread("t")
    assert not list(board.entries("results/alice/**"))
    board.retry(PARENT, forget_steps=True)
    for reply in "blue", "small":
        run_once(board, job)
        answer(board, reply)
    run_once(board, job)
    assert board.result(PARENT, timeout=0) == ["start", "blue", "small"]


@pytest.mark.parametrize("naming", [{}, {"name": "part"}])
@pytest.mark.parametrize("second_draft", ["a", "b"])
def test_a_retry_from_a_step_posts_its_children_anew(board, naming, second_draft):
    def post(lease):
        return lease.board.post_to("claims/part", drafts.pop(0), child=True, **naming)

    def job(lease):
        key = lease.step("plan", post, lease)
        seen.append(lease.wait_for("part", key)[key])
        raise Permanent("look at it")

    drafts, seen = ["a", second_draft], []
    work(board, job, lambda lease: f"old {lease.input}")
    board.retry(PARENT, from_step="plan")
    work(board, job, lambda lease: f"new {lease.input}")
    assert seen == ["old a", f"new {second_draft}"]


@pytest.mark.parametrize("kept", ["step", "output"])
@pytest.mark.parametrize("how", ["corrected", "corrected alone", "from a step", "afresh"])
def test_what_this_machine_has_kept_is_not_used(board, configure, kept, how):
    def job(lease):
        if "corrected" in how:
            (part,) = lease.wait_for("part", "claims/part").values()
        else:
            part = lease.step("part", lambda: colours[0])
        return lease.step("long", lambda: part * 1000) if kept == "step" else part * 1000

    def finish_part():
        with board.claim("claims/part") as lease:
            lease.complete(colours[0])

    colours = ["red"]
    board.post("claims/part", 1)
    finish_part()
    configure("max_value_bytes=1024")
    work(board, job)
    configure("max_value_bytes=1MiB")
    colours[0] = "blue"
    if how == "corrected":
        board.retry("claims/part", status="done", dependents=True)
        finish_part()
    elif how == "corrected alone":
        board.retry("claims/part", status="done")
        finish_part()
        board.retry(PARENT)
    else:
        board.retry(PARENT, **{"from_step": "part"} if how == "from a step" else {"forget_steps": True})
    work(board, job)
    assert board.result(PARENT, timeout=0)[:8] == "blueblue"
