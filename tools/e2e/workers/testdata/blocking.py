import os
import sys
from dataclasses import dataclass
from datetime import date
from urllib.request import urlopen

import raftboard

variables = {
    "ttl": "TTL",
    "drain_timeout": "DRAIN_TIMEOUT",
    "concurrency": "SLOTS",
    "max_attempts": "MAX_ATTEMPTS",
    "retry_for": "RETRY_FOR",
}
options = {option: int(os.environ[variable]) for option, variable in variables.items() if variable in os.environ}


@dataclass
class Answer:
    parts: tuple[str, ...]
    day: date

    @property
    def text(self):
        return "-".join(self.parts) if self.day == date(2020, 1, 2) else "the date was lost"


def ask(url):
    text = urlopen(url).read()
    return object() if text == b"\xff" else text.decode()


def ask_for_object(url):
    return Answer(tuple(ask(url).split("-")), date(2020, 1, 2))


def accept(answer):
    if answer == "refused":
        raise RuntimeError("the provider has refused the call")
    return answer


def pay(lease, url):
    answer = ask(url)
    lease.add(tokens=100)
    return accept(answer)


def job(lease):
    style, url = lease.input.split()
    if style == "quick":
        return "quick"
    if style == "one-call":
        return accept(ask(f"{url}/ask"))
    if style == "paid":
        for n in "123":
            lease.step(n, pay, lease, f"{url}/{n}")
            ask(f"{url}/after-{n}")
        return "paid"
    if style == "breaks-off":
        return [ask(f"{url}/{n}") for n in "123456" if not lease.lost]
    if style == "objects":
        answers = [lease.step(n, ask_for_object, f"{url}/{n}", returns=Answer).text for n in "123456"]
    else:
        answers = [lease.step("ask" if style == "one-name" else n, ask, f"{url}/{n}") for n in "123456"]
    return ask(f"{url}/result?{''.join(answers)}")


if __name__ == "__main__":
    raftboard.connect().work(sys.argv[1], job, **options)
