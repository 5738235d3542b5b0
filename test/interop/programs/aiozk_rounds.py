"""`aiozk_rounds.py HOSTS PATH SESSION_MS` with aiozk: see other-clients.long.ts."""
import asyncio
import sys

from aiozk import ZKClient


async def main(hosts, path, session_ms):
    client = ZKClient(hosts, session_timeout=int(session_ms) / 1000)
    await client.start()
    await client.create(f"{path}/alive", ephemeral=True)
    print("READY")
    while await asyncio.to_thread(sys.stdin.readline):
        created, *answers = await asyncio.gather(
            client.create(f"{path}/job-", sequential=True),
            *(client.get_data(f"{path}/{name}") for name in "abc"),
        )
        print("ROUND", created, *(answer.decode() for answer in answers))


asyncio.run(main(*sys.argv[1:]))
