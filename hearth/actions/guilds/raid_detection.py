"""Raid detection: queues new members and alerts the moderators."""

import logging
from contextlib import suppress

from msgspec.structs import replace

from hearth.core.cooldowns import cooldown_left_ms
from hearth.core.errors import UNAUTHORIZED, ApiError
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.guilds.channels import TEXT_CHANNELS
from hearth.core.guilds.events import GuildMemberUpdate, GuildUpdate
from hearth.core.guilds.member_table import scan_join_times, scan_traits
from hearth.core.guilds.members import Hold, Member
from hearth.core.guilds.models import Guild
from hearth.core.i18n.negotiation import get_translations
from hearth.core.i18n.texts import pluralize
from hearth.core.messages.events import MessageCreate
from hearth.core.messages.log import EntryKind, LogEntry
from hearth.core.messages.models import Message, MessageType, WebhookOrigin
from hearth.core.messages.record import encode_record
from hearth.core.moderation.raid_detection import (
    HOUR_MS,
    JoinBaseline,
    JoinMeter,
    measure_join_baseline,
)
from hearth.core.operations import operation
from hearth.core.patch import FieldChange
from hearth.core.permissions import P, resolve_permissions
from hearth.core.serialization import timestamp
from hearth.runtime.scopes import AuditDraft, GuildScope

logger = logging.getLogger(__name__)

ALARM_DURATION_MS = HOUR_MS
"""How long newcomers wait in the queue after an alarm."""

ALARM_COOLDOWN_MS = HOUR_MS
"""How long alarms are suppressed after a moderator admits the whole queue."""

RAID_MODERATOR_PERMISSIONS = P.ADMINISTRATOR | P.KICK_MEMBERS
"""Either permission lets a member manage the raid queue."""

ALERT_SENDER_NAME = "Hearth"
"""The name above an alert."""


def is_raid_active(guild: Guild, wall_ms: int) -> bool:
    """Return whether newcomers go to the queue now."""
    return (guild.raid_until_ms or 0) > wall_ms


def get_join_meter(scope: GuildScope) -> JoinMeter:
    """Return the guild's recent joins. Only the leader counts them."""
    if scope.aggregate.joins is None:
        scope.aggregate.joins = JoinMeter()
    return scope.aggregate.joins


def get_join_baseline(scope: GuildScope) -> JoinBaseline:
    """Return the guild's normal join rate, recomputed at most hourly."""
    meter, now = get_join_meter(scope), scope.runtime.wall_ms()
    if meter.baseline is None or not cooldown_left_ms(meter.baseline.wall_ms, HOUR_MS, now):
        meter.baseline = measure_join_baseline(scan_join_times(scope.snapshot.members), now)
    return meter.baseline


def queued_members(scope: GuildScope) -> list[Member]:
    """Return the members who wait in the queue, earliest first."""
    members = scope.snapshot.members
    queued = [members[i] for i, traits in scan_traits(members) if traits.holds & Hold.QUEUE]
    return sorted(queued, key=lambda member: (member.joined_at_ms, member.user_id))


def count_queued_members(scope: GuildScope) -> int:
    """Count the queued members who joined in the last hour, without scanning all members."""
    members = scope.snapshot.members
    recent = [
        members[newcomer] for newcomer in get_join_meter(scope).newcomers if newcomer in members
    ]
    return len([newcomer for newcomer in recent if newcomer.holds & Hold.QUEUE])


async def count_join(scope: GuildScope, user_id: int) -> bool:
    """Count a user who is about to join; return whether the user must wait in the queue."""
    now = scope.runtime.wall_ms()
    admitted_at_ms = (scope.guild.raid_counts_from_ms or 0) - ALARM_COOLDOWN_MS
    is_paused = cooldown_left_ms(admitted_at_ms, ALARM_COOLDOWN_MS, now) > 0
    if not is_paused or is_raid_active(scope.guild, now):
        get_join_meter(scope).record_join(user_id, now)
        await _detect_raid(scope)
    return is_raid_active(scope.guild, now)


