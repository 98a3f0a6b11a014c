"""Limits and budgets for each group of a queue."""

import pytest
from refusals import not_granted

from raftboard import Error, Item, Rate

PATTERN = "claims/*/**"


def test_each_group_has_a_budget_of_its_own(board):
    [rule] = board.limit_queue(PATTERN, each=True, running=2, rate="60/m", budget="usd=1/30d", per_job="usd=1")
    assert (rule.max_running, rule.each.max_running, rule.each.rate) == (None, 2, Rate(60, 60))
    assert [budget.text for budget in rule.each.budgets] == ["usd=1/30d"]
    rule, big = board.limit_queue(PATTERN, each=True, group="big", budget="usd=5/30d")
    assert (rule.each.overrides, big.group, big.each_of, big.own) == (1, "big", PATTERN, ("budget usd/30d",))
    for name in "acme", "big":
        board.post(f"claims/{name}/1", 1)
        board.post(f"claims/{name}/2", 2)
        with board.claim(f"claims/{name}/1") as lease:
            lease.progress("paid", usd=1)
            lease.complete(1)
    assert not_granted(board.claim("claims/acme/2")).json["field"] == "budget"
    groups = [board.group(PATTERN, name) for name in ("acme", "big", "unseen")]
    assert [(g.has_budget, g.budgets[0].left) for g in groups] == [(False, 0), (True, 4), (True, 1)]
    board.limit_queue(PATTERN, each=True, group="big", inherit=True)
    assert [g.group for g in board.groups(PATTERN, spent=True)] == ["acme", "big"]


def test_the_groups_come_in_pages(board):
    board.limit_queue(PATTERN, each=True, running=1)
    names = [f"c{1000 + i}" for i in range(150)]
    board.post_all(Item(f"claims/{name}/1", 1) for name in names)
    assert [(g.group, g.counts["ready"]) for g in board.groups(PATTERN)] == [(name, 1) for name in names]


def test_mistakes_name_their_fix(board):
    with pytest.raises(Error, match="whole segment"):
        board.limit_queue("claims/**", each=True, running=1)
    with pytest.raises(Error, match="name is empty"):
        board.limit_queue(PATTERN, each=True, group="", running=1)
    with pytest.raises(Error, match="no limits for each group"):
        board.group(PATTERN, "acme")
    with pytest.raises(ValueError, match="name of a group"):
        board.group(PATTERN, "")
