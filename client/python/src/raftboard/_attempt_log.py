"""Collects what a job tells about its attempt, and sends it to the board: its log, its progress and its counts.

Any thread may write, and none waits for the network. The session's Reporter sends what is new. Secrets are kept out of
all text that a worker sends to the board.
"""

import asyncio
import base64
import json
import logging
import math
import os
import re
import sys
import threading
from collections.abc import Awaitable, Callable, Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from functools import cached_property, lru_cache
from itertools import islice
from typing import Any, Protocol, TextIO
from urllib.parse import unquote

from ._causes import describe, is_clean_exit, job_traceback
from ._config import Config
from ._counts import CountsFile, Totals
from ._engine import Engine, log, now
from ._errors import Error, RateLimited, Unavailable
from ._records import Object, given
from ._variables import Variable

TAIL_BYTES = 32 << 10
MAX_LINE_BYTES = 512  # Of a progress text, and of the reason of a failure.
NO_TOTALS = Totals()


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
        self._totals = self._totals_sent = NO_TOTALS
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

    def write_printed(self, text: str) -> None:
        # A task that the job has started may outlive the attempt. What it prints then is not this attempt's output.
        if self.closed_at == math.inf:
            self.write(text)

    def end_line(self) -> None:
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
        totals = self.totals()
        return None if totals is self._totals_sent or totals == self._totals_sent else totals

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
        if self._rows or self._unsettled:
            self.show_rows(last=True)
        else:
            self._announce()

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
        with Capturing(None):  # The program's own handler would print the line into the log once more.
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


# Sending reports

REPORT_EVERY = 1.0
# After a job has added a cost, the next report comes this soon. A kill would lose an unsent cost, but each report is a
# commit, so it is not sent at once.
ADDITIONS_EVERY = 0.1
WHILE_OFF_EVERY = 10.0  # A board that keeps no output gets a report this often, to show when a job last printed.
TRY_AGAIN_AFTER = 60.0  # A board that keeps no output is offered some again after so long.
GIVE_UP_AFTER = 600.0  # In an outage, the log of an ended attempt is dropped after so long, unless counts are unsent.
LAST_COUNTS_TIME = 60.0  # For so long, a worker that stops waits for the board to take its counts.
MAX_REPORTS = 1024
LEAST_BYTES, FIRST_BYTES, MOST_BYTES = 8 << 10, 64 << 10, 512 << 10  # The bounds and the first value of `_room`.


