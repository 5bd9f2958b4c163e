"""A voice channel on a real server."""

import asyncio
import contextlib
import json
from collections.abc import AsyncGenerator, Awaitable, Callable
from typing import Any

from tests.support.cli import hearth
from tests.support.harness import Client, Server, poll_until
from tests.support.integration.guilds import GuildEnv
from tests.support.sfu.peer import TestPeer
from tests.support.voice_bot import GCM, VoiceBot


def examine(server: Server, **env: str) -> tuple[int, dict[str, Any], dict[str, list[str]]]:
    """Run the doctor. Return its exit code, its output, and the states of each subject."""
    done = hearth("doctor", "voice", "--data", server.data, "--json", **env)
    value = json.loads(done.stdout)
    states: dict[str, list[str]] = {}
    for finding in value["findings"]:
        states.setdefault(finding["subject"], []).append(finding["state"])
        assert finding["text"]
        assert bool(finding["todo"]) == (finding["state"] != "ok")
    assert value["ok"] == (done.returncode == 0)
    return done.returncode, value, states


class VoiceGuild:
    """A guild with a voice channel, and bots that disconnect after the test."""

    def __init__(self, guild_env: GuildEnv) -> None:
        self.guild_env = guild_env
        self.bots: list[VoiceBot] = []
        self.browsers: list[TestPeer] = []
        self.channel = 0

    async def make(self, **more: Any) -> int:
        """Create a voice channel."""
        body = {"name": "talk", "type": 2, **more}
        response = await self.guild_env.ann.post(f"/guilds/{self.guild_env.guild}/channels", body)
        assert response.status == 201
        return int(response.body["id"])

    async def bot(self, who: Client | None = None) -> VoiceBot:
        """Create a bot or user with a gateway session."""
        client = who or self.guild_env.bot()
        await client.connect()
        created = VoiceBot(client, self.guild_env.guild)
        self.bots.append(created)
        return created

    async def inside(self, mode: str = GCM, who: Client | None = None) -> VoiceBot:
        """Create a client that is connected to the channel."""
        created = await self.bot(who)
        await created.join(self.channel)
        return await created.connect(mode)

    async def member(self, bot: VoiceBot, **body: Any) -> None:
        """Change a member as ann."""
        path = f"/guilds/{self.guild_env.guild}/members/{bot.client.id}"
        assert (await self.guild_env.ann.patch(path, body)).status == 200


@contextlib.asynccontextmanager
async def open_voice_guild(guild_env: GuildEnv) -> AsyncGenerator[VoiceGuild]:
    """Create a guild with a voice channel, and close everything at the end."""
    created = VoiceGuild(guild_env)
    created.channel = await created.make()
    try:
        yield created
    finally:
        for browser in created.browsers:
            browser.close()
        for bot in created.bots:
            await bot.close()


async def connect_peer(
    talk: VoiceGuild,
    *,
    again: VoiceBot | None = None,
    reach: Callable[[TestPeer], Awaitable[None]] | None = None,
    **words: Any,
) -> tuple[VoiceBot, TestPeer]:
    """Connect a browser without codecs through the voice gateway. `again` is a client that has its
    token already. `reach` connects the browser by TCP.
    """
    created = again or await talk.bot()
    if again is None:
        await created.join(talk.channel)
    await created.dial()
    await created.say(0, {**created.identity(), "video": True, "streams": []})
    created.ready = await created.next(2)
    browser = TestPeer(**words)
    talk.browsers.append(browser)
    offer = {"protocol": "webrtc", "type": "offer", "rev": 1, "data": browser.offer()}
    await created.say(1, {**offer, "rtc_connection_id": "x"})
    answer = await created.next(4, 40)  # The first call loads the media libraries.
    assert (answer["type"], answer["rev"], answer["dave_protocol_version"]) == ("answer", 1, 0)
    if reach is not None:
        await reach(browser)
    browser.answered(answer["sdp"])
    await asyncio.wait_for(browser.connected.wait(), 30)
    return created, browser


async def browser_hears(bot: Any, browser: Any, what: bytes) -> None:
    """Send audio from a bot until a browser receives it."""

    async def heard() -> bool:
        bot.send(what)
        return any(what in item.payloads for item in browser.received.values())

    await poll_until(heard)
