"""Commands and graphs that post, fail and run again. They are slow to start."""

import sys

from langgraph.graph import START, StateGraph

from raftboard.langgraph import RaftboardSaver


def test_the_processes_of_a_command_post_once_each(strict, node, options, python_environment, monkeypatch):
    monkeypatch.setenv("PYTHONPATH", python_environment["PYTHONPATH"])
    post = f"""{sys.executable} -c 'import raftboard; raftboard.connect().post_to("claims/child", 1)'"""
    script = f'{post} && {post} && [ "$RAFTBOARD_ATTEMPT" = 2 ]'
    strict.post("claims/parent", 1)
    flags = "--until-empty", "--retry-after=1ms", f"--endpoints={node.grpc[0]}", "-b", options["board"]
    node.run("work", "claims/parent", *flags, "--", "sh", "-c", script)
    assert strict.counts("claims/child/*")["ready"] == 2


def test_two_nodes_of_a_resumed_graph_post_one_item_each(strict):
    def job(lease):
        def first(state):
            return {"key": strict.post_to("claims/child", 1)}

        def second(state):
            key = strict.post_to("claims/child", 1)
            assert lease.attempt > 1
            return {"keys": [state["key"], key]}

        saver = RaftboardSaver(strict)
        graph = StateGraph(dict).add_sequence([first, second]).add_edge(START, "first").compile(checkpointer=saver)
        return saver.run("posts", graph, {})

    strict.post("claims/parent", 1)
    strict.work("claims/parent", job, until_empty=True, retry_after=0)
    assert strict.result("claims/parent")["keys"] == list(strict.keys("claims/child/*"))
