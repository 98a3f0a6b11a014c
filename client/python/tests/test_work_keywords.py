"""The keyword arguments of `work` and `work_batch`."""

import inspect
import math
import typing

import pytest

import raftboard


@pytest.mark.parametrize("board_type", [raftboard.Board, raftboard.AsyncBoard])
@pytest.mark.parametrize("name", ["work", "work_batch"])
def test_each_overload_has_the_keywords_of_its_method(board_type, name):
    method = inspect.unwrap(getattr(board_type, name))
    taken = {each.name: each.annotation for each in inspect.signature(method).parameters.values()}
    overloads = typing.get_overloads(method)
    assert len(overloads) == 2
    for overload in overloads:
        spelled = dict(inspect.signature(overload).parameters)
        (keywords,) = typing.get_args(spelled.pop("options").annotation)
        assert keywords.__annotations__ == {keyword: taken[keyword] for keyword in taken.keys() - spelled.keys()}
        assert spelled.keys() <= taken.keys()


def test_an_infinite_time_limit_is_none_and_other_infinite_times_are_refused(board):
    for key in "abc":
        board.post(f"claims/{key}", 1)
    with board.claim("claims/a", time_limit=math.inf) as lease:
        assert "time_limit_in_ms" not in lease.json
        lease.complete()
    assert board.work("claims/b", lambda lease: 1, time_limit=math.inf, until_empty=True).done == 1
    assert board.work_batch("claims/c", lambda leases: [1], size=2, time_limit=math.inf, until_empty=True).done == 1
    with pytest.raises(ValueError, match="finite number of seconds"):
        board.post("claims/d", 1, delay=math.inf)
