"""Stands in for a model's provider, so that the example runs without a key: python scripted_model.py [PORT]

It speaks the Chat Completions API. Offered tools, it searches for its prompt and answers with what it has found.
Otherwise it streams its prompt back word by word. As a real model does, it words each report a little differently.
"""

import itertools
import json
import re
import sys
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

USAGE = {"prompt_tokens": 900, "completion_tokens": 100, "total_tokens": 1000}
drafts = itertools.count(1)


def research(messages: list[dict[str, Any]]) -> dict[str, Any]:
    last = messages[-1]
    if last["role"] == "tool":
        message: dict[str, Any] = {"content": last["content"]}
    else:
        search = {"name": "bb_search", "arguments": json.dumps({"query": last["content"]})}
        message = {"tool_calls": [{"id": "call-1", "type": "function", "function": search}]}
    ending = "stop" if "content" in message else "tool_calls"
    return {"choices": [{"message": {"role": "assistant", **message}, "finish_reason": ending}], "usage": USAGE}


def report(messages: list[dict[str, Any]]) -> Iterator[dict[str, Any]]:
    notes = messages[-1]["content"].partition("\n")[2]
    for word in re.findall(r"\S+\s*", f"Draft {next(drafts)}: {notes}"):
        yield {"choices": [{"index": 0, "delta": {"content": word}}]}
    yield {"choices": [], "usage": USAGE}


class Provider(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        self.send_response(200)
        self.send_header("Content-Type", "text/event-stream" if request.get("stream") else "application/json")
        self.end_headers()
        if not request.get("stream"):
            self.wfile.write(json.dumps(research(request["messages"])).encode())
            return
        for chunk in report(request["messages"]):
            self.wfile.write(f"data: {json.dumps(chunk)}\n\n".encode())
        self.wfile.write(b"data: [DONE]\n\n")

    def log_message(self, format: str, *args: Any) -> None:
        pass


class Server(ThreadingHTTPServer):
    request_queue_size = 256


@contextmanager
def scripted_model(port: int = 0) -> Iterator[str]:
    """Serve the model during the block, and give its base URL."""
    with Server(("127.0.0.1", port), Provider) as server:
        threading.Thread(target=server.serve_forever).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}/v1"
        finally:
            server.shutdown()


if __name__ == "__main__":
    with scripted_model(int(sys.argv[1]) if sys.argv[1:] else 0) as url:
        print(url, flush=True)
        threading.Event().wait()
