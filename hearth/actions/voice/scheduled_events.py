"""Scheduled event lookups, permission checks and commits, shared with stages."""

from collections.abc import Sequence
from typing import Any

import msgspec
from msgspec.structs import replace

from hearth.core.commits import Entity
from hearth.core.community.scheduled_events.events import ScheduledEventUpdate
from hearth.core.community.scheduled_events.lifecycle import with_due_time
from hearth.core.community.scheduled_events.models import EXTERNAL, STAGE, VOICE, ScheduledEvent
from hearth.core.community.scheduled_events.objects import optional_timestamp, recurrence_object
from hearth.core.community.scheduled_events.recurrence import current_occurrence
from hearth.core.errors import UNKNOWN_SCHEDULED_EVENT, ApiError, missing_permissions
from hearth.core.events.base import Event
from hearth.core.ids import raw_id
from hearth.core.patch import FieldChange
from hearth.core.permissions import P
from hearth.core.voice.permissions import STAGE_MODERATOR
from hearth.runtime.scopes import AuditDraft, GuildScope

_HOST_PERMISSIONS = {STAGE: STAGE_MODERATOR, VOICE: P.CONNECT, EXTERNAL: 0}
"""Permissions that a host needs in the channel of an event, by entity type."""


async def load_event(scope: GuildScope) -> ScheduledEvent:
    """Return the event named in the request path. A hidden event is reported as unknown."""
    event_id = int(scope.params["guild_scheduled_event_id"])
    event = scope.snapshot.scheduled_events.get(event_id)
    event = event or await scope.runtime.metadata.scheduled_event(event_id)
    if event is None or event.guild_id != scope.guild.id or not scope.can_view(event.channel_id):
        raise ApiError(UNKNOWN_SCHEDULED_EVENT)
    return event


def require_host(scope: GuildScope, event: ScheduledEvent) -> None:
    """Raise 50013 unless the caller may change a visible event.

    CREATE_EVENTS is enough for the creator, and others need MANAGE_EVENTS.
    """
    bits = scope.permissions_in(scope.snapshot.channels.get(event.channel_id or 0))
    is_own = event.creator_id == scope.caller.user_id and not bits & P.MANAGE_EVENTS
    needs = _HOST_PERMISSIONS[event.entity_type] | (P.CREATE_EVENTS if is_own else P.MANAGE_EVENTS)
    if missing := needs & ~bits:
        raise missing_permissions(missing)


async def commit_event(
    scope: GuildScope,
    before: ScheduledEvent,
    after: ScheduledEvent,
    *,
    audit: Sequence[AuditDraft] = (),
    events: Sequence[Event] = (),
    store_only: Sequence[Entity] = (),
    delete: Sequence[Entity] = (),
    drop_rsvps: bool = False,
    is_skip: bool = False,
) -> ScheduledEvent:
    """Commit a changed event, and return the saved version.

    RSVPs to past occurrences are deleted, and `drop_rsvps` deletes those to future ones too. Those
    to `past_dates` stay.
    `is_skip` keeps them for now, because a clock correction can bring a missed date back.
    """
    wall_ms = scope.runtime.wall_ms()
    after = with_due_time(before, after, wall_ms)
    has_advanced = after.start_ms != before.start_ms or before.skipped_at_ms is not None
    if is_skip:
        after = replace(after, due_ms=-wall_ms)
    elif before.rule is not None and (drop_rsvps or has_advanced):
        rsvps = await scope.runtime.metadata.occurrence_attendances(after.id)
        rsvps = [rsvp for rsvp in rsvps if not after.is_past_date(rsvp.occurrence_id)]
        first = raw_id(after.start_ms)
        delete = [*delete, *(a for a in rsvps if drop_rsvps or a.occurrence_id < first)]
    if _public_fields(before) != _public_fields(after):
        moved = None if before.channel_id == after.channel_id else before
        events = [*events, ScheduledEventUpdate(after, moved)]
    await scope.commit(
        save=[after], delete=delete, audit=audit, events=events, store_only=store_only
    )
    return after


def event_changes(before: ScheduledEvent | None, after: ScheduledEvent | None) -> list[FieldChange]:
    """Return the changes of an event for the audit log."""
    old, new = (_audit_fields(version) if version else {} for version in (before, after))
    return [FieldChange(key, old.get(key), new.get(key)) for key in old or new]


def _public_fields(event: ScheduledEvent) -> object:
    return _audit_fields(event), event.stage_id, event.exceptions


def _audit_fields(event: ScheduledEvent) -> dict[str, Any]:
    now = current_occurrence(event)
    return {
        "name": event.name,
        "description": event.description,
        "image_hash": event.image,
        "entity_type": event.entity_type,
        "channel_id": event.channel_id and str(event.channel_id),
        "location": event.location,
        "privacy_level": 2,
        "status": event.status,
        "scheduled_start_time": optional_timestamp(now.start_ms),
        "scheduled_end_time": optional_timestamp(now.end_ms),
        "recurrence_rule": event.rule and msgspec.to_builtins(recurrence_object(event.rule)),
    }
