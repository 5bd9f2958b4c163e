"""discord.py sends, reads, keeps and replaces files of messages."""

import io

import discord

from tests.support.conformance.discord_py import PyGuildEnv
from tests.support.samples.images import still


async def test_files_are_sent_read_kept_and_replaced(guild_env: PyGuildEnv) -> None:
    bot, other = await guild_env.bot(), await guild_env.bot()
    files = [
        discord.File(io.BytesIO(still()), "p.png", description="a picture"),
        discord.File(io.BytesIO(b"hello"), "a.txt", spoiler=True),
    ]
    sent = await guild_env.text(bot).send("two", files=files)
    event = await other.next_event("message", lambda message: message.id == sent.id)
    image, text = event.attachments
    assert (image.filename, image.width, image.height) == ("p.png", 40, 20)
    assert (image.description, image.content_type) == ("a picture", "image/png")
    assert (text.filename, text.is_spoiler(), text.size) == ("SPOILER_a.txt", True, 5)
    assert await image.read() == await image.read(use_cached=True) == still()
    assert await text.read() == b"hello"
    edited = await sent.edit(attachments=[sent.attachments[1]])
    assert [attachment.filename for attachment in edited.attachments] == ["SPOILER_a.txt"]
    edited = await edited.add_files(discord.File(io.BytesIO(b"more"), "b.txt"))
    assert [attachment.filename for attachment in edited.attachments] == ["SPOILER_a.txt", "b.txt"]
    fetched = await guild_env.text(other).fetch_message(sent.id)
    assert [await attachment.read() for attachment in fetched.attachments] == [b"hello", b"more"]
    fetched = await guild_env.text(bot).fetch_message(sent.id)
    edited = await fetched.remove_attachments(fetched.attachments[0])
    assert [attachment.filename for attachment in edited.attachments] == ["b.txt"]
    alone = await guild_env.text(bot).send(file=discord.File(io.BytesIO(b"x"), "x.bin"))
    assert alone.content == ""


async def test_an_embed_shows_a_file_of_its_message(guild_env: PyGuildEnv) -> None:
    bot, other = await guild_env.bot(), await guild_env.bot()
    embed = discord.Embed(title="Chart").set_image(url="attachment://chart.png")
    embed.set_footer(text="made here", icon_url="attachment://chart.png")
    chart = discord.File(io.BytesIO(still()), "chart.png")
    sent = await guild_env.text(bot).send(embed=embed, file=chart)
    event = await other.next_event("message")
    for message in (sent, event):
        (shown,) = message.embeds
        assert message.attachments == []
        assert (shown.image.width, shown.image.height) == (40, 20)
        assert "/chart.png?ex=" in shown.footer.icon_url
    # The usual way to change an embed: read it, change it, send it back.
    shown = sent.embeds[0]
    shown.title = "New title"
    edited = await sent.edit(embed=shown)
    assert (edited.embeds[0].title, edited.attachments) == ("New title", [])
    new = discord.File(io.BytesIO(still("png", 60, 30)), "new.png")
    shown.set_image(url="attachment://new.png")
    edited = await edited.edit(embed=shown.remove_footer(), attachments=[new])
    assert (edited.embeds[0].image.width, edited.attachments) == (60, [])
