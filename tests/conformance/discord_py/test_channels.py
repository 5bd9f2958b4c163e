"""discord.py creates, changes and deletes channels and their overwrites."""

import discord
import pytest

from tests.support.conformance.discord_py import PyGuildEnv

VIEW_SEND = 1 << 10 | 1 << 11


async def test_a_text_channel_is_created_changed_and_deleted(guild_env: PyGuildEnv) -> None:
    bot, other = await guild_env.bot(), await guild_env.bot()
    created = await guild_env.guild(bot).create_text_channel(
        "plans", topic="What next", slowmode_delay=5, nsfw=True, default_auto_archive_duration=60
    )
    assert (created.name, created.topic, created.slowmode_delay, created.nsfw) == (
        "plans",
        "What next",
        5,
        True,
    )
    assert created.default_auto_archive_duration == 60
    assert created.category is None
    event = await other.next_event("guild_channel_create")
    assert (event.id, event.topic) == (created.id, "What next")
    edited = await created.edit(name="done", topic=None, slowmode_delay=0, nsfw=False)
    assert edited is not None
    assert (edited.name, edited.slowmode_delay, edited.nsfw) == ("done", 0, False)
    assert not edited.topic
    before, after = await other.next_event("guild_channel_update")
    assert (before.name, after.name) == ("plans", "done")
    await created.delete()
    assert (await other.next_event("guild_channel_delete")).id == created.id
    assert guild_env.guild(other).get_channel(created.id) is None
    with pytest.raises(discord.NotFound) as refused:
        await created.send("too late")
    assert refused.value.code == 10003


async def test_voice_channels_and_categories_are_created(guild_env: PyGuildEnv) -> None:
    bot, other = await guild_env.bot(), await guild_env.bot()
    category = await guild_env.guild(bot).create_category("Talks")
    assert (await other.next_event("guild_channel_create")).id == category.id
    voice = await category.create_voice_channel("Stage", bitrate=96000, user_limit=7)
    assert (voice.bitrate, voice.user_limit, voice.category) == (96000, 7, category)
    event = await other.next_event("guild_channel_create")
    assert event.category == guild_env.guild(other).get_channel(category.id)
    text = await category.create_text_channel("notes")
    assert [channel.name for channel in category.channels] == ["notes", "Stage"]
    reported = await voice.send("in the voice channel's chat")
    assert reported.channel == voice
    edited = await voice.edit(name="Hall", bitrate=64000, user_limit=0)
    assert edited is not None
    assert (edited.name, edited.bitrate, edited.user_limit) == ("Hall", 64000, 0)
    moved = await text.edit(category=None)
    assert moved is not None
    assert moved.category is None
    await text.edit(category=category)
    await category.delete()
    await other.next_event("guild_channel_delete")
    there = guild_env.guild(other).get_channel(voice.id)
    assert there is not None
    assert there.category is None


async def test_a_channel_in_a_category_copies_its_overwrites(guild_env: PyGuildEnv) -> None:
    bot = await guild_env.bot()
    guild = guild_env.guild(bot)
    hidden = {guild.default_role: discord.PermissionOverwrite(view_channel=False)}
    category = await guild.create_category("Hidden", overwrites=hidden)
    text = await category.create_text_channel("inside")
    assert text.overwrites == category.overwrites == hidden
    assert text.permissions_synced
    await text.set_permissions(guild.default_role, view_channel=True)
    await bot.next_event("guild_channel_update", lambda _, after: after.id == text.id)
    assert not text.permissions_synced
    await text.edit(sync_permissions=True)
    await bot.next_event("guild_channel_update", lambda _, after: after.id == text.id)
    assert text.overwrites == hidden


async def test_a_clone_copies_all_settings(guild_env: PyGuildEnv) -> None:
    bot = await guild_env.bot()
    guild = guild_env.guild(bot)
    overwrites = {
        guild.default_role: discord.PermissionOverwrite(send_messages=False),
        guild.me: discord.PermissionOverwrite(send_messages=True, attach_files=False),
    }
    created = await guild.create_text_channel("one", topic="Both", overwrites=overwrites)
    cloned = await created.clone(name="two")
    assert cloned.id != created.id
    assert (cloned.name, cloned.topic) == ("two", "Both")
    assert cloned.overwrites == created.overwrites == overwrites


