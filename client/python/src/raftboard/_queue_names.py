"""Lets a strict board work on a queue under the name that `post_to` takes."""

from ._patterns import may_overlap
from ._session import Session, get


def may_name_queue(session: Session, name: str) -> bool:
    is_plain = bool(name) and "*" not in name
    is_name = "/" not in name or name.endswith("/")
    return session.config.strict and is_plain and is_name


async def queue_pattern(session: Session, name: str) -> str:
    """Turn "emails" and "emails/" into "emails/**", unless the board declares "emails" itself as a key."""
    if not may_name_queue(session, name):
        return name
    if name.endswith("/"):
        return f"{name}**"
    namespaces = (await session.send(get("schema")))["namespaces"]
    return name if any(may_overlap(name, space["pattern"]) for space in namespaces) else f"{name}/**"
