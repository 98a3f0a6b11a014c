"""Reads the compact answer to a claim, which the header Raftboard-Lean-Grants asks for.

It begins with the handles of the leases, so that the client can renew them while large inputs still arrive. It also
leaves out a `value` that equals the `input`. Older nodes ignore the header.
"""

import re

from ._records import Object, decode


def announced_leases(start: bytes) -> Object | None:
    """Return `leases` and `ttl_ms` from the start of an answer that is still arriving."""
    found = re.match(rb'\{"renew":(\{"leases":\[.*?\],"ttl_ms":\d+\})', start)
    return decode(found[1]) if found else None


def restore_values(answer: Object, body: bytes) -> None:
    """Give each grant its `value` back. It is decoded anew, so that a job that changes its input does not change it."""
    if answer.pop("renew", None):
        for grant, copy in zip(_grants(answer), _grants(decode(body)), strict=True):
            if grant.pop("value_is_input", False):
                grant["value"] = copy["input"]


def _grants(answer: Object) -> list[Object]:
    return [answer, answer.get("claim", {}), *answer.get("claims", ()), *answer.get("results", ())]
