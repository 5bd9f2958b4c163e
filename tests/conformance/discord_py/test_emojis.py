"""discord.py creates emojis and reads them."""

import discord
import pytest

from tests.support.conformance.discord_py import PyGuildEnv
from tests.support.samples.images import animation, decode_image, still

PNG = still("png")


async def test_an_emoji_is_created_used_changed_and_deleted(guild_env: PyGuildEnv) -> None:
    bot, other = await guild_env.bot(), await guild_env.bot()
    guild = guild_env.guild(bot)
    created = await guild.create_custom_emoji(name="wave", image=PNG, reason="why")
    _, before, after = await other.next_event("guild_emojis_update")
    assert (list(before), [emoji.name for emoji in after]) == ([], ["wave"])
    assert created.user == bot.user
    assert await created.read() == PNG
    assert [emoji.id for emoji in await guild.fetch_emojis()] == [created.id]
    edited = await created.edit(name="hello")
    assert (await guild.fetch_emoji(created.id)).name == edited.name == "hello"
    await guild.delete_emoji(edited)
    await other.next_event("guild_emojis_update", lambda *them: not them[2])
    with pytest.raises(discord.NotFound) as refused:
        await guild.fetch_emoji(created.id)
    assert refused.value.code == 10014


async def test_images_are_set_and_read(guild_env: PyGuildEnv) -> None:
    bot, other = await guild_env.bot(), await guild_env.bot()
    guild, large = guild_env.guild(bot), still("png", 300, 200)
    assert bot.user is not None
    user = await bot.user.edit(avatar=large, banner=large)
    assert user.avatar is not None
    assert await user.avatar.read() == large
    assert decode_image(await user.avatar.with_format("webp").with_size(32).read()).width == 32
    seen = await other.fetch_user(bot.user.id)
    assert seen.avatar is not None
    assert seen.avatar.key == user.avatar.key
    edited = await guild.edit(icon=animation(), splash=large, banner=large)
    for asset in (edited.icon, edited.splash, edited.banner):
        assert asset is not None
        await asset.read()
    assert edited.icon is not None
    assert edited.icon.is_animated()
    assert decode_image(await edited.icon.read()).n_frames == 3
    role = await guild.create_role(name="made", display_icon=still())
    assert isinstance(role.display_icon, discord.Asset)
    assert await role.display_icon.read() == still()
    me = await guild.me.edit(avatar=large)
    assert me is not None
    assert me.guild_avatar is not None
    assert await me.guild_avatar.read() == large
    assert await bot.user.default_avatar.read()
    await bot.user.edit(avatar=None)
    assert (await other.fetch_user(bot.user.id)).avatar is None
