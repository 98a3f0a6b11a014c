"""A TCP relay in front of a real node, which can lose or delay what passes through it."""

import queue
import select
import socket
import socketserver
import threading
import time
from contextlib import suppress


class Relay(socketserver.ThreadingTCPServer):
    daemon_threads = True
    request_queue_size = 512

    def __init__(self, address):
        super().__init__(("127.0.0.1", 0), None)
        self.node = tuple(address.split(":"))
        self.url = f"http://127.0.0.1:{self.server_address[1]}"
        self.on_answer = lambda request: True  # False loses the answer.
        self.own_answers = []  # The next requests get these instead of reaching the node.
        self.own_answers_for = b""  # Only requests with this text get them.
        self.cut_off = False
        self.rate = 0  # Bytes a second of each connection, or 0 for no limit.
        self.carried = []  # The sizes of what has passed at that rate.
        self.connections = 0
        self.requests = queue.Queue()
        threading.Thread(target=self.serve_forever, args=[0.01], daemon=True).start()

    def __exit__(self, *exception):
        self.shutdown()
        self.server_close()

    def finish_request(self, client, address):
        self.connections += 1
        with socket.create_connection(self.node) as node, suppress(OSError):
            request = b""
            while True:
                source = select.select([client, node], [], [])[0][0]
                data = source.recv(self.rate // 10 or 1 << 20)
                if self.rate:
                    self.carried.append(len(data))
                    time.sleep(len(data) / self.rate)
                if not data or self.cut_off:
                    return
                if source is client and self._answers_itself(data):
                    client.sendall(self.own_answers.pop(0))
                elif source is client:
                    node.sendall(request := data)
                    self.requests.put(request)
                elif not data.startswith(b"HTTP/1.1 ") or self.on_answer(request):
                    client.sendall(data)
                else:
                    return

    def _answers_itself(self, request):
        # A client watches the members in the background, and that request must not use up a test's answer.
        watches_members = request.startswith(b"GET /v1/cluster/members?")
        return self.own_answers and self.own_answers_for in request and not watches_members

    def lose_first_answers(self):
        """Lose the first answer to each distinct request."""
        seen = set()
        self.on_answer = lambda request: request in seen or seen.add(request)

    def await_request(self, text):
        while text not in self.requests.get(timeout=60):
            pass
