"""The set-up of voice in a cluster (decision 0065).

The owner places rooms, every worker forwards sockets, and one worker of each node carries rooms.
"""

import asyncio
import logging
import os
import secrets
from collections.abc import Coroutine, Sequence
from contextlib import AsyncExitStack, suppress
from typing import Any

from hearth.config import Config
from hearth.core.cluster.nodes import Address
from hearth.core.events.voice import REGION
from hearth.core.voice_nodes import BEAT_S, VoiceNode
from hearth.net.cluster.line import NodeLine
from hearth.net.voice.connection import VoiceConnection
from hearth.net.voice.conversation import GOING_AWAY, Caller
from hearth.net.voice.door import VoiceDoor
from hearth.net.voice.forwarding import Forwarding
from hearth.net.voice.handing_in import hand_in
from hearth.net.voice.heartbeat import Heartbeat
from hearth.net.workers.relay import VOICE_SERVICE, VOICE_SOCKET, accept_relayed
from hearth.server.door import Door
from hearth.server.jobs import every
from hearth.server.media_streams import MEDIA_SOCKET, accept_streams
from hearth.server.metrics import count_voice
from hearth.server.voice import Place, media_ip_of, voice_door
from hearth.store.lock import AlreadyRunning, lock

logger = logging.getLogger(__name__)

LEAVE_S = 5.0
"""Time for rooms and sockets to move when a worker ends."""

RETURN_S = 1.0
"""Time for clients to use their new tokens before this node ends, which may be the owner."""

OPEN_AGAIN_S = 10.0
"""Pause after the UDP port could not be opened."""


class NodeVoice:
    """Voice in one worker of a node."""

    def __init__(self, config: Config, door: Door, line: NodeLine) -> None:
        self._config, self._door, self._line = config, door, line
        self._world = door.gateway.world
        self._id = secrets.token_hex(8)
        self._forwarding = Forwarding(self._world, self._reach, config.limits.scale)
        self._rooms: VoiceDoor | None = None
        self._heartbeat: Heartbeat | None = None
        self._stack = AsyncExitStack()
        self._stale = False
        """Whether the voice states of this worker are too old for a new owner."""
        door.rest.voice = self._forwarding.connect
        door.hooks.append(self._hand_in)
        line.parted.append(self._part)
        line.guide.hooks.append(self._send_callers_away)

    async def _reach(self, node: VoiceNode, protocol: asyncio.Protocol) -> None:
        address = Address(*node.address)
        if address == self._line.me.address:
            path = str(self._config.server.data / VOICE_SOCKET)
            await asyncio.get_running_loop().create_unix_connection(lambda: protocol, path)
        else:
            await self._line.guide.reach(address, VOICE_SERVICE, lambda: protocol)

    # Rooms

    def carry(self, places: Sequence[Place]) -> None:
        """Carry the rooms of this node. `places` are the TCP addresses that it listens on."""
        door, config = self._door, self._config
        rooms = voice_door(config, door.gateway, door.http, places, self._id, self._line.caught_up)
        if rooms is not None:
            self._rooms = rooms
            count_voice(door.metrics, rooms)
            self._run(self._open(rooms, media_ip_of(config, places)))

    async def _open(self, rooms: VoiceDoor, media_ip: str) -> None:
        def accept(transport: asyncio.Transport, caller: Caller) -> asyncio.Protocol:
            return VoiceConnection(rooms, transport, Caller(caller.ip, media_ip, caller.user_agent))

        data, me = self._config.server.data, self._line.me
        await self._lock()
        self._stack.push_async_callback(rooms.close)
        await _warm(rooms)
        self._stack.callback((await accept_relayed(data / VOICE_SOCKET, accept)).close)
        node = VoiceNode(
            id=self._id,
            name=me.name,
            address=me.address,
            region=me.region or REGION,
            cores=self._config.voice.processes or 1,
        )
        heartbeat = self._heartbeat = Heartbeat(rooms, node, self._line.caught_up)
        self._run(accept_streams(data / MEDIA_SOCKET, self._door.http))
        self._run(every(1.0, rooms.sweep))
        self._run(every(BEAT_S, heartbeat.check))
        self._run(heartbeat.renew_routes())
        self._run(heartbeat.run())

    async def _lock(self) -> None:
        """Wait until the worker that this one replaces has closed the UDP port."""
        while True:
            with suppress(AlreadyRunning):
                self._stack.callback(os.close, lock(self._config.server.data, "voice.lock"))
                return
            await asyncio.sleep(BEAT_S)

    def _run(self, work: Coroutine[Any, Any, None]) -> None:
        self._stack.push_async_callback(_end, self._world.tasks.start(work, name="voice"))

    # Changes of the cluster

    async def _hand_in(self) -> None:
        """Give a new owner the voice states of this worker's rooms and sessions."""
        stale, self._stale = self._stale, False
        if stale or not self._line.gap().is_new:
            return
        await hand_in(self._door.gateway, self._id)
        if self._rooms is not None:
            self._rooms.readmit()

    def _send_callers_away(self) -> None:
        """Let people in calls resume elsewhere if this node is losing the others.

        Their rooms move before this node counts as cut off, and the new tokens cannot arrive here.
        """
        gateway = self._door.gateway
        if self._line.guide.view.in_doubt:
            for session_id in gateway.hub.voices.callers():
                if connection := gateway.of_session.get(session_id):
                    connection.send_away()

    def _part(self) -> None:
        """Stop serving voice, because this node is cut off."""
        self._stale = True
        if self._heartbeat is not None:
            self._heartbeat.distrust()
        for each in self._forwarding.sockets:
            each.close(GOING_AWAY)

    async def leave(self) -> float:
        """Move rooms and sockets to other nodes. Return the seconds that clients need to follow."""
        used = self._forwarding.sockets or (self._rooms and self._rooms.seats)
        wait_s = RETURN_S if used else 0.0
        with suppress(TimeoutError):
            async with asyncio.timeout(LEAVE_S if used else RETURN_S):
                if self._heartbeat is not None:
                    await self._heartbeat.leave()
                await self._forwarding.close()
        await self._stack.aclose()
        return wait_s


async def _warm(rooms: VoiceDoor) -> None:
    """Start the media server with all its libraries, so that a room that moves need not wait."""
    while True:
        try:
            await rooms.check()
        except OSError as error:
            logger.warning("no voice on this node; check udp in [voice] reason=%s", error)
            await asyncio.sleep(OPEN_AGAIN_S)
        else:
            return


async def _end(task: asyncio.Task[None]) -> None:
    task.cancel()
    await asyncio.wait((task,))
