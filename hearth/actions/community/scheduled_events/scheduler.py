"""The background job that starts and ends scheduled events and sends reminders.

A series is one row, so an endless one costs as much as one event, and a new leader needs no
in-memory state. Events can start five seconds late, and a rescheduled occurrence can't pass its
neighbors. Events have no foreign key to their channel, so they return when it is restored.
"""

import logging

from msgspec.structs import replace

from hearth.actions.community.scheduled_events.manage import event_rows
from hearth.actions.community.scheduled_events.reminders import (
    build_start_reminders,
    send_reminders,
)
from hearth.actions.voice.scheduled_events import commit_event
from hearth.core.community.scheduled_events.lifecycle import (
    is_missed,
    is_reminder_due,
    next_event_state,
    undo_skip,
    with_due_time,
)
from hearth.core.community.scheduled_events.models import ACTIVE, ScheduledEvent
from hearth.core.community.scheduled_events.recurrence import current_occurrence
from hearth.core.errors import ApiError
from hearth.core.operations import SYSTEM, operation
from hearth.core.voice.events import StageInstanceDelete
from hearth.runtime.dispatch import dispatch
from hearth.runtime.expiry_clock import MAX_SKEW_MS
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import GuildScope

logger = logging.getLogger(__name__)

POLL_INTERVAL_S = 5.0

MIN_CORRECTION_MS = 60_000
"""The clocks of two leaders differ by less."""


# On a crash: a job repeats the step.
async def advance_events(runtime: Runtime) -> None:
    """Advance every due event. A failure does not delay the others."""
    for event in await runtime.metadata.due_events(runtime.wall_ms(), runtime.jobs.partitions):
        if event.skipped_at_ms is not None and not _is_due_after_skip(runtime, event):
            continue
        params = {"guild_id": event.guild_id, "event_id": event.id}
        try:
            await dispatch(runtime, advance_event, SYSTEM, params)
        except ApiError as exc:
            logger.warning("scheduled event delayed id=%d reason=%s", event.id, exc.error.text)
        except Exception:
            logger.exception("scheduled event failed id=%d", event.id)


@operation(lock="call")
async def advance_event(scope: GuildScope, event_id: int) -> None:
    """Start or end an event, send its reminders, or delete it after its retention period."""
    wall_ms, expiry_ms = scope.runtime.wall_ms(), scope.runtime.expiry_clock.now_ms()
    before = scope.snapshot.scheduled_events.get(event_id)
    before = before or await scope.runtime.metadata.scheduled_event(event_id)
    if before is None:
        return
    before = await _review_skip(scope, before)
    if not before.is_open:
        if before.skipped_at_ms is None and before.due_ms <= expiry_ms:
            await scope.commit(delete=event_rows(before))
        return
    event = next_event_state(before, scope.snapshot, wall_ms)
    if event != before:
        event = await commit_event(scope, before, event, is_skip=is_missed(before, wall_ms))
    # An event ends automatically only when its stage is empty.
    stage = scope.snapshot.stages.get(before.channel_id or 0)
    if stage is not None and stage.id == before.stage_id and event.status != ACTIVE:
        scope.publish([StageInstanceDelete(stage)], delete=[stage])
    if is_reminder_due(event, wall_ms):
        # The start time of an event that nobody has joined has passed, so "soon" would be wrong.
        if event.status == ACTIVE or wall_ms < current_occurrence(event).start_ms:
            send_reminders(scope, await build_start_reminders(scope, event))
        await commit_event(scope, event, replace(event, reminded=event.status))


def _is_due_after_skip(runtime: Runtime, event: ScheduledEvent) -> bool:
    """Return whether an event with a skipped date needs attention. Each poll lists all of them."""
    wall_ms = runtime.wall_ms()
    if _is_skip_wrong(runtime, event) or _is_skip_final(runtime, event):
        return True
    return with_due_time(None, event, wall_ms).due_ms <= wall_ms


def _is_skip_wrong(runtime: Runtime, event: ScheduledEvent) -> bool:
    at_ms = event.skipped_at_ms
    return at_ms is not None and at_ms > runtime.wall_ms() + MIN_CORRECTION_MS


def _is_skip_final(runtime: Runtime, event: ScheduledEvent) -> bool:
    at_ms = event.skipped_at_ms
    return at_ms is not None and at_ms + MAX_SKEW_MS <= runtime.expiry_clock.now_ms()


async def _review_skip(scope: GuildScope, event: ScheduledEvent) -> ScheduledEvent:
    """Bring back the dates that a wrong clock has skipped, or make a skip final."""
    if _is_skip_wrong(scope.runtime, event):
        return await commit_event(scope, event, undo_skip(event, scope.runtime.wall_ms()))
    if _is_skip_final(scope.runtime, event):
        return await commit_event(scope, event, event)
    return event
