"""Uploads and downloads of attachments, for a caller and for a job.

A job's files are fetched, and its outputs stored, so that trouble with the store or the disk uses no attempt.
"""

import asyncio
import base64
import errno
import io
import socket
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager, suppress
from datetime import datetime
from pathlib import Path
from typing import BinaryIO

from ._causes import NoRoomOnDisk, has_wrong_store, holds_up_files, lacks_store
from ._client import Client
from ._config import File, setting
from ._disk import (
    COMPLETION,
    NEEDS_DIR,
    Attach,
    Hidden,
    HiddenFiles,
    Outputs,
    UnfitName,
    check_hidden,
    find,
    has_files,
    is_too_long,
)
from ._engine import Runner, backoff, first, in_thread, log, now
from ._errors import Error, Forbidden, NotDone, RateLimited, Unavailable
from ._holding import Hold
from ._kept import KeptOutput, is_full, sizes_in
from ._records import Attachment, Object, attachments_in, encode, given
from ._request import Request, get, post
from ._scope import check_files
from ._transfer import PIECE_TIME, Progress, Transfer, references
from ._workspace import Cached, Patience


class AttachmentCalls(Client):
    async def upload(
        self, paths: Attach, *, hidden: Hidden = None, progress: Progress | None = None
    ) -> list[Attachment]:
        """Store files, for `attach` in any number of writes. A directory's files are named below its name.

        Below a directory, a file or directory whose name begins with "." is hidden, and raises ValueError before
        anything is sent. Pass `hidden="include"` or `hidden="skip"` to decide. The files that Finder and Explorer
        leave behind, such as .DS_Store, are always skipped.

        `progress` is called with a file's name, the bytes that are done, and its size.
        To attach a file under another name, pass `dataclasses.replace(file, name=...)`.
        """
        return await Transfer(self._session, self._run, progress).attach(paths, hidden)

    async def download(
        self, files: str | Iterable[Attachment], directory: File, *, progress: Progress | None = None
    ) -> list[Path]:
        """Save the files of a key or "KEY@VERSION", or some `attachments` of an entry or result, as directory/NAME.

        A file appears only when it is whole and has its SHA-256. One that is there already is not fetched again,
        and anything else in its place raises FileExistsError.
        """
        transfer = Transfer(self._session, self._run, progress)
        if isinstance(files, str):
            (row,) = (await transfer.send(get("attachments", ref=files)))["rows"]
            files = attachments_in(row, "attachments", row["ref"])
        return await transfer.download(((file.name, file) for file in files), Path(directory))


# The files of a job

GIVE_BACK_TIME = 2.0  # A stuck transfer gives up so many seconds before the attempt's time limit.
CACHE_POLL = 0.02
LOOK_EVERY = 0.25
MAX_POSTPONEMENT = 3600.0


class Outage:
    """Adds up the time that a worker has wasted on failed transfers since it last completed an item with files.

    Items with files are delayed for twice that time, so that they do not starve the other items.
    """

    def __init__(self) -> None:
        self._lost = 0.0  # The wasted seconds.
        self._counted_until = 0.0  # The time of the last failure, or 0 before the first.

    def delay(self, hold: Hold, cause: BaseException) -> float:
        since = self._counted_until
        self._counted_until = now()
        if not since:
            log.warning("the worker postpones items with files, which uses no attempts: %s", cause)
        self._lost += now() - max(since, hold.workspace.began)
        return min(2 * self._lost, MAX_POSTPONEMENT)


