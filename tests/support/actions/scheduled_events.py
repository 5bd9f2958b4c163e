"""Scheduled events and their timers."""

import asyncio
from typing import Any

from hearth.actions.community.scheduled_events.scheduler import advance_events
from hearth.core.community.scheduled_events.events import EventReminder
from hearth.core.serialization import timestamp
from tests.support.actions.app import ANN, GUILD, AppHarness

HOUR, DAY = 3600, 86_400
START = 1_800_001_000 + DAY
"""The start of the events, a day after the start of each test."""

CREATE, UPDATE = "create_guild_scheduled_event", "update_guild_scheduled_event"

At = dict[str, Any]


def time(after_s: int = 0) -> str:
    return timestamp((START + after_s) * 1000)


def picnic(**more: Any) -> dict[str, Any]:
    place = {"entity_type": 3, "entity_metadata": {"location": "Park"}}
    times = {"scheduled_start_time": time(), "scheduled_end_time": time(HOUR)}
    return {"name": "Picnic", **place, **times, **more}


async def plan(app: AppHarness, who: int = ANN, **more: Any) -> At:
    created = await app.call(CREATE, who, picnic(**more), guild_id=GUILD)
    app.take_events()
    return {"guild_id": GUILD, "guild_scheduled_event_id": int(created["id"])}


async def advance_to(app: AppHarness, after_s: int) -> list[tuple[int, str]]:
    """Move the clock, let the server look at the events, and return the reminders."""
    app.take_events()
    app.clock.seconds += START + after_s - app.clock.wall()
    await advance_events(app.leader)
    return await sent_reminders(app)


async def sent_reminders(app: AppHarness) -> list[tuple[int, str]]:
    """Return the recipient and text of each reminder since the last `take_events`."""
    await asyncio.sleep(0)
    received = [event for commit in app.commits for event in commit.events]
    return [(item.user, item.notice.body) for item in received if isinstance(item, EventReminder)]
