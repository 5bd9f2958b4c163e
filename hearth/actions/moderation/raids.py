"""Raid protection for moderators: pauses of invites and DMs, the settings, and the queue."""

from collections.abc import Sequence
from typing import Any

from msgspec import UNSET
from msgspec.structs import replace

from hearth.actions.guilds.bans import remove_with_messages
from hearth.actions.guilds.raid_alarm import (
    is_alarmed,
    meter_of,
    normal_of,
    post_notice,
    queue_of,
    raise_alarm,
)
from hearth.core.errors import MISSING_PERMISSIONS, Refused, invalid_form
from hearth.core.events.guilds import GuildMemberUpdate, GuildUpdate
from hearth.core.models.audit import AuditAction
from hearth.core.models.guilds import Guild, incidents_object
from hearth.core.models.members import Hold, Member, MemberObject, member_object
from hearth.core.models.messages import Message, MessageType
from hearth.core.models.raids import (
    IncidentActions,
    IncidentsObject,
    QueueDecision,
    QueueOutcome,
    RaidProtectionObject,
    RaidProtectionPatch,
)
from hearth.core.operations import operation
from hearth.core.patch import Change, changes
from hearth.core.permissions import P, outranks
from hearth.core.raids import DAY_MS, HOUR_MS, MINUTE_MS
from hearth.core.wire import parse_timestamp, timestamp
from hearth.world.scopes import Audit, InGuild

LONGEST_PAUSE_MS = DAY_MS + 5 * MINUTE_MS
"""Maximum length of a pause: a day, and some minutes for clients whose clock is ahead."""

LOOK_BACK_MS = 10 * MINUTE_MS
"""An alarm raised by hand also holds back the people who joined this long before."""

CALM_MS = HOUR_MS
"""Time without an alarm after a moderator has let the whole queue in."""

_TIMES = {
    "invites_disabled_until": "invites_disabled_until_ms",
    "dms_disabled_until": "dms_disabled_until_ms",
    "raid_protection_until": "raid_until_ms",
}
"""The guild's fields with times, by their key in the audit log."""


@operation("PUT", "/guilds/{guild_id}/incident-actions", needs=P.MANAGE_GUILD, commits=True)
async def update_guild_incident_actions(here: InGuild, body: IncidentActions) -> IncidentsObject:
    """Pause invites or DMs between members for up to a day, or end a pause with null.

    Resuming invites also ends a raid alarm. The queue stays until a moderator decides.
    """
    before, now = here.guild, here.world.wall_ms()
    values: dict[str, Any] = {}
    for name in body.__struct_fields__:
        if (text := getattr(body, name)) is not UNSET:
            until_ms = (text and parse_timestamp(text)) or 0
            if until_ms > now + LONGEST_PAUSE_MS:
                message = "Must be at most 24 hours from now."
                raise invalid_form(((name,), "DATE_TIME_TYPE_MAX", message))
            values[_TIMES[name]] = until_ms if until_ms > now else None
    after = replace(before, **values)
    if "invites_disabled_until_ms" in values:
        if after.invites_disabled_until_ms is None:
            after = _without_alarm(here, after)
        elif after.invites_disabled_until_ms == before.raid_until_ms:
            # A client has sent back the time of the alarm, which the guild shows in this field.
            after = replace(after, invites_disabled_until_ms=before.invites_disabled_until_ms)
    if await _save(here, after):
        until_ms = max(after.invites_disabled_until_ms or 0, after.dms_disabled_until_ms or 0)
        if until_ms > now:
            await _note(here, MessageType.GUILD_INCIDENT_ALERT_MODE_ENABLED, timestamp(until_ms))
        else:
            await _note(here, MessageType.GUILD_INCIDENT_ALERT_MODE_DISABLED)
    shown = incidents_object(after)
    return shown or IncidentsObject(invites_disabled_until=None, dms_disabled_until=None)


@operation("GET", "/guilds/{guild_id}/raid-protection")
async def get_raid_protection(here: InGuild) -> RaidProtectionObject:
    """Return the settings and the state of raid protection, with KICK_MEMBERS or MANAGE_GUILD."""
    if not here.permissions & (P.KICK_MEMBERS | P.MANAGE_GUILD):
        raise Refused(MISSING_PERMISSIONS)
    return _shown(here)


@operation("PATCH", "/guilds/{guild_id}/raid-protection", needs=P.MANAGE_GUILD, commits=True)
async def update_raid_protection(here: InGuild, body: RaidProtectionPatch) -> RaidProtectionObject:
    """Change the settings of raid protection, or raise or end the alarm by hand."""
    guild, now = here.guild, here.world.wall_ms()
    if body.enabled is not UNSET:
        guild = replace(guild, raid_protection=body.enabled)
    if body.joins_per_minute is not UNSET:
        guild = replace(guild, raid_limit=body.joins_per_minute)
    await _save(here, _without_alarm(here, guild) if body.active is False else guild)
    if body.active is True and not is_alarmed(guild, now):
        await raise_alarm(here, meter_of(here).since(now - LOOK_BACK_MS), by_hand=True)
    return _shown(here)


