"""A reader of a run ends with exactly the pieces of the steps that count, whatever has failed on the way."""

import asyncio
import gc
import json
import re
import subprocess
import sys
import threading
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from contextvars import copy_context
from dataclasses import replace
from functools import partial

import pytest
from cluster import Cluster
from test_attempts import eventually, work  # noqa: F401

import raftboard
from raftboard import _following, _http, _pieces


def texts(events):
    """Do what a browser would."""
    shown = defaultdict(str)
    for event in events:
        assert event.kind != "gap"
        if event.kind == "piece":
            shown[event.key, event.step] += event.value
        elif event.kind == "reset":
            shown.pop((event.key, event.step), None)
    return {step if key == "claims/run" else f"{key} {step}": text for (key, step), text in shown.items()}


def with_gaps(events):
    """Show a gap as a question mark."""
    return texts(replace(event, kind="piece", value="?") if event.kind == "gap" else event for event in events)


def until(events, condition):
    seen = [next(events)]
    while not condition(seen[-1]):
        seen.append(next(events))
    return seen


def say(lease, text, error=None):
    for letter in text:
        lease.emit(letter)
    if error:
        raise error
    return text


@pytest.fixture
def run(board):
    board.post("claims/run", None)
    return "claims/run"


@pytest.fixture
def streams(monkeypatch):
    """The connections that readers have opened."""
    opened, make = [], _http.Stream.__init__

    def noting(stream, node, connection, response):
        make(stream, node, connection, response)
        opened.append(connection.transport)

    monkeypatch.setattr(_http.Stream, "__init__", noting)
    return opened


def test_each_kind_of_worker_sends_its_pieces_in_order_before_the_end(board, run, work):  # noqa: F811
    def job(lease):
        for value in 'a"', "é\n", {"n": 1}, None, "b", *range(3000):
            lease.emit(value)
        return "report"

    events = board.follow(run)
    work(job)
    events = list(events)
    values = [event.value for event in events if event.kind == "piece"]
    split = values.index({"n": 1})
    assert ["".join(values[:split]), *values[split:]] == ['a"é\n', {"n": 1}, None, "b", *range(3000)]
    assert (events[-1].kind, events[-1].state, events[-1].result) == ("end", "done", "report")
    head, kind, data, *rest = events[-1].sse().split("\n")
    assert (head, kind, rest) == (f"id: {events[-1].cursor}", "event: end", ["", ""])
    assert json.loads(data.removeprefix("data: ")) == events[-1].json


def test_steps_that_fail_wait_or_are_skipped_leave_their_last_pieces(board, run):
    def outer(lease):
        say(lease, "before ")
        lease.step("inner", say, lease, "inside")
        return say(lease, "after")

    def job(lease):
        say(lease, "top")
        lease.step("outer", outer, lease)
        with suppress(OSError):
            lease.step("given up", say, lease, "never", OSError())
        try:
            lease.step("retried", say, lease, "wrong", OSError())
        except OSError:
            lease.step("retried", say, lease, "right")
        lease.step("late", say, lease, f"attempt {lease.attempt}", OSError() if lease.attempt == 1 else None)
        lease.wait_for("part", lease.board.post("claims/part", 1, child=True))

    with ThreadPoolExecutor() as pool:
        live = pool.submit(texts, board.follow(run, children=True))
        options = {"until_empty": True, "retry_after": 0}
        board.work("claims/*", lambda lease: say(lease, "child") if lease.input else job(lease), **options)
    expected = {"": "top", "outer": "before after", "inner": "inside", "retried": "right", "late": "attempt 2"}
    assert live.result() == expected | {"claims/part ": "child"}
    assert texts(board.follow(run)) == expected


def test_a_killed_worker_leaves_only_its_stored_steps(board, run, start_script):
    worker = start_script("""
def draft(lease):
    lease.emit("half a sen")
    lease.wait_lost()
def job(lease):
    lease.step("plan", lease.emit, "the plan")
    lease.step("draft", draft, lease)
board.work("claims/*", job, ttl=2)
""")
    events = board.follow(run)
    seen = until(events, lambda event: event.value == "half a sen")
    worker.kill()
    steps = {"plan": "not again", "draft": "a sentence"}
    board.work("claims/*", lambda lease: [lease.step(n, say, lease, steps[n]) for n in steps], until_empty=True)
    assert texts([*seen, *events]) == {"plan": "the plan", "draft": "a sentence"}


