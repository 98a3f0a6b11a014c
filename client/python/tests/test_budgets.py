"""Budgets and fair turns as parts of a queue's rule."""

import pytest

from raftboard import Error


def test_a_spent_budget_stops_the_queue_until_it_is_raised(board, caplog):
    with pytest.raises(Error, match="like usd=50"):
        board.limit_queue("claims/*", budget="50")
    [rule] = board.limit_queue("claims/*", budget={"usd": 0.5, "tokens": "900/m"}, fair=True)
    assert (rule.fair, [budget.text for budget in rule.budgets]) == (True, ["tokens=900/m", "usd=0.5"])
    for key in "claims/a", "claims/b":
        board.post(key, 1)
    with board.claim("claims/a") as lease:
        lease.progress("paid", usd=0.75)
        lease.complete(1)
    with board.claim("claims/b") as lease:
        assert lease.why == "budget"
    [rule] = board.resume_queue("claims/*")
    assert [(b.spent, b.stops, b.unreported) for b in rule.budgets] == [(0, False, 1), (0.75, True, 0)]
    assert "has spent its budget usd=0.5" in caplog.text
    [rule] = board.limit_queue("claims/*", budget="usd=2, tokens=none/m", fair=False)
    assert (rule.fair, rule.holds_back, [budget.spent for budget in rule.budgets]) == (False, "", [0.75])
    assert board.limit_queue("claims/*", budget={"usd": None}) == []
