"""Applies deletions to messages that disk damage has removed, so that no repair restores them."""

from contextlib import suppress

from hearth.core.messages.events import MessageDelete
from hearth.core.messages.log import EntryKind, EntryNotFoundError, LogEntry
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.runtime import Runtime


async def delete_if_lost(runtime: Runtime, aggregate: Aggregate, channel_id: int, id: int) -> None:
    """Delete a message if it is lost. Call this where a readable one would lose its text."""
    if runtime.log.is_lost(channel_id, id):
        entry = LogEntry(EntryKind.DELETE, channel_id, id)
        with suppress(EntryNotFoundError):
            await runtime.append(aggregate, entry, MessageDelete(channel_id, id))
