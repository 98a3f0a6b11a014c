"""Budgets and fair turns as parts of a queue's rule."""

from concurrent.futures import ThreadPoolExecutor

import pytest
from cluster import Cluster
from refusals import not_granted

from raftboard import Error, Item, Stuck, connect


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
    with pytest.raises(Error, match="after you read it"):
        board.limit_queue("claims/*", reset="usd", if_version=0)
    assert board.limit_queue("claims/*", reset="usd", if_version=rule.version)[0].budgets[0].spent == 0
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


@pytest.mark.parametrize(("cost", "spent", "estimated"), [(None, 3, 3), (0.5, 3, 2.5), (4, 4, 0)])
def test_a_batch_at_its_time_limit_is_charged_at_least_the_estimate(board, cost, spent, estimated):
    def job(leases):
        leases[0].add(usd=cost)
        leases[0].wait_lost(60)

    board.limit_queue("claims/*", budget="usd=50", per_job="usd=1")
    board.post_all(Item(f"claims/{n}", n) for n in range(3))
    with pytest.raises(Stuck):
        board.work_batch("claims/*", job, size=3, time_limit=0.5, max_attempts=1, until_empty=True)
    [budget] = board.rules()[0].budgets
    assert (budget.spent, budget.estimated) == (spent, estimated)


def test_a_budgeted_total_inside_a_step_is_charged_and_fails_its_call(board):
    def pay(lease):
        lease.progress(pages=1)
        with pytest.raises(ValueError, match=r"1 was added to it instead: write lease.add\(usd="):
            lease.progress(usd=1)

    board.limit_queue("claims/*", budget="USD=50")  # in any letter case
    board.post("claims/a", 1)
    board.work("claims/*", lambda lease: [lease.step(name, pay, lease) for name in "abc"], until_empty=True)
    assert board.rules()[0].budgets[0].spent == 3


def test_budgeted_totals_inside_a_step_add_up_during_an_outage(board, relay, caplog):
    def pay(lease):
        lease.progress(usd=1)
        with pytest.raises(ValueError, match="usd has a budget"):
            lease.progress(usd=1)

    board.limit_queue("claims/*", budget="usd=50")
    board.post("claims/a", 1)
    relay.on_answer = lambda request: b"/queues?" not in request or "waits for the board" in caplog.text
    with relay.board.claim("claims/a") as lease:
        lease.step("pay", pay, lease)
        lease.complete(1)
    assert board.rules()[0].budgets[0].spent == 2


def test_a_limited_token_notices_a_budget_that_it_shares(binary, tmp_path):
    with Cluster(binary, tmp_path, size=1) as node:
        node.command("queue", "limit", "claims/**", "--budget", "usd=50")
        with connect(node.urls, token=node.token("red", "--keys=claims/red/**"), cacert=node.cacert) as board:
            board.post("claims/red/a", 1)
            with board.claim("claims/red/a") as lease, pytest.raises(ValueError, match="usd has a budget"):
                lease.step("pay", lambda: lease.progress(usd=1))


def test_a_budgeted_total_in_the_pool_of_a_step_parks_the_item_after_one_payment(board):
    def pay(lease):
        with ThreadPoolExecutor() as pool:
            return pool.submit(lease.progress, usd=1).result()

    board.limit_queue("claims/*", budget="usd=50")
    board.post("claims/a", 1)
    with pytest.raises(Stuck):
        board.work("claims/*", lambda lease: lease.step("pay", pay, lease), until_empty=True, retry_after=0)
    assert board.rules()[0].budgets[0].spent == 1


@pytest.mark.parametrize("awaited", ["one", "many"])
def test_a_job_that_waits_for_another_under_its_budget_lets_it_start(board, awaited):
    def job(lease):
        if lease.input == "leaf":
            return 1
        board.post("claims/sub/leaf", "leaf")
        if awaited == "one":
            return board.result("claims/sub/leaf", timeout=30)
        return sum(item.result for item in board.results("claims/sub/*", wait=30))

    board.limit_queue("claims/**", budget="usd=50")
    board.post("claims/root", "root")
    board.work("claims/**", job, concurrency=2, max_attempts=1, until_empty=True)
    assert board.result("claims/root") == 1
