"""Raises the alarm of a raid: holds its newcomers back and alerts the moderators."""

import logging
from contextlib import suppress

from msgspec.structs import replace

from hearth.core.errors import UNAUTHORIZED, Refused
from hearth.core.events.guilds import GuildMemberUpdate, GuildUpdate
from hearth.core.events.messages import MessageCreate
from hearth.core.languages.choose import texts_in
from hearth.core.models.audit import AuditAction
from hearth.core.models.channels import TEXT_CHANNELS
from hearth.core.models.guilds import Guild
from hearth.core.models.members import Hold, Member
from hearth.core.models.messages import Message, MessageType, Via
from hearth.core.operations import operation
from hearth.core.patch import Change
from hearth.core.permissions import P, resolve
from hearth.core.ports.message_log import Entry, Kind
from hearth.core.raids import HOUR_MS, JoinMeter, Normal, measure
from hearth.core.record import encode
from hearth.core.wire import timestamp
from hearth.world.scopes import Audit, InGuild

logger = logging.getLogger(__name__)

ALARM_MS = HOUR_MS
"""Time for which newcomers wait in the queue after an alarm."""

MODERATES = P.ADMINISTRATOR | P.KICK_MEMBERS
"""Each of these permissions lets a member decide about the queue."""

SENDER = "Hearth"
"""The name above an alert."""


def is_alarmed(guild: Guild, wall_ms: int) -> bool:
    """Return whether newcomers go to the queue now."""
    return (guild.raid_until_ms or 0) > wall_ms


def meter_of(here: InGuild) -> JoinMeter:
    """Return the recent joins of the guild. Only its owner process counts them."""
    if here.home.joins is None:
        here.home.joins = JoinMeter()
    return here.home.joins


def normal_of(here: InGuild) -> Normal:
    """Return the guild's normal, which is measured at most once an hour."""
    meter, now = meter_of(here), here.world.wall_ms()
    if meter.normal is None or meter.normal.wall_ms < now - HOUR_MS:
        members = here.snapshot.members.values()
        meter.normal = measure((each.joined_at_ms for each in members), now)
    return meter.normal


def queue_of(here: InGuild) -> list[Member]:
    """Return the members who wait in the queue, the earliest first."""
    found = [each for each in here.snapshot.members.values() if each.holds & Hold.QUEUE]
    return sorted(found, key=lambda each: (each.joined_at_ms, each.user_id))


def waiting_in(here: InGuild) -> int:
    """Return how many newcomers of the last hour wait, without a look at every member."""
    members = here.snapshot.members
    recent = [members[each] for each in meter_of(here).newcomers if each in members]
    return len([each for each in recent if each.holds & Hold.QUEUE])


async def count_join(here: InGuild, user_id: int) -> bool:
    """Count a person who is about to join; return whether the person must wait in the queue."""
    now = here.world.wall_ms()
    if now >= (here.guild.raid_counts_from_ms or 0) or is_alarmed(here.guild, now):
        meter_of(here).note_join(user_id, now)
        await _judge(here)
    return is_alarmed(here.guild, now)


@operation(name="judge_newcomers", commits=True)
async def judge_newcomers(here: InGuild) -> None:
    """Raise the alarm if the people who just joined write too much."""
    if here.who.kind != "system":
        raise Refused(UNAUTHORIZED)
    await _judge(here)


async def _judge(here: InGuild) -> None:
    guild, now = here.guild, here.world.wall_ms()
    if not guild.raid_protection or is_alarmed(guild, now):
        return
    limits = normal_of(here).limits(guild.raid_limit)
    suspects = [] if limits is None else meter_of(here).suspects(limits, now)
    if suspects:
        logger.warning("raid detected guild=%d joins=%d", guild.id, len(suspects))
        await raise_alarm(here, suspects)
        await _alert(here, len(suspects))


async def raise_alarm(here: InGuild, suspects: list[int], *, by_hand: bool = False) -> None:
    """Send newcomers to the queue for an hour, beginning with `suspects`."""
    snapshot, now = here.snapshot, here.world.wall_ms()
    guild = replace(here.guild, raid_detected_at_ms=now, raid_until_ms=now + ALARM_MS)
    present = [snapshot.members[each] for each in suspects if each in snapshot.members]
    held = [
        replace(each, holds=each.holds | Hold.QUEUE)
        for each in present
        if not resolve(snapshot, each, None, now) & MODERATES
    ]
    change = Change("raid_protection_until", None, timestamp(now + ALARM_MS))
    await here.commit(
        save=[guild, *held],
        # An automatic alarm has no entry, which would name the last newcomer as its cause.
        audit=[Audit(AuditAction.GUILD_UPDATE, guild.id, [change])] if by_hand else [],
        tell=[GuildUpdate(), *(GuildMemberUpdate(each) for each in held)],
    )
    here.snapshot = here.home.snapshot or snapshot


async def _alert(here: InGuild, joins: int) -> None:
    """Mention the moderators in a message, so that their devices notify them."""
    guild = here.guild
    if "RAID_ALERTS_DISABLED" in guild.features:
        return
    roles = tuple(
        role.id
        for role in here.snapshot.roles.values()
        if role.permissions & MODERATES and not role.managed and role.id != guild.id
    )
    names = " ".join([f"<@{guild.owner_id}>", *(f"<@&{each}>" for each in roles[:50])])
    text = texts_in(guild.preferred_locale).raid_alert.format(count=joins)
    places = guild.safety_alerts_channel_id, guild.public_updates_channel_id
    await post_notice(
        here,
        (*places, guild.system_channel_id),
        Message(
            id=here.world.make_id(),
            channel_id=0,
            author_id=guild.id,
            type=MessageType.DEFAULT,
            content=f"{text}\n{names}",
            mentions=(guild.owner_id,),
            mention_roles=roles[:50],
            via=Via(guild.id, name=SENDER),
        ),
    )


async def post_notice(here: InGuild, places: tuple[int | None, ...], message: Message) -> None:
    """Post a message in the first of these channels that exists, if there is one."""
    channels = (here.snapshot.channels.get(each or 0) for each in places)
    channel = next((each for each in channels if each and each.type in TEXT_CHANNELS), None)
    if channel is not None:
        message = replace(message, channel_id=channel.id)
        entry = Entry(Kind.CREATE, channel.id, message.id, encode(message))
        with suppress(Refused):  # With a full disk, the protection works without its notice.
            await here.world.post(here.home, entry, MessageCreate(message))
