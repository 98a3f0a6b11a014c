"""Moves files in pieces. Each is a request of its own, so a transfer continues on any node and needs little memory.

These coroutines, except `_send`, run in the caller's thread. So neither a slow disk nor a callback can hold up the
renewal of a lease, which a background thread sends.
"""

import asyncio
import hashlib
import os
import secrets
from collections import ChainMap
from collections.abc import Callable, Iterable, Sequence
from functools import partial
from pathlib import Path
from typing import BinaryIO

from ._disk import Attach, Found, Hidden, LocalFile, NameSet, Outputs, check_names, find, has_content, make_room
from ._engine import Runner, backoff, now
from ._errors import Error, NotFound
from ._records import Attachment, Object, given
from ._request import Request, get
from ._session import MAX_BODY_BYTES, Session

Progress = Callable[[str, int, int], object]  # It gets a file's name, the bytes that are done, and its size.

LEAST_PIECE = 64 << 10
FIRST_PIECE = 256 << 10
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

    async def _send_piece(self, request: Request) -> Object:
        """Fit the next piece to the link, so that a broken connection costs only seconds."""
        began, size = now(), self._piece_size(request.method)
        answer = await self.send(request)
        took, moved = max(now() - began, 0.001), len(request.piece or ())
        # A short last piece says little about the link, unless it was slow all the same.
        if moved >= size or (moved >= LEAST_PIECE and took > PIECE_TIME):
            fitting = min(int(moved * PIECE_TIME / took), 4 * size, MAX_BODY_BYTES)
            self._session.piece_sizes[request.method] = max(fitting - fitting % LEAST_PIECE, LEAST_PIECE)
        return answer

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
        for file in found:
            if isinstance(file, LocalFile) and file not in self._uploaded:
                self._uploaded[file] = await self._upload(file, UPLOAD_STARTS)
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
                    answer = await self._send_piece(_upload_request(file, done, data, answer.get("resume", "")))
                except NotFound as error:
                    # If the node can no longer resume this upload, begin again, up to `starts` times in all.
                    if error.json.get("field") != "resume" or starts == 1:
                        raise
                    return await self._upload(file, starts - 1)
                done += len(data)
                self._progress(file.name, done, file.size)
        if answer.get("attachment", {}).get("sha256") != digest.hexdigest():
            raise _damaged(file.name)
        return Attachment.parse(answer["attachment"] | given(executable=file.executable or None))

    async def download(self, files: Iterable[tuple[str, Attachment]], directory: Path) -> list[Path]:
        """Save each file under the name that stands beside it."""
        files = list(files)
        planned = self._planned.setdefault(directory, NameSet(directory))
        await self._run.compute(check_names, planned, [name for name, _ in files])
        paths: list[Path] = []
        for name, file in files:
            path = await self._run.compute(make_room, directory, name)
            if await self._run.compute(has_content, path, file):
                self._progress(name, file.size, file.size)
            # Somebody else has chosen the file's name, and must not be able to overwrite the caller's files with it.
            elif os.path.lexists(path):
                raise FileExistsError(f"{str(path)!r} exists with other content: remove it, or use another directory")
            else:
                unfinished = path.with_name(f".raftboard-{secrets.token_hex(8)}")
                try:
                    with open(
                        unfinished, "x+b", opener=partial(os.open, mode=0o777 if file.executable else 0o666)
                    ) as opened:
                        await self._download(name, file, opened)
                    unfinished.replace(path)
                finally:
                    unfinished.unlink(missing_ok=True)
            paths.append(path)
        return paths

    async def _download(self, name: str, file: Attachment, opened: BinaryIO) -> None:
        def write(data: bytes) -> None:
            digest.update(data)
            opened.write(data)
            opened.flush()

        digest, done, query = hashlib.sha256(), 0, {"ref": file.ref, "name": file.name}
        while done < file.size:
            self._progress(name, done, file.size)
            piece = range(done, min(done + self._piece_size("GET"), file.size))
            answer = await self._send_piece(Request("GET", "download", query=query, wait=STORE_TIME, piece=piece))
            await self._run.compute(write, answer["data"])
            done += len(answer["data"])
        if digest.hexdigest() != file.sha256:
            raise _damaged(name)
        await self._run.compute(os.fsync, opened)
        self._progress(name, done, file.size)


def _upload_request(file: LocalFile, offset: int, data: bytes, resume: str) -> Request:
    """Without data, the node only checks the limits."""
    query = {"name": file.name, "size": file.size, "resume": resume or None}
    return Request("POST", "uploads", data, query, STORE_TIME, key="", piece=range(offset, offset + len(data)))


def _damaged(name: str) -> Error:
    hint = "repeat the transfer, and if it fails again, run `raftboard attachments check --verify`"
    return Error.make("attachment_lost", f"{name!r} has arrived with another SHA-256", hint, field="damaged")
