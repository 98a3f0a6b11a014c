"""What post_all checks before it posts, and what it does on a full board."""

import re
from concurrent.futures import ThreadPoolExecutor

import pytest
from cluster import Cluster

import raftboard
from raftboard import Item, Posted


def rows(count, start=0):
    return [Item(f"claims/{n}", "x" * 1000) for n in range(start, start + count)]


def test_a_list_that_cannot_fit_posts_nothing_and_its_hint_helps(board, configure):
    configure("max_board_bytes=1048576")
    with pytest.raises(raftboard.Error, match=r"nothing was posted.*max_board_bytes=SIZE") as refused:
        board.post_all(rows(1000))
    assert refused.value.code == "limit_board_bytes"
    assert list(board.keys()) == []
    configure(f"max_board_bytes={refused.value.json['got']}")
    assert board.post_all(rows(1000)) == Posted(1000)


def test_items_that_exist_need_no_room(board, configure, caplog):
    configure("max_board_bytes=1048576")
    assert board.post_all(rows(500)) == Posted(500)
    assert board.post_all(rows(510)) == Posted(10, 500)
    assert not caplog.text
    with pytest.raises(raftboard.Error, match="nothing was posted"):
        board.post_all(rows(400, start=510))
    assert board.post_all(rows(730)) == Posted(220, 510)
    assert "results may not fit" in caplog.text


@pytest.mark.parametrize(
    ("last", "code"),
    [
        (Item("typo/a", 1), "undeclared_namespace"),
        (Item("facts/a", 1), "wrong_mode"),
        (Item("claims/z", "x" * 2047), "too_large"),
    ],
)
def test_a_bad_last_item_posts_nothing(board, configure, last, code):
    configure("max_value_bytes=2048")
    with pytest.raises(raftboard.Error, match=f"^{code}: .*{last.key}"):
        board.post_all([*rows(300), last])
    assert list(board.keys()) == []
    assert board.post_all([*rows(300), Item("claims/z", "x" * 2046)]) == Posted(301)


def test_with_wait_a_list_is_posted_as_room_appears(board, bob, configure):
    configure("max_board_bytes=1048576", "keep_done=1")
    items, finished = [Item(f"claims/{n}", "x" * 50_000) for n in range(40)], set()
    with pytest.raises(raftboard.Error, match=r"has taken \d+ of the 40 items"):
        board.post_all(items, wait=0.01)
    with ThreadPoolExecutor() as pool:
        posting = pool.submit(board.post_all, items, wait=120)
        for _ in items:
            with bob.claim(next="claims/*", wait=120) as lease:
                finished.add(lease.complete().key)
    assert posting.result().posted + posting.result().existing == 40
    assert finished == {item.key for item in items}


def test_a_token_for_some_keys_can_post_a_long_list(binary, tmp_path):
    with Cluster(binary, tmp_path, size=1) as node:
        node.command("board", "create", "small")
        node.command("board", "settings", "-b", "small", "max_board_bytes=1048576")
        token = node.token("poster", "--keys=claims/*")
        with raftboard.connect(node.urls, board="small", token=token, cacert=node.cacert, timeout=60) as board:
            with pytest.raises(raftboard.Error, match="nothing was posted"):
                board.post_all(rows(1000))
            assert board.post_all(rows(700)) == Posted(700)


def test_items_are_posted_under_a_lease_only_while_it_is_held(board):
    with board.claim("claims/parent") as lease:
        assert board.post("claims/child", 1, priority=0, lease=lease.handle)
        assert board.post_all(rows(300), lease=lease.handle) == Posted(300)
    with pytest.raises(raftboard.LeaseLost):
        board.post("claims/late", 1, lease=lease.handle)
    with pytest.raises(raftboard.LeaseLost):
        board.post_all([Item("claims/late", 1)], lease=lease.handle)
    assert board.get("claims/late") is None


def test_a_key_that_is_held_by_name_is_refused_and_posted_by_the_next_run(board):
    with board.claim("claims/280"), pytest.raises(raftboard.Error, match="claims/280"):
        board.post_all(rows(300))
    assert board.post_all(rows(300)) == Posted(44, 256)


