import asyncio
import sys
from contextlib import suppress

from blocking import Answer, accept, ask, ask_for_object, options, pay

import raftboard


async def step(lease, style, name, url):
    if style == "objects":
        return (await lease.step(name, asyncio.to_thread, ask_for_object, url, returns=Answer)).text
    if style == "blocking":
        return await lease.step(name, ask, url)
    return await lease.step("ask" if style == "one-name" else name, asyncio.to_thread, ask, url)


async def job(lease):
    style, url = lease.input.split()
    if style == "quick":
        return "quick"
    if style == "one-call":
        return accept(await asyncio.to_thread(ask, f"{url}/ask"))
    if style == "paid":
        for n in "123":
            await lease.step(n, asyncio.to_thread, pay, lease, f"{url}/{n}")
            await asyncio.to_thread(ask, f"{url}/after-{n}")
        return "paid"
    if style == "breaks-off":
        with suppress(asyncio.CancelledError):
            for n in "123456":
                await step(lease, style, n, f"{url}/{n}")
        return "a part"
    answers = [await step(lease, style, n, f"{url}/{n}") for n in "123456"]
    return await asyncio.to_thread(ask, f"{url}/result?{''.join(answers)}")


asyncio.run(raftboard.connect_async().work(sys.argv[1], job, **options))
