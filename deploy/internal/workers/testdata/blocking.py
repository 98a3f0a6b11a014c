import signal
import sys
import threading
from urllib.request import urlopen

import raftboard


def ask(url):
    text = urlopen(url).read()
    return object() if text == b"\xff" else text.decode()


def job(lease):
    answers = [lease.step(n, lambda n=n: ask(f"{lease.input}/{n}")) for n in "123456"]
    return ask(f"{lease.input}/result?{''.join(answers)}")


stop = threading.Event()
signal.signal(signal.SIGTERM, lambda *_: (stop.set(), print("stopping", flush=True)))
if __name__ == "__main__":
    raftboard.Board().work(sys.argv[1], job, ttl=int(sys.argv[2]), max_attempts=3, stop=stop)
