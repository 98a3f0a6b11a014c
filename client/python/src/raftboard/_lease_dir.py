"""The directory in which the processes of one lease leave notes for each other. The board sees only one holder."""

import hashlib
import os
import shutil
import tempfile
from contextlib import suppress
from pathlib import Path

from ._config import setting


def lease_dir(handle: str) -> Path:
    """Return the directory, and make it if needed. Under `raftboard work` it is that of the job."""
    of_job = Path(setting(None, "IN")).parent
    if of_job.name.startswith("raftboard-files-") and os.access(of_job, os.W_OK):
        return of_job
    (temporary := _temporary_dir(handle)).mkdir(0o700, exist_ok=True)
    return temporary


def remove_lease_dir(handle: str) -> None:
    with suppress(OSError):  # Hardly any lease has one.
        shutil.rmtree(_temporary_dir(handle))


def _temporary_dir(handle: str) -> Path:
    name = hashlib.sha256(handle.encode()).hexdigest()[:32]
    return Path(tempfile.gettempdir(), f"raftboard-lease-{name}")  # As in client/typescript/src/job-posts.ts.
