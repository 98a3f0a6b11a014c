"""Sends the last report of an attempt inside the request that ends its lease, so that it costs no extra commit."""

from collections.abc import Callable, Sequence
from dataclasses import replace

from ._attempt_log import AttemptLog
from ._records import Object, encode
from ._request import Request
from ._session import MAX_BODY_BYTES, Session


async def send_with_reports(
    session: Session, request: Request, bodies: Sequence[tuple[AttemptLog, bytes]], join: Callable[[list[bytes]], bytes]
) -> Object:
    """Send a request that ends leases, with each attempt's last report added to its part of the body.

    A report has an attempt's new output, progress and counts. `bodies` has a pair for each lease: the attempt's log,
    and the JSON object that ends the lease. `join` makes the request's body from such objects. If a report does not get
    through in this way, the session's reporter sends it later.
    """
    reports = session.reporter.last_reports(attempt_log for attempt_log, _ in bodies)
    if not reports:
        return await session.send(request)

    def with_reports() -> bytes:
        # Each report becomes the first member of its object, by replacing the object's opening brace.
        starts = {report.attempt_log: b'{"report":%b,' % encode(report.json) for report in reports}
        return join([starts.get(attempt_log, b"{") + one[1:] for attempt_log, one in bodies])

    # The session calls this if a node or a proxy finds the body too large.
    def without_reports() -> bytes:
        reports.clear()
        return request.body

    if len(body := with_reports()) > MAX_BODY_BYTES:
        return await session.send(request)
    # An earlier report that is still on its way could overwrite the counts with older ones. So the new report of such
    # an attempt does not count as delivered, and the reporter sends it once more.
    in_doubt = {report.attempt_log.handle for report in reports if session.reporter.is_unanswered(report.attempt_log)}
    answer = await session.send(replace(request, body=body, smaller=without_reports))
    in_doubt |= {row.get("lease") for row in answer.get("results", ()) if row.get("outcome") != "ok"}
    if answer["outcome"] == "ok" and not answer.get("replayed"):
        session.reporter.delivered(report for report in reports if report.attempt_log.handle not in in_doubt)
    return answer