def test_threads_emit_for_their_steps_or_are_refused(board, run):
    both = threading.Barrier(2)

    def beside(lease, pool, name):
        both.wait(60)
        with pytest.raises(ValueError, match="cannot tell which of the running steps"):
            pool.submit(lease.emit, "unclear").result()
        both.wait(60)
        return pool.submit(copy_context().run, say, lease, name * 500).result()

    with board.claim(run) as lease, ThreadPoolExecutor(4) as pool:
        lease.step("alone", lambda: pool.submit(say, lease, "from a pool").result())
        list(pool.map(lambda name: lease.step(name, beside, lease, pool, name), "ab"))
        lease.complete()
    assert texts(board.follow(run)) == {"alone": "from a pool", "a": "a" * 500, "b": "b" * 500}


def test_tasks_emit_for_their_steps_and_an_emitter_that_outlives_a_failure_is_ignored(board, run, options):
    async def job(lease):
        async def slowly(text, emit=lease.emit):
            for letter in text:
                emit(letter)
                await asyncio.sleep(0)

        async def fail():
            stray.append(asyncio.create_task(slowly("x" * 50, lease.emitter())))
            await slowly("wrong")
            raise OSError

        async def again():
            await slowly("right")
            await stray[0]

        stray = []
        await asyncio.gather(*(lease.step(name, slowly, name * 100) for name in "ab"))
        with suppress(OSError):
            await lease.step("c", fail)
        await lease.step("c", again)
        await lease.step("d", asyncio.to_thread, say, lease, "thread")

    asyncio.run(raftboard.connect_async(**options).work("claims/*", job, until_empty=True))
    assert texts(board.follow(run)) == {"a": "a" * 100, "b": "b" * 100, "c": "right", "d": "thread"}


@pytest.mark.parametrize(
    ("bind", "expected"),
    [
        (lambda lease: lease.emit, {"draft": "right?!", "": "?"}),
        (lambda lease: partial(copy_context().run, lease.emit), {"draft": "right?!", "": "?"}),
        (lambda lease: lease.emitter(), {"draft": "right!"}),
    ],
)
def test_a_thread_that_outlives_its_failed_step_adds_nothing_to_the_retry(board, run, bind, expected):
    def fail():
        leftovers.append(bind(lease))
        say(lease, "wrong", OSError())

    def again():
        pool.submit(lease.emitter(), "right").result()
        list(pool.map(leftovers[0], ["late"]))
        lease.emit("!")

    leftovers = []
    with board.claim(run) as lease, ThreadPoolExecutor() as pool:
        with suppress(OSError):
            lease.step("draft", fail)
        pool.submit(leftovers[0], "between").result()
        lease.step("draft", again)
        lease.complete()
    assert with_gaps(board.follow(run)) == expected


@pytest.mark.parametrize("second", ["two", ""])
def test_overlapping_calls_of_one_name_leave_a_gap(board, run, options, second):
    async def job(lease):
        async def first():
            lease.emit("one")
            await lease.step("inner", say, lease, "")
            await asyncio.create_task(lease.step("draft", say, lease, second), context=outside)

        outside = copy_context()
        await lease.step("draft", first)
        await asyncio.gather(lease.step("quiet", asyncio.sleep, 0), lease.step("quiet", asyncio.sleep, 0))

    asyncio.run(raftboard.connect_async(**options).work("claims/*", job, until_empty=True, max_attempts=1))
    assert with_gaps(board.follow(run)) == {"draft": "?"}


def test_a_step_that_is_stored_from_its_kept_value_has_a_gap(board, run, configure):
    def draft(lease):
        lease.emit(f"attempt {lease.attempt}")
        return "x" * 5000

    def job(lease):
        return len(lease.step("draft", draft, lease))

    configure("max_value_bytes=1000")
    with pytest.raises(raftboard.Stuck):
        board.work("claims/*", job, until_empty=True)
    configure("max_value_bytes=10000")
    board.retry(run)
    board.work("claims/*", job, until_empty=True)
    assert (with_gaps(board.follow(run)), board.result(run)) == ({"draft": "?"}, 5000)


