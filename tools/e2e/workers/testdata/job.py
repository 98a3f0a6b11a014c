"""The job of job.sh, for Windows. With arguments, it is the program of one step."""

import socket
import subprocess
import sys


def ask(url):
    """This starts for every step, and urllib takes long to import under Wine."""
    address, path = url.removeprefix("http://").split("/", 1)
    with socket.create_connection(tuple(address.split(":"))) as provider:
        provider.sendall(f"GET /{path} HTTP/1.0\r\n\r\n".encode())
        return provider.makefile("rb").read().partition(b"\r\n\r\n")[2]


def accept(answer):
    if answer == b"refused":
        sys.exit("the provider has refused the call")
    return answer


def raftboard(*arguments):
    ended = subprocess.run(["raftboard", *arguments], stdout=subprocess.PIPE)
    if ended.returncode:
        sys.exit(ended.returncode)
    return ended.stdout


def inside_step(style, url):
    answer = ask(url)
    if style == "paid":
        raftboard("progress", "--add", "tokens=100")
    return b'{\n  "text":  "%s"\n}\n' % answer if style == "objects" else accept(answer)


def step(style, url, n):
    name = "ask" if style == "one-name" else n
    output = raftboard("step", name, "--", sys.executable, "-S", __file__, style, f"{url}/{n}").decode()
    # The output looks like JSON, but only its exact text has the answer on the second line.
    return output.split("\n")[1].split('"')[3] if style == "objects" else output.strip()


def job(style, url):
    if style == "quick":
        return b"quick"
    if style == "one-call":
        return accept(ask(f"{url}/ask"))
    if style == "paid":
        for n in "123":
            step(style, url, n)
            ask(f"{url}/after-{n}")
        return b"paid"
    answers = [step(style, url, n) for n in "123456"]
    return ask(f"{url}/result?{''.join(answers)}")


sys.stdout.buffer.write(inside_step(*sys.argv[1:]) if sys.argv[1:] else job(*input().split()))
