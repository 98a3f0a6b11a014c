"""The package's modules import each other in one direction only, and keep the classes that users store."""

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
    graph["_lease"].remove("_board")  # Only for the type of `lease.board`.
    try:
        TopologicalSorter(graph).prepare()
    except CycleError as error:
        pytest.fail(f"each of these modules imports the next: {' -> '.join(reversed(error.args[1]))}")


@pytest.mark.parametrize(
    ("module", "names"),
    [
        ("_backlog", "Item Posted"),
        ("_deliberation", "Bid Bids DigestPlan Expert Standing Standings"),
        ("_inbox", "Agent Message News Sent"),
        ("_locks", "Unlocked"),
        ("_logs", "Log LogPiece LoggedAttempt"),
        ("_records", "Attachment Attempt AuditRecord ConflictCheck Entry Event InputGaps Invalidation ItemResult"),
        ("_records", "Landing Mark Need PathLock Phase PhaseConflict Result Retried SharedFile Step"),
        ("_results", "Removed"),
        ("_rules", "Budget Rate Rule"),
        ("_search", "Hit Hits"),
        ("_steering", "Steered"),
        ("_summary", "WorkSummary"),
        ("_trace", "Citation Trace"),
        ("_triggers", "Trigger TriggerChange"),
        ("_wait_records", "Awaited Wait"),
    ],
)
def test_records_stay_in_their_modules(module, names):
    """A LangGraph checkpoint stores a record's class with its module, so it would not open after a move."""
    assert {getattr(raftboard, name).__module__ for name in names.split()} == {f"raftboard.{module}"}
