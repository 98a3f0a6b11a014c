import asyncio
import errno
import os
import re
import subprocess
import sys
import threading
import tracemalloc
from contextlib import ExitStack, contextmanager
from dataclasses import replace

import pytest
from cluster import Cluster
from systems import CAN_LINK, IS_WINDOWS, needs_links, needs_unix

import raftboard
from raftboard import Item, _kept, _transfer, _workspace

MIB = 1 << 20


@pytest.fixture(autouse=True)
def jobs(tmp_path, monkeypatch):
    """Where the directories of jobs are made. Only output that could not be stored may stay."""
    (jobs := tmp_path / "jobs").mkdir()
    monkeypatch.setattr("tempfile.tempdir", str(jobs))
    yield jobs
    assert set(jobs.iterdir()) <= {_kept.root()}


@pytest.fixture
def file(tmp_path):
    def write(name, content=b"text"):
        (path := tmp_path / "source" / name).parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(content)
        return path

    return write


def tree(folder):
    return {path.relative_to(folder).as_posix(): path.read_bytes() for path in folder.rglob("*") if path.is_file()}


def names(record):
    return sorted(file.name for file in record.attachments)


def rows(board):
    return {row.key.removeprefix("claims/"): row for row in board.results("claims/*", unfinished=True)}


def test_files_travel_with_every_kind_of_write(board, file, tmp_path):
    odd_name = "docs/a b+%&#ü.txt" if IS_WINDOWS else "docs/a b+%&#?ü.txt"
    content = {odd_name: b"odd\r\n", "docs/deep/empty": b"", "one.json": b'{"code":"forbidden"}'}
    odd, _, one = [file(name, data) for name, data in content.items()]
    assert board.set("draft", {"value": 1}, attach=[odd.parent, str(one)])
    assert board.get("draft").value == {"value": 1}
    board.download("draft", tmp_path / "got")
    assert tree(tmp_path / "got") == content

    (uploaded,) = board.upload([one])
    board.append("findings/a", None, attach=[replace(uploaded, name="other")])
    assert names(next(board.entries("findings/a"))) == ["other"]

    board.post("claims/a", 1, attach=[one])
    board.edit("claims/a", value=2)
    board.edit("claims/a", attach=[*board.get("claims/a").attachments, file("two")])
    with board.claim("claims/a") as lease:
        with pytest.raises(RuntimeError, match="download"):
            tree(lease.input_dir)
        assert sorted(tree(lease.download())) == ["one.json", "two"]
        (lease.output_dir / "made").write_bytes(b"new")
        lease.complete(attach=[one])
    row = rows(board)["a"]
    board.download(row.attachments + row.input_attachments, tmp_path / "row")
    assert tree(tmp_path / "row") == {"made": b"new", "one.json": content["one.json"], "two": b"text"}


def test_a_list_uploads_each_file_once_and_again_only_after_a_purge(board, file, monkeypatch):
    monkeypatch.setattr("raftboard._backlog.BATCH_ITEMS", 2)
    shared, sent = file("shared"), []
    items = [Item(f"claims/{n}", n, attach=[shared]) for n in range(3)]

    def post():
        return board.post_all(items, progress=lambda name, done, size: sent.append(name))

    assert (post().posted, post(), sent) == (3, raftboard.Posted(existing=3), ["shared"])
    board.work_batch("claims/*", lambda leases: [1] * len(leases), size=8, until_empty=True)
    board.request("POST", "purge", {"pattern": "claims/*"})
    assert (post().posted, len(sent), names(board.get("claims/2"))) == (3, 2, ["shared"])


def test_what_cannot_be_attached_is_refused_before_it_is_sent(relay, configure, file):
    configure(f"max_attachment_bytes={MIB}", f"max_item_attachment_bytes={MIB}")
    small, of_this_system = file("small"), []
    if CAN_LINK:
        (file("linked/a").parent / "link").symlink_to(small)
        of_this_system.append(([small.with_name("linked")], "is a link"))
    if not IS_WINDOWS:
        os.mkfifo(pipe := small.with_name("pipe"))
        of_this_system += [([pipe], "special file"), ([file("line\nbreak")], "control characters")]
    for attach, text in [
        *of_this_system,
        ([small, file("huge", bytes(MIB + 1))], "too_large"),
        ([small, file("large", bytes(MIB))], "max_item_attachment_bytes"),
        ([small] * 1001, "more than 1000 files"),
        ([small, small], "collides"),
        ([file("needs")], "reserved"),
        ([small.with_name("absent")], r"No such file|WinError 2\]"),
        (str(small), "are a list"),
    ]:
        with pytest.raises(Exception, match=text):
            relay.board.post_all([Item("claims/a", 1, attach=[small]), Item("claims/b", 1, attach=attach)])
    assert all(request.endswith(b"\r\n\r\n") for request in relay.requests.queue)