def test_a_list_beyond_the_memory_budget_posts_nothing(binary, tmp_path):
    with Cluster(binary, tmp_path, size=1) as node:
        node.command("board", "create", "jobs")
        node.command("node", "settings", "memory_budget=2MiB")
        token = node.token("poster", "--keys=claims/*")
        with raftboard.connect(node.urls, board="jobs", token=token, cacert=node.cacert, timeout=60) as board:
            with pytest.raises(raftboard.Error, match=r"memory budget.*nothing was posted.*node settings"):
                board.post_all(Item(f"claims/{n}", "x" * 1000) for n in range(1000))
            assert list(board.keys("claims/*")) == []


def test_a_list_of_large_values_is_measured_against_both_budgets(binary, tmp_path):
    def jobs(count):
        return [Item(f"claims/{n}", "x" * 8190) for n in range(count)]

    with Cluster(binary, tmp_path, size=1, secure=False) as node, node.operator() as board:
        node.command("board", "create", "busy")
        node.command("post", "-b", "busy", "claims/a", "1")
        node.command("node", "settings", "memory_budget=1MiB", "disk_budget=2MiB")
        if "disk_room" not in board.request("GET", "/v1/boards/busy"):
            pytest.skip("the test directory is in memory, so the node has no disk budget")
        with pytest.raises(raftboard.Error, match=r"disk budget.*nothing was posted.*largest board, busy"):
            board.post_all(jobs(300))
        node.command("node", "settings", "disk_budget=8MiB")
        with pytest.raises(raftboard.Error, match=r"memory budget.*nothing was posted"):
            board.post_all(jobs(350))
        assert board.post_all(jobs(310)) == Posted(310, 0)


def test_rows_that_an_earlier_run_posted_need_no_room_after_a_purge(board, configure):
    configure("max_board_bytes=1048576")
    items = [Item(f"claims/{n}", "x" * 50_000) for n in range(30)]
    with pytest.raises(raftboard.Error, match=r"has taken \d+ of the 30 items"):
        board.post_all(items, wait=0.01)
    sent = board.counts("claims/*")["ready"]
    configure("max_board_bytes=2097152")
    assert board.work("claims/*", lambda lease: 1, until_empty=True, max_attempts=1).done == sent
    board.request("POST", "purge", {"pattern": "claims/*"})
    configure("max_board_bytes=1048576")
    assert board.post_all(items) == Posted(30 - sent, sent)


def test_work_and_results_warn_of_nested_items_that_their_pattern_leaves_out(board, caplog):
    board.post("claims/gsm8k/test/0", 1)
    warning = r"claims/\*'? is one level and leaves out .*nested item.*; '?claims/\*\*'? matches them too"
    assert board.work("claims/*", lambda lease: 1, until_empty=True, concurrency=2).done == 0
    assert list(board.results("claims/*")) == []
    assert len(re.findall(warning, caplog.text)) == 2
    assert board.work("claims/**", lambda lease: 1, until_empty=True).done == 1
    assert len(list(board.results("claims/**"))) == 1
    assert len(re.findall(warning, caplog.text)) == 2


def test_a_new_board_takes_nested_keys_and_large_values(board):
    large = "x" * ((512 << 10) - 2)
    assert board.post_all(Item(f"claims/gsm8k/test/{n}", large) for n in range(3)) == Posted(3)
    assert board.work("claims/**", lambda lease: lease.input, until_empty=True, max_attempts=1).done == 3
    assert [item.result == large for item in board.results("claims/**")] == [True] * 3


def unavailable(proposed, message):
    body = b'{"code":"unavailable","proposed":"%s","message":"%s"}' % (proposed, message)
    return b"HTTP/1.1 503 X\r\nContent-Type: application/problem+json\r\nContent-Length: %d\r\n\r\n" % len(body) + body


def test_a_list_that_stops_after_its_first_batch_has_an_unknown_outcome(relay):
    relay.own_answers_for = b'"claims/256"'
    relay.own_answers = [b"HTTP/1.1 404 X\r\nContent-Length: 0\r\n\r\n"]
    with pytest.raises(raftboard.UnknownOutcome, match="256 of the 257"):
        relay.board.post_all(raftboard.Item(f"claims/{n}", n) for n in range(257))


def test_a_later_try_does_not_deny_one_that_may_have_committed(relay, connect):
    relay.own_answers = [unavailable(b"unknown", b"was proposed")] + [unavailable(b"no", b"never proposed")] * 100
    with pytest.raises(raftboard.UnknownOutcome, match=r"outcome is unknown.*was proposed"):
        connect(url=relay.url, timeout=1).post("claims/a", 1)
