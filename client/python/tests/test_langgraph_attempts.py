"""What a later attempt makes of the thread that an earlier one left."""

import re
from dataclasses import make_dataclass

import pytest
from cluster import ROOT
from langgraph.graph import START, StateGraph
from langgraph.types import Command, interrupt
from test_langgraph_saver import THREAD, Plan, State, chain, latest, noise, put, stored

import raftboard
from raftboard.langgraph import RaftboardSaver


@pytest.fixture
def saver(board):
    return RaftboardSaver(board, prefix="results/alice", types=[Plan])


def test_the_examples_of_the_manual_print_what_it_says(options, start_script, python_environment):
    python_environment.update({f"RAFTBOARD_{name.upper()}": options[name] for name in ("url", "board")})
    page = (ROOT / "docs/langgraph.md").read_text("utf-8")
    examples, shown = ("".join(re.findall(f"```{kind}\n(.*?)```", page, re.DOTALL)) for kind in ("python", "text"))
    output, errors = start_script(examples).communicate(timeout=120)
    assert output == shown != "", errors


def test_a_later_attempt_does_not_start_over_on_the_saved_state(board):
    def pay(state):
        ran.append(1)
        return {"log": ["paid"]}

    saver, ran, divisors = RaftboardSaver(board), [], [1, 1, 0]
    graph = chain(pay, lambda state: {"log": [1 // divisors.pop()]}).compile(checkpointer=saver)
    board.post("claims/a", {"log": []})
    with pytest.raises(raftboard.Stuck):
        board.work("claims/*", lambda lease: graph.invoke(lease.input, THREAD), until_empty=True)
    assert ran == [1] and "saver.run(" in str(board.request("GET", "search", status="parked"))
    board.retry("claims/a")
    with board.claim("claims/a") as lease:
        assert list(graph.stream(**saver.prepare("t", graph, lease.input))) == [{"n1": {"log": [1]}}]
        assert graph.invoke({"log": ["more"]}, THREAD) == {"log": ["paid", 1, "more", "paid", 1]}
        lease.complete()


@pytest.mark.parametrize("stop", [{"interrupt_before": ["n1"]}, {"interrupt_after": "*"}])
def test_run_refuses_a_breakpoint_that_resuming_would_pass(saver, stop):
    builder = chain((ran := []).append, ran.append)
    nested = chain(chain(builder.compile(**stop)).compile()).compile(saver)
    for graph, options in (builder.compile(saver, **stop), {}), (builder.compile(saver), stop), (nested, {}):
        with pytest.raises(ValueError, match=r"call interrupt\(\)"):
            saver.run("t", graph, {"log": []}, **options)
    assert not ran


@pytest.mark.parametrize("nested", [False, True])
def test_an_answer_is_not_given_to_the_next_question_too(saver, nested):
    def ask(*questions):
        return lambda state: {"log": [interrupt(question) for question in questions]}

    graph = chain(chain(ask("read?"), ask("delete?")).compile() if nested else ask("read?", "delete?")).compile(saver)
    for given, question in ({"log": []}, "read?"), (Command(resume="yes"), "delete?"), ({"log": []}, "delete?"):
        state = saver.run("t", graph, given)
        assert [each.value for each in state.get("__interrupt__", ())] == [question], state
    assert saver.run("t", graph, Command(resume="no")) == {"log": ["yes", "no"]}


def test_the_manuals_job_waits_for_each_answer_and_repeats_no_node(board, connect):
    def ask(state):
        return {"log": [interrupt("go on?")]}

    saver, ran = RaftboardSaver(board), []
    names = {"board": board, "saver": saver, "Command": Command, "graph": chain(ran.append, ask, ask).compile(saver)}
    page = (ROOT / "docs/langgraph.md").read_text("utf-8")
    exec(re.search("## Wait for a person.*?```python\n(.*?)```", page, re.DOTALL)[1], names)
    board.post("claims/a", {"log": []})
    for answer in "yes", "no":
        with pytest.raises(raftboard.Suspended), board.claim("claims/a", wait=60) as lease:
            names["job"](lease)
        connect(name="ann").answer(*board.asked(), answer)
    board.work("claims/a", names["job"], until_empty=True)
    assert (board.result("claims/a"), len(ran)) == ({"log": ["yes", "no"]}, 1)


def test_a_node_that_runs_again_after_its_interrupt_posts_no_further_child(board):
    def ask(state):
        return {"log": [interrupt([lease.board.post_to("claims/part", 1, child=True) for _ in range(2)])]}

    saver = RaftboardSaver(board)
    graph = chain(ask).compile(saver)
    board.post("claims/a", {"log": []})
    with board.claim("claims/a") as lease:
        saver.run("t", graph, lease.input)
        saver.run("t", graph, Command(resume="done"))
        assert len(list(board.children("claims/a"))) == 2


def test_a_wait_inside_a_node_is_refused(board):
    saver = RaftboardSaver(board)
    graph = chain(lambda state: lease.sleep("nap", 60)).compile(saver)
    board.post("claims/a", {"log": []})
    with pytest.raises(ValueError, match=r"call interrupt\(\)"), board.claim("claims/a") as lease:
        saver.run("t", graph, lease.input)
    assert board.counts("claims/*")["parked"] == 1


def test_a_graph_goes_on_after_a_conditional_edge_has_raised(saver):
    builder, divisors = StateGraph(State).add_edge(START, "a"), [1, 0]
    builder.add_node("a", lambda state: {"log": ["a"]}).add_node("b", lambda state: {"log": ["b"]})
    graph = builder.add_conditional_edges("a", lambda state: "b" * (1 // divisors.pop())).compile(saver)
    with pytest.raises(ZeroDivisionError):
        saver.run("t", graph, {"log": []})
    assert saver.run("t", graph, {"log": []}) == {"log": ["a", "b"]}


def test_a_value_whose_class_has_changed_does_not_become_none(saver, monkeypatch):
    put(saver, {"plans": [Plan("x")]})
    monkeypatch.setattr("test_langgraph_saver.Plan", make_dataclass("Plan", ["title", "owner"]))
    with pytest.raises(TypeError, match="Plan does not take"):
        latest(saver)


def test_a_chunk_that_holds_itself_is_an_error(saver, board):
    put(saver, {"text": noise(0)})
    chunk = stored(board)[0]
    board.mutate(chunk, lambda text: {"$chunks": [chunk.rpartition("/")[2]]})
    with pytest.raises(raftboard.Error, match="delete_thread"):
        latest(saver)
    saver.delete_thread("t")
    assert not stored(board)
