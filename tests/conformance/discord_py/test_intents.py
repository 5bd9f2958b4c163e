"""Without an intent, discord.py gets neither its events nor message content."""

import discord

from tests.support.conformance.discord_py import PyGuildEnv


def without(*names: str) -> discord.Intents:
    """Return all intents but these."""
    intents = discord.Intents.all()
    for name in names:
        setattr(intents, name, False)
    return intents


async def marker(guild_env: PyGuildEnv, *bots: discord.Client) -> None:
    """Send something that every bot gets, after everything before it."""
    guild = bots[0].get_guild(guild_env.guild_id)
    assert guild is not None
    role = await guild.create_role(name="marker")
    for bot in bots:
        await bot.next_event("guild_role_create", lambda made: made.id == role.id)  # type: ignore


async def test_without_the_messages_intent_no_messages_arrive(guild_env: PyGuildEnv) -> None:
    bot = await guild_env.bot(intents=without("guild_messages"))
    sent = await guild_env.text(bot).send("nobody hears")
    await sent.edit(content="that")
    await sent.delete()
    await marker(guild_env, bot)
    assert not [name for name in bot.names() if "message" in name]


async def test_without_the_members_intent_no_member_events_arrive(guild_env: PyGuildEnv) -> None:
    bot = await guild_env.bot(intents=without("members"))
    guild_env.server.join(guild_env.guild_id, guild_env.create_user("new").name)
    bob = await guild_env.guild(bot).fetch_member(guild_env.bob.id)
    await bob.edit(nick="Bobby")
    await bob.kick()
    await marker(guild_env, bot)
    assert not [name for name in bot.names() if "member" in name]


async def test_without_the_presences_intent_no_presences_arrive(guild_env: PyGuildEnv) -> None:
    bot, received = await guild_env.bot(intents=without("presences")), await guild_env.bot()
    other = await guild_env.bot()
    await other.change_presence(status=discord.Status.dnd)
    await received.next_event("presence_update", lambda _, m: m.raw_status == "dnd")
    await marker(guild_env, bot)
    assert "presence_update" not in bot.names()
    assert guild_env.guild(bot).get_member(other.account.id).status is discord.Status.offline  # type: ignore


async def test_without_the_typing_intent_no_typing_arrives(guild_env: PyGuildEnv) -> None:
    bot, received = await guild_env.bot(intents=without("guild_typing")), await guild_env.bot()
    await guild_env.text(bot).typing()
    await received.next_event("typing")
    await marker(guild_env, bot)
    assert "typing" not in bot.names()
    assert "raw_typing" not in bot.names()


async def test_without_the_moderation_intent_no_bans_arrive(guild_env: PyGuildEnv) -> None:
    bot, received = await guild_env.bot(intents=without("moderation")), await guild_env.bot()
    await guild_env.guild(bot).create_role(name="audited")
    await received.next_event("audit_log_entry_create")
    await marker(guild_env, bot)
    assert "audit_log_entry_create" not in bot.names()


async def test_without_the_guilds_intent_no_guild_events_arrive(guild_env: PyGuildEnv) -> None:
    bot = await guild_env.bot(intents=without("guilds"))
    received = await guild_env.bot()
    assert guild_env.guild(bot).unavailable
    assert not guild_env.guild(bot).channels
    await guild_env.guild(received).create_text_channel("unheard")
    await guild_env.text(received).send("heard")
    await bot.next_event("message")
    heard = {"guild_channel_create", "guild_role_create", "guild_available", "guild_join"}
    assert not heard & set(bot.names())


async def test_without_the_content_intent_texts_are_empty(guild_env: PyGuildEnv) -> None:
    bot, received = await guild_env.bot(intents=without("message_content")), await guild_env.bot()
    embed = discord.Embed(title="secret")
    sent = await guild_env.text(received).send("secret", embed=embed)
    message = await bot.next_event("message")
    assert (message.id, message.content, message.embeds) == (sent.id, "", [])
    assert message.author.id == received.account.id
    message = await received.next_event("message")
    assert (message.content, message.embeds) == ("secret", [embed])
    await sent.edit(content="changed")
    message = await bot.next_event("raw_message_edit")
    assert (message.data["content"], message.data["embeds"]) == ("", [])


async def test_without_the_content_intent_own_messages_and_mentions_have_texts(
    guild_env: PyGuildEnv,
) -> None:
    bot = await guild_env.bot(intents=without("message_content"))
    sent = await guild_env.text(bot).send("mine", embed=discord.Embed(title="mine too"))
    own = await bot.next_event("message")
    assert (own.id, own.content, len(own.embeds)) == (sent.id, "mine", 1)
    await guild_env.say(guild_env.bob, f"<@{bot.account.id}> come")
    assert (await bot.next_event("message")).content == f"<@{bot.account.id}> come"
    await guild_env.say(guild_env.bob, "@everyone come")
    assert (await bot.next_event("message")).content == ""
    reference = {"message_id": str(sent.id)}
    await guild_env.say(guild_env.bob, "a reply pings", message_reference=reference)
    assert (await bot.next_event("message")).content == "a reply pings"


async def test_the_audit_log_reason_is_sent(guild_env: PyGuildEnv) -> None:
    bot = await guild_env.bot()
    reason = "Größe & 100 % 🔥"
    created = await guild_env.guild(bot).create_text_channel("audited", reason=reason)
    entry = await bot.next_event(
        "audit_log_entry_create", lambda e: e.action is discord.AuditLogAction.channel_create
    )
    assert (entry.reason, entry.user_id, entry.target.id) == (reason, bot.account.id, created.id)
    assert entry.after.name == "audited"
    await created.edit(name="renamed", reason="because")
    entry = await bot.next_event(
        "audit_log_entry_create", lambda e: e.action is discord.AuditLogAction.channel_update
    )
    assert (entry.before.name, entry.after.name, entry.reason) == ("audited", "renamed", "because")
    role = await guild_env.guild(bot).create_role(name="crew", reason="crew")
    await guild_env.guild(bot).get_member(guild_env.bob.id).add_roles(role, reason="earned")  # type: ignore
    entry = await bot.next_event(
        "audit_log_entry_create", lambda e: e.action is discord.AuditLogAction.member_role_update
    )
    assert (entry.reason, [given.id for given in entry.after.roles]) == ("earned", [role.id])
    await created.set_permissions(role, view_channel=True, reason="shown")
    entry = await bot.next_event(
        "audit_log_entry_create", lambda e: e.action is discord.AuditLogAction.overwrite_create
    )
    assert entry.reason == "shown"
    assert entry.extra == role
    message_id = await guild_env.say(guild_env.bob, "bad")
    await guild_env.text(bot).get_partial_message(message_id).delete()
    entry = await bot.next_event(
        "audit_log_entry_create", lambda e: e.action is discord.AuditLogAction.message_delete
    )
    assert entry.extra.count == 1
    assert entry.target.id == guild_env.bob.id
