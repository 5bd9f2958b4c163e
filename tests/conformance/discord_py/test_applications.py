"""discord.py changes its application, and uses the application's emojis."""

import discord

from tests.support.conformance.discord_py import PyGuildEnv
from tests.support.samples.images import still

PNG = still("png")


async def test_the_application_is_changed(guild_env: PyGuildEnv) -> None:
    bot = await guild_env.bot()
    before = await bot.application_info()
    await before.edit(
        description="Answers.",
        icon=PNG,
        cover_image=PNG,
        tags=["games"],
        flags=discord.ApplicationFlags(gateway_message_content_limited=True),
        guild_install_scopes=["bot"],
        guild_install_permissions=discord.Permissions(send_messages=True),
    )
    after = await bot.application_info()
    assert (after.description, after.tags, after.flags.value) == ("Answers.", ["games"], 1 << 19)
    assert after.install_params is not None
    assert after.install_params.permissions == discord.Permissions(send_messages=True)
    for image in (after.icon, after.cover_image):
        assert image is not None
        assert await image.read() == PNG


async def test_an_emoji_of_the_application_is_used(guild_env: PyGuildEnv) -> None:
    bot = await guild_env.bot()
    created = await bot.create_application_emoji(name="wave", image=PNG)
    assert created.is_application_owned()
    assert await created.read() == PNG
    view = discord.ui.View().add_item(discord.ui.Button(url="https://example.org", emoji=created))
    sent = await guild_env.text(bot).send(str(created), view=view)
    await sent.add_reaction(created)
    message = await guild_env.text(bot).fetch_message(sent.id)
    (row,) = message.components
    assert isinstance(row, discord.ActionRow)
    assert isinstance(button := row.children[0], discord.Button)
    assert [str(message.reactions[0].emoji), str(button.emoji), message.content] == [
        str(created)
    ] * 3
    await created.edit(name="hello")
    assert (await bot.fetch_application_emoji(created.id)).name == "hello"
    await created.delete()
    assert await bot.fetch_application_emojis() == []
