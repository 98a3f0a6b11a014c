"""Host names, proxies and certificates that change."""

import shutil

import pytest
from cluster import Cluster

import raftboard

AFTER_THE_MAIN_THREAD = """
import asyncio, threading

def later():
    threading.main_thread().join()
    asyncio.run(raftboard.connect_async(**options).post_all([raftboard.Item("claims/a", 1)]))
    with board.claim("claims/a") as lease:
        lease.heartbeat()
        lease.complete(2)

board.close()  # This starts the client's thread, which Python 3.12.0 would refuse later.
threading.Thread(target=later).start()
"""


def test_a_host_name_resolves_after_the_main_thread_has_ended(board, options, start_script):
    program = start_script(AFTER_THE_MAIN_THREAD, url=options["url"].replace("127.0.0.1", "localhost"))
    assert program.communicate(timeout=120) == ("", "")
    assert [item.result for item in board.results("claims/*")] == [2]


def proxy_answer(status, header="Server: proxy"):
    return f"HTTP/1.1 {status} No\r\n{header}\r\nContent-Length: 2\r\n\r\nno".encode()


@pytest.mark.parametrize("answer", [proxy_answer(408), proxy_answer(429), proxy_answer(429, "Retry-After: 1")])
def test_a_write_that_a_proxy_turns_away_is_tried_again(relay, answer):
    relay.own_answers = [answer]
    assert relay.board.append("facts/a", 1).version == 1


def test_a_proxy_that_asks_for_a_long_pause_gets_no_further_try(connect, relay):
    relay.own_answers = [proxy_answer(429, "Retry-After: 3600")]
    with pytest.raises(raftboard.NotDone, match="rate limit"):
        connect(url=relay.url, timeout=2).append("facts/a", 1)


def test_a_result_that_a_proxy_finds_too_large_parks_the_item(board, relay):
    board.post("claims/a", 1)
    with pytest.raises(raftboard.Stuck):
        relay.board.work("claims/*", lambda _: relay.own_answers.append(proxy_answer(413)), until_empty=True)
    assert "proxy" in board.get("claims/a").json["lease"]["reason"]


@pytest.fixture(scope="module")
def secure(binary, tmp_path_factory):
    with Cluster(binary, tmp_path_factory.mktemp("secure"), size=1) as cluster:
        cluster.run("cert", "ca", "--out=other")
        cluster.run("cert", "issue", "--ca=other", "--out=other", "--name=n0", "--host=127.0.0.1")
        yield cluster


@pytest.mark.parametrize("size", [1, 3_000_000])
def test_a_refused_client_certificate_is_not_done_and_says_why(secure, size):
    other = secure.folder / "other"
    board = raftboard.connect(
        secure.urls, cacert=secure.cacert, cert=other / "n0.crt", key_file=other / "n0.key", timeout=3600
    )
    with pytest.raises(raftboard.NotDone, match=r"refused the client's certificate.*ALERT"):
        board.append("facts/a", "x" * size)


def test_replaced_tls_files_are_read_again(secure, tmp_path, caplog):
    def install(folder, *names):
        for name in names:
            shutil.copy(folder / name, tmp_path / name)

    install(secure.folder / "other", "ca.crt", "n0.crt", "n0.key")
    files = {"cacert": tmp_path / "ca.crt", "cert": tmp_path / "n0.crt", "key_file": tmp_path / "n0.key"}
    with raftboard.connect(secure.urls, timeout=60, **files) as board:
        with pytest.raises(raftboard.NotDone, match="CERTIFICATE_VERIFY_FAILED"):
            board.append("facts/b", 1)
        install(secure.folder, "ca.crt")
        with pytest.raises(raftboard.NotDone, match="client's certificate"):
            board.append("facts/b", 1)
        install(secure.folder, "n0.crt")
        with pytest.raises(raftboard.NotDone, match="client's certificate"):
            board.append("facts/b", 1)
        assert "keeps its old TLS files" in caplog.text
        install(secure.folder, "n0.key")
        assert board.append("facts/b", 1).version == 1
