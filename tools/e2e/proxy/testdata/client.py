"""Waits for an item through nginx. With `cut`, the item comes only after nginx has given up on the wait."""

import re
import sys
import threading
import time
from pathlib import Path

import raftboard

log, name, *cut = sys.argv[1:]
key = f"claims/python-{name}"
board = raftboard.connect()


def post() -> None:
    while cut and not re.search("timed out.*/claims ", Path(log).read_text()):
        time.sleep(0.05)
    board.post(key, 1)


threading.Thread(target=post, daemon=True).start()
with board.claim(next=f"{key}*", wait=50) as lease:
    assert lease.attempt == 1, lease
    assert lease.complete("done")
