"""Python masks the same secrets as Go."""

import json
import os
from pathlib import Path

import pytest

from raftboard._attempt_log import masked, secrets_in_environment

CASES = json.loads((Path(__file__).parents[3] / "client/worker/joblog/testdata/secrets.json").read_bytes())


@pytest.mark.parametrize("case", CASES, ids=lambda case: case["name"])
def test_the_cases_that_go_shares(case, monkeypatch):
    for name in list(os.environ):
        monkeypatch.delenv(name)
    for name, value in case["environment"].items():
        monkeypatch.setenv(name, value)
    got = masked("|".join(case["masked"] + case["shown"]), secrets_in_environment())
    assert got.split("|") == ["***"] * len(case["masked"]) + case["shown"]
