"""The keyword arguments of `work` and `work_batch`, for their overloads.

Those let a type checker refuse a job for `Lease[Ask]` without `input=Ask`, which would get a dict. The one without
`input` comes first, because mypy takes only the first where a method is passed on, as to `asyncio.to_thread`.
"""

from typing import TypedDict

from ._disk import Hidden
from ._worker import Flag


class WorkKeywords(TypedDict, total=False):
    concurrency: int
    ttl: float | None
    until_empty: bool
    max_attempts: int | None
    retry_for: float | None
    retry_after: float | None
    stop: Flag | None
    drain_timeout: float | None
    time_limit: float | None
    keep_failed: bool
    hidden: Hidden
    capture_output: bool


class BlockingWorkKeywords(WorkKeywords, total=False):
    interrupt: bool
