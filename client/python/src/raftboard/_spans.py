"""Passes an item's W3C trace context on, and makes runs, steps and posts spans of OpenTelemetry.

A program that has not imported OpenTelemetry cannot have set up a tracer. So this module uses the library only if the
program has loaded it, and otherwise costs nothing. A span gets no values, and so no text of an exception.
"""

import os
import re
import sys
from collections.abc import Callable, Iterator, Mapping
from contextlib import AbstractContextManager, contextmanager, nullcontext, suppress
from importlib import import_module
from typing import Any, NamedTuple

from ._causes import is_suspension
from ._config import setting
from ._engine import T
from ._records import Object
from ._variables import Variable

_PARENT = re.compile(r"00-(?!0{32})[0-9a-f]{32}-(?!0{16})[0-9a-f]{16}-[0-9a-f]{2}")
_STATE_MEMBER = re.compile(r"[a-z0-9][a-z0-9_*/@-]*=[ -+\--<>-~]+")
_NO_SPAN = nullcontext()


class TraceContext(NamedTuple):
    """The headers traceparent and tracestate."""

    parent: str = ""
    state: str = ""

    @property
    def trace_id(self) -> str:
        return self.parent[3:35]


NO_CONTEXT = TraceContext()

context_of_post: Variable[TraceContext] = Variable("raftboard_trace", default=NO_CONTEXT)


def context_in(grant: Object) -> TraceContext:
    return TraceContext(grant["traceparent"], grant.get("tracestate", "")) if "traceparent" in grant else NO_CONTEXT


def inherited_context() -> TraceContext:
    """Return the context of the item for which `raftboard work` has started this process."""
    parent = os.environ.get("TRACEPARENT", "")
    if not (setting(None, "KEY") and _PARENT.fullmatch(parent)):
        return NO_CONTEXT
    members = map(str.strip, os.environ.get("TRACESTATE", "").split(","))
    return TraceContext(parent, ",".join(filter(_STATE_MEMBER.fullmatch, members)))  # Any other would fail the post.


def _api() -> Any:
    api = sys.modules.get("opentelemetry.trace")
    return api if hasattr(api, "use_span") else None  # Another thread may be in the middle of the import.


def is_tracing() -> bool:
    return _api() is not None


def _context_of(span: Any) -> TraceContext:
    ids = span.get_span_context()
    if not ids.is_valid:
        return NO_CONTEXT
    state = ids.trace_state.to_header() if ids.trace_state else ""
    return TraceContext(f"00-{ids.trace_id:032x}-{ids.span_id:016x}-{ids.trace_flags:02x}", state)


def _current() -> TraceContext:
    return _context_of(api.get_current_span()) if (api := _api()) else NO_CONTEXT


def _current_within(job: TraceContext) -> TraceContext:
    """Return the caller's context if it is in the job's trace. A pool's thread has none, or that of another job."""
    current = _current()
    return current if not job.parent or current.trace_id == job.trace_id else job


class Span:
    """A span that has begun. Make one only if `is_tracing`."""

    def __init__(self, name: str, kind: str, parent: TraceContext, attributes: Mapping[str, str | int]) -> None:
        api = self._api = _api()
        self._span = api.get_tracer("raftboard").start_span(name, self._holding(parent), api.SpanKind[kind], attributes)
        self.context = _context_of(self._span) if self._span.get_span_context().is_valid else parent

    def _holding(self, parent: TraceContext) -> Any:
        """Return a context of OpenTelemetry with this parent, or with none even if the caller is inside a span."""
        if parent == _current():
            return None
        empty = self._api.set_span_in_context(self._api.INVALID_SPAN)
        propagator = import_module("opentelemetry.trace.propagation.tracecontext").TraceContextTextMapPropagator()
        return propagator.extract({"traceparent": parent.parent, "tracestate": parent.state}, empty)

    def as_current(self) -> AbstractContextManager[object]:
        return _using(self._span)

    def end(self, error_type: str = "") -> None:
        if error_type:
            self._span.set_attribute("error.type", error_type)
            self._span.set_status(self._api.StatusCode.ERROR, error_type)
        self._span.end()

    @contextmanager
    def around(self) -> Iterator[None]:
        error_type = ""
        try:
            with self.as_current():
                yield
        except BaseException as error:
            error_type = "" if is_suspension(error) else type(error).__name__
            raise
        finally:
            self.end(error_type)


def _using(span: Any) -> AbstractContextManager[object]:
    using: AbstractContextManager[object] = _api().use_span(span, record_exception=False, set_status_on_exception=False)
    return using


def outside_spans() -> AbstractContextManager[object]:
    return _using(_api().INVALID_SPAN)


def attributes_of(grant: Object) -> dict[str, str | int]:
    return {f"raftboard.{name}": grant[name] for name in ("key", "attempt") if name in grant}


def step_span(name: str, grant: Object, job: TraceContext) -> AbstractContextManager[None]:
    if not is_tracing():
        return _NO_SPAN
    attributes = attributes_of(grant) | {"raftboard.step": name}
    return Span(f"step {name}", "INTERNAL", _current_within(job), attributes).around()


def in_current_span(job: Callable[[], T]) -> Callable[[], T]:
    """Give a job the caller's span in another thread."""
    if not (api := _api()):
        return job
    span = api.get_current_span()

    def run() -> T:
        with _using(span):
            return job()

    return run


@contextmanager
def traced_post(name: str, job: TraceContext, around: TraceContext) -> Iterator[None]:
    """Make the posts of the block carry a context, so that all runs of their items are in one trace.

    `job` is the context of the job that the post is made for. `around` serves if the caller has no span.
    If there is no context, a post with a `name` begins a trace.
    """
    context = _current_within(job)
    if not context.parent:
        context = around
    begins_trace = bool(name) and not context.parent and is_tracing()
    span = Span(f"post {name}", "PRODUCER", NO_CONTEXT, {}) if begins_trace else None
    token = context_of_post.set(span.context if span else context)
    try:
        with span.around() if span else _NO_SPAN:
            yield
    finally:
        with suppress(ValueError):  # The collector of garbage closes an abandoned coroutine in another context.
            context_of_post.reset(token)
