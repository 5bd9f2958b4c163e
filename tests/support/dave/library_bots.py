"""Runs unmodified bot libraries in a voice channel. Each plays its frames in a loop."""

import asyncio
import json
import os
import sys
from array import array
from collections.abc import AsyncGenerator, Sequence
from contextlib import asynccontextmanager, suppress
from math import pi, sin
from pathlib import Path
from typing import Any, Literal, NamedTuple, cast

import av

from hearth.net.bot_relay.tokens import BotToken
from tests.support.conformance.discord_js import JS, node_binary
from tests.support.harness import Client

Library = Literal["discord.js", "disnake", "discord"]


class BotReport(NamedTuple):
    """A bot's view of its call."""

    privacy_code: str | None
    heard: dict[int, list[bytes]]
    """The decrypted frames since the last report, by user ID. Only discord.js receives audio."""


class LibraryBot:
    """A running bot."""

    def __init__(self, user_id: int, process: asyncio.subprocess.Process) -> None:
        assert process.stdin is not None
        assert process.stdout is not None
        self.user_id = user_id
        self.stdin, self._stdout = process.stdin, process.stdout

    async def report(self) -> BotReport:
        """Return its state. The first call waits until it has joined."""
        self.stdin.write(b"\n")
        state = json.loads(await asyncio.wait_for(self._stdout.readline(), 90))
        heard = {
            int(user): [*map(bytes.fromhex, frames)] for user, frames in state["heard"].items()
        }
        return BotReport(state["privacy_code"], heard)


def opus_tone(hertz: int = 440) -> list[bytes]:
    """Return one second of a sine tone as Opus frames."""
    samples = array("h", (int(12_000 * sin(2 * pi * hertz * n / 48_000)) for n in range(48_000)))
    encoder = cast(Any, av.AudioCodecContext.create("libopus", "w"))
    encoder.sample_rate, encoder.layout, encoder.format = 48_000, "mono", "s16"
    frame = av.AudioFrame("s16", "mono", len(samples))
    frame.sample_rate = 48_000
    frame.planes[0].update(samples.tobytes())
    return [bytes(packet) for packet in encoder.encode(frame)]


@asynccontextmanager
async def library_bot(
    library: Library,
    account: Client,
    channel_id: int,
    ca: Path,
    frames: Sequence[bytes],
    relay: Sequence[str | Path] = (),
) -> AsyncGenerator[LibraryBot]:
    """Start a bot. Voice libraries require TLS, and `ca` is the server's authority.

    Under the command `relay`, the bot gets no address, CA or real token.
    """
    command = [Path(sys.executable), Path(__file__).with_name("python_bot.py")]
    if library == "discord.js":
        command = [node_binary(), JS / "voice_bot.mjs"]
    env = {"NODE_EXTRA_CA_CERTS": str(ca), "SSL_CERT_FILE": str(ca)}
    url, token = account.server.url, account.token
    if relay:
        env, url, token = {"DISCORD_TOKEN": token}, "", BotToken(token).stand_in
    process = await asyncio.create_subprocess_exec(
        *relay,
        *command,
        stdin=asyncio.subprocess.PIPE,
        stdout=asyncio.subprocess.PIPE,
        env=os.environ | env,
        limit=1 << 26,
    )
    bot = LibraryBot(account.id, process)
    settings = {
        "name": library,
        "url": url,
        "token": token,
        "channel": str(channel_id),
        "frames": [frame.hex() for frame in frames],
    }
    bot.stdin.write(json.dumps(settings).encode() + b"\n")
    try:
        yield bot
    finally:
        with suppress(ProcessLookupError):
            process.kill()
        await process.communicate()
