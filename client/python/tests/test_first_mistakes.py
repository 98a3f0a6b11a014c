"""What a new user's first guess gets: the right result, or a message that names the fix."""

import copy
import re
from concurrent.futures import ThreadPoolExecutor

import pytest

from raftboard import Item, _idling, _worker


@pytest.mark.parametrize("is_strict", [True, False])
def test_a_strict_worker_says_once_whose_item_it_waits_for(is_strict, strict, board, bob, caplog, monkeypatch):
    def finish_at_the_third_count(took):
        counts.append(took)
        if len(counts) == 3:
            pool.submit(later.complete)  # This runs on the engine, which a blocking call would stop.
            pool.submit(sooner.complete)
        return 0

    counts = []
    monkeypatch.setattr(_idling, "QUIET_WAIT", 0)
    monkeypatch.setattr(_worker, "count_again_in", finish_at_the_third_count)
    bob.post_all([Item("claims/a", 1), Item("claims/b", 2)])
    with bob.claim("claims/a", ttl=900) as later, bob.claim("claims/b") as sooner, ThreadPoolExecutor(1) as pool:
        (strict if is_strict else board).work("claims/*", str, concurrency=2, until_empty=True)
    told = re.findall(r"waiting for claims/b, which bob holds; .* free in \d{3} s; .*ttl=", caplog.text)
    assert len(told) == len(caplog.messages) == int(is_strict)


def test_mutate_tells_a_function_that_returns_nothing_to_return_the_new_value(strict, board, caplog):
    strict.set("draft", ["a"])
    with pytest.raises(TypeError, match="return the new value"):
        strict.mutate("draft", lambda lines: lines.append("c"))
    assert strict.get("draft").version == 1
    assert strict.mutate("draft", lambda _: []) and not caplog.text
    assert board.mutate("draft", lambda lines: lines.append("c"))
    assert board.get("draft").value is None and "return the new value" in caplog.text


def test_a_prerequisite_says_how_to_read_its_result(strict):
    strict.post_all([Item("claims/a", 1), Item("claims/b", 2, needs=["claims/a"])])
    with strict.claim("claims/a") as lease:
        lease.complete(10)
    with strict.claim("claims/b") as lease:
        (need,) = copy.deepcopy(lease.needs)
    for guess in "result", "value":
        with pytest.raises(AttributeError, match=re.escape("board.get(need.result_ref).value")):
            getattr(need, guess)
    assert strict.get(need.result_ref).value == 10


def test_strict_results_say_which_items_they_leave_out(strict, board, caplog):
    strict.post_all(Item(f"claims/{n}", n) for n in range(4))
    with strict.claim("claims/0") as done, strict.claim("claims/1") as parked:
        done.complete(1)
        parked.fail("no such model", park=True)
    assert list(board.results("claims/*")) == list(strict.results("claims/0"))
    assert len(list(strict.results("claims/*", unfinished=True))) == 4
    assert not caplog.text
    assert next(strict.results("claims/*")).result == 1
    (warning,) = caplog.messages
    assert "(2 ready, 1 parked)" in warning and "unfinished=True" in warning


@pytest.mark.parametrize("pattern", ["claims/deep", "claims/de*"])
def test_a_pattern_that_finds_nothing_names_the_items_below_it(pattern, strict, board, caplog):
    def work_and_read(client):
        caplog.clear()
        client.work(pattern, lambda lease: 1, until_empty=True)
        list(client.results(pattern))
        return caplog.text

    strict.post("claims/deep/a/1", 1)
    assert not work_and_read(board)
    assert work_and_read(strict).count(f"{pattern}/** matches them") == 2
    strict.post("claims/deep", 1)
    assert not work_and_read(strict)