class JobTransfer(Transfer):
    """A transfer of a job's files. It ends when the lease does, and repeats failed requests for `patience.seconds`."""

    def __init__(self, hold: Hold, run: Runner, progress: Progress | None, patience: Patience) -> None:
        super().__init__(hold.session, run, progress)
        self._hold, self._patience = hold, patience

    async def _check_lease(self) -> None:
        if loss := self._hold.loss():
            raise loss

    async def _waits_out(self, error: Error) -> bool:
        """Whether to keep trying after this error, however long it lasts."""
        return False

    async def _fetch_group(self, files: list[Attachment]) -> dict[str, bytes]:
        """Fetch only what the worker's cache lacks and no other job is fetching, and put it into the cache."""
        if not (worker := self._hold.workspace.worker):
            return await super()._fetch_group(files)
        entries: dict[str, Cached] = {}
        try:
            for file in files:
                if cached := worker.cache.take_if_new(file):
                    entries[file.sha256] = cached
            new = [file for file in files if file.sha256 in entries]
            contents = await super()._fetch_group(new) if new else {}
            for sha256 in contents.keys() & entries.keys():
                await self._run.compute(entries[sha256].fill, io.BytesIO(contents[sha256]))
            return contents
        finally:
            for cached in entries.values():
                cached.busy = False

    async def _download(self, name: str, file: Attachment, opened: BinaryIO) -> None:
        if file.sha256 in self._fetched:
            return await super()._download(name, file, opened)
        worker = self._hold.workspace.worker
        cached = None
        while worker:  # Only a worker has a cache. Wait while another transfer uses this file's entry in it.
            cached, busy = worker.cache.take(file)
            if not busy:
                break
            await self._check_lease()
            await self._run(asyncio.sleep(CACHE_POLL))
        if not cached:
            return await super()._download(name, file, opened)
        try:
            if await self._run.compute(cached.copy_to, opened):
                self._progress(name, file.size, file.size)
            else:
                await super()._download(name, file, opened)
                await self._run.compute(cached.fill, opened)
        finally:
            cached.busy = False

    async def _send(self, request: Request) -> Object:
        await self._check_lease()
        return await first(self._repeat(request), self._watch_lease())

    async def _repeat(self, request: Request) -> Object:
        patience = self._patience
        failures = 0
        while True:
            try:
                answer = await super()._send(request)
            except Error as error:
                error._of_upload = request.method == "POST"
                if not isinstance(error, Unavailable | RateLimited) and not holds_up_files(error):
                    raise
                if await self._waits_out(error):
                    patience.failing_since = None  # The patience starts anew, so it does not run out.
                elif lacks_store(error):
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
        """Raise if the lease is lost, or if a request is stuck shortly before the time limit.

        Only a stuck request gives the item back without using an attempt. A transfer that still moves runs into the
        limit, because an item that needs more time would otherwise come back for ever.
        """
        stuck_at = max(now() + 2 * PIECE_TIME, self._hold.limit_at - GIVE_BACK_TIME)
        while now() < stuck_at:
            await asyncio.sleep(LOOK_EVERY)
            await self._check_lease()
        message = f"the files of {self._hold.name} have stopped moving, and its time limit is near"
        raise NotDone.make("store_unavailable", message, "look at the store with `raftboard status`", field="down")


class OutputTransfer(JobTransfer):
    """Uploads the outputs of a job that has succeeded.

    The work is paid for, so the upload goes on until the board itself says that the lease is lost. A worker also waits
    for the end of a fault if any further job would only be wasted meanwhile.
    """

    _told = False

    async def _check_lease(self) -> None:
        hold = self._hold
        if loss := hold.final_loss():
            raise loss
        # By this client's clock the lease has expired, but the board may still hold it. A renewal finds out.
        if hold.loss() and now() - hold.renewed > hold.ttl / 3:
            await self._renew()

    async def _renew(self) -> bool:
        with suppress(Unavailable, RateLimited):
            await self._hold.renew()
            return True
        return False

    async def _waits_out(self, error: Error) -> bool:
        worker = self._hold.workspace.worker
        if not worker or worker.stopping():
            if loss := self._hold.loss():
                raise loss
            return False
        if lacks_store(error):
            waits = not worker.until_empty
        elif has_wrong_store(error):
            waits = True  # Even with until_empty, which must outlast a move of the store.
        elif holds_up_files(error):
            # The store is down or full. `is_full` tells whether this machine has run out of room to keep outputs.
            # With until_empty, the worker waits only for a store that is down.
            waits = (not worker.until_empty or error.code == "store_unavailable") and await in_thread(is_full)
        else:
            # If a renewal fails too, the whole cluster is out of reach, so the worker could do nothing else.
            waits = not await self._renew()
        if waits and not self._told:
            self._told = True
            message = "the job of %s has succeeded, and the worker waits until its files can be stored: %s"
            self._hold.attempt_log.logger.warning(message, self._hold.name, error)
        return waits


@contextmanager
def _leaving_to_other_disks() -> Iterator[None]:
    """Mark a file name that this disk cannot hold, so that the item is left to other workers."""
    try:
        yield
    except UnfitName as error:
        error.of_item = True
        raise
    except OSError as error:
        if not is_too_long(error):
            raise
        unfit = UnfitName("the path of a file is too long for Windows: switch on LongPathsEnabled, or shorten its name")
        unfit.of_item = True
        raise unfit from error