def no_key_left():
    refusal = json.dumps({"code": "limit_idempotency_keys", "status": 429, "retry_after_ms": 3_600_000}).encode()
    head = b"HTTP/1.1 429 Too Many Requests\r\nContent-Type: application/problem+json\r\nContent-Length: %d\r\n\r\n"
    return head % len(refusal) + refusal


def test_pieces_wait_while_the_board_has_no_idempotency_key_left(board, run, relay):
    with relay.board.claim(run) as lease:
        relay.own_answers_for = b"once"
        relay.own_answers += [no_key_left()] * 3
        lease.step("draft", lease.emit, "once")
        lease.complete()
    assert (texts(board.follow(run)), relay.own_answers) == ({"draft": "once"}, [])


def test_a_lane_for_which_the_board_has_no_room_hides_no_other(board, run, relay):
    def write_in_another_lane(request):
        if b"facts/a" in request and not relay.own_answers_for:
            relay.own_answers_for = re.search(rb"lane:\w+:", request)[0]
            relay.board.append("facts/b", 1)
        return True

    with relay.board.claim(run) as lease:
        relay.on_answer = write_in_another_lane
        relay.board.append("facts/a", 1)
        relay.own_answers += [no_key_left()] * 4
        lease.step("draft", lease.emit, "once")
        lease.complete()
    assert (texts(board.follow(run)), len(relay.own_answers)) == ({"draft": "once"}, 3)


def test_a_worker_whose_waits_get_no_idempotency_key_ends_with_its_queue(board, run, relay, monkeypatch):
    monkeypatch.setattr("raftboard._worker.STOP_POLL", 1)  # A refusal takes less.
    relay.own_answers_for = b'"wait_ms"'
    relay.own_answers += [no_key_left()] * 4
    relay.board.work("claims/*", lambda lease: lease.emit("once"), until_empty=True)
    assert texts(board.follow(run)) == {"": "once"}
    assert relay.own_answers


def test_pieces_that_a_proxy_refuses_leave_a_gap(board, run, relay):
    with relay.board.claim(run) as lease:
        relay.own_answers_for = b"xxxx"
        relay.own_answers.append(b"HTTP/1.1 413 Too Large\r\nContent-Length: 0\r\n\r\n")
        lease.step("draft", lease.emit, "x" * 5000)
        lease.complete()
    assert with_gaps(board.follow(run)) == {"draft": "?"}


def test_a_piece_that_cannot_be_sent_fails_only_its_call(board, run):
    largest = "x" * (_pieces.MAX_PIECE_BYTES - 2)
    with board.claim(run) as lease:
        with pytest.raises(raftboard.Error, match=r"too_large.*smaller pieces"):
            lease.emit(largest + "x")
        with pytest.raises(TypeError, match="JSON"):
            lease.emit(object())
        for _ in range(12):
            lease.emit(largest)
        lease.complete("stored")
        with pytest.raises(raftboard.LeaseLost):
            lease.emit("late")
    assert (texts(board.follow(run)), board.result(run)) == ({"": largest * 12}, "stored")


def test_a_full_board_leaves_a_gap_and_still_stores_the_result(board, run, configure):
    def job(lease):
        with suppress(OSError):
            lease.step("draft", say, lease, "wrong", OSError())
        lease.step("draft", lease.emit, "x" * 60_000)
        with pytest.raises(raftboard.Error, match="limit_board_bytes"):
            lease.emit("next")
        return "stored"

    configure("max_board_bytes=40000")
    board.work("claims/*", job, until_empty=True, max_attempts=1)
    events = [event for event in board.follow(run) if event.kind != "state"]
    assert [(event.kind, event.step, event.result) for event in events[-2:]] == [
        ("gap", "draft", None),
        ("end", "", "stored"),
    ]
    assert texts(events[:-2]) == {}


