"""Measures the pause of text when the owner among the workers of one machine is killed."""

from __future__ import annotations

import asyncio
import os
import signal
import tempfile
import time
from pathlib import Path

from perf.harness import say, spread
from perf.rows import Figure, Scale, row
from tests.doors.conftest import Den
from tests.doors.test_workers import WORKERS, crowd, owner_of
from tests.harness import Server, until_yes

GOAL_S = 2

SESSIONS = 12
"""Enough sessions that each worker has some."""


async def _pause_s(den: Den) -> float:
    """Return the seconds from the kill until all sessions have a new message."""

    async def posts() -> bool:
        answer = await den.ann.post(f"/channels/{den.channel}/messages", {"content": "after"})
        return answer.status == 200

    sessions = await crowd(den, SESSIONS)
    began = time.monotonic()
    os.kill(owner_of(den.server), signal.SIGKILL)
    await until_yes(posts)
    await asyncio.gather(*(each.event("MESSAGE_CREATE") for each in sessions))
    pause_s = time.monotonic() - began
    await asyncio.gather(*(each.close() for each in den.clients))
    return pause_s


@row("successor")
def successor(scale: Scale) -> list[Figure]:
    """Kill the owner of three workers, on a new server in each round."""
    times: list[float] = []
    for _ in range(scale.rounds):
        with tempfile.TemporaryDirectory() as folder:
            server = Server(Path(folder) / "data", HEARTH_SERVER_WORKERS=str(WORKERS)).start()
            try:
                times.append(asyncio.run(_pause_s(Den(server))))
            finally:
                server.stop()
        say(f"  {times[-1]:.2f} s")
    return [Figure("successor", spread(times, 1), f"≤ {GOAL_S}", max(times) <= GOAL_S)]
