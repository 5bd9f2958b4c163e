"""Deletes many messages at once: chosen ones, or those that a search of a channel finds."""

import asyncio
from collections.abc import Awaitable, Callable, Sequence
from typing import TypeVar

from hearth.actions.messages.attachments import delete_files
from hearth.actions.messages.consumers.unread import catch_up
from hearth.actions.messages.keeping import ActionOf, deletion, keeping
from hearth.actions.messages.messages import delete_messages
from hearth.actions.messages.reading import all_readable, messages_of
from hearth.core.errors import MESSAGE_TOO_OLD, SYSTEM_MESSAGE, Refused
from hearth.core.ids import created_ms
from hearth.core.limits import Rate
from hearth.core.models.audit import AuditAction
from hearth.core.models.messages import LASTING, BulkDelete, Message
from hearth.core.operations import operation
from hearth.core.permissions import P
from hearth.world.rollback import best_effort
from hearth.world.scopes import Audit, InGuild, InMessages
from hearth.world.world import World

T = TypeVar("T")

PAGE = 100
"""Messages that are read at a time. One event names at most as many deleted ones."""

BULK_MS = 14 * 24 * 3_600_000
"""Maximum age for bulk deletion. Older messages must be deleted one by one."""


@operation(
    "POST",
    "/channels/{channel_id}/messages/bulk-delete",
    needs=P.MANAGE_MESSAGES,
    rate=Rate(5, per=5),
)
async def bulk_delete_messages(here: InMessages, body: BulkDelete) -> None:
    """Delete 2 to 100 messages of the last two weeks. Missing messages are ignored."""
    world = here.world
    oldest_ms = world.wall_ms() - BULK_MS
    if any(created_ms(message_id) < oldest_ms for message_id in body.messages):
        raise Refused(MESSAGE_TOO_OLD)
    found = messages_of(here, body.messages)
    if any(message.type in LASTING for message in found):
        raise Refused(SYSTEM_MESSAGE)
    action_of = deletion(here, AuditAction.MESSAGE_BULK_DELETE, here.channel.id)
    gone = await shielded(world, delete_and_keep(here, here.channel.id, found, action_of))
    if gone:
        options = {"count": str(len(gone))}
        with best_effort("audit entry"):
            await here.write_audit(
                Audit(AuditAction.MESSAGE_BULK_DELETE, here.channel.id, options=options)
            )


async def shielded(world: World, work: Awaitable[T]) -> T:
    """Return the result of work that goes on if the caller disconnects: readers must hear of it."""

    async def run() -> T | Refused:
        try:
            return await work
        except Refused as refused:
            return refused

    result = await asyncio.shield(world.tasks.start(run(), name="many-messages"))
    if isinstance(result, Refused):
        raise result
    return result


async def delete_and_keep(
    here: InGuild, channel_id: int, messages: Sequence[Message], action_of: ActionOf
) -> list[int]:
    """Delete messages like `delete_messages`, with their files, and keep copies for an undo."""
    if messages:  # The readers of an archived thread hear of it too.
        await here.world.threads.load(here.home, channel_id)
    async with keeping(here, messages, action_of) as doomed:
        gone = await delete_messages(here, channel_id, [each.id for each in doomed])
        files = [file for each in doomed if each.id in gone for file in each.attachments]
        await delete_files(here.world, files)
    return gone


async def channels_since(here: InGuild, oldest: int) -> list[int]:
    """Return the channels and threads, also deleted ones, that may have IDs from `oldest` on."""
    await catch_up(here.world)  # The counters of threads tell which of them have new messages.
    directory, guild_id, snapshot = here.world.directory, here.guild.id, here.snapshot
    archived = await directory.thread_ids(guild_id, sent_after=oldest - 1)
    deleted = [each.id for _, each in await directory.deleted_channels(guild_id)]
    return [*dict.fromkeys([*snapshot.channels, *snapshot.threads, *archived, *deleted])]


async def sweep_channel(
    here: InGuild,
    channel_id: int,
    oldest: int,
    wanted: Callable[[Message], bool],
    action_of: ActionOf,
) -> int:
    """Delete the `wanted` messages with IDs from `oldest` on; return their number."""
    log, count = here.world.log, 0
    last = log.last_id(channel_id)
    before = 0 if last is None else last + 1
    while before > oldest:
        page = all_readable(await log.page(channel_id, PAGE, before=before))
        found = [each for each in page if each.id >= oldest and wanted(each)]
        count += len(await delete_and_keep(here, channel_id, found, action_of))
        before = page[-1].id if page else 0
    return count
