"""Thin links, and the choice of an outgoing proxy. The tests of deployment use a real proxy."""

import asyncio
from concurrent.futures import ThreadPoolExecutor
from itertools import takewhile

import pytest
from relay import Relay

from raftboard import Board
from raftboard._http import Window
from raftboard._proxy import proxy_for

VALUE = "x" * 400_000


def test_a_slow_transfer_outlasts_the_timeout_and_is_not_repeated(board, connect, relay):
    board.append("facts/down", VALUE)
    relay.rate = 125_000
    with ThreadPoolExecutor() as pool:
        upload = pool.submit(connect(url=relay.url, timeout=2).append, "facts/up", VALUE)
        assert connect(url=relay.url, timeout=2).get("facts/down").value == VALUE
    assert not upload.result().replayed
    assert sum(relay.carried) < 1.1 * 2 * len(VALUE)


def test_a_lease_outlives_the_download_of_its_input(board, relay):
    board.post("claims/a", [VALUE])
    relay.rate = 100_000
    with relay.board.claim("claims/a", ttl=3) as lease:
        assert lease.input == lease.json["value"] == [VALUE] and lease.input is not lease.json["value"]
        lease.complete()
    assert sum(relay.carried) < 1.1 * len(VALUE)


def test_a_result_does_not_wait_for_the_downloads_of_other_slots(board: Board, relay: Relay) -> None:
    slots = 24
    for item in range(slots):
        board.post(f"claims/{item}", VALUE)
    relay.rate = len(VALUE)
    assert relay.board.work("claims/*", lambda lease: 1, concurrency=slots, until_empty=True).done == slots
    before = takewhile(lambda request: b'"complete":' not in request, relay.requests.queue)
    assert 0 < sum(request.count(b'"claim":') for request in before) < slots - 4


def test_large_calls_queue_and_small_ones_pass_them():
    async def check():
        window = Window()
        calls = [asyncio.create_task(window.enter("", len(VALUE))) for _ in range(5)]
        await calls[1]
        assert await window.enter("", 100) == 0
        assert [call.done() for call in calls] == [True, True, False, False, False]
        window.leave(calls[0].result())
        calls[2].cancel()  # It has just been given the room, and must pass it on.
        assert (await asyncio.wait([calls[3]], timeout=60))[0]
        assert not calls[4].done()

    asyncio.run(check())


@pytest.mark.parametrize(("took", "admitted"), [(0, 4), (13, 2)])
def test_slow_transfers_that_end_together_make_room_for_fewer(took: float, admitted: int) -> None:
    async def check() -> None:
        window = Window()
        for _ in range(4):
            window.note("", 0, len(VALUE), took)
        calls = [asyncio.create_task(window.enter("", len(VALUE))) for _ in range(4)]
        await calls[0]
        assert sum(call.done() for call in calls) == admitted

    asyncio.run(check())


def test_loopback_and_listed_hosts_get_no_proxy(monkeypatch):
    monkeypatch.setenv("HTTPS_PROXY", "gate")
    monkeypatch.setenv("NO_PROXY", "Corp.test, .sub.test,10.0.0.0/8,n1:1,n2:2,fd00::1,")
    exempt = "localhost a.localhost 127.0.1.1 ::1 corp.test a.corp.test a.sub.test 10.1.2.3 n1 fd00::1"
    proxied = ["mycorp.test", "sub.test", "192.0.2.1", "n2", "fd00::2"]
    assert [host for host in exempt.split() + proxied if proxy_for(host, 1)] == proxied


@pytest.mark.parametrize("value", ["ann:123@gate", "http://ann:123/#@gate", "socks5://ann:123@gate", "http://ann:123x"])
def test_no_form_of_the_variable_shows_its_password(monkeypatch, value):
    monkeypatch.setenv("HTTPS_PROXY", value)
    monkeypatch.setenv("NO_PROXY", "other")
    assert "123" not in proxy_for("n1", 1).cause(None, None)
