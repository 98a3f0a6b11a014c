import os
import shutil
import signal
import socket
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from itertools import islice
from pathlib import Path

import pytest
from cluster import Cluster
from refusals import refused
from systems import needs_fork, needs_unix

import raftboard


@pytest.fixture(scope="module")
def cluster(binary, tmp_path_factory):
    with Cluster(binary, tmp_path_factory.mktemp("cluster")) as cluster:
        yield cluster


def client(cluster, *flags, first=0):
    return raftboard.connect(
        cluster.urls_from(first), token=cluster.token("w", *flags), cacert=cluster.cacert, timeout=60
    )


def values(board, key):
    return [entry.value for entry in board.entries(key)]


def test_calls_share_a_connection_and_a_lane(relay):
    for n in range(30):
        relay.board.append("facts/a", n)
    events = relay.board.watch("facts/a", after_rev=0, timeout=0)
    assert len({event.json["idempotency_key"][:-12] for event in events}) == 1
    assert relay.connections < 10  # A stalled machine causes a few retries.


def test_every_kind_of_write_is_applied_once_when_its_answer_is_lost(board, relay):
    relay.lose_first_answers()
    lossy = relay.board
    assert lossy.append("facts/a", 1).replayed
    assert lossy.mutate("draft", lambda n: n + 1, default=0).version == 1
    assert lossy.delete("draft", if_version=1)
    assert lossy.post_all(raftboard.Item(f"claims/{n}", n) for n in range(2)).posted == 2
    with lossy.claim(next="claims/*") as lease:
        assert (lease.key, lease.input, lease.attempt) == ("claims/0", 0, 1)
        lease.complete("done")
    assert lossy.say("hello").version == 1
    assert lossy.define_phase("a")
    with lossy.lock_phase("a") as lock:
        assert lock.write({"x": 1}) and lock.write({"x": 2}) and lock.complete()
    lossy.memory({"command": "create", "path": "/shared_memory/a", "file_text": "first\n"})
    lossy.memory({"command": "insert", "path": "/shared_memory/a", "insert_line": 1, "insert_text": "second\n"})
    assert board.memory({"command": "view", "path": "/shared_memory/a"}).count("second") == 1
    assert values(board, "facts/a") == [1]
    assert board.counts("claims/*")["ready"] == 1


def test_an_unknown_write_can_be_repeated_with_its_key(board, connect, relay):
    relay.on_answer = lambda request: False
    hasty, key = connect(url=relay.url, timeout=0.2), None
    while not key:  # On a stalled machine the time may run out before anything is sent.
        with pytest.raises(raftboard.Unavailable) as failure:
            hasty.append("facts/a", 1)
        key = isinstance(failure.value, raftboard.UnknownOutcome) and failure.value.idempotency_key
    with pytest.raises(raftboard.Unavailable):
        hasty.append("facts/b", "a later write must not retire the key")
    with pytest.raises(raftboard.NotDone):
        hasty.get("facts/a")
    assert board.append("facts/a", 1, idempotency_key=key)
    assert values(board, "facts/a") == [1]


def test_a_write_that_reached_no_node_is_not_done(connect, node):
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        url = f"http://127.0.0.1:{closed.getsockname()[1]}"
        with pytest.raises(raftboard.NotDone):
            connect(url=url, timeout=0.1).append("facts/a", 1)
        assert connect(url=f"{url}, {node.urls[0]}/").append("facts/a", 1).version == 1
    with pytest.raises(raftboard.NotDone, match="not an HTTP port"):
        connect(url=f"http://{node.grpc[0]}").get("facts/a")


@needs_fork
def test_forked_children_use_their_own_connections_and_leave_leases_alone(board, options):
    script = f"""
import gc, os, sys, raftboard
with raftboard.connect(**{options}) as board, board.claim("claims/a") as lease:
    child = os.fork()
    gc.collect()
    for n in range(20):
        board.append("facts/a", "the same request")
    if not child:
        sys.exit()
    assert os.wait()[1] == 0
    lease.complete()
"""
    environment = os.environ | {"PYTHONPATH": str(Path(raftboard.__file__).parents[1])}
    command = [sys.executable, "-Wignore::DeprecationWarning", "-c", script]
    ran = subprocess.run(command, env=environment, capture_output=True, text=True, timeout=120)
    assert (ran.returncode, ran.stderr) == (0, "")
    assert len(values(board, "facts/a")) == 40


