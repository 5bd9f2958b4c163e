"""Measures the chat downtime when the leader among one machine's workers is killed."""

from __future__ import annotations

import asyncio
import os
import signal
import tempfile
import time
from pathlib import Path

from perf.support.harness import format_spread, progress
from perf.support.registry import Result, Scale, scenario
from tests.support.harness import Server, poll_until
from tests.support.integration.guilds import GuildEnv
from tests.support.integration.workers import WORKERS, connect_many, leader_pid

GOAL_S = 2

SESSIONS = 12
"""Enough sessions that each worker has some."""


async def _pause_s(guild_env: GuildEnv) -> float:
    """Return the seconds from the kill until all sessions have a new message."""

    async def posts() -> bool:
        response = await guild_env.ann.post(
            f"/channels/{guild_env.channel}/messages", {"content": "after"}
        )
        return response.status == 200

    sessions = await connect_many(guild_env, SESSIONS)
    began = time.monotonic()
    os.kill(leader_pid(guild_env.server), signal.SIGKILL)
    await poll_until(posts)
    await asyncio.gather(*(session.event("MESSAGE_CREATE") for session in sessions))
    pause_s = time.monotonic() - began
    await asyncio.gather(*(client.close() for client in guild_env.clients))
    return pause_s


@scenario("successor", rounds=3)
def worker_failover(scale: Scale) -> list[Result]:
    """Kill the leader of three workers, on a new server in each round."""
    times: list[float] = []
    for _ in range(scale.rounds):
        with tempfile.TemporaryDirectory() as folder:
            server = Server(Path(folder) / "data", HEARTH_SERVER_WORKERS=str(WORKERS)).start()
            try:
                times.append(asyncio.run(_pause_s(GuildEnv(server))))
            finally:
                server.stop()
        progress(f"  {times[-1]:.2f} s")
    return [Result("successor", format_spread(times, 1), f"≤ {GOAL_S}", max(times) <= GOAL_S)]