def test_a_file_that_changes_during_its_upload_is_not_attached(board, file):
    path = file("growing", bytes(MIB))
    with pytest.raises(ValueError, match="has changed"):
        board.set("draft", 1, attach=[path], progress=lambda *_: os.truncate(path, 2 * MIB))


@needs_links
def test_a_download_follows_no_link(board, file, tmp_path):
    board.set("draft", 1, attach=[file("a"), file("sub/b").parent])
    (got := tmp_path / "got").mkdir()
    (got / "a").symlink_to(outside := file("outside/kept", b"kept"))
    (got / "sub").symlink_to(outside.parent)
    with pytest.raises(FileExistsError):
        board.download("draft", got)
    (got / "a").unlink()
    with pytest.raises(ValueError, match="is a link"):
        board.download("draft", got)
    assert (tree(outside.parent), (got / "a").read_bytes()) == ({"kept": b"kept"}, b"text")


def test_a_download_stays_in_its_directory_and_leaves_no_wrong_file(board, file, tmp_path):
    board.set("draft", 1, attach=[file("a")])
    board.download("draft", got := tmp_path / "got")
    first = board.get("draft").attachments[0]
    assert board.download([first], got) == [got / "a"]
    with pytest.raises(ValueError, match="cannot name a file"):
        board.download([replace(first, name="../a")], got)
    with pytest.raises(raftboard.Error, match="another SHA-256"):
        board.download([replace(first, sha256="0" * 64)], tmp_path / "wrong")
    assert tree(tmp_path / "wrong") == {}


def test_small_files_move_eight_at_a_time_also_after_a_failure(relay, file, tmp_path):
    def answer_eight_together(request):
        if b"/download?" in request or b"number " in request:
            eight.wait()
        return True

    eight, board = threading.Barrier(8, timeout=20), relay.board
    content = {f"{n:02}": b"number %d" % n for n in range(16)}
    board.set("draft", 1, attach=[file("a", b"a"), file("b", b"b")])
    sound, other = board.get("draft").attachments
    with pytest.raises(raftboard.NotFound):
        board.download([sound, replace(other, name="unknown")], tmp_path / "unknown")
    with pytest.raises(raftboard.Error, match="'b' has arrived with another SHA-256"):
        board.download([sound, replace(other, sha256="0" * 64)], tmp_path / "damaged")
    assert tree(tmp_path / "damaged") == {"a": b"a"}

    relay.on_answer = answer_eight_together
    board.post("claims/many", 1, attach=[file(name, data) for name, data in content.items()])
    assert [path.name for path in board.download("claims/many", tmp_path / "got")] == list(content)
    assert tree(tmp_path / "got") == content and not eight.broken


def test_pieces_shrink_on_a_thin_link_and_survive_lost_answers(relay, file, monkeypatch):
    monkeypatch.setattr(_transfer, "PIECE_TIME", 0.01)
    relay.rate, done = 4 * MIB, []

    def lose_last_answer_once(name, sent, size):
        done.append(sent >> 10)
        answers = iter([done != [256, 320]])
        relay.on_answer = lambda request: next(answers, True)

    assert relay.board.set("draft", 1, attach=[file("a", os.urandom(384 << 10))], progress=lose_last_answer_once)
    assert (done[:2], done[-1]) == ([256, 320], 384)


def test_transfers_continue_on_another_node_in_bounded_memory(binary, tmp_path, file):
    path, steps = file("large", os.urandom(48 * MIB)), []

    def kill_the_carrier(name, done, size):
        steps.append(done)
        if done > MIB and len(cluster.nodes) == 3:
            cluster.kill(cluster.urls.index(board._session.nodes[0].url.geturl()))

    flags = (f"--attachments={tmp_path}/store",)
    with Cluster(binary, tmp_path, secure=False, flags=flags) as cluster, cluster.operator() as board:
        until_the_store_works(board, file("small"))
        tracemalloc.start()
        try:
            board.set("draft", 1, attach=[path], progress=kill_the_carrier)
            assert steps == sorted(set(steps))
            cluster.start(*{0, 1, 2} - set(cluster.nodes))
            (saved,) = board.download("draft", tmp_path / "got", progress=kill_the_carrier)
            assert tracemalloc.get_traced_memory()[1] < 32 * MIB
        finally:
            tracemalloc.stop()
        assert len(cluster.nodes) == 2 and saved.read_bytes() == path.read_bytes()


