"""discord.py creates, sends and reads stickers."""

import io

import discord
import pytest

from tests.conformance.discord_py.conftest import PyGuildEnv
from tests.support.samples.images import still

PNG = still("png")


async def test_a_sticker_is_created_sent_changed_and_deleted(guild_env: PyGuildEnv) -> None:
    bot, other = await guild_env.bot(), await guild_env.bot()
    guild = guild_env.guild(bot)
    made = await guild.create_sticker(
        name="wave",
        description="a hand",
        emoji="👋",
        file=discord.File(io.BytesIO(PNG), "wave.png"),
        reason="why",
    )
    _, before, after = await other.next_event("guild_stickers_update")
    assert (list(before), [sticker.name for sticker in after]) == ([], ["wave"])
    assert (made.format, made.user) == (discord.StickerFormatType.png, bot.user)
    assert await made.read() == PNG
    assert [sticker.id for sticker in await guild.fetch_stickers()] == [made.id]
    assert (await bot.fetch_sticker(made.id)).name == "wave"
    sent = await guild_env.text(bot).send("look", stickers=[made])
    told = await other.next_event("message", lambda message: message.id == sent.id)
    (item,) = told.stickers
    assert (item.id, item.name, item.format) == (made.id, "wave", discord.StickerFormatType.png)
    edited = await made.edit(name="hello")
    assert (await guild.fetch_sticker(made.id)).name == edited.name == "hello"
    await guild.delete_sticker(edited)
    await other.next_event("guild_stickers_update", lambda *them: not them[2])
    with pytest.raises(discord.NotFound) as refused:
        await guild.fetch_sticker(made.id)
    assert refused.value.code == 10060
