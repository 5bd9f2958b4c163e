"""Counts the sequential round trips of everyday actions, by delaying all links of a cluster.

Clients have no delay. They call a node that leads nothing, so every call crosses the network.
"""

import asyncio
import re
import secrets
import time
from collections.abc import AsyncGenerator, Awaitable, Callable
from contextlib import AsyncExitStack, asynccontextmanager
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple
from urllib.parse import urlsplit

from hearth.store.broker import scripts
from hearth.store.cache.client import Script
from tests.support.cluster.namespaces import Packet
from tests.support.cluster.nodes import Node, guild_led_by, leader_of
from tests.support.cluster.outages import three_nodes
from tests.support.harness import Client, Gateway
from tests.support.services.s3 import S3Server

ROUND_TRIP_S = 0.1

QUIET_S = 0.6
"""The pause before an action, in which background writes end and revocation checks expire."""

IDLE_S = 3.0
"""How long the idle cluster is recorded, to tell its heartbeats and polls from an action."""

ENGINES = {"METADATA": "PostgreSQL", "MESSAGES": "Cassandra", "COUNTERS": "Valkey"}

SCRIPTS = {each.sha: name for name, each in vars(scripts).items() if isinstance(each, Script)}

Step = Callable[[], Awaitable[object]]


class Sample(NamedTuple):
    round_trips: int
    trace: str
    """The requests to other nodes and to engines, with their times in round trips."""


class Hop(NamedTuple):
    """A request in a trace."""

    at: float
    source: str
    target: str
    data: bytes

    @property
    def shape(self) -> tuple[str, object]:
        """What the repetitions of a periodic request have in common."""
        if self.target == "PostgreSQL" and len(self.data) > 1000:
            return self.target, self.data[:60]  # A poll lists its leader's partitions.
        return self.target, len(self.data)

    def follows(self, other: "Hop") -> bool:
        """Return whether this was sent as soon as another request, or its answer, had arrived."""
        delay = {other.target: 0.5, other.source: 1.0}.get(self.source)
        return delay is not None and 0 <= self.at - other.at - delay < 0.1

    def __str__(self) -> str:
        line = f"{self.at:5.1f} {self.source} → {self.target}, {len(self.data)} bytes"
        if self.target not in ENGINES.values():
            return line  # The traffic between nodes is encrypted.
        words = b" ".join(re.findall(rb"[ -~]{3,}", self.data)).decode().split()
        text = " ".join(SCRIPTS.get(word, word) for word in words if word[0] not in "$*")
        return f"{line}: {re.sub('hearth:[0-9a-f]+:|[0-9a-f]{20,}', '', text):.120}"


class Scene:
    """A guild of two that the second node leads. The third leads its users, and has a reader."""

    def __init__(self, nodes: list[Node], stack: AsyncExitStack) -> None:
        self.nodes = nodes
        self._stack = stack
        self._undelayed_s: dict[str, float] = {}
        self._periodic: set[tuple[str, object]] = set()

    async def create(self) -> None:
        self.owner = await self.create_user()
        self.reader = await self.create_user()
        self.guild, self.channel = await guild_led_by(self.nodes, self.nodes[1], self.owner.name)
        await asyncio.to_thread(self.nodes[1].join, self.guild, self.reader.name)
        self.reader.server = self.nodes[2]
        await self.reader.connect()
        await self.owner.connect()
        await asyncio.sleep(QUIET_S)
        self.nodes[0].cables.packets = packets = []
        await asyncio.sleep(IDLE_S)
        self.nodes[0].cables.packets = None
        self._periodic = {hop.shape for hop in self._hops(packets, 0.0)}

    async def create_user(self, guilds: int = 0) -> Client:
        _, first, second = self.nodes
        while True:
            user = await asyncio.to_thread(first.create_user, f"u{secrets.token_hex(6)}")
            if await leader_of(self.nodes, user.id) is second:
                break
        for _ in range(guilds):
            await asyncio.to_thread(first.guild, "Mine", user.name)
        user.server = self.nodes[0]
        self._stack.push_async_callback(user.close)
        return user

    async def open_gateway(self, node: Node) -> Gateway:
        gateway = await Gateway.open(node)
        self._stack.push_async_callback(gateway.close)
        await gateway.other(10)
        return gateway

    async def count(self, name: str) -> Sample:
        """Run an action once with the delay. A stall can only make the count too high."""
        if name not in self._undelayed_s:
            await self._time(name, 0.0)  # The first run also prepares statements.
            self._undelayed_s[name], _ = await self._time(name, 0.0)
        elapsed_s, trace = await self._time(name, ROUND_TRIP_S)
        return Sample(int((elapsed_s - self._undelayed_s[name]) / ROUND_TRIP_S + 0.25), trace)

    async def _time(self, name: str, round_trip_s: float) -> tuple[float, str]:
        cables = self.nodes[0].cables
        step = await ACTIONS[name](self)
        await asyncio.sleep(QUIET_S)
        cables.round_trip_s = round_trip_s
        cables.packets = packets = []
        start = time.monotonic()
        try:
            await step()
            elapsed_s = time.monotonic() - start
        finally:
            cables.round_trip_s = 0.0
            cables.packets = None
        shown: list[Hop] = []
        for hop in self._hops(packets, start):
            # An action checks fences and broadcasts with the same requests as the heartbeats.
            if hop.shape not in self._periodic or any(map(hop.follows, shown)):
                shown.append(hop)
        return elapsed_s, "\n".join(map(str, shown))

    def _hops(self, packets: list[Packet], start: float) -> list[Hop]:
        env = self.nodes[0].env
        names = {urlsplit(env[f"HEARTH_STORAGE_{key}"]).port: name for key, name in ENGINES.items()}
        return [
            Hop(
                (packet.sent_at - start) / ROUND_TRIP_S,
                packet.client.partition("/")[0],
                names.get(packet.place[1], f"node{packet.place[0][-1]}"),
                packet.data,
            )
            for packet in packets
            if not packet.is_answer
        ]


