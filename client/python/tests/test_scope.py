"""The `lease.board` of a scoped worker's job reaches only the keys of its group, on a secured node."""

import asyncio
import secrets
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

import pytest
from cluster import Cluster
from test_attempts import eventually

import raftboard
from raftboard import Forbidden, Item, LeaseLost, _http

JOBS, SCOPE = "claims/*/**", "findings/{group}/**"


@pytest.fixture(scope="module")
def secured(binary, tmp_path_factory):
    with Cluster(binary, tmp_path_factory.mktemp("secured"), size=1) as cluster:
        yield cluster


@pytest.fixture
def owner(secured):
    name = f"test-{secrets.token_hex(4)}"
    with secured.operator(board=name) as operator:
        operator.request("POST", "/v1/boards", {"board": name})
        for group in "acme", "rival":
            operator.append(f"findings/{group}/notes", f"the merger of {group}")
        yield operator


@pytest.fixture
def login(secured, owner):
    def login(name="worker"):
        token = secured.token(name)
        return {
            "url": secured.urls,
            "cacert": secured.cacert,
            "token": token,
            "board": owner._config.board,
            "timeout": 60,
        }

    return login


@pytest.fixture
def worker(login):
    with raftboard.connect(**login()) as worker:
        yield worker


def run_one(board, job, **options):
    """Run a job for acme, and raise what it raises."""
    errors = []

    def noting(lease):
        try:
            return job(lease)
        except (Exception, pytest.fail.Exception) as error:
            errors.append(error)

    board.post("claims/acme/run", None)
    board.work(JOBS, noting, **{"scope": SCOPE, "until_empty": True} | options)
    if errors:
        raise errors[0]


def stays_in_its_group(lease):
    own = lease.board
    assert [hit.key for hit in own.search("merger")] == ["findings/acme/notes"]
    text = own.call_tool("bb_search", {"query": "merger"})
    assert "of acme" in text and "rival" not in text
    assert "of acme" in own.call_tool("bb_read", {"key": "findings/acme/notes"})
    assert own.call_tool("bb_read", {"key": "findings/rival/notes"}).startswith("forbidden")
    own.call_tool("bb_append", {"key": "findings/acme/more", "content": "by a model", "summary": "a note"})
    assert "by a model" in own.get("findings/acme/more").value
    for beyond in (
        lambda: own.get("findings/rival/notes"),
        lambda: own.append("findings/rival/notes", "x"),
        lambda: own.txn([{"append": {"key": "findings/rival/notes", "value": "x"}}]),
        lambda: own.post("claims/rival/run", 1),
        lambda: own.follow("claims/rival/run"),
    ):
        with pytest.raises(Forbidden):
            beyond()
    with pytest.raises(ValueError, match="only for that job"):
        own.post("claims/rival/run", 1, lease="")


def test_a_job_and_its_tools_reach_only_their_group(worker):
    run_one(worker, stays_in_its_group)
    assert worker.search("merger").total == 2


def test_a_worker_with_a_certificate_lends_its_job_no_more(owner):
    run_one(owner, stays_in_its_group)


def test_a_job_is_confined_with_auth_off_too(board):
    for group in "acme", "rival":
        board.append(f"findings/{group}/notes", f"the merger of {group}")
    run_one(board, stays_in_its_group)


def test_a_program_may_inherit_a_jobs_token_without_tls(board):
    board.post("claims/acme/run", None)
    with board.claim("claims/acme/run") as lease:
        token = board.request("POST", f"claims/{lease.handle}/credential", {"pattern": JOBS})["token"]
    raftboard.connect("http://node.invalid:8972", token=token)  # Only a call would connect.
    with pytest.raises(ValueError, match="unencrypted"):
        raftboard.connect("http://node.invalid:8972", token="rbt_other")


ADOPTING = """
import raftboard
with raftboard.connect() as board, board.adopt() as lease:
    lease.step("plan", lease.emit, "planning")
    lease.add(usd=0.5)
    lease.complete([lease.input, board.call_tool("bb_search", {"query": "merger"})])
"""


def test_a_program_under_the_command_line_adopts_its_scoped_lease(board, binary, node, options, python_environment):
    for group in "acme", "rival":
        board.append(f"findings/{group}/notes", f"the merger of {group}")
    board.post("claims/acme/run", "the input")
    flags = f"--endpoints={node.grpc[0]}", f"-b={options['board']}", "--timeout=1m", "--max-attempts=1", "--until-empty"
    command = [binary, "work", "claims/*/run", f"--scope={SCOPE}", *flags, "--", sys.executable, "-c", ADOPTING]
    subprocess.run(command, env=python_environment | {"RAFTBOARD_URL": options["url"]}, check=True, timeout=120)
    given, found = board.result("claims/acme/run")
    assert (given, board.sums("claims/acme/*")) == ("the input", {"usd": 0.5})
    assert "of acme" in found and "rival" not in found


