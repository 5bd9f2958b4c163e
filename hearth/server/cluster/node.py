"""A node's first process, which runs the agent and, with the role `jobs`, a leader.

Clients connect to the workers (`worker.py`), so they stay connected if it exits.
"""

import asyncio
from collections.abc import Callable
from math import inf

from hearth.config import Config
from hearth.net.listeners import socket_url
from hearth.server.cluster.agent import NodeAgent
from hearth.server.cluster.not_ready import LISTEN_DELAY_S, serve_unavailable_during
from hearth.server.shutdown import StopSignal
from hearth.server.upgrades.snapshot_expiry import run_snapshot_expiry
from hearth.server.workers.supervisor import Worker


async def serve_node(config: Config, claim: Callable[[str], None], worker: Worker) -> None:
    """Join the cluster and lead a share of it, until SIGTERM or SIGINT."""
    stop = StopSignal(worker)
    url = socket_url(worker.sockets[0], tls=config.tls.certificate is not None)
    agent = NodeAgent(config, url)

    async def become_leader() -> None:
        if worker.running_peers:
            worker.close_sockets()
        joining = agent.join(rejoining=bool(worker.running_peers))
        await serve_unavailable_during(
            joining,
            agent.describe_wait,
            config,
            worker,
            inf if worker.running_peers else LISTEN_DELAY_S,
        )
        worker.close_sockets()
        worker.signal_ready()
        if "jobs" not in config.cluster.roles:
            await run_snapshot_expiry(config)  # Never returns.
        await agent.acquire_lease()

    stopping, starting = asyncio.create_task(stop.wait()), asyncio.create_task(become_leader())
    try:
        await asyncio.wait((starting, stopping), return_when=asyncio.FIRST_COMPLETED)
        if starting.done():
            await starting
            # Only leaders need Cassandra's driver.
            from hearth.server.cluster.lifecycle import serve_partitions

            await serve_partitions(config, agent, worker, stop, claim)
        elif not stop.is_worker_only:
            starting.cancel()
            await agent.wait_for_workers()
    finally:
        for task in (stopping, starting):
            task.cancel()
        await asyncio.wait((stopping, starting))
        await agent.close()
