"""Voice on three nodes in three regions: rooms move, and calls survive the loss of any node."""

import asyncio
import os
import signal
from collections.abc import Awaitable, Callable, Iterator
from contextlib import ExitStack, suppress
from typing import Any

import pytest

from hearth.net.voice.heartbeat import LEADER_TIMEOUT_S
from tests.support.cluster.nodes import Node, leader_of, wait_balanced
from tests.support.cluster.outages import retry_on_lease_loss, take_down, three_nodes
from tests.support.cluster.voice_traffic import Caller, run_call, wait_for_audio
from tests.support.dave.caller import wait_for_group
from tests.support.harness import Client, poll_until, wait_until
from tests.support.integration.dave import join
from tests.support.integration.guilds import GuildEnv
from tests.support.integration.voice import connect_peer, open_voice_guild
from tests.support.services.s3 import S3Server
from tests.support.sfu.peer import TestPeer
from tests.support.voice_bot import VoiceBot
from tests.support.websocket_caller import websocket_caller

REGIONS = ["east", "north", "west"]

ATTEMPT_S = 90.0
"""Time for one attempt of a test, which takes a few seconds on a quiet machine."""

pytestmark = [pytest.mark.timeout(400)]


@pytest.fixture(scope="module")
def nodes(tmp_path_factory: pytest.TempPathFactory, s3: S3Server) -> Iterator[list[Node]]:
    with three_nodes(tmp_path_factory.mktemp("cluster"), s3, regions=REGIONS) as created:
        yield created


class Call:
    """A voice channel. Its users connect to the node `near`, and `far` is not the leader either."""

    def __init__(self, nodes: list[Node], leader: Node, guild_env: GuildEnv) -> None:
        self.leader = leader
        self.near, self.far = (node for node in nodes if node is not leader)
        self.guild_env = guild_env
        guild_env.server = guild_env.ann.server = guild_env.bob.server = self.near
        self.channel = 0
        self.callers: list[Caller] = []

    async def choose(self, node: Node) -> None:
        """Choose the region of a node, and wait until sound comes from there."""
        body = {"rtc_region": node.env["HEARTH_CLUSTER_REGION"]}
        changed = await self.guild_env.ann.patch(f"/channels/{self.channel}", body)
        assert body.items() <= changed.body.items()
        await wait_for_audio(self.callers, node.host)

    async def regions(self, path: str = "/voice/regions") -> list[str]:
        """Return the IDs of all regions."""
        return [item["id"] for item in (await self.guild_env.ann.get(path)).body]

    async def mute_works(self) -> None:
        """Mute bob, and wait until ann hears nothing while bob still hears her."""
        ann, bob = self.callers
        member = f"/guilds/{self.guild_env.guild}/members/{bob.client.id}"
        assert (await ann.client.patch(member, {"mute": True})).status == 200
        await wait_until(lambda: ann.is_silent() and not bob.is_silent())
        assert (await ann.client.patch(member, {"mute": False})).status == 200
        await wait_until(lambda: not ann.is_silent())


async def in_call(nodes: list[Node], test: Callable[[Call], Awaitable[None]]) -> None:
    """Run a test while two users talk in a room on the node `far`."""

    async def attempt() -> None:
        guild_env = await asyncio.to_thread(GuildEnv, nodes[0])
        call = Call(nodes, await leader_of(nodes, guild_env.guild), guild_env)

        async def all_listed() -> bool:
            return await call.regions() == REGIONS

        try:
            async with asyncio.timeout(ATTEMPT_S):
                await poll_until(all_listed)
                region = call.far.env["HEARTH_CLUSTER_REGION"]
                body = {"name": "talk", "type": 2, "rtc_region": region}
                created = await guild_env.ann.post(f"/guilds/{guild_env.guild}/channels", body)
                call.channel = int(created.body["id"])
                async with run_call(
                    guild_env.guild, call.channel, guild_env.ann, guild_env.bob
                ) as call.callers:
                    await wait_for_audio(call.callers, call.far.host)
                    await test(call)
        finally:
            for client in guild_env.clients:
                await client.close()

    await retry_on_lease_loss(nodes, attempt)


async def test_a_browser_reaches_the_node_of_its_room_by_tcp(nodes: list[Node]) -> None:
    async def hears(call: Call) -> bool:
        async def reach(browser: TestPeer) -> None:
            await browser.by_tcp(call.far.host, call.far.port)

        async with open_voice_guild(call.guild_env) as talk:
            talk.channel = call.channel
            # A busy machine can move the room meanwhile.
            with suppress(AssertionError, TimeoutError):
                async with asyncio.timeout(10):
                    _, browser = await connect_peer(talk, reach=reach)
                    await wait_until(lambda: browser.received)
                    return True
        return False

    await in_call(nodes, lambda call: poll_until(lambda: hears(call)))


async def test_websocket_media_reaches_the_node_of_its_room(nodes: list[Node]) -> None:
    async def works(call: Call) -> bool:
        # A busy machine can move the room meanwhile.
        with suppress(ConnectionError, TimeoutError):
            async with (
                open_voice_guild(call.guild_env) as talk,
                asyncio.timeout(15),
                websocket_caller(await talk.bot(), call.channel) as one,
                websocket_caller(await talk.bot(), call.channel) as two,
            ):
                await wait_until(lambda: one.audio.payloads)
                await one.reach(two, frame_bytes=200_000)
                return True
        return False

    await in_call(nodes, lambda call: poll_until(lambda: works(call)))


