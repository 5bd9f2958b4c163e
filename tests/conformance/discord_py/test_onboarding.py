"""discord.py manages the welcome screen, the onboarding, the vanity URL and pauses."""

from datetime import timedelta

import discord

from tests.support.conformance.discord_py import PyGuildEnv


async def test_onboarding_and_invites(guild_env: PyGuildEnv) -> None:
    bot = await guild_env.bot()
    guild, text = guild_env.guild(bot), guild_env.text(bot)
    sign = discord.WelcomeChannel(channel=text, description="Say hi", emoji="👋")
    await guild.edit_welcome_screen(description="Hi", welcome_channels=[sign], enabled=True)
    screen = await guild.welcome_screen()
    assert (screen.description, str(screen.welcome_channels[0].emoji)) == ("Hi", "👋")

    role = await guild.create_role(name="tea", permissions=discord.Permissions.none())
    option = discord.OnboardingPromptOption(title="Tea", emoji="🍵", roles=[role])
    kind = discord.OnboardingPromptType.multiple_choice
    prompt = discord.OnboardingPrompt(type=kind, title="Drink?", options=[option])
    await guild.edit_onboarding(prompts=[prompt], default_channels=[text], enabled=True)
    onboarding = await guild.onboarding()
    assert onboarding.prompts[0].options[0].role_ids == {role.id}

    until = discord.utils.utcnow().replace(microsecond=0) + timedelta(hours=1)
    edited = await guild.edit(vanity_code=f"den{guild.id}", invites_disabled_until=until)
    assert edited.vanity_url_code == f"den{guild.id}"
    assert (await bot.fetch_guild(guild.id)).invites_paused_until == until
    invite = await guild.vanity_invite()
    assert invite is not None
    assert (invite.code, invite.uses) == (f"den{guild.id}", 0)
    actions = [entry.action async for entry in guild.audit_logs() if entry.changes]
    assert discord.AuditLogAction.onboarding_update in actions