def until_the_store_works(board, path):
    for _ in range(600):
        try:
            return board.upload([path])
        except raftboard.Error as error:
            assert error.code in ("store_unavailable", "not_active")
            threading.Event().wait(0.1)
    pytest.fail("the store does not work")


@pytest.fixture(params=["work", "work_batch", "async work", "async work_batch"])
def work(request, options):
    """Run a function for one item under each kind of worker."""

    def run(job, url=None, **more):
        connection = options | ({"url": url, "board": "default"} if url else {})
        method, function = request.param.split()[-1], job
        if method == "work_batch":
            function, more["size"] = lambda leases: [job(lease) for lease in leases], 8

        async def call(argument):
            return function(argument)

        async def main():
            async with raftboard.connect_async(**connection) as board:
                return await getattr(board, method)("claims/*", call, until_empty=True, max_attempts=1, **more)

        if request.param.startswith("async"):
            return asyncio.run(main())
        with raftboard.connect(**connection) as board:
            return getattr(board, method)("claims/*", function, until_empty=True, max_attempts=1, **more)

    return run


def test_a_job_gets_its_files_and_those_of_its_prerequisites(board, work, file, tmp_path):
    def job(lease):
        given = tree(lease.input_dir)
        (lease.output_dir / "all").write_bytes(b"".join(sorted(given.values())))
        return sorted(given)

    board.post("claims/a", 1, attach=[file("a", b"A")])
    board.post("claims/b", 1, attach=[file("b", b"B")], needs=["claims/a"])
    assert work(job).done == 2
    assert rows(board)["b"].result == ["b", "needs/claims/a/all"]
    assert board.download("claims/b", tmp_path)[0].read_bytes() == b"AB"


def test_a_job_does_not_run_without_files_outside_its_scope(binary, tmp_path, file):
    with Cluster(binary, tmp_path, size=1) as node:
        wide, narrow = (node.token("w", "--role=orchestrator", *flags) for flags in ([], ["--keys=claims/b"]))
        with raftboard.connect(node.urls, cacert=node.cacert, token=wide, timeout=60) as board:
            own = until_the_store_works(board, file("own"))
            board.post_all([Item("claims/a", 1), Item("claims/b", 1, needs=["claims/a"], attach=own)])
            with board.claim("claims/a") as lease:
                lease.complete(attach=[file("secret")])
            with (
                raftboard.connect(node.urls, cacert=node.cacert, token=narrow) as worker,
                pytest.raises(raftboard.Stuck),
            ):
                worker.work("claims/b", lambda lease: "ran", until_empty=True, max_attempts=1)
            assert "the files of claims/a are withheld" in board.get("claims/b").json["lease"]["reason"]
            for key, status in ("claims/a", "done"), ("claims/b", "parked"):
                board.retry(key, status=status)
                with board.claim(key) as lease:
                    board.request("POST", f"claims/{lease.handle}/failed-files", {"attachments": [own[0].json]})
                    lease.complete()
            with raftboard.connect(node.urls, cacert=node.cacert, token=narrow, timeout=60) as worker:
                assert worker.download("claims/b@failed", tmp_path / "got")
                with pytest.raises(raftboard.Error, match="forbidden"):
                    worker.download("claims/a@failed", tmp_path / "got")


def test_an_item_without_files_costs_no_directory_and_no_request(relay, jobs):
    relay.board.post("claims/a", 1)
    relay.board.work("claims/*", lambda lease: os.listdir(jobs), until_empty=True)
    assert rows(relay.board)["a"].result == []
    assert not re.search(rb"/(attachments|uploads)", b"".join(relay.requests.queue))


