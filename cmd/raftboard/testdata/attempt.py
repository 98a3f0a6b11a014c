"""Make one call of interfaces_rules_test.go with the Python client, and exit with its refusal."""

import sys

import raftboard

op, key, text = sys.argv[1:]
try:
    with raftboard.connect() as board:
        if op == "append":
            assert board.append(key, text)
        elif op == "get":
            assert board.get(key)
        elif op == "claim":
            with board.claim(key):
                pass
        else:
            loop = board.request("POST", "loops", {"ttl_ms": 600_000})["loop"]
            board.request("POST", "memory", {"command": "create", "path": key, "file_text": text}, loop=loop)
except raftboard.Error as error:
    sys.exit(f"{error.code}: {error.message}")
