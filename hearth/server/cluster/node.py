"""A node's first process, which runs the agent and may become the leader.

Clients connect to the workers (`worker.py`), so they stay connected if it exits.
"""

import asyncio
from collections.abc import Callable
from math import inf

from hearth.config import Config
from hearth.net.listeners import socket_url
from hearth.server.cluster.agent import NodeAgent
from hearth.server.cluster.not_ready import LISTEN_DELAY_S, serve_unavailable_during
from hearth.server.run import serve
from hearth.server.shutdown import StopSignal
from hearth.server.workers.supervisor import Worker


async def serve_node(config: Config, claim: Callable[[str], None], worker: Worker) -> None:
    """Join the cluster and lead it if elected, until SIGTERM or SIGINT."""
    stop = StopSignal(worker)
    url = socket_url(worker.sockets[0], tls=config.tls.certificate is not None)
    agent = NodeAgent(config, url)

    async def become_leader() -> None:
        if worker.running_peers:
            worker.close_sockets()
        joining = agent.join(rejoining=bool(worker.running_peers))
        await serve_unavailable_during(
            joining, config, worker, inf if worker.running_peers else LISTEN_DELAY_S
        )
        worker.close_sockets()
        worker.signal_ready()
        await agent.wait_for_leadership()

    async def retire() -> None:
        await stop.wait()
        await agent.retire(entire_node=not stop.is_worker_only)

    stopping, electing = asyncio.create_task(retire()), asyncio.create_task(become_leader())
    try:
        await asyncio.wait((electing, stopping), return_when=asyncio.FIRST_COMPLETED)
        if electing.done():
            await electing
            await serve(config, lambda address: None, claim, worker, agent=agent, stop=stop)
    finally:
        for task in (stopping, electing):
            task.cancel()
        await asyncio.wait((stopping, electing))
        await agent.close()
