"""discord.js manages the welcome screen, the onboarding, pauses and targeted invites."""

from tests.support.conformance.discord_js import JsGuildEnv


async def test_onboarding_and_invites(guild_env: JsGuildEnv) -> None:
    result = await guild_env.run(
        await guild_env.node(),
        """
        const welcomeChannels = [{channel, description: "Say hi", emoji: "👋"}];
        await guild.editWelcomeScreen({enabled: true, description: "Hi", welcomeChannels});
        const role = await guild.roles.create({name: "tea", permissions: []});
        const options = [{title: "Tea", emoji: "🍵", roles: [role]}];
        await guild.editOnboarding({enabled: true, prompts: [{title: "Drink?", options}]});
        const until = new Date(Date.now() + 60000);
        const paused = await guild.setIncidentActions({dmsDisabledUntil: until});
        const {code} = await channel.createInvite();
        const route = `/invites/${code}/target-users`;
        const data = Buffer.from(`user_id\\n${values.bob}\\n`);
        await client.rest.put(route, {files: [{key: "target_users_file", name: "a.csv", data}]});
        return {
          screen: (await guild.fetchWelcomeScreen()).welcomeChannels.first().description,
          role: (await guild.fetchOnboarding()).prompts.first().options.first().roles.first().name,
          paused: paused.dmsDisabledUntil.getTime() === until.getTime(),
          vanity: (await guild.fetchVanityData()).code,
          listed: Buffer.from(await client.rest.get(route)).toString().split("\\r\\n")[1],
        };
        """,
        bob=str(guild_env.bob.id),
    )
    expected = {"screen": "Say hi", "role": "tea", "paused": True, "vanity": None}
    assert result == {**expected, "listed": str(guild_env.bob.id)}
