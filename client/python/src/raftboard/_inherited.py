"""Finds the item of the `raftboard work` or `run` that started this process."""

from pathlib import Path

from ._client import Client
from ._config import setting
from ._errors import Error
from ._origin import inherited_depth
from ._records import Object
from ._request import get


async def inherited_grant(client: Client, handle: str) -> Object:
    """Rebuild the answer to the worker's claim from variables and reads. Claiming again could grant a new lease."""
    key = setting(None, "KEY")  # With None as the given value, `setting` reads the variable RAFTBOARD_KEY.
    rows = (await client._send(get("claims", pattern=key, limit=1)))["claims"]
    record = rows[0] if rows else {}  # Without a row the lease has ended, which the first heartbeat will report.
    needs = setting(None, "NEEDS_FILE")
    grant = {
        "outcome": "ok",
        "lease": handle,
        "key": key,
        "generation": int(setting(None, "GENERATION")),
        "attempt": int(setting(None, "ATTEMPT")),
        "depth": inherited_depth(),
        "has_attachments": bool(setting(None, "IN") or record.get("has_attachments")),
        "input_warnings": setting(None, "INPUT_WARNINGS").splitlines(),
        "ttl_ms": record.get("ttl_ms", 0),
        "previous": record.get("previous", []),
        "needs": [_need(line) for line in Path(needs).read_text("utf-8").splitlines()] if needs else [],
    }
    if (slot := setting(None, "SLOT")).isdecimal():
        grant["slot"] = int(slot)
    if grant["input_warnings"] and record.get("posted"):
        grant["input_gaps"] = (await client._send(get(f"keys/{key}"))).get("input_gaps")
    if "retried" in record:
        grant["retried"] = record["retried"]
    # retry_for_ms tells the client whether the board chooses the pause after a failure. That matters only for an item
    # that has failed before: after a first failure, the client and the board both choose 1 s.
    if "retries" in record:
        grant["retry_for_ms"] = await _retry_for_ms(client, record.get("running", {}).get("process", {}))
    if record.get("posted"):
        return grant | await _input(client, key)
    return grant


async def _retry_for_ms(client: Client, process: Object) -> int:
    """Return the `--retry-for` of the worker in `process`, or 0.

    The item's own record would not do, because it has the value of the worker that failed it last.
    """
    if "worker_id" not in process:
        return 0
    try:
        answer = await client._send(get("workers", pattern=process.get("pattern"), window_ms=1000, limit=1000))
    except Error:  # Only the length of a pause depends on it, and the first heartbeat reports an outage.
        return 0
    for worker in answer["workers"]:
        for row in worker.get("processes", ()):
            if row["process"].get("worker_id") == process["worker_id"]:
                return int(row.get("retry_for_ms", 0))
    return 0


def _need(line: str) -> Object:
    key, _, result_ref = line.partition("\t")
    return {"key": key, "result_ref": result_ref}


async def _input(client: Client, key: str) -> Object:
    """Read the item's input, which is the newest version that no holder wrote. A holder's version has a generation."""
    before = None
    while True:
        page = await client._send(get(f"history/{key}", before_version=before, limit=8))
        for row in page["versions"]:
            if "generation" not in row and "value" in row:
                return {"input": row["value"]}
            before = row["version"]
        if not page["has_more"]:
            return {"input_gone": True}
