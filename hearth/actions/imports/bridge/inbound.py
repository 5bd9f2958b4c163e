"""Decides what to read from a channel on Discord, and copies its new messages.

Gateway events say where to look. Live traffic, catching up and the last check take the same path.
"""

import asyncio
from collections import defaultdict, deque
from contextlib import suppress
from functools import partial

from msgspec.structs import replace

from hearth.actions.imports import ledger
from hearth.actions.imports.bridge.announcement import check_announcement
from hearth.actions.imports.bridge.conversion import INCOMPLETE
from hearth.actions.imports.bridge.copier import REFUSED_EMOJI, Copier, RefusedError, attempt
from hearth.actions.imports.bridge.follower import Follower
from hearth.actions.imports.bridge.link import BlockedError, ChannelLink
from hearth.actions.imports.bridge.one_sided import report_one_sided
from hearth.core.guilds.channels import FORUM_TYPES, ChannelType
from hearth.core.ids import MAX_ID, created_ms, raw_id, raw_ms
from hearth.core.imports.bridge.models import (
    LIVE,
    OFF,
    PAUSED,
    BridgePair,
    BridgeStream,
)
from hearth.core.imports.bridge.ports import (
    MIN_FULL_PAGE,
    RemoteAccess,
    RemoteEvent,
)
from hearth.core.imports.foreign import ForeignMessage
from hearth.core.imports.messages import has_supported_type
from hearth.core.imports.models import ImportCursor
from hearth.core.imports.ports import DiscordRejectedError
from hearth.core.messages.models import USER_MESSAGE_TYPES, MessageType
from hearth.core.permissions import P

MAX_RECENT = 1000

COMPARED_HISTORY_MS = 7 * 86_400_000
"""After a gap, messages are compared back to this long before the last one that was read."""


