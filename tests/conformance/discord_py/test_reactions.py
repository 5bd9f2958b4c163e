"""discord.py reacts, pins and purges, and gets the events of others."""

import discord
import pytest

from tests.support.conformance.discord_py import PyGuildEnv
from tests.support.samples.images import still


async def test_reactions_are_added_and_removed(guild_env: PyGuildEnv) -> None:
    bot, other = await guild_env.bot(), await guild_env.bot()
    sent = await guild_env.text(bot).send("hi")
    seen = await other.next_event("message")
    for emoji in ("👍", "❤️", "👩‍👩‍👧‍👦"):
        await sent.add_reaction(emoji)
    for emoji in ("👍", "❤️", "👩‍👩‍👧‍👦"):
        reaction, user = await other.next_event("reaction_add")
        assert (reaction.emoji, user.id) == (emoji, bot.account.id)
        assert isinstance(user, discord.Member)
    raw = await other.next_event("raw_reaction_add")
    assert raw.member is not None
    assert raw.message_author_id == bot.account.id
    assert not raw.burst
    await seen.add_reaction("👍")
    fetched = await guild_env.text(bot).fetch_message(sent.id)
    assert [(str(r.emoji), r.count, r.me) for r in fetched.reactions] == [
        ("👍", 2, True),
        ("❤️", 1, True),
        ("👩‍👩‍👧‍👦", 1, True),
    ]
    assert fetched.reactions[0].normal_count == 2
    users = {user.id async for user in fetched.reactions[0].users()}
    assert users == {bot.account.id, other.account.id}
    assert [user async for user in fetched.reactions[0].users(limit=1, after=discord.Object(1))]
    await fetched.remove_reaction("👍", guild_env.guild(bot).get_member(other.account.id))
    reaction, user = await other.next_event("reaction_remove")
    assert (reaction.emoji, user.id) == ("👍", other.account.id)
    await fetched.remove_reaction("❤️", guild_env.guild(bot).me)
    await other.next_event("reaction_remove", lambda reaction, _: reaction.emoji == "❤️")
    await fetched.clear_reaction("👍")
    assert (await other.next_event("reaction_clear_emoji")).emoji == "👍"
    await fetched.clear_reactions()
    message, gone = await other.next_event("reaction_clear")
    assert message.id == sent.id
    assert [str(reaction.emoji) for reaction in gone] == ["👩‍👩‍👧‍👦"]
    assert (await guild_env.text(bot).fetch_message(sent.id)).reactions == []


async def test_invalid_reactions_are_rejected(guild_env: PyGuildEnv) -> None:
    bot, low = await guild_env.bot(), await guild_env.bot(0)
    sent = await guild_env.text(bot).send("hi")
    with pytest.raises(discord.NotFound) as unknown:
        await sent.add_reaction("hello")
    assert unknown.value.code == 10014
    await sent.add_reaction("👍")
    message = guild_env.text(low).get_partial_message(sent.id)
    everyone = guild_env.guild(bot).default_role
    await guild_env.text(bot).set_permissions(everyone, add_reactions=False)
    await low.next_event("guild_channel_update")
    await message.add_reaction("👍")
    with pytest.raises(discord.Forbidden):
        await message.add_reaction("👎")
    with pytest.raises(discord.Forbidden):
        await message.clear_reactions()


async def test_a_bot_can_wait_for_a_reaction(guild_env: PyGuildEnv) -> None:
    bot = await guild_env.bot()
    sent = await guild_env.text(bot).send("choose")
    await guild_env.bob.put(f"/channels/{guild_env.channel_id}/messages/{sent.id}/reactions/👎/@me")
    payload = await bot.next_event("raw_reaction_add")
    assert (payload.user_id, str(payload.emoji)) == (guild_env.bob.id, "👎")
    assert payload.member == guild_env.guild(bot).get_member(guild_env.bob.id)
    reaction, _ = await bot.next_event("reaction_add")
    assert reaction.message == sent


async def test_custom_emojis_can_be_reactions(guild_env: PyGuildEnv) -> None:
    bot, other = await guild_env.bot(), await guild_env.bot()
    emoji = await guild_env.guild(bot).create_custom_emoji(name="wave", image=still())
    sent = await guild_env.text(bot).send("hi")
    for item in (emoji, str(emoji)):
        await sent.add_reaction(item)
    raw = await other.next_event("raw_reaction_add")
    assert (raw.emoji.id, raw.emoji.name, raw.emoji.animated) == (emoji.id, "wave", False)
    fetched = await guild_env.text(bot).fetch_message(sent.id)
    assert [(r.emoji, r.count) for r in fetched.reactions] == [(emoji, 1)]


async def test_messages_can_be_pinned(guild_env: PyGuildEnv) -> None:
    bot, other = await guild_env.bot(), await guild_env.bot()
    sent = await guild_env.text(bot).send("keep")
    await other.next_event("message")
    await sent.pin(reason="important")
    _, after = await other.next_event("message_edit")
    assert after.pinned
    channel, last_pin = await other.next_event("guild_channel_pins_update")
    assert channel == guild_env.text(other)
    notice = await other.next_event("message", lambda m: m.type is discord.MessageType.pins_add)
    assert notice.reference.message_id == sent.id
    assert notice.system_content
    entry = await other.next_event("audit_log_entry_create")
    assert (entry.action, entry.reason) == (discord.AuditLogAction.message_pin, "important")
    assert entry.target.id == bot.account.id
    assert (entry.extra.channel, entry.extra.message_id) == (guild_env.text(other), sent.id)
    pins = [message async for message in guild_env.text(bot).pins()]
    assert [message.id for message in pins] == [sent.id]
    assert pins[0].pinned
    assert pins[0].pinned_at == last_pin
    edited = await sent.edit(content="kept")
    assert edited.pinned
    await sent.unpin()
    _, last_pin = await other.next_event("guild_channel_pins_update")
    assert last_pin is None
    assert [message async for message in guild_env.text(bot).pins()] == []


async def test_a_purge_deletes_messages_in_bulk(guild_env: PyGuildEnv) -> None:
    bot, other = await guild_env.bot(), await guild_env.bot()
    sent = [await guild_env.text(bot).send(f"{number}") for number in range(5)]
    await other.next_event("message", lambda message: message.id == sent[-1].id)
    purged = await guild_env.text(bot).purge(limit=4, check=lambda message: message.content != "2")
    assert {message.content for message in purged} == {"4", "3", "1"}
    raw = await other.next_event("raw_bulk_message_delete")
    assert raw.message_ids == {message.id for message in purged}
    assert len(await other.next_event("bulk_message_delete")) == 3
    entry = await other.next_event("audit_log_entry_create")
    assert entry.action is discord.AuditLogAction.message_bulk_delete
    assert (entry.target.id, entry.extra.count) == (guild_env.channel_id, 3)
    left = [message.content async for message in guild_env.text(bot).history()]
    assert left == ["2", "0"]
    await guild_env.text(bot).delete_messages([sent[0], sent[1], sent[2]])
    assert (await other.next_event("raw_bulk_message_delete")).message_ids == {
        sent[0].id,
        sent[2].id,
    }
    old = discord.Object(discord.utils.time_snowflake(sent[0].created_at) - (15 * 86_400_000 << 22))
    with pytest.raises(discord.HTTPException) as refused:
        await guild_env.text(bot).delete_messages([old, sent[0]])
    assert refused.value.code == 50034
