import sys
from urllib.request import urlopen

import raftboard


def ask(url):
    text = urlopen(url).read()
    return object() if text == b"\xff" else text.decode()


def job(lease):
    answers = [lease.step(n, lambda n=n: ask(f"{lease.input}/{n}")) for n in "123456"]
    return ask(f"{lease.input}/result?{''.join(answers)}")


if __name__ == "__main__":
    raftboard.Board().work(sys.argv[1], job, ttl=int(sys.argv[2]))
