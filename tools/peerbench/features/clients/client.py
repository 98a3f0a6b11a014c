"""The Python client of the benchmark of features. faces/doc.go has its lines, and faces/order.go its tasks."""

import json
import sys
from collections.abc import Callable
from typing import Any

import raftboard
from raftboard import Board

Order = dict[str, Any]


def items(order: Order) -> list[raftboard.Item]:
    return [raftboard.Item(order["prefix"] + record["id"], record) for record in order["records"]]


def set_all(board: Board, order: Order) -> None:
    for record in order["records"]:
        board.set(order["prefix"] + record["id"], record)


def wait(board: Board, order: Order) -> list[Any]:
    results = []

    def parent(lease: raftboard.Lease) -> int:
        children = items(order)
        lease.board.post_all(children, child=True)
        results.extend(lease.wait_for("children", [child.key for child in children]).values())
        return len(results)

    board.work(order["key"], parent, until_empty=True)
    return results


def trigger(board: Board, order: Order) -> list[Any]:
    added = board.add_trigger(order["key"], on=order["on"], post=order["prefix"], existing=True)
    return [row.result for row in board.results(added.items, wait=60)]


def send(board: Board, order: Order) -> None:
    for text in order["texts"]:
        board.send(order["key"], text)


def post(board: Board, order: Order) -> None:
    board.post_all(items(order))


def upload(board: Board, order: Order) -> None:
    board.post(order["key"], None, attach=[order["path"]])


def download(board: Board, order: Order) -> None:
    board.download(order["key"], order["path"])


TASKS: dict[str, Callable[[Board, Order], object]] = {
    "set": set_all,
    "get": lambda board, order: [board.get(key).value for key in order["keys"]],
    "list": lambda board, order: list(board.keys(order["prefix"] + "*")),
    "dump": lambda board, order: [entry.value for entry in board.entries(order["prefix"] + "*")],
    "search": lambda board, order: [board.search(question)[0].key for question in order["texts"]],
    "post": post,
    "results": lambda board, order: [row.result for row in board.results(order["prefix"] + "*")],
    "wait": wait,
    "upload": upload,
    "download": download,
    "trigger": trigger,
    "send": send,
    "inbox": lambda board, order: [message.text for message in board.inbox()],
    "tools": lambda board, order: [board.call_tool(call["name"], call["arguments"]) for call in order["calls"]],
}


def main() -> None:
    boards: dict[str, Board] = {}
    while line := sys.stdin.readline():
        order = json.loads(line)
        if order["board"] not in boards:
            boards[order["board"]] = raftboard.connect(board=order["board"])
        print("true", flush=True)

        input()
        read = TASKS[order["task"]](boards[order["board"]], order)
        print("{}", flush=True)

        input()
        print(json.dumps(read), flush=True)
        del read  # The next task would pay for freeing it.


if __name__ == "__main__":
    main()
