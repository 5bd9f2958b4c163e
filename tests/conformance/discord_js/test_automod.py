"""discord.js manages automod rules."""

from tests.support.conformance.discord_js import JsGuildEnv


async def test_a_rule(guild_env: JsGuildEnv) -> None:
    result = await guild_env.run(
        await guild_env.node(),
        """
        const rules = guild.autoModerationRules;
        const made = await rules.create({
          name: "Mentions", eventType: 1, triggerType: 5, triggerMetadata: {mentionTotalLimit: 4},
          actions: [{type: 2, metadata: {channel}}], exemptChannels: [channel],
        });
        await made.setEnabled(true);
        const rule = await rules.fetch({autoModerationRule: made.id, force: true});
        const count = (await rules.fetch()).size;
        await rule.delete();
        const entry = (await guild.fetchAuditLogs({type: 142})).entries.first();
        return [rule.enabled, rule.triggerMetadata.mentionTotalLimit, count, entry.target.name];
        """,
    )
    assert result == [True, 4, 1, "Mentions"]
