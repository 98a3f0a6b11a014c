"""Refusals and failures."""

from typing import Self

from ._records import Object, Result

# If a lease ends for one of these causes, the worker halts its job. The values are the error messages.
HALTS = {"cancelled": "{} was cancelled", "time_limit": "the attempt at {} exceeded its time limit"}


class Error(Exception):
    """A call failed. Compare `code`, never the text. `json` is the whole problem document."""

    def __init__(self, problem: Object) -> None:
        super().__init__(problem)
        self.json = problem
        self.code: str = problem.get("code") or problem.get("outcome", "")
        self.message: str = problem.get("message") or problem.get("text", "")  # a refused tool has only text
        self._of_upload = False  # A job's transfer of files sets this if the failed request was an upload.
        self.hint: str = problem.get("hint", "")

    @classmethod
    def make(cls, code: str, message: str, hint: str, **more: object) -> Self:
        return cls({"code": code, "message": message, "hint": hint, **more})

    def __str__(self) -> str:
        return f"{self.code}: {self.message}" + (f" ({self.hint})" if self.hint else "")


class Refused(Error):
    """The outcome was not "ok". The `code` says what it was."""

    @property
    def result(self) -> Result:
        """The board's answer. After a conflict it has the current `version` and `value`."""
        return Result.parse(self.json | {"outcome": self.code})


class Conflict(Refused):
    """The key exists, or has changed since the version that the write names."""


class NotGranted(Refused):
    """A claim or a lock was not granted, so its block did not run."""


class NotFound(Error):
    """The board, or something that the call names, does not exist."""


class Forbidden(Error):
    """The credential is missing or invalid, or its roles and scopes do not allow the call."""


class Gone(Error):
    """The revision was compacted, or the board was replaced or has lost acknowledged writes."""


class LeaseLost(Error):
    """The caller does not hold the lease, or can no longer be sure of it."""

    @classmethod
    def halt(cls, key: str, cause: str) -> Self:
        """Make the error for a lease that has ended for one of the causes in HALTS."""
        return cls.make("no_lease", HALTS[cause].format(key), "stop the work", your_lease={"key": key, "cause": cause})

    @property
    def cause(self) -> str:
        """How the lease ended, such as "cancelled" or "time_limit", or "" if that is not known."""
        return str(self.json.get("your_lease", {}).get("cause", ""))


class RateLimited(Error):
    """The call met a limit that passes with time."""

    @property
    def retry_after(self) -> float:
        """The seconds that the node asked the caller to wait."""
        return float(self.json.get("retry_after_ms", 0)) / 1000


class Unavailable(Error):
    """No node answered in time, or the store for files is unavailable. This is always NotDone or UnknownOutcome."""


class NotDone(Unavailable):
    """The request changed nothing, so it is safe to repeat."""


class UnknownOutcome(Unavailable):
    """The write may have been applied, or may still be."""

    @property
    def idempotency_key(self) -> str | None:
        """Repeat the call with this key within an hour, and it is still applied only once."""
        return self.json.get("idempotency_key")


_BY_STATUS = {401: Forbidden, 403: Forbidden, 404: NotFound, 410: Gone, 429: RateLimited}


def refusal(problem: Object) -> Error:
    if problem.get("code") in ("lease_expired", "stale_lease", "no_lease", "not_holder"):
        return LeaseLost(problem)
    if problem.get("code") == "store_unavailable":
        return NotDone(problem)
    return _BY_STATUS.get(problem.get("status", 0), Error)(problem)
