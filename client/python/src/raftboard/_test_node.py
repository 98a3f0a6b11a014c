"""Starts the node of a test, and points the process's variables at it."""

import os
import re
import shutil
import subprocess
import sys
import threading
from collections import deque
from collections.abc import Iterator
from concurrent.futures import Future
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from typing import IO

BINARY_VARIABLE = "RAFTBOARD_BIN"
CALLER = "test"
PATIENCE = 60.0  # For the node to start, and to stop. A busy machine may need many seconds.


@dataclass(frozen=True, eq=False)
class Node:
    url: str
    endpoint: str


def find_binary() -> str:
    named = os.environ.get(BINARY_VARIABLE)
    if found := shutil.which(named or "raftboard"):
        return found
    problem = f"{BINARY_VARIABLE} is {named!r}, which is no program" if named else "it is not on your PATH"
    raise FileNotFoundError(
        f"a test's board needs the program raftboard, but {problem}: install it, "
        f"or build it in its repository with `go build ./cmd/raftboard`, and set {BINARY_VARIABLE} to its path"
    )


def _is_ours(variable: str) -> bool:
    return variable.startswith("RAFTBOARD_") and variable != BINARY_VARIABLE


@contextmanager
def running_node(*, any_key: bool) -> Iterator[Node]:
    """The node stops when its standard input closes, so it also ends, and deletes its data, if we are killed."""
    binary = find_binary()
    command = [binary, "dev", "--until-eof", "--grpc-addr=127.0.0.1:0", "--http-addr=127.0.0.1:0"]
    process = subprocess.Popen(
        [*command, f"--any-key={any_key}"],
        env={name: value for name, value in os.environ.items() if not _is_ours(name)} | {"RAFTBOARD_PROFILE": "none"},
        stdin=subprocess.PIPE,
        stdout=subprocess.DEVNULL,
        stderr=subprocess.PIPE,
        encoding="utf-8",
        errors="replace",
        start_new_session=True,  # Ctrl-C, as in a debugger, is meant for the test alone.
    )
    assert process.stdin and process.stderr
    try:
        ready: Future[Node] = Future()
        threading.Thread(target=_read_output, args=[binary, process.stderr, ready], daemon=True).start()
        try:
            node = ready.result(PATIENCE)
        except TimeoutError:
            raise TimeoutError(f"{binary} was not ready after {PATIENCE:g} s: see what `raftboard dev` says") from None
        yield node
    finally:
        process.stdin.close()
        if sys.platform != "win32":  # A forked child may keep the pipe open. On Windows, this would leave the data.
            process.terminate()
        with suppress(subprocess.TimeoutExpired):
            process.wait(PATIENCE)
        process.kill()
        process.wait()


def _read_output(binary: str, output: IO[str], ready: Future[Node]) -> None:
    """Find the node's addresses. This reads on to the end, because a full pipe would block the node."""
    url = ""
    last_lines: deque[str] = deque(maxlen=20)
    with output:
        for line in output:
            last_lines.append(line)
            if http := re.match(r"HTTP is at (\S+),", line):
                url = http[1]
            elif grpc := re.match(r"gRPC (\S+) is ready", line):
                ready.set_result(Node(url, grpc[1]))
    if not ready.done():
        advice = f"it must be of 0.7.0 or later, or else set {BINARY_VARIABLE} to one that is"
        ready.set_exception(RuntimeError(f"{binary} did not start ({advice}):\n{''.join(last_lines)}"))


class _Variables:
    """Replaces the developer's variables while any test has a board. Boards may end in any order."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._nodes: list[Node] = []
        self._own: dict[str, str] = {}

    @contextmanager
    def pointing_at(self, node: Node) -> Iterator[None]:
        with self._lock:
            if not self._nodes:
                self._own = {name: value for name, value in os.environ.items() if _is_ours(name)}
            self._nodes.append(node)
            self._apply()
        try:
            yield
        finally:
            with self._lock:
                self._nodes.remove(node)
                self._apply()

    def _apply(self) -> None:
        wanted = self._own
        if self._nodes:
            node = self._nodes[-1]
            wanted = {
                "RAFTBOARD_URL": node.url,
                "RAFTBOARD_ENDPOINTS": node.endpoint,
                "RAFTBOARD_PROFILE": "none",
                "RAFTBOARD_AS": CALLER,
                "RAFTBOARD_TIMEOUT": f"{PATIENCE:g}s",
            }
        os.environ.update(wanted)
        for name in [name for name in os.environ if _is_ours(name) and name not in wanted]:
            del os.environ[name]


variables = _Variables()
