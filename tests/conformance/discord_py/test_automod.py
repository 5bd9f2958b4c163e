"""discord.py manages automod rules, and hears of their actions."""

from datetime import timedelta

import discord

from tests.support.conformance.discord_py import PyGuildEnv


async def test_a_rule_and_its_actions(guild_env: PyGuildEnv) -> None:
    without_content = discord.Intents.all()
    without_content.message_content = False
    bot, blind = await guild_env.bot(), await guild_env.bot(intents=without_content)
    guild, text = guild_env.guild(bot), guild_env.text(bot)
    actions = [
        discord.AutoModRuleAction(custom_message="No cats"),
        discord.AutoModRuleAction(channel_id=text.id),
        discord.AutoModRuleAction(duration=timedelta(minutes=1)),
    ]
    rule = await guild.create_automod_rule(
        name="Cats",
        event_type=discord.AutoModRuleEventType.message_send,
        trigger=discord.AutoModTrigger(keyword_filter=["cat*"], regex_patterns=["d.g"]),
        actions=actions,
    )
    assert (await bot.next_event("automod_rule_create")).id == rule.id
    await rule.edit(enabled=True)
    assert (await bot.next_event("automod_rule_update")).enabled
    assert (await guild.fetch_automod_rule(rule.id)).trigger.regex_patterns == ["d.g"]
    assert [item.id for item in await guild.fetch_automod_rules()] == [rule.id]

    refused = await guild_env.bob.post(f"/channels/{text.id}/messages", {"content": "my cats"})
    assert (refused.code, refused.body["message"]) == (200000, "No cats")
    done = [await bot.next_event("automod_action") for _ in actions]
    assert {(item.content, item.matched_keyword) for item in done} == {("my cats", "cat*")}
    alert = await text.fetch_message(done[1].alert_system_message_id)
    assert (alert.type, alert.author.id) == (
        discord.MessageType.auto_moderation_action,
        guild_env.bob.id,
    )
    blank = await blind.next_event("automod_action")
    assert (blank.content, blank.matched_content) == ("", None)

    await rule.delete()
    assert (await bot.next_event("automod_rule_delete")).name == "Cats"
    entries = [item async for item in guild.audit_logs(limit=6)]
    assert [entry.action.value for entry in entries] == [142, 145, 144, 143, 141, 140]
    assert (entries[3].extra.channel, entries[4].after.enabled) == (text, True)
    assert entries[5].after.trigger.keyword_filter == ["cat*"]
