"""Repairs presences whose announcement did not reach the leader of the cluster."""

import asyncio
import logging
from contextlib import suppress
from functools import reduce

from hearth.core.errors import ApiError
from hearth.net.cluster.follower import ClusterLeaderClient
from hearth.net.cluster.leader import session_digest
from hearth.net.gateway.connection import Gateway
from hearth.net.workers.resync import announce_sessions

logger = logging.getLogger(__name__)

DIGEST_S = 10.0
"""Interval at which a worker compares its sessions with those that the leader shows as online."""


async def keep_presences(gateway: Gateway, line: ClusterLeaderClient) -> None:
    """Repair presences until this task is canceled."""
    while True:
        await asyncio.sleep(DIGEST_S)
        if line.has_announced:
            with suppress(ApiError):
                await repair(gateway, line)


async def repair(gateway: Gateway, line: ClusterLeaderClient) -> None:
    """Compare one digest with the leader, and all sessions only if it differs."""
    if reduce(int.__xor__, map(session_digest, await _present(gateway)), 0) != await line.digest():
        missing = await line.unannounced(await _present(gateway))
        logger.info("presences compared missing=%d", len(missing))
        await announce_sessions(gateway, missing)


async def _present(gateway: Gateway) -> list[str]:
    present = [session.id for session in gateway.sessions.values() if session.present]
    await asyncio.sleep(0)  # Announcements are tasks. Those that have begun get their turn.
    return present
