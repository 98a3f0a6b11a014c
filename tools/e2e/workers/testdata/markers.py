"""Writes markers, the words that begin with zq. It prints the records that the customer's patterns do not cover."""

from contextlib import suppress

import raftboard

board = raftboard.connect()


def job(lease):
    lease.step("plan", lambda: "zqpystep")
    lease.logger.warning("zqpylog")
    lease.emit("zqpypiece")
    lease.progress("zqpyprogress")
    lease.board.append("results/ann/py-partial", "zqpypartial", for_claim=lease.handle)
    if lease.attempt == 1:
        lease.board.post_to("claims/acme/py-child", "zqpychild")
        raise RuntimeError("zqpyfailure")
    (lease.output_dir / "out.txt").write_text("zqpyoutput")
    return "zqpyresult"


board.append("findings/acme/py", "zqpyappended", summary="zqpysummary")
board.post("claims/acme/py", "zqpyinput")
board.work("claims/acme/py", job, until_empty=True, retry_after=0)
with suppress(raftboard.Refused):
    board.set("notes/acme/py", "zqpyrefused", if_version=7)
print(f"msg:{board.say('zqpymessage').version}")
