import pytest

import raftboard


def test_delete_all_deletes_what_matches_and_nothing_else(board):
    board.post_all(raftboard.Item(f"claims/{n}", n) for n in range(1100))
    board.set("draft", 1)
    with pytest.raises(ValueError):
        board.delete_all("")
    assert board.delete_all("claims/*") == 1100
    assert board.delete_all("claims/*") == 0
    assert list(board.keys()) == ["draft"]


def test_delete_all_spares_keys_that_changed_or_are_not_ours(relay, bob):
    def change_after_the_listing(request):
        if request.startswith(b"GET") and b"/keys?" in request:
            bob.append("facts/changed", 2)
            bob.set("draft", 2, if_version=1)
        return True

    for key in "facts/a", "facts/changed", "facts/z", "results/bob/a":
        bob.append(key, 1)
    bob.set("draft", 1)
    bob.post("claims/held", 1)
    relay.on_answer = change_after_the_listing
    with bob.claim("claims/held"), pytest.raises(raftboard.Refused, match="2 of 6 keys were deleted") as refusal:
        relay.board.delete_all("**")
    spared = refusal.value.json["spared"]
    assert list(spared) == list(bob.keys()) == ["claims/held", "draft", "facts/changed", "results/bob/a"]
    assert spared["draft"] == "it changed after it was listed"


def test_delete_all_deletes_items_that_need_each_other(board):
    board.post("claims/0", 0)
    board.post_all(raftboard.Item(f"claims/{n}", n, needs=[f"claims/{n - 1}"]) for n in range(1, 4))
    assert board.delete_all("claims/*") == 4
