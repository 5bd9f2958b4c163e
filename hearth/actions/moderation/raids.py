"""Raid protection operations: invite and DM pauses, settings, and the join queue."""

from collections.abc import Sequence
from functools import partial
from typing import Any

from msgspec import UNSET, Struct
from msgspec.structs import replace

from hearth.actions.guilds.bans import remove_with_messages
from hearth.actions.guilds.raid_detection import (
    ALARM_COOLDOWN_MS,
    get_join_baseline,
    get_join_meter,
    is_raid_active,
    post_notice,
    queued_members,
    raise_alarm,
)
from hearth.actions.moderation.scopes import resume_as_moderator
from hearth.core.errors import MISSING_PERMISSIONS, ApiError, invalid_form
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.guilds.events import GuildMemberUpdate, GuildUpdate
from hearth.core.guilds.members import Hold, Member, MemberObject, member_object
from hearth.core.guilds.models import Guild, incidents_object
from hearth.core.idempotency import Action
from hearth.core.messages.models import Message, MessageType
from hearth.core.moderation.raid_detection import DAY_MS, MINUTE_MS
from hearth.core.moderation.raids import (
    IncidentActions,
    IncidentsObject,
    QueueDecision,
    QueueOutcome,
    RaidProtectionObject,
    RaidProtectionPatch,
)
from hearth.core.operations import operation
from hearth.core.patch import FieldChange, diff_fields
from hearth.core.permissions import P, outranks
from hearth.core.serialization import parse_timestamp, timestamp
from hearth.runtime.follow_ups import BATCH_SIZE, batch_steps, follow_up_in_batches
from hearth.runtime.member_scans import find_held_members
from hearth.runtime.scopes import AuditDraft, GuildScope

MAX_PAUSE_MS = DAY_MS + 5 * MINUTE_MS
"""One day, plus a few minutes for client clock skew."""

LOOKBACK_MS = 10 * MINUTE_MS
"""A manual alarm also queues members who joined within this period."""

TIMESTAMP_FIELDS = {
    "invites_disabled_until": "invites_disabled_until_ms",
    "dms_disabled_until": "dms_disabled_until_ms",
    "raid_protection_until": "raid_until_ms",
}
"""The guild's timestamp fields, by audit log key."""


@operation("PUT", "/guilds/{guild_id}/incident-actions", needs=P.MANAGE_GUILD, lock="call")
async def update_guild_incident_actions(
    scope: GuildScope, body: IncidentActions
) -> IncidentsObject:
    """Pause invites or DMs between members for up to a day, or end a pause with null.

    Resuming invites also ends a raid alarm. The queue stays until a moderator decides.
    """
    before, now = scope.guild, scope.runtime.wall_ms()
    values: dict[str, Any] = {}
    for name in body.__struct_fields__:
        if (text := getattr(body, name)) is not UNSET:
            until_ms = (text and parse_timestamp(text)) or 0
            if until_ms > now + MAX_PAUSE_MS:
                message = "Must be at most 24 hours from now."
                raise invalid_form(((name,), "DATE_TIME_TYPE_MAX", message))
            values[TIMESTAMP_FIELDS[name]] = until_ms if until_ms > now else None
    after = replace(before, **values)
    if "invites_disabled_until_ms" in values:
        if after.invites_disabled_until_ms is None:
            after = _without_alarm(scope, after)
        elif after.invites_disabled_until_ms == before.raid_until_ms:
            # The client echoed the alarm's end time, which the guild reports in this field.
            after = replace(after, invites_disabled_until_ms=before.invites_disabled_until_ms)
    if await _save(scope, after):
        until_ms = max(after.invites_disabled_until_ms or 0, after.dms_disabled_until_ms or 0)
        if until_ms > now:
            await _post_safety_notice(
                scope, MessageType.GUILD_INCIDENT_ALERT_MODE_ENABLED, timestamp(until_ms)
            )
        else:
            await _post_safety_notice(scope, MessageType.GUILD_INCIDENT_ALERT_MODE_DISABLED)
    result = incidents_object(after)
    return result or IncidentsObject(invites_disabled_until=None, dms_disabled_until=None)


