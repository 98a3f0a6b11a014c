"""The counts of one attempt, in memory and in the file that the processes of a job share.

Each name has one total, so a report that is sent twice counts once.
"""

import re
import sys
from collections.abc import Iterable, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from fractions import Fraction
from pathlib import Path
from typing import Self

from ._config import setting
from ._records import Object, given

if sys.platform == "win32":
    from ._windows import open_for_appending
else:
    open_for_appending = None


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


# The file that a job's processes share


class CountsFile:
    """The file in which the processes of one `raftboard work` job note their counts.

    If a process ends before it has sent its counts to the board, the worker sends them. Each line begins with the
    item's key, and goes on in one of four ways:

        - attempt GENERATION    the worker has begun this attempt
        - refused -             a count was refused as invalid
        NAME add AMOUNT         an amount was added to a count
        NAME TOTAL STORED       a count was set; STORED says whether the board has that total already
    """

    def __init__(self, path: Path, grant: Object) -> None:
        self._path, self._key, self._generation = path, grant["key"], str(grant["generation"])
        self._totals = Totals()
        self._offset = 0
        # This becomes true if the file has the worker's line for this attempt, which proves that the worker reads this
        # very file. In a container, the same path may lead to another file.
        self.takes_additions = False
        self.totals()  # Read the lines that are there already.

    @classmethod
    def inherited(cls, grant: Object) -> Self | None:
        top = Path(setting(None, "IN")).parent
        return cls(top / "counts", grant) if top.name.startswith("raftboard-files-") else None

    def note(self, counts: Mapping[str, float], *, stored: bool) -> None:
        """Record totals. `stored` says that the board has them already."""
        with suppress(OSError):  # The file is only a fallback, because this process sends the totals itself too.
            self._append(f"{name} {total} {stored}" for name, total in counts.items())

    def note_refusal(self) -> None:
        with suppress(OSError):  # The job gets the refusal itself in any case.
            self._append(["- refused -"])

    def add(self, amounts: Mapping[str, float]) -> None:
        self._append(f"{name} add {amount}" for name, amount in amounts.items())

    def _append(self, lines: Iterable[str]) -> None:
        """Write once, so that the lines of several processes do not mix."""
        if text := "".join(f"{self._key} {line}\n" for line in lines):
            with open(self._path, "ab", opener=open_for_appending) as file:
                file.write(text.encode())

    def totals(self) -> Totals:
        """Read the new lines, and return the totals over all processes. If the file is gone, the last totals stay."""
        with suppress(OSError), self._path.open("rb") as file:
            file.seek(self._offset)
            for line in file:
                if not line.endswith(b"\n"):
                    break
                self._offset += len(line)
                with suppress(ValueError):  # The worker also skips a line that a full disk has torn.
                    self._replay(line.decode().split())
        return self._totals

    def _replay(self, words: list[str]) -> None:
        match words:
            case [self._key, "-", "attempt", self._generation]:
                self.takes_additions = True
            case [self._key, name, "add", amount]:
                self._totals = self._totals.plus({name: float(amount)})
            # A line whose STORED is true only confirms an earlier total, so it is skipped.
            case [self._key, name, total, "false" | "False"]:
                self._totals = self._totals.set_to({name: float(total)})
