"""A guest in an encrypted call on a real server."""

import asyncio
from collections.abc import AsyncIterator

import pytest

from hearth.net.voice.protocol import DISCONNECTED, ENCRYPTION_REQUIRED, SESSION_INVALID
from tests.support.dave.caller import DaveCaller, wait_for_group
from tests.support.dave.session import DaveClient
from tests.support.harness import Client
from tests.support.integration.dave import join
from tests.support.integration.guilds import GuildEnv
from tests.support.integration.voice import VoiceGuild, open_voice_guild


@pytest.fixture
async def talk(guild_env: GuildEnv) -> AsyncIterator[VoiceGuild]:
    async with open_voice_guild(guild_env) as created:
        yield created


async def admit(talk: VoiceGuild, host: DaveCaller, *, version: int = 1) -> DaveCaller:
    """Return a guest who has a voice token. With version 0, their client can't encrypt."""
    env = talk.guild_env
    client = Client(env.server, 0, "", name="Gus")
    env.clients.append(client)
    link = await env.ann.post(f"/channels/{talk.channel}/invites", {"flags": 1})
    path, knock = f"/invites/{link.body['code']}/knock", {"key": "k" * 22, "name": client.name}
    await client.put(path, knock)
    (waiting,) = (await host.client.event("GUEST_KNOCKS_UPDATE"))["knocks"]
    await host.client.put(f"/channels/{talk.channel}/knocks/{waiting['id']}")
    client.token = (await client.put(path, knock)).body["token"]
    gateway = await client.connect()
    client.id = next(int(d["user"]["id"]) for _, name, d in gateway.dispatches if name == "READY")
    guest = DaveCaller(client, env.guild, dave_json=bool(version), version=version)
    talk.bots.append(guest)
    await guest.join(talk.channel)
    return guest


async def test_a_guest_who_cannot_encrypt_stays_out(talk: VoiceGuild) -> None:
    host = await join(talk)
    guest = await admit(talk, host, version=0)
    guest.dave = DaveClient(guest.client.id, talk.channel)
    await guest.dial()
    await guest.say(0, guest.identity())
    assert await asyncio.wait_for(guest.closed(), 10) == ENCRYPTION_REQUIRED
    assert host.status["encrypted"]


async def test_a_guest_does_not_keep_encryption_from_starting(talk: VoiceGuild) -> None:
    ann, path = talk.guild_env.ann, f"/channels/{talk.channel}"
    await ann.patch(path, {"voice_encryption": "off"})
    host, other = await join(talk), await join(talk)
    guest = await (await admit(talk, host, version=0)).connect()
    await guest.hears(host, b"plain")
    await ann.patch(path, {"voice_encryption": "preferred"})
    assert await guest.close_code() == ENCRYPTION_REQUIRED
    await wait_for_group(host, other)


async def test_a_removed_guest_loses_the_connection_and_the_key(talk: VoiceGuild) -> None:
    host, other = await join(talk), await join(talk)
    guest = await (await admit(talk, host)).connect()
    await wait_for_group(host, other, guest)
    await host.tell(guest, b"welcome")
    path = f"/guilds/{talk.guild_env.guild}/guests/{guest.client.id}"
    assert (await host.client.call("DELETE", path)).status == 204
    assert await guest.close_code() == DISCONNECTED
    await wait_for_group(host, other)
    assert guest.dave.decrypt(host.client.id, await host.tell(other, b"later")) is None
    await guest.dial()
    await guest.say(7, {**guest.identity(), "seq_ack": -1})
    assert await asyncio.wait_for(guest.closed(), 10) == SESSION_INVALID
