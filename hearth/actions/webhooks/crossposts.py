"""Follows the journal, and makes the copies of published messages equal to their originals."""

import asyncio
from itertools import groupby

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.messages.attachments import delete_files
from hearth.actions.messages.consumers.follow import follow
from hearth.actions.messages.consumers.follow import step as follow_step
from hearth.actions.messages.copies import copy_files, with_content_of
from hearth.actions.messages.copy_sync import follow_journal
from hearth.actions.messages.messages import post_change
from hearth.actions.messages.reading import all_readable, readable
from hearth.actions.webhooks.scopes import is_beyond_cap
from hearth.actions.webhooks.sources import source_of
from hearth.core.commits import Noun
from hearth.core.errors import Refused
from hearth.core.events.messages import MessageCreate, MessageUpdate
from hearth.core.models.announcements import DELETED_TEXT, Crosspost
from hearth.core.models.messages import Message, MessageFlag, MessageReference, MessageType, Via
from hearth.core.models.webhooks import Webhook
from hearth.core.operations import OPERATIONS, SYSTEM, operation
from hearth.core.ports.failures import StorageFull
from hearth.core.ports.message_log import Entry, JournalRow, Kind
from hearth.core.record import encode
from hearth.world.gate import call
from hearth.world.paused import is_webhook_paused
from hearth.world.scopes import InChannel
from hearth.world.world import World

NAME = "crossposts"

_IGNORED = frozenset(
    {Kind.CREATE, Kind.IMPORT, Kind.MARK, Kind.UNMARK, Kind.CLEAR, Kind.PIN, Kind.UNPIN}
)
"""Changes that no copy follows. Publishing is an UPDATE."""

AT_ONCE = 16
"""Copies of one message that are written together, so that they share flushes to disk."""

PAGE = 100
"""Messages that are read at a time in the search for a copy."""


class Delivery(Struct):
    """A copy, and its original as it is now: None if it was deleted."""

    crosspost: Crosspost
    original: Message | None


async def run(world: World) -> None:
    """Follow the journal until cancelled."""
    await follow(world, NAME, derive)


async def step(world: World) -> int:
    """Process the next rows of the journal; return their number."""
    return await follow_step(world, NAME, derive)


async def derive(world: World, rows: list[JournalRow]) -> tuple[list[Noun], list[Noun]]:
    """Bring the copies of all changed messages up to date. Each delivery stores its own row."""
    changed = {id for row in rows for kind, _, id in row.entries if kind not in _IGNORED}
    copies = await world.directory.crossposts(sorted(changed))
    for place, group in groupby(copies, lambda each: (each.source_channel_id, each.message_id)):
        record = world.log.get(*place)
        original = readable(record)
        if record is None or (original and original.flags & MessageFlag.CROSSPOSTED):
            deliveries = [Delivery(each, original) for each in group]
            for start in range(0, len(deliveries), AT_ONCE):
                await _deliver(world, deliveries[start : start + AT_ONCE])
    await follow_journal(world, rows)
    return [], []


async def _deliver(world: World, deliveries: list[Delivery]) -> None:
    """Run deliveries side by side. All of them end before a failure lets the consumer try again."""
    calls = (
        call(
            world,
            OPERATIONS["deliver_crosspost"],
            SYSTEM,
            {"channel_id": each.crosspost.channel_id},
            each,
        )
        for each in deliveries
    )
    for outcome in await asyncio.gather(*calls, return_exceptions=True):
        if isinstance(outcome, Refused):
            # Other refusals mean that the follower has deleted the channel or the copy.
            if outcome.error.status >= 500:
                raise StorageFull(outcome.error.text) from outcome
        elif isinstance(outcome, BaseException):
            raise outcome


@operation(name="deliver_crosspost")
async def deliver_crosspost(here: InChannel, body: Delivery) -> None:
    """Post, edit or empty the copy of a published message. A repetition changes nothing."""
    row, original = body.crosspost, body.original
    webhook = await _follower(here, row.webhook_id)
    copy_id = row.copy_id or await _posted_before(here, row)
    if copy_id is None:
        if original is not None and webhook is not None:
            copy_id = await _post(here, webhook, original)
    elif original is None or webhook is not None:
        await _edit(here, copy_id, original)
    if copy_id != row.copy_id:
        await here.world.write([replace(row, copy_id=copy_id)])


async def _follower(here: InChannel, webhook_id: int) -> Webhook | None:
    """Return a webhook of this guild if it still follows its channel."""
    world, webhook = here.world, here.snapshot.webhooks.get(webhook_id)
    if webhook is None or webhook.source_guild_id is None or is_beyond_cap(here, webhook):
        return None
    if await is_webhook_paused(world, here.snapshot, webhook):
        return None
    source = (await world.home(webhook.source_guild_id)).snapshot
    return None if await source_of(world, source, webhook) is None else webhook


async def _posted_before(here: InChannel, row: Crosspost) -> int | None:
    """Return the ID of a copy that was posted just before a crash."""
    after, log = row.after_id, here.world.log
    while messages := all_readable(await log.page(here.channel.id, PAGE, after=after)):
        for each in messages:
            copied = each.reference and each.reference.message_id
            if (each.author_id, copied) == (row.webhook_id, row.message_id):
                return each.id
        after = messages[0].id
    return None


async def _post(here: InChannel, webhook: Webhook, original: Message) -> int:
    """Post a new copy, which mentions nobody; return its ID."""
    world = here.world
    files = await copy_files(world, original, here.channel.id, webhook.id)
    blank = Message(
        id=world.make_id(),
        channel_id=here.channel.id,
        author_id=webhook.id,
        type=MessageType.DEFAULT,
        content="",
        flags=MessageFlag.IS_CROSSPOST | original.flags & MessageFlag.SUPPRESS_NOTIFICATIONS,
        edited_at_ms=original.edited_at_ms,
        reference=MessageReference(original.channel_id, original.id, webhook.source_guild_id),
        via=Via(webhook.id, None, webhook.name, webhook.avatar),
    )
    copy = with_content_of(blank, original, files)
    entry = Entry(Kind.CREATE, copy.channel_id, copy.id, encode(copy))
    await world.post(here.home, entry, MessageCreate(copy))
    world.webhooks.note_use(webhook.id, world.wall_ms())
    return copy.id


async def _edit(here: InChannel, copy_id: int, original: Message | None) -> None:
    """Give a copy the content of its original, or a note that the original is gone."""
    world = here.world
    before = readable(world.log.get(here.channel.id, copy_id))
    if before is None:
        return
    source = original or Message(id=0, channel_id=0, author_id=0, type=0, content=DELETED_TEXT)
    files = await copy_files(world, source, here.channel.id, before.author_id, before.attachments)
    # Read the copy again: a moderator may have hidden its embeds. They stay hidden.
    before = readable(world.log.get(here.channel.id, copy_id)) or before
    after = with_content_of(before, source, files)
    gone = MessageFlag.SOURCE_MESSAGE_DELETED
    flags = after.flags & ~gone | before.flags & MessageFlag.SUPPRESS_EMBEDS
    after = replace(
        after, flags=flags if original else flags | gone, edited_at_ms=source.edited_at_ms
    )
    if after != before:
        entry = Entry(Kind.UPDATE, after.channel_id, after.id, encode(after))
        await post_change(here, entry, MessageUpdate(after))
        kept = {each.id for each in files}
        await delete_files(world, [each for each in before.attachments if each.id not in kept])
