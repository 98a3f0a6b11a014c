"""Describes one HTTP request to a node, which a Session sends, with its idempotency key and the form of its answer."""

import re
import secrets
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

from ._records import Object, decode, encode, given
from ._values import copy_json


@dataclass(slots=True)
class Request:
    """Treat it as frozen. A frozen dataclass would take four times as long to make."""

    method: str
    path: str  # Relative to the board, unless it starts with a slash.
    body: bytes = b""
    query: Object = field(default_factory=dict)
    wait: float = 0  # How long the node may hold the request.
    busy: float = 0  # How long a node that is alive may need for it. Only a repeat is given that time.
    key: str | None = None  # The idempotency key. None lets the session choose one, and "" sends none.
    as_agent: bool = False  # It acts as the session's agent.
    job_agent: str = ""  # The name of a job that acts in place of the session's agent.
    renews: float = 0  # The duration of the lease that the request renews. Such a request does not queue behind others.
    on_arriving: Callable[[], None] | None = None  # Called again and again while a slow answer arrives.
    on_stream: Callable[[Any], None] | None = None  # Gets the Stream of an answer with server-sent events, to own it.
    smaller: Callable[[], bytes] | None = None  # Gives another body to try if this one is too large.
    piece: range | None = None  # The range of a file that it uploads or downloads. A download returns it as `data`.
    items: int = 0  # How many items it claims as a part of a worker's `sync`.
    claims: int = 0  # For `sync` itself, how many of its parts claim.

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
        return "claim" if self.claims or self.path in ("claims", "claims/batch") else ""


def get(path: str, /, **query: Any) -> Request:
    return Request("GET", path, query=query)


def post(path: str, /, **body: Any) -> Request:
    return Request("POST", path, encode(given(**body)))


class Lane:
    """A series of numbered idempotency keys, which make the retries of a write safe. One call at a time uses it.

    The board remembers only the newest key of each lane, so any number of writes takes only one record there.
    """

    def __init__(self) -> None:
        self.name = f"lane:{secrets.token_hex(12)}:"
        self.counter = 0
        self.crowded = False  # The board has many lanes, and has asked the client to free this one when it closes.
        self.unanswered = False  # A request may still reach the board, which needs the lane's record to refuse it.

    def next_key(self) -> str:
        self.counter += 1
        return f"{self.name}{self.counter:012x}"


# The compact answer to a claim


def announced_leases(start: bytes) -> Object | None:
    """Return `leases` and `ttl_ms` from the start of an answer that is still arriving.

    The header Raftboard-Lean-Grants asks for this compact answer to a claim. It begins with the handles of the leases,
    so that the client can renew them while large inputs still arrive.
    """
    found = re.match(rb'\{"renew":(\{"leases":\[.*?\],"ttl_ms":\d+\})', start)
    return decode(found[1]) if found else None


def restore_values(answer: Object) -> None:
    """Put back each `value` that the node has left out because it equals the `input`.

    It is a copy, so that a job which changes its input does not change the value too.
    """
    if answer.pop("renew", None):
        for grant in _grants(answer):
            if grant.pop("value_is_input", False):
                grant["value"], _ = copy_json(grant["input"])


def _grants(answer: Object) -> list[Object]:
    of_parts = (grant for outcome in answer.get("parts", ()) for grant in outcome.get("claims", ()))
    return [answer, *answer.get("claims", ()), *answer.get("results", ()), *of_parts]
