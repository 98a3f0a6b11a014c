"""Copies what a job prints into that job's log, even while other jobs print to the same stdout and stderr."""

import sys
import threading
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Any, TextIO

_log_of_prints: ContextVar[Callable[[str], None] | None] = ContextVar("raftboard_capture", default=None)
_installing = threading.Lock()


class _Tee:
    """Wraps stdout or stderr. It stays in place after the job, because handlers and progress bars may hold on to it."""

    def __init__(self, stream: TextIO) -> None:
        self._stream = stream

    def __getattr__(self, name: str) -> Any:
        return getattr(self._stream, name)

    def write(self, text: str) -> int:
        with printing_to(None):  # The stream may lead to an earlier _Tee, which must not log it again.
            written = self._stream.write(text)
        if log := _log_of_prints.get():
            log(text)
        return written

    def writelines(self, lines: Iterable[str]) -> None:
        self.write("".join(lines))


@contextmanager
def printing_to(log: Callable[[str], None] | None) -> Iterator[None]:
    for name in ("stdout", "stderr") if log else ():
        with _installing:
            if not isinstance(stream := getattr(sys, name), _Tee | None):
                setattr(sys, name, _Tee(stream))
    token = _log_of_prints.set(log)
    try:
        yield
    finally:
        _log_of_prints.reset(token)
