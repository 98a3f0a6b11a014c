"""The examples in the package's docstrings print what they show."""

import ast
import doctest
from pathlib import Path

import pytest
from systems import LACKS_LIBRARIES

import raftboard


def examples():
    """Read the source, since Board repeats the docstrings of AsyncBoard."""
    for path in sorted(Path(raftboard.__file__).parent.glob("*.py")):
        for node in ast.walk(ast.parse(path.read_bytes())):
            can_have_docstring = isinstance(node, ast.Module | ast.ClassDef | ast.FunctionDef | ast.AsyncFunctionDef)
            if can_have_docstring and ">>>" in (text := ast.get_docstring(node) or ""):
                name = getattr(node, "name", path.stem)
                example = doctest.DocTestParser().get_doctest(text, {}, name, str(path), node.body[0].lineno - 1)
                yield pytest.param(example, id=name)


@pytest.mark.parametrize("example", list(examples()))
def test_example(example, board, options, monkeypatch):
    if LACKS_LIBRARIES and "langgraph" in example.docstring:
        pytest.importorskip("langgraph")
    monkeypatch.setenv("RAFTBOARD_URL", options["url"])
    monkeypatch.setenv("RAFTBOARD_BOARD", options["board"])
    monkeypatch.setenv("RAFTBOARD_TIMEOUT", "1m")
    example.globs = {"__name__": "__main__", "raftboard": raftboard, "board": board}
    report = []
    outcome = doctest.DocTestRunner(verbose=False).run(example, out=report.append)
    assert not outcome.failed, "".join(report)
