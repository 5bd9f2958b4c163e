"""The example `airhorn` of discordgo plays its sound, and discord.py hears it."""

import asyncio
import subprocess
from pathlib import Path

import discord

from tests.support.conformance.sandbox import require_installed
from tests.support.conformance.voice import CONNECT_S, AudioRecorder, Room, until


def frames_in(file: Path) -> list[bytes]:
    """Return the Opus frames of a DCA file. Each follows its length."""
    data, frames = file.read_bytes(), []
    while data:
        end = 2 + int.from_bytes(data[:2], "little")
        frames.append(data[2:end])
        data = data[end:]
    return frames


async def test_airhorn(room: Room) -> None:
    folder, bot = require_installed("discordgo-0.29.0"), await room.python()
    ear = AudioRecorder(await room.voice_channel(bot).connect(timeout=CONNECT_S))
    env = {"HEARTH_URL": room.server.url, "SSL_CERT_FILE": str(room.ca)}
    program = await asyncio.create_subprocess_exec(
        folder / "airhorn", "-t", room.account.token, cwd=folder, env=env, stdout=subprocess.DEVNULL
    )
    try:
        guild, channel = bot.get_guild(room.guild), bot.get_channel(room.text)
        assert guild is not None
        assert isinstance(channel, discord.TextChannel)
        await until(lambda: getattr(guild.get_member(room.account.id), "activity", None))
        # The example lacks the intent for content, so it reads only messages that mention it.
        await channel.send(f"!airhorn <@{room.account.id}>")
        frames = frames_in(folder / "airhorn.dca")
        await until(lambda: frames[-1] in ear.heard and len(ear.heard) > len(frames) * 0.9)
        assert {*ear.heard} <= {*frames}
    finally:
        if program.returncode is None:
            program.kill()
        await program.wait()
