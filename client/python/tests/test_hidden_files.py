"""Hidden files below a directory travel only if they are named or asked for, and a job's files are never dropped."""

import subprocess
import sys
import tempfile
from contextlib import suppress

import pytest
from test_attachments import until_the_store_works

import raftboard
from raftboard import Item, Stuck, _kept

VISIBLE = ["a.txt", "sub/b.txt"]
HIDDEN = [".env", ".git/config", "sub/.npmrc"]
LITTER = [".DS_Store", "sub/._b.txt", ".localized", "THUMBS.DB", "sub/Desktop.ini"]
SENT = {"skip": VISIBLE, "include": sorted(VISIBLE + HIDDEN)}


def fill(folder, names=(*VISIBLE, *HIDDEN, *LITTER)):
    for name in names:
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(name)


def names_of(files):
    return sorted(file.name.removeprefix("site/") for file in files)


@pytest.fixture
def site(board, tmp_path, monkeypatch):
    fill(folder := tmp_path / "site")
    until_the_store_works(board, folder / "a.txt")
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))  # Output is kept there.
    return folder


def files_of(board, key):
    return board.get(key).attachments


def edit(board, **files):
    board.post("claims/a", 1, accept_identical=True)
    board.edit("claims/a", **files)
    return files_of(board, "claims/a")


def complete(board, **files):
    with board.claim("claims/a") as lease:
        return files_of(board, lease.complete(1, **files).key)


CALLS = {
    "upload": lambda board, attach, **more: board.upload(attach, **more),
    "set": lambda board, **files: files_of(board, board.set("draft", 1, **files).key),
    "append": lambda board, **files: files_of(board, board.append("facts/a", 1, **files).key),
    "post": lambda board, **files: files_of(board, board.post("claims/a", 1, **files).key),
    "post_to": lambda board, **files: files_of(board, board.post_to("claims/q", 1, **files)),
    "post_all": lambda board, **files: board.post_all([Item("claims/a", 1, **files)]) and files_of(board, "claims/a"),
    "edit": edit,
    "complete": complete,
}


@pytest.mark.parametrize("hidden", SENT)
@pytest.mark.parametrize("call", CALLS)
def test_a_call_names_hidden_files_and_sends_nothing_until_it_is_told(relay, site, call, hidden):
    with pytest.raises(ValueError, match=r'hidden="include" or hidden="skip".*site/.env, site/.git, site/sub/.npmrc'):
        CALLS[call](relay.board, attach=[site])
    assert not any(b"/uploads" in request for request in relay.requests.queue)
    assert names_of(CALLS[call](relay.board, attach=[site], hidden=hidden)) == SENT[hidden]


def test_what_is_named_travels(board, site):
    files = board.upload([site / ".env", site / ".git", site / ".DS_Store"])
    assert names_of(files) == [".DS_Store", ".env", ".git/config"]


@pytest.mark.skipif(sys.platform == "win32", reason="links need a privilege")
def test_a_link_to_a_hidden_file_is_hidden(board, site):
    (site / "settings").symlink_to(".env")
    (site / "repository").symlink_to(".git")
    assert names_of(board.upload([site], hidden="skip")) == VISIBLE


def test_another_word_for_the_option_is_refused(board, site):
    for call in lambda: board.upload([site], hidden=True), lambda: board.work("claims/*", print, hidden="yes"):
        with pytest.raises(ValueError, match='write hidden="include"'):
            call()


@pytest.mark.parametrize("hidden", SENT)
@pytest.mark.parametrize("is_batch", [False, True])
def test_hidden_output_parks_the_item_and_is_kept_until_a_worker_is_told(board, site, is_batch, hidden):
    def job(lease):
        runs.append(lease.key)
        fill(lease.output_dir)
        return "paid for"

    def work(**options):
        if is_batch:
            return board.work_batch("claims/*", lambda leases: [job(*leases)], size=2, until_empty=True, **options)
        return board.work("claims/*", job, until_empty=True, **options)

    runs = []
    board.post("claims/a", 1)
    for _ in range(2):
        with pytest.raises(Stuck):
            work()
        (row,) = board.results("claims/*", unfinished=True)
        assert ".env" in row.reason and 'hidden="skip"' in row.reason and not row.attachments
        board.retry("claims/a")
    work(hidden=hidden)
    (row,) = board.results("claims/*")
    assert (row.result, names_of(row.attachments), runs) == ("paid for", SENT[hidden], ["claims/a"])


def test_a_claimed_batch_refuses_hidden_output(board, site):
    board.post("claims/a", 1)
    with board.claim_batch("claims/*", 2) as leases:
        fill(leases[0].output_dir)
        with pytest.raises(ValueError, match="hidden files"):
            board.finish_batch(leases, [1])
        board.finish_batch(leases, [1], hidden="skip")
    assert names_of(files_of(board, "claims/a")) == VISIBLE


@pytest.mark.parametrize("hidden", [None, "include"])
def test_a_failed_attempt_stores_its_hidden_files_only_if_asked(board, site, tmp_path, hidden):
    def job(lease):
        fill(lease.output_dir)
        raise raftboard.Permanent("no")

    board.post("claims/a", 1)
    with suppress(Stuck):
        board.work("claims/*", job, until_empty=True, keep_failed=True, hidden=hidden)
    paths = board.download("claims/a@failed", got := tmp_path / "got")
    assert sorted(path.relative_to(got).as_posix() for path in paths) == SENT[hidden or "skip"]


def test_a_job_of_the_command_follows_its_flag(board, site, node, options, python_environment):
    script = """import raftboard
with raftboard.connect() as board, board.adopt() as lease:
    for name in ".env", "a.txt":
        (lease.output_dir / name).write_text("x")
    lease.complete("from Python")"""
    flags = f"--endpoints={node.grpc[0]}", "-b", options["board"], "--until-empty", "--hidden=skip"
    board.post("claims/a", 1)
    command = node.binary, "work", "claims/*", *flags, "--", sys.executable, "-c", script
    ended = subprocess.run(command, env=python_environment, check=True, capture_output=True, text=True, timeout=120)
    assert names_of(files_of(board, "claims/a")) == ["a.txt"] and "Traceback" not in ended.stderr


def test_a_txn_or_a_detach_does_not_drop_output(board, site):
    board.post("claims/a", 1)
    with board.claim("claims/a") as lease:
        fill(lease.output_dir, VISIBLE)
        completion = {"complete": {"key": lease.key, "generation": lease.generation, "result": 1}}
        for call in lambda: board.txn([completion], lease=lease.handle), lease.detach:
            with pytest.raises(ValueError, match="would drop the files in output_dir"):
                call()
        lease.complete(1)
    assert names_of(files_of(board, "claims/a")) == VISIBLE


def test_output_is_kept_if_something_else_has_completed_the_item(board, site, caplog):
    def job(lease):
        fill(lease.output_dir, ["a.txt"])
        board.request("POST", f"claims/{lease.handle}/complete", {"result": 1})

    board.post("claims/a", 1)
    board.work("claims/*", job, until_empty=True)
    (kept,) = _kept.root().glob("*/files/a.txt")
    assert str(kept.parent) in caplog.text
