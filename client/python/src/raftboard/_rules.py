"""The state of a queue, and the rules that pause it, limit it or keep it open."""

import math
import re
from collections.abc import AsyncIterator, Mapping
from dataclasses import dataclass, field, replace
from decimal import Decimal
from typing import Any, NamedTuple, Self
from urllib.parse import quote

from ._client import Client
from ._engine import log
from ._errors import refused
from ._records import Object, Record, millis
from ._request import get, post

_UNIT_MS = {"ms": 1, "s": 1000, "m": 60_000, "h": 3_600_000, "d": 86_400_000}
_RATE = re.compile(r"(\d+) */ *(\d+(?:\.\d+)?)? *(ms|s|m|h|d|sec|second|min|minute|hrs?|hour|day)(?:(?<=\w{3})s)?")


class Rate(NamedTuple):
    """At most `grants` within any `seconds`."""

    grants: int
    seconds: float


class Counts(dict[str, int]):
    """The number of items in each status.

    "cancelled" is a key only if some items are cancelled, so that the dict of any other queue has just the six usual
    keys. Reading the missing key gives 0.
    """

    @classmethod
    def parse(cls, counts: Object) -> Self:
        usual = {status: counts[status] for status in ("ready", "delayed", "blocked", "held", "parked", "done")}
        return cls(usual | ({"cancelled": counts["cancelled"]} if counts.get("cancelled") else {}))

    def __missing__(self, status: str) -> int:
        if status != "cancelled":
            raise KeyError(status)
        return 0


@dataclass(frozen=True, kw_only=True)
class Budget(Record):
    """A budget such as "usd=50". `stops` is true if no more items can start until somebody raises the limit."""

    text: str
    name: str
    limit: float
    spent: float
    left: float = 0  # The limit less `spent`, and never below 0.
    reserved: float  # What the running jobs are still expected to spend.
    stops: bool
    unreported: int  # Jobs that completed without this count, or were lost without it and without an estimate.
    by_operator: bool
    per_job: float = 0  # The estimate for one item, or 0 for none.
    estimated: float = 0  # The part of `spent` that was charged for crashes and time limits without a report.
    unreported_lost: int = 0  # The part of `unreported` that crashed or reached a time limit.


def _parse_limits(members: Object) -> dict[str, Any]:
    rate = members.get("rate")
    return {
        "rate": Rate(rate["count"], rate["per_ms"] / 1000) if rate else None,
        "budgets": tuple(map(Budget.parse, members.get("budgets", ()))),
    }


@dataclass(frozen=True, kw_only=True)
class EachLimits(Record):
    """The limits that a rule sets for each of its groups. `board.groups` shows what those have spent."""

    max_running: int | None = None
    rate: Rate | None = None
    budgets: tuple[Budget, ...] = ()
    overrides: int  # How many groups have limits of their own.

    @classmethod
    def parse(cls, members: Object) -> Self:
        return replace(super().parse(members), **_parse_limits(members))


@dataclass(frozen=True, kw_only=True)
class Rule(Record):
    """The rule of a pattern, or of one group of a pattern.

    While it allows no grant, `holds_back` is "paused", "running_limit", "rate_limit", "budget" or "budget_reserved".
    """

    pattern: str
    paused: bool
    open: bool
    max_running: int | None = None
    rate: Rate | None = None
    budgets: tuple[Budget, ...] = ()
    fair: bool = False
    running: int
    holds_back: str = ""
    author: str
    reason: str = ""
    version: int = 0  # For `if_version`. Grants and spending do not change it.
    warning: str = ""  # Set if the rule can hold up the items that report a stalled queue. A change logs it.
    counts: dict[str, int] = field(default_factory=dict, hash=False)
    each: EachLimits | None = None
    group: str = ""  # This and `each_of`, the pattern that has `each`, are set only in the rule of a group.
    each_of: str = ""
    own: tuple[str, ...] = ()  # The settings in which a group does not follow `each`, such as "budget usd/30d".

    @classmethod
    def parse(cls, members: Object) -> Self:
        each, counts = members.get("each"), members.get("counts")
        return replace(
            super().parse(members),
            **_parse_limits(members),
            counts=Counts.parse(counts) if counts else {},
            each=EachLimits.parse(each) if each else None,
            own=tuple(members.get("own", ())),
        )

    @property
    def has_budget(self) -> bool:
        """Whether none of its budgets is spent."""
        return bool(self.json.get("has_budget", all(budget.spent < budget.limit for budget in self.budgets)))


