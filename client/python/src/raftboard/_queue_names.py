"""Lets a call take a queue's name, such as "emails", in place of the pattern "emails/**"."""

from ._patterns import may_overlap
from ._request import get
from ._session import Session
from ._snippets import for_caller


def may_name_queue(session: Session, name: str) -> bool:
    if isinstance(name, list | tuple | set):
        advice = for_caller("`[board.result(key) for key in keys]`", session.config.is_async)
        raise TypeError(f"give one queue or pattern, not a list: for the results of some keys, write {advice}")
    is_plain = bool(name) and "*" not in name
    is_name = "/" not in name or name.endswith("/")
    return is_plain and is_name


async def queue_pattern(session: Session, name: str) -> str:
    """Turn "emails" and "emails/" into "emails/**", unless the board declares "emails" itself as a key to claim."""
    if not may_name_queue(session, name):
        return name
    if name.endswith("/"):
        return f"{name}**"
    namespaces = (await session.send(get("schema")))["namespaces"]
    is_key = any(space["mode"] == "leased" and may_overlap(name, space["pattern"]) for space in namespaces)
    return name if is_key else f"{name}/**"


async def pattern_in_key(session: Session, key: str) -> str | None:
    """Return the pattern that the key of a claim stands for, if any.

    A key that ends in a slash stands for none, because it may come from f"emails/{name}" with an empty name.
    """
    if key.endswith("/"):
        return None
    pattern = await queue_pattern(session, key)
    return pattern if "*" in pattern else None
