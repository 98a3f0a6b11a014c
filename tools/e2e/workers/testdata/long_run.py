import os
import sys
from typing import Any
from urllib.request import urlopen

import raftboard

DAY = 86400
queue = sys.argv[1].removesuffix("/**")
board = raftboard.connect()


def ask(*prompt: str) -> str:
    with urlopen(f"{os.environ['MODEL']}/{queue}/run/{'+'.join(prompt)}") as answer:
        return str(answer.read().decode())


def job(lease: raftboard.Lease) -> Any:
    def post_part(name: str, topic: str) -> str:
        value = {"topic": topic, "release": os.environ["RELEASE"]}
        return lease.board.post_to(f"{queue}/parts", value, child=True, name=name)

    def wait(name: str, keys: list[str]) -> list[str]:
        return list(lease.wait_for(name, keys, timeout=DAY).values())

    if lease.key != f"{queue}/run":
        return ask(lease.input["topic"], lease.input["release"])
    plan = lease.step("plan", ask, "plan")
    parts = wait("parts", [post_part(topic, topic) for topic in ("price", "terms")])
    signals = wait("early", [f"{queue}/early"]) + wait("late", [f"{queue}/late"])
    offer = lease.step("offer", ask, "offer", *signals)
    lease.board.post(f"{queue}/colour", offer, ask="boss")
    (colour,) = wait("colour", [f"{queue}/colour"])
    letter = lease.step("letter", ask, "letter", colour)
    review = wait("review", [post_part("review", f"review-{colour}")])
    wait("close", [f"{queue}/close"])
    return " ".join([plan, *parts, offer, letter, *review, lease.step("summary", ask, "summary", colour)])


board.work(sys.argv[1], job)