@dataclass(frozen=True, kw_only=True)
class Queue(Record):
    """The items of a pattern. The `stuck` ones are blocked until somebody acts."""

    counts: dict[str, int]
    stuck: int
    open: bool = False
    for_others: int = 0
    owed: int = 0  # Blocked items that triggers have yet to post.
    feeders: Object = field(default_factory=dict, hash=False)
    withdrawn: Object = field(default_factory=dict, hash=False)  # Counts the "outdated" and "invalidated" done items.

    @classmethod
    def parse(cls, members: Object) -> Self:
        return replace(super().parse(members), counts=Counts.parse(members["counts"]))

    @property
    def left(self) -> int:
        """How many items can still end by themselves, including those that are assigned to others."""
        return sum(self.counts[status] for status in ("ready", "delayed", "blocked", "held")) - self.stuck


def count_again_in(took: float) -> float:
    """Return the pause before a queue is counted again.

    A long queue is costly to count, so the pause grows with the seconds that the last count `took`.
    """
    return min(0.5 + 10 * took, 3)


def _rate_json(rate: str | tuple[int, float] | int) -> Object:
    if rate in (0, "0", "none"):
        return {"count": 0}
    if isinstance(rate, tuple):
        return {"count": rate[0], "per_ms": millis(rate[1])}
    if not (isinstance(rate, str) and (parts := _RATE.fullmatch(rate.strip()))):
        raise ValueError(f'{rate!r} is not a rate: write "100/m", "5/10s" or (grants, seconds), or 0 for no limit')
    grants, units, unit = parts.groups()
    unit_ms = _UNIT_MS.get(unit, _UNIT_MS[unit[0]])  # A longer name, such as "minute", is known by its first letter.
    per_ms = Decimal(units or 1) * unit_ms
    return {"count": int(grants), "per_ms": math.ceil(per_ms)}


def _amounts_text(amounts: str | Mapping[str, float | str | None] | None) -> str | None:
    if isinstance(amounts, Mapping):
        return ",".join(f"{name}={amount}" for name, amount in amounts.items())
    return amounts


