"""Sends the logs, progress and counts of all a session's attempts.

They go in one request of bounded size each second, or together with the request that ends a lease.
The engine, on which this runs, is the client's background thread.
"""

import asyncio
import math
from collections.abc import Awaitable, Callable, Iterable, Sequence
from contextlib import suppress
from itertools import islice

from ._attempt_log import AttemptLog, Report
from ._engine import log, now
from ._errors import Error, RateLimited, Unavailable
from ._records import Object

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
    """All methods but `add` and `hurry` run on the engine."""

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
        return self._make_reports([each for each in attempt_logs if each.has_last_report], MOST_BYTES, ending=True)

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
