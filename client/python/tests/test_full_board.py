"""An error about a full board names commands, and those commands work."""

import re
import shlex

import pytest
from cluster import Cluster

import raftboard


def run_commands(node, error):
    """Run each command that the hint names, and return their first words."""
    assert not re.search("GET|POST|PUT", str(error))
    commands = [shlex.split(line.replace("SIZE", "64MiB")) for line in re.findall("`raftboard (.*?)`", error.hint)]
    for command in commands:
        node.command(*command)
    return [command[0] for command in commands]


def test_a_board_at_its_own_limit(node, configure, board):
    configure("max_board_bytes=1024")
    with pytest.raises(raftboard.Error, match="limit_board_bytes") as refused:
        board.post("claims/a", "x" * 5000)
    assert run_commands(node, refused.value) == ["stats", "board"]
    board.post("claims/a", "x" * 5000)


def test_a_result_in_a_batch(node, board, configure):
    board.post("claims/a", 1)
    configure("max_board_bytes=1024")
    with pytest.raises(raftboard.Error, match="limit_board_bytes") as refused:
        board.work_batch("claims/*", lambda _: ["x" * 5000], size=2, until_empty=True)
    assert run_commands(node, refused.value) == ["stats", "board"]


def test_a_board_without_room_for_files(node, board, configure, tmp_path):
    configure("max_board_attachment_bytes=1024")
    for name in "ab":
        (tmp_path / name).write_text(name * 1000)
    board.post("claims/b", 1, attach=[tmp_path / "b"])
    with pytest.raises(raftboard.Error, match="limit_attachments") as refused:
        board.post("claims/a", 1, attach=[tmp_path / "a"])
    assert run_commands(node, refused.value) == ["purge", "board"]
    board.post("claims/a", 1, attach=[tmp_path / "a"])


def test_a_cluster_that_another_board_has_filled(binary, tmp_path):
    with Cluster(binary, tmp_path, size=1, secure=False) as node, node.operator(board="busy") as busy:
        node.command("board", "create", "busy")
        node.command("board", "create", "idle")
        busy.post_all(raftboard.Item(f"claims/{n}", "x" * 900) for n in range(1000))
        node.command("node", "settings", "memory_budget=1MiB")
        with node.operator(board="idle") as idle:
            with pytest.raises(raftboard.Error, match="stats --room -b busy") as refused:
                idle.post("claims/a", 1)
            assert run_commands(node, refused.value) == ["status", "stats", "node"]
            idle.post("claims/a", 1)