class RuleCalls(Client):
    async def pause_queue(self, pattern: str, *, reason: str = "") -> list[Rule]:
        """Grant no more items of a pattern. Held items finish. Return the rules that overlap the pattern."""
        return await self._set_rule(pattern, reason, paused=True)

    async def resume_queue(self, pattern: str, *, reason: str = "") -> list[Rule]:
        """End the pause of exactly this pattern. A warning is logged if another rule still pauses its items."""
        rules = await self._set_rule(pattern, reason, paused=False)
        _warn_of("pauses them", pattern, [rule for rule in rules if rule.paused])
        spent = "%s has spent its budget %s, so its items do not start: raise it with limit_queue"
        for rule in rules:
            for budget in rule.budgets:
                if budget.stops:
                    log.warning(spent, rule.pattern, budget.text)
        return rules

    async def limit_queue(
        self,
        pattern: str,
        *,
        running: int | None = None,
        rate: str | tuple[int, float] | int | None = None,
        budget: str | Mapping[str, float | str | None] | None = None,
        per_job: str | Mapping[str, float | str | None] | None = None,
        reset: str | None = None,
        fair: bool | None = None,
        each: bool = False,
        group: str | None = None,
        inherit: bool = False,
        if_version: int | None = None,
        reason: str = "",
    ) -> list[Rule]:
        """Limit how many items of a pattern are held at once, or start within a time, across all workers.

        `rate` is a text such as "100/m" or "5/10s", or (grants, seconds). 0 removes a limit, and None keeps it.
        `budget` stops the queue once jobs have reported so much of a count: "usd=50, tokens=90000/m" or {"usd": 50}.
        Other budgets stay, and "usd=none" removes one. With `fair`, the groups of keys below the pattern's prefix
        take turns to start an item.
        `per_job` estimates what one item costs a budget, in the same form: "usd=1". The board reserves that for each
        running item, and charges at least that for a crash or a time limit.
        `reset` names the budgets whose sums begin again at 0, each with its window: "usd, tokens/m".
        With `if_version`, nothing changes unless the rule has that `Rule.version`. 0 stands for no rule.
        With `each`, the limits apply to each group apart. Under "jobs/*/**", "jobs/acme/1" is in the group "acme".
        `group` then changes the named settings only for that group, and `inherit` gives it the default ones again.
        """
        if not inherit and all(change is None for change in (running, rate, budget, per_job, reset, fair)):
            raise ValueError('give running=N or rate="100/m", or 0 to remove a limit; or budget="usd=50" or fair=True')
        amounts = {"budget": _amounts_text(budget), "per_job": _amounts_text(per_job), "reset": reset}
        if not isinstance(per_job, str | Mapping | None):
            raise TypeError('per_job needs the name of a count, as in per_job="usd=1"')
        per_time = None if rate is None else _rate_json(rate)
        limits = {"max_running": running, "rate": per_time, "fair": fair}
        groups = {"each": each or None, "group": group, "inherit": inherit or None}
        rules = await self._set_rule(pattern, reason, if_version=if_version, **limits, **amounts, **groups)
        # If the call has removed a limit, warn of the other rules that still have such a limit.
        removes_running = running == 0
        removes_rate = per_time and not per_time["count"]

        def still_limits(rule: Rule) -> bool:
            limits_running = removes_running and rule.max_running
            return bool(limits_running or (removes_rate and rule.rate))

        _warn_of("limits them", pattern, list(filter(still_limits, rules)))
        return rules

    async def open_queue(self, pattern: str, *, reason: str = "") -> list[Rule]:
        """Say that more items are coming, so that `until_empty` and `results(wait=…)` keep waiting."""
        return await self._set_rule(pattern, reason, open=True)

    async def finish_queue(self, pattern: str, *, reason: str = "") -> list[Rule]:
        """Say that no more items are coming. A warning is logged if another rule still keeps the queue open."""
        rules = await self._set_rule(pattern, reason, open=False)
        _warn_of("keeps them open", pattern, [rule for rule in rules if rule.open])
        return rules

    async def rules(self, pattern: str | None = None) -> list[Rule]:
        """List all rules, or those that overlap a pattern, with the counts of their items."""
        return [Rule.parse(rule) for rule in (await self._send(get("queues", pattern=pattern)))["rules"]]

    async def group(self, pattern: str, name: str) -> Rule:
        """Read one group of a pattern that has limits for `each`. Its `has_budget` says whether it may spend more.

        A group that the board has never seen has the default limits. A token needs to reach only that group's keys.
        """
        if not name:
            raise ValueError('give the name of a group, such as "acme"')
        return Rule.parse(await self._send(get(f"queues/groups/{quote(name, safe='')}", pattern=pattern)))

    async def groups(self, pattern: str, *, spent: bool = False) -> AsyncIterator[Rule]:
        """Iterate by name over the groups that have ready or running items, limits of their own, or spending.

        With `spent`, only those come that have spent a budget.
        """
        async for row in self._rows(get("queues/groups", pattern=pattern, spent=spent or None), "groups"):
            yield Rule.parse(row)

    async def _set_rule(self, pattern: str, reason: str, **changes: Any) -> list[Rule]:
        answer = await self._send(post("queues", pattern=pattern, reason=reason or None, **changes))
        if answer["outcome"] != "ok":  # A hook can answer with a conflict.
            raise refused(answer)
        rules = [Rule.parse(rule) for rule in answer.get("rules", ())]
        for rule in rules:
            if rule.warning and rule.pattern == pattern:
                log.warning("%s", rule.warning)
        return rules


def _warn_of(effect: str, pattern: str, rules: list[Rule]) -> None:
    for rule in rules:
        log.warning("the rule of %s covers items of %s, and still %s: change it too", rule.pattern, pattern, effect)
