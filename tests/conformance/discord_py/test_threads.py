"""discord.py starts, changes, lists and deletes threads, and follows them in its cache."""

import discord

from tests.support.conformance.discord_py import PyGuildEnv


async def test_threads_from_their_start_to_their_deletion(guild_env: PyGuildEnv) -> None:
    bot = await guild_env.bot()
    guild, channel = guild_env.guild(bot), guild_env.text(bot)
    bob = discord.Object(guild_env.bob.id)
    source = await channel.send("Tea?")
    public = await source.create_thread(name="Tea", auto_archive_duration=60)
    assert (await bot.next_event("thread_create")).id == public.id == source.id
    assert (await channel.fetch_message(source.id)).thread == public
    reported = await public.send("Green")
    heard = await bot.next_event("message", lambda message: message.id == reported.id)
    assert isinstance(heard.channel, discord.Thread)
    kinds = [item.type async for item in public.history()]
    assert kinds == [discord.MessageType.default, discord.MessageType.thread_starter_message]
    await public.leave()
    await public.join()
    hook = await channel.create_webhook(name="Builds")
    assert (await hook.send("Done", thread=public, wait=True)).channel.id == public.id

    private = await channel.create_thread(name="Aside", invitable=False)
    await private.add_user(bob)
    await bot.next_event("thread_member_join", lambda member: member.id == bob.id)
    assert (await private.fetch_member(bob.id)).thread_id == private.id
    assert len(await private.fetch_members()) == 2
    await private.remove_user(bob)
    assert (await bot.next_event("thread_member_remove")).id == bob.id
    assert await guild.active_threads() == [private, public]
    second = guild_env.guild(await guild_env.bot())
    assert {thread.name for thread in second.threads} == {"Tea", "Aside"}

    assert (await public.edit(archived=True, locked=True)).message_count == 2
    await private.edit(archived=True, reason="done")
    assert [item async for item in channel.archived_threads()] == [public]
    assert [item async for item in channel.archived_threads(private=True)] == [private]
    assert [item async for item in channel.archived_threads(private=True, joined=True)] == [private]
    entry = await anext(guild.audit_logs(action=discord.AuditLogAction.thread_update))
    assert (entry.target, entry.after.archived, entry.reason) == (private, True, "done")
    await public.delete()
    assert (await bot.next_event("raw_thread_delete")).thread_id == public.id
