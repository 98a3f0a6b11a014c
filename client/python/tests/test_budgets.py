"""Budgets and fair turns as parts of a queue's rule."""

import pytest
from refusals import not_granted

from raftboard import Error, Item, Stuck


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
    assert not_granted(board.claim("claims/b")).json["field"] == "budget"
    [rule] = board.resume_queue("claims/*")
    assert [(b.spent, b.stops, b.unreported) for b in rule.budgets] == [(0, False, 1), (0.75, True, 0)]
    assert "has spent its budget usd=0.5" in caplog.text
    [rule] = board.limit_queue("claims/*", budget="usd=2, tokens=none/m", fair=False)
    assert (rule.fair, rule.holds_back, [budget.spent for budget in rule.budgets]) == (False, "", [0.75])
    assert board.limit_queue("claims/*", budget={"usd": None}) == []


def test_an_estimate_is_reserved_for_a_running_job(board):
    [rule] = board.limit_queue("claims/*", budget="usd=2", per_job={"usd": 1.5})
    assert rule.budgets[0].per_job == 1.5
    for wrong in "1", "usd=-1", {"usd": "much"}, 1:
        with pytest.raises((Error, TypeError), match="usd=1"):
            board.limit_queue("claims/*", per_job=wrong)
    board.post("claims/a", 1)
    with board.claim("claims/a"):
        assert board.rules()[0].budgets[0].reserved == 1.5
    assert board.limit_queue("claims/*", per_job="usd=none")[0].budgets[0].per_job == 0


@pytest.mark.parametrize(("cost", "spent", "estimated"), [(None, 3, 3), (0.5, 0.5, 0)])
def test_a_batch_at_its_time_limit_is_charged_the_estimate_unless_it_has_reported(board, cost, spent, estimated):
    def job(leases):
        leases[0].add(usd=cost)
        leases[0].wait_lost(60)

    board.limit_queue("claims/*", budget="usd=50", per_job="usd=1")
    board.post_all(Item(f"claims/{n}", n) for n in range(3))
    with pytest.raises(Stuck):
        board.work_batch("claims/*", job, size=3, time_limit=0.5, max_attempts=1, until_empty=True)
    [budget] = board.rules()[0].budgets
    assert (budget.spent, budget.estimated) == (spent, estimated)
