"""A job as people write it: it names no encoding, and knows nothing of the system that it runs on."""

import hashlib
import json
import os
import subprocess
import sys
import urllib.request
from pathlib import Path


def ask(text: str) -> None:
    url = f"{os.environ['PROVIDER']}/{sys.platform}"
    with urllib.request.urlopen(url, text.encode()) as answer:
        print(answer.read().decode())


def work(argument: str) -> None:
    item = json.load(sys.stdin)
    step = ["raftboard", "step", "ask", "--", sys.executable, __file__, "ask", item["text"]]
    answer = subprocess.check_output(step, text=True).strip()
    if item["fails_once"] and os.environ["RAFTBOARD_ATTEMPT"] == "1":
        sys.exit("planned failure: 失敗")
    subprocess.check_call(["raftboard", "progress", "payé", "--add", "usd=0.013"], stdout=subprocess.DEVNULL)

    inputs = Path(os.environ["RAFTBOARD_IN"])
    outputs = Path(os.environ["RAFTBOARD_OUT"], "résumé")
    outputs.mkdir()
    data = (inputs / "データ.bin").read_bytes()
    (outputs / "結果.bin").write_bytes(data[::-1])
    print(argument, answer)
    print((inputs / "café.txt").read_text())
    print(len(os.listdir(inputs)), hashlib.sha256(data).hexdigest())


if sys.argv[1] == "ask":
    ask(sys.argv[2])
else:
    work(sys.argv[1])
