"""What Python and the command line hear from nodes that were killed and started again."""

import json
import subprocess

import pytest
from cluster import Cluster

import raftboard


def test_a_lone_node_names_the_lost_majority_and_never_looks_empty(binary, tmp_path, caplog):
    with Cluster(binary, tmp_path) as cluster:
        token = cluster.token("ann", "--role=worker")
        with cluster.operator(cluster.urls[0]) as board:
            board.post("claims/a", 1)
            board.get("claims/a")
        for node in range(3):
            cluster.kill(node)
        cluster.start(0)
        with cluster.operator(cluster.urls[0]) as board:
            while not (status := board.request("GET", "/v1/cluster")).get("no_majority"):
                pass
        assert status["unapplied_entries"] > 0
        assert status["boards"] == []
        assert "has yet to replay" in status["notes"][0]

        # The node knows its own certificate, but the token is in the log that it has not applied.
        for credential in ({"token": token}, {"cert": tmp_path / "n0.crt", "key_file": tmp_path / "n0.key"}):
            caplog.clear()
            board = raftboard.connect(cluster.urls, cacert=cluster.cacert, timeout=4, **credential)
            with board, pytest.raises(raftboard.NotDone, match="majority: it counts 1 of the 3 voters"):
                board.post("claims/b", 1)
            assert caplog.text.count("cannot reach a majority") == 1

        def refused(*arguments):
            command = [binary, *arguments, "--cacert=ca.crt", f"--endpoints={','.join(cluster.grpc)}", "-ojson"]
            return json.loads(subprocess.run(command, cwd=tmp_path, capture_output=True, check=False).stdout)

        assert refused("status", f"--token={token}")["field"] == "majority"
        assert refused("status", "--check", f"--token={token}")["check"] == "crit"
        assert refused("post", "claims/b", "1", f"--token={token}", "--leader-wait=2s")["proposed"] == "no"
        for wait in range(600, 900, 30):  # Some of these make the last try as short as a try can be.
            assert refused("append", "facts/a", "1", f"--token={token}", f"--leader-wait={wait}ms")["proposed"] == "no"
        stale = refused("get", "claims/a", "--consistency=stale", "--cert=n0.crt", "--key=n0.key", "--leader-wait=1s")
        assert "has not applied its log" in stale["message"]
        fresh = refused("get", "claims/a", "--cert=n0.crt", "--key=n0.key", "--leader-wait=1s")
        assert "cannot reach a majority" in fresh["message"]
