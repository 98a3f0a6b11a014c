import os
import re
import shutil
import subprocess
import sys

import pytest
from cluster import ROOT
from systems import needs_program, needs_shell

import raftboard

PROJECT = ROOT / "client/python"
PIP = [sys.executable, "-m", "pip", "--isolated", "--no-cache-dir", "--disable-pip-version-check"]


def run(*command, cwd=None, **variables):
    # A git hook sets variables that would point git at the real repository.
    environment = {name: value for name, value in os.environ.items() if not name.startswith("GIT_")}
    return subprocess.check_output(command, cwd=cwd, env=environment | variables, text=True, timeout=240)


def wheel_from_sdist(folder):
    build = "import raftboard_build; print(raftboard_build.build_sdist('.'))"
    sdist = run(sys.executable, "-c", build, cwd=folder, PYTHONPATH=str(PROJECT / "backend")).strip()
    run(*PIP, "wheel", "--no-index", sdist, cwd=folder)
    return next(folder.glob("*.whl"))


def git_url(folder):
    shutil.copytree(PROJECT, folder / "client/python", ignore=shutil.ignore_patterns("__pycache__"))
    for command in ["init", "-q"], ["add", "."], ["commit", "-m", "test"]:
        run(
            "git",
            "-c",
            "user.name=test",
            "-c",
            "user.email=test@invalid",
            *command,
            cwd=folder,
            GIT_CONFIG_GLOBAL=os.devnull,
        )
    return f"git+{folder.as_uri()}#subdirectory=client/python"


@pytest.mark.parametrize("source", [wheel_from_sdist, pytest.param(git_url, marks=needs_program("git"))])
def test_it_installs_without_an_index_and_runs_the_first_examples_of_the_manual(source, tmp_path, options):
    site = tmp_path / "site"
    run(*PIP, "install", "--no-index", "--target", site, source(tmp_path))
    assert (site / "raftboard/py.typed").exists()
    page = (ROOT / "docs/python.md").read_text("utf-8")
    examples = re.findall(r"```python\n([^`]*)```\n```text\n([^`]*)```", page)
    assert len(examples) == 4
    variables = {"RAFTBOARD_URL": options["url"], "RAFTBOARD_BOARD": options["board"], "RAFTBOARD_TIMEOUT": "1m"}
    for code, output in examples:  # -S leaves only the standard library beside the package.
        assert run(sys.executable, "-S", "-c", code, cwd=tmp_path, PYTHONPATH=str(site), **variables) == output


def test_an_editable_install_works_from_a_folder_with_any_name(tmp_path):
    clone = shutil.copytree(PROJECT, tmp_path / "José 田中", ignore=shutil.ignore_patterns("__pycache__", "tests"))
    build = "import raftboard_build; print(raftboard_build.build_editable('.'))"
    wheel = run(sys.executable, "-c", build, cwd=tmp_path, PYTHONPATH=str(clone / "backend")).strip()
    shutil.unpack_archive(tmp_path / wheel, tmp_path / "site", "zip")
    find = "import importlib.util, site; site.addsitedir('site'); assert importlib.util.find_spec('raftboard')"
    run(sys.executable, "-I", "-S", "-c", find, cwd=tmp_path)


def test_a_python_that_is_too_old_gets_a_sentence_and_no_traceback():
    build = "import sys; sys.modules['tomllib'] = None; import raftboard_build"
    ended = subprocess.run([sys.executable, "-c", build], cwd=PROJECT / "backend", capture_output=True, text=True)
    assert ended.returncode == 1
    assert ended.stderr.startswith("raftboard needs Python 3.11 or later")


@pytest.mark.parametrize("name", ["Board", "Lease", "Lock", "PhaseLock"])
def test_both_clients_have_the_same_methods(name):
    def public(name):
        return {member for member in dir(getattr(raftboard, name)) if not member.startswith("_")}

    assert public(name) == public(f"Async{name}")


@needs_shell
def test_the_example_with_three_clients(binary):
    assert "All 200 items were completed once" in run(ROOT / "client/examples/faces/run.sh", RAFTBOARD_BIN=binary)
