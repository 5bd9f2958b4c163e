"""Unmodified bot libraries in an end-to-end encrypted call."""

import asyncio
import ssl
from contextlib import AsyncExitStack

import pytest

from tests.support.conformance.voice import Room
from tests.support.dave.library_bots import Library, LibraryBot, library_bot, opus_tone


@pytest.mark.timeout(240)
async def test_three_libraries_are_heard_through_every_change(room: Room) -> None:
    admin = room.accounts[0]
    room.accounts.append(room.server.bot(f"third{room.guild}", room.owner, room.guild))
    libraries: list[Library] = ["discord.js", "disnake", "discord"]
    trust = ssl.create_default_context(cafile=room.ca)
    tone, codes = opus_tone(), set[str | None]()

    async def set_mode(mode: str) -> None:
        response = await admin.patch(
            f"/channels/{room.channel}", {"voice_encryption": mode}, ssl=trust
        )
        assert response.status == 200

    async def move(bot: LibraryBot, channel_id: int) -> None:
        path = f"/guilds/{room.guild}/members/{bot.user_id}"
        assert (await admin.patch(path, {"channel_id": str(channel_id)}, ssl=trust)).status == 200

    async def expect_audio(*speakers: LibraryBot, encrypted: bool = True) -> None:
        """Wait for a new privacy code that all share, and then for each speaker's tone."""
        async with asyncio.timeout(90):
            while True:
                seen = {(await bot.report()).privacy_code for bot in (*speakers, listener)}
                await asyncio.sleep(0.2)
                code, heard = await listener.report()
                is_agreed = (code and seen == {code} - codes) if encrypted else not code
                if is_agreed and all({*heard.get(bot.user_id, ())} & {*tone} for bot in speakers):
                    codes.add(code)
                    return

    await set_mode("required")
    body = {"name": "other", "type": 2, "voice_encryption": "required"}
    other = int((await admin.post(f"/guilds/{room.guild}/channels", body, ssl=trust)).body["id"])
    async with AsyncExitStack() as stack:
        listener, disnake, discord_py = [
            await stack.enter_async_context(library_bot(name, account, room.channel, room.ca, tone))
            for name, account in zip(libraries, room.accounts, strict=True)
        ]
        await expect_audio(disnake, discord_py)
        await move(discord_py, other)
        await expect_audio(disnake)
        await move(listener, other)
        await expect_audio(discord_py)
        await move(listener, room.channel)  # disnake was alone, and now founds the group.
        await expect_audio(disnake)
        await move(discord_py, room.channel)
        await expect_audio(disnake, discord_py)
        await move(disnake, other)
        await expect_audio(discord_py)
        await move(disnake, room.channel)
        await expect_audio(disnake, discord_py)
        await set_mode("preferred")
        await expect_audio(disnake, discord_py, encrypted=False)
        await set_mode("required")
        await expect_audio(disnake, discord_py)
