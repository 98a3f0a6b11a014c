import shutil
import subprocess
import sys

import pytest

JOB = """
import pathlib, raftboard
with raftboard.connect() as board, board.adopt() as lease:
    lease.sleep("before", 0.001)
    pathlib.Path("new.txt").touch()
    if lease.input == "waits late":
        lease.sleep("after", 0.001)
    pathlib.Path(".gitignore").write_text(".gitignore")
    assert lease.complete(7).offered
"""


@pytest.mark.skipif(not shutil.which("git"), reason="needs Git")
def test_a_job_offers_its_result_and_the_row_has_its_commit(binary, node, board, options, python_environment, tmp_path):
    repo = tmp_path / "repo"
    repo.mkdir()
    env = python_environment | {"HOME": str(tmp_path), "GIT_CONFIG_NOSYSTEM": "1", "RAFTBOARD_TREES": f"{tmp_path}/t"}

    def run(program, line, *more):
        return subprocess.check_output([program, *line.split(), *more], cwd=repo, env=env, text=True).strip()

    run("git", "init")
    run("git", "-c user.name=a -c user.email=a@example.com commit --allow-empty -m first")
    board.post("claims/a", 1)
    where = f"--endpoints {node.grpc[0]} -b {options['board']}"
    run(binary, f"work claims/a {where} --git agents --until-empty --max-attempts 1 --", sys.executable, "-c", JOB)
    with board.claim("claims/b") as lease:
        assert not lease.complete().offered
    a, b = board.results("claims/*")
    assert (a.result, a.landing.commit, a.landing.files) == (7, run("git", "rev-parse agents"), ["new.txt"])
    assert a.landing.ignored == [".gitignore"]
    assert b.landing is None

    board.post("claims/c", "waits late")
    with pytest.raises(subprocess.CalledProcessError):
        run(binary, f"work claims/c {where} --git other --until-empty --", sys.executable, "-c", JOB)
    (c,) = board.results("claims/c", unfinished=True)
    assert c.attempts == 1 and "new.txt: write files after the last wait" in c.reason
