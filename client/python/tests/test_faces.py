"""Python beside curl, MCP and the command line."""

import json
import os
import re
import shutil
import subprocess
import sys
import threading
import uuid
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path

import pytest
from cluster import ROOT
from systems import needs_program, needs_shell

import raftboard


def output(*command, **options):
    return subprocess.run(command, stdout=subprocess.PIPE, text=True, timeout=240, **options).stdout


def rpc(method, **parameters):
    return json.dumps({"jsonrpc": "2.0", "id": method, "method": method, "params": parameters})


@pytest.fixture
def curl(options):
    def post(path, body):
        headers = "Raftboard-As: alice", "Content-Type: application/json", "Accept: application/json, text/event-stream"
        url = options["url"] + (path if path.startswith("/") else f"/v1/boards/{options['board']}/{path}")
        flags = "-sS", "--noproxy", "*", f"-HIdempotency-Key: {uuid.uuid4()}", *(f"-H{header}" for header in headers)
        for _ in range(20):  # After a stall, a node may hang up or run out of time.
            answer = output("curl", *flags, "-d", body, url)
            if "{" in answer and not re.search('"(unavailable|read_timeout|Request Timeout)', answer):
                return json.loads(answer[answer.index("{") :])
        pytest.fail(f"the last answer was {answer!r}")

    return post


@pytest.fixture
def claim_by_mcp(curl, options):
    def claim(key):
        answer = curl(f"/mcp?board={options['board']}", rpc("tools/call", name="bb_claim", arguments={"key": key}))
        return answer["result"]["content"][0]["text"]

    return claim


def test_the_worker_of_the_readme_can_run_twice(any_key_url):
    program = re.search(r"```python\n(.*?)```", (ROOT / "README.md").read_text("utf-8"), re.DOTALL)[1]
    environment = os.environ | {"PYTHONPATH": "client/python/src", "RAFTBOARD_URL": any_key_url, "no_proxy": "*"}
    for _ in range(2):
        assert output(sys.executable, "-c", program, cwd=ROOT, env=environment, check=True) == "3\n"


@needs_shell
def test_getting_started_connects_an_agent_in_three_ways(binary, node, tmp_path):
    page = (ROOT / "docs/getting-started.md").read_text("utf-8")
    script = re.search(r"\n(raftboard mcp config.*?)```", page, re.DOTALL)[1]
    assert "localhost:8972" in script
    (tmp_path / "raftboard").symlink_to(Path(shutil.which(binary)).resolve())
    (tmp_path / "clone").mkdir()
    (tmp_path / "clone/client").symlink_to(ROOT / "client")
    environment = os.environ | {
        "PATH": f"{tmp_path}:{Path(sys.executable).parent}:{os.environ['PATH']}",
        "RAFTBOARD_ENDPOINTS": node.grpc[0],
        "RAFTBOARD_TIMEOUT": "1m",
        "RAFTBOARD_URL": node.urls[0],
        "no_proxy": "*",
    }
    script = script.replace("localhost:8972", node.http[0])
    assert output("sh", "-ec", script, cwd=tmp_path / "clone", env=environment, check=True).endswith("\nworld\n")

    server = json.loads((tmp_path / "clone/.mcp.json").read_text())["mcpServers"]["raftboard"]
    command = [server["command"], *server["args"]]
    with subprocess.Popen(command, env=environment, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as bridge:

        def ask(method, **parameters):
            print(rpc(method, **parameters), file=bridge.stdin, flush=True)
            return json.loads(bridge.stdout.readline())["result"]

        ask("initialize", protocolVersion="2025-11-25", capabilities={}, clientInfo={"name": "test", "version": "1"})
        assert "world" in ask("tools/call", name="bb_read", arguments={"key": "facts/hello"})["content"][0]["text"]


@needs_program("curl")
def test_twenty_claims_over_all_faces_have_one_winner(board, binary, node, options, curl, claim_by_mcp):
    def claim_in_python():
        try:
            return leases.enter_context(board.claim("claims/a")).json["outcome"]
        except raftboard.NotGranted as error:
            return error.code

    start, leases = threading.Barrier(20), ExitStack()
    flags = f"--endpoints={node.grpc[0]}", f"-b={options['board']}", "--as=alice", "--timeout=1m", "-o=json"
    faces = [
        lambda: curl("claims", '{"key":"claims/a"}')["outcome"],
        lambda: "ok" if "\nlease: " in (text := claim_by_mcp("claims/a")) else text.partition(":")[0],
        claim_in_python,
        lambda: json.loads(output(binary, "claim", "claims/a", *flags))["outcome"],
    ]

    def race(claim):
        start.wait(60)
        return claim()

    with leases, ThreadPoolExecutor(20) as pool:
        assert sorted(pool.map(race, faces * 5)) == ["held"] * 19 + ["ok"]
    assert len(list(board.watch("claims/a", kinds=["claim"], after_rev=0, timeout=0))) == 1


@needs_program("curl")
def test_curl_and_python_finish_what_mcp_has_claimed(board, curl, claim_by_mcp):
    board.post_all(raftboard.Item(key, 1) for key in ("claims/a", "claims/b"))
    a, b = (re.search(r"\nlease: (\S+)", claim_by_mcp(key))[1] for key in ("claims/a", "claims/b"))
    curl(f"claims/{a}/complete", '{"result":"by curl"}')
    with board.adopt(b) as lease:
        lease.complete("by Python")
    assert [item.result for item in board.results("claims/*")] == ["by curl", "by Python"]


@needs_program("curl")
def test_an_integer_that_is_too_long_for_python_stops_no_reader(board, curl):
    curl("append/facts/a", f"[{'9' * 5000}, 1]")
    for long, short in board.get("facts/a").value, next(board.watch("facts/a", after_rev=0)).value:
        assert (str(long), repr(short)) == ("9" * 5000, "1")
