"""Takes a node down under traffic, and resumes its gateway sessions on the other nodes."""

import asyncio
from collections.abc import AsyncGenerator, Sequence
from contextlib import asynccontextmanager
from itertools import cycle

from tests.support.cluster.nodes import Node, guild_led_by
from tests.support.cluster.outages import Outage, take_down
from tests.support.harness import Client, Gateway, wait_until
from tests.support.integration.guilds import GuildEnv

SESSIONS_PER_USER = 4

POSTS_PER_PHASE = 10

TIMEOUT_S = 60.0


class Listener:
    """A client with all events of its session, across connections."""

    def __init__(self, token: str, gateway: Gateway) -> None:
        self.token, self.gateway, self.session_id = token, gateway, gateway.session_id
        self._earlier: list[tuple[int, str, dict]] = []

    async def resume(self, node: Node, lost: int = 0) -> None:
        """Resume, as if the last `lost` events had never arrived."""
        received = self.gateway.dispatches
        self._earlier += received[: max(1, len(received) - lost)]
        old, self.gateway = self.gateway, await Gateway.open(node)
        wish = {"token": self.token, "session_id": self.session_id, "seq": self._earlier[-1][0]}
        await self.gateway.send(6, wish)
        async with asyncio.timeout(TIMEOUT_S):
            while self.texts() is not None and "RESUMED" not in self.gateway.names():  # noqa: ASYNC110
                await asyncio.sleep(0.5)
        # Not earlier: a running worker keeps only two of a user's disconnected sessions.
        await old.http.close()

    def texts(self) -> list[str] | None:
        """Return the received messages, or None if the session has ended or skipped a number."""
        events = self._earlier + self.gateway.dispatches
        if any(payload["op"] in (7, 9) for payload in self.gateway.others):
            return None
        if [s for s, _, _ in events] != [*range(1, len(events) + 1)]:
            return None
        return [d["content"] for _, t, d in events if t == "MESSAGE_CREATE"]


class Crowd:
    """The members of one guild, and what was posted there."""

    def __init__(self, nodes: Sequence[Node], guild_env: GuildEnv) -> None:
        self.nodes, self.guild_env = nodes, guild_env
        self.listeners: list[Listener] = []
        self.posted: list[str] = []

    async def survive(self, victim: Node, outage: Outage) -> int:
        """Move all sessions to the other nodes. Return how many have each message exactly once."""
        others = [node for node in self.nodes if node is not victim]
        self.guild_env.ann.server = others[0]
        midway = len(self.posted) + POSTS_PER_PHASE
        posting = asyncio.create_task(self._post(2 * POSTS_PER_PHASE))
        await wait_until(lambda: len(self.posted) >= midway or posting.done())
        async with take_down(victim, outage):
            await posting
            moves = zip(self.listeners, cycle(others), cycle(range(3)))
            resumes = (listener.resume(node, lost) for listener, node, lost in moves)
            await asyncio.gather(self._post(POSTS_PER_PHASE), *resumes)
            await self._count_complete()
        return await self._count_complete()

    async def _count_complete(self) -> int:
        await self._post(1)
        async with asyncio.timeout(TIMEOUT_S):
            for listener in self.listeners:
                while (texts := listener.texts()) is not None and self.posted[-1] not in texts:  # noqa: ASYNC110
                    await asyncio.sleep(0.05)
        return sum(listener.texts() == self.posted for listener in self.listeners)

    async def _post(self, count: int) -> None:
        path = f"/channels/{self.guild_env.channel}/messages"
        for number in range(len(self.posted), len(self.posted) + count):
            body = {"content": f"post {number}", "nonce": str(number), "enforce_nonce": True}
            while (response := await self.guild_env.ann.post(path, body)).status != 200:
                assert response.status == 503, response.body
                await asyncio.sleep(0.1)
            self.posted.append(body["content"])


@asynccontextmanager
async def crowd_on(nodes: Sequence[Node], node: Node, count: int) -> AsyncGenerator[Crowd]:
    """Connect `count` sessions to a node that also leads their guild."""
    env = await asyncio.to_thread(GuildEnv, node)
    env.guild, env.channel = await guild_led_by(nodes, node, env.ann.name)
    crowd, size = Crowd(nodes, env), -(-count // SESSIONS_PER_USER)
    users = await asyncio.to_thread(lambda: [env.member("cat") for _ in range(size)])
    try:
        for _, user in zip(range(count), cycle(users)):
            gateway = await Client(node, user.id, user.token, name=user.name).connect()
            crowd.listeners.append(Listener(user.token, gateway))
        yield crowd
    finally:
        await asyncio.gather(env.ann.close(), *(each.gateway.close() for each in crowd.listeners))


async def resume_after_kill(nodes: Sequence[Node], count: int) -> int:
    """Kill and restart the last node. Return how many of its sessions got each event once."""
    async with crowd_on(nodes, nodes[-1], count) as crowd:
        return await crowd.survive(nodes[-1], "kill")
