import asyncio
import sys

from blocking import ask, stop

import raftboard


async def job(lease):
    answers = [await lease.step(n, lambda n=n: asyncio.to_thread(ask, f"{lease.input}/{n}")) for n in "123456"]
    return await asyncio.to_thread(ask, f"{lease.input}/result?{''.join(answers)}")


asyncio.run(raftboard.AsyncBoard().work(sys.argv[1], job, ttl=int(sys.argv[2]), max_attempts=3, stop=stop))
