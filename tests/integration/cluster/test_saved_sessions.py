"""Sessions outlast crashes and restarts of real nodes."""

import asyncio
from collections.abc import AsyncGenerator, Iterator
from contextlib import asynccontextmanager, suppress
from pathlib import Path

import discord
import pytest
import yarl

from tests.support import earlier_versions
from tests.support.cli import hearth
from tests.support.cluster.nodes import Node, coordinator, wait_balanced, wait_connected
from tests.support.cluster.outages import start_all, three_nodes
from tests.support.cluster.resumes import crowd_on
from tests.support.harness import Gateway, wait_until
from tests.support.integration.guilds import GuildEnv
from tests.support.services.s3 import S3Server
from tests.support.sizes import size
from tests.support.variants import variants
from tests.support.voice_bot import VoiceBot

pytestmark = [pytest.mark.timeout(400)]

WITH_VALKEY = pytest.mark.parametrize("nodes", ["valkey"], indirect=True)
WITH_AND_WITHOUT_VALKEY = pytest.mark.parametrize(
    "nodes", variants("valkey", "memory"), indirect=True
)


@pytest.fixture(scope="module")
def nodes(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory, s3: S3Server
) -> Iterator[list[Node]]:
    extra = {} if request.param == "valkey" else {"HEARTH_STORAGE_COUNTERS": ""}
    with three_nodes(tmp_path_factory.mktemp("sessions"), s3, **extra) as created:
        yield created


class SessionEnv:
    """A guild with one connected user on each node."""

    def __init__(self, nodes: list[Node]) -> None:
        self.nodes = nodes
        self.guild_env = guild_env = GuildEnv(nodes[0])
        self.people = [guild_env.ann, guild_env.bob, guild_env.member("cat")]
        self.sessions: list[Gateway] = []

    async def connect(self) -> None:
        await wait_connected(self.nodes)
        for who, node in zip(self.people, self.nodes, strict=True):
            who.server = node
        self.sessions = [await user.connect() for user in self.people]
        focus = {"nonce": 7, "guilds": {self.guild_env.guild: {}}, "keywords": ["meanwhile"]}
        await self.sessions[2].send(37, {"subscriptions": {}, "focus": focus})
        await self.sessions[2].event("FOCUS_UPDATE")

    async def stop(self, *nodes: Node) -> None:
        """Stop these nodes at the same moment."""
        assert set(await asyncio.gather(*(asyncio.to_thread(n.stop) for n in nodes))) == {0}

    async def resume(self, at: int) -> Gateway:
        """Ask the node before a user's first one for the session."""
        who, before = self.people[at], self.sessions[at]
        await before.closed()
        await before.close()
        who.gateway = await Gateway.open(self.nodes[at - 1])
        wish = {"token": who.token, "session_id": before.session_id, "seq": before.seq}
        await who.gateway.send(6, wish)
        return who.gateway

    async def goes_on(self) -> None:
        """Check that each session gets a message that was sent before its Resume."""
        await self.guild_env.say(self.guild_env.ann, "meanwhile")
        for at, before in enumerate(self.sessions):
            after = await self.resume(at)
            assert (await after.event("RESUMED")).get("focus") == (7 if at == 2 else None)
            assert (await after.event("MESSAGE_CREATE"))["content"] == "meanwhile"
            numbers = [dispatch[0] for dispatch in after.dispatches]
            assert numbers == [*range(before.seq + 1, after.seq + 1)]

    async def is_over(self) -> None:
        """Check that each client is told to identify again."""
        for at in range(len(self.people)):
            assert (await (await self.resume(at)).other(9))["d"] is False


@asynccontextmanager
async def connected(nodes: list[Node]) -> AsyncGenerator[SessionEnv]:
    await start_all(nodes)
    created = await asyncio.to_thread(SessionEnv, nodes)
    try:
        await created.connect()
        yield created
    finally:
        for user in created.people:
            await user.close()


