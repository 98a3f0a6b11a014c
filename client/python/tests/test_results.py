import pytest
from cluster import Cluster

import raftboard
from raftboard import Item


def test_results_come_in_the_order_of_posting_and_with_the_unfinished_items(board):
    board.post_all(Item(f"claims/{n}", n) for n in range(1100))
    for n in 10, 2:
        with board.claim(f"claims/{n}") as lease:
            lease.complete(-n)
    with board.claim("claims/1") as lease:
        lease.fail("no such model", park=True)
    assert [item.result for item in board.results("claims/*")] == [-10, -2]
    assert [item.result for item in board.results("claims/*", order="posted")] == [-2, -10]
    items = list(board.results("claims/*", order="posted", unfinished=True))
    assert [item.input for item in items] == list(range(1100))
    assert [item.status for item in items[:3]] == ["ready", "parked", "done"]
    assert "no such model" in items[1].reason
    with pytest.raises(ValueError, match="order"):
        next(board.results("claims/*", order="time"))


def test_results_say_how_many_items_were_removed(board, caplog):
    board.post_all(Item(f"claims/{n}", n) for n in range(5))
    board.work("claims/*", lambda lease: 1, until_empty=True, max_attempts=1)
    assert len(list(board.results("claims/*"))) == 5
    assert not board.removed("claims/*") and not caplog.text
    board.request("POST", "purge", {"pattern": "claims/*"})
    assert list(board.results("claims/*")) == []
    assert "has removed: 5" in caplog.text
    assert (board.removed("claims/*").at_least, board.removed("claims/*").at_most) == (5, 5)


def test_a_result_outside_the_scope_of_a_token_is_withheld(binary, tmp_path):
    with Cluster(binary, tmp_path, size=1) as node:
        worker, reader = (
            raftboard.connect(node.urls, token=token, cacert=node.cacert, timeout=60)
            for token in (node.token("w"), node.token("r", "--keys=claims/*"))
        )
        for key, results_key in ("claims/a", "results/w/a"), ("claims/b", None):
            worker.post(key, 1)
            with worker.claim(key) as lease:
                lease.complete(2, results_key=results_key)
        assert [(item.result, item.result_withheld) for item in reader.results("claims/*")] == [
            (None, True),
            (2, False),
        ]
