"""The heartbeat from a node with voice to the owner. Its answers prove that rights are current."""

import asyncio
from collections.abc import Awaitable, Callable

from msgspec.structs import replace

from hearth.core.voice_nodes import BEAT_S, VoiceNode
from hearth.net.voice.asking import ask
from hearth.net.voice.door import VoiceDoor

TRUST_S = 8.0
"""Time without an owner after which rooms fall silent. A takeover takes about half of it."""

ROUTES_S = 2.0
"""Time between two new passwords for connection tests."""

EMPTY_S = 0.02
"""Time between two checks whether all rooms have moved."""


class Heartbeat:
    """Tells the owner of `node`. `level` waits until all commits that have arrived are applied."""

    def __init__(
        self, door: VoiceDoor, node: VoiceNode, level: Callable[[], Awaitable[object]]
    ) -> None:
        self._door = door
        self._node = node
        self._level = level
        self._valid_until = 0.0

    async def run(self) -> None:
        """Send heartbeats until this task is cancelled."""
        while True:
            await self.beat()
            await asyncio.sleep(BEAT_S)

    async def renew_routes(self) -> None:
        """Keep the passwords for connection tests valid until this task is cancelled."""
        while True:
            routes = tuple(await self._door.check())
            self._node = replace(self._node, routes=routes, health=tuple(self._door.health()))
            await asyncio.sleep(ROUTES_S)

    async def beat(self) -> bool:
        """Send one heartbeat. Return whether another node could take the rooms."""
        world = self._door.world
        sent = world.clock.now()
        spare: bool | None = await ask(world, "hear_voice_node", self._node)
        if spare is not None:
            # The answer has come after all earlier commits.
            await self._level()
            self._valid_until = sent + TRUST_S
            self.check()
        return bool(spare)

    def check(self) -> None:
        """Silence all rooms while the owner's last answer is too old."""
        self._door.trust(self._door.world.clock.now() < self._valid_until)

    def distrust(self) -> None:
        """Silence all rooms until the owner answers again."""
        self._valid_until = 0.0
        self.check()

    async def leave(self) -> None:
        """Wait until all rooms are on other nodes, if there are any."""
        self._node = replace(self._node, leaving=True)
        while await self.beat() and self._door.seats:  # noqa: ASYNC110
            await asyncio.sleep(EMPTY_S)
