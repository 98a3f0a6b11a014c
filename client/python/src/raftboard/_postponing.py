"""Builds the requests that give an item back for later.

A hook or an older cluster may refuse a detail of such a request, such as its reason or the pause of the worker. The
request is then sent again without that detail, so that the item loses no attempt.
"""

from dataclasses import replace

from . import _features
from ._attempt_log import AttemptLog
from ._causes import disk_limit_of, pause_of, seconds_of, why_postponed
from ._errors import Error
from ._records import Object, decode, encode, given, millis
from ._request import Request, post

NOT_PAUSED = "a worker cannot pause below feature level 5, so the item was postponed for that time instead"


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


def plainer_release(request: Request, refusal: Error) -> Request | None:
    """Return the release without the members that a hook or an older cluster has refused, or None if it has none."""
    old_node = _features.RELEASE_DETAILS.is_missing(refusal)
    if not request.path.endswith("/release"):
        return None
    sent = decode(request.body)
    if "disk_limit" in sent and _features.DISK_LIMITS.is_missing(refusal):
        return replace(request, body=encode(_without(sent, "disk_limit")))
    if not (old_node or refusal.json.get("field") == "hook"):
        return None
    body = _without(sent, "reason", "keeps_output") if old_node else _without(sent, "reason")
    if old_node and "pause_worker_ms" in body:  # The item is delayed for that time instead.
        body["retry_after_ms"] = max(body.get("retry_after_ms", 0), body.pop("pause_worker_ms"))
    return None if body == sent else replace(request, body=encode(body))


def _without(body: Object, *names: str) -> Object:
    return given(**{name: value for name, value in body.items() if name not in names})
