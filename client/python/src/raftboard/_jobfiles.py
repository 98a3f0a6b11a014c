"""Fetches a job's files and stores its outputs, so that trouble with the store or the disk uses no attempt."""

import asyncio
import errno
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

from ._causes import NoRoomOnDisk, holds_up_files, needs_setup
from ._disk import NEEDS_DIR, Attach
from ._engine import Runner, backoff, first, log, now
from ._errors import Error, NotDone, RateLimited, Unavailable
from ._holding import Hold
from ._records import Attachment, Object, attachments_in
from ._session import Request, get
from ._transfer import PIECE_TIME, Progress, Transfer, references
from ._workspace import Patience

GIVE_BACK_TIME = 2.0  # Before a time limit.
LOOK_EVERY = 0.25
MAX_POSTPONEMENT = 3600.0


class Outage:
    """The time that a worker has lost since files last moved. Longer delays keep that from starving other items."""

    def __init__(self) -> None:
        self._lost = self._counted_until = 0.0

    def delay(self, hold: Hold, cause: BaseException) -> float:
        since, self._counted_until = self._counted_until, now()
        if not since:
            log.warning("the worker postpones items with files, which uses no attempts: %s", cause)
        self._lost += now() - max(since, hold.workspace.began)
        return min(2 * self._lost, MAX_POSTPONEMENT)


class JobTransfer(Transfer):
    """It ends with its lease, and repeats a request for as long as its patience lasts."""

    def __init__(self, hold: Hold, run: Runner, progress: Progress | None, patience: Patience) -> None:
        super().__init__(hold.session, run, progress)
        self._hold, self._patience = hold, patience

    async def _send(self, request: Request) -> Object:
        if loss := self._hold.loss():
            raise loss
        return await first(self._repeat(request), self._watch_lease())

    async def _repeat(self, request: Request) -> Object:
        patience, failures = self._patience, 0
        while True:
            try:
                answer = await super()._send(request)
            except Error as error:
                error._of_upload = request.method == "POST"
                if error._of_upload and needs_setup(error):
                    raise
                if not isinstance(error, Unavailable | RateLimited) and not holds_up_files(error):
                    raise
                patience.failing_since = patience.failing_since or now()
                if now() >= min(patience.failing_since + patience.seconds, self._hold.limit_at - GIVE_BACK_TIME):
                    if not holds_up_files(error):
                        raise NotDone.make("store_unavailable", error.message, error.hint, field="down") from error
                    raise
                await asyncio.sleep(backoff(failures := failures + 1))
            else:
                self._hold.workspace.moved_files |= bool(request.piece)
                if request.body:
                    patience.failing_since = None
                return answer

    async def _watch_lease(self) -> Object:
        """A transfer that moves runs into the time limit, or an item that needs more time would come back for ever."""
        stuck_at = max(now() + 2 * PIECE_TIME, self._hold.limit_at - GIVE_BACK_TIME)
        while now() < stuck_at:
            await asyncio.sleep(LOOK_EVERY)
            if loss := self._hold.loss():
                raise loss
        message = f"the files of {self._hold.name} have stopped moving, and its time limit is near"
        raise NotDone.make("store_unavailable", message, "look at the store with `raftboard status`", field="down")


async def fetch_inputs(hold: Hold, run: Runner, directory: Path, progress: Progress | None) -> None:
    transfer, after, withheld = JobTransfer(hold, run, progress, Patience(0)), None, []
    while True:
        page = await transfer.send(get("attachments", item=hold.name, after=after))
        files: list[tuple[str, Attachment]] = []
        for row in page["rows"]:
            below = f"{NEEDS_DIR}/{row['prerequisite']}/" if "prerequisite" in row else ""
            files += [(below + file.name, file) for file in attachments_in(row, "attachments", row.get("ref", ""))]
            if row.get("withheld"):
                withheld.append(row.get("prerequisite", hold.name))
        await transfer.download(files, directory)
        if not (after := page.get("next")):
            break
    if withheld:
        message = "%s does not get the files of %s: use a token whose keys include those results"
        hold.journal.logger.warning(message, hold.name, ", ".join(withheld[:5]))


async def store_outputs(hold: Hold, run: Runner, attach: Attach = (), progress: Progress | None = None) -> Object:
    """Upload the output directory and `attach`, and return the members that attach them to a completion."""
    space = hold.workspace
    if not (space.outputs or attach):
        return {}
    space.sent = True
    transfer = JobTransfer(hold, run, progress, space.patience())
    try:
        files = await transfer.attach(attach, space.outputs)
    except Error as error:
        if needs_setup(error) or (error.code == "too_large" and error.json.get("field") != "proxy"):
            hold.unfit_files = error
        raise
    return {"attachments": references(files)} if files else {}


def share_patience(holds: Sequence[Hold]) -> None:
    for hold in holds:
        hold.workspace.shared_patience = holds[0].workspace.patience()


@contextmanager
def excusing_full_disk(holds: Sequence[Hold]) -> Iterator[None]:
    try:
        yield
    except OSError as error:
        uses_files = any(hold.workspace.outputs or hold.grant.get("has_attachments") for hold in holds)
        if uses_files and error.errno in (errno.ENOSPC, errno.EDQUOT):
            raise NoRoomOnDisk(error) from error
        raise
