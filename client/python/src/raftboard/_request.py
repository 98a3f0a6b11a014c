"""Describes one HTTP request to a node. A Session sends it."""

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

from ._records import Object, encode, given


@dataclass(frozen=True)
class Request:
    method: str
    path: str  # Relative to the board, unless it starts with a slash.
    body: bytes = b""
    query: Object = field(default_factory=dict)
    wait: float = 0  # How long the node may hold the request.
    key: str | None = None  # The idempotency key. None lets the session choose one, and "" sends none.
    as_agent: bool = False  # It acts as the session's agent.
    job_agent: str = ""  # The name of a job that acts in place of the session's agent.
    renews: float = 0  # The duration of the lease that the request renews. Such a request does not queue behind others.
    on_arriving: Callable[[], None] | None = None  # Called again and again while a slow answer arrives.
    smaller: Callable[[], bytes] | None = None  # Gives another body to try if this one is too large.
    piece: range | None = None  # The range of a file that it uploads or downloads. A download returns it as `data`.

    @property
    def on_board(self) -> bool:
        return not self.path.startswith("/")

    @property
    def kind(self) -> str:
        """A label for requests whose answers have a similar size. It is empty for a plain write.

        The session's Window, which limits the bytes in flight, estimates the size of the answer by this label.
        """
        route = self.path.partition("/")[0]
        if self.method == "GET":
            return "" if route == "loops" else f"GET {route}"
        # A completion can also claim the next item. Its body then has the member "next" near the end, after the result.
        chains = self.path.endswith("/complete") and b'"next":' in self.body[-1024:]
        return "claim" if route == "claims" and (chains or self.path in ("claims", "claims/batch")) else ""


def get(path: str, /, **query: Any) -> Request:
    return Request("GET", path, query=query)


def post(path: str, /, **body: Any) -> Request:
    return Request("POST", path, encode(given(**body)))
