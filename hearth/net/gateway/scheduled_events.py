"""Reveals and hides scheduled events when channel visibility changes."""

from collections.abc import Collection, Sequence

from hearth.core.commits import Commit
from hearth.core.community.scheduled_events.events import (
    ScheduledEventCreate,
    ScheduledEventDelete,
    ScheduledEventUpdate,
)
from hearth.core.events.base import Event
from hearth.core.guilds.models import Snapshot
from hearth.net.gateway.audience import EventRouter
from hearth.net.gateway.cohorts import GuildSessions
from hearth.runtime.aggregate import Aggregate


def visibility_events(
    snapshot: Snapshot, gained: Collection[int], lost: Collection[int]
) -> Sequence[Event]:
    """Return the gateway events for sessions that gain and lose these channels."""
    scheduled = snapshot.scheduled_events.values()
    return [
        *(
            ScheduledEventDelete(scheduled_event)
            for scheduled_event in scheduled
            if scheduled_event.channel_id in lost
        ),
        *(
            ScheduledEventCreate(scheduled_event)
            for scheduled_event in scheduled
            if scheduled_event.channel_id in gained
        ),
    ]


def send_moves(
    router: EventRouter, aggregate: Aggregate, guild: GuildSessions, commit: Commit
) -> None:
    """When an event moves, delete it for its old viewers and create it for its new ones."""
    for event in commit.events:
        if isinstance(event, ScheduledEventUpdate) and event.moved is not None:
            deleted, created = (
                ScheduledEventDelete(event.moved),
                ScheduledEventCreate(event.scheduled),
            )
            for outgoing, other in ((deleted, created), (created, deleted)):
                both = {id(cohort) for cohort in guild.recipients(other)}
                for cohort in guild.recipients(outgoing):
                    if id(cohort) not in both:
                        router.send_all(cohort.sessions, (outgoing,), aggregate)
