"""Notices that a thread below a prefix has used answers which its job has forgotten. The coroutines run on the engine.

When an answer is corrected, the board forgets the steps that came after it, and so the checkpoints among them. A thread
below a prefix is no step. It would resume behind the wait, and finish with the old answer. So a job that runs such a
thread after a wait stores a small step, a *witness*, and lists it in a record beside the thread. If a listed witness
is missing, the job has gone back since, or has started afresh.
"""

from . import _steps
from ._graph_records import digest
from ._graph_storage import Keys
from ._holding import Hold


def _folder(thread: str) -> str:
    return f"answers/{thread}"


async def note_answers(place: Keys, hold: Hold, thread: str, *, has_begun: bool) -> bool:
    """Record that the thread may use the job's answers so far. Return False instead if it has used forgotten ones."""
    item = digest([hold.name, hold.grant.get("posted_version") or hold.grant.get("version")])
    record = await place.read(f"{_folder(thread)}/{item}")
    witnesses: list[str] = (record.value or []) if has_begun else []
    # The job forgets all from one point on, so the newest witness is always among the first to go.
    if witnesses and not await _steps.read(hold, witnesses[-1:]):
        return False
    witness = f"{_steps.GRAPH_PREFIX}{_folder(thread)}/{digest(sorted(hold.gate.answered))}"
    if hold.gate.answered and witness not in witnesses:
        await _steps.store(hold, {witness: b"true"})
        witnesses = [*witnesses, witness]
    if witnesses != (record.value or []):
        await place.commit({record.name: witnesses}, {record.name: record.version})
    return True


async def forget_answers(place: Keys, thread: str) -> None:
    for record in await place.below(_folder(thread), values=False):
        await place.commit({record.name: None}, {record.name: record.version})
