"""Messages to items, and the items that keep a result which was sent back."""


def test_an_answer_reaches_the_next_attempt_under_another_name(board, bob):
    board.post("claims/a", 1)
    board.send("bob", "STOP")
    assert board.send("claims/a", "use the mirror").absent == []
    with board.claim("claims/a") as lease:
        question = board.send("human", "May I?", lease=lease).message
        lease.release()
    assert [message.from_item for message in board.questions()] == ["claims/a"]
    board.reply(question, "Yes.", person=True)
    with bob.claim("claims/a") as lease:
        board.send("all", "rebase")
        assert bob.news(lease=lease).unread == 3
        assert [message.to for message in bob.inbox(lease=lease)] == [["claims/a"], ["claims/a"], ["all"]]
        assert list(bob.inbox(lease=lease)) == []
    assert "@bob STOP" in [message.text for message in bob.inbox()]


def test_a_retry_names_outdated_items_and_can_redo_them_later(board):
    board.post("claims/a", 1)
    board.post("claims/b", 2, needs=["claims/a"])
    for key in ("claims/a", "claims/b"):
        with board.claim(key) as lease:
            lease.complete(1)
    assert board.retry("claims/a", status="done").outdated_keys == ["claims/b"]
    assert board.retry("claims/a", dependents=True).dependents == 1
