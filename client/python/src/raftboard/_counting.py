"""Implements `lease.add` and `lease.progress`, and warns if a job sets a total where it should add to it."""

import sys
from collections.abc import Mapping
from contextlib import suppress

from ._holding import Hold
from ._step_ledger import enclosing_calls
from ._totals import Totals, checked_counts

ADD_EXAMPLE = "lease.add(usd=0.02)"


def add_amounts(hold: Hold, amounts: Mapping[str, float | None]) -> None:
    """Add to the attempt's totals.

    Only a lease that came from another process has `hold.additions`. The processes then sum up their amounts in a
    shared file of counts. If that cannot be used, each amount is sent to the board, which does the adding.
    """
    for name, amount in amounts.items():
        if isinstance(amount, bool):
            raise TypeError(f"the count {name} is {amount}: give a number, as in {ADD_EXAMPLE}")
    numbers = checked_counts(amounts, ADD_EXAMPLE)
    if not hold.additions:
        hold.attempt_log.add(numbers)
        hold.session.reporter.hurry()
        return
    if hold.attempt_log.shares_additions:
        with suppress(OSError):  # The disk with the job's file of counts may be full.
            hold.attempt_log.add(numbers)
            return
    hold.additions.add(numbers)


def set_totals(hold: Hold, text: str | None, counts: Mapping[str, float | None]) -> None:
    with hold.attempt_log.noting_refusal():
        numbers = checked_counts(counts, "lease.progress(pages=3)")
        before = hold.attempt_log.totals()
        hold.attempt_log.progress(text, numbers)
    for name, total in numbers.items():
        doubt = _doubt(hold, before, name, total)
        topic = (set_totals, name)  # The function only serves as a tag that no other warning has.
        if doubt and hold.steps.is_first_time(topic):
            hold.warn(f"the count {name} {doubt}; to add the cost of one call, use lease.add({name}=AMOUNT)")


def _doubt(hold: Hold, before: Totals, name: str, total: float) -> str:
    """Say why setting this total is probably a mistake, or return ""."""
    if name in before.rising:
        return "was added to and is now set, but a count is the attempt's total"
    if total < before.values.get(name, 0):
        return f"fell from {before.values[name]:.15g} to {total:.15g}, but a count is the attempt's total"
    if enclosing_calls.get() or (hold.steps.has_checkpoints and _is_in_graph()):
        return "was set inside a step, but a count is the total of the whole attempt, and a later one skips the step"
    if hold.steps.resumed:
        return "was set after a step was skipped, so it may include what an earlier attempt has reported"
    return ""


def _is_in_graph() -> bool:
    """Whether a node of a LangGraph graph is the caller. This does not import LangGraph."""
    module = sys.modules.get("langgraph.config")
    try:
        return bool(module and module.get_config())
    except RuntimeError:
        return False