@pytest.mark.parametrize("by_worker", [False, True])
def test_a_piece_that_the_board_would_refuse_fails_its_own_call(board, run, by_worker):
    deepest = '"[\\' * 99
    for _ in range(64):
        deepest = [deepest]
    wide = [{"a": ["\0"]}] * 99

    def job(lease):
        lease.emit(deepest)
        for unfit in [deepest], {"a": {1: "one", "1": "the same name"}}, "\ud83d":
            with pytest.raises(TypeError, match="emit takes a JSON value"):
                lease.emit(unfit)
        lease.emit(wide)
        lease.complete()

    if by_worker:
        board.work("claims/*", job, until_empty=True, max_attempts=1)
    else:
        with board.claim(run) as lease:
            job(lease)
    assert [event.value for event in board.follow(run) if event.kind == "piece"] == [deepest, wide]


def test_an_inner_step_that_outlives_a_failed_one_keeps_its_whole_text(board, run, options):
    async def job(lease):
        async def slow():
            lease.emit("first half, ")
            has_begun.set()
            await has_failed.wait()
            lease.emit("second half")

        async def broken():
            await has_begun.wait()
            if lease.attempt == 1:
                raise OSError

        has_begun, has_failed = asyncio.Event(), asyncio.Event()
        if lease.attempt > 1:
            has_begun.set()
        try:
            await lease.step("outer", lambda: asyncio.gather(lease.step("slow", slow), lease.step("broken", broken)))
        finally:
            has_failed.set()

    asyncio.run(raftboard.connect_async(**options).work("claims/*", job, until_empty=True, retry_after=0))
    assert texts(board.follow(run)) == {"slow": "first half, second half"}


@pytest.mark.parametrize("ending", ["cancels", "returns", "completes"])
def test_a_step_that_loses_a_race_leaves_no_pieces(board, run, options, ending):
    async def job(lease):
        async def slow():
            has_begun.set()
            while True:
                lease.emit("half ")
                await asyncio.sleep(0)

        async def quick():
            await has_begun.wait()
            return say(lease, "whole")

        has_begun = asyncio.Event()
        loser = asyncio.create_task(lease.step("slow", slow))
        await lease.step("quick", quick)
        if ending == "cancels":
            loser.cancel()
        if ending == "completes":
            await lease.complete()

    asyncio.run(raftboard.connect_async(**options).work("claims/*", job, until_empty=True, max_attempts=1))
    assert texts(board.follow(run)) == {"quick": "whole"}


def test_a_step_may_complete_its_item_and_a_loser_without_its_pieces_is_not_stored(board, run):
    has_begun, may_end = threading.Event(), threading.Event()

    def slow(lease):
        lease.emit("half")
        has_begun.set()
        may_end.wait(60)

    def last(lease):
        lease.emit("whole")
        with pytest.raises(raftboard.Error, match="too_large"):
            lease.complete("x" * 2_000_000)

    with board.claim(run) as lease, ThreadPoolExecutor() as pool:
        loser = pool.submit(lease.step, "slow", slow, lease)
        has_begun.wait(60)
        lease.step("last", last, lease)
        may_end.set()
        loser.result()
        assert [step.name for step in board.steps(run)] == ["last"]
        lease.complete()
    assert texts(board.follow(run)) == {"last": "whole"}


def test_a_tool_that_ends_the_item_goes_behind_its_pieces(board, run, monkeypatch):
    def job(lease):
        lease.emit("all of it")
        lease.board.call_tool("bb_finish", {"lease": lease.handle, "action": "complete", "content": "by the model"})

    monkeypatch.setattr(_pieces, "TICK", 1e9)
    board.work("claims/*", job, until_empty=True, max_attempts=1)
    assert (texts(board.follow(run)), board.result(run)) == ({"": "all of it"}, "by the model")


def test_a_worker_that_stops_stores_no_step_whose_pieces_are_in_doubt(board, run, relay, connect):
    def draft(lease):
        relay.on_answer = lambda request: b'"emit"' not in request
        stop.set()
        return say(lease, "unsure")

    stop = threading.Event()
    with suppress(raftboard.Unavailable):
        connect(url=relay.url, timeout=2).work(
            "claims/*", lambda lease: lease.step("a", draft, lease), stop=stop, ttl=9
        )
    assert not list(board.steps(run))
    board.work("claims/*", lambda lease: lease.step("a", say, lease, "sure"), until_empty=True)
    assert texts(board.follow(run)) == {"a": "sure"}


