"""A run is one trace, with the real OpenTelemetry and without it.

Each test is a program of its own, because a process can set its tracer only once.
"""

import json
import subprocess
import sys

import pytest
from systems import LACKS_LIBRARIES

needs_opentelemetry = pytest.mark.skipif(LACKS_LIBRARIES, reason="OpenTelemetry is not installed")

TRACE_ID, SPAN_ID = "4bf92f3577b34da6a3ce929d0e0e4736", "00f067aa0ba902b7"
PARENT = f"00-{TRACE_ID}-{SPAN_ID}-01"

SET_UP = """
import asyncio, contextlib, json
from concurrent.futures import ThreadPoolExecutor
from opentelemetry import propagate, trace
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter

trace.set_tracer_provider(provider := TracerProvider())
provider.add_span_processor(SimpleSpanProcessor(exporter := InMemorySpanExporter()))
span = trace.get_tracer("test").start_as_current_span
"""
PRINT_SPANS = '\nprint("[" + ",".join(each.to_json() for each in exporter.get_finished_spans()) + "]")'


@pytest.fixture
def run(start_script):
    def run(script):
        program = start_script(script)
        output, errors = program.communicate(timeout=120)
        assert program.returncode == 0, errors
        assert "Failed to detach" not in errors
        return output

    return run


@pytest.fixture
def spans_of(run):
    return lambda script: json.loads(run(SET_UP + script + PRINT_SPANS))


@pytest.fixture
def post_with_context(binary, node, options, python_environment):
    def post(key):
        flags = f"--endpoints={node.grpc[0]}", f"-b={options['board']}", "--timeout=1m"
        environment = python_environment | {"TRACEPARENT": PARENT, "TRACESTATE": "vendor=abc"}
        subprocess.run([binary, "post", key, "1", *flags], env=environment, check=True, capture_output=True)

    return post


def paths(spans):
    """Name each span with its ancestors. One that has failed ends in the type of its error."""
    by_id = {span["context"]["span_id"]: span for span in spans}

    def path(span):
        return f"{path(by_id[span['parent_id']])} > {span['name']}" if span["parent_id"] in by_id else span["name"]

    failures = [f" ! {span['status']['description']}" if "description" in span["status"] else "" for span in spans]
    return sorted(path(span) + failure for span, failure in zip(spans, failures, strict=True))


BLOCKING = """
def draft(lease):
    with span("model"):
        if lease.attempt == 1:
            raise OSError("secret")
    return "secret"

def job(lease):
    if lease.input == "part":
        return None
    lease.step("plan", list)
    lease.step("draft", draft, lease)
    with ThreadPoolExecutor() as pool:
        lease.wait_for("parts", pool.submit(lease.board.post_to, "claims/parts", "part", child=True).result())

with span("request"):
    board.post("claims/run", "secret")
with span("worker"):
    board.work("claims/**", job, until_empty=True, retry_after=0, time_limit=LIMIT)
"""
ASYNC = """
async def draft(lease):
    with span("model"):
        await asyncio.sleep(0)
        if lease.attempt == 1:
            raise OSError("secret")
    return "secret"

async def job(lease):
    if lease.input == "part":
        return None
    await lease.step("plan", list)
    await lease.step("draft", draft, lease)
    await lease.wait_for("parts", await lease.board.post_to("claims/parts", "part", child=True))

async def main(board):
    with span("request"):
        await board.post("claims/run", "secret")
    with span("worker"):
        await board.work("claims/**", job, until_empty=True, retry_after=0)

asyncio.run(main(raftboard.connect_async(**options)))
"""


@needs_opentelemetry
@pytest.mark.parametrize(
    "script",
    ["LIMIT = None" + BLOCKING, "LIMIT = 600" + BLOCKING, ASYNC],
    ids=["blocking", "in a thread", "async"],
)
def test_a_run_that_fails_waits_and_resumes_is_one_trace_with_one_child(board, spans_of, script):
    spans = spans_of(script)
    run = "request > run claims/**"
    assert paths(spans) == sorted(
        [
            *("request", "worker", f"{run} ! OSError", run, run, f"{run} > run claims/**", f"{run} > step plan"),
            *(f"{run} > step draft ! OSError", f"{run} > step draft > model ! OSError: secret"),
            *(f"{run} > step draft", f"{run} > step draft > model"),
        ]
    )
    assert board.counts("claims/parts/*")["done"] == 1
    ours = [span for span in spans if span["name"].startswith(("run", "step"))]
    assert "secret" not in json.dumps(ours)
    assert {span["kind"] for span in ours if span["name"].startswith("run")} == {"SpanKind.CONSUMER"}
    drafts = [span["attributes"] for span in ours if span["name"] == "step draft"]
    assert drafts[1] == {"raftboard.key": "claims/run", "raftboard.attempt": 2, "raftboard.step": "draft"}