async def test_an_encrypted_call_is_forwarded_and_survives_a_move(nodes: list[Node]) -> None:
    async def works(call: Call) -> bool:
        near, far = (node.env["HEARTH_CLUSTER_REGION"] for node in (call.near, call.far))
        # A busy machine can move the room meanwhile.
        with suppress(AssertionError, ConnectionError, TimeoutError):
            async with open_voice_guild(call.guild_env) as talk:
                talk.channel = await talk.make(voice_encryption="required", rtc_region=far)
                user, bot = await join(talk), await join(talk, bot=True)
                await wait_for_group(user, bot)
                await bot.tell(user, b"far")
                await call.guild_env.ann.patch(f"/channels/{talk.channel}", {"rtc_region": near})
                await asyncio.gather(user.reconnect(), bot.reconnect())
                await wait_for_group(user, bot)
                await user.tell(bot, b"near")
                await bot.respond((26, b"malformed"))
                assert "invalid key" in (await bot.client.event("MESSAGE_CREATE"))["content"]
                return user.ready["ip"] == call.near.host
        return False

    await in_call(nodes, lambda call: poll_until(lambda: works(call)))


async def test_forwarded_sockets_need_a_valid_token(nodes: list[Node]) -> None:
    async def code(real: VoiceBot, op: int, **changed: Any) -> int | None:
        bot = VoiceBot(real.client, real.guild)
        bot.server = real.server
        try:
            await bot.dial()
            await bot.say(3, {"t": 7})
            assert await bot.next(6) == {"t": 7}
            await bot.say(op, real.identity() | changed)
            return await bot.closed()
        finally:
            await bot.close()

    async def test(call: Call) -> None:
        real = call.callers[0].bot
        assert await code(real, 0, session_id="unknown") == 4004
        # 4014 means that a busy machine has moved the room meanwhile.
        assert await code(real, 0, token="wrong") in (4004, 4014)
        assert await code(real, 7, token="wrong") in (4006, 4014)
        assert await code(real, 5, speaking=1) == 4003

    await in_call(nodes, test)


async def test_the_region_of_a_channel_moves_its_room(nodes: list[Node]) -> None:
    async def test(call: Call) -> None:
        ann, guild = call.guild_env.ann, f"/guilds/{call.guild_env.guild}"
        assert await call.regions(f"{guild}/regions") == REGIONS
        await call.mute_works()
        await call.choose(call.leader)
        await call.choose(call.near)

        async def can_test() -> bool:
            return bool((await ann.post("/voice/check")).body.get("routes"))

        await poll_until(can_test)

    await in_call(nodes, test)


async def test_an_automatic_call_starts_in_the_region_of_its_callers(nodes: list[Node]) -> None:
    async def test(call: Call) -> None:
        env = call.guild_env
        created = await env.ann.post(f"/guilds/{env.guild}/channels", {"name": "near", "type": 2})
        # By load alone, the leader's node would be the last choice.
        users = [
            Client(call.leader, who.id, who.token, name=who.name) for who in (env.ann, env.bob)
        ]
        env.clients += users
        async with run_call(env.guild, int(created.body["id"]), *users) as callers:
            await wait_for_audio(callers, call.leader.host)

    await in_call(nodes, test)


async def test_a_room_leaves_a_node_that_hangs_or_stops(nodes: list[Node]) -> None:
    async def test(call: Call) -> None:
        call.far.signal(signal.SIGSTOP)
        try:
            await wait_for_audio(call.callers, call.near.host, call.leader.host)
        finally:
            call.far.signal(signal.SIGCONT)
        await wait_for_audio(call.callers, call.far.host)
        assert await asyncio.to_thread(call.far.stop) == 0
        await wait_for_audio(call.callers, call.near.host, call.leader.host)

    await in_call(nodes, test)


async def test_a_call_survives_failover_and_handover_but_not_without_a_leader(
    nodes: list[Node],
) -> None:
    async def test(call: Call) -> None:
        bob = call.callers[1]

        async def adopted() -> bool:
            state = await bob.client.get(f"/guilds/{call.guild_env.guild}/voice-states/@me")
            return state.body.get("session_id") == bob.bot.state["session_id"]

        async def check_call() -> None:
            await wait_balanced([node for node in nodes if node.process])
            await poll_until(adopted)
            await wait_for_audio(call.callers, call.far.host)
            await call.mute_works()

        async with take_down(call.leader, "kill"):
            await check_call()
        await check_call()
        # Both still send to the room, whose node can no longer know their permissions.
        with ExitStack() as frozen:
            for pid in [node.member() for node in nodes]:
                os.kill(pid, signal.SIGSTOP)
                frozen.callback(os.kill, pid, signal.SIGCONT)
            try:
                async with asyncio.timeout(3 * LEADER_TIMEOUT_S):
                    await wait_until(lambda: all(caller.is_silent() for caller in call.callers))
            except TimeoutError:
                pytest.fail("a room without a leader forwards audio")  # No other attempt follows.

    await in_call(nodes, test)
