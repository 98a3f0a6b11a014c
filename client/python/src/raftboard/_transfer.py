"""Moves files in pieces. Each is a request of its own, so a transfer continues on any node and needs little memory.

Files that together are no larger than a piece move side by side, so that they do not each cost a round trip.

These coroutines, except `_send` and `_send_side_by_side`, run in the caller's thread. So neither a slow disk nor a
callback can hold up the renewal of a lease, which a background thread sends.
"""

import asyncio
import hashlib
import os
import secrets
from collections import ChainMap
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import partial
from pathlib import Path
from typing import BinaryIO, TypeVar

from ._disk import Attach, Found, Hidden, LocalFile, NameSet, Outputs, check_names, find, has_content, make_room
from ._engine import Runner, backoff, now
from ._errors import Error, NotFound
from ._records import Attachment, Object, given
from ._request import Request, get
from ._session import MAX_BODY_BYTES, Session

T = TypeVar("T")
Progress = Callable[[str, int, int], object]  # It gets a file's name, the bytes that are done, and its size.

LEAST_PIECE = 64 << 10
FIRST_PIECE = 256 << 10
LARGEST_GROUP = 32  # So many files can be reserved in a worker's cache at once.
PIECE_TIME = 2.0  # Pieces are sized to take about so many seconds.
STORE_TIME = 30.0  # How long a living node may wait for its store.
UPLOAD_STARTS = 3
PIECE_REPEATS = 3
REPEAT_TIME = 10.0  # No piece is repeated after so long. That is less than a node waits for a store that hangs.
DEFAULT_LIMITS = {"max_item_attachment_bytes": 20 << 30, "max_board_attachment_bytes": 1 << 40}  # As in fsm/pb.


def references(files: Iterable[Attachment]) -> list[Object]:
    """Name uploaded files in a write."""
    return [
        {"name": file.name, "size": file.size, "sha256": file.sha256, "ticket": file.ticket}
        | given(executable=file.executable or None)
        for file in files
    ]


