"""Erasing records, and waiting for the nodes to scrub their disks."""

import asyncio
import tempfile
from concurrent.futures import ThreadPoolExecutor

import pytest
from cluster import Cluster
from relay import Relay

import raftboard


def test_a_dry_run_shows_what_goes_and_a_wait_ends_with_the_scrub(board):
    board.append("facts/a", "stays")
    board.append("facts/a", "a secret")
    board.append("facts/b", "derived", cites=["facts/a@2"])
    board.post("claims/a", 1)
    preview = board.erase("facts/a@2", "claims/*", dry_run=True, wait=60)
    assert (preview.dry_run, preview.records, preview.citing, preview.scrub) == (True, 2, ["facts/b@1"], None)
    for key in (None, "typo"):
        with pytest.raises(raftboard.NotFound):
            board.erase("facts/a@2", "facts/typo", idempotency_key=key)
    assert board.get("facts/a@2").value == "a secret"

    erased = board.erase("facts/a@2", "claims/*", wait=120)
    assert (erased.dry_run, erased.records, erased.bytes, erased.citing) == (False, 2, preview.bytes, preview.citing)
    assert (bool(erased.scrub), erased.scrub.scrub_point) == (True, erased.scrub_point)
    assert [entry.value for entry in board.entries("facts/a")] == ["stays"]
    assert board.get("claims/a") is None


def test_a_lost_answer_changes_nothing_in_what_an_erasure_reports(board, relay):
    board.append("facts/a", "a secret")
    board.append("facts/b", "derived", cites=["facts/a@1"])
    relay.lose_first_answers()
    erased = relay.board.erase("facts/a")
    assert (erased.records, erased.matches, erased.citing, erased.replayed) == (1, ["facts/a"], ["facts/b@1"], False)


def test_a_repeat_under_the_same_key_gets_the_first_counts(options):
    async def main():
        async with raftboard.connect_async(**options) as board:
            await board.append("facts/a", "a secret")
            return [await board.erase("facts/a", idempotency_key="once") for _ in range(2)]

    assert [(erased.records, erased.replayed) for erased in asyncio.run(main())] == [(1, False), (1, True)]


@pytest.mark.parametrize(
    ("targets", "keywords", "fix"),
    [
        ((), {}, "one or more strings"),
        ((["facts/a"],), {}, r"erase\(\*targets\)"),
        (("facts/a", True), {}, "one or more strings"),
        (("facts/a",), {"wait": True}, "wait=120"),
        (("facts/a",), {"wait": -1}, "wait=120"),
        (("facts/a",), {"wait": "2m"}, "number of seconds"),
        (("facts/a",), {"dryrun": True}, "dry_run="),
    ],
)
def test_a_mistake_erases_nothing(board, targets, keywords, fix):
    board.append("facts/a", 1)
    with pytest.raises(TypeError, match=fix):
        board.erase(*targets, **keywords)
    assert board.get("facts/a")


@pytest.mark.parametrize("how", ["alone", "batch"])
@pytest.mark.parametrize("late", ["result", "large result", "hidden file"])
def test_the_late_output_of_an_erased_item_is_not_kept_on_this_machine(board, monkeypatch, tmp_path, how, late):
    def job(lease):
        board.erase(lease.key)
        (lease.output_dir / (".env" if late == "hidden file" else "notes")).write_text("a secret")
        return "a secret" * (1 << 20 if late == "large result" else 1)

    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    board.post("claims/a", 1)
    if how == "batch":
        board.work_batch("claims/*", lambda leases: [job(*leases)], size=2, until_empty=True)
    else:
        board.work("claims/*", job, until_empty=True)
    assert [path for path in tmp_path.rglob("*") if path.is_file()] == []


def test_a_failed_wait_does_not_say_that_nothing_was_done(board, connect, relay):
    def cut_off_the_wait(request):
        relay.cut_off |= request.startswith(b"GET /v1/cluster/scrub")
        return not relay.cut_off

    board.append("facts/a", "a secret")
    relay.on_answer = cut_off_the_wait
    with pytest.raises(raftboard.Unscrubbed) as failed:
        connect(url=relay.url, timeout=3).erase("facts/a", wait=0)
    assert (failed.value.erased.records, failed.value.pending) == (1, None)
    assert "nothing was done" not in str(failed.value)


def test_a_wait_names_a_node_that_is_down_and_outlives_the_node_that_it_asked(binary, tmp_path):
    with Cluster(binary, tmp_path, size=3, secure=False) as cluster, Relay(cluster.http[0]) as relay:
        cluster.kill(2)
        urls = [relay.url, cluster.urls[1]]
        with raftboard.connect(urls, name="alice", timeout=60) as board:
            board.append("facts/a", "a secret")
            with pytest.raises(raftboard.Unscrubbed, match=r"board\.await_scrub") as failed:
                board.erase("facts/a", wait=0)
            assert failed.value.erased.matches == ["facts/a"]
            (down,) = (row.node for row in failed.value.pending if "down" in row.why)
            assert f"node {down}" in failed.value.message
            with pytest.raises(raftboard.Error) as raw:
                board.request("POST", "/v1/cluster/scrub", {"wait_ms": 0})
            assert (type(raw.value), raw.value.json["field"]) == (raftboard.Error, "unscrubbed")
            assert not board.scrub()

        with raftboard.connect(urls, name="bob", timeout=60) as board, ThreadPoolExecutor() as pool:
            waiting = pool.submit(board.await_scrub, failed.value.scrub_point, wait=180)
            relay.await_request(b"Raftboard-As: bob")
            cluster.kill(0)
            relay.cut_off = True
            cluster.start(2)
            cluster.start(0)
            assert waiting.result().pending == []


def test_an_erased_result_is_called_erased_and_an_erased_input_needs_an_edit(board):
    board.post("claims/a", "a secret")
    board.post("claims/b", 1)
    board.work("claims/*", lambda lease: "another secret", until_empty=True)
    board.erase("claims/b@2")
    with pytest.raises(raftboard.Error, match="are done: 1 erased"):
        list(board.results("claims/*"))
    board.retry("claims/b", status="done")
    board.work("claims/*", lambda lease: 2, until_empty=True)
    board.erase("claims/a@1")
    for read in (lambda: list(board.results("claims/*")), lambda: board.result("claims/a")):
        with pytest.raises(raftboard.Error) as refused:
            read()
        assert "edit" in refused.value.hint
