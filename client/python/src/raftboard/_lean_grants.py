"""Reads the compact answer to a claim, which the header Raftboard-Lean-Grants asks for.

That answer begins with the handles of the leases, so that the client can renew them while large inputs still arrive.
It also leaves out an item's `value` if that equals its `input`.
"""

import re

from ._records import Object, decode


def announced_leases(start: bytes) -> Object | None:
    """Return `leases` and `ttl_ms` from the start of an answer that is still arriving."""
    found = re.match(rb'\{"renew":(\{"leases":\[.*?\],"ttl_ms":\d+\})', start)
    return decode(found[1]) if found else None


def restore_values(answer: Object, body: bytes) -> None:
    """Put back each `value` that the node has left out because it equals the `input`.

    The body is decoded a second time for that, so that a job which changes its input does not change the value too.
    """
    if answer.pop("renew", None):
        for grant, copy in zip(_grants(answer), _grants(decode(body)), strict=True):
            if grant.pop("value_is_input", False):
                grant["value"] = copy["input"]


def _grants(answer: Object) -> list[Object]:
    return [answer, answer.get("claim", {}), *answer.get("claims", ()), *answer.get("results", ())]
