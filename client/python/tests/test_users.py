"""Users with an unusual name, without a name, or without a home."""

import json
import os
import sys

import pytest
from cluster import ROOT

from raftboard._config import name_for

CASES = json.loads((ROOT / "client/testdata/default_names.json").read_bytes())["cases"]
VARIABLES = "LOGNAME", "USER", "LNAME", "USERNAME"

WITHOUT_A_HOME = """
import os
board.request("GET", "/v1/whoami")  # The other user may be unable to read the modules that this imports.
for name in "HOME", "XDG_CONFIG_HOME", "RAFTBOARD_PROFILE", "LOGNAME", "USER", "LNAME", "USERNAME":
    os.environ.pop(name, None)
os.setuid(104522)
print(raftboard.connect(options["url"], timeout=60).request("GET", "/v1/whoami")["principal"])
raftboard.connect(profile="prod")
"""


def test_every_account_gets_the_name_of_the_shared_table():
    assert CASES
    assert [name_for(row["account"], row["uid"]) for row in CASES] == [row.get("python", row["name"]) for row in CASES]


@pytest.mark.parametrize("user", ["田中", "104522", "operator", ""])
def test_without_a_usable_variable_the_name_is_that_of_the_command_line(node, connect, monkeypatch, user):
    for variable in VARIABLES:
        monkeypatch.setenv(variable, user)
    expected = json.loads(node.command("token", "whoami", "-o=json"))["principal"]
    assert connect(name=None).request("GET", "/v1/whoami")["principal"] == expected


def test_a_usable_variable_still_gives_the_name(connect, monkeypatch):
    monkeypatch.setenv("LOGNAME", r"CORP\Jane Doe")
    assert connect(name=None).request("GET", "/v1/whoami")["principal"] == "jane-doe"


@pytest.mark.skipif(sys.platform == "win32" or os.getuid() != 0, reason="only root on Unix can change its uid")
def test_a_user_without_a_name_and_a_home_connects(start_script):
    output, errors = start_script(WITHOUT_A_HOME).communicate(timeout=60)
    assert output == "uid-104522\n"
    assert "set RAFTBOARD_CONFIG_DIR" in errors
