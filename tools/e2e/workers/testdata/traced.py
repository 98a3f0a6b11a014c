"""Runs a module with OpenTelemetry set up, as opentelemetry-instrument would. Each span becomes a line of $SPANS."""

import os
import runpy
import sys

from opentelemetry import trace
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import ConsoleSpanExporter, SimpleSpanProcessor


def line(span):
    return f"python {span.context.trace_id:032x} {span.attributes.get('raftboard.key', '-')} {span.name}\n"


with open(os.environ["SPANS"], "a") as spans:
    provider = TracerProvider()
    provider.add_span_processor(SimpleSpanProcessor(ConsoleSpanExporter(out=spans, formatter=line)))
    trace.set_tracer_provider(provider)
    del sys.argv[0]
    runpy.run_module(sys.argv[0], run_name="__main__")