def test_a_damaged_input_or_an_unfit_output_fails_only_its_item(node, board, work, configure, file):
    def job(lease):
        if lease.input == "link" and CAN_LINK:
            (lease.output_dir / "link").symlink_to(file("outside"))
        (lease.output_dir / "out").write_bytes(bytes(4 * MIB if lease.input == "large" else 1))

    board.post("claims/damaged", 1, attach=[file("scan.pdf", content := os.urandom(3 * MIB))])
    parts = (node.folder / "attachments").glob("*/parts/*/*")
    (part,) = [part for part in parts if part.read_bytes().endswith(content[-32:])]
    part.write_bytes(part.read_bytes()[:-32] + bytes(32))
    configure(f"max_attachment_bytes={MIB}")
    board.post_all(Item(f"claims/{name}", name) for name in ("link", "large", "fine"))
    with pytest.raises(raftboard.Stuck):
        work(job)
    found = rows(board)
    assert re.search("attachment_lost.*scan.pdf", found["damaged"].reason)
    assert not CAN_LINK or "is a link" in found["link"].reason
    assert "too_large" in found["large"].reason
    assert names(found["fine"]) == ["out"]


@contextmanager
def broken(store):
    away = store.rename(store.with_name("away"))
    store.touch()
    yield
    store.unlink()
    away.rename(store)


@pytest.mark.parametrize(
    ("work", "patience", "time_limit"), [("async work", 600, 60), ("work_batch", 0, None)], indirect=["work"]
)
def test_a_store_that_is_down_uses_no_attempt(binary, tmp_path, work, patience, time_limit, file, monkeypatch, caplog):
    def job(lease):
        if lease.key == "claims/writes":
            (lease.output_dir / "out").write_bytes(b"new")
        if lease.key == "claims/plain":
            stop.set()

    monkeypatch.setattr(_workspace, "LEAST_PATIENCE", patience)
    monkeypatch.setattr("raftboard._attachments.GIVE_BACK_TIME", 59.5)
    with Cluster(binary, tmp_path, size=1, secure=False) as node, node.operator() as board:
        board.post("claims/reads", 1, attach=until_the_store_works(board, file("a")))
        board.post_all([Item("claims/writes", 1), Item("claims/plain", 1)])
        with broken(tmp_path / "attachments"):
            summary = work(job, node.urls[0], stop=(stop := threading.Event()), time_limit=time_limit)
        assert summary == raftboard.WorkSummary(done=1, postponed=2)
        assert caplog.text.count("postpones items with files") == 1
        assert [row["attempts"] for row in board.claims(state="free")] == [0, 0]
        board.edit("claims/*", delay=0)
        until_the_store_works(board, file("a"))
        work(lambda lease: "ran", node.urls[0])
        assert (rows(board)["writes"].result, names(rows(board)["writes"])) == (None, ["out"])


def test_outputs_wait_for_room_on_the_board(relay, configure):
    def make_room(request):
        if b"/uploads" in request:
            relay.on_answer = lambda request: True
            configure("max_board_attachment_bytes=1000")
        return True

    configure("max_board_attachment_bytes=10")
    relay.board.post("claims/a", 1)
    relay.on_answer = make_room
    with relay.board.claim_batch("claims/*", 2) as leases:
        (leases[0].output_dir / "out").write_bytes(os.urandom(100))
        assert all(relay.board.finish_batch(leases, [1]))
    assert names(rows(relay.board)["a"]) == ["out"]


@pytest.mark.parametrize("size", [11, MIB])
def test_an_output_that_no_purge_makes_room_for_parks_its_item(board, configure, monkeypatch, size):
    monkeypatch.setattr(_workspace, "LEAST_PATIENCE", 0)
    configure("max_board_attachment_bytes=10")
    board.post("claims/a", 1)
    with pytest.raises(raftboard.Error, match="too_large"), board.claim("claims/a") as lease:
        (lease.output_dir / "out").write_bytes(bytes(size))
        lease.complete()
    assert rows(board)["a"].status == "parked"


def test_a_worker_runs_one_job_until_the_cluster_has_a_store(binary, tmp_path):
    def job(lease):
        (lease.output_dir / "out").write_bytes(b"new")
        lease.logger.addFilter(lambda record: "worker waits" not in record.msg or stop.set())

    with Cluster(binary, tmp_path, secure=False, flags=("--attachments=",)) as cluster, cluster.operator() as board:
        board.post_all(Item(f"claims/{n}", n) for n in range(3))
        stop = threading.Event()
        assert board.work("claims/*", job, stop=stop) == raftboard.WorkSummary(postponed=1)
        assert len(list(_kept.root().glob("*/files/out"))) == 1
        assert [row["attempts"] for row in board.claims(state="free")] == [0, 0, 0]