@operation(lock="call")
async def judge_newcomers(scope: GuildScope) -> None:
    """Raise the alarm if the users who just joined write too much."""
    if scope.caller.kind != "system":
        raise ApiError(UNAUTHORIZED)
    await _detect_raid(scope)


async def _detect_raid(scope: GuildScope) -> None:
    guild, now = scope.guild, scope.runtime.wall_ms()
    if not guild.raid_protection or is_raid_active(guild, now):
        return
    limits = get_join_baseline(scope).limits(guild.raid_limit)
    suspects = get_join_meter(scope).find_suspects(limits, now)
    if suspects:
        logger.warning("raid detected guild=%d joins=%d", guild.id, len(suspects))
        await raise_alarm(scope, suspects)
        await _alert_moderators(scope, len(suspects))


async def raise_alarm(scope: GuildScope, suspects: list[int], *, manual: bool = False) -> None:
    """Send newcomers to the queue for an hour, beginning with `suspects`."""
    snapshot, now = scope.snapshot, scope.runtime.wall_ms()
    guild = replace(scope.guild, raid_detected_at_ms=now, raid_until_ms=now + ALARM_DURATION_MS)
    present = [snapshot.members[suspect] for suspect in suspects if suspect in snapshot.members]
    held = [
        replace(newcomer, holds=newcomer.holds | Hold.QUEUE)
        for newcomer in present
        if not resolve_permissions(snapshot, newcomer, None, now) & RAID_MODERATOR_PERMISSIONS
    ]
    change = FieldChange("raid_protection_until", None, timestamp(now + ALARM_DURATION_MS))
    await scope.commit(
        save=[guild, *held],
        # An automatic alarm gets no audit entry, because that would blame the last user to join.
        audit=[AuditDraft(AuditAction.GUILD_UPDATE, guild.id, [change])] if manual else [],
        events=[GuildUpdate(), *(GuildMemberUpdate(newcomer) for newcomer in held)],
    )
    scope.snapshot = scope.aggregate.snapshot or snapshot


async def _alert_moderators(scope: GuildScope, joins: int) -> None:
    """Mention the moderators in a message, so that their devices notify them."""
    guild = scope.guild
    if "RAID_ALERTS_DISABLED" in guild.features:
        return
    roles = tuple(
        role.id
        for role in scope.snapshot.roles.values()
        if role.permissions & RAID_MODERATOR_PERMISSIONS
        and not role.managed
        and role.id != guild.id
    )
    text = pluralize(get_translations(guild.preferred_locale).raid_alert, joins)
    await post_alert(scope, text, roles)


async def post_alert(
    scope: GuildScope, text: str, roles: tuple[int, ...] = (), channel_id: int | None = None
) -> None:
    """Post a safety alert that mentions the owner and these roles, preferably in `channel_id`."""
    guild = scope.guild
    names = " ".join([f"<@{guild.owner_id}>", *(f"<@&{role_id}>" for role_id in roles[:50])])
    channel_ids = guild.safety_alerts_channel_id, guild.public_updates_channel_id
    await post_notice(
        scope,
        (channel_id, *channel_ids, guild.system_channel_id),
        Message(
            id=scope.runtime.make_id(),
            channel_id=0,
            author_id=guild.id,
            type=MessageType.DEFAULT,
            content=f"{text}\n{names}",
            mentions=(guild.owner_id,),
            mention_roles=roles[:50],
            via=WebhookOrigin(guild.id, name=ALERT_SENDER_NAME),
        ),
    )


async def post_notice(
    scope: GuildScope, channel_ids: tuple[int | None, ...], message: Message
) -> None:
    """Post a message in the first of these channels that exists, if there is one."""
    channels = (scope.snapshot.channels.get(channel_id or 0) for channel_id in channel_ids)
    channel = next(
        (channel for channel in channels if channel and channel.type in TEXT_CHANNELS), None
    )
    if channel is not None:
        message = replace(message, channel_id=channel.id)
        entry = LogEntry(EntryKind.CREATE, channel.id, message.id, encode_record(message))
        with suppress(ApiError):  # With a full disk, the protection works without its notice.
            await scope.runtime.append(scope.aggregate, entry, MessageCreate(message))
