"""The counts of one attempt. Each name has one total, so a report that is sent twice counts once."""

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from fractions import Fraction

from ._records import Object, given

MAX_COUNT_NAMES = 16
MAX_COUNT = 1e15


def checked_counts(counts: Mapping[str, float | None], example: str) -> dict[str, float]:
    numbers = {name: value for name, value in counts.items() if value is not None}
    for name, value in numbers.items():
        if not re.fullmatch(r"[A-Za-z0-9._-]{1,32}", name):
            rule = "use 1 to 32 letters, digits, '.', '-' and '_'"
            raise ValueError(f"{name!r} cannot name a count: {rule}, as in {example}")
        try:
            in_range = bool(0 <= value <= MAX_COUNT)
        except (TypeError, ValueError, ArithmeticError):  # An array and Decimal's NaN raise the last two.
            fix = f"give a number, as in {example}, or None to leave it out"
            raise TypeError(f"the count {name} is {value!r:.40}: {fix}") from None
        if not in_range:
            raise ValueError(f"the count {name} is {value}: give a number from 0 to {MAX_COUNT:g}, as in {example}")
    return {name: float(value) for name, value in numbers.items()}


@dataclass(frozen=True)
class Totals:
    values: Mapping[str, float] = field(default_factory=dict)
    rising: frozenset[str] = frozenset()  # These names have been added to, so their totals never fall.

    def set_to(self, counts: Mapping[str, float]) -> "Totals":
        not_lowered = {name: max(counts[name], self.values[name]) for name in self.rising.intersection(counts)}
        return Totals({**self.values, **counts, **not_lowered}, self.rising)

    def plus(self, amounts: Mapping[str, float]) -> "Totals":
        """Add the amounts. The sums use the decimal form of each number, so that three times 0.1 makes 0.3."""
        values = dict(self.values)
        for name, amount in amounts.items():
            values[name] = float(Fraction(repr(values.get(name, 0))) + Fraction(repr(amount)))
        return Totals(values, self.rising.union(amounts))

    def with_sums_of(self, other: "Totals") -> "Totals":
        """Return these totals, but take from `other` each total that was built by adding."""
        sums = {name: other.values[name] for name in other.rising}
        return Totals({**self.values, **sums}, self.rising | other.rising)

    def checked(self) -> "Totals":
        if len(self.values) > MAX_COUNT_NAMES:
            raise ValueError(f"an item has at most {MAX_COUNT_NAMES} counts: use fewer names")
        for name, total in self.values.items():
            if total > MAX_COUNT:
                raise ValueError(f"the count {name} would exceed {MAX_COUNT:g}: count in a larger unit")
        return self

    def json(self) -> Object:
        return given(counts=self.values or None, rising=sorted(self.rising) or None)