@pytest.mark.parametrize(
    "bad",
    [
        {"url": "127.0.0.1:1"},
        {"url": []},
        {"url": "http://127.0.0.1:x"},
        {"url": "http://a:secret@127.0.0.1"},
        {"url": "http://node.invalid", "token": "secret"},
        {"url": "http://127.0.0.1", "cacert": "ca.crt"},
        {"cacert": "missing.crt"},
        {"token": "secret\r\nX: y"},
        {"timeout": 0},
    ],
)
def test_the_constructor_refuses_bad_settings_without_showing_secrets(bad):
    with pytest.raises(ValueError) as refused:
        raftboard.connect(**bad)
    assert "secret" not in str(refused.value)


@pytest.mark.parametrize("content", [b"", b"\n", "secret".encode("utf-16"), b"secret\nsecret"])
def test_a_file_without_a_token_is_refused(tmp_path, content):
    (tmp_path / "my.token").write_bytes(content)
    with pytest.raises(ValueError, match=r"my\.token holds no token") as refused:
        raftboard.connect(token_file=tmp_path / "my.token")
    assert "secret" not in str(refused.value)


def test_settings_come_from_the_environment_and_a_token_file_is_read_again(cluster, monkeypatch, tmp_path):
    file, old = tmp_path / "token", cluster.token("rotated")
    file.write_text(old + "\r\n", encoding="utf-8-sig")
    with monkeypatch.context() as patch:
        for name, value in dict(
            URL=",".join(cluster.urls), CACERT=cluster.cacert, TOKEN_FILE=file, TIMEOUT="1m"
        ).items():
            patch.setenv(f"RAFTBOARD_{name}", str(value))
        board = raftboard.connect()
    assert board.append("facts/token", 1)
    cluster.command("token", "revoke", old.split("_")[1])
    with pytest.raises(raftboard.Forbidden):
        board.append("facts/token", 2)
    file.write_text(cluster.token("rotated"))
    assert board.append("facts/token", 3)
    assert board.get("facts/token").author == "rotated"


def test_certificates_are_verified(cluster):
    for wrong in {}, {"cacert": cluster.cacert, "server_name": "other.invalid"}:
        with pytest.raises(raftboard.NotDone, match="CERTIFICATE_VERIFY_FAILED"):
            raftboard.connect(cluster.urls, timeout=60, **wrong).append("facts/a", 1)


def test_roles_and_scopes_apply(cluster):
    observer, scoped = client(cluster, "--role=observer"), client(cluster, "--keys=findings/*")
    anonymous = raftboard.connect(cluster.urls, cacert=cluster.cacert, timeout=60)
    assert scoped.append("findings/a", 1)
    assert observer.get("findings/a").value == 1
    for call in (
        lambda: anonymous.get("findings/a"),
        lambda: observer.append("findings/a", 2),
        lambda: observer.work("claims/*", print),
        lambda: scoped.get("facts/a"),
        lambda: scoped.watch("facts/*"),
    ):
        with pytest.raises(raftboard.Forbidden):
            call()


def test_a_worker_cannot_read_an_unfinished_phase(cluster):
    token = cluster.token("planner", "--role=orchestrator")
    with raftboard.connect(cluster.urls, token=token, cacert=cluster.cacert, timeout=60) as owner:
        owner.define_phase("a")
        owner.write_phase("a", {"x": 1}, version_read=0)
    assert refused(client(cluster).read_phase, "a").code == "not_ready"


def test_a_burst_beyond_the_rate_limit_is_delayed(binary, tmp_path):
    with (
        Cluster(binary, tmp_path, size=1, secure=False, flags=("--calls-per-second=20",)) as limited,
        limited.operator() as board,
        ThreadPoolExecutor(16) as pool,
    ):
        assert sorted(pool.map(lambda n: board.append("facts/a", n).version, range(50))) == list(range(1, 51))


