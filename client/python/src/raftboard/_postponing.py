"""Builds the requests that give an item back for later."""

from dataclasses import replace

from ._attempt_log import AttemptLog
from ._causes import disk_limit_of, pause_of, seconds_of, why_postponed
from ._errors import Error
from ._records import decode, encode, millis
from ._request import Request, post


def release_later(
    attempt_log: AttemptLog, delay: float | str | None, pause: float | str | None, reason: str
) -> Request:
    # `delay` holds back the item, and `pause` holds back the worker. The nodes read 0 as "not given", so 0 is sent as a
    # small time instead.
    return post(
        f"claims/{attempt_log.handle}/release",
        retry_after_ms=None if delay is None else millis(seconds_of(delay)) or 1,
        pause_worker_ms=None if pause is None else millis(seconds_of(pause)) or 1000,
        reason=attempt_log.line(reason) or None,
        keeps_output=attempt_log.keeps_output or None,
    )


def release_for(attempt_log: AttemptLog, cause: BaseException, delay: float) -> Request:
    if limit := disk_limit_of(cause):
        path, reason = f"claims/{attempt_log.handle}/release", attempt_log.line(str(cause))
        return post(path, retry_after_ms=millis(delay), disk_limit=limit, reason=reason)
    pause = pause_of(cause)
    # If the delay is just the worker's pause, the item itself is not delayed, so that other workers can take it.
    return release_later(attempt_log, None if delay == pause else delay, pause, why_postponed(cause))


def release_until_budget(attempt_log: AttemptLog) -> Request:
    """Give back an item whose job would have to run again although its budget is spent.

    The board has granted the item only so that this machine could store the output that an earlier attempt has kept.
    """
    reason = "its job has to run again, so it waits for its budget"
    return post(f"claims/{attempt_log.handle}/release", retry_after_ms=1, needs_job=True, reason=reason)


def without_rejected_reason(request: Request, refusal: Error) -> Request | None:
    """If a hook may have rejected the reason of a release, return the release without it, which saves the attempt."""
    if refusal.json.get("field") != "hook" or not request.path.endswith("/release"):
        return None
    body = decode(request.body)
    return replace(request, body=encode(body)) if body.pop("reason", None) else None
