import io
import logging

import pytest

import raftboard
from raftboard import _worker_log
from raftboard._engine import log


class Terminal(io.StringIO):
    def isatty(self):
        return True


@pytest.mark.parametrize("has_file", [False, True])
def test_only_a_terminal_gets_one_traceback_and_a_count(has_file, board, monkeypatch):
    def job(lease):
        raise RuntimeError(f"no model for {lease.key}" if lease.input < 20 else "another reason")

    streams = [Terminal(), io.StringIO()] if has_file else [Terminal()]
    monkeypatch.setattr(log, "handlers", [logging.StreamHandler(stream) for stream in streams])
    monkeypatch.setattr(log, "propagate", False)
    monkeypatch.setattr(_worker_log, "COUNT_EVERY", 3600)
    board.post_all(raftboard.Item(f"claims/{n:02}", n) for n in range(21))
    with pytest.raises(raftboard.Stuck):
        board.work("claims/*", job, until_empty=True, max_attempts=1)
    text = streams[-1].getvalue()
    assert text.count("Traceback") == (21 if has_file else 1)
    assert ("19 more failures with RuntimeError: no model for KEY" in text) != has_file
    assert "another reason" in text
    assert "Traceback" in board.logs("claims/07").text
