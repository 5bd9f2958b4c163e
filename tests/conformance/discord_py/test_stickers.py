"""discord.py creates, sends and reads stickers."""

import io

import discord
import pytest

from tests.support.conformance.discord_py import PyGuildEnv
from tests.support.samples.images import still

PNG = still("png")


async def test_a_sticker_is_created_sent_changed_and_deleted(guild_env: PyGuildEnv) -> None:
    bot, other = await guild_env.bot(), await guild_env.bot()
    guild = guild_env.guild(bot)
    created = await guild.create_sticker(
        name="wave",
        description="a hand",
        emoji="👋",
        file=discord.File(io.BytesIO(PNG), "wave.png"),
        reason="why",
    )
    _, before, after = await other.next_event("guild_stickers_update")
    assert (list(before), [sticker.name for sticker in after]) == ([], ["wave"])
    assert (created.format, created.user) == (discord.StickerFormatType.png, bot.user)
    assert await created.read() == PNG
    assert [sticker.id for sticker in await guild.fetch_stickers()] == [created.id]
    assert (await bot.fetch_sticker(created.id)).name == "wave"
    sent = await guild_env.text(bot).send("look", stickers=[created])
    event = await other.next_event("message", lambda message: message.id == sent.id)
    (item,) = event.stickers
    assert (item.id, item.name, item.format) == (created.id, "wave", discord.StickerFormatType.png)
    edited = await created.edit(name="hello")
    assert (await guild.fetch_sticker(created.id)).name == edited.name == "hello"
    await guild.delete_sticker(edited)
    await other.next_event("guild_stickers_update", lambda *them: not them[2])
    with pytest.raises(discord.NotFound) as refused:
        await guild.fetch_sticker(created.id)
    assert refused.value.code == 10060
