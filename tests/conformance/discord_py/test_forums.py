"""discord.py sets up a forum, and creates and changes posts."""

import io

import aiohttp
import discord

from tests.conformance.facts import response_errors
from tests.support.conformance.discord_py import PyGuildEnv
from tests.support.samples.images import still


async def test_a_forum_with_tags_and_posts(guild_env: PyGuildEnv) -> None:
    bot = await guild_env.bot()
    guild = guild_env.guild(bot)
    forum = await guild.create_forum(
        "help",
        topic="Search first.",
        available_tags=[discord.ForumTag(name="bug", emoji="🐛")],
        default_reaction_emoji="👍",
        default_sort_order=discord.ForumOrderType.creation_date,
        default_layout=discord.ForumLayoutType.gallery_view,
    )
    done = await forum.create_tag(name="done", moderated=True)
    forum = await forum.edit(require_tag=True)
    await bot.next_event("guild_channel_update", lambda _, after: after.flags.require_tag)
    bug = forum.available_tags[0]
    assert (str(bug.emoji), str(forum.default_reaction_emoji), done.moderated) == ("🐛", "👍", True)
    assert (await guild.create_forum("photos", media=True)).is_media()

    file = discord.File(io.BytesIO(still()), "a.png")
    post, first = await forum.create_thread(name="Crash", file=file, applied_tags=[bug])
    assert (await bot.next_event("thread_create")).applied_tags == [bug]
    assert (await bot.next_event("message")).id == first.id == post.id
    async with aiohttp.request("GET", first.attachments[0].url) as download:
        assert download.status == 200
    post = await post.edit(pinned=True, applied_tags=[bug, done])
    assert (post.flags.pinned, post.applied_tags) == (True, [bug, done])
    entry = await anext(guild.audit_logs(action=discord.AuditLogAction.thread_update))
    assert [tag.id for tag in entry.after.applied_tags] == [bug.id, done.id]

    hook = await forum.create_webhook(name="Builds")
    sent = await hook.send("Failed", thread_name="Build 7", applied_tags=[bug], wait=True)
    assert sent.channel.id == sent.id
    found = await guild_env.bob.get(f"/channels/{forum.id}/threads/search")
    assert [message["id"] for message in found.body["first_messages"]] == [
        str(post.id),
        str(sent.id),
    ]
    assert response_errors("thread_search", found.body) == []
    assert (
        response_errors("get_channel", (await guild_env.bob.get(f"/channels/{forum.id}")).body)
        == []
    )
