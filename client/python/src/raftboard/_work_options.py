"""The options that `work` and `work_batch` share, both on Board and on AsyncBoard."""

from collections.abc import Mapping
from dataclasses import dataclass, fields
from typing import Any, Protocol, Self

from ._disk import Hidden, check_hidden
from ._retrying import check_retry_for


class Flag(Protocol):
    """An Event of threading, asyncio or multiprocessing."""

    def is_set(self) -> bool: ...


@dataclass(frozen=True, kw_only=True)
class WorkOptions:
    """`AsyncBoard.work` explains each option."""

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

    @classmethod
    def from_arguments(cls, arguments: Mapping[str, Any]) -> Self:
        """Pick the options by name from the `locals()` of a method that has a parameter for each."""
        return cls(**{field.name: arguments[field.name] for field in fields(cls)})

    def check(self) -> None:
        if self.concurrency < 1:
            raise ValueError("concurrency must be 1 or more")
        if not (self.drain_timeout or 0) >= 0:  # This also refuses NaN.
            raise ValueError("drain_timeout must be 0 or more seconds")
        check_hidden(self.hidden)
        check_retry_for(self.retry_for, self.max_attempts, self.retry_after)
