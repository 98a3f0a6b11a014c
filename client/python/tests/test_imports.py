"""The package's modules import each other in one direction only."""

import ast
from graphlib import CycleError, TopologicalSorter
from pathlib import Path

import pytest

import raftboard

MODULES = {path.stem: path for path in Path(raftboard.__file__).parent.glob("*.py")}


def imports_of(path):
    """Imports inside functions and under TYPE_CHECKING count too, because they only hide a circle."""
    for node in ast.walk(ast.parse(path.read_bytes())):
        if isinstance(node, ast.ImportFrom) and node.level:
            names = [node.module] if node.module else [alias.name for alias in node.names]
            yield from (name if name in MODULES else "__init__" for name in names)


def test_no_modules_import_each_other_in_a_circle():
    graph = {name: set(imports_of(path)) for name, path in MODULES.items()}
    assert "_session" in graph["_client"]
    try:
        TopologicalSorter(graph).prepare()
    except CycleError as error:
        pytest.fail(f"each of these modules imports the next: {' -> '.join(reversed(error.args[1]))}")
