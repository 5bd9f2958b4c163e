"""Runs three nodes, and injects failures into one of them."""

import asyncio
import re
import signal
import time
from collections.abc import AsyncGenerator, Awaitable, Callable, Generator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import AsyncExitStack, ExitStack, asynccontextmanager, contextmanager
from pathlib import Path
from typing import Any, Literal

import pytest

from tests.support.cluster.nodes import (
    Node,
    cluster,
    isolate_nodes,
    leader_of,
    retry_at_leader,
    wait_balanced,
)
from tests.support.cluster.text_traffic import Traffic
from tests.support.cluster.voice_traffic import Caller, ReconnectingCaller, run_call, wait_for_audio
from tests.support.harness import Client, Server, wait_until
from tests.support.integration.guilds import GuildEnv
from tests.support.services.s3 import S3Server

Outage = Literal["kill", "freeze", "cut", "stop"]
"""SIGKILL, SIGSTOP, the loss of the network, and SIGTERM."""

POLL_INTERVAL_S = 0.1

START_TIMEOUT_S = 180.0
"""Timeout for the start of a cluster, in seconds."""

ATTEMPTS = 3
"""Number of attempts of a test that needs a cluster without failures."""

_LEASE_LOST = re.compile(
    r"this node (?:is restarting|starts again)|clients are sent to other nodes"
)


@contextmanager
def three_nodes(
    folder: Path,
    s3: S3Server,
    *,
    apart: bool = False,
    roles: Sequence[str] = (),
    regions: Sequence[str] = (),
    front: int | None = None,
    database: str | None = None,
    **env: str,
) -> Generator[list[Node]]:
    """Run a cluster during the block. With `apart`, its nodes can be cut off.

    `front` is the index of the node whose address is the public one. An empty
    `HEARTH_STORAGE_COUNTERS` leaves Valkey out.
    """
    with ExitStack() as stack, ThreadPoolExecutor() as threads:
        counters = env.pop("HEARTH_STORAGE_COUNTERS", None)
        nodes = threads.submit(asyncio.run, cluster(folder, s3, database, 3, counters)).result()
        if apart:
            stack.callback(isolate_nodes(nodes).close)
        for node, its in zip(nodes, roles, strict=False):
            node.env["HEARTH_CLUSTER_ROLES"] = its
        for node, its in zip(nodes, regions, strict=False):
            node.env["HEARTH_CLUSTER_REGION"] = its
        if front is not None:
            env["HEARTH_HTTP_PUBLIC_URL"] = nodes[front].url
        for node in nodes:
            node.env |= env
            stack.callback(kill, node)
        nodes[0].start()
        for step in (start_all, wait_balanced):
            threads.submit(asyncio.run, asyncio.wait_for(step(nodes), START_TIMEOUT_S)).result()
        yield nodes


def kill(node: Node) -> None:
    """End all processes of a node at once, if it runs."""
    if node.process is not None:
        node.signal(signal.SIGKILL)
        node.kill()


async def start_all(nodes: Sequence[Node]) -> None:
    """Start the nodes that do not run, and wait until all of them serve."""
    await asyncio.gather(*(asyncio.to_thread(node.start) for node in nodes if not node.process))
    for node in nodes:
        while (await node.status())[0] != 200:
            assert node.process is not None
            assert node.process.poll() is None, node.log.read_text()[-2000:]
            await asyncio.sleep(POLL_INTERVAL_S)


@asynccontextmanager
async def take_down(node: Node, outage: Outage) -> AsyncGenerator[None]:
    """Keep a node down during the block, and then wait until it serves again."""
    with ExitStack() as back:
        if outage == "kill":
            kill(node)
        elif outage == "stop":
            assert await asyncio.to_thread(node.stop) == 0
        elif outage == "freeze":
            node.signal(signal.SIGSTOP)
            back.callback(node.signal, signal.SIGCONT)
        else:
            assert node.machine is not None
            node.machine.cut()
            back.callback(node.machine.reconnect)
        yield
    await start_all([node])


