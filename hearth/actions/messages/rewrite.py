"""Changes stored messages without events, because these changes are not edits."""

import asyncio
from collections.abc import Callable, Sequence

from hearth.actions.messages.render import try_decode_message
from hearth.core.messages.log import EntryKind, EntryNotFoundError, LogEntry
from hearth.core.messages.models import Message
from hearth.core.messages.record import encode_record
from hearth.runtime.scopes import Scope


async def rewrite_messages(
    scope: Scope, channel_id: int, ids: Sequence[int], change: Callable[[Message], Message]
) -> bool:
    """Apply `change` to the messages that still exist. Return whether it changed any."""
    runtime = scope.runtime
    await runtime.log.preload(scope.aggregate.id, [(channel_id, id) for id in ids])
    posted: list[asyncio.Future[None]] = []
    try:
        for id in ids:
            # Reread and write without an await in between, so that no edit is lost.
            current = try_decode_message(runtime.log.get(channel_id, id))
            if current is not None and (after := change(current)) != current:
                entry = LogEntry(EntryKind.UPDATE, channel_id, id, encode_record(after))
                posted.append(runtime.append(scope.aggregate, entry))
    finally:
        outcomes = await asyncio.gather(*posted, return_exceptions=True)
    for outcome in outcomes:
        if outcome is not None and not isinstance(outcome, EntryNotFoundError):
            raise outcome
    return bool(posted)
