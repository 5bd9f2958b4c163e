"""discord.py manages guilds, bans and invites, and reads the audit log."""

import discord
import pytest

from tests.support.conformance.discord_py import PyGuildEnv


async def test_ban_and_unban(guild_env: PyGuildEnv) -> None:
    bot, other = await guild_env.bot(), await guild_env.bot()
    guild = guild_env.guild(bot)
    bob = guild.get_member(guild_env.bob.id)
    assert bob is not None
    await guild.ban(bob, delete_message_seconds=86_400, reason="spam")
    _, user = await other.next_event("member_ban")
    assert user.id == guild_env.bob.id
    await other.next_event("member_remove", lambda member: member.id == guild_env.bob.id)
    ban = await guild.fetch_ban(discord.Object(guild_env.bob.id))
    assert (ban.user.id, ban.reason) == (guild_env.bob.id, "spam")
    assert [item.user.id async for item in guild.bans(limit=5)] == [guild_env.bob.id]
    (entry,) = [item async for item in guild.audit_logs(action=discord.AuditLogAction.ban)]
    assert (entry.user, entry.target, entry.reason) == (bot.user, user, "spam")
    await guild.unban(discord.Object(guild_env.bob.id))
    _, user = await other.next_event("member_unban")
    assert user.id == guild_env.bob.id
    with pytest.raises(discord.NotFound) as refused:
        await guild.fetch_ban(discord.Object(guild_env.bob.id))
    assert refused.value.code == 10026


async def test_bulk_ban(guild_env: PyGuildEnv) -> None:
    bot = await guild_env.bot()
    result = await guild_env.guild(bot).bulk_ban(
        [discord.Object(guild_env.bob.id), discord.Object(5)]
    )
    assert [item.id for item in result.banned] == [guild_env.bob.id]
    assert [item.id for item in result.failed] == [5]


async def test_prune(guild_env: PyGuildEnv) -> None:
    guild = guild_env.guild(await guild_env.bot())
    roles = [discord.Object(5), discord.Object(6)]
    assert await guild.estimate_pruned_members(days=30, roles=roles) == 0
    assert await guild.prune_members(days=1, roles=roles, reason="tidy") == 0
    assert await guild.prune_members(days=7, compute_prune_count=False) is None


async def test_invites(guild_env: PyGuildEnv) -> None:
    bot, other = await guild_env.bot(), await guild_env.bot()
    created = await guild_env.text(bot).create_invite(max_age=300, max_uses=2, unique=True)
    event = await other.next_event("invite_create")
    assert (event.code, event.max_uses, event.max_age) == (created.code, 2, 300)
    fetched = await bot.fetch_invite(created.code, with_counts=True)
    assert fetched.approximate_member_count == 4
    assert fetched.guild is not None
    assert fetched.guild.id == guild_env.guild_id
    assert [item.code for item in await guild_env.guild(bot).invites()] == [created.code]
    (listed,) = await guild_env.text(bot).invites()
    assert (listed.uses, listed.inviter) == (0, bot.user)
    await created.delete()
    assert (await other.next_event("invite_delete")).code == created.code
    with pytest.raises(discord.NotFound) as refused:
        await bot.fetch_invite(created.code)
    assert refused.value.code == 10006


async def test_guild_preview(guild_env: PyGuildEnv) -> None:
    bot = await guild_env.bot()
    preview = await bot.fetch_guild_preview(guild_env.guild_id)
    assert (preview.id, preview.name) == (guild_env.guild_id, guild_env.guild(bot).name)
    assert preview.approximate_member_count == guild_env.guild(bot).member_count
    with pytest.raises(discord.NotFound) as refused:
        await bot.fetch_guild_preview(guild_env.guild_id + 1)
    assert refused.value.code == 10004


async def test_a_guild_can_be_edited(guild_env: PyGuildEnv) -> None:
    bot, other = await guild_env.bot(), await guild_env.bot()
    channel = guild_env.text(bot)
    edited = await guild_env.guild(bot).edit(
        name="Forest",
        description="trees",
        system_channel=channel,
        system_channel_flags=discord.SystemChannelFlags(join_notifications=False),
        verification_level=discord.VerificationLevel.low,
        explicit_content_filter=discord.ContentFilter.all_members,
        default_notifications=discord.NotificationLevel.only_mentions,
        preferred_locale=discord.Locale.german,
        rules_channel=channel,
        public_updates_channel=channel,
        community=True,
        invites_disabled=True,
        afk_timeout=900,
    )
    before, after = await other.next_event("guild_update")
    assert (before.name, after.name) == ("Den", "Forest")
    assert after.system_channel is not None
    assert not after.system_channel_flags.join_notifications
    assert {*edited.features} == {"COMMUNITY", "INVITES_DISABLED"}
    assert after.preferred_locale is discord.Locale.german
    assert after.afk_timeout == 900
    (entry,) = [item async for item in guild_env.guild(bot).audit_logs(limit=1)]
    assert entry.action is discord.AuditLogAction.guild_update
    assert entry.changes.after.name == "Forest"


async def test_roles_and_channels_can_be_moved(guild_env: PyGuildEnv) -> None:
    bot = await guild_env.bot()
    guild = guild_env.guild(bot)
    first = await guild.create_role(name="first")
    second = await guild.create_role(name="second")
    top = guild.me.top_role.position
    assert top == 1
    everyone = {role.id for role in await guild.edit_role_positions({first: 1, second: 1})}
    assert {first.id, second.id} <= everyone
    category = await guild.create_category("rooms")
    channel = await guild.create_text_channel("talk")
    await channel.move(end=True, category=category, sync_permissions=True)
    assert (await bot.fetch_channel(channel.id)).category_id == category.id  # type: ignore


async def test_members_are_fetched_and_searched(guild_env: PyGuildEnv) -> None:
    bot = await guild_env.bot()
    guild = guild_env.guild(bot)
    ids = [member.id async for member in guild.fetch_members(limit=None)]
    assert sorted(ids) == sorted([guild_env.ann.id, guild_env.bob.id, bot.account.id])
    assert [m.id for m in await guild.query_members(guild_env.bob.name)] == [guild_env.bob.id]
    await guild.me.edit(nick="Robot")
    assert (await guild.fetch_member(bot.account.id)).nick == "Robot"


async def test_a_bot_can_leave_a_guild(guild_env: PyGuildEnv) -> None:
    bot = await guild_env.bot()
    await guild_env.guild(bot).leave()
    assert (await bot.next_event("guild_remove")).id == guild_env.guild_id
    assert not bot.guilds