async def test_overwrites_are_set_and_deleted(guild_env: PyGuildEnv) -> None:
    bot, other = await guild_env.bot(), await guild_env.bot(VIEW_SEND)
    channel = guild_env.text(bot)
    bob = guild_env.guild(bot).get_member(guild_env.bob.id)
    assert bob is not None
    await channel.set_permissions(bob, send_messages=False, embed_links=True, reason="Loud")
    before, after = await other.next_event("guild_channel_update")
    assert before.overwrites == {}
    seen = after.overwrites_for(bob)
    assert (seen.send_messages, seen.embed_links, seen.view_channel) == (False, True, None)
    response = await guild_env.bob.post(f"/channels/{channel.id}/messages", {"content": "x"})
    assert (response.status, response.code) == (403, 50013)
    there = guild_env.guild(other).get_member(guild_env.bob.id)
    assert there is not None
    assert not guild_env.text(other).permissions_for(there).send_messages
    await channel.set_permissions(bob, overwrite=None)
    await other.next_event("guild_channel_update")
    assert guild_env.text(other).overwrites == {}
    await guild_env.say(guild_env.bob, "again")
    with pytest.raises(discord.Forbidden) as refused:
        await guild_env.text(other).set_permissions(there, send_messages=False)
    assert refused.value.code == 50013


async def test_losing_access_to_a_channel_comes_before_other_events(guild_env: PyGuildEnv) -> None:
    bot = await guild_env.bot()
    role = await guild_env.guild(bot).create_role(name="eyes")
    channel = await guild_env.guild(bot).create_text_channel(
        "hidden",
        overwrites={
            guild_env.guild(bot).default_role: discord.PermissionOverwrite(view_channel=False),
            role: discord.PermissionOverwrite(view_channel=True),
        },
    )
    other = await guild_env.bot(VIEW_SEND)
    assert guild_env.guild(other).get_channel(channel.id) is None
    member = guild_env.guild(bot).get_member(other.account.id)
    if member is None:
        member = await guild_env.guild(bot).fetch_member(other.account.id)
    await member.add_roles(role)
    assert (await other.next_event("guild_channel_create")).id == channel.id
    await channel.send("welcome")
    assert (await other.next_event("message")).content == "welcome"
    await member.remove_roles(role)
    assert (await other.next_event("guild_channel_delete")).id == channel.id
    await channel.send("gone")
    await guild_env.say(guild_env.ann, "marker")
    assert (await other.next_event("message")).content == "marker"


async def test_invalid_channels_are_rejected(guild_env: PyGuildEnv) -> None:
    bot = await guild_env.bot(VIEW_SEND)
    guild = guild_env.guild(bot)
    with pytest.raises(discord.Forbidden) as refused:
        await guild.create_text_channel("no")
    assert (refused.value.status, refused.value.code) == (403, 50013)
    with pytest.raises(discord.Forbidden) as refused:
        await guild_env.text(bot).edit(name="no")
    assert refused.value.code == 50013
    able = await guild_env.bot()
    with pytest.raises(discord.HTTPException) as invalid:
        await guild_env.guild(able).create_text_channel("x" * 101)
    assert (invalid.value.status, invalid.value.code) == (400, 50035)
    assert "name" in invalid.value.text


async def test_typing_is_announced(guild_env: PyGuildEnv) -> None:
    bot, other = await guild_env.bot(), await guild_env.bot()
    async with guild_env.text(bot).typing():
        channel, user, when = await other.next_event("typing")
    assert channel == guild_env.text(other)
    assert user.id == bot.account.id
    assert abs((discord.utils.utcnow() - when).total_seconds()) < 60
    raw = await other.next_event("raw_typing")
    assert raw.guild_id == guild_env.guild_id
