import os
import sys
from dataclasses import replace

import pytest

import raftboard
from raftboard import _disk, _locks

ON_WINDOWS = sys.platform == "win32"


def one_name(folder, name, other):
    (folder / "trial" / name).mkdir(parents=True)
    return (folder / "trial" / other).exists()


def post_with_files(board, folder, names):
    (folder / "file").write_bytes(b"#!/bin/sh\n")
    (folder / "file").chmod(0o700)
    (file,) = board.upload([folder / "file"])
    assert file.executable
    board.post("claims/odd", 1, attach=[replace(file, name=name) for name in names])
    board.post("claims/plain", 1)


def listing(lease):
    return sorted(path.relative_to(lease.input_dir).as_posix() for path in lease.input_dir.rglob("*") if path.is_file())


def work(board, in_batches):
    if in_batches:
        return board.work_batch("claims/*", lambda leases: [*map(listing, leases)], size=4, until_empty=True)
    return board.work("claims/*", listing, until_empty=True, max_attempts=1)


def assert_left_to_others(board, in_batches):
    with pytest.raises(
        raftboard.Stuck, match="1 item waits for another worker, because the files of claims/odd"
    ) as stuck:
        work(board, in_batches)
    assert stuck.value.summary == raftboard.WorkSummary(done=1, postponed=1)
    odd, _ = board.results("claims/*", unfinished=True)
    assert (odd.status, odd.attempts) == ("ready", 0)


@pytest.mark.parametrize(
    "names",
    [["run-10:30.log"], ["aux.c"], ["Makefile", "makefile"], ["Docs/a", "docs/b"], ["cafe\u0301/a", "caf\u00e9/b"]],
)
def test_a_job_gets_all_files_under_their_names_or_the_item_is_left_to_others(board, tmp_path, names):
    post_with_files(board, tmp_path, names)
    tops = [name.partition("/")[0] for name in names]
    if one_name(tmp_path, *tops) if len(names) == 2 else ON_WINDOWS:
        assert_left_to_others(board, in_batches=False)
    else:
        work(board, in_batches=False)
        assert board.result("claims/odd") == names


@pytest.mark.parametrize("in_batches", [False, True])
def test_a_worker_whose_disk_ignores_case_finishes_the_rest(board, tmp_path, monkeypatch, caplog, in_batches):
    monkeypatch.setattr(_disk.NameSet, "_takes_for_one", lambda *_: True)
    post_with_files(board, tmp_path, ["Makefile", "makefile"])
    assert_left_to_others(board, in_batches)
    assert "takes 'Makefile' and 'makefile' for one name" in caplog.text


def test_a_lock_names_a_file_as_other_systems_do(tmp_path, monkeypatch):
    for folder in (".git", "src/Parser"):
        (tmp_path / folder).mkdir(parents=True)
    monkeypatch.chdir(tmp_path)
    on_disk = ["src/Parser"] if one_name(tmp_path, "a", "A") else []
    assert _locks.path_list(os.path.join("src", "parser")) == ["src/parser", *on_disk]


def test_a_directory_is_listed_once_and_what_is_in_the_way_is_no_limit_of_the_disk(tmp_path, monkeypatch):
    for name in ("a", "b", "Reports"):
        (tmp_path / name).mkdir()
    listed, listdir, names = [], os.listdir, _disk.NameSet(tmp_path)
    monkeypatch.setattr(os.path, "lexists", lambda _: True)
    monkeypatch.setattr(os, "listdir", lambda path: listed.append(path) or listdir(path))
    names.add(["a"])
    names.add(["b"])
    with pytest.raises(FileExistsError, match="rename that") as refusal:
        names.add(["reports"])
    assert (listed, refusal.type) == ([tmp_path], FileExistsError)


def test_only_a_missing_path_on_windows_counts_as_too_long():
    assert not _disk.is_too_long(OSError(9, "bad descriptor", 7))
    assert _disk.is_too_long(FileNotFoundError(2, "missing", "x" * 300)) == ON_WINDOWS
