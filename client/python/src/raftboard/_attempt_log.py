"""Collects what a job tells about its attempt: its log, its progress and its counts.

Any thread may write, and none waits for the network. The session's Reporter sends what is new to the board.
"""

import base64
import logging
import math
import sys
import threading
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from functools import cached_property
from typing import Protocol

from ._capture import printing_to
from ._causes import describe, is_clean_exit, job_traceback
from ._config import Config
from ._counts_file import CountsFile
from ._engine import Engine, now
from ._masking import masked, secrets_in_environment, settled
from ._records import Object, given
from ._redraw import Rows
from ._totals import Totals

TAIL_BYTES = 32 << 10
MAX_LINE_BYTES = 512  # Of a progress text, and of the reason of a failure.


@dataclass(frozen=True)
class Report:
    """What an attempt's log had not sent yet at one moment."""

    attempt_log: "AttemptLog"
    json: Object
    end: int  # The offset in the attempt's output at which this report's part ends.
    changes: int  # The log's count of changes when the report was made.
    totals: Totals


class Sender(Protocol):
    """What an attempt's log needs of its session."""

    config: Config
    engine: Engine
    token: str

    def report_soon(self, attempt_log: "AttemptLog") -> None: ...


class AttemptLog:
    """The log of one attempt. Output is sent with its offset, so the board can take the same report twice."""

    def __init__(self, session: Sender, grant: Object) -> None:
        self._session, self._grant = session, grant
        self.to_stderr = False  # Write to stderr instead, because the worker that started this process keeps the log.
        self.keeps_output = False  # This machine has output of the job that could not be stored.
        self.closed_at = math.inf
        self._lock = threading.RLock()  # A signal handler may log.
        self._tail = bytearray()  # The end of the output. Older bytes are dropped, even if they were never sent.
        self._rows = Rows()  # The rows that a progress bar may still redraw. A timer adds their state to the log.
        self._rows_shown = 0  # How many bytes of the log are such states.
        self._rows_due = False  # Whether that timer runs.
        self._unsettled = ""  # Text that is held back, because it may be the start of a secret.
        self._printed = self._sent = 0  # How many bytes of output were written, and how many of them are sent.
        self._printed_at = 0.0
        self._progress: str | None = None
        self._totals = self._totals_sent = Totals()
        self._count_refused = False
        self._counts_file: CountsFile | None = None
        self._changes = self._changes_sent = 0  # These count the changes to the progress and the counts.
        self._last = self._last_sent = False  # Whether the log is complete, and whether the board knows that.
        self._cause: BaseException | None = None  # The exception that was logged last.
        self._pending_cause = ""  # An exception's text. It goes into the progress if the board keeps no output.
        self._log_owner: AttemptLog | None = None  # In a batch, one item has the log and the progress of all.
        # The other items of the batch. Once this log has content, their reports point to it.
        self._unannounced_sharers: Sequence[AttemptLog] = ()

    @cached_property
    def logger(self) -> logging.Logger:
        return self._log_owner.logger if self._log_owner else _JobLogger(self)

    @cached_property
    def _secrets(self) -> set[str]:
        return secrets_in_environment() | {self._session.config.token}

    def _masked(self, text: str) -> bytes:
        return masked(text, (*self._secrets, self._session.token)).encode(errors="replace")

    def line(self, text: str) -> str:
        """Mask and shorten a text, so that it can serve as a progress text or as the reason of a failure.

        Masking comes first, because the start of a secret that was cut in two would not be recognized.
        """
        data, rows = self._masked(text.replace("\0", "")), Rows()
        if len(data) > MAX_LINE_BYTES:
            data = (rows.write(data.decode()) + rows.flush()).encode()
        return data[:MAX_LINE_BYTES].decode(errors="ignore")

    def write(self, text: str) -> None:
        if self._log_owner:
            self._log_owner.write(text)
        elif self.to_stderr:
            sys.stderr.write(self._masked(text).decode())
        elif self._session.config.send_logs:
            with self._lock:
                self._printed_at = now()
                self._add(self._rows.write(text))
                self._changes += bool(self._rows)  # A job that only redraws a bar must not look as if it hung.
                if self._rows and not self._rows_due:
                    loop = self._session.engine.loop
                    # Each state of a bar stays in the log, so the pause doubles with each KiB of them.
                    pause = 2 ** min(self._rows_shown // 1024, 20)
                    self._rows_due = True
                    loop.call_soon_threadsafe(lambda: loop.call_later(pause, self.show_rows))
            self._announce()

    # Returns the number of bytes added. With `last`, no more text follows, so nothing is held back.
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
        """Add the present state of progress bars and unfinished lines to the log."""
        with self._lock:
            self._rows_due = False
            self._rows_shown += self._add(self._rows.flush(), last)
        self._announce()

    @contextmanager
    def capturing(self, enabled: bool) -> Iterator[None]:
        def write(text: str) -> None:
            # A task that the job has started may outlive the attempt. What it prints then is not this attempt's output.
            if self.closed_at == math.inf:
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
        if self._log_owner:
            self._log_owner.write_cause(cause, prefix)
        elif cause is not self._cause and not is_clean_exit(cause):
            self._cause = cause
            self.write(prefix + job_traceback(cause))

    def remember_cause(self, cause: BaseException) -> None:
        """Remember why the attempt ends. If no log is kept, `settle_cause` puts that in front of the progress text.

        Every board stores the progress, even if it keeps no output.
        """
        causes = (describe(one) for one in (cause, cause.__cause__) if one is not None)
        text = self.line("; ".join(causes))
        with self._lock:
            self._pending_cause = text
        if not self._session.config.send_logs:
            self.settle_cause(logs_off=True)
        self._announce()

    def settle_cause(self, *, logs_off: bool) -> None:
        with self._lock:
            cause, self._pending_cause = self._pending_cause, ""
            if logs_off and not (self._progress or "").startswith(cause):
                self._progress = self.line(f"{cause}; {self._progress}" if self._progress else cause)
                self._changes += 1

    def progress(self, text: str | None, counts: Mapping[str, float]) -> None:
        if self._log_owner and text is not None:
            self._log_owner.progress(text, {})
            text = None
        with self._lock:
            shown = self._progress if text is None else self.line(text)
            totals = self._totals.set_to(counts).checked()
            self._changes += (shown, totals) != (self._progress, self._totals)
            self._progress, self._totals = shown, totals
            if self._counts_file:
                self._counts_file.note(counts, stored=False)
        self._announce()

    def add(self, amounts: Mapping[str, float]) -> None:
        with self._lock:
            totals = self.totals().plus(amounts).checked()
            if self._counts_file:
                self._counts_file.add(amounts)
            self._changes += totals != self._totals
            self._totals = totals
        self._announce()

    @contextmanager
    def noting_refusal(self) -> Iterator[None]:
        """Remember if the `with` block raises because a count is invalid.

        In a batch that applies to all items, because the count may have been the cost of them all.
        """
        try:
            yield
        except (TypeError, ValueError):
            (self._log_owner or self)._count_refused = True
            if self._counts_file:
                self._counts_file.note_refusal()
            raise

    @property
    def has_refused_count(self) -> bool:
        return (self._log_owner or self)._count_refused

    def totals(self) -> Totals:
        with self._lock:
            if self._counts_file and self.shares_additions:
                self._totals = self._totals.with_sums_of(self._counts_file.totals())
            return self._totals

    def unsent_totals(self) -> Totals | None:
        return None if (totals := self.totals()) == self._totals_sent else totals

    def resend_if_newer_than(self, totals: Totals) -> None:
        """Report the totals again if they have changed since `totals`.

        The request that stored a step has carried `totals`, and may have overwritten those of a later report.
        """
        with self._lock:
            self._changes += totals != self._totals
        self._announce()

    def inherit(self) -> None:
        """Share the log and the counts with the `raftboard work` that has started this process."""
        self.to_stderr = True
        self._counts_file = CountsFile.inherited(self._grant)

    @property
    def shares_additions(self) -> bool:
        """Whether additions to the counts go through the file that this process shares with its worker."""
        return bool(self._counts_file and self._counts_file.takes_additions)

    @property
    def has_unsent_counts(self) -> bool:
        return bool(self._totals.values) and self.has_changes

    def continue_at(self, offset: int) -> None:
        self._printed = self._sent = offset

    def share_with(self, others: Sequence["AttemptLog"]) -> None:
        """Make this the one log of a batch, to which the others write."""
        for other in others:
            other._log_owner = self
        self._unannounced_sharers = others
        self._announce()

    def take_over(self, others: Sequence["AttemptLog"]) -> None:
        """Become the owner of the batch's log. The earlier owner is done, and may be purged long before this item."""
        if (old := self._log_owner) and old._tail:
            with old._lock, self._lock:
                self._tail = old._tail.copy()
                self._printed = old._printed
                self._printed_at = old._printed_at
                self._log_owner = None
                self._progress = old._progress
                self._cause = old._cause
                self._count_refused = old._count_refused
            self.share_with(others)

    def close(self, *, last: bool) -> None:
        self.closed_at = now()
        self._last = last
        self._cause = None
        self.show_rows(last=True)

    @property
    def _has_content(self) -> bool:
        """Counts are content too. Once a batch's log has reported any, a budget charges no estimate for its items."""
        return bool(self._tail or self._progress or self._totals.values)

    def _announce(self) -> None:
        """Ask the session to send what is new."""
        if self._unannounced_sharers and self._has_content:
            untold, self._unannounced_sharers = self._unannounced_sharers, ()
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
        return self._changes > self._changes_sent or bool(self._pending_cause)

    @property
    def has_news(self) -> bool:
        owes_end_of_log = bool(self._tail) and self._last and not self._last_sent
        return self.has_changes or bool(self.unsent_bytes) or owes_end_of_log

    @property
    def has_last_report(self) -> bool:
        """Whether the request that ends the lease needs a report, if only to say that the output is complete."""
        return self.has_news or bool(self._tail and not self._last_sent)

    @property
    def handle(self) -> str:
        return str(self._grant["lease"])

    def report(self, room: int, *, with_data: bool, ending: bool = False) -> Report:
        """Make a report of the unsent output that fits into `room`.

        The oldest output goes first, since the board cannot fill a gap later. Without `with_data`, the report only
        says how much was printed. `ending` says that the report goes with the request that ends the lease.
        """
        with self._lock:
            totals = self.totals()
            json = given(progress=self._progress) | totals.json()
            unsent = self.unsent_bytes if with_data else 0
            offset = self._printed - unsent
            data = self._tail[len(self._tail) - unsent :][:room]
            if self.unsent_bytes:
                json["output"] = [{"offset": offset, "data": base64.b64encode(data).decode()}]
            if self.unsent_bytes or self._rows:
                json["quiet_ms"] = math.ceil((now() - self._printed_at) * 1000)
            if self._tail:
                json["last"] = (ending or self._last) and len(data) == unsent
            if self._log_owner and self._log_owner._has_content:
                json["shares"] = self._log_owner.handle
            return Report(self, json, offset + len(data), self._changes, totals)

    def delivered(self, report: Report) -> None:
        with self._lock:
            self._sent = max(self._sent, report.end)
            self._changes_sent = max(self._changes_sent, report.changes)
            self._last_sent |= report.json.get("last", False)
            self._totals_sent = sent = report.totals
            if self._counts_file:
                counts = {name: total for name, total in sent.values.items() if name not in sent.rising}
                self._counts_file.note(counts, stored=True)


class _JobLogger(logging.Logger):
    """The logger of one attempt. It is not registered with `logging`, which would keep each such logger for ever."""

    def __init__(self, attempt_log: AttemptLog) -> None:
        parent = logging.getLogger("raftboard.job")
        super().__init__(parent.name, parent.level or logging.INFO)
        self.parent = parent
        self.propagate = not attempt_log.to_stderr  # The program's own handler would print each line again.
        self.addHandler(_AttemptLogHandler(attempt_log))

    def handle(self, record: logging.LogRecord) -> None:
        with printing_to(None):  # The program's own handler would print the line into the log once more.
            super().handle(record)

    def isEnabledFor(self, level: int) -> bool:
        """Avoid the cache of the inherited method, which `setLevel` clears only for registered loggers."""
        return not self.disabled and level > self.manager.disable and level >= self.getEffectiveLevel()


class _AttemptLogHandler(logging.Handler):
    def __init__(self, attempt_log: AttemptLog) -> None:
        super().__init__()
        self._attempt_log = attempt_log

    def emit(self, record: logging.LogRecord) -> None:
        try:
            level = "" if record.levelno == logging.INFO else f"{record.levelname}: "
            self._attempt_log.write(f"{level}{self.format(record)}\n")
        except Exception:
            self.handleError(record)