@operation("GET", "/guilds/{guild_id}/raid-protection", extension=True)
async def get_raid_protection(scope: GuildScope) -> RaidProtectionObject:
    """Get raid protection settings and status. Requires KICK_MEMBERS or MANAGE_GUILD."""
    if not scope.permissions & (P.KICK_MEMBERS | P.MANAGE_GUILD):
        raise ApiError(MISSING_PERMISSIONS)
    return _serialize_protection(scope)


@operation(
    "PATCH", "/guilds/{guild_id}/raid-protection", needs=P.MANAGE_GUILD, lock="call", extension=True
)
async def update_raid_protection(
    scope: GuildScope, body: RaidProtectionPatch
) -> RaidProtectionObject:
    """Update raid protection settings, or manually start or end the alarm."""
    guild, now = scope.guild, scope.runtime.wall_ms()
    if body.enabled is not UNSET:
        guild = replace(guild, raid_protection=body.enabled)
    if body.joins_per_minute is not UNSET:
        guild = replace(guild, raid_limit=body.joins_per_minute)
    await _save(scope, _without_alarm(scope, guild) if body.active is False else guild)
    if body.active is True and not is_raid_active(guild, now):
        await raise_alarm(scope, get_join_meter(scope).joined_since(now - LOOKBACK_MS), manual=True)
    return _serialize_protection(scope)


@operation("GET", "/guilds/{guild_id}/raid-queue", needs=P.KICK_MEMBERS, extension=True)
async def list_raid_queue(scope: GuildScope) -> list[MemberObject]:
    """List the members in the raid queue, earliest first."""
    return [
        member_object(member, scope.aggregate.user(member.user_id))
        for member in queued_members(scope)
    ]


@operation(
    "POST",
    "/guilds/{guild_id}/raid-queue",
    needs=P.KICK_MEMBERS,
    lock="batches",
    extension=True,
    retry=Action(stores_response=True),
)
async def decide_raid_queue(scope: GuildScope, body: QueueDecision) -> QueueOutcome:
    """Admit queued members, or remove them and their messages. Other members are unaffected.

    Admitting the whole queue ends the alarm. Banning also requires BAN_MEMBERS.
    """
    if body.action == "ban":
        scope.require(P.BAN_MEMBERS)
    queue, now = queued_members(scope), scope.runtime.wall_ms()
    user_ids = None if body.user_ids is None else set(body.user_ids)
    selected = [member for member in queue if user_ids is None or member.user_id in user_ids]
    if body.action != "admit":
        selected = [member for member in selected if _can_remove(scope, member)]
    if len(selected) <= BATCH_SIZE:
        await _decide(scope, body.action, selected)
    else:
        selected = await _decide_in_batches(scope, body.action, selected)
    for member in selected:
        get_join_meter(scope).newcomers.pop(member.user_id, None)
    guild = scope.guild
    if user_ids is None and body.action == "admit" and is_raid_active(guild, now):
        guild = replace(_without_alarm(scope, guild), raid_counts_from_ms=now + ALARM_COOLDOWN_MS)
    elif not is_raid_active(guild, now):
        guild = _without_alarm(scope, guild)
    await _save(scope, guild)
    if user_ids is None and selected:
        false_alarm = MessageType.GUILD_INCIDENT_REPORT_FALSE_ALARM
        raid = MessageType.GUILD_INCIDENT_REPORT_RAID
        await _post_safety_notice(scope, false_alarm if body.action == "admit" else raid)
    done = [str(member.user_id) for member in selected]
    return QueueOutcome(user_ids=done, waiting=len(queue) - len(selected))


class PendingDecision(Struct):
    """A moderator's decision, and one batch of the queued members whom it concerns."""

    action: str
    user_id: int
    reason: str | None
    member_ids: list[int]
    action_group_id: int = 0


async def _decide_in_batches(scope: GuildScope, action: str, members: list[Member]) -> list[Member]:
    """Return the members who have left the queue."""
    build_body = partial(
        PendingDecision,
        action,
        scope.caller.user_id,
        scope.reason,
        action_group_id=scope.action_group(),
    )
    user_ids = [member.user_id for member in members]
    steps = batch_steps("resume_queue_decision", scope.guild.id, user_ids, build_body)
    async with follow_up_in_batches(scope, steps) as entries:
        await scope.runtime.write(entries)
    scope.authorize()
    waiting = {*await find_held_members(scope.snapshot, Hold.QUEUE)}
    return [member for member in members if member.user_id not in waiting]