@pytest.mark.parametrize("by_worker", [False, True])
def test_a_lost_answer_doubles_no_piece(board, run, relay, by_worker):
    def job(lease):
        relay.lose_first_answers()
        lease.step("a", say, lease, "once")
        say(lease, "only")
        lease.complete()
        relay.on_answer = lambda request: True

    if by_worker:
        relay.board.work("claims/*", job, until_empty=True)
    else:
        with relay.board.claim(run) as lease:
            job(lease)
    assert texts(board.follow(run)) == {"a": "once", "": "only"}


def test_in_an_outage_emit_raises_at_its_bound_and_loses_nothing(board, run, relay, monkeypatch):
    monkeypatch.setattr(_pieces, "MAX_UNSENT_BYTES", 1000)
    monkeypatch.setattr("raftboard._emitting._patience", lambda hold: 0)
    taken = 0
    with relay.board.claim(run) as lease:
        relay.cut_off = True
        with pytest.raises(raftboard.NotDone, match="has not taken yet"):
            while taken < 100:
                lease.emit("x" * 100)
                taken += 1
        relay.cut_off = False
        lease.complete()
    assert texts(board.follow(run)) == {"": "x" * 100 * taken}


def test_a_fast_job_waits_for_room(board, run, monkeypatch):
    monkeypatch.setattr(_pieces, "MAX_UNSENT_BYTES", 1000)
    board.work("claims/*", lambda lease: say(lease, "0123456789" * 1000), until_empty=True)
    assert texts(board.follow(run)) == {"": "0123456789" * 1000}


def test_a_program_under_the_command_line_sends_its_pieces_before_it_ends(
    board, run, binary, node, options, python_environment
):
    script = "import raftboard\nwith raftboard.connect().adopt() as lease:\n    lease.emit('hello')"
    flags = f"--endpoints={node.grpc[0]}", f"-b={options['board']}", "--timeout=1m", "--until-empty"
    environment = python_environment | {"RAFTBOARD_URL": options["url"]}
    command = [binary, "work", "claims/*", *flags, "--", sys.executable, "-c", script]
    subprocess.run(command, env=environment, check=True, timeout=120)
    assert texts(board.follow(run)) == {"": "hello"}


@pytest.mark.skipif(sys.platform == "win32", reason="the job is a shell script")
def test_a_program_that_outlives_its_step_of_the_command_line_leaves_a_gap(
    board, run, binary, node, options, python_environment, tmp_path
):
    script = "import raftboard\nwith raftboard.connect().adopt() as lease:\n    lease.emit('late')"
    job = """mkfifo go over
    "$BIN" step draft -- sh -c '(read _ <go; "$PYTHON" -c "$SCRIPT"; echo >over) >/dev/null & exit 1'
    "$BIN" step draft -- sh -c 'echo >go; read _ <over; "$BIN" emit --text right'"""
    flags = f"--endpoints={node.grpc[0]}", f"-b={options['board']}", "--timeout=1m", "--until-empty"
    variables = {"RAFTBOARD_URL": options["url"], "BIN": str(binary), "PYTHON": sys.executable, "SCRIPT": script}
    command = [binary, "work", "claims/*", *flags, "--", "sh", "-c", job]
    subprocess.run(command, env=python_environment | variables, cwd=tmp_path, check=True, timeout=120)
    assert with_gaps(board.follow(run)) == {"draft": "?right", "": "?"}


def test_a_node_of_a_resumable_graph_emits_inside_a_step(board, run):
    graphs = pytest.importorskip("langgraph.graph")
    from raftboard.langgraph import RaftboardSaver

    def job(lease):
        def node(state):
            with pytest.raises(ValueError, match=r"inside a lease.step of the node"):
                lease.emit("lost")
            lease.step("draft", say, lease, "kept")

        saver = RaftboardSaver(board)
        graph = graphs.StateGraph(dict).add_node("write", node).set_entry_point("write")
        saver.run("main", graph.compile(checkpointer=saver), {"a": 1})

    board.work("claims/*", job, until_empty=True, max_attempts=1)
    assert texts(board.follow(run)) == {"draft": "kept"}