def test_closing_frees_the_lanes_on_a_crowded_board(board, connect):
    with ThreadPoolExecutor(32) as pool:
        list(pool.map(lambda n: board.append("facts/a", n, idempotency_key=f"own-{n}"), range(1001)))

    def is_freed():
        with connect() as brief:
            rev = brief.append("facts/b", 1).rev
        key = next(board.watch("facts/b", after_rev=rev - 1)).json["idempotency_key"]
        return not board.append("facts/b", 1, idempotency_key=key).replayed

    assert any(is_freed() for _ in range(5))  # A lane stays if a stall has cost it an answer.


@needs_unix("Windows has no SIGSTOP")
def test_calls_and_waits_get_past_a_hung_node(cluster):
    hung = (cluster.leader() + 1) % 3
    writer, waiter = client(cluster, first=hung), client(cluster, first=hung)
    rev = writer.append("facts/hung", 1).rev
    waiter.get("facts/hung")
    cluster.nodes[hung].send_signal(signal.SIGSTOP)
    with ThreadPoolExecutor() as pool:
        try:
            wait = pool.submit(waiter.request, "GET", "wait", pattern="facts/hung", after_rev=rev, wait_ms=600_000)
            assert writer.append("facts/hung", 2)
            assert wait.result(60)["events"][0]["version"] == 2
        finally:
            cluster.nodes[hung].send_signal(signal.SIGCONT)
    assert values(client(cluster, first=hung), "facts/hung") == [1, 2]


def test_threads_a_watch_a_lease_a_lock_and_waits_survive_a_killed_leader(cluster):
    leader = cluster.leader()
    board = client(cluster, first=leader)
    watch = board.watch("facts/kill")

    def write(n):
        if n == 100:
            cluster.kill(leader)
        return board.append("facts/kill", n).version

    def wait_in_line():
        with board.claim("claims/kill", wait=120) as lease:
            return lease.json["outcome"]

    def wait_for_paths():
        with board.lock("src/a.go", wait=120) as lock:
            return lock.json["outcome"]

    with ThreadPoolExecutor(10) as pool, board.claim("claims/kill"), board.lock("src") as lock:
        locking, asking = pool.submit(wait_for_paths), pool.submit(board.ask, "human", "Done?", wait=120)
        waiting, watching = pool.submit(wait_in_line), pool.submit(list, islice(watch, 200))
        versions = list(pool.map(write, range(200)))
        assert lock.heartbeat() and not waiting.done() and not locking.done()
        with cluster.operator() as person:
            person.reply(next(person.questions(wait=60)).number, "Yes.", person=True)
    cluster.start(leader)
    assert (waiting.result(), locking.result(), asking.result().text) == ("ok", "ok", "Yes.")
    assert sorted(versions) == [event.version for event in watching.result()] == list(range(1, 201))
    assert sorted(values(board, "facts/kill")) == list(range(200))


def test_a_board_that_has_lost_acknowledged_writes_is_reported(binary, tmp_path):
    with Cluster(binary, tmp_path, size=1, secure=False) as node, node.operator() as board:
        first = board.append("facts/a", 0, idempotency_key="first")
        node.kill(0)
        shutil.copytree(tmp_path / "n0", tmp_path / "copy")
        node.start(0)
        for n in range(10):
            board.append("facts/a", n)
        assert board.append("facts/a", 0, idempotency_key="first").replayed
        assert board.get("facts/a", at_rev=first.rev).value == 0
        node.kill(0)
        shutil.rmtree(tmp_path / "n0")
        (tmp_path / "copy").rename(tmp_path / "n0")
        node.start(0)
        for call in lambda: board.get("facts/a"), lambda: board.append("facts/a", "after the loss"):
            with pytest.raises(raftboard.Gone, match="lost acknowledged writes"):
                call()
        with node.operator() as fresh:
            assert values(fresh, "facts/a") == [0]


def test_a_large_write_leaves_a_node_that_takes_it_in_and_hangs(connect, node):
    with socket.create_server(("127.0.0.1", 0)) as hung:
        urls = [f"http://127.0.0.1:{hung.getsockname()[1]}", node.urls[0]]
        assert connect(url=urls, timeout=20).append("facts/a", "x" * 400_000).version == 1
