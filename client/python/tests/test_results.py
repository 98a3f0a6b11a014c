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
    assert [item.result for item in board.results("claims/*", partial=True)] == [-10, -2]
    assert [item.result for item in board.results("claims/*", order="posted", partial=True)] == [-2, -10]
    items = list(board.results("claims/*", order="posted", unfinished=True))
    assert [item.input for item in items] == list(range(1100))
    assert [item.status for item in items[:3]] == ["ready", "parked", "done"]
    assert "no such model" in items[1].reason
    with pytest.raises(ValueError, match="order"):
        next(board.results("claims/*", order="time"))


def test_results_raise_instead_of_leaving_out_an_item(board):
    board.post_all(Item(f"claims/{n:04}", n) for n in range(1001))
    with pytest.raises(raftboard.Error, match=r"wrong_state: .*1001 ready.*partial=True"):
        next(board.results("claims/*"))
    board.work("claims/*", lambda lease: 1, until_empty=True, concurrency=32)
    rows = board.results("claims/*")
    next(rows)
    board.retry("claims/1000", status="done")  # It is on the second page.
    with pytest.raises(raftboard.Error, match="1 ready"):
        list(rows)
    board.cancel("claims/1000")
    with pytest.raises(raftboard.Error, match="1 cancelled"):
        next(board.results("claims/*", wait=60))
    assert len(list(board.results("claims/*", wait=60, partial=True))) == 1000
    with pytest.raises(ValueError, match="only one"):
        next(board.results("claims/*", partial=True, unfinished=True))


def test_who_raises_instead_of_leaving_out_an_agent(binary, tmp_path, monkeypatch):
    with Cluster(binary, tmp_path, size=1) as node:
        for name in "ann", "bob":
            board = raftboard.connect(node.urls, token=node.token(name), cacert=node.cacert, timeout=60)
            board.request("POST", "loops", {})
        assert len(board.who()) == 2
        monkeypatch.setattr("raftboard._inbox.MAX_AGENTS", 1)
        with pytest.raises(raftboard.Error, match="only 1 of its 2"):
            board.who()
        assert len(board.who(limit=1)) == 1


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
