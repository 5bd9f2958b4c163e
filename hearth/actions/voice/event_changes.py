"""Finds scheduled events, checks who may change them, and commits changes. Stages need this too."""

from collections.abc import Sequence
from typing import Any

import msgspec

from hearth.core.commits import Noun
from hearth.core.errors import UNKNOWN_SCHEDULED_EVENT, Refused, lacking
from hearth.core.event_course import timed
from hearth.core.events.base import Event
from hearth.core.events.scheduled_events import ScheduledEventUpdate
from hearth.core.ids import first_id
from hearth.core.models.event_objects import recurrence_object, time_of
from hearth.core.models.scheduled_events import EXTERNAL, STAGE, VOICE, ScheduledEvent
from hearth.core.patch import Change
from hearth.core.permissions import P
from hearth.core.recurrence import current
from hearth.core.voice import MODERATES_STAGE
from hearth.world.scopes import Audit, InGuild

_IN_PLACE = {STAGE: MODERATES_STAGE, VOICE: P.CONNECT, EXTERNAL: 0}
"""Permissions that a host needs in the channel of an event, by entity type."""


async def event_of(here: InGuild) -> ScheduledEvent:
    """Return the event in the path of the call. An invisible event is unknown."""
    event_id = int(here.params["guild_scheduled_event_id"])
    event = here.snapshot.scheduled_events.get(event_id)
    event = event or await here.world.directory.scheduled_event(event_id)
    if event is None or event.guild_id != here.guild.id or not here.sees_place(event.channel_id):
        raise Refused(UNKNOWN_SCHEDULED_EVENT)
    return event


def require_host(here: InGuild, event: ScheduledEvent) -> None:
    """Raise 50013 unless the caller may change a visible event.

    CREATE_EVENTS is enough for the creator, and others need MANAGE_EVENTS.
    """
    bits = here.permissions_in(here.snapshot.channels.get(event.channel_id or 0))
    is_own = event.creator_id == here.who.user_id and not bits & P.MANAGE_EVENTS
    needs = _IN_PLACE[event.entity_type] | (P.CREATE_EVENTS if is_own else P.MANAGE_EVENTS)
    if missing := needs & ~bits:
        raise lacking(missing)


async def commit_event(
    here: InGuild,
    before: ScheduledEvent,
    after: ScheduledEvent,
    *,
    audit: Sequence[Audit] = (),
    tell: Sequence[Event] = (),
    beside: Sequence[Noun] = (),
    delete: Sequence[Noun] = (),
    drop_answers: bool = False,
) -> ScheduledEvent:
    """Commit a changed event, and return it as it was saved.

    Answers to past occurrences are deleted, and with `drop_answers` those to all occurrences.
    """
    after = timed(before, after, here.world.wall_ms())
    if before.rule is not None and (drop_answers or after.start_ms != before.start_ms):
        answers = await here.world.directory.occurrence_answers(after.id)
        first = first_id(after.start_ms)
        delete = [*delete, *(a for a in answers if drop_answers or a.occurrence_id < first)]
    if _visible(before) != _visible(after):
        moved = None if before.channel_id == after.channel_id else before
        tell = [*tell, ScheduledEventUpdate(after, moved)]
    await here.commit(save=[after], delete=delete, audit=audit, tell=tell, beside=beside)
    return after


def event_changes(before: ScheduledEvent | None, after: ScheduledEvent | None) -> list[Change]:
    """Return the changes of an event for the audit log."""
    old, new = (_audited(each) if each else {} for each in (before, after))
    return [Change(key, old.get(key), new.get(key)) for key in old or new]


def _visible(event: ScheduledEvent) -> object:
    return _audited(event), event.stage_id, event.exceptions


def _audited(event: ScheduledEvent) -> dict[str, Any]:
    now = current(event)
    return {
        "name": event.name,
        "description": event.description,
        "image_hash": event.image,
        "entity_type": event.entity_type,
        "channel_id": event.channel_id and str(event.channel_id),
        "location": event.location,
        "privacy_level": 2,
        "status": event.status,
        "scheduled_start_time": time_of(now.start_ms),
        "scheduled_end_time": time_of(now.end_ms),
        "recurrence_rule": event.rule and msgspec.to_builtins(recurrence_object(event.rule)),
    }
