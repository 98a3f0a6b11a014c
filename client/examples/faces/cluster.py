"""Starts raftboard nodes on this machine, for the example and for the Python client's tests."""

import atexit
import os
import random
import socket
import subprocess
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import Any, Self

import raftboard

ROOT = Path(__file__).resolve().parents[3]

_reservations = ExitStack()
atexit.register(_reservations.close)


def program(folder: Path) -> str:
    """Return $RAFTBOARD_BIN, or build the program."""
    if given := os.environ.get("RAFTBOARD_BIN"):
        return given
    binary = folder / ("raftboard.exe" if os.name == "nt" else "raftboard")
    subprocess.run(["go", "build", "-o", binary, "./cmd/raftboard"], cwd=ROOT, check=True)
    return str(binary)


def forget_environment() -> None:
    """Keep the settings of the user's own cluster away from this one."""
    for name in list(os.environ):
        if (name.startswith("RAFTBOARD_") and name != "RAFTBOARD_BIN") or name.upper() == "HTTPS_PROXY":
            del os.environ[name]
    os.environ["RAFTBOARD_PROFILE"] = "none"


def free_addresses(count: int) -> list[str]:
    """Return addresses with free ports, below the range that the system gives to outgoing connections.

    Like client/localcluster, this process binds the UDP port with the same number, and holds it until it exits.
    Other clusters try that UDP port first too, so they keep off the TCP port.
    """
    found: set[str] = set()
    while len(found) < count:
        with socket.socket() as probe, socket.socket(type=socket.SOCK_DGRAM) as mark, suppress(OSError):
            mark.bind(("127.0.0.1", port := random.randrange(20_000, 32_000)))
            probe.bind(("127.0.0.1", port))
            _reservations.enter_context(mark.dup())
            found.add(f"127.0.0.1:{port}")
    return list(found)


class Cluster:
    """Nodes with TLS and tokens, or with neither. They end with this process at the latest."""

    def __init__(
        self, binary: str, folder: Path, size: int = 3, secure: bool = True, flags: tuple[str, ...] = ()
    ) -> None:
        self.binary, self.folder, self.secure, self.flags = binary, folder, secure, flags
        addresses = free_addresses(3 * size)
        self.http, self.grpc, self.raft = addresses[0::3], addresses[1::3], addresses[2::3]
        self.urls = [f"{'https' if secure else 'http'}://{address}" for address in self.http]
        self.cacert = folder / "ca.crt"
        self.nodes: dict[int, subprocess.Popen[bytes]] = {}

    def __enter__(self) -> Self:
        if self.secure:
            self.run("cert", "ca", "--out=.")
        for node in range(len(self.urls)):
            if self.secure:
                self.run("cert", "issue", "--ca=.", "--out=.", f"--name=n{node}", "--host=127.0.0.1")
            self.start(node)
        try:
            for url in self.urls:
                with self.operator(url) as board:
                    board.request("GET", "/v1/boards")
        except raftboard.Error as error:
            self.__exit__()
            error.add_note((self.folder / "nodes.log").read_text("utf-8", "replace")[-4000:])
            raise
        return self

    def __exit__(self, *exception: object) -> None:
        for node in list(self.nodes):
            self.kill(node)

    def run(self, *arguments: str) -> str:
        return subprocess.check_output([self.binary, "--quiet", *arguments], cwd=self.folder, encoding="utf-8")

    def founding_flags(self, node: int) -> list[str]:
        tls = [f"--tls-cert=n{node}.crt", f"--tls-key=n{node}.key", "--tls-ca=ca.crt"]
        peers = [f"--bootstrap-expect={len(self.urls)}", f"--join={','.join(self.grpc)}"]
        return peers + (tls if self.secure else ["--auth=off"])

    def start(self, node: int) -> None:
        command = [
            self.binary,
            "demo-node",  # This is `serve`, except that it ends when its standard input closes.
            f"--node-name=n{node}",
            f"--data-dir=n{node}",
            f"--http-addr={self.http[node]}",
            f"--grpc-addr={self.grpc[node]}",
            f"--raft-addr={self.raft[node]}",
            "--admin-addr=",
            *self.founding_flags(node),
            *self.flags,
        ]
        with open(self.folder / "nodes.log", "ab") as log:
            self.nodes[node] = subprocess.Popen(command, cwd=self.folder, stdin=subprocess.PIPE, stdout=log, stderr=log)

    def kill(self, node: int) -> None:
        with self.nodes.pop(node) as process:
            process.kill()

    def urls_from(self, node: int) -> list[str]:
        return self.urls[node:] + self.urls[:node]

    def operator(self, url: str | None = None, **options: Any) -> raftboard.Board:
        """Connect as an operator. With TLS, the client shows a node's certificate, which has the operator role."""
        if self.secure:
            options |= {"cacert": self.cacert, "cert": self.folder / "n0.crt", "key_file": self.folder / "n0.key"}
        return raftboard.connect(url or self.urls, timeout=60, **options)

    def token(self, name: str, *flags: str) -> str:
        return self.command("token", "create", name, *flags).strip()

    def command(self, *arguments: str) -> str:
        """Run the command line as an operator."""
        tls = ["--cacert=ca.crt", "--cert=n0.crt", "--key=n0.key"] if self.secure else []
        return self.run(*arguments, f"--endpoints={','.join(self.grpc)}", "--timeout=60s", *tls)

    def leader(self) -> int:
        with self.operator() as board:
            while True:
                board.request("GET", "/v1/boards")  # This waits for an election.
                for node in board.request("GET", "/v1/cluster")["nodes"]:
                    if node.get("role") == "leader":
                        return int(node["name"].removeprefix("n"))
