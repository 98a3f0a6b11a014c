"""Implements `lease.add` and `lease.progress`, and notices if a job sets a total where it should add to it."""

import asyncio
import sys
from collections.abc import Mapping
from concurrent.futures import wait
from contextlib import suppress

from ._engine import BlockingRunner, drive
from ._errors import RateLimited, Unavailable
from ._holding import Hold
from ._job_context import place_of_caller
from ._request import get
from ._totals import Totals, checked_counts

ADD_EXAMPLE = "lease.add(usd=0.02)"
BUDGET_PATIENCE = 2.0  # How long a job waits to hear which of its counts have a budget.
BUDGET_PAUSE = 0.5  # How long it pauses before it asks again.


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
        _refuse_budgeted_totals(hold, numbers)
        before = hold.attempt_log.totals()
        hold.attempt_log.progress(text, numbers)
    for name, total in numbers.items():
        doubt = _doubt(hold, before, name, total)
        topic = (set_totals, name)  # The function only serves as a tag that no other warning has.
        if doubt and hold.steps.is_first_time(topic):
            hold.warn(f"the count {name} {doubt}; to add the cost of one call, use lease.add({name}=AMOUNT)")


def _refuse_budgeted_totals(hold: Hold, totals: Mapping[str, float]) -> None:
    """Among steps, each total would replace the cost of the step before it. The money is spent, so it is added."""
    if not totals or not (_is_in_step(hold) or hold.steps.resumed):
        return
    names = _budgeted_names(hold, totals)
    if budgeted := {name: total for name, total in totals.items() if name.lower() in names}:
        add_amounts(hold, budgeted)
        name, total = next(iter(budgeted.items()))
        rule = f"{name} has a budget, so a job cannot set its total inside a step or after a skipped one"
        error = ValueError(f"{rule}; {total:.15g} was added to it instead: write lease.add({name}=AMOUNT)")
        hold.unfit_values.append(error)  # Another attempt would pay again, and then meet the same error.
        raise error


def _budgeted_names(hold: Hold, totals: Mapping[str, float]) -> frozenset[str]:
    """Ask the board once for each attempt.

    An outage holds the job up only if one of the totals would replace another, because the first is charged the same
    whether it is set or added.
    """

    async def ask() -> frozenset[str]:
        async with asyncio.timeout(BUDGET_PATIENCE):
            rules = (await hold.session.send(get("queues", pattern=hold.grant["key"])))["rules"]
        budgets = (budget for rule in rules for kind in ("budgets", "shared_budgets") for budget in rule.get(kind, ()))
        return frozenset(budget["name"].lower() for budget in budgets)  # A budget ignores letter case.

    while hold.budgeted_names is None:
        try:
            hold.budgeted_names = drive(BlockingRunner()(ask()))
        except (TimeoutError, Unavailable, RateLimited):
            replaces = not totals.keys().isdisjoint(hold.attempt_log.totals().values)
            if not replaces or hold.ended or hold.loss() or hold.halted.done():
                return frozenset()
            if hold.steps.is_first_time(_budgeted_names):
                hold.warn("progress waits for the board, to learn which counts have a budget")
            wait([hold.halted], BUDGET_PAUSE)
    return hold.budgeted_names


def _is_in_step(hold: Hold) -> bool:
    return bool(place_of_caller().steps) or (hold.steps.has_checkpoints and _is_in_graph())


def _doubt(hold: Hold, before: Totals, name: str, total: float) -> str:
    """Say why setting this total is probably a mistake, or return ""."""
    if name in before.rising:
        return "was added to and is now set, but a count is the attempt's total"
    if total < before.values.get(name, 0):
        return f"fell from {before.values[name]:.15g} to {total:.15g}, but a count is the attempt's total"
    if _is_in_step(hold):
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
