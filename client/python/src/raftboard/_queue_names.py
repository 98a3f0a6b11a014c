"""Lets a strict board work on a queue under the name that `post_to` takes."""

from ._patterns import may_overlap
from ._session import Session, get


def may_name_queue(session: Session, name: str) -> bool:
    is_plain = bool(name) and "*" not in name
    is_name = "/" not in name or name.endswith("/")
    return session.config.strict and is_plain and is_name


async def queue_pattern(session: Session, name: str) -> str:
    """Turn "emails" and "emails/" into "emails/**", unless the board declares "emails" itself as a key to claim."""
    if not may_name_queue(session, name):
        return name
    if name.endswith("/"):
        return f"{name}**"
    return name if _overlaps(name, await _leased_patterns(session)) else f"{name}/**"


async def names_many_items(session: Session, key: str) -> bool:
    """Tell whether the key of a claim is a pattern or a queue's name. "emails/" may come from an empty variable."""
    if "/" in key or not may_name_queue(session, key):
        return session.config.strict and "*" in key
    leased = await _leased_patterns(session)
    return _overlaps(f"{key}/**", leased) and not _overlaps(key, leased)


async def _leased_patterns(session: Session) -> list[str]:
    namespaces = (await session.send(get("schema")))["namespaces"]
    return [space["pattern"] for space in namespaces if space["mode"] == "leased"]


def _overlaps(pattern: str, others: list[str]) -> bool:
    return any(may_overlap(pattern, other) for other in others)
