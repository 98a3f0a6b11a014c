"""What a job tells about its attempt: its log, its progress and its counts. Any thread may write, and none waits."""

import base64
import logging
import math
import re
import sys
import threading
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path
from typing import Protocol

from ._capture import printing_to
from ._causes import describe, is_clean_exit, job_traceback
from ._config import Config, setting
from ._engine import Engine, now
from ._masking import masked, secrets_in_environment, settled
from ._records import Object, given
from ._redraw import Rows

TAIL_BYTES = 32 << 10
MAX_LINE_BYTES = 512  # Of a progress text, and of the reason of a failure.
MAX_COUNT_NAMES = 16
MAX_COUNT = 1e15


@dataclass(frozen=True)
class Report:
    """The news of a journal at one moment."""

    journal: "Journal"
    json: Object
    end: int  # The offset behind its output.
    changes: int


class Sender(Protocol):
    """What a journal needs of its session."""

    config: Config
    engine: Engine
    token: str

    def report_soon(self, journal: "Journal") -> None: ...


class Journal:
    """The board takes output by its offset, so any report may be sent twice."""

    def __init__(self, session: Sender, grant: Object) -> None:
        self._session, self._grant = session, grant
        self.to_stderr = False  # The worker that started this process keeps the log.
        self.keeps_output = False  # This machine has output of the job that could not be stored.
        self.closed_at = math.inf
        self._lock = threading.RLock()  # A signal handler may log.
        self._tail = bytearray()
        self._rows, self._rows_shown, self._rows_due = Rows(), 0, False
        self._unsettled = ""  # It may be the start of a secret.
        self._printed = self._sent = 0
        self._printed_at = 0.0
        self._progress: str | None = None
        self._counts: dict[str, float] = {}
        self._changes = self._changes_sent = 0  # Of all but the output.
        self._last = self._last_sent = False
        self._cause: BaseException | None = None
        self._unkept = ""  # A cause that waits for the board to say whether it keeps output.
        self._carrier: Journal | None = None  # It has the log and the progress of this one's batch.
        self._untold: Sequence[Journal] = ()  # They name this one as their carrier once it has something to show.

    @cached_property
    def logger(self) -> logging.Logger:
        return self._carrier.logger if self._carrier else _JobLogger(self)

    @cached_property
    def _secrets(self) -> set[str]:
        return secrets_in_environment() | {self._session.config.token}

    def _masked(self, text: str) -> bytes:
        return masked(text, (*self._secrets, self._session.token)).encode(errors="replace")

    def line(self, text: str) -> str:
        """Mask before cutting, or the start of a secret would stay."""
        data, rows = self._masked(text.replace("\0", "")), Rows()
        if len(data) > MAX_LINE_BYTES:
            data = (rows.write(data.decode()) + rows.flush()).encode()
        return data[:MAX_LINE_BYTES].decode(errors="ignore")

    def write(self, text: str) -> None:
        if self._carrier:
            self._carrier.write(text)
        elif self.to_stderr:
            sys.stderr.write(self._masked(text).decode())
        elif self._session.config.send_logs:
            with self._lock:
                self._printed_at = now()
                self._add(self._rows.write(text))
                self._changes += bool(self._rows)  # A job that only redraws a bar must not look as if it hung.
                if self._rows and not self._rows_due:
                    # The board cannot take a state of a bar back, so the pause doubles with each KiB of them.
                    self._rows_due, loop, pause = True, self._session.engine.loop, 2 ** min(self._rows_shown >> 10, 20)
                    loop.call_soon_threadsafe(lambda: loop.call_later(pause, self.show_rows))
            self._announce()

    def _add(self, text: str, last: bool = False) -> int:
        if not (text := self._unsettled + text):
            return 0
        end = len(text) if last else settled(text, (*self._secrets, self._session.token))
        data, self._unsettled = self._masked(text[:end]), text[end:]
        self._printed += len(data)
        self._tail += data[-TAIL_BYTES:]
        del self._tail[:-TAIL_BYTES]
        return len(data)

    def show_rows(self, last: bool = False) -> None:
        with self._lock:
            self._rows_due = False
            self._rows_shown += self._add(self._rows.flush(), last)
        self._announce()

    @contextmanager
    def capturing(self, enabled: bool) -> Iterator[None]:
        def write(text: str) -> None:
            if self.closed_at == math.inf:  # A task that the job has started may go on to serve others.
                self.write(text)

        try:
            with printing_to(write if enabled else None):
                yield
        finally:
            if self._rows or self._unsettled:
                self.write("\n")
                self.show_rows(last=True)

    def write_cause(self, cause: BaseException, prefix: str = "") -> None:
        """Log an exception once, however many handlers and items of a batch it passes."""
        if self._carrier:
            self._carrier.write_cause(cause, prefix)
        elif cause is not self._cause and not is_clean_exit(cause):
            self._cause = cause
            self.write(prefix + job_traceback(cause))

    def keep_cause(self, cause: BaseException) -> None:
        """Where there is no log, put a cause in front of the progress, which every board stores."""
        causes = (describe(one) for one in (cause, cause.__cause__) if one is not None)
        text = self.line("; ".join(causes))
        with self._lock:
            self._unkept = text
        if not self._session.config.send_logs:
            self.settle_cause(logs_off=True)
        self._announce()

    def settle_cause(self, *, logs_off: bool) -> None:
        with self._lock:
            cause, self._unkept = self._unkept, ""
            if logs_off and not (self._progress or "").startswith(cause):
                self._progress = self.line(f"{cause}; {self._progress}" if self._progress else cause)
                self._changes += 1

    def progress(self, text: str | None, counts: Mapping[str, float]) -> None:
        for name, value in counts.items():
            if not re.fullmatch(r"[A-Za-z0-9._-]{1,32}", name):
                raise ValueError(f"{name!r} cannot name a count: use 1 to 32 letters, digits, '.', '-' and '_'")
            try:
                in_range = bool(0 <= value <= MAX_COUNT)
            except (TypeError, ValueError, ArithmeticError):  # An array and Decimal's NaN raise the last two.
                raise TypeError(f"the count {name} is {value!r:.40}: give a number, or None to leave it out") from None
            if not in_range:
                raise ValueError(f"the count {name} is {value}: give a number from 0 to {MAX_COUNT:g}")
        if not isinstance(text, str | None):
            raise TypeError("progress takes a text and named counts, as in progress('page 3', pages=3)")
        if self._carrier and text is not None:
            self._carrier.progress(text, {})
            text = None
        with self._lock:
            shown = self._progress if text is None else self.line(text)
            totals = self._counts | {name: float(value) for name, value in counts.items()}
            if len(totals) > MAX_COUNT_NAMES:
                raise ValueError(f"an item has at most {MAX_COUNT_NAMES} counts: use fewer names")
            self._changes += (shown, totals) != (self._progress, self._counts)
            self._progress, self._counts = shown, totals
            self._note_counts({name: totals[name] for name in counts}, stored=False)
        self._announce()

    def _note_counts(self, counts: Mapping[str, float], *, stored: bool) -> None:
        """The `raftboard work` that has started this process delivers the counts that the process leaves unsent."""
        if self.to_stderr and counts and (top := Path(setting(None, "IN")).parent).name.startswith("raftboard-files-"):
            with suppress(OSError), open(top / "counts", "a") as file:  # This process sends them too.
                file.writelines(f"{self._grant['key']} {name} {total} {stored}\n" for name, total in counts.items())

    @property
    def has_unsent_counts(self) -> bool:
        return bool(self._counts) and self.has_changes

    def continue_at(self, offset: int) -> None:
        self._printed = self._sent = offset

    def carry(self, others: Sequence["Journal"]) -> None:
        """Keep the one log of a batch."""
        for other in others:
            other._carrier = self
        self._untold = others
        self._announce()

    def take_over(self, others: Sequence["Journal"]) -> None:
        """Copy the log of the batch, whose carrier is done and may be purged long before the items that failed."""
        if (old := self._carrier) and old._tail:
            with old._lock, self._lock:
                self._tail, self._printed, self._printed_at = old._tail.copy(), old._printed, old._printed_at
                self._carrier, self._progress, self._cause = None, old._progress, old._cause
            self.carry(others)

    def close(self, *, last: bool) -> None:
        self.closed_at, self._last, self._cause = now(), last, None
        self.show_rows(last=True)

    @property
    def _has_text(self) -> bool:
        return bool(self._tail or self._progress)

    def _announce(self) -> None:
        if self._untold and self._has_text:
            untold, self._untold = self._untold, ()
            for other in untold:
                with other._lock:
                    other._changes += 1
                other._announce()
        if self.has_news:
            self._session.report_soon(self)

    @property
    def unsent_bytes(self) -> int:
        return min(self._printed - self._sent, len(self._tail))

    @property
    def has_changes(self) -> bool:
        return self._changes > self._changes_sent or bool(self._unkept)

    @property
    def has_news(self) -> bool:
        return self.has_changes or bool(self.unsent_bytes or (self._tail and self._last and not self._last_sent))

    @property
    def has_last_words(self) -> bool:
        return self.has_news or bool(self._tail and not self._last_sent)

    @property
    def handle(self) -> str:
        return str(self._grant["lease"])

    def report(self, room: int, *, with_data: bool, ending: bool = False) -> Report:
        """Take the oldest output that fits, because the board cannot fill a gap later."""
        with self._lock:
            json = given(progress=self._progress, counts=self._counts or None)
            unsent = self.unsent_bytes if with_data else 0
            offset, data = self._printed - unsent, self._tail[len(self._tail) - unsent :][:room]
            if self.unsent_bytes:
                json["output"] = [{"offset": offset, "data": base64.b64encode(data).decode()}]
            if self.unsent_bytes or self._rows:
                json["quiet_ms"] = math.ceil((now() - self._printed_at) * 1000)
            if self._tail:
                json["last"] = (ending or self._last) and len(data) == unsent
            if self._carrier and self._carrier._has_text:
                json["shares"] = self._carrier.handle
            return Report(self, json, offset + len(data), self._changes)

    def delivered(self, report: Report) -> None:
        with self._lock:
            self._sent, self._changes_sent = max(self._sent, report.end), max(self._changes_sent, report.changes)
            self._last_sent |= report.json.get("last", False)
            self._note_counts(report.json.get("counts", {}), stored=True)


class _JobLogger(logging.Logger):
    """`logging` does not know this logger, since it would keep one for each attempt for ever."""

    def __init__(self, journal: Journal) -> None:
        parent = logging.getLogger("raftboard.job")
        super().__init__(parent.name, parent.level or logging.INFO)
        self.parent = parent
        self.propagate = not journal.to_stderr  # The program's own handler would print each line again.
        self.addHandler(_JournalHandler(journal))

    def handle(self, record: logging.LogRecord) -> None:
        with printing_to(None):  # The program's own handler would print the line into the log once more.
            super().handle(record)

    def isEnabledFor(self, level: int) -> bool:
        """The inherited method has a cache, which `setLevel` clears only for known loggers."""
        return not self.disabled and level > self.manager.disable and level >= self.getEffectiveLevel()


class _JournalHandler(logging.Handler):
    def __init__(self, journal: Journal) -> None:
        super().__init__()
        self._journal = journal

    def emit(self, record: logging.LogRecord) -> None:
        try:
            level = "" if record.levelno == logging.INFO else f"{record.levelname}: "
            self._journal.write(f"{level}{self.format(record)}\n")
        except Exception:
            self.handleError(record)