def test_a_missing_key_or_a_bad_cursor_raises_before_the_first_event(board, run, options):
    async def follow(key, **query):
        await raftboard.connect_async(**options).follow(key, **query)

    for begin in board.follow, lambda key, **query: asyncio.run(follow(key, **query)):
        with pytest.raises(raftboard.NotFound):
            begin("claims/none")
        with pytest.raises(raftboard.Error, match="bad_request"):
            begin(run, after="nonsense")


def test_a_reader_goes_on_behind_each_cursor(board, run):
    def job(lease):
        for name in "abc":
            lease.step(name, say, lease, name)
        raise raftboard.Permanent("no use")

    with suppress(raftboard.Stuck):
        board.work("claims/*", job, until_empty=True)
    events = list(board.follow(run))
    assert events[-1].state == "parked" and events[-1].reason.endswith("no use")
    for index, event in enumerate(events[:-1]):
        assert texts([*events[: index + 1], *board.follow(run, after=event.cursor)]) == {name: name for name in "abc"}
    assert [event.kind for event in board.follow(run, after=events[-1].cursor)] == ["end"]


def test_a_reader_ends_with_an_error_if_its_item_is_erased(board, run, node, options):
    events = board.follow(run)
    next(events)
    with node.operator(board=options["board"], name="alice") as operator:
        operator.erase(run)
    with suppress(raftboard.NotFound):
        assert [event.kind for event in events][-1] == "end"


def test_a_reader_moves_to_another_node_without_a_gap_or_a_repeat(binary, tmp_path):
    with Cluster(binary, tmp_path) as cluster:
        leader = cluster.leader()
        with (
            cluster.operator(cluster.urls_from(leader)) as reader,
            cluster.operator(cluster.urls_from(leader)) as board,
        ):
            board.post("claims/run", None)
            events, seen = reader.follow("claims/run"), []

            def draft(lease):
                say(lease, "before.")
                seen.extend(until(events, lambda event: event.kind == "piece" and event.value.endswith(".")))
                say(lease, " during")
                cluster.kill(leader)
                say(lease, " after")

            board.work("claims/*", lambda lease: lease.step("draft", draft, lease), until_empty=True)
            seen += events
    assert texts(seen) == {"draft": "before. during after"}
    assert "reset" not in [event.kind for event in seen]


def test_a_reader_leaves_a_connection_that_has_fallen_silent(board, run, streams, monkeypatch):
    monkeypatch.setattr(_following, "LOOK_AFTER", 0.05)
    monkeypatch.setattr(_following, "LONGEST_SILENCE", 0.2)
    events = board.follow(run)
    raftboard._engine.engine().loop.call_soon_threadsafe(streams[0].pause_reading)
    board.work("claims/*", lambda lease: say(lease, "heard"), until_empty=True)
    assert texts(events) == {"": "heard"}
    assert len(streams) > 1


def test_a_reader_that_is_abandoned_closes_its_connection(board, run, options, streams):
    async def main(board):
        async for _ in board.follow(run):
            break
        async with board.follow(run) as kept:
            await anext(kept)
        cancelled = await board.follow(run)
        with suppress(TimeoutError):
            async with asyncio.timeout(0.05):
                async for _ in cancelled:
                    pass
        return kept, cancelled

    gc.disable()  # A reader must not have to wait for the collector.
    try:
        for _ in board.follow(run):
            break
        with board.follow(run) as kept:
            pass
        still_referenced = asyncio.run(main(raftboard.connect_async(**options)))
        assert len(streams) == 5
        eventually(lambda: all(stream.is_closing() for stream in streams))
    finally:
        gc.enable()
    assert (list(kept), len(still_referenced)) == ([], 2)


def test_a_thousand_readers_need_no_threads(board, run, options):
    if sys.platform != "win32":
        import resource

        soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (max(soft, min(hard, 4096)), hard))

    async def read(events):
        return texts([event async for event in events])

    async def job(lease):
        threads.append(threading.active_count())
        say(lease, "to all")

    async def main(board):
        readers = await asyncio.gather(*(board.follow(run) for _ in range(1000)))
        return await asyncio.gather(board.work("claims/*", job, until_empty=True), *map(read, readers))

    threads = [threading.active_count()]
    _, *seen = asyncio.run(main(raftboard.connect_async(**options)))
    assert seen == [{"": "to all"}] * 1000
    assert threads[1] < threads[0] + 10
