"""Reads and writes local files that list the current URLs of the cluster's nodes, which may differ from the settings.

`raftboard work` keeps one such file for its jobs, and a saved profile has another.
"""

import json
import os
import secrets
from collections.abc import Iterator
from contextlib import suppress
from functools import partial
from pathlib import Path

from ._config import Config, parse_urls, setting
from ._engine import log
from ._records import Object
from ._shared_files import read_shared, when_not_in_use


class NodeFiles:
    """The files of node URLs that one client may use.

    The client uses the file of a worker or a profile only if it got its configured URLs from that worker or profile.
    Any other file may be about another cluster.
    """

    def __init__(self, config: Config) -> None:
        self._configured = {url.geturl() for url in config.urls}
        self._login_id = config.token_cluster  # The ID that the cluster had when the profile's login was saved.
        self._of_worker: Path | None = None  # The worker's file, if this client may use it.
        self._learned: Path | None = None  # The file beside the profile to which `save` writes, if it may be used.

        of_worker = setting(None, "NODES_FILE")  # `raftboard work` keeps it current for its jobs.
        if of_worker and any(map(self._are_configured, _texts(_read(Path(of_worker)), "inherited_urls"))):
            self._of_worker = Path(of_worker)
        if config.token_cluster:
            profile = Path(config.token_file).with_name("profile.json")
            if self._configured.intersection(_texts(_read(profile), "urls")):
                self._learned = profile.with_name("learned-urls.json")

    def _are_configured(self, urls: str) -> bool:
        try:
            return {url.geturl() for url in parse_urls(urls)} == self._configured
        except ValueError:
            return False

    def read(self) -> Iterator[tuple[str, list[str]]]:
        """Yield the cluster's ID and the URLs that each file has now."""
        files = [_read(self._of_worker)] if self._of_worker else []
        if self._learned:
            # Compare the IDs, because a later login may have given the profile's name to another cluster.
            if (profile := _read(self._learned.with_name("profile.json"))).get("cluster_id") == self._login_id:
                files.append(profile)
            if (learned := _read(self._learned)).get("login_cluster_id") == self._login_id:
                files.append(learned)
        for saved in files:
            if saved.get("cluster_id"):
                yield saved["cluster_id"], _texts(saved, "urls")

    def save(self, cluster_id: str, urls: list[str]) -> None:
        """Keep new URLs beside the saved login, so that a restarted program finds the cluster."""
        if not self._learned or self._configured.issuperset(urls):
            return
        # The two IDs differ after a recovery, which gives the cluster a new ID and keeps its logins.
        content = {"cluster_id": cluster_id, "login_cluster_id": self._login_id, "urls": urls}
        if _read(self._learned) == content:
            return
        draft = self._learned.with_suffix(f".{secrets.token_hex(4)}")
        try:
            draft.write_text(json.dumps(content))
            when_not_in_use(partial(os.replace, draft, self._learned))
        except OSError as error:
            log.warning("the cluster has new nodes, which cannot be saved (%s): run `raftboard login` again", error)
            with suppress(OSError):
                draft.unlink()


def _read(path: Path) -> Object:
    with suppress(OSError, ValueError):  # The configured URLs work without the file.
        if isinstance(saved := json.loads(read_shared(path)), dict):
            return saved
    return {}


def _texts(saved: Object, name: str) -> list[str]:
    values = saved.get(name)
    return [value for value in values if isinstance(value, str)] if isinstance(values, list) else []