@operation(lock="call")
async def resume_queue_decision(scope: GuildScope, body: PendingDecision) -> None:
    """Decide about those still in the queue, unless undone or the moderator was demoted."""
    resume_as_moderator(scope, body)
    scope.require(P.KICK_MEMBERS | (P.BAN_MEMBERS if body.action == "ban" else 0))
    scope.action_group_id = body.action_group_id
    if await scope.runtime.metadata.is_group_undone(body.action_group_id):
        return
    members = filter(None, map(scope.snapshot.members.get, body.member_ids))
    queued = [member for member in members if member.holds & Hold.QUEUE]
    if body.action != "admit":
        queued = [member for member in queued if _can_remove(scope, member)]
    await _decide(scope, body.action, queued)


def _can_remove(scope: GuildScope, member: Member) -> bool:
    return scope.member is None or outranks(scope.snapshot, scope.member, member)


async def _decide(scope: GuildScope, action: str, members: list[Member]) -> None:
    if action == "admit":
        await _admit(scope, members)
    else:
        await remove_with_messages(scope, members, ban=action == "ban")


async def _admit(scope: GuildScope, members: Sequence[Member]) -> None:
    admitted = [replace(member, holds=member.holds & ~Hold.QUEUE) for member in members]
    if admitted:
        left_queue = [FieldChange("in_raid_queue", True, False)]
        await scope.commit(
            save=admitted,
            audit=[
                AuditDraft(AuditAction.MEMBER_UPDATE, candidate.user_id, left_queue)
                for candidate in admitted
            ],
            events=[GuildMemberUpdate(candidate) for candidate in admitted],
        )


def _without_alarm(scope: GuildScope, guild: Guild) -> Guild:
    """Return the guild with its alarm cleared. The detection time stays while anyone is queued."""
    if is_raid_active(guild, scope.runtime.wall_ms()):
        # Otherwise the same joins would raise the next alarm.
        get_join_meter(scope).newcomers.clear()
    detected_ms = guild.raid_detected_at_ms if queued_members(scope) else None
    return replace(guild, raid_until_ms=None, raid_detected_at_ms=detected_ms)


async def _save(scope: GuildScope, after: Guild) -> bool:
    """Commit a guild with changed protection; return whether anything changed."""
    before = scope.guild
    if after == before:
        return False
    diff = diff_fields(before, after, ("raid_protection", "raid_limit"))
    for key, name in TIMESTAMP_FIELDS.items():
        old, new = getattr(before, name), getattr(after, name)
        diff.append(FieldChange(key, old and timestamp(old), new and timestamp(new)))
    changed = any(entry.is_changed for entry in diff)
    audit = [AuditDraft(AuditAction.GUILD_UPDATE, after.id, diff)] if changed else []
    await scope.commit(save=[after], audit=audit, events=[GuildUpdate()])
    scope.snapshot = scope.aggregate.snapshot or scope.snapshot
    return True


async def _post_safety_notice(scope: GuildScope, kind: MessageType, content: str = "") -> None:
    """Post the caller's action to the safety alerts channel."""
    if scope.member is not None:
        message = Message(
            id=scope.runtime.make_id(),
            channel_id=0,
            author_id=scope.member.user_id,
            type=kind,
            content=content,
        )
        await post_notice(scope, (scope.guild.safety_alerts_channel_id,), message)


def _serialize_protection(scope: GuildScope) -> RaidProtectionObject:
    guild, baseline, now = scope.guild, get_join_baseline(scope), scope.runtime.wall_ms()
    limits = baseline.limits(guild.raid_limit).joins if guild.raid_protection else ()

    def if_future(wall_ms: int | None) -> str | None:
        return timestamp(wall_ms) if wall_ms is not None and wall_ms > now else None

    return RaidProtectionObject(
        enabled=guild.raid_protection,
        joins_per_minute=guild.raid_limit,
        normal=baseline.peaks[0],
        limit=limits[0] if limits else None,
        longer_limits=list(limits[1:]),
        active_until=if_future(guild.raid_until_ms),
        invites_closed_until=if_future(guild.invites_disabled_until_ms),
        waiting=len(queued_members(scope)),
    )