@operation("GET", "/guilds/{guild_id}/raid-queue", needs=P.KICK_MEMBERS)
async def list_raid_queue(here: InGuild) -> list[MemberObject]:
    """Return the members who wait in the queue, the earliest first."""
    return [member_object(each, here.home.user(each.user_id)) for each in queue_of(here)]


@operation("POST", "/guilds/{guild_id}/raid-queue", needs=P.KICK_MEMBERS, commits=True)
async def decide_raid_queue(here: InGuild, body: QueueDecision) -> QueueOutcome:
    """Let members of the queue in, or remove them with their messages. Others are never touched.

    Letting the whole queue in ends the alarm. Banning also needs BAN_MEMBERS.
    """
    if body.action == "ban":
        here.require(P.BAN_MEMBERS)
    queue, now = queue_of(here), here.world.wall_ms()
    named = None if body.user_ids is None else set(body.user_ids)
    chosen = [each for each in queue if named is None or each.user_id in named]
    if body.action == "admit":
        await _admit(here, chosen)
    else:
        me = here.member
        chosen = [each for each in chosen if me is None or outranks(here.snapshot, me, each)]
        await remove_with_messages(here, chosen, ban=body.action == "ban")
    for each in chosen:
        meter_of(here).newcomers.pop(each.user_id, None)
    guild = here.guild
    if named is None and body.action == "admit" and is_alarmed(guild, now):
        guild = replace(_without_alarm(here, guild), raid_counts_from_ms=now + CALM_MS)
    elif not is_alarmed(guild, now):
        guild = _without_alarm(here, guild)
    await _save(here, guild)
    if named is None and chosen:
        false_alarm = MessageType.GUILD_INCIDENT_REPORT_FALSE_ALARM
        raid = MessageType.GUILD_INCIDENT_REPORT_RAID
        await _note(here, false_alarm if body.action == "admit" else raid)
    done = [str(each.user_id) for each in chosen]
    return QueueOutcome(user_ids=done, waiting=len(queue) - len(chosen))


async def _admit(here: InGuild, members: Sequence[Member]) -> None:
    free = [replace(each, holds=each.holds & ~Hold.QUEUE) for each in members]
    if free:
        left_queue = [Change("in_raid_queue", True, False)]
        await here.commit(
            save=free,
            audit=[Audit(AuditAction.MEMBER_UPDATE, each.user_id, left_queue) for each in free],
            tell=[GuildMemberUpdate(each) for each in free],
        )


def _without_alarm(here: InGuild, guild: Guild) -> Guild:
    """Return the guild without its alarm. The time of the raid stays while anybody waits."""
    if is_alarmed(guild, here.world.wall_ms()):
        # Otherwise the same joins would raise the next alarm.
        meter_of(here).newcomers.clear()
    detected_ms = guild.raid_detected_at_ms if queue_of(here) else None
    return replace(guild, raid_until_ms=None, raid_detected_at_ms=detected_ms)


async def _save(here: InGuild, after: Guild) -> bool:
    """Commit a guild with changed protection; return whether anything changed."""
    before = here.guild
    if after == before:
        return False
    shown = changes(before, after, ("raid_protection", "raid_limit"))
    for key, name in _TIMES.items():
        old, new = getattr(before, name), getattr(after, name)
        shown.append(Change(key, old and timestamp(old), new and timestamp(new)))
    moved = any(each.moved for each in shown)
    audit = [Audit(AuditAction.GUILD_UPDATE, after.id, shown)] if moved else []
    await here.commit(save=[after], audit=audit, tell=[GuildUpdate()])
    here.snapshot = here.home.snapshot or here.snapshot
    return True


async def _note(here: InGuild, kind: MessageType, content: str = "") -> None:
    """Tell the other moderators what the caller did, in the channel for safety alerts."""
    if here.member is not None:
        message = Message(
            id=here.world.make_id(),
            channel_id=0,
            author_id=here.member.user_id,
            type=kind,
            content=content,
        )
        await post_notice(here, (here.guild.safety_alerts_channel_id,), message)


def _shown(here: InGuild) -> RaidProtectionObject:
    guild, normal, now = here.guild, normal_of(here), here.world.wall_ms()
    limits = normal.limits(guild.raid_limit) if guild.raid_protection else None

    def ahead(wall_ms: int | None) -> str | None:
        return timestamp(wall_ms) if wall_ms is not None and wall_ms > now else None

    return RaidProtectionObject(
        enabled=guild.raid_protection,
        joins_per_minute=guild.raid_limit,
        normal=normal.peaks[0],
        limit=None if limits is None else limits[0],
        active_until=ahead(guild.raid_until_ms),
        invites_closed_until=ahead(guild.invites_disabled_until_ms),
        waiting=len(queue_of(here)),
    )
