"""Starts and ends scheduled events when their time has come, and reminds the people who attend."""

import asyncio
import logging

from msgspec.structs import replace

from hearth.actions.community.scheduled_events import rows_of
from hearth.actions.voice.event_changes import commit_event
from hearth.core.errors import Refused
from hearth.core.event_course import advanced, owes_reminder
from hearth.core.events.scheduled_events import EventReminder
from hearth.core.events.voice import StageInstanceDelete
from hearth.core.languages.choose import texts_in
from hearth.core.languages.texts import counted
from hearth.core.models.notifying import Wishes
from hearth.core.models.scheduled_events import ACTIVE, ScheduledEvent
from hearth.core.notifying import quiet_until
from hearth.core.operations import OPERATIONS, SYSTEM, operation
from hearth.core.permissions import P, resolve
from hearth.core.ports.failures import StorageFull
from hearth.core.ports.ways import Notice
from hearth.core.recurrence import current
from hearth.world.gate import call
from hearth.world.scopes import InGuild
from hearth.world.world import World

logger = logging.getLogger(__name__)

LOOK_S = 5.0
"""Seconds between two searches for events that are due."""

PORTION = 200
"""Attendees who are reminded in one step."""

_PLAIN = Wishes()


async def run_events(world: World) -> None:
    """Keep the events of all guilds on time until cancelled."""
    while True:
        await asyncio.sleep(LOOK_S)
        try:
            await advance_events(world)
        except StorageFull as error:
            logger.warning("%s, scheduled events wait", error.reason)
        except Exception:
            logger.exception("scheduled events wait")


async def advance_events(world: World) -> None:
    """Take the next step of each event that is due. One that fails delays no other."""
    for event in await world.directory.due_events(world.wall_ms()):
        params = {"guild_id": event.guild_id, "event_id": event.id}
        try:
            await call(world, OPERATIONS["advance_event"], SYSTEM, params)
        except Refused as refused:
            logger.warning("scheduled event waits id=%d reason=%s", event.id, refused.error.text)
        except Exception:
            logger.exception("scheduled event failed id=%d", event.id)


@operation(name="advance_event", commits=True)
async def advance_event(here: InGuild, event_id: int) -> None:
    """Start or end an event, remind its attendees, or delete it when it has long been over."""
    wall_ms = here.world.wall_ms()
    before = here.snapshot.scheduled_events.get(event_id)
    if before is None:
        over = await here.world.directory.scheduled_event(event_id)
        if over is not None and over.due_ms <= wall_ms:
            await here.commit(delete=rows_of(over))
        return
    event = advanced(before, here.snapshot, wall_ms)
    if event != before:
        event = await commit_event(here, before, event)
    # Nobody is on the stage of an event that ends by itself.
    stage = here.snapshot.stages.get(before.channel_id or 0)
    if stage is not None and stage.id == before.stage_id and event.status != ACTIVE:
        here.tell([StageInstanceDelete(stage)], delete=[stage])
    if owes_reminder(event, wall_ms):
        # An event that waits for its first person has begun, so "soon" would be wrong.
        if event.status == ACTIVE or wall_ms < current(event).start_ms:
            await _remind(here, event)
        await commit_event(here, event, replace(event, reminded=event.status))


async def _remind(here: InGuild, event: ScheduledEvent) -> None:
    """Tell the attendees who see an event that it starts soon, or has started."""
    world, snapshot, last = here.world, here.snapshot, 0
    channel = snapshot.channels.get(event.channel_id or 0)
    if channel is None and event.channel_id is not None:
        return
    occurrence_id = current(event).id
    while some := await world.directory.attendees(event.id, occurrence_id, PORTION, after=last):
        last, wall_ms = some[-1].user_id, world.wall_ms()
        wishes = await world.directory.wishes(each.user_id for each in some)
        tell: list[EventReminder] = []
        for answer in some:
            member, own = snapshot.members.get(answer.user_id), wishes.get(answer.user_id, _PLAIN)
            settings = own.settings.get(event.guild_id)
            if member is None or (settings is not None and settings.mute_scheduled_events):
                continue
            if channel is None or resolve(snapshot, member, channel, wall_ms) & P.VIEW_CHANNEL:
                notice = _notice(event, here.guild.name, own, wall_ms)
                tell.append(EventReminder(answer.user_id, event.id, notice))
        here.tell(tell)


def _notice(event: ScheduledEvent, guild_name: str, wishes: Wishes, wall_ms: int) -> Notice:
    """Return a person's notification. It makes no sound if they do not want to be disturbed."""
    texts, own = texts_in(wishes.locale), wishes.preferences
    words = texts.notices
    title, body = words.hidden["reminder"], words.event_started
    if event.status != ACTIVE:
        minutes = -((wall_ms - current(event).start_ms) // 60_000)
        body = counted(words.event_soon, max(minutes, 1))
    if own.show_text:
        title = f"{event.name} · {guild_name}"
    is_quiet = quiet_until(own.quiet_hours, own.time_zone, wall_ms // 60_000) is not None
    return Notice(
        tag=f"event{event.id}",
        title=title,
        body=body,
        path=f"/events/{event.guild_id}/{event.id}",
        kind="reminder",
        at_ms=wall_ms,
        silent=is_quiet or wishes.do_not_disturb,
        guild_id=event.guild_id,
        language=texts.language,
    )