async def retry_on_lease_loss(
    nodes: Sequence[Node],
    attempt: Callable[[], Awaitable[object]],
    count_stalls: Callable[[], int] = lambda: 0,
) -> None:
    """Run a test, and repeat it if it failed while a lease ran out, as on an overloaded machine.

    `count_stalls` counts further signs of overload.
    """

    def upsets() -> int:
        losses = sum(len(_LEASE_LOST.findall(node.log.read_text())) for node in nodes)
        return losses + count_stalls()

    for left in reversed(range(ATTEMPTS)):
        await start_all(nodes)
        await wait_balanced(nodes)
        before = upsets()
        try:
            await attempt()
            return
        except Exception:
            if upsets() == before or not left:
                raise


class ClusterGuild:
    """A guild with two users for each node. Half of them use the `proxy`, if there is one."""

    def __init__(self, nodes: Sequence[Node], proxy: Server | None = None) -> None:
        self.nodes, self.proxy = nodes, proxy
        self.people: list[Client] = []
        self.guild = 0
        self._voice_channel = 0

    async def at(self, place: int) -> Node:
        """Return a node by its offset from the guild's leader."""
        return self.nodes[self.nodes.index(await leader_of(self.nodes, self.guild)) - place]

    @asynccontextmanager
    async def failure(
        self, outage: Outage, place: int | Node, after_s: float = 0.0
    ) -> AsyncGenerator[Node]:
        """Keep a node, or the one at an offset, down during the block."""
        await asyncio.sleep(after_s)
        node = place if isinstance(place, Node) else await self.at(place)
        async with take_down(node, outage):
            yield node
        await wait_balanced(self.nodes)

    def gather(self) -> None:
        """Create the guild and its users."""
        guild_env = GuildEnv(self.nodes[0])
        for _ in range(2 * len(self.nodes) - 2):
            guild_env.member("cat")
        self.people, self.guild = guild_env.clients, guild_env.guild

    async def traffic(self) -> Traffic:
        """Return the traffic for a new channel."""
        if not self.guild:
            await retry_on_lease_loss(self.nodes, lambda: asyncio.to_thread(self.gather))
        channel = await self._create(f"/guilds/{self.guild}/channels")
        return Traffic(self.nodes, self.people, channel, self.proxy)

    @asynccontextmanager
    async def call(self, without: Node) -> AsyncGenerator[list[Caller]]:
        """Let one user at each other node talk, and then one for each node through the proxy.

        Their room is on the node `without`, unless that is the leader. Each node needs a region.
        """
        if not self._voice_channel:
            self._voice_channel = await self._create(f"/guilds/{self.guild}/channels", type=2)
        room_node = await self.at(1) if without is await self.at(0) else without
        region = room_node.env["HEARTH_CLUSTER_REGION"]
        await self._insist("PATCH", f"/channels/{self._voice_channel}", rtc_region=region)
        pairs = zip((node for node in self.nodes if node is not without), self.people, strict=False)
        users = [Client(node, who.id, who.token, name=who.name) for node, who in pairs]
        hosts = [node.host for node in self.nodes]
        async with AsyncExitStack() as stack:
            at = self.guild, self._voice_channel
            callers = await stack.enter_async_context(run_call(*at, *users, stay=True))
            for who in self.people[len(self.nodes) :] if self.proxy else ():
                user = Client(self.proxy, who.id, who.token, name=who.name)
                callers.extend(
                    await stack.enter_async_context(run_call(*at, user, kind=ReconnectingCaller))
                )
                await wait_until(lambda: callers[-1].bot.state)
            # After the last failure, the room can still be on another node.
            await wait_for_audio(callers, room_node.host)
            for caller in callers:
                caller.gap_s, caller.returns = 0.0, 0
            yield callers
            await wait_for_audio(callers, *hosts)

    async def create_guild(self) -> None:
        """Wait until the cluster has stored a further guild."""
        await self._create("/guilds")

    async def _create(self, place: str, **more: object) -> int:
        return int((await self._insist("POST", place, name="talk", **more))["id"])

    async def _insist(self, method: str, place: str, **body: object) -> Any:
        ann = self.people[0]
        try:
            return await retry_at_leader(ann, self.nodes, method, place, json=body)
        finally:
            await ann.close()


def log_progress(capsys: pytest.CaptureFixture[str], progress: str) -> None:
    """Print a line during a long test, with the time as the logs of nodes have it."""
    with capsys.disabled():
        print(time.strftime("%H:%M:%SZ", time.gmtime()), progress, flush=True)  # noqa: T201
