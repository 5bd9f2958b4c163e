"""The first process of a node: it is the member of the cluster, and can become the owner.

It has no clients, so they stay connected if it ends. `node_door.py` serves them.
"""

import asyncio
from collections.abc import Callable
from math import inf

from hearth.config import Config
from hearth.net.listen import url_of
from hearth.server.crew import Worker
from hearth.server.member import Member
from hearth.server.run import Stop, serve
from hearth.server.waiting import CLOSED_S, answer_during


async def serve_node(config: Config, claim: Callable[[str], None], worker: Worker) -> None:
    """Join the cluster, and be the owner once it is this node's turn, until SIGTERM or SIGINT."""
    stop = Stop(worker)
    url = url_of(worker.sockets[0], tls=config.tls.certificate is not None)
    member = Member(config, url)

    async def own() -> None:
        if worker.others:
            worker.close_sockets()
        joining = member.join(again=bool(worker.others))
        await answer_during(joining, config, worker, inf if worker.others else CLOSED_S)
        worker.close_sockets()
        worker.up()
        await member.own()

    async def end() -> None:
        await stop.wait()
        await member.retire(whole=not stop.alone)

    stopping, owning = asyncio.create_task(end()), asyncio.create_task(own())
    try:
        await asyncio.wait((owning, stopping), return_when=asyncio.FIRST_COMPLETED)
        if owning.done():
            await owning
            await serve(config, lambda address: None, claim, worker, member=member, stop=stop)
    finally:
        for task in (stopping, owning):
            task.cancel()
        await asyncio.wait((stopping, owning))
        await member.close()
