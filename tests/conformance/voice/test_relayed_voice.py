"""Bots with Discord's hosts built in are heard through `hearth bot run`."""

import asyncio
import json
from contextlib import AsyncExitStack, closing
from pathlib import Path

import pytest

from tests.support.bot_relay import bot_run
from tests.support.cli import hearth
from tests.support.cluster.namespaces import NetworkNamespace, can_create_namespaces
from tests.support.conformance.voice import CONNECT_S, VOICE, Room
from tests.support.dave.library_bots import library_bot, opus_tone
from tests.support.harness import Server
from tests.support.requirements import missing, unsupported
from tests.support.variants import variants


@pytest.mark.timeout(240)
@pytest.mark.parametrize("scheme", variants("https", "http"))
async def test_node_hears_python(scheme, tmp_path):
    if not can_create_namespaces():
        unsupported("network namespaces")
    if not VOICE:
        missing("@discordjs/voice")
    server, options, tone = Server(tmp_path / "data"), [], opus_tone()
    ca = server.data / "tls/ca.pem"
    if scheme == "https":
        files = json.loads(hearth("admin", "--data", server.data, "cert", "--json").stdout)
        server.env.update(HEARTH_TLS_CERTIFICATE=files["certificate"], HEARTH_TLS_KEY=files["key"])
        options = ["--server-ca", ca]
    async with AsyncExitStack() as stack:
        server.prefix = stack.enter_context(closing(NetworkNamespace())).enter()
        stack.callback(server.start().stop)
        room = Room(server, ca)
        relay = *server.prefix, "env", f"TMPDIR={tmp_path}", *bot_run(server.url, *options)
        bots = await stack.enter_async_context(AsyncExitStack())
        listener, speaker = [
            await bots.enter_async_context(library_bot(name, bot, room.channel, ca, tone, relay))
            for name, bot in zip(["discord.js", "discord"], room.accounts, strict=True)
        ]
        unheard = set(tone)
        async with asyncio.timeout(CONNECT_S):
            while unheard:
                unheard -= {*(await listener.report()).heard.get(speaker.user_id, ())}
                await asyncio.sleep(0.2)

        # A restored call's UDP port must be open before anyone reconnects.
        await asyncio.to_thread(server.stop)
        await bots.aclose()
        await asyncio.to_thread(server.start)
        sockets = await asyncio.to_thread(Path(f"/proc/{server.process.pid}/net/udp").read_text)
        assert f":{server.port:04X} " in sockets