class Transfer:
    def __init__(self, session: Session, run: Runner, progress: Progress | None = None) -> None:
        self._session, self._run = session, run
        self._progress = progress or (lambda name, done, size: None)
        self._uploaded: dict[LocalFile, Attachment] = {}  # Many items may have the same file.
        self._described: dict[LocalFile, Attachment] = {}  # These files were hashed, without an upload.
        # The names of the downloads into each directory. They outlast a call, because a job's inputs may come in pages.
        self._planned: dict[Path, NameSet] = {}
        self._fetched: dict[str, bytes] = {}  # The contents of the small files that are about to be saved, by SHA-256.

    async def send(self, request: Request) -> Object:
        return await self._run(self._send(request))

    async def _send(self, request: Request) -> Object:
        """Send a request. If the store refuses a piece, send that again, because the node keeps no copy of it."""
        until, failures = now() + REPEAT_TIME, 0
        repeats = 0
        if request.body and request.piece:  # Only the pieces of an upload are repeated.
            is_first_piece = request.piece[0] == 0
            repeats = 1 if is_first_piece else PIECE_REPEATS
        while True:
            try:
                return await self._session.send(request)
            except Error as error:
                is_store_down = error.json.get("field") == "down"
                if not is_store_down or failures == repeats or now() > until:
                    raise
            failures += 1
            await asyncio.sleep(backoff(failures + 1))

    def _piece_size(self, method: str) -> int:
        return self._session.piece_sizes.get(method, FIRST_PIECE)

    def _groups(self, method: str, things: Iterable[T], size_of: Callable[[T], int]) -> Iterator[list[T]]:
        """Split files, in their order, into groups that are no larger than a piece. A larger file stands alone."""
        group: list[T] = []
        size = 0
        for thing in things:
            is_full = size + size_of(thing) > self._piece_size(method) or len(group) == LARGEST_GROUP
            if group and is_full:
                yield group
                group, size = [], 0
            group.append(thing)
            size += size_of(thing)
        if group:
            yield group

    async def _send_side_by_side(self, requests: Sequence[Request]) -> list[Object]:
        """Return the answers in the order of the requests. The first failure ends the other requests."""
        answers: dict[int, Object] = {}
        waiting = enumerate(requests)

        async def send_in_turn() -> None:
            for index, request in waiting:
                answers[index] = await self._send(request)

        # A transfer never waits for a spare one, so that it cannot be held up by another that is stuck.
        spares = min(len(requests) - 1, self._session.spare_transfers)
        self._session.spare_transfers -= spares
        senders = [asyncio.create_task(send_in_turn()) for _ in range(1 + spares)]
        try:
            await asyncio.gather(*senders)
        finally:
            self._session.spare_transfers += spares
            for sender in senders:
                sender.cancel()
            await asyncio.gather(*senders, return_exceptions=True)
        return [answers[index] for index in range(len(requests))]

    async def _send_pieces(self, *requests: Request) -> list[Object]:
        """Send one piece, or the files of a group.

        It then fits the next piece to the link, so that a broken connection costs only seconds.
        """
        method = requests[0].method
        began, size = now(), self._piece_size(method)
        answers = await self._run(self._send_side_by_side(requests))
        took, moved = max(now() - began, 0.001), sum(len(request.piece or ()) for request in requests)
        # A short last piece says little about the link, unless it was slow all the same.
        if moved > size / 2 or (moved >= LEAST_PIECE and took > PIECE_TIME):
            fitting = min(int(moved * PIECE_TIME / took), 4 * size, MAX_BODY_BYTES)
            self._session.piece_sizes[method] = max(fitting - fitting % LEAST_PIECE, LEAST_PIECE)
        return answers

    async def attach(self, attach: Attach, hidden: Hidden, outputs: Outputs | None = None) -> list[Attachment]:
        found = await self._run.compute(find, attach, hidden, outputs)
        await self.check_limits([found])
        try:
            return await self.upload(found)
        except Error as error:
            # The store is full. `check_limits` skips small files, so check now whether they could ever fit.
            if error.code == "limit_attachments":
                await self._check_totals([found])
            raise

    async def check_limits(self, versions: Sequence[Found]) -> None:
        """Refuse what is too large before any of it is sent. `versions` has the files of each write."""
        local = [file for found in versions for file in found if isinstance(file, LocalFile)]
        # For one small write, asking for the limits would take longer than the upload.
        if len(versions) < 2 and sum(file.size for file in local) <= LEAST_PIECE:
            return
        await self._check_totals(versions)
        if local:
            # An upload without data makes the node check its limits for the largest file.
            await self.send(_upload_request(max(local, key=lambda file: file.size), 0, b"", ""))

    async def _check_totals(self, versions: Sequence[Found]) -> None:
        board = await self.send(get(f"/v1/boards/{self._session.config.board}"))
        limit, setting = min((board.get(name) or default, name) for name, default in DEFAULT_LIMITS.items())
        for found in versions:
            if (size := sum(file.size for file in found)) > limit:
                message = f"{found[0].name!r} and the files beside it have {size} bytes, and the limit is {limit}"
                hint = f"attach less, or raise {setting} with `raftboard board settings`"
                raise Error.make("too_large", message, hint, got=size, limit=limit)

    async def upload(self, found: Found) -> list[Attachment]:
        new = dict.fromkeys(file for file in found if isinstance(file, LocalFile) and file not in self._uploaded)
        for group in self._groups("POST", new, lambda file: file.size):
            if len(group) == 1:
                self._uploaded[group[0]] = await self._upload(group[0], UPLOAD_STARTS)
            else:
                await self._upload_group(group)
        return [self._uploaded[file] if isinstance(file, LocalFile) else file for file in found]

    async def upload_unless_posted(self, key: str, found: Found) -> list[Attachment]:
        """Upload an item's files, unless the item is on the board already.

        The board only compares the files of an existing item, so their sizes and hashes are enough in that case.
        """
        new = [file for file in found if isinstance(file, LocalFile) and file not in self._uploaded]
        if not new:
            return await self.upload(found)
        is_posted = bool((await self.send(get("keys", pattern=key, limit=1)))["keys"])
        if not is_posted:
            return await self.upload(found)
        for file in new:
            if file not in self._described:
                self._described[file] = await self._run.compute(file.describe)
        known = ChainMap(self._uploaded, self._described)
        return [known[file] if isinstance(file, LocalFile) else file for file in found]

    async def _upload_group(self, files: list[LocalFile]) -> None:
        def read(file: LocalFile) -> Request:
            with file.open() as opened:
                return _upload_request(file, 0, file.read(opened, file.size), "")

        requests = await self._run.compute(lambda: [read(file) for file in files])
        for file, request, answer in zip(files, requests, await self._send_pieces(*requests), strict=True):
            self._progress(file.name, file.size, file.size)
            self._uploaded[file] = _stored(file, answer, hashlib.sha256(request.body).hexdigest())

    async def _upload(self, file: LocalFile, starts: int) -> Attachment:
        def read(count: int) -> bytes:
            digest.update(data := file.read(opened, count))
            return data

        digest, done = hashlib.sha256(), 0
        answer: Object = {}
        with file.open() as opened:
            while not answer or done < file.size:  # Even an empty file needs one request.
                data = await self._run.compute(read, min(self._piece_size("POST"), file.size - done))
                try:
                    (answer,) = await self._send_pieces(_upload_request(file, done, data, answer.get("resume", "")))
                except NotFound as error:
                    # If the node can no longer resume this upload, begin again, up to `starts` times in all.
                    if error.json.get("field") != "resume" or starts == 1:
                        raise
                    return await self._upload(file, starts - 1)
                done += len(data)
                self._progress(file.name, done, file.size)
        return _stored(file, answer, digest.hexdigest())

    async def download(self, files: Iterable[tuple[str, Attachment]], directory: Path) -> list[Path]:
        """Save each file under the name that stands beside it."""
        files = list(files)
        planned = self._planned.setdefault(directory, NameSet(directory))
        await self._run.compute(check_names, planned, [name for name, _ in files])
        paths: list[Path] = []
        for group in self._groups("GET", files, lambda named: named[1].size):
            # `_save` decides what becomes of a file whose place is taken, and an empty file needs no request.
            missing = [file for name, file in group if file.size and not os.path.lexists(directory / name)]
            self._fetched = await self._fetch_group(missing) if len(missing) > 1 else {}
            paths += [await self._save(name, file, directory) for name, file in group]
        return paths

    async def _fetch_group(self, files: list[Attachment]) -> dict[str, bytes]:
        """Return the contents by their SHA-256. So a damaged file is not among them, and fails when it is saved."""
        different = {file.sha256: file for file in files}.values()
        answers = await self._send_pieces(*(_download_request(file, range(file.size)) for file in different))
        return {hashlib.sha256(answer["data"]).hexdigest(): answer["data"] for answer in answers}

    async def _save(self, name: str, file: Attachment, directory: Path) -> Path:
        path = await self._run.compute(make_room, directory, name)
        if await self._run.compute(has_content, path, file):
            self._progress(name, file.size, file.size)
            return path
        # Somebody else has chosen the file's name, and must not be able to overwrite the caller's files with it.
        if os.path.lexists(path):
            raise FileExistsError(f"{str(path)!r} exists with other content: remove it, or use another directory")
        unfinished = path.with_name(f".raftboard-{secrets.token_hex(8)}")
        try:
            with open(unfinished, "x+b", opener=partial(os.open, mode=0o777 if file.executable else 0o666)) as opened:
                await self._download(name, file, opened)
            unfinished.replace(path)
        finally:
            unfinished.unlink(missing_ok=True)
        return path

    async def _download(self, name: str, file: Attachment, opened: BinaryIO) -> None:
        def write(data: bytes) -> None:
            digest.update(data)
            opened.write(data)
            opened.flush()

        digest, done = hashlib.sha256(), 0
        while done < file.size:
            self._progress(name, done, file.size)
            if not (data := self._fetched.get(file.sha256)):
                piece = range(done, min(done + self._piece_size("GET"), file.size))
                (answer,) = await self._send_pieces(_download_request(file, piece))
                data = answer["data"]
            await self._run.compute(write, data)
            done += len(data)
        if digest.hexdigest() != file.sha256:
            raise _damaged(name)
        await self._run.compute(os.fsync, opened)
        self._progress(name, done, file.size)


def _upload_request(file: LocalFile, offset: int, data: bytes, resume: str) -> Request:
    """Without data, the node only checks the limits."""
    query = {"name": file.name, "size": file.size, "resume": resume or None}
    return Request("POST", "uploads", data, query, STORE_TIME, key="", piece=range(offset, offset + len(data)))


def _download_request(file: Attachment, piece: range) -> Request:
    return Request("GET", "download", query={"ref": file.ref, "name": file.name}, wait=STORE_TIME, piece=piece)


def _stored(file: LocalFile, answer: Object, sha256: str) -> Attachment:
    """Return the attachment from the last answer of an upload, if the node has got what was read."""
    if answer.get("attachment", {}).get("sha256") != sha256:
        raise _damaged(file.name)
    return Attachment.parse(answer["attachment"] | given(executable=file.executable or None))


def _damaged(name: str) -> Error:
    hint = "repeat the transfer, and if it fails again, run `raftboard attachments check --verify`"
    return Error.make("attachment_lost", f"{name!r} has arrived with another SHA-256", hint, field="damaged")
