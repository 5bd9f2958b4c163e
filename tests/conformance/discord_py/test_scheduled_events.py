"""discord.py uses scheduled events, templates and the widget."""

from datetime import UTC, datetime, timedelta

import discord

from tests.support.conformance.discord_py import PyGuildEnv
from tests.support.samples.images import still

START = datetime(2070, 1, 1, 10, tzinfo=UTC)


async def test_an_event_is_scheduled_attended_and_ended(guild_env: PyGuildEnv) -> None:
    bot = await guild_env.bot()
    guild = guild_env.guild(bot)
    created = await guild.create_scheduled_event(
        name="Picnic",
        start_time=START,
        end_time=START + timedelta(hours=1),
        entity_type=discord.EntityType.external,
        location="Park",
        privacy_level=discord.PrivacyLevel.guild_only,
        image=still("png"),
    )
    event = await bot.next_event("scheduled_event_create")
    assert (event.id, event.location, event.creator) == (created.id, "Park", bot.user)
    assert created.cover_image is not None
    assert (await created.cover_image.read()).startswith(b"\x89PNG")
    await guild_env.ann.call("PUT", f"/guilds/{guild.id}/scheduled-events/{created.id}/users/@me")
    _, user = await bot.next_event("scheduled_event_user_add")
    assert [item.id async for item in created.users()] == [user.id]
    assert [item.user_count for item in await guild.fetch_scheduled_events()] == [1]
    invite = await guild_env.text(bot).create_invite()
    linked = await bot.fetch_invite(invite.code, scheduled_event_id=created.id)
    assert linked.scheduled_event is not None
    assert linked.scheduled_event.start_time == START
    await (await created.start()).end()
    assert (await guild.fetch_scheduled_event(created.id)).status is discord.EventStatus.completed
    await created.delete()
    await bot.next_event("scheduled_event_delete")


async def test_events_come_and_go_with_the_visibility_of_their_channel(
    guild_env: PyGuildEnv,
) -> None:
    host = await guild_env.bot()
    guild = guild_env.guild(host)
    hidden = {guild.default_role: discord.PermissionOverwrite(view_channel=False)}
    rooms = [
        await guild.create_voice_channel("open"),
        await guild.create_voice_channel("secret", overwrites=hidden),
    ]
    level = discord.PrivacyLevel.guild_only
    shown, secret = [
        await guild.create_scheduled_event(
            name=room.name, start_time=START, channel=room, privacy_level=level
        )
        for room in rooms
    ]
    guest = await guild_env.bot(permissions=0)
    assert [event.name for event in guild_env.guild(guest).scheduled_events] == ["open"]
    await secret.edit(name="unheard", channel=rooms[1])
    await shown.edit(name="moved", channel=rooms[1])
    assert (await guest.next_event("scheduled_event_delete")).name == "open"
    await rooms[1].edit(overwrites={})
    for name in ("moved", "unheard"):
        assert (await guest.next_event("scheduled_event_create")).name == name
    await rooms[1].delete()
    await guest.next_event("scheduled_event_delete", lambda item: item.name == "unheard")
    assert "scheduled_event_update" not in guest.names()


async def test_templates_and_the_widget(guild_env: PyGuildEnv) -> None:
    bot = await guild_env.bot()
    guild = guild_env.guild(bot)
    created = await guild.create_template(name="Club")
    await (await created.edit(description="For clubs")).sync()
    found = await bot.fetch_template(created.code)
    assert (found.description, len(found.source_guild.channels)) == ("For clubs", 4)
    assert [item.code for item in await guild.templates()] == [created.code]
    await created.delete()
    await guild.edit_widget(enabled=True, channel=guild_env.text(bot))
    widget = await guild.widget()
    assert bot.user is not None
    assert bot.user.name in [member.name for member in widget.members]
    assert widget.invite_url is not None
    invite = await bot.fetch_invite(widget.invite_url.rpartition("/")[2])
    assert invite.channel is not None
    assert invite.channel.id == guild_env.text(bot).id