def test_async_jobs_side_by_side_each_have_their_own_credential(owner, login):
    async def job(lease):
        await both.wait()
        return [[hit.key for hit in await lease.board.search("merger")], (await lease.board.get("facts/all")).value]

    both = asyncio.Barrier(2)
    owner.append("facts/all", "for all")
    owner.post_all(Item(f"claims/{group}/run", None) for group in ("acme", "rival"))
    worker = raftboard.connect_async(**login())
    asyncio.run(worker.work(JOBS, job, scope=[SCOPE, "facts/**"], concurrency=2, until_empty=True))
    for group in "acme", "rival":
        assert owner.result(f"claims/{group}/run") == [[f"findings/{group}/notes"], "for all"]


def test_a_job_waits_locks_and_adopts_only_within_its_scope(owner, worker):
    def job(lease):
        for keys in "claims/rival/run", "claims/**", ["claims/acme/done", "claims/*/run"], "claims/acme-2/a", "claims/":
            with pytest.raises(Forbidden):
                lease.wait_for(f"beyond {keys}", keys, timeout=0, partial=True)
        assert list(lease.wait_for("within", ["claims/acme/done", "claims/acme/d*"])) == ["claims/acme/done"]
        with pytest.raises(Forbidden), lease.lock("draft"):
            pass
        with lease.board.adopt(lease.handle) as again:
            with pytest.raises(Forbidden):
                again.board.get("findings/rival/notes")
            again.detach()

    for key in "claims/rival/run", "claims/acme/done":
        owner.post(key, None)
    owner.work(JOBS, lambda lease: lease.key, until_empty=True)
    run_one(worker, job)


def test_a_job_gets_no_files_of_a_prerequisite_beyond_its_scope(owner, worker):
    def make(lease):
        (lease.output_dir / "brief").write_text(lease.key)

    def job(lease):
        handed.extend(path.read_text() for path in lease.input_dir.rglob("brief"))

    handed = []
    groups = "acme", "common", "rival"
    owner.post_all(Item(f"claims/{group}/files", None) for group in groups)
    owner.work(JOBS, make, until_empty=True)
    for group in groups:
        owner.post(f"claims/acme/from-{group}", None, needs=[f"claims/{group}/files"])
    with suppress(raftboard.Error):
        worker.work(JOBS, job, scope="claims/common/*", until_empty=True, max_attempts=1)
    assert sorted(handed) == ["claims/acme/files", "claims/common/files"]
    with pytest.raises(raftboard.Error, match=r"files of claims/rival/files.*scope"):
        owner.result("claims/acme/from-rival")


def test_an_empty_scope_is_the_group_of_the_item_alone(worker):
    def job(lease):
        assert lease.board.get(lease.key)
        with pytest.raises(Forbidden):
            lease.board.get("findings/acme/notes")

    run_one(worker, job, scope=[])


def test_the_outer_client_runs_no_tool_for_a_scoped_job(worker, login):
    search = "bb_search", {"query": "merger"}

    def job(lease):
        with ThreadPoolExecutor() as pool, raftboard.connect(**login()) as other:
            for call in (
                lambda: worker.call_tool(*search),
                lambda: worker.call_tool(*search, lease=""),
                lambda: worker.memory({"command": "view", "path": "/memories"}),
                lambda: other.call_tool(*search),
                lambda: pool.submit(worker.call_tool, *search).result(),
            ):
                with pytest.raises(ValueError, match=r"lease.board.call_tool"):
                    call()
            for text in worker.call_tool(*search, lease=lease), pool.submit(lease.board.call_tool, *search).result():
                assert "of acme" in text and "rival" not in text
            assert "rival" in pool.submit(worker.call_tool, *search, lease="").result()

    run_one(worker, job)
    assert "rival" in worker.call_tool(*search)


def test_children_questions_waits_and_pieces_work(owner, worker, login):
    def job(lease):
        if lease.key != "claims/acme/run":
            return lease.board.get("findings/acme/notes").value
        lease.step("plan", lease.emit, "planning")
        parts = [lease.board.post_to("claims/acme/parts", n, child=True) for n in range(2)]
        parts.append(lease.board.post_all([Item("claims/acme/listed", 1)], child=True))
        lease.board.call_tool("bb_post", {"to": "claims/acme/by-model", "items": [{"text": "a task"}]})
        found = lease.wait_for("parts", parts)
        question = lease.board.post_to("claims/acme/approvals", "may I?", ask="ann")
        return [len(found), lease.wait_for("approval", question)[question]]

    owner.post("claims/acme/run", None)
    with ThreadPoolExecutor() as pool, raftboard.connect(**login("ann")) as ann:
        working = pool.submit(worker.work, JOBS, job, scope=SCOPE, until_empty=True, max_attempts=1)
        question = eventually(lambda: (working.done() and [working.result()]) or list(ann.asked()))[0]
        ann.answer(question, "yes")
    assert owner.result("claims/acme/run") == [3, "yes"]
    assert owner.counts("claims/acme/parts/*")["done"] == 2
    assert owner.counts("claims/acme/by-model/*")["done"] == 1


