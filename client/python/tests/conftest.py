"""Real nodes, and a fresh board for each test."""

import os
import secrets
import subprocess
import sys
from pathlib import Path

import pytest
from cluster import Cluster, forget_environment, free_addresses, program
from relay import Relay
from systems import LACKS_LIBRARIES, OWN_CONSOLE

import raftboard
from raftboard._engine import engine

forget_environment()


class SkippingModule(pytest.Module):
    """Is skipped if it needs a library that cannot be installed. Elsewhere, a missing one stays an error."""

    def collect(self):
        try:
            return super().collect()
        except self.CollectError as error:
            if (library := getattr(error.__cause__, "name", "")) in ("langgraph", "langchain_core", "pydantic"):
                pytest.skip(f"{self.path.name} needs {library}, which is not installed")
            raise


def pytest_pycollect_makemodule(module_path, parent):
    return SkippingModule.from_parent(parent, path=module_path) if LACKS_LIBRARIES else None


@pytest.fixture(autouse=True)
def cancel_cleanups():
    """A client whose node is gone tries to give its leases back for a minute, and would then warn in a later test."""
    yield
    for cleanup in engine().cleanups.copy():
        cleanup.cancel()


@pytest.fixture(scope="session")
def binary(tmp_path_factory):
    return program(tmp_path_factory.mktemp("bin"))


@pytest.fixture(scope="session")
def node(binary, tmp_path_factory):
    with Cluster(binary, tmp_path_factory.mktemp("node"), size=1, secure=False) as cluster:
        yield cluster


@pytest.fixture(scope="session")
def any_key_url(binary):
    """The node of the README. Its tests share the default board."""
    http, grpc = free_addresses(2)
    with subprocess.Popen([binary, "dev", "--any-key", f"--http-addr={http}", f"--grpc-addr={grpc}"]) as node:
        try:
            with raftboard.connect(f"http://{http}", name="alice", timeout=60) as board:
                while not board.request("GET", "/v1/boards")["boards"]:
                    pass
            yield f"http://{http}"
        finally:
            node.terminate()


@pytest.fixture
def options(node):
    name = f"test-{secrets.token_hex(4)}"
    with node.operator(name="alice") as operator:
        operator.request("POST", "/v1/boards", {"board": name})
    return {"url": node.urls[0], "board": name, "name": "alice", "timeout": 60}


@pytest.fixture
def connect(options):
    boards = []

    def connect(**changes):
        boards.append(raftboard.connect(**options | changes))
        return boards[-1]

    yield connect
    for board in boards:
        board.close()


@pytest.fixture
def board(connect):
    return connect()


@pytest.fixture
def bob(connect):
    return connect(name="bob")


@pytest.fixture
def relay(node, connect):
    """A faulty network path to the node, with `relay.board` as a client that uses it."""
    with Relay(node.http[0]) as relay, connect(url=relay.url) as relay.board:
        yield relay
        relay.on_answer, relay.cut_off = lambda request: True, False


@pytest.fixture
def python_environment():
    return os.environ | {"PYTHONPATH": str(Path(raftboard.__file__).parents[1])}


@pytest.fixture
def start_program(python_environment):
    """Start Python code with pipes for its output."""
    programs = []

    def start(script, under=()):
        pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE, "text": True, "creationflags": OWN_CONSOLE}
        programs.append(subprocess.Popen([*under, sys.executable, "-c", script], env=python_environment, **pipes))
        return programs[-1]

    yield start
    for started in programs:
        with started:
            started.kill()


@pytest.fixture
def start_script(options, start_program):
    """Start a program that has `board` and `options`."""

    def start(script, under=(), **changes):
        prelude = f"import raftboard\noptions = {options | changes}\nboard = raftboard.connect(**options)\n"
        return start_program(prelude + script, under)

    return start


@pytest.fixture
def configure(node, options):
    """Change settings of the test's board."""
    return lambda *settings: node.command("board", "settings", "-b", options["board"], *settings)
