"""Marks the messages that may cross the bridge to Discord, and queues their changes.

The mark is stored with the text, so nothing crosses that was written for a narrower audience.
"""

from collections.abc import Iterable

from hearth.actions.messages.consumers.journal import iter_messages, message_keys
from hearth.core.commits import Entity
from hearth.core.imports.bridge.audience import bridged_root, bridged_since, is_restricted
from hearth.core.imports.bridge.models import (
    CONSENT_EXPIRY_MARKER,
    EDIT_DROPPED,
    INBOUND,
    OUTBOUND,
    PAUSED,
    BridgeChange,
)
from hearth.core.imports.models import UNMARKED, ImportedEntity
from hearth.core.messages.log import EntryKind, JournalRow
from hearth.core.messages.scheduled.models import ScheduledForm, ScheduledMessage
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import ChannelScope

_CHANGE_KINDS = EntryKind.UPDATE, EntryKind.DELETE, EntryKind.RESTORE
_UNMARK_KINDS = EntryKind.UNMARK, EntryKind.CLEAR, EntryKind.UNPIN


def bridge_mark(scope: ChannelScope, body: object = None) -> str | None:
    """Return `Message.bridge` for text that the caller writes now."""
    snapshot, channel = scope.snapshot, scope.channel
    if not (bridged_root(snapshot, channel) and getattr(body, "bridge_consent", True)):
        return None
    is_withheld = isinstance(body, ScheduledForm) and body.is_withheld
    return PAUSED if is_withheld or is_restricted(snapshot, channel) else OUTBOUND


def title_mark(scope: ChannelScope) -> int:
    """Return `Channel.bridged_title_ms` for a title that the caller writes now."""
    return scope.runtime.wall_ms() if bridge_mark(scope) == OUTBOUND else 0


async def has_consent(
    runtime: Runtime, guild_id: int, user_ids: Iterable[int], written_ms: int
) -> bool:
    """Return whether these users let their messages cross, and did when the text was written."""
    metadata, expired_ms = runtime.metadata, await load_consent_expiry_ms(runtime, guild_id)
    for user_id in set(user_ids):
        choices = await metadata.list_bridge_consents(user_id)
        if choice := next((each for each in choices if each.guild_id == guild_id), None):
            if not (choice.enabled and expired_ms < choice.changed_at_ms <= written_ms):
                return False
        # Bots and webhooks can't opt out, so the data has lost no choice of theirs.
        elif expired_ms and any(not user.bot for user in await metadata.users([user_id])):
            return False
    return True


async def load_consent_expiry_ms(runtime: Runtime, guild_id: int) -> int:
    """Return the time up to which a guild's data may lack opt-outs, or 0."""
    return await runtime.metadata.cursor(f"{CONSENT_EXPIRY_MARKER}{guild_id}")


async def expire_consents(runtime: Runtime, guild_id: int) -> None:
    """Keep each member's messages in Hearth until they have chosen again."""
    await runtime.metadata.set_cursors({f"{CONSENT_EXPIRY_MARKER}{guild_id}": runtime.wall_ms()})


async def is_restricted_now(runtime: Runtime, channel_id: int) -> bool:
    """Return whether a channel or thread of any guild has fewer readers than on Discord."""
    guild_id = await runtime.guild_id_of(channel_id)
    snapshot = (await runtime.load_aggregate(guild_id, members=[])).snapshot if guild_id else None
    if snapshot is None:
        return False
    snapshot = await runtime.archived_threads.extend_snapshot(snapshot, [channel_id])
    return is_restricted(snapshot, snapshot.channel(channel_id))


def was_for_discord(scope: ChannelScope, scheduled: ScheduledMessage) -> bool:
    """Return whether a scheduled message was written for the audience that Discord has now."""
    since_id = bridged_since(scope.snapshot, scope.channel)
    return since_id is not None and scheduled.id >= since_id and not scheduled.restricted


async def queue_bridge_changes(runtime: Runtime, rows: list[JournalRow]) -> None:
    """Queue the changes in journal rows, so that they outlast the journal. Repeats are harmless."""
    touched = message_keys(rows, {EntryKind.CREATE, *_CHANGE_KINDS})
    unmarked = message_keys(rows, _UNMARK_KINDS)
    stream_ids = {stream_id for stream_id, _ in (*touched, *unmarked)}
    if not stream_ids or not (bridged := await runtime.metadata.find_bridged_channels(stream_ids)):
        return
    first_ids = {stream_id: first_id for stream_id, (_, first_id) in bridged.items()}
    keys = [key for key in touched if key[1] > first_ids.get(key[0], key[1])]
    marks: dict[tuple[int, int], str | None] = {}
    async for messages in iter_messages(runtime, keys):
        marks |= {(message.channel_id, message.id): message.bridge for message in messages}
    changed, entities = message_keys(rows, _CHANGE_KINDS), list[Entity]()
    deleted = message_keys(rows, {EntryKind.DELETE})
    for key in keys:
        if key not in marks and key not in deleted:
            continue  # If the disk has lost it, Discord has the last copy.
        (stream_id, id), mark = key, marks.get(key)
        if mark == OUTBOUND or (key in changed and mark not in (INBOUND, EDIT_DROPPED)):
            change = BridgeChange(
                id=runtime.make_id(),
                channel_id=bridged[stream_id][0],
                stream_id=stream_id,
                message_id=id,
                is_removal=mark != OUTBOUND,
            )
            entities.append(change)
    for stream_id, id in unmarked:
        if id < first_ids.get(stream_id, 0) and (
            guild_id := await runtime.aggregate_id_of(stream_id)
        ):
            entities.append(ImportedEntity(guild_id=guild_id, kind=UNMARKED, id=id))
    if entities:
        await runtime.write(entities)