class RecordingBot(discord.Client):
    def __init__(self) -> None:
        intents = discord.Intents(guilds=True, guild_messages=True, message_content=True)
        super().__init__(intents=intents, guild_ready_timeout=0.1)
        self.seen: list[str] = []

    async def on_connect(self) -> None:
        self.seen.append("READY")

    async def on_message(self, message: discord.Message) -> None:
        self.seen.append(message.content)


@WITH_VALKEY
async def test_sessions_survive_a_crash_and_then_a_freeze(
    nodes: list[Node], monkeypatch: pytest.MonkeyPatch
) -> None:
    first, count = await coordinator(nodes), size(24, 1000)
    second, third = (node for node in nodes if node is not first)
    urls = {node: yarl.URL(f"{node.url}/gateway").with_scheme("ws") for node in nodes}
    monkeypatch.setattr(discord.http.Route, "BASE", f"{third.url}/api/v10")
    monkeypatch.setattr(discord.gateway.DiscordWebSocket, "DEFAULT_GATEWAY", urls[first])
    async with crowd_on(nodes, first, count) as crowd, RecordingBot() as bot:
        account = await asyncio.to_thread(crowd.guild_env.bot)
        running = asyncio.create_task(bot.start(account.token))
        await wait_until(lambda: bot.is_ready() or running.done())
        bot.ws.gateway = urls[third]  # A load balancer would choose a running node.
        assert await crowd.survive(first, "kill") == count
        await wait_balanced(nodes)
        assert await crowd.survive(second, "freeze") == count
        await wait_until(lambda: crowd.posted[-1] in bot.seen)
        assert bot.seen == ["READY", *crowd.posted]
    await running


@WITH_AND_WITHOUT_VALKEY
async def test_sessions_survive_a_stop_of_all_nodes(nodes: list[Node]) -> None:
    """A caller also stays in voice with a new token."""
    async with connected(nodes) as visit:
        guild, ann, bob = visit.guild_env.guild, visit.guild_env.ann, visit.guild_env.bob
        created = await ann.post(f"/guilds/{guild}/channels", {"name": "talk", "type": 2})
        bot = VoiceBot(bob, guild)
        await bot.join(int(created.body["id"]))
        state = bot.state
        await visit.stop(*nodes)
        await start_all(nodes)
        await visit.goes_on()
        while not bot.ready:  # The first tokens are for the room that ended with its node.
            await bot.close()
            bot = VoiceBot(bob, guild)
            bot.state, bot.server = state, await bob.event("VOICE_SERVER_UPDATE")
            with suppress(AssertionError):
                await bot.connect()
        stored = await bob.get(f"/guilds/{guild}/voice-states/@me")
        assert stored.body["session_id"] == state["session_id"]
        await bot.close()


@WITH_VALKEY
async def test_sessions_end_after_an_offline_command(nodes: list[Node]) -> None:
    async with connected(nodes) as visit:
        await visit.stop(*nodes)
        args = "admin", "--data", nodes[0].data, "user", "token", visit.guild_env.bob.name
        alone = {name: value for name, value in nodes[0].env.items() if "_CLUSTER_" not in name}
        done = await asyncio.to_thread(hearth, *args, **alone)
        assert done.returncode == 0, done.stderr
        await start_all(nodes)
        await visit.is_over()


@WITH_AND_WITHOUT_VALKEY
async def test_sessions_survive_an_update_that_changes_the_database(
    nodes: list[Node], tmp_path: Path
) -> None:
    """Updated nodes take no sessions before the coordinator is updated too."""
    migration = "CREATE TABLE later (id ID) STRICT;"
    code = earlier_versions.next_version(tmp_path, "99.0.0", migration)
    async with connected(nodes) as visit:
        last = await coordinator(nodes)
        for node in sorted(nodes, key=lambda item: item is last):
            await visit.stop(node)
            node.install(code)
            await asyncio.to_thread(node.start)
        await start_all(nodes)
        await visit.goes_on()
