"""Callers in an encrypted room."""

from tests.support.dave.caller import DaveCaller
from tests.support.integration.voice import VoiceGuild


async def join(
    talk: VoiceGuild, *, bot: bool = False, version: int = 1, dave_json: bool = False
) -> DaveCaller:
    """Connect a bot or a web client. With version 0, either is too old for DAVE."""
    env = talk.guild_env
    client = env.bot() if bot else env.member("caller")
    await client.connect()
    dave_json |= bool(version) and not bot
    caller = DaveCaller(client, env.guild, dave_json=dave_json, version=version)
    talk.bots.append(caller)
    await caller.join(talk.channel)
    return await caller.connect()