class InboundReader:
    """Tracks what to read in a channel and its threads. Its keys are remote IDs."""

    def __init__(self, link: ChannelLink, copier: Copier) -> None:
        self._link, self._copier, self._client = link, copier, link.client
        self.follower = Follower(link, copier)
        self._start_id = raw_id(created_ms(link.row.import_id) - COMPARED_HISTORY_MS)
        self._floor_id = self.listed_id = self._start_id
        """The last scan has found every stream with unread messages below `listed_id`."""
        self._needs_scan = self._has_gap = True
        self._unread: set[int] = set()
        self._announced = defaultdict[int, set[int]](set)
        """Each stream's new messages. A slow one can appear below the cursor."""
        self._recent = deque[int](maxlen=MAX_RECENT)
        """Messages that were just copied or deleted."""
        self._echoes = deque[RemoteEvent]()
        self._changed: set[tuple[int, int]] = set()
        self._incomplete: set[tuple[int, int]] = set()
        """Copies whose files get a second try at the next scan. Each comparison gives another."""
        self._deleted = defaultdict[int, set[int]](set)
        self._updated: set[int] = set()
        self._uncompared: dict[int, int] = {}
        """The ID below which each stream has yet to be compared."""

    def notify(self, event: RemoteEvent) -> None:
        """Remember what an event asks to read."""
        if not event.stream_id:
            self._needs_scan, self._has_gap = True, self._has_gap or event.has_gap
        elif event.has_gap:
            self._uncompared[event.stream_id] = MAX_ID
        elif event.is_updated:
            self._updated.add(event.stream_id)
        elif event.deleted_ids:
            self._deleted[event.stream_id].update(event.deleted_ids)
        elif event.changed_ids:
            self._changed.update((event.stream_id, id) for id in event.changed_ids)
        elif event.webhook_id == self._link.row.webhook_id:
            self._echoes.append(event)
        else:
            self._unread.add(event.stream_id)
            self._announced[event.stream_id].add(event.new_id)

    async def step(self) -> bool:
        """Read what is new, then a little of what may have changed. Return whether more is due."""
        scan, gap, self._needs_scan, self._has_gap = self._needs_scan, self._has_gap, False, False
        changed = [self._changed.pop()] if self._changed else []
        updated = [self._updated.pop()] if self._updated else []
        try:
            await self._link.reload()
            await self._apply_deletions()
            await self.follower.apply_postponed(has_gap=gap)
            await self._check_echoes()
            if scan:
                await self._scan(has_gap=gap)
            gap, unread, self._unread = False, sorted(self._unread), set()
            for remote_id in unread:
                announced = {*self._announced[remote_id]}
                try:
                    await self._read_new(remote_id, announced)
                except DiscordRejectedError:  # A thread may be gone or closed to the bot.
                    await self._link.verify()
                if later := self._announced.pop(remote_id) - announced:
                    self._announced[remote_id] = later
            for remote_id, message_id in changed:
                if stream := await self._link.find_stream(remote_id, remote=True):
                    with suppress(DiscordRejectedError):
                        await self.follower.compare(stream, message_id)
            for remote_id in updated:
                if stream := await self._link.find_stream(remote_id, remote=True):
                    with suppress(DiscordRejectedError):
                        await self.follower.compare_thread(stream)
            if self._uncompared:
                await self._compare_page(next(iter(self._uncompared)))
        except BaseException as error:
            self.listed_id = self._start_id
            self._unread.update(self._announced)
            gap |= isinstance(error, BlockedError)  # A bot that is locked out gets no events.
            self.notify(RemoteEvent(has_gap=gap))
            self._changed.update(changed)
            self._updated.update(updated)
            raise
        return any((self._unread, self._changed, self._deleted, self._updated, self._uncompared))

    async def _scan(self, *, has_gap: bool) -> None:
        """Find the streams with new messages, including threads that are archived by now."""
        link, newest = self._link, dict[int, int]()
        if access := await link.verify():
            await self.follower.add_tags(access.channel)
            listed_id = self._client.current_id(-60_000)
            newest = await self.list_streams(access, 0 if link.is_finishing else self.listed_id)
            for remote_id, last_id in newest.items():
                stream = await link.find_stream(remote_id, remote=True)
                if last_id > max(stream.last_id if stream else 0, link.row.skipped_id):
                    self._unread.add(remote_id)
            self.listed_id = listed_id
            self._changed, self._incomplete = self._changed | self._incomplete, set()
            await report_one_sided(link, self._copier.authors, access)
        else:
            self.listed_id = self._start_id
            with suppress(DiscordRejectedError):
                await link.watch_pause()
        if has_gap:
            streams = await link.runtime.metadata.list_bridge_streams(link.id)
            read = {stream.remote_id: max(stream.last_id, stream.remote_id) for stream in streams}
            if not self._uncompared:
                last_ms = max([created_ms(link.row.import_id), *map(raw_ms, read.values())])
                self._floor_id = raw_id(last_ms - COMPARED_HISTORY_MS)
            for remote_id, last_id in (read | newest).items():
                if last_id > self._floor_id:
                    self._uncompared[remote_id] = MAX_ID

    async def list_streams(self, access: RemoteAccess, after: int) -> dict[int, int]:
        """Return the channel and the threads that were open since an ID, with their last IDs."""
        threads = await self._client.list_threads(self._link.id, after)
        return threads if access.channel.type in FORUM_TYPES else {self._link.id: MAX_ID} | threads

    # New messages

    async def _check_echoes(self) -> None:
        """Spend a request on a post of the bridge's webhook only if it is unknown."""
        while self._echoes:
            event = self._echoes.popleft()
            if not await self._find_post(event.new_id):
                self._unread.add(event.stream_id)
                if self._link.row.state in (PAUSED, OFF):  # Nothing is read, but removals go out.
                    await self.find_unknown_posts()

    async def find_unknown_posts(self) -> None:
        """Look for signs that this data is outdated. Unlike reading, this works during a pause."""
        link, resumed_id = self._link, self._link.row.resumed_id
        access = await link.fetch_access()
        await check_announcement(link, access.channel)
        for remote_id, last_id in (await self.list_streams(access, resumed_id)).items():
            stream = await link.find_stream(remote_id, remote=True)
            after = max(stream.last_id if stream else 0, resumed_id)
            if after >= last_id or link.row.has_stale_queue:
                continue
            with suppress(DiscordRejectedError):
                async for message in link.iter_history(remote_id, after):
                    if message.webhook_id == link.row.webhook_id:
                        await self.is_original(stream, message)

    async def _read_new(self, remote_id: int, announced: set[int]) -> None:
        link = self._link
        await link.reload()
        if link.row.state != LIVE:
            return
        stream = await link.find_stream(remote_id, remote=True)
        after = max(stream.last_id if stream else 0, link.row.skipped_id)
        page = await self._client.read_page(remote_id, after=after)
        for id in sorted(announced.difference(self._recent), reverse=True):
            is_late = link.row.skipped_id < id <= after
            if stream and is_late and not await link.find_counterpart(stream.id, id, remote=True):
                with suppress(DiscordRejectedError):
                    page[:0] = filter(None, [await self._client.read_message(remote_id, id)])
        # A forum post can be listed before its first message exists.
        if not (page or link.is_finishing) or not (access := await link.verify()):
            return
        if (stream := stream or await self._open_thread(remote_id, page)) is None:
            return
        local = await link.load_channel(stream.id)
        if local and local.type == ChannelType.PRIVATE_THREAD:  # Somebody may have been removed.
            await self.follower.compare_thread(stream)
        for message in page:
            await link.runtime.load.yield_if_due()
            await self._apply_deletions()
            is_new = await self.is_original(stream, message) and message.id not in self._recent
            if not await link.verify(access):
                return
            if is_new:
                await self.copy(access, stream, message)
                stream = await self._advance(stream, max(message.id, stream.last_id))
        if page and stream.last_id < page[-1].id:
            await self._advance(stream, page[-1].id)
        if len(page) >= MIN_FULL_PAGE:
            self._unread.add(remote_id)

    async def _advance(self, stream: BridgeStream, last_id: int) -> BridgeStream:
        stream, import_id = replace(stream, last_id=last_id), self._link.row.import_id
        cursor = ImportCursor(import_id=import_id, channel_id=stream.id, last_id=last_id)
        await self._link.runtime.write([stream, cursor])
        return stream

    async def is_original(self, stream: BridgeStream | None, message: ForeignMessage) -> bool:
        """Return whether a message belongs in Hearth, and isn't a copy of one from there."""
        link = self._link
        if message.type == MessageType.THREAD_CREATED:  # A copied thread gets its own notice.
            return False
        if message.type == MessageType.AUTO_MODERATION_ACTION:  # Each side moderates for itself.
            return False
        if message.author.id == self._client.bot_id or not has_supported_type(message):
            return False
        if not message.webhook_id:
            return True
        is_ours = message.webhook_id == link.row.webhook_id
        find = self._find_post if is_ours else partial(link.find_pair, remote=True)
        if pair := await find(message.id):
            return not pair.outbound
        if not is_ours:
            return True
        stream_id, after_id, before_id = link.retried
        is_late = after_id < message.id < before_id
        if stream is None:  # The first attempt at a forum post can start a second thread.
            return not is_late and await self._handle_unknown_post(message)
        if await link.find_counterpart(stream.id, message.id, remote=True):
            return False  # A notice of an earlier bridge.
        if is_late and stream.id == stream_id:
            await self._record_refusal(stream, message)  # The first attempt has arrived after all.
            await self._delete_duplicate(stream, message)
            return False
        return await self._handle_unknown_post(message)

    async def _delete_duplicate(self, stream: BridgeStream, message: ForeignMessage) -> None:
        """Delete a late post if its retry is there too, because it would outlast the original."""
        link = self._link
        async for twin in link.iter_history(stream.remote_id, link.retried[1]):
            is_same = (twin.content, twin.author) == (message.content, message.author)
            if is_same and (pair := await link.find_pair(twin.id, remote=True)) and pair.outbound:
                with suppress(DiscordRejectedError):
                    await self._client.delete_post(link.webhook(stream.remote_id), message.id)
                return

    async def _handle_unknown_post(self, message: ForeignMessage) -> bool:
        """Ask the owner, because this data is old or has a twin. The post may be the last copy."""
        if message.id > self._link.row.resumed_id and not self._link.is_finishing:
            await self._link.pause_as_outdated()
        return True

    async def _find_post(self, remote_id: int) -> BridgePair | None:
        """Return the pair of a post by the bridge's webhook. Its echo can overtake the response."""
        link, in_flight = self._link, await self._link.list_pairs(0)
        for _ in range(50):
            is_answered = not in_flight or await link.list_pairs(0) != in_flight
            if (pair := await link.find_pair(remote_id, remote=True)) or is_answered:
                return pair
            await asyncio.sleep(0.1)
        raise BlockedError("unreachable")

    async def copy(
        self, access: RemoteAccess, stream: BridgeStream, message: ForeignMessage
    ) -> None:
        """Copy a message, or record that Hearth's rules refuse it. A failure records nothing."""
        try:
            await self._create_missing_thread(stream, message)
            version = await attempt(self._link, self._copier.create(stream, message))
        except RefusedError:
            await self._record_refusal(stream, message)
            is_recent = message.type in USER_MESSAGE_TYPES and message.id > self._link.takeover_id
            if is_recent and access.permissions & P.ADD_REACTIONS:
                await self._client.react(stream.remote_id, message.id, REFUSED_EMOJI)
        else:
            if version and version.endswith(INCOMPLETE):
                self._incomplete.add((stream.remote_id, message.id))
        self._recent.append(message.id)

    async def _record_refusal(self, stream: BridgeStream, message: ForeignMessage) -> None:
        """Keep a message out for good, even after its sanction has ended."""
        link = self._link
        if not await link.find_pair(message.id, remote=True):
            pair = self._copier.pair(stream, link.runtime.make_id(), message, "")
            page = ledger.build_page(stream.id, [message.id])
            await link.runtime.write([replace(pair, removed=True), page])

    # Threads

    async def _open_thread(self, remote_id: int, page: list[ForeignMessage]) -> BridgeStream | None:
        link, thread = self._link, await self._client.get_thread(remote_id)
        parent = await link.find_stream(link.id)
        if link.id in self._unread and parent and parent.last_id < remote_id:
            self._unread.add(remote_id)  # The thread may start from a message that is yet to cross.
            return None
        first = next(iter([each for each in page if await self.is_original(None, each)]), None)
        if stream := await link.find_stream(remote_id, remote=True):
            return stream  # The writer has just started it.
        if thread.parent_id != link.id or not await link.verify():
            return None
        is_ours = thread.owner_id == self._client.bot_id
        if first is None and (is_ours or (page and page[0].webhook_id == link.row.webhook_id)):
            return None
        if is_ours:  # This data has lost a thread that it started.
            thread = replace(thread, owner_id=None)
        try:
            await attempt(link, self._copier.create_thread(thread, first))
        except RefusedError:
            await link.runtime.write(link.thread_rows(link.runtime.make_id(), remote_id))
        return await link.find_stream(remote_id, remote=True)

    async def _create_missing_thread(self, stream: BridgeStream, message: ForeignMessage) -> None:
        if await self._link.load_channel(stream.id):
            return
        is_reply = message.id != stream.remote_id and message.type in USER_MESSAGE_TYPES
        if not is_reply or await self._link.was_deleted_here(stream):
            raise RefusedError
        thread = await self._client.get_thread(stream.remote_id)
        await attempt(self._link, self._copier.create_untitled_thread(stream, thread, message))

    # Edits and deletions

    async def _compare_page(self, remote_id: int) -> None:
        """Look for edits and deletions in a stream's next older page."""
        link, before = self._link, self._uncompared[remote_id]
        stream, first = await link.find_stream(remote_id, remote=True), 0
        if stream is not None:
            with suppress(DiscordRejectedError):
                first = await self.follower.compare_page(stream, before, self._floor_id)
        current = self._uncompared.pop(remote_id)
        if current != before or first > self._floor_id:
            self._uncompared[remote_id] = first if current == before else current

    async def _apply_deletions(self) -> None:
        for remote_id, ids in [*self._deleted.items()]:
            done = {*ids}
            if stream := await self._link.find_stream(remote_id, remote=True):
                await self.follower.delete(stream, done)
            self._recent.extend(done)
            if later := self._deleted.pop(remote_id) - done:
                self._deleted[remote_id] = later
