"""What Linux gives for free, and Windows does not. These tests run everywhere."""

import asyncio
import signal
import socket
import threading
from pathlib import Path

import pytest
from cluster import free_addresses
from systems import IS_WINDOWS, IS_WINE, send_signal, status_after

import raftboard
from raftboard import _proxy
from raftboard._engine import engine

WAITS = {
    "blocking": "with raftboard.connect(**options).claim('claims/a') as lease: print(flush=True); lease.wait_lost()",
    "async": """
async def main():
    await raftboard.connect_async(**options).get("draft")
    print(flush=True)
    await asyncio.Future()
asyncio.run(main())
""",
}


@pytest.mark.parametrize("kind", WAITS)
def test_ctrl_c_ends_a_program_that_waits(options, start_program, kind):
    program = start_program(f"""
import asyncio, raftboard, signal
signal.signal(signal.SIGINT, signal.default_int_handler)
options = {options}
{WAITS[kind]}""")
    program.stdout.readline()
    send_signal(program, signal.SIGINT)
    assert program.wait(30) == status_after(signal.SIGINT)


@pytest.mark.skipif(not IS_WINDOWS, reason="other systems have O_APPEND")
def test_windows_itself_puts_a_count_at_the_end_of_the_file(tmp_path):
    import _winapi
    import msvcrt

    with open(path := tmp_path / "田中", "ab", opener=raftboard._counts.open_for_appending) as file:
        path.write_bytes(b"theirs ")
        _winapi.WriteFile(msvcrt.get_osfhandle(file.fileno()), b"ours")  # Unlike file.write, this does not seek first.
    assert path.read_bytes() == b"theirs ours"


@pytest.mark.skipif(IS_WINE, reason="Wine 8 does not append atomically")
def test_processes_that_add_at_the_same_time_lose_nothing(tmp_path, start_script, board):
    path, grant = tmp_path / "田中", {"key": "claims/a", "generation": 1}
    script = f"""
import pathlib
counts = raftboard._counts.CountsFile(pathlib.Path({str(path)!a}), {grant})
print(flush=True)
next(board.watch("draft", after_rev=0))
for _ in range(1000):
    counts.add(dict(usd=1))
"""
    programs = [start_script(script) for _ in range(3)]
    for program in programs:
        program.stdout.readline()
    board.set("draft", "start")
    assert [program.wait(120) for program in programs] == [0, 0, 0]
    assert path.read_bytes().count(b"claims/a usd add 1\n") == 3000


def test_a_refused_connection_is_recognised_and_named():
    with pytest.raises(OSError) as refused:
        asyncio.run(asyncio.open_connection(*free_addresses(1)[0].split(":")))
    assert _proxy._brief(refused.value) == "connection refused"
    assert _proxy.is_refused(OSError(f"Multiple exceptions: {refused.value}, {refused.value}"))


@pytest.mark.skipif(not IS_WINDOWS, reason="only Windows has these error numbers")
def test_a_missing_route_is_recognised_on_windows():
    assert _proxy.has_no_route(OSError(0, "The network location cannot be reached", None, 1231))


@pytest.mark.skipif(not IS_WINDOWS, reason="other systems refuse a connection at once")
def test_localhost_is_tried_over_ipv4_first(monkeypatch):
    found = [*socket.getaddrinfo("::1", 1), *socket.getaddrinfo("127.0.0.1", 1)]
    monkeypatch.setattr(socket, "getaddrinfo", lambda *_: found)
    addresses = engine().clean_up(engine().loop.getaddrinfo("localhost", 1)).result(60)
    assert (addresses[0][0], addresses[-1][0]) == (socket.AF_INET, socket.AF_INET6)


def test_a_relative_path_is_stored_alike_on_every_system(board):
    board.set("draft", Path("reports", "café.txt"))
    assert board.get("draft").value == "reports/café.txt"


def test_an_async_job_is_not_cancelled_before_its_time_limit(board, options):
    async def job(lease):
        try:
            while True:  # An event loop that is awake runs a timer up to one tick of its clock early.
                await asyncio.sleep(0)
        finally:
            lost.append(lease.lost)

    lost = []
    board.post_all(raftboard.Item(f"claims/{n}", n) for n in range(4))
    limits = {"time_limit": 1, "max_attempts": 1, "concurrency": 4}
    with pytest.raises(raftboard.Stuck):
        asyncio.run(raftboard.connect_async(**options).work("claims/*", job, until_empty=True, **limits))
    assert set(lost) == {True}


def test_a_jobs_folder_is_removed_with_its_read_only_files(board):
    def job(lease):
        folders.append(lease.input_dir)
        (objects := lease.input_dir / "objects").mkdir()
        (objects / "pack").touch(0o444)
        objects.chmod(0o555)

    folders = []
    board.post("claims/a", 1)
    board.work("claims/*", job, until_empty=True, max_attempts=1)
    board.close()
    assert not folders[0].exists()


def test_a_connection_that_is_reset_logs_no_traceback(caplog):
    def reset():
        with server.accept()[0] as caller:
            caller.recv(1)  # Closing with unread data resets it.
        server.close()

    with socket.create_server(("127.0.0.1", 0)) as server:
        threading.Thread(target=reset, daemon=True).start()
        with pytest.raises(raftboard.NotDone):
            raftboard.connect(f"http://127.0.0.1:{server.getsockname()[1]}", timeout=1).get("draft")
    assert "Traceback" not in caplog.text


def test_a_signal_that_wakes_no_thread_still_ends_a_wait(start_script):
    """`interrupt_main` only sets Python's flag, as a signal does that comes just before the thread blocks."""
    program = start_script(
        "import _thread, signal, threading\nsignal.signal(signal.SIGINT, signal.default_int_handler)\n"
        "def interrupt():\n    board.post('claims/b', 2)\n    _thread.interrupt_main()\n"
        "board.post('claims/a', 1)\nwith board.claim('claims/a') as lease:\n"
        "    threading.Thread(target=interrupt).start()\n    lease.wait_lost()"
    )
    errors = program.communicate(timeout=60)[1]
    assert errors.splitlines()[-1] == "KeyboardInterrupt", errors