@asynccontextmanager
async def open_scene(folder: Path, s3: S3Server) -> AsyncGenerator[Scene]:
    async with AsyncExitStack() as stack:
        started = three_nodes(folder, s3, apart=True, roles=["gateway,rest"])
        scene = Scene(stack.enter_context(started), stack)
        await scene.create()
        yield scene


async def request(user: Client, method: str, path: str, body: object = None, **more: Any) -> Any:
    response = await user.call(method, path, json=body, **more)
    assert response.status < 300, response.body
    return response.body


async def send(user: Client, channel_id: int, newest_id: str | None = None) -> Any:
    """Post as the web client does, whose timeline ends with `newest_id`."""
    key, path = secrets.token_hex(8), f"/channels/{channel_id}/messages"
    body = {"content": "Hello", "nonce": key, "enforce_nonce": True, "written_after_id": newest_id}
    return await request(user, "POST", path, body, headers={"Idempotency-Key": key})


# Each action prepares a new run, and returns the step that counts.


async def post(scene: Scene) -> Step:
    newest = await send(scene.reader, scene.channel)
    return partial(send, scene.owner, scene.channel, newest["id"])


async def change_role(scene: Scene) -> Step:
    role = await request(scene.owner, "POST", f"/guilds/{scene.guild}/roles", {})
    path = f"/guilds/{scene.guild}/members/{scene.reader.id}/roles/{role['id']}"
    return partial(request, scene.owner, "PUT", path)


async def log_in(scene: Scene) -> Step:
    """The user has ten guilds, which are all new to the worker."""
    user = await scene.create_user(guilds=10)
    gateway = await scene.open_gateway(scene.nodes[0])

    async def identify() -> None:
        await gateway.send(2, {"token": user.token, "properties": {}})
        assert len((await gateway.event("READY"))["guilds"]) == 10

    return identify


async def resume_elsewhere(scene: Scene) -> Step:
    user = await scene.create_user(guilds=10)
    user.server = scene.nodes[2]
    old = await user.connect()
    await asyncio.sleep(QUIET_S)
    await old.socket.close(code=4000)
    gateway = await scene.open_gateway(scene.nodes[0])

    async def resume() -> None:
        await gateway.send(6, {"token": user.token, "session_id": old.session_id, "seq": old.seq})
        await gateway.event("RESUMED")

    return resume


async def accept_invite(scene: Scene) -> Step:
    invite = await request(scene.owner, "POST", f"/channels/{scene.channel}/invites", {})
    user = await scene.create_user()
    await user.connect()
    return partial(request, user, "POST", f"/invites/{invite['code']}", {})


async def open_dm_and_post(scene: Scene) -> Step:
    user = await scene.create_user()
    await asyncio.to_thread(scene.nodes[1].join, scene.guild, user.name)
    await user.connect()

    async def write() -> None:
        body = {"recipient_id": str(scene.reader.id)}
        channel = await request(user, "POST", "/users/@me/channels", body)
        await send(user, channel["id"])

    return write


ACTIONS = {
    action.__name__: action
    for action in (post, change_role, log_in, resume_elsewhere, accept_invite, open_dm_and_post)
}
