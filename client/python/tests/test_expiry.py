"""Namespaces whose records expire by age."""

import pytest

import raftboard


def test_add_namespace_sets_and_changes_the_age_of_its_records(board):
    def keep_ms():
        namespaces = board.request("GET", "schema")["namespaces"]
        return next(space.get("keep_ms") for space in namespaces if space["pattern"] == "notes/**")

    board.add_namespace("notes/**", "append", keep=3600)
    board.add_namespace("notes/**", "append")
    assert keep_ms() == 3_600_000
    with pytest.raises(raftboard.Error, match="from 1s"):
        board.add_namespace("notes/**", "append", keep=-1)
    board.add_namespace("notes/**", "append", keep=0)
    assert keep_ms() is None
