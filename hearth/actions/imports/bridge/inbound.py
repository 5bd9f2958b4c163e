"""Reads a channel's new, edited and deleted messages from Discord.

Gateway events only say where to look. Live traffic and catching up take the same path.
"""

import asyncio
import logging
from collections import defaultdict, deque
from collections.abc import Awaitable
from contextlib import suppress

from msgspec.structs import replace

from hearth.actions.imports import ledger
from hearth.actions.imports.bridge.copier import Copier, remote_version
from hearth.actions.imports.bridge.link import CONTENT_ERRORS, BlockedError, ChannelLink
from hearth.actions.messages.bulk_delete import delete_with_undo
from hearth.actions.messages.render import try_fetch_message
from hearth.core.errors import ApiError
from hearth.core.guilds.channels import FORUM_TYPES, ChannelType
from hearth.core.ids import MAX_ID, created_ms, first_id
from hearth.core.imports.bridge.models import OFF, OUTBOUND, BridgeStream
from hearth.core.imports.bridge.ports import UNKNOWN_CHANNEL, RemoteEvent
from hearth.core.imports.foreign import ForeignChannel, ForeignMessage
from hearth.core.imports.models import ImportCursor
from hearth.core.imports.ports import DiscordRejectedError
from hearth.core.imports.sanitize import as_timestamp_ms
from hearth.core.messages.models import USER_MESSAGE_TYPES, MessageType
from hearth.core.operations import SYSTEM
from hearth.core.permissions import P
from hearth.runtime.scopes import GuildScope

logger = logging.getLogger(__name__)

REFUSED_EMOJI = "🚫"

COMPARED_HISTORY_MS = 7 * 86_400_000
"""After a gap, messages are compared back to this long before the last one that was read."""

MIN_FULL_PAGE = 50
"""A page of this length may be followed by more. Unreadable messages shorten a full one."""

_COPIED_TYPES = USER_MESSAGE_TYPES | {MessageType.THREAD_STARTER_MESSAGE}


