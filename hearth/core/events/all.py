"""Every event. Import `EVENTS` from here: each module adds its events when it is imported."""

from hearth.core.events import (
    automod,
    commands,
    guilds,
    integrations,
    interactions,
    join_requests,
    messages,
    notifying,
    operators,
    polls,
    presence,
    private,
    saved,
    scheduled,
    scheduled_events,
    social,
    sounds,
    threads,
    users,
    voice,
    webhooks,
)
from hearth.core.events.base import EVENTS

__all__ = ["EVENTS", "MODULES"]

MODULES = (
    automod,
    commands,
    guilds,
    integrations,
    interactions,
    join_requests,
    messages,
    notifying,
    operators,
    polls,
    presence,
    private,
    saved,
    scheduled,
    scheduled_events,
    social,
    threads,
    sounds,
    users,
    voice,
    webhooks,
)
