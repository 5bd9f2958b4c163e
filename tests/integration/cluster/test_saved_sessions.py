"""Sessions wait in Valkey while no node of a cluster can serve them."""

import asyncio
from collections.abc import AsyncIterator, Iterator
from contextlib import suppress
from pathlib import Path

import pytest

from tests.integration.conftest import GuildEnv
from tests.support import earlier_versions
from tests.support.cli import hearth
from tests.support.cluster.nodes import Node, wait_connected, wait_for_leader
from tests.support.cluster.outages import retry_on_lease_loss, start_all, three_nodes
from tests.support.harness import Gateway
from tests.support.services import postgres, valkey
from tests.support.services.s3 import S3Server
from tests.support.services.valkey import Valkey
from tests.support.voice_bot import VoiceBot

pytestmark = [pytest.mark.slow, pytest.mark.timeout(400)]


@pytest.fixture(scope="module")
def cache(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Valkey]:
    with Valkey(tmp_path_factory.mktemp("valkey")) as running:
        yield running


@pytest.fixture(scope="module")
def nodes(
    tmp_path_factory: pytest.TempPathFactory, s3: S3Server, cache: Valkey
) -> Iterator[list[Node]]:
    extra = {"HEARTH_STORAGE_COUNTERS": valkey.address(cache.port)}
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
            await after.event("RESUMED")
            assert (await after.event("MESSAGE_CREATE"))["content"] == "meanwhile"
            numbers = [dispatch[0] for dispatch in after.dispatches]
            assert numbers == [*range(before.seq + 1, after.seq + 1)]

    async def is_over(self) -> None:
        """Check that each client is told to identify again."""
        for at in range(len(self.people)):
            assert (await (await self.resume(at)).other(9))["d"] is False


@pytest.fixture
async def visit(nodes: list[Node]) -> AsyncIterator[SessionEnv]:
    await start_all(nodes)
    created = await asyncio.to_thread(SessionEnv, nodes)
    yield created
    for user in created.people:
        await user.close()


def in_database(node: Node, statement: str) -> None:
    database = node.env["HEARTH_STORAGE_METADATA"].split("/")[-1]
    postgres.server().run(statement, database=database)


async def test_sessions_survive_a_stop_of_all_nodes(
    visit: SessionEnv, nodes: list[Node], cache: Valkey
) -> None:
    async def attempt() -> None:
        await visit.connect()
        # An idle connection delays the leader's stop. The other nodes must vote until then.
        await visit.people[nodes.index(await wait_for_leader(nodes))].get("/users/@me")
        await visit.stop(*nodes)
        assert cache.keys("sessions")
        await start_all(nodes)
        await visit.goes_on()
        assert not cache.keys("sessions")

    await retry_on_lease_loss(nodes, attempt)


async def test_sessions_wait_in_the_database_while_valkey_is_away(
    visit: SessionEnv, nodes: list[Node], cache: Valkey
) -> None:
    await visit.connect()
    cache.kill()
    await visit.stop(*nodes)
    cache.start()
    await start_all(nodes)
    await visit.goes_on()


async def test_a_caller_gets_a_new_token(visit: SessionEnv, nodes: list[Node]) -> None:
    guild_env = visit.guild_env
    await visit.connect()
    created = await guild_env.ann.post(
        f"/guilds/{guild_env.guild}/channels", {"name": "talk", "type": 2}
    )
    bot = VoiceBot(guild_env.bob, guild_env.guild)
    await bot.join(int(created.body["id"]))
    await visit.stop(*nodes)
    await start_all(nodes)
    await visit.goes_on()
    state = bot.state
    stored = await guild_env.bob.get(f"/guilds/{guild_env.guild}/voice-states/@me")
    assert stored.body["session_id"] == state["session_id"]
    while not bot.ready:  # The first tokens are for the room that ended with its node.
        await bot.close()
        bot = VoiceBot(guild_env.bob, guild_env.guild)
        bot.state = state
        bot.server = await guild_env.bob.event("VOICE_SERVER_UPDATE")
        with suppress(AssertionError):
            await bot.connect()
    assert bot.ready["ip"] in [node.host for node in nodes]
    await bot.close()


@pytest.mark.parametrize("change", ["command", "owner"])
async def test_sessions_end_if_they_may_have_missed_a_change(
    visit: SessionEnv, nodes: list[Node], cache: Valkey, change: str
) -> None:
    """A leader of an earlier version raises the epoch, and leaves the saved sessions alone."""
    await visit.connect()
    last, before = await wait_for_leader(nodes), {*cache.keys("sessions")}
    await visit.stop(*nodes)
    assert {*cache.keys("sessions")} - before
    if change == "owner":
        in_database(last, "UPDATE hearth_places SET epoch = epoch + 1")
    else:
        args = "admin", "--data", last.data, "user", "token", visit.guild_env.bob.name
        alone = {name: value for name, value in last.env.items() if "_CLUSTER_" not in name}
        done = await asyncio.to_thread(hearth, *args, **alone)
        assert done.returncode == 0, done.stderr
    await start_all(nodes)
    await visit.is_over()


async def test_sessions_survive_an_update_that_changes_the_database(
    visit: SessionEnv, nodes: list[Node], tmp_path: Path
) -> None:
    """Updated nodes take no sessions before the leader is updated too."""
    await visit.connect()
    code = earlier_versions.next_version(tmp_path, "99.0.0", "CREATE TABLE later (id ID) STRICT;")
    first = await wait_for_leader(nodes)
    for node in sorted(nodes, key=lambda item: item is first):
        await visit.stop(node)
        node.install(code)
        await asyncio.to_thread(node.start)
        await asyncio.sleep(5)  # A node votes some seconds after its start.
    await start_all(nodes)
    await visit.goes_on()
