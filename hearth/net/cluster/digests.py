"""Repairs presences whose announcement did not reach the owner of the cluster."""

import asyncio
import logging
from contextlib import suppress
from functools import reduce

from hearth.core.errors import Refused
from hearth.net.cluster.line import NodeLine
from hearth.net.cluster.owner import digest_of
from hearth.net.gateway.connection import Gateway
from hearth.net.workers.copies import announce

logger = logging.getLogger(__name__)

DIGEST_S = 10.0
"""Interval at which a worker compares its sessions with those that the owner shows as online."""


async def keep_presences(gateway: Gateway, line: NodeLine) -> None:
    """Repair presences until this task is cancelled."""
    while True:
        await asyncio.sleep(DIGEST_S)
        if line.has_announced:
            with suppress(Refused):
                await repair(gateway, line)


async def repair(gateway: Gateway, line: NodeLine) -> None:
    """Compare one digest with the owner, and all sessions only if it differs."""
    if reduce(int.__xor__, map(digest_of, await _present(gateway)), 0) != await line.digest():
        missing = await line.unannounced(await _present(gateway))
        logger.info("presences compared missing=%d", len(missing))
        await announce(gateway, missing)


async def _present(gateway: Gateway) -> list[str]:
    present = [each.id for each in gateway.sessions.values() if each.present]
    await asyncio.sleep(0)  # Announcements are tasks. Those that have begun get their turn.
    return present
