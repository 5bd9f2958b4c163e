"""discord.py manages webhooks, and posts through them."""

import io

import discord

from tests.support.conformance.discord_py import PyGuildEnv
from tests.support.samples.images import still


async def test_a_webhook_from_its_creation_to_its_deletion(guild_env: PyGuildEnv) -> None:
    bot = await guild_env.bot()
    guild, channel = guild_env.guild(bot), guild_env.text(bot)
    created = await channel.create_webhook(name="Builds", avatar=still())
    assert await bot.next_event("webhooks_update") == channel
    assert (
        await channel.webhooks() == await guild.webhooks() == [await bot.fetch_webhook(created.id)]
    )
    assert (await created.edit(name="Deploys", reason="clearer")).name == "Deploys"
    entry = await anext(guild.audit_logs(action=discord.AuditLogAction.webhook_update))
    assert (entry.target, entry.after.name, entry.reason) == (created, "Deploys", "clearer")

    assert created.token is not None
    hook = discord.Webhook.partial(created.id, created.token, client=bot)
    assert (await hook.fetch(prefer_auth=False)).avatar == created.avatar
    assert (await hook.edit(name="Own", prefer_auth=False)).name == "Own"
    file = discord.File(io.BytesIO(b"log"), "a.txt")
    sent = await hook.send("Start", username="CI", file=file, wait=True)
    heard = await bot.next_event("message", lambda message: message.id == sent.id)
    assert (heard.webhook_id, heard.author.name, heard.author.bot) == (created.id, "CI", True)
    assert await heard.author.avatar.read()
    await sent.edit(content="Done", attachments=[])
    fetched = await hook.fetch_message(sent.id)
    assert (fetched.content, fetched.attachments) == ("Done", [])
    await fetched.delete()
    await hook.delete(prefer_auth=False)
    await (await channel.create_webhook(name="Other")).delete()
    assert await channel.webhooks() == []
