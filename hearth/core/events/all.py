"""Imports each subject's events, so that `EVENTS` is complete when imported from here."""

# ruff: noqa: F401
# pyright: reportUnusedImport=false

import hearth.core.bots.commands.events
import hearth.core.bots.interactions.events
import hearth.core.community.events
import hearth.core.community.scheduled_events.events
import hearth.core.guilds.events
import hearth.core.messages.dms.events
import hearth.core.messages.events
import hearth.core.messages.polls.events
import hearth.core.messages.saved.events
import hearth.core.messages.scheduled.events
import hearth.core.moderation.events
import hearth.core.notifications.events
import hearth.core.oauth.events
import hearth.core.operator.events
import hearth.core.threads.events
import hearth.core.users.events
import hearth.core.voice.events
import hearth.core.voice.guests
import hearth.core.webhooks.events
from hearth.core.events.base import EVENTS

__all__ = ["EVENTS"]