def test_until_empty_finishes_the_other_items_on_a_cluster_without_a_store(binary, tmp_path):
    def job(lease):
        runs.append(lease.key)
        if lease.input == 0:
            (lease.output_dir / "out").write_bytes(b"new")

    runs = []
    with Cluster(binary, tmp_path, secure=False, flags=("--attachments=",)) as cluster, cluster.operator() as board:
        workers = {
            "single": lambda: board.work("claims/single-*", job, until_empty=True),
            "batch": lambda: board.work_batch("claims/batch-*", lambda some: map(job, some), size=2, until_empty=True),
        }
        for name, work in workers.items():
            board.post_all(Item(f"claims/{name}-{n}", n) for n in range(5))
            board.post(f"claims/{name}-last", 5, needs=[f"claims/{name}-0"])
            with pytest.raises(raftboard.NotDone, match="store_unavailable") as ended:
                work()
            assert isinstance(ended.value, raftboard.Stuck)
            assert ended.value.summary.done == 4
        assert len(runs) == 10
        assert len(list(_kept.root().glob("*/files/out"))) == 2
        assert [row["attempts"] for row in board.claims(state="free")] == [0] * 4


@pytest.mark.parametrize(("size", "store"), [(1, "other"), (3, "")], ids=["wrong_store", "not_shared"])
def test_a_worker_runs_one_job_while_the_store_is_the_wrong_one(binary, tmp_path, file, size, store):
    def job(lease):
        runs.append(lease.key)
        if len(runs) > 1:
            stop.set()
        (lease.output_dir / "out").write_bytes(b"new")
        lease.logger.addFilter(lambda record: "worker waits" not in record.msg or stop.set())

    runs, stop = [], threading.Event()
    flags = (f"--attachments={tmp_path}/store",)
    with Cluster(binary, tmp_path, size, secure=False, flags=flags) as cluster, cluster.operator() as board:
        until_the_store_works(board, file("small"))
        board.set("draft", 1, attach=[file("a", b"a")])
        cluster.flags = (f"--attachments={store and tmp_path / store}",)
        for node in range(size):
            cluster.kill(node)
            cluster.start(node)
        board.post_all(Item(f"claims/{n}", n) for n in range(3))
        board.work("claims/*", job, stop=stop)
        assert len(runs) == len(list(_kept.root().glob("*/files/out"))) == 1


@pytest.mark.parametrize(("work", "itself"), [("work", True), ("async work_batch", False)], indirect=["work"])
def test_kept_output_is_stored_later_unless_its_task_has_changed(node, options, board, work, itself, configure):
    def job(lease):
        (lease.output_dir / "epoch3").write_bytes(b"weights")
        link = os.symlink if CAN_LINK else os.link
        link(lease.output_dir / "epoch3", lease.output_dir / "last")
        if lease.key == "claims/tidied":
            try:
                lease.complete("first")
            finally:
                (lease.output_dir / "last").unlink()
        return lease.complete("first") if itself and lease.key == "claims/itself" else "first"

    def finish(key):
        board.post(key, 1)
        run(key)

    def run(key):
        with board.claim(key) as lease:  # Unlike lease.complete, this stores no result.
            board.request("POST", f"claims/{lease.handle}/complete", {})

    configure("max_attachment_bytes=1")
    finish("claims/x1")
    board.post_all([Item(f"claims/{key}", 1, after=["claims/x1"]) for key in ("same", "itself", "edited")])
    board.post("claims/report", 1, after=["claims/x*"])
    finish("claims/need")
    board.post_all([Item("claims/moved", 1), Item("claims/redone", 1, needs=["claims/need"])])
    if itself:
        board.post("claims/tidied", 1)
    with pytest.raises(raftboard.Stuck):
        work(job)
    quoted_root = str(_kept.root()).replace("\\", "\\\\")
    assert quoted_root in node.command("why", "claims/same", "-b", options["board"])
    configure("max_attachment_bytes=0")
    board.edit("claims/edited", value=2)
    finish("claims/x2")
    board.edit("claims/moved", after=["claims/x1"])
    board.retry("claims/need", status="done")
    run("claims/need")
    board.retry("claims/*")
    work(lambda lease: "second")
    found = rows(board)
    assert {key for key, row in found.items() if row.result == "first"} == {"same", "itself"}
    assert names(found["same"]) == ["epoch3", "last"]


