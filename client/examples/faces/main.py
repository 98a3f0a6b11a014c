"""An MCP client, a Python worker and a curl script share one queue while the leader is killed.

The three nodes use TLS and tokens, and each worker starts on a different one. Start this with run.sh.
"""

import asyncio
import os
import sys
import tempfile
from collections import Counter
from collections.abc import Awaitable, Callable
from functools import partial
from pathlib import Path
from subprocess import PIPE

from cluster import Cluster, forget_environment, program
from mcp_worker import mcp_worker

import raftboard

ITEMS = {f"claims/item-{number:03}": f"text number {number}" for number in range(200)}


async def python_worker(urls: list[str], token: str, cacert: Path, pace: Callable[[], Awaitable[None]]) -> None:
    async def shout(lease: raftboard.AsyncLease) -> str:
        await pace()
        return str(lease.input).upper()

    async with raftboard.connect_async(urls, token=token, cacert=cacert) as board:
        await board.work("claims/*", shout, ttl=300, until_empty=True)


async def curl_worker(urls: list[str], token: str, cacert: Path, pace: Callable[[], Awaitable[None]]) -> None:
    environment = os.environ | {"RAFTBOARD_TOKEN": token, "RAFTBOARD_CACERT": str(cacert)}
    path = Path(__file__).with_name("curl_worker.sh")
    script = await asyncio.create_subprocess_exec(path, *urls, env=environment, stdin=PIPE, stdout=PIPE)
    assert script.stdin and script.stdout
    try:
        async for _ in script.stdout:
            await pace()
            script.stdin.write(b"\n")
        if await script.wait():
            raise RuntimeError("the curl script failed")
    finally:
        if script.returncode is None:
            script.kill()


WORKERS = {"mcp": mcp_worker, "python": python_worker, "curl": curl_worker}


class Schedule:
    """Keeps the fastest worker from emptying the queue, so that all three are at work during the kill."""

    def __init__(self) -> None:
        self.claims: Counter[str] = Counter()
        self.ready = {name: asyncio.Event() for name in WORKERS}
        self.go, self.killed = asyncio.Event(), asyncio.Event()
        self.survived = {name: asyncio.Event() for name in WORKERS}

    async def pace(self, name: str) -> None:
        """A worker calls this once for each item, while it holds the lease."""
        self.claims[name] += 1
        # All workers stop at their 20th item until just before the kill, and at their 30th until the kill is over.
        # At its 40th item, each waits until the others have come as far.
        if self.claims[name] >= 20:
            self.ready[name].set()
            await self.go.wait()
        if self.claims[name] >= 30:
            await self.killed.wait()
        if self.claims[name] >= 40:
            self.survived[name].set()
            await asyncio.gather(*(event.wait() for event in self.survived.values()))

    async def kill_leader(self, cluster: Cluster, board: raftboard.Board) -> tuple[int, int]:
        """Return a revision from before the kill, and one from after it."""
        await asyncio.gather(*(event.wait() for event in self.ready.values()))
        leader, before = cluster.leader(), board.append("facts/kill", "is near").rev
        self.go.set()
        await asyncio.sleep(0.01)  # The workers' requests are now on their way.
        cluster.kill(leader)
        print(f"Killed the leader, n{leader}, on which the {list(WORKERS)[leader]} worker started.")
        after = (await asyncio.to_thread(board.append, "facts/kill", "is over")).rev
        self.killed.set()
        return before, after


async def work(cluster: Cluster, board: raftboard.Board) -> tuple[int, int]:
    schedule = Schedule()
    async with asyncio.timeout(180), asyncio.TaskGroup() as group:
        for node, (name, worker) in enumerate(WORKERS.items()):
            group.create_task(
                worker(cluster.urls_from(node), cluster.token(name), cluster.cacert, partial(schedule.pace, name))
            )
        return await schedule.kill_leader(cluster, board)


def verify(board: raftboard.Board, before: int, after: int) -> None:
    """Judge by the board's records, and not by what the workers say."""
    completions = list(board.watch("claims/*", kinds=["complete"], after_rev=0, timeout=0))
    if sorted(event.key for event in completions) != list(ITEMS):
        sys.exit(f"The {len(completions)} completions are not one for each of the {len(ITEMS)} items.")
    results = {item.key: item.result for item in board.results("claims/*")}
    if wrong := {key: results.get(key) for key, text in ITEMS.items() if results.get(key) != text.upper()}:
        sys.exit(f"These results are wrong: {wrong}")
    for name in WORKERS:
        revs = [event.rev for event in completions if event.author == name]
        early, late = sum(rev < before for rev in revs), sum(rev > after for rev in revs)
        print(f"{name:>6}: {early} items before the kill, {len(revs) - early - late} around it, {late} after it")
        if not early or not late:
            sys.exit(f"The {name} worker did not work both before and after the kill.")
    print(f"All {len(ITEMS)} items were completed once, with the right result.")


def main() -> None:
    forget_environment()
    with (
        tempfile.TemporaryDirectory() as folder,
        Cluster(program(Path(folder)), Path(folder)) as cluster,
        cluster.operator() as board,
    ):
        posted = board.post_all(raftboard.Item(key, text) for key, text in ITEMS.items()).posted
        print(f"Started three nodes with TLS and tokens, and posted {posted} items.")
        verify(board, *asyncio.run(work(cluster, board)))


if __name__ == "__main__":
    main()
