"""Marks the messages that may cross the bridge to Discord, and queues their changes.

The mark is stored with the text, so nothing crosses that was written while a channel wasn't live.
"""

from collections.abc import Iterable

from hearth.actions.messages.consumers.journal import iter_messages, message_keys
from hearth.core.commits import Entity
from hearth.core.ids import created_ms
from hearth.core.imports.bridge.audience import bridged_since
from hearth.core.imports.bridge.models import OUTBOUND, BridgeChange
from hearth.core.messages.log import EntryKind, JournalRow
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import ChannelScope


def bridge_mark(scope: ChannelScope, body: object = None) -> str | None:
    """Return `Message.bridge` for text that the caller writes now."""
    is_live = bridged_since(scope.snapshot, scope.channel) is not None
    return OUTBOUND if is_live and getattr(body, "bridge_consent", True) else None


async def has_consent(
    runtime: Runtime, guild_id: int, user_ids: Iterable[int], written_ms: int
) -> bool:
    """Return whether these users let their messages cross, and did when the text was written."""
    for user_id in set(user_ids):
        for choice in await runtime.metadata.list_bridge_consents(user_id):
            applies = choice.guild_id == guild_id
            if applies and (not choice.enabled or written_ms < choice.changed_at_ms):
                return False
    return True


async def was_bridged(scope: ChannelScope, draft_id: int) -> bool:
    """Return whether the caller's messages have crossed ever since they wrote a draft."""
    since_id = bridged_since(scope.snapshot, scope.channel)
    if since_id is None or draft_id < since_id:
        return False
    user_ids = [scope.caller.user_id]
    return await has_consent(scope.runtime, scope.guild.id, user_ids, created_ms(draft_id))


async def derive_bridge_changes(runtime: Runtime, rows: list[JournalRow]) -> list[Entity]:
    """Return the queue entries for journal rows. They outlast the journal during an outage."""
    created = message_keys(rows, {EntryKind.CREATE})
    changed = message_keys(rows, {EntryKind.UPDATE, EntryKind.DELETE, EntryKind.RESTORE})
    stream_ids = {stream_id for stream_id, _ in (*created, *changed)}
    if not stream_ids or not (bridged := await runtime.metadata.find_bridged_channels(stream_ids)):
        return []
    async for messages in iter_messages(runtime, (key for key in created if key[0] in bridged)):
        changed |= {(m.channel_id, m.id): None for m in messages if m.bridge == OUTBOUND}
    return [
        BridgeChange(
            id=runtime.make_id(), channel_id=found[0], stream_id=stream_id, message_id=message_id
        )
        for stream_id, message_id in changed
        if (found := bridged.get(stream_id)) and message_id > found[1]
    ]
