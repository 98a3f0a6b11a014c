"""What a job hears of its own writes."""

ONCE = {"until_empty": True, "max_attempts": 1}


def test_a_view_hides_the_own_findings_of_a_job_also_after_a_wait(board):
    def seen():
        view = board.view("facts/*")
        return [key for key in ("claims/a", "claims/b") if f"found by {key}" in view]

    def job(lease):
        lease.step("note", lambda: board.append("facts/all", f"found by {lease.key}").version)
        early = lease.step("look", seen)
        if lease.key == "claims/a":
            lease.wait_for("other", "claims/b")
        else:
            lease.sleep("rest", 0.05)
        return [early, seen()]

    board.post("claims/a", 1)
    board.post("claims/b", 1)
    board.work("claims/*", job, **ONCE)
    assert board.get("claims/a").value == [[], ["claims/b"]]
    assert board.get("claims/b").value == [["claims/a"], ["claims/a"]]


def test_whatever_cites_an_invalidated_record_gets_a_warning(board, caplog):
    board.append("facts/a", 1)
    board.say("the port is 80")
    board.invalidate("facts/a@1", "wrong")
    board.invalidate("msg:1", "wrong")
    items = [{"key": "claims/a", "value": 1}, {"key": "claims/b", "value": 1, "cites": ["facts/a@1"]}]
    assert "claims/b@1 rests on invalidated" in board.request("POST", "items", body={"items": items})["warning"]
    with board.claim("claims/a") as lease:
        lease.complete(2, cites=["facts/a@1"])
    board.say("as found", cites=["facts/a@1"])
    board.send("bob", "!evidence #port ^1 see there")
    for ref in ("claims/a@2", "msg:2", "msg:3"):
        assert f"{ref} rests on invalidated" in caplog.text