async def fetch_inputs(hold: Hold, run: Runner, directory: Path, progress: Progress | None) -> None:
    transfer = JobTransfer(hold, run, progress, Patience(seconds=0))
    after = None
    while True:
        page = await transfer.send(get("attachments", item=hold.name, after=after))
        files: list[tuple[str, Attachment]] = []
        for row in page["rows"]:
            below = f"{NEEDS_DIR}/{row['prerequisite']}/" if "prerequisite" in row else ""
            files += [(below + file.name, file) for file in attachments_in(row, "attachments", row.get("ref", ""))]
            if row.get("withheld"):
                message = f"the files of {row.get('prerequisite', hold.name)} are withheld, so the job would lack them"
                raise Forbidden.make("forbidden", message, "use a token whose keys include them")
            if hold.scope is not None:
                await run(check_files(hold, row.get("prerequisite", ""), row.get("ref", "")))
        with _leaving_to_other_disks():
            await transfer.download(files, directory)
        if not (after := page.get("next")):
            break


async def store_outputs(
    hold: Hold,
    run: Runner,
    completion: Object,
    attach: Attach = (),
    hidden: Hidden = None,
    progress: Progress | None = None,
) -> Object:
    """Upload the output directory and `attach`, and return the members that attach them to the completion."""
    space = hold.workspace
    check_hidden(hidden)
    if not (space.outputs or attach):
        return {}
    outputs = Outputs(space.outputs, hidden or space.hidden) if space.outputs else None
    space.sent = True
    space.unstored = None
    outputs_listed = False
    try:
        # Listing the output directory on its own first shows whether a ValueError is about the job's outputs.
        await run.compute(find, (), None, outputs)
        outputs_listed = True
        files = await OutputTransfer(hold, run, progress, space.patience()).attach(attach, hidden, outputs)
    except BaseException as error:
        if isinstance(error, Error):
            exceeds_limit_of_board = error.code == "too_large" and error.json.get("field") != "proxy"
            if exceeds_limit_of_board:
                hold.unfit_files = error
        elif isinstance(error, ValueError) and not outputs_listed:
            hold.unfit_files = error
        if space.outputs and hold.halt() != "cancelled":
            # The files of `attach` are not kept, and may change. So in that case no completion is saved for reuse.
            _keep_outputs(hold, space.outputs, {} if attach else completion, hidden)
            await _look_at_item(hold, run, error)
        raise
    return {"attachments": references(files)} if files else {}


async def keep_refused(hold: Hold, run: Runner, error: Error, completion: Object, hidden: Hidden = None) -> None:
    """Keep a job's result and outputs on this machine if the completion has found no room, or no node."""
    space = hold.workspace
    # Without a worker, the caller still has the result, and no later attempt would look for it.
    has_worker = space.worker or (space.inherited and space.outputs)
    if has_worker and error.code in ("too_large", "limit_board_bytes", "limit_attachments"):
        with suppress(OSError):  # The refusal says more than a full disk would.
            _keep_outputs(hold, space.outputs or space.directory("out"), completion, hidden)
            await _look_at_item(hold, run, error)
    elif space.worker and isinstance(error, Unavailable):
        keep_unanswered(hold, completion, hidden)


def keep_unanswered(hold: Hold, completion: Object, hidden: Hidden = None) -> None:
    """Keep the output of a completion that no node has answered. Nobody can be asked for the item's `after` list."""
    with suppress(OSError):  # The outage says more than a full disk would.
        _keep_outputs(hold, hold.workspace.outputs or hold.workspace.directory("out"), completion, hidden)


def _keep_outputs(hold: Hold, outputs: Path, completion: Object, hidden: Hidden) -> None:
    """Arrange for outputs that could not be stored to be kept on this machine.

    The files move only when the attempt ends, because the job may correct them and try again.
    """
    space = hold.workspace
    if not space.inherited:
        place = hold.kept_output()
        with suppress(OSError):  # Without these sizes, the next attempt runs the job again.
            place.refused = sizes_in(outputs)
        space.unstored = (place, completion and completion | given(hidden=hidden))
        hold.attempt_log.keeps_output = True
        hold.attempt_log.progress(f"the output is kept on {socket.gethostname()} in {place.shown}", {})
    elif completion and setting(None, "TAKES_COMPLETION"):
        # `raftboard work` has started this process, and owns the directory. Leave it the completion in a file.
        result = base64.b64encode(encode(completion["result"])).decode()
        (outputs / COMPLETION).write_bytes(encode(completion | {"result": result, "sizes": sizes_in(outputs)}))
        space.left_to_worker = True


