"""Checks that the files of a saved profile still belong to the cluster that a client began with.

A later login may give the profile's name, and so its files, to another cluster. Neither cluster may get the other's
token.
"""

import json
import os
from pathlib import Path

from ._shared_files import read_shared


def cluster_of(file: str) -> str | None:
    """If the file belongs to a profile, return the ID of that profile's cluster.

    Call this after reading the file. A login writes the ID first, so the old ID proves that no login came between.
    """
    if os.path.basename(file) not in ("token", "ca.crt"):
        return None
    try:
        return str(json.loads(read_shared(Path(file).with_name("profile.json")))["cluster_id"])
    except (OSError, ValueError, LookupError, TypeError, RecursionError):
        return None


def check_cluster(file: str, cluster: str | None) -> None:
    if cluster is not None and cluster_of(file) != cluster:
        raise ValueError(f"{file} no longer belongs to this client's cluster: log in to it again, or start anew")


def check_pins(file: str) -> None:
    """Raise ValueError if a file belongs to a profile that no longer has the expected cluster.

    `raftboard work` tells its jobs what to expect in RAFTBOARD_PROFILE_PIN, as a list of PROFILE@CLUSTER_ID.
    """
    for pin in os.environ.get("RAFTBOARD_PROFILE_PIN", "").split(","):
        name, _, cluster = pin.partition("@")
        if cluster and name == Path(file).parent.name and cluster_of(file) is not None:
            check_cluster(file, cluster)
