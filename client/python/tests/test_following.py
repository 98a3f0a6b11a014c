"""A client follows its cluster to other nodes, and takes its token nowhere else."""

import gc
import json
import re
import subprocess
import weakref

import pytest
from cluster import Cluster, free_addresses
from relay import Relay
from test_profiles import Founded, home  # noqa: F401 - a fixture

import raftboard
from raftboard._members import usable_urls


class Growing(Founded):
    def founding_flags(self, node):
        if node == 0:
            return super().founding_flags(node)
        return ["--join", re.search(r"rbjoin_\S+", self.at(node - 1, "invite", "--node"))[0]]

    def at(self, node, *arguments):
        return self.run(*arguments, f"--data-dir=n{node}", "--timeout=60s")

    def await_status(self, node, holds):
        for _ in range(2000):
            command = [self.binary, "status", "-o=json", f"--data-dir=n{node}"]
            shown = subprocess.run(command, cwd=self.folder, capture_output=True).stdout
            if shown and holds(json.loads(shown)):
                return
        pytest.fail(f"the status stayed {shown}")

    def is_learned(self, node):
        return any(self.http[node] in file.read_text() for file in self.folder.glob("raftboard/**/learned-urls.json"))

    def replace(self, old):
        for addresses, address in zip((self.http, self.grpc, self.raft), free_addresses(3), strict=True):
            addresses.append(address)
        self.start(old + 1)
        # A fast machine replaces a node in less time than a busy client needs to connect.
        self.await_status(old, lambda status: status.get("voters") == 2 and self.is_learned(old + 1))
        self.at(old + 1, "node", "remove", f"n{old}", "--yes", "--force")
        self.kill(old)


def test_an_idle_client_and_a_restarted_one_find_the_cluster_after_its_nodes_were_replaced_twice(binary, tmp_path):
    with Growing(binary, tmp_path) as cluster:
        cluster.log_in("ann")
        with raftboard.connect(timeout=20) as idle:
            idle.set("draft", 1)
            cluster.replace(0)
            cluster.replace(1)
            idle.set("draft", 2, if_version=1)
        with raftboard.connect(timeout=20) as restarted:
            assert restarted.get("draft").value == 2


def test_a_client_outlives_its_only_url_unless_that_is_a_proxy(binary, tmp_path):
    with Cluster(binary, tmp_path, secure=False) as cluster, Relay(cluster.http[1]) as proxy:
        with cluster.operator(cluster.urls[0]) as operator:
            listed = operator.request("GET", "/v1/cluster/members")
            while len(listed["urls"]) < 3:
                listed = operator.request("GET", "/v1/cluster/members", version=listed["version"], wait_ms=10_000)
        with (
            raftboard.connect(cluster.urls[0], timeout=20) as direct,
            raftboard.connect(proxy.url, timeout=2) as behind,
        ):
            direct.set("draft", 1)
            behind.request("GET", "/v1/whoami")
            cluster.kill(0)
            proxy.cut_off = True
            assert direct.get("draft").value == 1
            with pytest.raises(raftboard.NotDone, match="if all were replaced, give the new URLs"):
                behind.get("draft")


@pytest.fixture
def as_job(tmp_path, monkeypatch):
    """Give this process what `raftboard work` gives a job whose inherited URL has died."""

    def inherit(cluster_id, url):
        dead, path = f"http://{free_addresses(1)[0]}", tmp_path / "nodes.json"
        path.write_text(json.dumps({"cluster_id": cluster_id, "urls": [url], "inherited_urls": [dead]}))
        monkeypatch.setenv("RAFTBOARD_URL", dead)
        monkeypatch.setenv("RAFTBOARD_NODES_FILE", str(path))

    return inherit


def test_a_job_uses_the_nodes_of_its_worker_unless_it_names_a_url(board, node, as_job):
    as_job(board.request("GET", "/v1/cluster/id")["cluster_id"], node.urls[0])
    with raftboard.connect(timeout=20) as job:
        assert job.request("GET", "/v1/boards")["boards"]
    with raftboard.connect(f"http://{free_addresses(1)[0]}", timeout=0.5) as other, pytest.raises(raftboard.NotDone):
        other.request("GET", "/v1/boards")


def test_another_cluster_at_a_learned_url_gets_no_token(relay, as_job):
    as_job("another cluster", relay.url)
    with raftboard.connect(token="secret", timeout=1) as job, pytest.raises(raftboard.NotDone):
        job.get("draft")
    heard = [relay.requests.get(timeout=60), *relay.requests.queue]
    assert all(request.startswith(b"GET /v1/cluster/id ") and b"secret" not in request for request in heard)


@pytest.mark.parametrize(
    ("configured", "token", "from_afar", "usable"),
    [
        ("https://n1.invalid", "secret", True, ["https://n2.invalid"]),
        ("https://localhost", "secret", False, ["https://n2.invalid", "https://127.0.0.1"]),
        ("http://localhost", "secret", False, ["http://127.0.0.1"]),
        ("http://n1.invalid", "", True, ["http://n2.invalid"]),
    ],
)
def test_a_learned_url_is_as_safe_as_the_configured_one(configured, token, from_afar, usable):
    offered = ["https://n2.invalid", "http://n2.invalid", "https://127.0.0.1", "http://127.0.0.1", "ftp://n2.invalid"]
    config = raftboard.connect(configured, token=token, profile="none")._config
    assert [url.geturl() for url in usable_urls(config, offered, from_afar=from_afar)] == usable


def test_the_watch_keeps_no_forgotten_client_alive(options, board):
    forgotten = raftboard.connect(**options)
    forgotten.get("draft")
    session = weakref.ref(forgotten._session)
    del forgotten
    board.get("draft")  # The engine has now let go of the first call.
    gc.collect()
    assert session() is None
