"""discord.py uses scheduled events, templates and the widget."""

from datetime import UTC, datetime, timedelta

import discord

from tests.conformance.discord_py.conftest import PyGuildEnv
from tests.support.samples.images import still

START = datetime(2070, 1, 1, 10, tzinfo=UTC)


async def test_an_event_is_scheduled_attended_and_ended(guild_env: PyGuildEnv) -> None:
    bot = await guild_env.bot()
    guild = guild_env.guild(bot)
    made = await guild.create_scheduled_event(
        name="Picnic",
        start_time=START,
        end_time=START + timedelta(hours=1),
        entity_type=discord.EntityType.external,
        location="Park",
        privacy_level=discord.PrivacyLevel.guild_only,
        image=still("png"),
    )
    told = await bot.next_event("scheduled_event_create")
    assert (told.id, told.location, told.creator) == (made.id, "Park", bot.user)
    assert made.cover_image is not None
    assert (await made.cover_image.read()).startswith(b"\x89PNG")
    await guild_env.ann.call("PUT", f"/guilds/{guild.id}/scheduled-events/{made.id}/users/@me")
    _, user = await bot.next_event("scheduled_event_user_add")
    assert [each.id async for each in made.users()] == [user.id]
    assert [each.user_count for each in await guild.fetch_scheduled_events()] == [1]
    invite = await guild_env.text(bot).create_invite()
    linked = await bot.fetch_invite(invite.code, scheduled_event_id=made.id)
    assert linked.scheduled_event is not None
    assert linked.scheduled_event.start_time == START
    await (await made.start()).end()
    assert (await guild.fetch_scheduled_event(made.id)).status is discord.EventStatus.completed
    await made.delete()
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
    await guest.next_event("scheduled_event_delete", lambda each: each.name == "unheard")
    assert "scheduled_event_update" not in guest.names()


async def test_templates_and_the_widget(guild_env: PyGuildEnv) -> None:
    bot = await guild_env.bot()
    guild = guild_env.guild(bot)
    made = await guild.create_template(name="Club")
    await (await made.edit(description="For clubs")).sync()
    found = await bot.fetch_template(made.code)
    assert (found.description, len(found.source_guild.channels)) == ("For clubs", 4)
    assert [each.code for each in await guild.templates()] == [made.code]
    await made.delete()
    await guild.edit_widget(enabled=True, channel=guild_env.text(bot))
    widget = await guild.widget()
    assert bot.user is not None
    assert bot.user.name in [member.name for member in widget.members]
    assert widget.invite_url is not None
    invite = await bot.fetch_invite(widget.invite_url.rpartition("/")[2])
    assert invite.channel is not None
    assert invite.channel.id == guild_env.text(bot).id
