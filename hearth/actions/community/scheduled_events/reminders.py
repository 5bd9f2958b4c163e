"""Tells the attendees of an event that it starts, or that a host has moved or canceled it."""

from collections.abc import Callable, Sequence
from datetime import UTC

from hearth.core.batches import batched
from hearth.core.community.scheduled_events.events import EventReminder
from hearth.core.community.scheduled_events.models import ACTIVE, CANCELED, ScheduledEvent
from hearth.core.community.scheduled_events.recurrence import current_occurrence, occurrence_at
from hearth.core.i18n.negotiation import get_translations
from hearth.core.i18n.texts import NotificationTexts, pluralize
from hearth.core.notifications.formatting import format_timestamp
from hearth.core.notifications.models import RecipientSettings, find_time_zone
from hearth.core.notifications.push.ports import Notification
from hearth.core.notifications.rules import quiet_until
from hearth.core.permissions import P, resolve_permissions
from hearth.runtime.scopes import GuildScope

BATCH_SIZE = 200

_DEFAULT_PREFERENCES = RecipientSettings()

_Wording = Callable[[NotificationTexts, Callable[[int], str]], str]
"""Returns a reminder's text, given the reader's language and a formatter for their time zone."""


async def build_start_reminders(scope: GuildScope, event: ScheduledEvent) -> list[EventReminder]:
    """Return the reminders that an event is about to start or has started."""
    occurrence = current_occurrence(event)
    minutes = max(-((scope.runtime.wall_ms() - occurrence.start_ms) // 60_000), 1)

    def wording(strings: NotificationTexts, _: Callable[[int], str]) -> str:
        if event.status == ACTIVE:
            return strings.event_started
        return pluralize(strings.event_soon, minutes)

    return await _build(scope, event, await _attendee_ids(scope, event, occurrence.id), wording)


async def build_change_reminders(
    scope: GuildScope, before: ScheduledEvent, after: ScheduledEvent | None, *, is_moved: bool
) -> list[EventReminder]:
    """Return the reminders that an event has a new time or place, or is canceled or deleted.

    Call this before the commit, which can delete the RSVPs.
    """
    wording = _describe_change(before, after, is_moved=is_moved)
    if wording is None or not before.is_open:
        return []
    user_ids = await _attendee_ids(scope, before, occurrence_id=0)
    rsvps = await scope.runtime.metadata.occurrence_attendances(before.id)
    rsvps = [rsvp for rsvp in rsvps if not before.is_past_date(rsvp.occurrence_id)]
    # Those who couldn't go may be free at the new time.
    has_new_time = is_moved and after is not None and after.status != CANCELED
    user_ids |= {rsvp.user_id for rsvp in rsvps if rsvp.attends or has_new_time}
    if has_new_time:
        user_ids |= await _attendee_ids(scope, before, occurrence_id=0, attends=False)
    return await _build(scope, after or before, user_ids - {scope.caller.user_id}, wording)


async def build_occurrence_reminders(
    scope: GuildScope, before: ScheduledEvent, after: ScheduledEvent, original_ms: int
) -> list[EventReminder]:
    """Return the reminders that one occurrence was moved, canceled or restored."""
    old, new = occurrence_at(before, original_ms), occurrence_at(after, original_ms)
    if old.is_canceled == new.is_canceled and (new.is_canceled or old.start_ms == new.start_ms):
        return []

    def wording(strings: NotificationTexts, when: Callable[[int], str]) -> str:
        if new.is_canceled:
            return strings.event_date_canceled.format(time=when(old.start_ms))
        if old.is_canceled:
            return strings.event_date_restored.format(time=when(new.start_ms))
        return strings.event_date_moved.format(old=when(old.start_ms), new=when(new.start_ms))

    user_ids = await _attendee_ids(scope, before, old.id)
    if not old.is_canceled and not new.is_canceled:
        # Those who couldn't go on this date may be free at the new time.
        rsvps = await scope.runtime.metadata.occurrence_attendances(before.id)
        user_ids |= {rsvp.user_id for rsvp in rsvps if rsvp.occurrence_id == old.id}
    return await _build(scope, after, user_ids - {scope.caller.user_id}, wording)


def send_reminders(scope: GuildScope, reminders: Sequence[EventReminder]) -> None:
    """Show reminders in their recipients' open apps, or push them."""
    for batch in batched(reminders, BATCH_SIZE):
        scope.publish(batch)


def _describe_change(
    before: ScheduledEvent, after: ScheduledEvent | None, *, is_moved: bool
) -> _Wording | None:
    if after is None or after.status == CANCELED:
        return lambda strings, _: strings.event_canceled
    if is_moved:
        start_ms = current_occurrence(after).start_ms
        return lambda strings, when: strings.event_moved.format(time=when(start_ms))
    if (before.channel_id, before.location) != (after.channel_id, after.location):
        return lambda strings, _: strings.event_relocated
    return None


async def _attendee_ids(
    scope: GuildScope, event: ScheduledEvent, occurrence_id: int, *, attends: bool = True
) -> set[int]:
    """Return who attends, or else declines, an occurrence or the series (0)."""
    metadata, last = scope.runtime.metadata, 0
    user_ids: set[int] = set()
    while batch := await metadata.attendees(
        event.id, occurrence_id, BATCH_SIZE, after=last, attends=attends
    ):
        user_ids.update(attendance.user_id for attendance in batch)
        last = batch[-1].user_id
    return user_ids


async def _build(
    scope: GuildScope, event: ScheduledEvent, user_ids: set[int], wording: _Wording
) -> list[EventReminder]:
    """Return reminders for those of the users who can see an event and haven't muted them."""
    runtime, snapshot = scope.runtime, scope.snapshot
    channel = snapshot.channels.get(event.channel_id or 0)
    if channel is None and event.channel_id is not None:
        return []
    reminders: list[EventReminder] = []
    for batch in batched(sorted(user_ids), BATCH_SIZE):
        preferences = await runtime.metadata.get_recipient_settings(batch)
        wall_ms = runtime.wall_ms()
        for user_id in batch:
            member = snapshot.members.get(user_id)
            own = preferences.get(user_id, _DEFAULT_PREFERENCES)
            settings = own.settings.get(event.guild_id)
            if member is None or (settings is not None and settings.mute_scheduled_events):
                continue
            if (
                channel is None
                or resolve_permissions(snapshot, member, channel, wall_ms) & P.VIEW_CHANNEL
            ):
                notice = _build_notification(event, scope.guild.name, own, wall_ms, wording)
                reminders.append(EventReminder(user_id, event.id, notice))
    return reminders


def _build_notification(
    event: ScheduledEvent,
    guild_name: str,
    preferences: RecipientSettings,
    wall_ms: int,
    wording: _Wording,
) -> Notification:
    """Build a notification, which is silent during quiet hours and Do Not Disturb."""
    texts, own = get_translations(preferences.locale), preferences.preferences
    strings = texts.notifications

    def when(at_ms: int) -> str:
        return format_timestamp(str(at_ms // 1000), strings, find_time_zone(own.time_zone) or UTC)

    is_quiet = quiet_until(own.quiet_hours, own.time_zone, wall_ms // 60_000) is not None
    return Notification(
        tag=f"event{event.id}",
        title=f"{event.name} · {guild_name}" if own.show_text else strings.hidden["reminder"],
        body=wording(strings, when),
        path=f"/events/{event.guild_id}/{event.id}",
        kind="reminder",
        at_ms=wall_ms,
        silent=is_quiet or preferences.do_not_disturb,
        guild_id=event.guild_id,
        language=texts.language,
    )