@needs_opentelemetry
def test_each_kind_of_post_begins_a_trace_that_a_batch_keeps_apart(spans_of):
    spans = spans_of("""
board.post("claims/a", 1)
board.post_to("claims/queue", 1)
board.post_all(raftboard.Item(f"claims/list/item-{n}", n) for n in range(2))
board.call_tool("bb_post", {"to": "claims/tool", "items": [{"text": "1"}]})

def job(leases):
    with span("model"):
        return [lease.step("s", list) for lease in leases]

board.work_batch("claims/**", job, size=8, until_empty=True)
""")
    steps = [path for path in paths(spans) if path.endswith("step s")]
    posts = "a", "list/**", "list/**", "queue", "tool"
    assert steps == [f"post claims/{post} > run claims/** > step s" for post in posts]
    assert "model" in paths(spans)


@needs_opentelemetry
def test_a_write_that_posts_an_item_carries_the_current_span(spans_of):
    spans = spans_of("""
with span("request"):
    board.set("claims/set", 1)
    board.txn([{"set": {"key": "claims/txn", "value": 1}}])
board.set("draft", 1)
board.work("claims/*", lambda lease: 1, until_empty=True)
""")
    assert paths(spans) == ["request", "request > run claims/*", "request > run claims/*"]


@needs_opentelemetry
def test_a_run_continues_the_trace_of_another_program(spans_of, post_with_context):
    post_with_context("claims/a")
    (span,) = spans_of('board.work("claims/*", lambda lease: 1, until_empty=True)')
    assert (span["context"]["trace_id"], span["parent_id"]) == (f"0x{TRACE_ID}", f"0x{SPAN_ID}")
    assert "vendor" in span["context"]["trace_state"]


@pytest.mark.parametrize("prelude", ["", pytest.param("import opentelemetry.trace", marks=needs_opentelemetry)])
def test_without_a_tracer_a_job_passes_the_context_of_its_item_on(board, run, post_with_context, prelude):
    post_with_context("claims/a")
    loaded = run(f"""{prelude}
import sys
def job(lease):
    lease.step("s", lambda: lease.board.post("claims/next/own", 1).key)
    board.post("claims/next/outer", 1)
board.work("claims/a*", job, until_empty=True)
board.post("claims/next/none", 1)
print("opentelemetry" in sys.modules)
""")
    assert loaded == f"{bool(prelude)}\n"
    for key, expected in ("own", (PARENT, "vendor=abc")), ("outer", (PARENT, "vendor=abc")), ("none", (None, None)):
        with board.claim(f"claims/next/{key}") as lease:
            assert (lease.json.get("traceparent"), lease.json.get("tracestate")) == expected


def test_a_command_of_a_worker_passes_its_traceparent_on(board, options, python_environment):
    board.post("claims/a", 1)
    script = f"import raftboard\nraftboard.connect(**{options}).post('claims/b', 1)"
    environment = python_environment | {"TRACEPARENT": PARENT, "RAFTBOARD_KEY": "claims/a"}
    subprocess.run([sys.executable, "-c", script], env=environment, check=True)
    with board.claim("claims/b") as lease:
        assert lease.json["traceparent"] == PARENT


@pytest.mark.parametrize("state", ["Not a list", "a=é"])
def test_a_stray_tracestate_keeps_no_post_from_working(board, options, python_environment, state):
    script = f"import raftboard\nraftboard.connect(**{options}).post('claims/b', 1)"
    environment = python_environment | {"TRACEPARENT": PARENT, "TRACESTATE": state, "RAFTBOARD_KEY": "claims/a"}
    subprocess.run([sys.executable, "-c", script], env=environment, check=True)
    with board.claim("claims/b") as lease:
        assert (lease.json["traceparent"], lease.json.get("tracestate")) == (PARENT, None)
