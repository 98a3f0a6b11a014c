"""Reads the form of grants that the header Raftboard-Lean-Grants asks for. Older nodes ignore that header."""

import re

from ._records import Object, decode


def announced_leases(start: bytes) -> Object | None:
    """Return `leases` and `ttl_ms` from the start of an answer that is still arriving."""
    found = re.match(rb'\{"renew":(\{"leases":\[.*?\],"ttl_ms":\d+\})', start)
    return decode(found[1]) if found else None


def restore_values(answer: Object, body: bytes) -> None:
    """Give each grant its value back. It is decoded anew, so that a job can change its input alone."""
    if answer.pop("renew", None):
        for grant, copy in zip(_grants(answer), _grants(decode(body)), strict=True):
            if grant.pop("value_is_input", False):
                grant["value"] = copy["input"]


def _grants(answer: Object) -> list[Object]:
    return [answer, answer.get("claim", {}), *answer.get("claims", ()), *answer.get("results", ())]