@pytest.mark.parametrize("work", ["work", "async work_batch"], indirect=True)
def test_kept_output_is_stored_past_a_spent_budget_but_no_job_runs(board, work, configure):
    runs, stop = [], threading.Event()

    def job(lease):
        runs.append(lease.key)
        (lease.output_dir / "model").write_bytes(b"weights")

    def stop_once_stored():
        try:
            list(board.results("claims/same", wait=60))
        finally:
            stop.set()

    configure("max_attachment_bytes=1")
    board.post_all([Item("claims/edited", 1), Item("claims/same", 1)])
    with pytest.raises(raftboard.Stuck):
        work(job)
    board.limit_queue("claims/*", budget="usd=0")
    board.retry("claims/same")  # This is too early, so it is parked again.
    with pytest.raises(raftboard.Stuck):
        work(job)
    configure("max_attachment_bytes=0")
    board.edit("claims/edited", value=2)
    board.retry("claims/*")
    threading.Thread(target=stop_once_stored).start()
    work(job, stop=stop)
    assert names(rows(board)["same"]) == ["model"]
    assert sorted(runs) == ["claims/edited", "claims/same"]


@pytest.mark.parametrize("work", ["work", "work_batch"], indirect=True)
def test_a_result_outlasts_an_outage_that_is_longer_than_its_lease(binary, tmp_path, work):
    def job(lease):
        assert lease.generation == 1
        (lease.output_dir / "out").write_bytes(b"new")
        node.kill(0)
        threading.Thread(target=lambda: lease.wait_lost(60) and node.start(0)).start()

    with Cluster(binary, tmp_path, size=1, secure=False) as node, node.operator() as board:
        board.post("claims/a", 1)
        assert work(job, node.urls[0], ttl=3) == raftboard.WorkSummary(done=1)
        assert names(rows(board)["a"]) == ["out"]


@needs_unix("Windows has no executable bit")
def test_mutate_keeps_programs_and_files_of_one_name(binary, tmp_path, file):
    (tool := file("tool")).chmod(0o755)
    with Cluster(binary, tmp_path, size=1, secure=False) as node, node.operator() as board:
        until_the_store_works(board, tool)
        board.set("draft", 1, attach=[tool, file("images/1.png"), file("masks/1.png")])
        assert board.mutate("draft", lambda value: value + 1)
        board.download("draft", got := tmp_path / "got")
    assert {name: os.access(got / name, os.X_OK) for name in tree(got)} == {
        "tool": True,
        "images/1.png": False,
        "masks/1.png": False,
    }


@pytest.mark.parametrize("count", [1, 5])
def test_items_that_share_files_move_them_once_and_cannot_spoil_them(relay, file, count):
    def job(lease):
        assert tree(lease.input_dir) == content
        (lease.input_dir / "0").write_bytes(b"spoilt")

    content = {str(n): b"text %d" % n for n in range(count)}
    shared = relay.board.upload([file(name, data) for name, data in content.items()])
    relay.board.post_all(Item(f"claims/{n}", n, attach=shared) for n in range(12))
    assert relay.board.work("claims/*", job, until_empty=True, max_attempts=1, concurrency=4).done == 12
    assert b"".join(relay.requests.queue).count(b"/download?") == count


def test_small_files_do_not_push_a_large_one_out_of_the_cache(relay, file, monkeypatch):
    monkeypatch.setattr(_workspace, "MAX_CACHED_FILES", 8)
    model = relay.board.upload([file("a-model", bytes(200 << 10))])
    relay.board.post("claims/0", 0, attach=model)
    relay.board.post("claims/1", 1, attach=[file(f"small-{n}", b"%d" % n) for n in range(12)])
    relay.board.post("claims/2", 2, attach=model)
    relay.board.work("claims/*", lambda lease: len(tree(lease.input_dir)), until_empty=True)
    assert [row.result for row in relay.board.results("claims/*")] == [1, 12, 1]
    assert sum(b"/download?" in request and b"a-model" in request for request in relay.requests.queue) == 1


def test_the_thread_of_a_cancelled_copy_does_not_disturb_the_next_one(tmp_path):
    def copy(path):
        with path.open("wb") as target:
            together.wait()
            cached.copy_to(target)

    (tmp_path / "model").write_bytes(data := os.urandom(16 * MIB))
    with (tmp_path / "model").open("rb") as source:
        cached, together = _workspace.Cached(len(data), file=source), threading.Barrier(2)
        (cancelled := threading.Thread(target=copy, args=[tmp_path / "a"])).start()
        copy(tmp_path / "b")
        cancelled.join()
    assert [(tmp_path / name).read_bytes() == data for name in "ab"] == [True, True]


