"""A voice node's heartbeats to the leaders. Responses prove that permissions are current."""

import asyncio
from collections.abc import Awaitable, Callable

from msgspec.structs import replace

from hearth.actions.voice.placement import hear_voice_node
from hearth.core.errors import ApiError
from hearth.core.operations import SYSTEM, operation_of
from hearth.core.ports.workers import RpcClient
from hearth.core.voice.placement import HEARTBEAT_INTERVAL_S, HeartbeatResponse, VoiceNode
from hearth.net.voice.dispatch import call_as_system
from hearth.net.voice.gateway import VoiceGateway
from hearth.runtime.periodic import supervise

LEADER_TIMEOUT_S = 8.0
"""Rooms are muted after this long without their leader. A failover takes about half as long."""

ROUTE_REFRESH_INTERVAL_S = 2.0
"""How often connection test credentials are renewed."""

DRAIN_POLL_INTERVAL_S = 0.02
"""Poll interval while waiting for rooms to move."""


class VoiceNodeHeartbeat:
    """Reports `node` to every leader.

    `wait_synced` waits until all received commits are applied.
    """

    def __init__(
        self, gateway: VoiceGateway, node: VoiceNode, wait_synced: Callable[[], Awaitable[object]]
    ) -> None:
        self._gateway, self._runtime = gateway, gateway.runtime
        self._node = node
        self._wait_synced = wait_synced
        self._valid_until: dict[int, float] = {}
        """When the permissions of each aggregate with participants become stale."""

    async def run(self) -> None:
        """Send heartbeats until canceled. Each leader has a task, so a hung one delays no other."""
        senders: dict[RpcClient | None, asyncio.Task[None]] = {}
        async with asyncio.TaskGroup() as group:

            async def follow_leaders() -> None:
                self.check()  # First, so that no other failure can leave a stale room audible.
                leaders = {*self._runtime.placement.leaders()}
                for leader in senders.keys() - leaders:
                    senders.pop(leader).cancel()
                for leader in leaders - senders.keys():
                    senders[leader] = group.create_task(self._keep_sending(leader))

            await supervise("voice-leaders", follow_leaders, HEARTBEAT_INTERVAL_S)

    async def _keep_sending(self, leader: RpcClient | None) -> None:
        async def beat() -> float | None:
            response = await self.send(leader)
            return None if response is None else response.interval_s

        await supervise("voice-heartbeat", beat, HEARTBEAT_INTERVAL_S)

    async def renew_routes(self) -> None:
        """Keep renewing the connection test credentials until canceled."""

        async def renew() -> None:
            routes = tuple(await self._gateway.probe_routes())
            self._node = replace(self._node, routes=routes, health=tuple(self._gateway.health()))

        await supervise("voice-routes", renew, ROUTE_REFRESH_INTERVAL_S)

    async def send(self, leader: RpcClient | None = None) -> HeartbeatResponse | None:
        """Send one heartbeat. Return None if the leader is unavailable."""
        sent_at = self._runtime.clock.now()
        response = await self._call(leader)
        if response is not None and response.aggregate_ids:
            await self._wait_synced()
            self._valid_until |= dict.fromkeys(response.aggregate_ids, sent_at + LEADER_TIMEOUT_S)
            self._gateway.host(response.aggregate_ids)
        return response

    async def _call(self, leader: RpcClient | None) -> HeartbeatResponse | None:
        if leader is None:
            return await call_as_system(self._runtime, hear_voice_node, self._node)
        try:
            name = operation_of(hear_voice_node).name
            return (await leader.call(name, SYSTEM, {}, self._node, None, None)).value
        except ApiError:
            return None

    def check(self) -> None:
        """Mute the rooms that no leader has confirmed recently."""
        now = self._runtime.clock.now()
        # The leader of a new room has just accepted its first participant's token.
        self._valid_until = {
            aggregate_id: self._valid_until.get(aggregate_id, now + LEADER_TIMEOUT_S)
            for aggregate_id in self._gateway.aggregate_ids
        }
        self._gateway.set_stale({id for id, until in self._valid_until.items() if until <= now})

    def expire(self) -> None:
        """Mute all rooms until their leaders respond again."""
        self._valid_until = dict.fromkeys(self._gateway.aggregate_ids, 0.0)
        self.check()

    async def drain(self) -> None:
        """Wait until all rooms are on other nodes, if there are any."""
        self._node = replace(self._node, leaving=True)
        responses = await asyncio.gather(*map(self.send, self._runtime.placement.leaders()))
        if any(response is not None and response.has_standby for response in responses):
            while self._gateway.participants:  # noqa: ASYNC110
                await asyncio.sleep(DRAIN_POLL_INTERVAL_S)
