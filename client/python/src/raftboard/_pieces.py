"""Holds what a job emits until the board has it, and sends it in order.

A *piece* is one value of a job's output, and a *reset* tells readers to drop the pieces of a step that has failed.
A *gap* tells them that some are missing. Any thread may add them.
The coroutines run on the engine, which is the client's background thread.
"""

import asyncio
import os
import threading
from collections import deque
from collections.abc import Awaitable, Callable, Iterable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, replace

from ._config import setting
from ._engine import backoff, log
from ._errors import Error, LeaseLost, NotDone, RateLimited, Unavailable, UnknownOutcome
from ._records import Object, encode
from ._request import Request
from ._session import Session

MAX_PIECE_BYTES = 64 << 10  # As boardpb.MaxPieceBytes.
PIECES_PER_REQUEST = 1024
BYTES_PER_REQUEST = 384 << 10
MAX_UNSENT_BYTES = 8 << 20  # Of one lease.
PIECE_OVERHEAD = 64  # About what a piece takes beside its step and its value, here and in a request.
# All leases send on the same tick of this length, so that the pieces of any number of jobs share one request.
TICK = 0.025


@dataclass(slots=True)
class _Piece:
    step: str
    json: bytearray | None = None
    resets: bool = False
    is_gap: bool = False

    @property
    def size(self) -> int:
        return PIECE_OVERHEAD + len(self.step) + len(self.json or b"")

    def join(self, step: str, data: bytes) -> bool:
        """Append a text to this one, if both are texts of one step and fit in a piece."""
        if not (self.json and self.step == step and self.json[:1] == data[:1] == b'"'):
            return False
        if len(self.json) + len(data) - 2 > MAX_PIECE_BYTES:
            return False
        self.json[-1:] = data[1:]
        return True

    def encoded(self) -> bytes:
        if self.json is None:
            return encode({"step": self.step, "reset": self.resets, "lost": self.is_gap})
        return b'{"step":%b,"value":%b}' % (encode(self.step), bytes(self.json))


def cut_off_command(grant: Object) -> str:
    """Return the name of the `raftboard step` that has started this process, if its pieces no longer count, or ""."""
    is_cut_off = grant["lease"] == setting(None, "LEASE") and os.path.lexists(setting(None, "STEP_CUT_OFF"))
    return setting(None, "STEP") if is_cut_off else ""


