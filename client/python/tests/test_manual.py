"""The programs of the pages on Python and HTTP do what those pages say. test_package.py runs the simple ones."""

import os
import re
import subprocess
import sys

from cluster import ROOT
from systems import needs_program, needs_shell


def blocks(page, language):
    return re.findall(f"```{language}\n(.*?)```", (ROOT / "docs" / page).read_text("utf-8"), re.DOTALL)


def block_with(text):
    [block] = [block for block in blocks("python.md", "python") if text in block]
    return block


def test_the_report_is_published_once_ann_approves(board, connect, options, python_environment, start_program):
    python_environment.update(RAFTBOARD_URL=options["url"], RAFTBOARD_BOARD=options["board"], RAFTBOARD_TIMEOUT="1m")
    posts = board.watch("claims/approvals", after_rev=0, timeout=120)
    program = start_program(block_with("def report("))
    connect(name="ann").answer(next(posts).key, True)
    output, errors = program.communicate(timeout=120)
    assert (output, program.returncode) == ("published 3 words\n", 0), errors
    assert output in blocks("python.md", "text")


def test_the_test_of_the_report_passes(binary, python_environment, tmp_path):
    (tmp_path / "reports.py").write_text(block_with("def report("), "utf-8")
    (tmp_path / "test_reports.py").write_text(block_with("def test_"), "utf-8")
    command = [sys.executable, "-m", "pytest", "--disable-plugin-autoload"]
    environment = python_environment | {"RAFTBOARD_BIN": str(binary)}
    ended = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True, timeout=240)
    assert ended.returncode == 0, ended.stdout


@needs_shell
@needs_program("jq")
def test_the_examples_with_curl_print_what_the_page_says(board, options, tmp_path):
    script = "".join(blocks("http.md", "sh")).replace("/boards/default", f"/boards/{options['board']}")
    environment = os.environ | {"RAFTBOARD_URL": options["url"], "no_proxy": "*"}
    output = subprocess.check_output(["sh", "-ec", script], cwd=tmp_path, env=environment, text=True, timeout=240)
    for shown in blocks("http.md", "text"):
        found = re.search("(?m)^" + re.escape(shown).replace("…", ".*"), output)
        assert found, f"{shown} is missing or out of order in {output}"
        output = output[found.end() :]
    squares = {item.key: item.result for item in board.results("claims/n*")}
    assert squares == {f"claims/n{n}": n * n for n in range(100)}
