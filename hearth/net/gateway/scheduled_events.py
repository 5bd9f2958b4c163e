"""Tells sessions about the scheduled events that they gain and lose with the sight of channels."""

from collections.abc import Collection, Sequence

from hearth.core.commits import Commit
from hearth.core.events.base import Event
from hearth.core.events.scheduled_events import (
    ScheduledEventCreate,
    ScheduledEventDelete,
    ScheduledEventUpdate,
)
from hearth.core.models.guilds import Snapshot
from hearth.net.gateway.audience import Audience
from hearth.net.gateway.cohorts import GuildSessions
from hearth.world.home import Home


def events_in(
    snapshot: Snapshot, gained: Collection[int], lost: Collection[int]
) -> Sequence[Event]:
    """Return the gateway events for sessions that gain and lose these channels."""
    scheduled = snapshot.scheduled_events.values()
    return [
        *(ScheduledEventDelete(each) for each in scheduled if each.channel_id in lost),
        *(ScheduledEventCreate(each) for each in scheduled if each.channel_id in gained),
    ]


def tell_moves(audience: Audience, home: Home, guild: GuildSessions, commit: Commit) -> None:
    """Take an event that moved from those who cannot see it now, and give it to those who can."""
    for event in commit.tell:
        if isinstance(event, ScheduledEventUpdate) and event.moved is not None:
            gone, come = ScheduledEventDelete(event.moved), ScheduledEventCreate(event.scheduled)
            for told, other in ((gone, come), (come, gone)):
                both = {id(cohort) for cohort in guild.hearing(other)}
                for cohort in guild.hearing(told):
                    if id(cohort) not in both:
                        audience.send_all(cohort.sessions, (told,), home)
