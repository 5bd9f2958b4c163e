"""Every event. Import `EVENTS` from here: each module adds its events when it is imported."""

from hearth.core.bots.commands import events as command_events
from hearth.core.bots.interactions import events as interaction_events
from hearth.core.community import events as community_events
from hearth.core.community.scheduled_events import events as scheduled_event_events
from hearth.core.events.base import EVENTS
from hearth.core.guilds import events as guild_events
from hearth.core.messages import events as message_events
from hearth.core.messages.dms import events as dm_events
from hearth.core.messages.polls import events as poll_events
from hearth.core.messages.saved import events as saved_events
from hearth.core.messages.scheduled import events as scheduled_events
from hearth.core.moderation import events as moderation_events
from hearth.core.notifications import events as notification_events
from hearth.core.oauth import events as oauth_events
from hearth.core.operator import events as operator_events
from hearth.core.threads import events as thread_events
from hearth.core.users import events as presence
from hearth.core.users import events as social
from hearth.core.users import events as user_events
from hearth.core.voice import events as events_module
from hearth.core.voice import events as voice_events
from hearth.core.webhooks import events

__all__ = ["EVENTS", "MODULES"]

MODULES = (
    moderation_events,
    command_events,
    guild_events,
    oauth_events,
    interaction_events,
    community_events,
    message_events,
    notification_events,
    operator_events,
    poll_events,
    presence,
    dm_events,
    saved_events,
    scheduled_events,
    scheduled_event_events,
    social,
    thread_events,
    events_module,
    user_events,
    voice_events,
    events,
)
