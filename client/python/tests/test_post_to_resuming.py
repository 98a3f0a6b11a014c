"""Commands and graphs that post, fail and run again. They are slow to start."""

import sys

import pytest


def test_the_processes_of_a_command_post_once_each(board, node, options, python_environment, monkeypatch):
    monkeypatch.setenv("PYTHONPATH", python_environment["PYTHONPATH"])
    script = """
import os, subprocess, sys
for _ in range(2):
    subprocess.check_call([sys.executable, "-c", "import raftboard; raftboard.connect().post_to('claims/child', 1)"])
sys.exit(os.environ["RAFTBOARD_ATTEMPT"] != "2")
"""
    board.post("claims/parent", 1)
    flags = "--until-empty", "--retry-after=1ms", f"--endpoints={node.grpc[0]}", "-b", options["board"]
    node.run("work", "claims/parent", *flags, "--", sys.executable, "-c", script)
    assert board.counts("claims/child/*")["ready"] == 2


def test_two_nodes_of_a_resumed_graph_post_one_item_each(board):
    pytest.importorskip("langgraph")
    from langgraph.graph import START, StateGraph

    from raftboard.langgraph import RaftboardSaver

    def job(lease):
        def first(state):
            return {"key": lease.board.post_to("claims/child", 1)}

        def second(state):
            key = lease.board.post_to("claims/child", 1)
            assert lease.attempt > 1
            return {"keys": [state["key"], key]}

        saver = RaftboardSaver(board)
        graph = StateGraph(dict).add_sequence([first, second]).add_edge(START, "first").compile(checkpointer=saver)
        return saver.run("posts", graph, {})

    board.post("claims/parent", 1)
    board.work("claims/parent", job, until_empty=True, retry_after=0)
    assert board.result("claims/parent")["keys"] == list(board.keys("claims/child/*"))
