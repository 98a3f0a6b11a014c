"""Deletes the keys of a pattern."""

from collections.abc import Sequence

from ._client import Client
from ._errors import Error, Gone, RateLimited, Refused, Unavailable, UnknownOutcome
from ._nested import warn_of_keys_below
from ._request import get, post

TXN_OPERATIONS = 64


class DeleteCalls(Client):
    async def delete_all(self, pattern: str) -> int:
        """Delete the keys that `keys(pattern)` lists, each under its own rules, and return their number.

        A key stays if it changes after it was listed, or if you may not delete it. The call then deletes the others,
        and raises Refused. The error's `json` has the number of keys that were `deleted`.
        Under `spared` it maps each key that stays to the reason.
        """
        if not pattern:  # A node lists all keys for an empty pattern.
            raise ValueError("delete_all needs a key, or a pattern such as 'cache/**'")
        # The caller may have meant f"cache/{name}" with an empty name, so this must not delete all keys below it.
        if pattern.endswith("/"):
            call = self._for_caller(f"`board.delete_all('{pattern}**')`")
            raise ValueError(f"{pattern} ends in /, so nothing was deleted: for all keys below it, write {call}")
        await self._run(warn_of_keys_below(self._session, pattern))
        rows = self._rows(get("keys", pattern=pattern, limit=1000), "keys", "cursor", "cursor")
        listed = [(row["key"], row["version"]) async for row in rows]
        try:
            spared = await self._delete_in_rounds(listed)
        # The error may be NotDone, which says that nothing has changed. But earlier requests may have deleted keys.
        except Unavailable as error:
            message = f"some of the {len(listed)} keys may have been deleted. Then: {error.message}"
            raise UnknownOutcome.make(error.code, message, "repeat the call to delete the rest") from error
        deleted = len(listed) - len(spared)
        if spared:
            key = min(spared)
            message = f"{deleted} of {len(listed)} keys were deleted; the first that stays is {key}: {spared[key]}"
            hint = "error.json['spared'] has each key's reason: look at those keys before you repeat the call"
            raise Refused.make("conflict", message, hint, deleted=deleted, spared=spared)
        return deleted

    async def _delete_in_rounds(self, listed: Sequence[tuple[str, int]]) -> dict[str, str]:
        """Delete the keys, and return those that stay, with the reasons.

        A prerequisite can be deleted only after the items that need it. So the keys that stay are tried again in
        reverse order, until a round deletes nothing.
        """
        while True:
            spared: dict[str, str] = {}
            for start in range(0, len(listed), TXN_OPERATIONS):
                spared |= await self._delete_listed(listed[start : start + TXN_OPERATIONS])
            if len(spared) == len(listed):
                return dict(sorted(spared.items()))
            listed = [(key, version) for key, version in reversed(listed) if key in spared]

    async def _delete_listed(self, listed: Sequence[tuple[str, int]]) -> dict[str, str]:
        """Delete the keys in one transaction, and return those that stay, with the reasons.

        A transaction is all or nothing, so after a refusal each half of the keys is tried on its own.
        """
        guards = [{"version": {"key": key, "version": version}} for key, version in listed]
        ops = [{"delete": {"key": key, "if_version": version}} for key, version in listed]
        try:
            answer = await self._send(post("txn", guards=guards, ops=ops))
        except (Unavailable, RateLimited, Gone):
            raise
        except Error as error:
            if error.code == "unauthenticated":
                raise
            answer = error.json
        if answer.get("outcome") == "ok":
            return {}
        if len(listed) == 1:
            return {listed[0][0]: "it changed after it was listed" if "failed_guard" in answer else answer["message"]}
        half = len(listed) // 2
        return await self._delete_listed(listed[:half]) | await self._delete_listed(listed[half:])