class InboundReader:
    """Tracks what to read in a channel and its threads. Its keys are remote IDs."""

    def __init__(self, link: ChannelLink, copier: Copier) -> None:
        self._link, self._copier, self._client = link, copier, link.client
        self._start_id = first_id(created_ms(link.row.import_id) - COMPARED_HISTORY_MS)
        self._listed_id = self._floor_id = self._start_id
        self._needs_scan = self._has_gap = True
        self._unread: set[int] = set()
        self._announced = defaultdict[int, set[int]](set)
        """Each stream's new messages. A slow one can appear below the cursor."""
        self._recent = deque[int](maxlen=1000)
        self._changed: set[tuple[int, int]] = set()
        self._uncompared: dict[int, int] = {}
        """The ID below which each stream has yet to be compared."""

    def notify(self, event: RemoteEvent) -> None:
        """Remember what an event asks to read."""
        if not event.stream_id:
            self._needs_scan, self._has_gap = True, self._has_gap or event.has_gap
        elif event.has_gap:
            self._uncompared[event.stream_id] = MAX_ID
        elif event.changed_ids:
            self._changed.update((event.stream_id, id) for id in event.changed_ids)
        elif event.webhook_id != self._link.row.webhook_id:
            self._unread.add(event.stream_id)
            self._announced[event.stream_id].add(event.new_id)

    async def step(self) -> bool:
        """Read what is new, then a little of what may have changed. Return whether more is due."""
        scan, gap, self._needs_scan, self._has_gap = self._needs_scan, self._has_gap, False, False
        changed = [self._changed.pop()] if self._changed else []
        try:
            if scan:
                await self._scan(has_gap=gap)
            gap, unread, self._unread = False, sorted(self._unread), set()
            for remote_id in unread:
                announced = {*self._announced[remote_id]}
                await _ignoring_deleted(self._read_new(remote_id, announced))
                if later := self._announced.pop(remote_id) - announced:
                    self._announced[remote_id] = later
            for remote_id, message_id in changed:
                if stream := await self._link.find_stream(remote_id, remote=True):
                    with suppress(DiscordRejectedError):
                        await self._compare(stream, message_id)
            if self._uncompared:
                await self._compare_page(next(iter(self._uncompared)))
        except BaseException:
            self._listed_id = self._start_id
            self._unread.update(self._announced)
            self.notify(RemoteEvent(has_gap=gap))
            self._changed.update(changed)
            raise
        return bool(self._unread or self._changed or self._uncompared)

    async def _scan(self, *, has_gap: bool) -> None:
        """Find the streams with new messages, including threads that are archived by now."""
        link, newest = self._link, dict[int, int]()
        if access := await link.verify():
            listed_id = self._client.current_id(-60_000)
            newest = await self._list_streams(access.channel, self._listed_id)
            for remote_id, last_id in newest.items():
                stream = await link.find_stream(remote_id, remote=True)
                if last_id > max(stream.last_id if stream else 0, link.row.skipped_id):
                    self._unread.add(remote_id)
            self._listed_id = listed_id
        else:
            self._listed_id = self._start_id
        if has_gap:
            streams = await link.runtime.metadata.list_bridge_streams(link.id)
            read = {stream.remote_id: max(stream.last_id, stream.remote_id) for stream in streams}
            if not self._uncompared:
                last_ms = created_ms(max([link.row.import_id, *read.values()]))
                self._floor_id = first_id(last_ms - COMPARED_HISTORY_MS)
            for remote_id, last_id in (read | newest).items():
                if last_id > self._floor_id:
                    self._uncompared[remote_id] = MAX_ID

    async def _list_streams(self, channel: ForeignChannel, after: int) -> dict[int, int]:
        threads = await self._client.list_threads(channel.id, after)
        return threads if channel.type in FORUM_TYPES else {channel.id: MAX_ID} | threads

    async def refuse_backlog(self, channel: ForeignChannel) -> None:
        """Mark the unread messages that a pause keeps from ever crossing."""
        link, client, end_id = self._link, self._client, self._client.current_id()
        for remote_id, last_id in (await self._list_streams(channel, link.row.resumed_id)).items():
            stream = await link.find_stream(remote_id, remote=True)
            after = max(stream.last_id if stream else 0, link.row.resumed_id)
            while after < min(last_id, end_id) and (
                page := await client.read_page(remote_id, after=after)
            ):
                for message in filter(self._is_from_member, page):
                    if not await link.find_pair(message.id, remote=True):
                        await client.react(remote_id, message.id, REFUSED_EMOJI)
                after = page[-1].id

    def _is_from_member(self, message: ForeignMessage) -> bool:
        is_ours = message.author.id in (self._client.bot_id, self._link.row.webhook_id)
        return message.type in USER_MESSAGE_TYPES and not is_ours

    async def _read_new(self, remote_id: int, announced: set[int]) -> None:
        link = self._link
        if not (since_id := await link.verify_local()):
            return
        stream = await link.find_stream(remote_id, remote=True)
        after = max(stream.last_id if stream else 0, link.row.skipped_id)
        page = await self._client.read_page(remote_id, after=after)
        for id in sorted(announced.difference(self._recent), reverse=True):
            is_late = link.row.skipped_id < id <= after
            if stream and is_late and not await link.find_counterpart(stream.id, id, remote=True):
                with suppress(DiscordRejectedError):
                    page[:0] = filter(None, [await self._client.read_message(remote_id, id)])
        if not page or not (access := await link.verify()):
            return
        if (stream := stream or await self._open_thread(remote_id, page[0])) is None:
            return
        exists = await link.load_channel(stream.id) is not None
        for message in page:
            await link.runtime.load.yield_if_due()
            if await link.verify_local() != since_id:
                return
            if await self._is_echo(stream, message):
                continue
            if message.type in _COPIED_TYPES:
                is_copied = exists and await _is_accepted(self._copier.create(stream, message))
                if not is_copied and access.permissions & P.ADD_REACTIONS:
                    await self._client.react(remote_id, message.id, REFUSED_EMOJI)
                stream = await self._advance(stream, max(message.id, stream.last_id))
                self._recent.append(message.id)
        if stream.last_id < page[-1].id:
            await self._advance(stream, page[-1].id)
        if len(page) >= MIN_FULL_PAGE:
            self._unread.add(remote_id)

    async def _advance(self, stream: BridgeStream, last_id: int) -> BridgeStream:
        stream, import_id = replace(stream, last_id=last_id), self._link.row.import_id
        cursor = ImportCursor(import_id=import_id, channel_id=stream.id, last_id=last_id)
        await self._link.runtime.write([stream, cursor])
        return stream

    async def _is_echo(self, stream: BridgeStream, message: ForeignMessage) -> bool:
        """Return whether the bridge sent a message, and delete it if it is a duplicate."""
        link = self._link
        if message.webhook_id != link.row.webhook_id:
            pair = await link.find_pair(message.id, remote=True) if message.webhook_id else None
            return message.author.id == self._client.bot_id or bool(pair and pair.outbound)
        if not await self._await_pair(message.id) and message.id > link.row.resumed_id:
            with suppress(DiscordRejectedError):
                await self._client.change(link.webhook(stream.remote_id), message.id, None)
        return True

    async def _await_pair(self, remote_id: int) -> bool:
        """Return whether a webhook's message has a pair. Its echo can overtake the response."""
        for _ in range(50):
            is_posting = await self._link.find_pair(0, remote=True)
            if (pair := await self._link.find_pair(remote_id, remote=True)) or not is_posting:
                return pair is not None
            await asyncio.sleep(0.1)
        raise BlockedError("unreachable")

    async def _open_thread(self, remote_id: int, first: ForeignMessage) -> BridgeStream | None:
        link, thread = self._link, await self._client.get_thread(remote_id)
        if thread.type == ChannelType.PRIVATE_THREAD or thread.parent_id != link.id:
            return None
        parent = await link.find_stream(link.id)
        if link.id in self._unread and parent and parent.last_id < remote_id:
            self._unread.add(remote_id)  # The thread may start from a message that is yet to cross.
            return None
        if first.webhook_id == link.row.webhook_id or thread.owner_id == self._client.bot_id:
            await self._await_pair(first.id)
            page = await self._client.read_page(remote_id)
            reply = next(filter(self._is_from_member, page), None)
            if (stream := await link.find_stream(remote_id, remote=True)) or reply is None:
                return stream
            thread, first = replace(thread, owner_id=None), reply  # A restore has lost our thread.
        if not await _is_accepted(self._copier.create_thread(thread, first)):
            await link.runtime.write(link.thread_rows(link.runtime.make_id(), remote_id))
            await self._client.react(remote_id, first.id, REFUSED_EMOJI)
        return await link.find_stream(remote_id, remote=True)

    async def _compare_page(self, remote_id: int) -> None:
        """Look for edits and deletions in a stream's next older page."""
        link, before = self._link, self._uncompared[remote_id]
        stream, first = await link.find_stream(remote_id, remote=True), 0
        if stream is not None:
            with suppress(DiscordRejectedError):
                first = await self._compare_before(stream, before)
        current = self._uncompared.pop(remote_id)
        if current != before or first > self._floor_id:
            self._uncompared[remote_id] = first if current == before else current

    async def _compare_before(self, stream: BridgeStream, before: int) -> int:
        link, query, is_gone = self._link, {} if before == MAX_ID else {"before": before}, False
        try:
            page = {m.id: m for m in await self._client.read_page(stream.remote_id, **query)}
        except DiscordRejectedError as denied:
            if denied.code != UNKNOWN_CHANNEL:
                raise
            await link.fetch_access()  # Raises if the whole channel is gone, whose history stays.
            page, is_gone = dict[int, ForeignMessage](), stream.id != link.id
        first = min(page, default=0)
        lowest = 0 if is_gone else max(first, self._floor_id)
        for id in await ledger.load_imported_message_ids(link.runtime, stream.id, lowest, before):
            if lowest <= id < before:
                await link.runtime.load.yield_if_due()
                await self._compare(stream, id, page.get(id), is_gone=is_gone)
        return first

    async def _compare(
        self,
        stream: BridgeStream,
        remote_id: int,
        foreign: ForeignMessage | None = None,
        *,
        is_gone: bool = False,
    ) -> None:
        """Make a copy follow its original. Only an explicit error proves a deletion."""
        link, runtime = self._link, self._link.runtime
        pair = await link.find_pair(remote_id, remote=True)
        if pair and foreign and (pair.outbound or pair.version == remote_version(foreign)):
            return
        id = pair.id if pair else await link.find_counterpart(stream.id, remote_id, remote=True)
        local = await try_fetch_message(runtime, stream.id, id)
        if local is None or (pair.removed if pair else link.row.state == OFF):
            return
        if foreign is None and not is_gone:
            foreign = await self._client.read_message(stream.remote_id, remote_id)
        if pair and pair.outbound:
            if foreign is None and local.bridge == OUTBOUND:
                await link.report_failure(stream.id, id, "removed")
        elif foreign is None:
            scope = GuildScope(runtime, await runtime.load_aggregate(link.guild_id), SYSTEM, {})
            scope.authorize()
            await delete_with_undo(scope, stream.id, [local], lambda _: None)
        elif local.type in USER_MESSAGE_TYPES:
            edited_ms = as_timestamp_ms(foreign.edited_timestamp) or 0
            is_newer = edited_ms > (local.edited_at_ms or 0)
            if (
                pair.version != remote_version(foreign) if pair else is_newer
            ) and await link.verify():
                is_skipped = max(edited_ms, created_ms(remote_id)) < created_ms(link.row.skipped_id)
                if not (
                    is_skipped or await _is_accepted(self._copier.edit(stream, local, foreign))
                ):
                    await self._client.react(stream.remote_id, remote_id, REFUSED_EMOJI)
                await runtime.write([stream, self._copier.pair(stream, id, foreign)])


async def _ignoring_deleted(read: Awaitable[None]) -> None:
    try:
        await read
    except DiscordRejectedError as denied:
        if denied.code != UNKNOWN_CHANNEL:
            raise


async def _is_accepted(write: Awaitable[None]) -> bool:
    try:
        await write
    except ApiError as exc:
        if exc.error.status >= 429:
            raise
        return False
    except CONTENT_ERRORS:
        logger.exception("bridge failed to copy a message")
        return False
    return True
