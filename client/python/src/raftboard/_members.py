"""Keeps track of the cluster's nodes, even while they are replaced.

All but the constructor runs on the engine, which is the client's background thread.
"""

import asyncio
import contextvars
import json
import os
import secrets
import weakref
from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import partial
from pathlib import Path
from urllib.parse import SplitResult, urlencode

from ._config import Config, is_loopback, parse_urls, setting
from ._credentials import read_shared, when_not_in_use
from ._engine import backoff, log
from ._http import Node, port_of
from ._records import Object

WATCH_AFTER = 0.5  # The watch for new members starts so late, so that a short program opens no connection for it.
WATCH_TIME = 25.0
CONNECT_TIME = 5.0
PAUSE = 1.0


class Members:
    """The nodes that calls try: all configured ones, and the learned ones at which the cluster has answered.

    The cluster announces the URLs of its members. The client keeps such a learned URL as a spare until a node fails.
    It then checks the spare in the background, so that no call loses time on an address that this machine cannot reach.
    """

    def __init__(self, config: Config, credentials: Callable[[], dict[str, str]]) -> None:
        self._config = config
        # The reference is weak, so that the watch ends when a client that nobody has closed is garbage-collected.
        self._credentials = weakref.WeakMethod(credentials)
        self._files = NodeFiles(config)
        self.nodes = [Node(url, config) for url in config.urls]  # The first is in use.
        self._cluster_id = ""  # As the first node has told it.
        self._applied = 0  # The log index of the newest list, so that a node that lags cannot bring an older one back.
        self._announced: list[SplitResult] = []
        self._checks: dict[SplitResult, asyncio.Task[None]] = {}
        self._watch: asyncio.Task[None] | None = None

    def note(self, source: Node, announcement: str | bytes | None) -> None:
        """Take the list of members that a node adds to an answer if the client does not know it yet."""
        if announcement:
            with suppress(ValueError, LookupError, TypeError):  # A damaged list must not cost the call its answer.
                self._learn(source, announcement)
        is_watching = self._watch and not self._watch.done()
        if self._cluster_id and not is_watching:
            # The task gets an empty context. The caller's context may refer to its job, and so keep the client alive.
            self._watch = asyncio.create_task(self._watch_for_changes(), context=contextvars.Context())

    def _learn(self, source: Node, announcement: str | bytes) -> None:
        listed = json.loads(announcement)
        source.members_version = listed["version"]
        own_url = parse_urls([listed["url"]])[0]
        # The node has another port than the one that the client used, so the user has named a proxy or a tunnel.
        # Calls should keep going through that, so the node's list is ignored.
        if port_of(own_url) != port_of(source.url):
            return
        self._cluster_id = self._cluster_id or listed["cluster_id"]
        if listed["cluster_id"] != self._cluster_id:
            return
        source.own_url = own_url
        if listed["applied"] < self._applied:
            return
        self._applied = listed["applied"]
        self._announced = usable_urls(self._config, listed["urls"], from_afar=not _on_loopback(source.url))
        for node in self.nodes.copy():
            if node.is_learned and node.url not in self._announced and node is not source:
                self.nodes.remove(node)
                node.close_idle()
        self._files.save(self._cluster_id, [url.geturl() for url in self._announced])

    def move_on(self, failed: Node) -> None:
        """Move a failed node to the end of the list, and check whether a spare answers."""
        failed.close_idle()
        failed.dialer.last_way = ""
        if failed in self.nodes:
            self.nodes.remove(failed)
            self.nodes.append(failed)
        self._check_spares()

    def _check_spares(self) -> None:
        spares = dict.fromkeys(self._announced, self._cluster_id)
        for cluster_id, saved in self._files.read():
            if self._cluster_id in ("", cluster_id):
                spares |= dict.fromkeys(usable_urls(self._config, saved, from_afar=False), cluster_id)
        for url, cluster_id in spares.items():
            is_in_use = any(url in (node.url, node.own_url) for node in self.nodes)
            if not is_in_use and url not in self._checks:
                self._checks[url] = asyncio.create_task(self._check(url, cluster_id))

    async def _check(self, url: SplitResult, cluster_id: str) -> None:
        node = Node(url, self._config, cluster_id)
        try:
            async with asyncio.timeout(CONNECT_TIME):
                node.keep_idle(await node.connect())
            self.nodes.insert(1, node)
        except OSError:
            await asyncio.sleep(PAUSE)  # The URL stays in `_checks` meanwhile, so no other call checks it again.
        finally:
            del self._checks[url]

    async def await_spares(self) -> None:
        """Wait for the checks that are under way, before a call or the watch gives up."""
        if self._checks:
            await asyncio.wait(list(self._checks.values()), timeout=PAUSE, return_when=asyncio.FIRST_COMPLETED)

    async def _watch_for_changes(self) -> None:
        """Without this, a client that makes no call while all nodes are replaced would lose the cluster."""
        await asyncio.sleep(WATCH_AFTER)
        failed: set[Node] = set()
        rounds = 0
        while headers := self._headers():
            if failed.issuperset(self.nodes):
                await asyncio.sleep(backoff(rounds) * CONNECT_TIME)
                failed, rounds = set(), rounds + 1
            node = next(node for node in self.nodes if node not in failed)
            if await self._wait_at(node, headers):
                rounds = 0
            else:
                failed.add(node)
                self._check_spares()
                if failed.issuperset(self.nodes):  # A spare that answers takes over at once.
                    await self.await_spares()

    def _headers(self) -> dict[str, str] | None:
        credentials = self._credentials()
        return credentials() if credentials else None

    async def _wait_at(self, node: Node, headers: dict[str, str]) -> bool:
        """Wait for a change of the members at one node.

        Return whether it has answered, and is still a member itself.
        """
        known = node.members_version
        query = urlencode({"version": known, "wait_ms": round(WATCH_TIME * 1000)})
        try:
            async with asyncio.timeout(CONNECT_TIME):
                connection = await node.connect()
            async with asyncio.timeout(WATCH_TIME + CONNECT_TIME):
                response = await node.exchange(connection, "GET", f"/v1/cluster/members?{query}", headers, b"")
        except OSError:
            return False
        if response.status != 200:
            return False
        self.note(node, response.body)
        # The node may have answered at once without a change, as it does while it stops. Pause before asking again.
        if node.members_version == known:
            await asyncio.sleep(backoff(1))
        return node.own_url in self._announced

    async def close(self) -> None:
        tasks = [task for task in (self._watch, *self._checks.values()) if task]
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)
        self._checks = {url: check for url, check in self._checks.items() if not check.done()}
        for node in self.nodes:
            node.close_idle()


def usable_urls(config: Config, texts: list[str], *, from_afar: bool) -> list[SplitResult]:
    """Leave out the URLs that would be less safe than the configured ones, or mean something else on this machine.

    `from_afar` says that the list came from another machine, so a loopback address in it is not this machine's.
    """
    usable = []
    for text in texts:
        try:
            url = parse_urls([text])[0]
        except ValueError:
            continue
        keeps_trust = (url.scheme == "https") == bool(config.tls)
        exposes_token = config.token and url.scheme == "http" and not _on_loopback(url)
        is_foreign_loopback = from_afar and _on_loopback(url)
        if keeps_trust and not exposes_token and not is_foreign_loopback:
            usable.append(url)
    return usable


def _on_loopback(url: SplitResult) -> bool:
    return is_loopback(url.hostname or "")


# Files that list the nodes


class NodeFiles:
    """Reads and writes local files that list the current URLs of the nodes, which may differ from the settings.

    `raftboard work` keeps one such file for its jobs, and a saved profile has another. The client uses the file of a
    worker or a profile only if it got its configured URLs from that worker or profile. Any other file may be about
    another cluster.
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