async def _look_at_item(hold: Hold, run: Runner, cause: BaseException) -> None:
    """Give up the output that is to be kept if its item has been erased or removed.

    Otherwise save the item's `after` list with it, so that a later attempt can tell whether that has changed.
    """
    is_cut_off = hold.loss() and not hold.final_loss()
    if not hold.workspace.unstored or not isinstance(cause, Exception) or is_cut_off:
        return
    with suppress(Error):
        every_state = ("held", "free", "parked", "cancelled", "done")
        rows = (await run(hold.session.send(get("claims", pattern=hold.name, state=every_state, limit=1))))["claims"]
        if not rows:
            hold.workspace.unstored = None
        # After the end of the lease, somebody may have edited the list since the job ran. So it is not saved.
        elif rows[0]["state"] == "held" and not hold.loss():
            hold.workspace.unstored[0].after = rows[0].get("after", [])


async def _after_of(hold: Hold) -> list[str]:
    rows = (await hold.session.send(get("claims", pattern=hold.name, limit=1)))["claims"]
    return [pattern for row in rows for pattern in row.get("after", ())]


async def find_kept_output(hold: Hold, run: Runner) -> tuple[KeptOutput, Object] | None:
    """Return the output and completion that an earlier attempt has kept on this machine, if they are still valid."""
    if not hold.grant.get("previous"):
        return None
    place = hold.kept_output()
    record = await run.compute(place.find)
    if not record:
        return None
    try:
        changed = await run(_prerequisites_changed(hold, record))
    except (Unavailable, RateLimited):
        raise
    except Error:  # What cannot be checked may have changed.
        return None
    return None if changed else (place, record["completion"])


async def _prerequisites_changed(hold: Hold, record: Object) -> bool:
    """Whether a kept output is outdated by a change of the prerequisites that the claim's answer does not show."""
    send = hold.session.send
    generation = record["made_in"]  # Of the attempt that made the output.
    if (patterns := await _after_of(hold)) != record["after"]:
        return True
    # A prerequisite without a result has no version to compare. Only the time of its end shows that it ran again.
    patterns += [need["key"] for need in hold.grant.get("needs", ()) if not need.get("result_ref")]
    if not patterns:
        return False
    attempts = (await send(get("logs", key=hold.name)))["attempts"]
    began_ms = next((row.get("began_wall_ms", 0) for row in attempts if row["generation"] == generation), 0)
    for pattern in patterns:
        page: Object = {}
        while not page or page.get("next"):
            query = get("claims", pattern=pattern, state=["done", "parked"], limit=1000, after=page.get("next"))
            page = await send(query)
            ends = (datetime.fromisoformat(row["ended_at"]) for row in page["claims"] if "ended_at" in row)
            if any(round(end.timestamp() * 1000) > began_ms for end in ends):
                return True
    return False


async def store_failed(hold: Hold, run: Runner, wanted: bool) -> None:
    """Store the files that a failed job has left in its output directory. If that is not `wanted`, log how to ask."""
    outputs, logger = hold.workspace.outputs, hold.attempt_log.logger
    if not outputs or hold.workspace.sent or not has_files(outputs):
        return
    if not wanted:
        logger.warning("%s failed, and its files in output_dir were dropped: keep_failed=True stores them", hold.name)
        return
    try:
        transfer = Transfer(hold.session, run)
        try:
            files = await transfer.attach((), None, Outputs(outputs, hold.workspace.hidden))
        except HiddenFiles:  # The attempt is over, so a refusal would only lose the other files too.
            logger.warning(
                'the hidden files of the failed attempt at %s are left out: hidden="include" stores them', hold.name
            )
            files = await transfer.attach((), None, Outputs(outputs, "skip"))
        if files:
            await transfer.send(post(f"claims/{hold.grant['lease']}/failed-files", attachments=references(files)))
    except (Error, OSError, ValueError) as error:
        logger.warning("the files of the failed attempt at %s could not be stored: %s", hold.name, error)


def share_patience(holds: Sequence[Hold]) -> None:
    for hold in holds:
        hold.workspace.shared_patience = holds[0].workspace.patience()


def excuse_full_disk(holds: Sequence[Hold], error: OSError) -> None:
    """Raise an error that postpones the items instead, if the disk has no room for their files."""
    uses_files = any(hold.workspace.outputs or hold.grant.get("has_attachments") for hold in holds)
    if uses_files and error.errno in (errno.ENOSPC, errno.EDQUOT):
        raise NoRoomOnDisk(error) from error