def test_a_job_attaches_and_fetches_files_within_its_scope(owner, worker, tmp_path):
    def job(lease):
        (tmp_path / "a.txt").write_text("a source")
        lease.board.append("findings/acme/files", "see the file", attach=[tmp_path / "a.txt"])
        lease.board.download("findings/acme/files", lease.output_dir)

    run_one(worker, job)
    owner.download("claims/acme/run", tmp_path / "out")
    assert (tmp_path / "out/a.txt").read_text() == "a source"


def test_a_job_may_post_a_long_list_and_prepare_its_model(worker):
    def job(lease):
        stop.set()
        lease.board.post_all(Item(f"claims/acme/list/{n}", n) for n in range(600))
        assert lease.board.counts("claims/acme/list/")["ready"] == 600
        assert [entry.key for entry in lease.board.entries("findings/acme/*")] == ["findings/acme/notes"]
        assert "of acme" in lease.board.view("findings/acme/**")
        assert "bb_search" in [tool["name"] for tool in lease.board.tools()]
        assert "findings" in lease.board.prompt()

    run_one(worker, job, stop=(stop := threading.Event()), until_empty=False)


def test_the_credential_ends_with_the_lease_and_a_late_cost_still_arrives(owner, worker):
    def job(lease):
        kept.append(lease.board)
        lease.board.get("findings/acme/notes")
        owner.cancel(lease.key)
        lease.wait_lost(60)
        lease.add(usd=0.25)

    kept = []
    run_one(worker, job)
    with pytest.raises(LeaseLost):
        kept[0].get("findings/acme/notes")
    assert eventually(lambda: owner.sums("claims/acme/*")) == {"usd": 0.25}


def test_jobs_share_the_connections_of_their_worker(owner, worker, monkeypatch):
    opened, made = [], _http.Connection.connection_made
    monkeypatch.setattr(_http.Connection, "connection_made", lambda *both: opened.append(made(*both)))
    owner.post_all(Item(f"claims/group-{n}/run", n) for n in range(100))

    def job(lease):
        lease.board.append(f"findings/group-{lease.input}/notes", "a note")

    assert worker.work(JOBS, job, scope=SCOPE, until_empty=True, max_attempts=1).done == 100
    assert len(opened) < 20


def test_a_wrong_scope_is_refused_before_the_first_claim(worker):
    worker.post("claims/acme/run", None)
    for pattern, scope in (JOBS, "findings/{customer}/**"), ("claims/**", SCOPE), (JOBS, ""):
        with pytest.raises(raftboard.Error, match=r"\{group\}|/\*/"):
            worker.work(pattern, print, scope=scope, until_empty=True)
    with pytest.raises(TypeError, match="write scope="):
        worker.work(JOBS, print, scope=True)
    with pytest.raises(TypeError, match=r"use board.work"):
        worker.work_batch(JOBS, print, size=2, scope=SCOPE)
    assert not worker.logs("claims/acme/run").attempts


def test_a_triggers_copy_from_beyond_the_scope_is_withheld(owner, worker, tmp_path, caplog):
    owner.add_trigger("check", on="findings/**", post="claims/acme/")
    (tmp_path / "deal").write_text("the price")
    for group in "acme", "rival":
        owner.append(f"findings/{group}/plan", f"the plan of {group}")
        owner.append(f"findings/{group}/file", "see the file", attach=[tmp_path / "deal"])
    seen = {}

    def job(lease):
        assert "of rival" not in str(lease.json)
        seen[lease.input["key"]] = lease.input.get("value"), lease.input.get("withheld")

    with pytest.raises(raftboard.Stuck) as stuck:
        worker.work(JOBS, job, scope=SCOPE, until_empty=True, max_attempts=1)
    (parked,) = stuck.value.json["parked"]
    assert "needs the files of findings/rival/file, which its scope" in parked["reason"]
    assert seen == {
        "findings/acme/plan": ("the plan of acme", None),
        "findings/acme/file": ("see the file", None),
        "findings/rival/plan": (None, True),
    }
    assert "findings/rival/plan lies beyond" in caplog.text