class Outbox:
    """The unsent pieces of one lease. `is_wanted` says whether the board may still take them.

    If it can never be learned whether some have arrived, it calls `give_up`, since only a new attempt can mend that.
    """

    def __init__(
        self,
        session: Session,
        grant: Object,
        send: Callable[[Request], Awaitable[Object]],
        is_wanted: Callable[[], bool],
        give_up: Callable[[str], Awaitable[None]],
    ) -> None:
        self._session, self._grant, self._send, self._is_wanted = session, grant, send, is_wanted
        self._give_up = give_up
        self._lock = threading.Condition()  # It is notified when there is more room.
        self._unsent: deque[_Piece] = deque()
        self._bytes = 0  # Of the unsent pieces, and of those on their way.
        self._added = self._settled = 0  # How many pieces there have been, and how many need no more sending.
        self._steps: set[str] = set()  # Those that have emitted since their last reset.
        self._gapped: set[str] = set()  # Those among them that have a gap.
        self._is_sending = False
        self._sender: asyncio.Task[None] | None = None
        self._hurry = asyncio.Event()
        self._flushes: list[tuple[int, asyncio.Future[None]]] = []  # Each with the number of pieces that it waits for.
        self._refusal: Error | None = None  # The job has yet to hear of it.
        self._has_warned = False
        self._doubt: Unavailable | None = None  # The board may lack some pieces, and they cannot be sent again.

    @contextmanager
    def room(self, patience: float) -> Iterator[None]:
        """Call `add` and `add_gap` in this block. If too much is unsent, wait, and raise after `patience` seconds."""
        with self._lock:
            if not self._lock.wait_for(lambda: self._bytes < MAX_UNSENT_BYTES, patience):
                message = f"{self._grant['key']} has emitted {self._bytes:,} bytes that the board has not taken yet"
                raise NotDone.make("unavailable", message, "check that the cluster is up, or emit less")
            yield

    def add(self, step: str, data: bytes) -> None:
        refusal, self._refusal = self._refusal, None
        if error := refusal or self._doubt:
            raise error
        self._steps.add(step)
        if self._unsent and self._unsent[-1].join(step, data):
            self._bytes += len(data) - 2
        else:
            self._append(_Piece(step, bytearray(data)))

    def add_gap(self, step: str) -> None:
        if step not in self._gapped:
            self._steps.add(step)
            self._gapped.add(step)
            self._append(_Piece(step, is_gap=True))

    def reset(self, step: str, *, leaves_gap: bool) -> None:
        with self._lock:
            if step not in self._steps:
                return
            self._append(_Piece(step, resets=True, is_gap=leaves_gap))
            if not leaves_gap:
                self._steps.remove(step)
                self._gapped.discard(step)

    def _append(self, piece: _Piece) -> None:
        self._unsent.append(piece)
        self._bytes += piece.size
        self._added += 1
        if not self._is_sending:
            self._is_sending = True
            self._session.engine.loop.call_soon_threadsafe(self._start)

    def _start(self) -> None:
        self._sender = asyncio.create_task(self._send_all())

    async def flush(self) -> None:
        """Wait until the board has the pieces so far, so that nothing which the job does later overtakes them."""
        with self._lock:
            wanted = self._added
        if self._settled < wanted:
            self._flushes.append((wanted, flushed := asyncio.get_running_loop().create_future()))
            self._hurry.set()
            await asyncio.wait([flushed], timeout=self._session.config.timeout)
            if not flushed.done():
                message = f"what {self._grant['key']} has emitted has not reached the board"
                raise NotDone.make("unavailable", message, "check that the cluster is up")
        if self._doubt:
            raise self._doubt

    async def _send_all(self) -> None:
        loop = asyncio.get_running_loop()
        while True:
            self._hurry.clear()
            if not (self._flushes or self._bytes >= BYTES_PER_REQUEST):
                tick = loop.call_at((loop.time() // TICK + 1) * TICK, self._hurry.set)
                await self._hurry.wait()
                tick.cancel()
            pieces = self._take()
            try:
                await self._deliver(pieces)
            except Exception:
                log.exception("sending what %s has emitted failed unexpectedly", self._grant["key"])
            if not self._settle(pieces):
                return

    def _take(self) -> list[_Piece]:
        pieces: list[_Piece] = []
        size = 0
        with self._lock:
            while self._unsent and len(pieces) < PIECES_PER_REQUEST and size < BYTES_PER_REQUEST:
                pieces.append(self._unsent.popleft())
                size += pieces[-1].size
        return pieces

    def _settle(self, pieces: list[_Piece]) -> bool:
        """Wake those who have waited for these pieces, and return whether there are more."""
        with self._lock:
            self._bytes -= sum(piece.size for piece in pieces)
            self._settled += len(pieces)
            has_more = self._is_sending = bool(self._unsent)
            self._lock.notify_all()
        for wanted, flushed in self._flushes:
            if wanted <= self._settled:
                flushed.set_result(None)
        self._flushes = [(wanted, flushed) for wanted, flushed in self._flushes if not flushed.done()]
        return has_more

    async def _deliver(self, pieces: list[_Piece]) -> None:
        try:
            await self._until_answered(pieces)
            step = cut_off_command(self._grant)
            if step and any(piece.json and piece.step == step for piece in pieces):  # They may be behind its reset.
                await self._send_gaps([step, ""])
        except LeaseLost:  # The job hears of that from its lease, and the board resets what is not stored.
            pass
        except Unavailable as error:
            self._doubt = error
            await self._give_up("could not confirm the job's pieces")
        except Error as error:
            # The board or a proxy has refused the whole request, so find the piece that is to blame, and send the rest.
            if error.code in ("too_large", "bad_request", "bad_encoding") and (half := len(pieces) // 2):
                await self._deliver(pieces[:half])
                await self._deliver(pieces[half:])
                return
            if not self._has_warned:  # The job may end before it emits again.
                log.warning("the readers of %s lack some of what it has emitted: %s", self._grant["key"], error)
            self._refusal, self._has_warned = error, True
            has_left_gap = error.code == "limit_board_bytes" or error.json.get("field") == "hook"
            if not has_left_gap:  # The board may never have seen them, as behind a proxy.
                await self._send_gaps(piece.step for piece in pieces)

    async def _send_gaps(self, steps: Iterable[str]) -> None:
        with suppress(Error):
            await self._until_answered([_Piece(step, is_gap=True) for step in dict.fromkeys(steps)])

    async def _until_answered(self, pieces: list[_Piece]) -> None:
        body = b'{"pieces":[%b]}' % b",".join(piece.encoded() for piece in pieces)
        request, failures = Request("POST", f"claims/{self._grant['lease']}/emit", body), 0
        while self._is_wanted() and not self._doubt:
            try:
                answer = await self._send(request)
            except UnknownOutcome as error:
                if not error.idempotency_key:  # The worker has given up the request that they were a part of.
                    raise
                request = replace(request, key=error.idempotency_key)
            except (Unavailable, RateLimited):  # The board has not seen them, so it has left no gap.
                pass
            else:
                if answer["outcome"] != "ok":  # A hook can answer with a conflict.
                    raise Error(answer)
                return
            await asyncio.sleep(backoff(failures))
            failures += 1
