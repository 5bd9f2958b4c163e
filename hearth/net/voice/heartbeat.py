"""A voice node's heartbeat to the leader. Responses prove that permissions are current."""

import asyncio
from collections.abc import Awaitable, Callable

from msgspec.structs import replace

from hearth.core.voice.placement import HEARTBEAT_INTERVAL_S, VoiceNode
from hearth.net.voice.dispatch import call_as_system
from hearth.net.voice.gateway import VoiceGateway

LEADER_TIMEOUT_S = 8.0
"""Rooms are muted after this long without a leader. A failover takes about half as long."""

ROUTE_REFRESH_INTERVAL_S = 2.0
"""How often connection test credentials are renewed."""

DRAIN_POLL_INTERVAL_S = 0.02
"""Poll interval while waiting for rooms to move."""


class VoiceNodeHeartbeat:
    """Reports `node` to the leader.

    `wait_synced` waits until all received commits are applied.
    """

    def __init__(
        self, gateway: VoiceGateway, node: VoiceNode, wait_synced: Callable[[], Awaitable[object]]
    ) -> None:
        self._gateway = gateway
        self._node = node
        self._wait_synced = wait_synced
        self._valid_until = 0.0

    async def run(self) -> None:
        """Send heartbeats until this task is canceled."""
        while True:
            await self.send()
            await asyncio.sleep(HEARTBEAT_INTERVAL_S)

    async def renew_routes(self) -> None:
        """Keep renewing the connection test credentials until canceled."""
        while True:
            routes = tuple(await self._gateway.probe_routes())
            self._node = replace(self._node, routes=routes, health=tuple(self._gateway.health()))
            await asyncio.sleep(ROUTE_REFRESH_INTERVAL_S)

    async def send(self) -> bool:
        """Send one heartbeat. Return whether another node could take the rooms."""
        runtime = self._gateway.runtime
        sent_at = runtime.clock.now()
        has_standby: bool | None = await call_as_system(runtime, "hear_voice_node", self._node)
        if has_standby is not None:
            # The response is ordered after all earlier commits.
            await self._wait_synced()
            self._valid_until = sent_at + LEADER_TIMEOUT_S
            self.check()
        return bool(has_standby)

    def check(self) -> None:
        """Mute all rooms while the leader's last response is too old."""
        self._gateway.set_trusted(self._gateway.runtime.clock.now() < self._valid_until)

    def expire(self) -> None:
        """Mute all rooms until the leader responds again."""
        self._valid_until = 0.0
        self.check()

    async def drain(self) -> None:
        """Wait until all rooms are on other nodes, if there are any."""
        self._node = replace(self._node, leaving=True)
        while await self.send() and self._gateway.participants:  # noqa: ASYNC110
            await asyncio.sleep(DRAIN_POLL_INTERVAL_S)
