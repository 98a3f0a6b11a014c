"""Uploads and downloads of attachments."""

from collections.abc import Iterable
from pathlib import Path

from ._client import Client
from ._config import File
from ._disk import Attach, Hidden
from ._records import Attachment, attachments_in
from ._request import get
from ._transfer import Progress, Transfer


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