class Reporter:
    """Sends the logs, progress and counts of all a session's attempts.

    They go in one request of bounded size each second, or together with the request that ends a lease.
    All methods but `add` and `hurry` run on the engine, which is the client's background thread.
    """

    def __init__(self, loop: asyncio.AbstractEventLoop, send: Callable[[list[Object]], Awaitable[Object]]) -> None:
        self._loop, self._send = loop, send
        # The logs that may have something new, in the order in which they are sent.
        self._pending: dict[AttemptLog, None] = {}
        self._unanswered: set[AttemptLog] = set()  # The logs in the last request, until the board has answered it.
        self._task: asyncio.Task[None] | None = None
        self._sending = asyncio.Lock()
        self._hurried = False
        self._room = FIRST_BYTES  # The bytes of output in one request. It adapts to the speed of the link.
        self._logs_off_at = -math.inf  # When the board last said that it keeps no output.
        self._warned: set[str] = set()

    def add(self, attempt_log: AttemptLog) -> None:
        if attempt_log not in self._pending:
            self._pending[attempt_log] = None
            self._loop.call_soon_threadsafe(self._start)

    def hurry(self) -> None:
        """Send the next report early, because a job has added a cost that a crash would lose."""
        self._hurried = True

    async def _rest(self) -> None:
        for _ in range(math.ceil(REPORT_EVERY / ADDITIONS_EVERY)):
            await asyncio.sleep(ADDITIONS_EVERY)
            if self._hurried:
                break
        self._hurried = False

    def _start(self) -> None:
        if not self._task or self._task.done():
            self._task = asyncio.create_task(self._run())

    async def _run(self) -> None:
        while self._pending:
            await self._rest()
            try:
                await self._send_round(only_changes=now() - self._logs_off_at < WHILE_OFF_EVERY)
            except Exception:
                log.exception("sending the logs of jobs failed unexpectedly, and is tried again")

    async def flush(self, timeout: float, attempt_logs: Sequence[AttemptLog] | None = None) -> None:
        """Send some logs now, by default the closed ones. What an outage leaves is tried again later."""
        if attempt_logs is None:
            attempt_logs = [attempt_log for attempt_log in self._pending.copy() if attempt_log.closed_at < math.inf]
        with suppress(TimeoutError):
            async with asyncio.timeout(timeout):
                while any(attempt_log.has_news for attempt_log in attempt_logs) and await self._send_round():
                    pass

    async def flush_counts(self) -> None:
        """Wait for the regular reports to deliver the counts of ended attempts, because budgets rest on them."""
        deadline = now() + LAST_COUNTS_TIME
        while any(each.has_unsent_counts and each.closed_at < math.inf for each in self._pending.copy()):
            if now() > deadline:
                return log.warning("the counts of some attempts have not reached the board, so its sums may lack them")
            await asyncio.sleep(0.1)

    def last_reports(self, attempt_logs: Iterable[AttemptLog]) -> list[Report]:
        """Make the reports that go with a request which ends these attempts."""
        due = [each for each in attempt_logs if each.has_last_report]
        return self._make_reports(due, MOST_BYTES, ending=True) if due else []

    def is_unanswered(self, attempt_log: AttemptLog) -> bool:
        return attempt_log in self._unanswered

    def delivered(self, reports: Iterable[Report]) -> None:
        for report in reports:
            report.attempt_log.delivered(report)
            self._requeue(report.attempt_log)

    def _requeue(self, attempt_log: AttemptLog) -> None:
        # The log is removed before it is checked for news, so that a write in another thread is never missed.
        self._pending.pop(attempt_log, None)
        if attempt_log.has_news:
            self.add(attempt_log)

    def _make_reports(self, attempt_logs: Sequence[AttemptLog], room: int, ending: bool = False) -> list[Report]:
        """Make a report of each log, with at most `room` bytes of output in all.

        Each log gets an equal share. The short logs come first, so the long ones get what those leave unused.
        """
        reports: list[Report] = []
        with_data = now() - self._logs_off_at >= TRY_AGAIN_AFTER
        for attempt_log in sorted(attempt_logs, key=lambda attempt_log: attempt_log.unsent_bytes):
            share = min(room // (len(attempt_logs) - len(reports)), attempt_log.unsent_bytes)
            reports.append(attempt_log.report(share, with_data=with_data, ending=ending))
            room -= share
        return reports

    async def _send_round(self, only_changes: bool = False) -> bool:
        """Send one request. Return False if no report was due, or if an outage or a rate limit has held it up.

        With `only_changes`, a log is left out if it has nothing new but output.
        """
        async with self._sending:
            for attempt_log in self._pending.copy():
                self._requeue(attempt_log)
            due = (attempt_log for attempt_log in self._pending.copy() if attempt_log.has_changes or not only_changes)
            reports = self._make_reports(list(islice(due, MAX_REPORTS)), self._room)
            self._unanswered = {report.attempt_log for report in reports}
            try:
                if reports:
                    await self._post(reports)
            except (Unavailable, RateLimited):  # No warning is needed: the lease renewals warn of an outage.
                old = (report for report in reports if now() - report.attempt_log.closed_at > GIVE_UP_AFTER)
                self._settle(report for report in old if not report.attempt_log.has_unsent_counts)
                return False
            except Error as error:
                self._refused(error)
            self._unanswered = set()
            self._settle(reports)
            return bool(reports)

    def _settle(self, reports: Iterable[Report]) -> None:
        """Treat these reports as sent, whether the board has taken them or they are given up."""
        for report in reports:
            report.attempt_log.settle_cause(logs_off=self._logs_off_at > -math.inf)
            self.delivered([report])

    async def _post(self, reports: Sequence[Report]) -> None:
        began = now()
        # Only a full request shows the speed of the link. `_room` is halved if it is slow, and doubled if it is fast.
        filled = sum(report.attempt_log.unsent_bytes for report in reports) >= self._room
        try:
            answer = await self._send([{"lease": report.attempt_log.handle, **report.json} for report in reports])
        finally:
            if filled and now() - began > REPORT_EVERY:
                self._room = max(self._room // 2, LEAST_BYTES)
        if filled and now() - began < REPORT_EVERY / 2:
            self._room = min(self._room * 2, MOST_BYTES)
        self._logs_off_at = now() if answer["logs_off"] else -math.inf
        for row in answer["results"]:
            if row.get("code") not in (None, "not_found"):  # The log of a purged item has nowhere to go.
                self._refused(Error(row))

    def _refused(self, error: Error) -> None:
        if error.code not in self._warned:
            self._warned.add(error.code)
            log.warning("the board did not take the log, progress or counts of a job: %s", error)


# Capturing what a job prints

_log_of_prints: Variable[AttemptLog | None] = Variable("raftboard_capture", default=None)
_installing = threading.Lock()


class _Tee:
    """Wraps stdout or stderr. It stays in place after the job, because handlers and progress bars may hold on to it."""

    def __init__(self, stream: TextIO) -> None:
        self._stream = stream

    def __getattr__(self, name: str) -> Any:
        return getattr(self._stream, name)

    def write(self, text: str) -> int:
        with Capturing(None):  # The stream may lead to an earlier _Tee, which must not log it again.
            written = self._stream.write(text)
        if attempt_log := _log_of_prints.get():
            attempt_log.write_printed(text)
        return written

    def writelines(self, lines: Iterable[str]) -> None:
        self.write("".join(lines))


class Capturing:
    """Copies what the block prints into an attempt's log, or into none, even while other jobs print too."""

    def __init__(self, attempt_log: AttemptLog | None) -> None:
        self._attempt_log = attempt_log

    def __enter__(self) -> None:
        for name in ("stdout", "stderr") if self._attempt_log else ():
            with _installing:
                if not isinstance(stream := getattr(sys, name), _Tee | None):
                    setattr(sys, name, _Tee(stream))
        self._token = _log_of_prints.set(self._attempt_log)

    def __exit__(self, *_exception: object) -> None:
        _log_of_prints.reset(self._token)
        if self._attempt_log:
            self._attempt_log.end_line()


# Progress bars

MAX_ROWS, MAX_ROW_LENGTH = 100, 4 << 10  # What is larger passes as ordinary output.

_CONTROL = re.compile(r"(\x1b\[[0-?]{0,32}[@-~]|\x1b[78]|[\r\n\b])")


class Rows:
    """A small model of a terminal, which takes the old states of progress bars out of a job's output.

    They would push useful lines out of the log. It holds the unfinished line, and the rows above it to which the cursor
    has returned.
    """

    def __init__(self) -> None:
        self._rows = [""]
        self._row = 0  # The index of the cursor's row.
        self._lines = 0  # The lines that have ended since the cursor last moved up.
        self._back = False  # The cursor has gone back, so the next text replaces its row.

    def __bool__(self) -> bool:
        return any(self._rows)

    def flush(self) -> str:
        text = "\n".join(self._rows)
        self._rows = [""]
        self._row = 0
        return text

    def write(self, text: str) -> str:
        """Return the output that is final."""
        # The split gives plain text at even positions, and a control code at each odd one.
        parts = enumerate(_CONTROL.split(text))
        return "".join(self._obey(part) if n % 2 else self._print(part, bool(part.strip())) for n, part in parts)

    def _print(self, text: str, visible: bool) -> str:
        if not self._back:
            self._rows[self._row] += text
        # Only visible text replaces the row. So a bar that is erased with spaces keeps its last state.
        elif visible:
            self._rows[self._row] = "\r" + text
            self._back = False
        return self.flush() if len(self._rows[self._row]) > MAX_ROW_LENGTH else ""

    def _obey(self, code: str) -> str:
        """Apply a control character or an ANSI escape sequence, and return the output that has become final."""
        # How many rows the cursor moves. "H" goes to the top of the screen, which is taken as the start of the drawing.
        # Other codes have the number in front of their last letter, and the default is 1.
        distance = self._lines if code[-1] == "H" else int(code[2:-1]) if code[2:-1].isdigit() else 1
        if code == "\n":
            return self._newline()
        if code == "\b":
            self._rows[self._row] = self._rows[self._row][:-1]
            return ""
        if code[-1] in "AFH":  # The cursor moves up. Empty rows stand for those that are final already.
            self._rows[:0] = [""] * min(distance - self._row, MAX_ROWS - len(self._rows))
            self._row = max(self._row - distance, 0)
            self._lines = 0
        elif code[-1] in "BE":  # The cursor moves down.
            self._row = min(self._row + distance, len(self._rows) - 1)
        elif code[-1] in "\rGDu8":  # The cursor moves back within its row.
            pass
        else:  # Any other code, such as a color, is kept as text.
            return self._print(code, visible=False)
        self._back = True
        return ""

    def _newline(self) -> str:
        self._lines += 1
        self._back = self._row < len(self._rows) - 1  # There is a row below, which the next text replaces.
        if self._back:
            self._row += 1
            return ""
        # Far more lines have ended since the cursor last moved up than the drawing has rows, so the drawing is over.
        if self._lines > 2 * self._row:
            return self.flush() + "\n"
        # Scroll by one row, which makes the top row final.
        self._rows.append("")
        return self._rows.pop(0) + "\n"


# Secrets

MASK = "***"
LEAST_SECRET_BYTES = 8  # A shorter value would also match ordinary words and numbers.

_SECRET_NAME = re.compile(
    r"(?i)KEY|TOKEN|SECRET|PASSW|PASSPHRASE|CREDENTIAL|AUTHORIZATION|CONN(ECTION)?_?STR|WEBHOOK"
    r"|(^|_)(PAT|CREDS|DSN|JWT)(_|$)|(^|_)(PASS|AUTH|AUTH_CONFIG|COOKIE)$|SSHPASS$|_PWD$|^RAFTBOARD_LOGIN$"
)
_PUBLIC_NAME = re.compile(r"(?i)^(RAFTBOARD_KEY|GOOGLE_APPLICATION_CREDENTIALS|CREDENTIALS_DIRECTORY)$|_FILE$")
# This finds a secret setting in a connection string or a URL's query. A value without quotes may end at a semicolon, or
# earlier at a space or an &. Both readings are captured, and both are masked.
_SECRET_SETTING = re.compile(
    r"(?i)(?:password|pwd|accountkey|accesskey|api_?key|secret|token|\bsig) *= *"
    r"""(?="([^"]*)"|'([^']*)'|\{([^}]*)\}|(([^;&\s"]*)[^;\n"]*))"""
)
_JSON_STRING = re.compile(r'"((?:[^"\\]|\\.)*)"(\s*:)?')  # A colon makes it the name of a field.
_URL_PASSWORD = re.compile(r'://[^\s/:]*:([^\s/"]+)@')
_COLOR = r"\x1b[\[(][0-?]*[@-~]"


def secrets_in_environment() -> set[str]:
    """Return the secrets in environment variables.

    Each line of a value is a secret of its own too, because a job may log a private key line by line.
    """
    environ = os.environ.copy()
    patterns = environ.get("RAFTBOARD_MASK", "").replace(",", " ").split()
    named_by_user = re.compile("|".join(map(re.escape, patterns)).replace(r"\*", ".*"), re.IGNORECASE)
    values: list[str] = []
    for name, value in environ.items():
        # A variable with a secret's name is masked whole. Any variable may also hold a password inside its text.
        texts = [value]
        if (_SECRET_NAME.search(name) and not _PUBLIC_NAME.search(name)) or named_by_user.fullmatch(name):
            texts += _json_values(value)
            values += texts
        for text in texts:
            values += _passwords_in(text)
    parts = {part.strip() for value in values for part in (value, *value.splitlines())}
    return {part for part in parts if len(part.encode(errors="replace")) >= LEAST_SECRET_BYTES}


def _json_values(text: str) -> Iterator[str]:
    """The string values of a JSON document, both as they are written and as a job would print them."""
    if text.lstrip().startswith(("{", "[", '"')):
        for written, colon in _JSON_STRING.findall(text):
            if not colon:
                yield written
                with suppress(ValueError):
                    yield json.loads(f'"{written}"')


@lru_cache(maxsize=1024)  # Every attempt that logs asks for every variable.
def _passwords_in(text: str) -> tuple[str, ...]:
    found = _URL_PASSWORD.findall(text) + [form for forms in _SECRET_SETTING.findall(text) for form in forms]
    return (*found, *map(unquote, found))


def masked(text: str, secrets: Collection[str]) -> str:
    """Replace each secret by MASK. All are located first, because replacing one would hide another that overlaps it."""
    present = [re.escape(secret) for secret in secrets if secret and secret in text]
    # Color codes may stand in the middle of a secret. Those who show the log drop them, which makes the secret whole.
    if "\x1b" in text:
        plain = re.sub(_COLOR, "", text)
        present += [f"(?:{_COLOR})*".join(map(re.escape, secret)) for secret in secrets if secret and secret in plain]
    parts, shown_from = [], 0
    for start, end in sorted(found.span() for pattern in present for found in re.finditer(pattern, text)):
        if start >= shown_from:
            parts += [text[shown_from:start], MASK]
        shown_from = max(shown_from, end)
    return "".join(parts) + text[shown_from:]


def settled(text: str, secrets: Collection[str]) -> int:
    """Return how many characters at the start of a text can be masked and sent now.

    The rest is held back, because it is a secret or may become one with the next write.
    """
    if text.endswith("\n"):
        return len(text)
    prefix_lengths = (n for secret in secrets for n in range(len(secret) + 1) if text.endswith(secret[:n]))
    end = len(text) - max(prefix_lengths, default=0)
    # If the cut would fall inside another secret, the two parts would be masked differently. Then nothing is sent yet.
    return end if masked(text, secrets).startswith(masked(text[:end], secrets)) else 0
