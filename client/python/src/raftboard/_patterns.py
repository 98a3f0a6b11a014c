"""Matches keys against patterns as the board does."""

import re
from bisect import bisect_left
from collections.abc import Collection, Sequence


def compile_pattern(pattern: str) -> re.Pattern[str]:
    return re.compile(re.escape(pattern).replace(r"\*\*", ".+").replace(r"\*", "[^/]*"))


def _later_parts(pattern: str) -> list[str]:
    # These are the literal texts that follow a star in the pattern.
    return [part for part in pattern.split("*")[1:] if part]


class KeyFinder:
    """Finds the keys that match each of many patterns, without comparing every key with every pattern.

    A list of items may have thousands of patterns, because each group of items may have a final item that waits for it.
    """

    def __init__(self, keys: Collection[str], patterns: Collection[str]) -> None:
        self._sorted = sorted(keys) if patterns else []
        # For each literal text that follows a star in some pattern, this lists the keys that contain the text.
        self._containing: dict[str, list[str]] = {part: [] for pattern in patterns for part in _later_parts(pattern)}
        lengths = set(map(len, self._containing))
        for key in keys if lengths else ():
            substrings = {key[at : at + n] for n in lengths for at in range(len(key) - n + 1)}
            for part in self._containing.keys() & substrings:
                self._containing[part].append(key)

    def candidates(self, pattern: str) -> Sequence[str]:
        """Return the keys that contain the rarest literal part of a pattern.

        The pattern must be one of those that were given to the constructor.
        """
        prefix = pattern.partition("*")[0]
        # The keys that begin with the prefix lie between these positions. U+10FFFF is the greatest character.
        start, end = bisect_left(self._sorted, prefix), bisect_left(self._sorted, prefix + "\U0010ffff")
        fewest = min((self._containing[part] for part in _later_parts(pattern)), key=len, default=None)
        return fewest if fewest is not None and len(fewest) < end - start else self._sorted[start:end]

    def matches(self, pattern: str) -> list[str]:
        return list(filter(compile_pattern(pattern).fullmatch, self.candidates(pattern)))


def may_overlap(first: str, second: str) -> bool:
    """Whether a key may match both patterns, as in client/worker/workerlimit. It is exact if one is a key."""
    for ours, theirs in zip(first.split("/"), second.split("/"), strict=False):
        if "**" in (ours, theirs):
            return True
        are_both_wild = "*" in ours and "*" in theirs
        one_covers = compile_pattern(ours).fullmatch(theirs) or compile_pattern(theirs).fullmatch(ours)
        if not (are_both_wild or one_covers):
            return False
    return first.count("/") == second.count("/")
