"""The Python client of the benchmark of jobs. It must also run on release 0.5.0."""

import asyncio
import json
import sys
import threading

import raftboard

STYLE, STEPS, SLOTS = sys.argv[1], int(sys.argv[2]), int(sys.argv[3])

left: set[str] = set()  # The keys of this round whose jobs have yet to run.
all_ran = threading.Event()


def passage(text: str, number: int) -> dict[str, str]:
    return {"text": text[800 * number : 800 * number + 2000]}


def finish(key: str, text: str, parts: list[dict[str, str]]) -> dict[str, str]:
    left.discard(key)
    if not left:
        all_ran.set()
    return {"text": "".join(part["text"][:800] for part in parts) if STEPS else text[:4000]}


def job(lease: raftboard.Lease) -> dict[str, str]:
    text = lease.input["text"]
    parts = [lease.step(f"part-{n}", lambda n=n: passage(text, n)) for n in range(STEPS)]
    return finish(lease.key, text, parts)


async def async_job(lease: raftboard.AsyncLease) -> dict[str, str]:
    text = lease.input["text"]
    parts = [await lease.step(f"part-{n}", lambda n=n: passage(text, n)) for n in range(STEPS)]
    return finish(lease.key, text, parts)


def work() -> None:
    if STYLE == "threads":
        raftboard.connect().work("claims/**", job, concurrency=SLOTS)
    else:
        asyncio.run(raftboard.connect_async().work("claims/**", async_job, concurrency=SLOTS))


def main() -> None:
    board = raftboard.connect()
    threading.Thread(target=work, daemon=True).start()
    # In each round, the benchmark sends three lines: the items, the signal to start, and the pattern of the results.
    while line := sys.stdin.readline():
        items = [raftboard.Item(row["key"], row["value"]) for row in json.loads(line)]
        left.update(item.key for item in items)
        all_ran.clear()
        print("ready", flush=True)

        input()
        board.post_all(items)
        all_ran.wait()
        print("ran", flush=True)

        print(json.dumps({row.key: row.result for row in board.results(input())}), flush=True)


if __name__ == "__main__":
    main()