def test_the_files_of_a_failure_are_stored_on_request(board, work, tmp_path):
    def job(lease):
        (lease.output_dir / "report").write_bytes(b"red")
        raise ValueError("a test failed")

    board.post("claims/a", 1)
    with pytest.raises(raftboard.Stuck):
        work(job)
    assert "keep_failed" in board.logs("claims/a").text
    board.retry("claims/a")
    with pytest.raises(raftboard.Stuck):
        work(job, keep_failed=True)
    assert board.download("claims/a@failed", tmp_path)[0].read_bytes() == b"red"


def test_an_output_beyond_the_memory_budget_uses_no_attempt(binary, tmp_path, monkeypatch):
    def job(lease):
        stop.set()
        node.command("node", "settings", "memory_budget=2MiB")
        (lease.output_dir / "out").write_bytes(b"new")
        lease.complete()

    monkeypatch.setattr(_workspace, "LEAST_PATIENCE", 0)
    with Cluster(binary, tmp_path, size=1, secure=False) as node, node.operator() as board:
        board.post_all(Item(f"claims/{n}", "x" * 1000) for n in range(1000))
        stop = threading.Event()
        assert board.work("claims/*", job, stop=stop).postponed == 1


def test_a_job_may_remove_its_output_directory(board):
    board.post("claims/a", 1)
    assert board.work("claims/*", lambda lease: lease.output_dir.rmdir(), until_empty=True, max_attempts=1).done == 1


def test_an_upload_outlasts_a_piece_that_the_store_refuses(node, relay, file):
    def break_once(name, done, size):
        if done < size:
            outage.enter_context(broken(*(node.folder / "attachments").glob("*/parts")))

    with ExitStack() as outage:
        relay.on_answer = lambda request: outage.close() or True
        assert relay.board.upload([file("a", os.urandom(300 << 10))], progress=break_once)


def test_a_full_disk_uses_no_attempt(board, work):
    def job(lease):
        stop.set()
        raise OSError(errno.ENOSPC, "No space left on device", lease.output_dir)

    board.post("claims/a", 1)
    stop = threading.Event()
    assert work(job, stop=stop).postponed == 1


def test_a_cancel_ends_an_upload_and_nothing_is_attached(board, file):
    def cancel(*_):
        assert board.cancel("claims/a").changed and lease.wait_lost(60)

    board.post("claims/a", 1)
    with pytest.raises(raftboard.LeaseLost), board.claim("claims/a") as lease:
        lease.complete(attach=[file("a", bytes(MIB))], progress=cancel)
    assert [names(version) for version in board.history("claims/a")] == [[]]


def test_completing_an_inherited_lease_attaches_the_output_directory(
    node, options, board, file, python_environment, configure, jobs
):
    script = """import os, shutil, raftboard
with raftboard.connect() as board, board.adopt() as lease:
    shutil.copy(lease.input_dir / "a", os.environ["RAFTBOARD_OUT"] + "/copy")
    lease.complete("itself")"""
    board.post("claims/a", 1, attach=[file("a")])
    flags = f"--endpoints={node.grpc[0]}", "-b", options["board"], "--until-empty", "--max-attempts=1"
    command = node.binary, "work", "claims/*", *flags, "--", sys.executable, "-c", script
    subprocess.run(command, env=python_environment, check=True, timeout=120)
    assert (rows(board)["a"].result, names(rows(board)["a"])) == ("itself", ["copy"])

    board.post("claims/b", 1, attach=[file("a")])
    configure("max_attachment_bytes=1")
    environment = python_environment | {"TMPDIR": str(jobs)}
    assert subprocess.run(command, env=environment, check=False, timeout=120).returncode == 4
    configure("max_attachment_bytes=0")
    board.retry("claims/b")
    subprocess.run([*command[:-1], "exit(1)"], env=environment, check=True, timeout=120)
    assert (rows(board)["b"].result, names(rows(board)["b"])) == ("itself", ["copy"])


def test_an_empty_directory_is_refused(board, tmp_path):
    (empty := tmp_path / "empty").mkdir()
    with pytest.raises(ValueError, match="has no files"):
        board.post("claims/a", 1, attach=[empty])
