"""Imports channels' messages into the message log in small batches.

Most threads have only a few messages, so a batch and a checkpoint each cover many channels.
"""

import asyncio
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from itertools import chain
from math import ceil
from typing import NamedTuple

from hearth.actions.imports import convert_messages, ledger
from hearth.actions.imports.backfill import backfill_files, find_incomplete
from hearth.actions.imports.guild_importer import GuildImporter, ImportTarget
from hearth.actions.imports.link_rewriting import may_link_to_file
from hearth.actions.imports.message_filter import (
    ALREADY_IMPORTED,
    FROM_FUTURE,
    Skipped,
    find_skipped,
)
from hearth.actions.imports.throttle import ImportThrottle
from hearth.actions.messages.files.attachments import attachment_rows
from hearth.core.batches import batched
from hearth.core.commits import Entity
from hearth.core.errors import ApiError
from hearth.core.guilds.channels import Channel
from hearth.core.imports.foreign import ForeignMessage, ImportLoss
from hearth.core.imports.models import ImportCounts, ImportCursor, ImportedEntity
from hearth.core.imports.progress import sanitize_subject
from hearth.core.messages.events import MessagesRestore
from hearth.core.messages.files.attachments import Attachment, StoredFile
from hearth.core.messages.log import (
    EntryExistsError,
    EntryKind,
    EntryLimitError,
    EntryNotFoundError,
    LogEntry,
)
from hearth.core.messages.models import Message
from hearth.core.messages.polls.models import OpenPoll
from hearth.core.messages.record import encode_record
from hearth.core.ports.errors import StorageError
from hearth.runtime.maintenance import purge_channels, unknown_channels

CHECKPOINT_MESSAGES, CHECKPOINT_INTERVAL_S = 4_000, 2.0
"""Message count and time between checkpoints. A crash repeats at most this much work."""

CHECKPOINT_BATCH_SIZE = 50
"""Channels after which a checkpoint is due. Each adds two rows, and other writes wait for them."""

CONVERT_BATCH_SIZE = 200
"""Messages converted per batch. Each batch costs a few database queries."""

MAX_COLLECT_S = 0.1
"""How long pages are collected for a batch. This bounds its memory if the messages are huge."""

WRITE_BATCH_SIZE = 10
"""Log entries written before yielding to client requests."""


class _Page(NamedTuple):
    """Consecutive messages of one channel, and what the source lost while it read them."""

    target: ImportTarget
    messages: Sequence[ForeignMessage]
    losses: list[ImportLoss]


class _Progress:
    """The work since the last checkpoint."""

    def __init__(self, now: float) -> None:
        self.started_at = now
        self.channel_name = ""
        self.read = self.files = self.file_bytes = 0
        self.cursors: dict[int, int] = {}
        self.ids: dict[int, list[int]] = {}
        """The written messages, by channel."""
        self.synthetic: set[int] = set()
        self.gaps: list[ImportedEntity] = []
        self.losses: list[ImportLoss] = []

    def add_files(self, files: Sequence[Attachment]) -> None:
        self.files += len(files)
        self.file_bytes += sum(file.size for file in files)

    def is_due(self, now: float) -> bool:
        return (
            self.read >= CHECKPOINT_MESSAGES
            or len(self.cursors) >= CHECKPOINT_BATCH_SIZE
            or now > self.started_at + CHECKPOINT_INTERVAL_S
        )


class ChannelImporter:
    """Imports channels and threads, one after another."""

    def __init__(self, importer: GuildImporter, throttle: ImportThrottle) -> None:
        self._guild_importer, self._throttle = importer, throttle
        self._job, self._runtime = importer.job, importer.runtime
        self._uses_bot = self._job.run.kind == "discord"
        self._batch: list[_Page] = []
        """The pages that wait to be imported, at most one for each channel."""
        self._batch_size = 0
        self._batch_started_at = 0.0
        self._progress = _Progress(self._runtime.clock.now())
        self._written: set[int] = set()
        """The channels that have changed, and that clients haven't reloaded yet."""
        self._reading_id: int | None = None

    async def run(
        self, targets: Iterable[ImportTarget], cursors: Mapping[int, int], *, revisit: bool
    ) -> None:
        """Import each channel's messages above its cursor. Deleted channels are skipped.

        `revisit` also backfills the files that an earlier run could not fetch.
        """
        try:
            for target in targets:
                # Unchanged threads never await, and there may be thousands.
                await self._runtime.load.yield_if_due()
                if await self._channel_exists(target):
                    await self._import_channel(target, cursors.get(target.id, 0), revisit=revisit)
            await self._import_batch()
            await self._checkpoint_and_wait()
        except BaseException:
            # Messages already written must reach the ledger, even after a pause or failure.
            with suppress(ApiError, StorageError):
                await self._checkpoint()
            raise
        finally:
            await self._announce()

    async def _import_channel(self, target: ImportTarget, after: int, *, revisit: bool) -> None:
        importer = self._guild_importer
        self._reading_id = target.id
        try:
            await self._read_channel(target, after)
        finally:
            self._reading_id = None
        importer.add_recurring_losses(importer.source.take_losses())
        if revisit:
            gaps = importer.incomplete_message_ids(target.id)
            await self._fill_gaps(target, [id for id in gaps if id <= after])
        # A bot may wait for minutes before its next page.
        if self._uses_bot:
            await self._checkpoint_and_wait()
            await self._announce()

    async def _read_channel(self, target: ImportTarget, after: int) -> None:
        source = self._guild_importer.source
        async for page in source.iter_messages(target.id, after):
            for messages in batched(page, CONVERT_BATCH_SIZE):
                if target.id in await self._add_page(_Page(target, messages, source.take_losses())):
                    return

    async def _add_page(self, page: _Page) -> set[int]:
        """Add a page to the batch, and import that when due. Return the channels found deleted."""
        clock, deleted = self._runtime.clock, set[int]()
        if self._batch and not self._fits_batch(page):
            deleted |= await self._import_batch()
        if not self._batch:
            self._batch_started_at = clock.now()
        self._batch.append(page)
        self._batch_size += len(page.messages)
        if self._uses_bot or clock.now() > self._batch_started_at + MAX_COLLECT_S:
            deleted |= await self._import_batch()
        return deleted

    def _fits_batch(self, page: _Page) -> bool:
        # A conversion counts the channel's stored pins, and links to stored files.
        return (
            self._batch_size + len(page.messages) <= CONVERT_BATCH_SIZE
            and page.target.id != self._batch[-1].target.id
            and not any(map(may_link_to_file, page.messages))
        )

    async def _fill_gaps(self, target: ImportTarget, gaps: list[int]) -> None:
        """Refetch the pages before a bot's cursor that contain incomplete messages."""
        runtime, importer = self._runtime, self._guild_importer
        while gaps and (channel := (await self._load_channels([target])).get(target.id)):
            page = await anext(importer.source.iter_messages(channel.id, gaps[0] - 1), None)
            if not page:
                break
            covered = {id for id in gaps if id <= page[-1].id}
            page, gaps = (
                [message for message in page if message.id in covered],
                gaps[len(covered) :],
            )
            await self._throttle.wait(len(page))
            await self._backfill(channel, page)
            importer.add_recurring_losses(importer.take_conversion_losses())
            covered -= {
                message.id
                for message in page
                if await find_incomplete(importer, channel.id, message)
            }
            await runtime.write([], self._gap_entries(channel.id, covered))
            self._progress.channel_name = target.name
            await self._checkpoint()

    async def _backfill(self, channel: Channel, page: Sequence[ForeignMessage]) -> None:
        for files in await backfill_files(self._guild_importer, channel, page):
            self._written.add(channel.id)
            self._progress.add_files(files)

    def _gap_entries(self, channel_id: int, ids: Iterable[int]) -> list[ImportedEntity]:
        guild_id = self._guild_importer.foreign.id
        return ledger.build_entries(guild_id, ledger.gap_kind(channel_id), ids)

    async def _channel_exists(self, target: ImportTarget) -> bool:
        snapshot = (await self._guild_importer.get_aggregate()).snapshot
        return snapshot is not None and (target.parent_id or target.id) in snapshot.channels

    async def _load_channels(self, targets: Sequence[ImportTarget]) -> dict[int, Channel]:
        """Return the channels and threads that haven't been deleted."""
        ids = [target.id for target in targets if await self._channel_exists(target)]
        snapshot = (await self._guild_importer.get_aggregate()).snapshot
        if snapshot is None:
            return {}
        snapshot = await self._runtime.archived_threads.extend_snapshot(snapshot, ids)
        channels = {id: channel for id in ids if (channel := snapshot.channel(id))}
        # The journal's consumers would look up each archived thread.
        self._runtime.remember_channels(self._guild_importer.foreign.id, channels)
        return channels

    async def _import_batch(self) -> set[int]:
        """Import the waiting pages. Return those of their channels that have been deleted."""
        batch, self._batch, self._batch_size = self._batch, [], 0
        if not batch:
            return set()
        channels = await self._load_channels([page.target for page in batch])
        if pages := [page for page in batch if page.target.id in channels]:
            await self._import_pages(pages, channels)
        if self._progress.is_due(self._runtime.clock.now()):
            await self._checkpoint_and_wait()
        await self._announce()
        return {page.target.id for page in batch} - channels.keys()

    async def _import_pages(self, pages: Sequence[_Page], channels: Mapping[int, Channel]) -> None:
        importer = self._guild_importer
        ids = {page.target.id: [message.id for message in page.messages] for page in pages}
        skipped = await find_skipped(self._runtime, ids)
        new = {
            target.id: [message for message in messages if message.id not in skipped[target.id]]
            for target, messages, _ in pages
        }
        await self._throttle.wait(sum(map(len, new.values())))
        for target, messages, _ in pages:
            reasons = skipped[target.id]
            if old := [each for each in messages if reasons.get(each.id) == ALREADY_IMPORTED]:
                await self._backfill(channels[target.id], old)
        converted = await self._convert([(channels[id], new[id]) for id in new if new[id]])
        losses = importer.take_conversion_losses()

        async def store() -> None:
            if converted.messages:
                await self._write(converted)
            for page in pages:
                await self._record_page(page, new[page.target.id], skipped[page.target.id])
            self._progress.losses += losses

        storing = asyncio.create_task(store())
        try:
            await asyncio.shield(storing)
        finally:
            await asyncio.wait([storing])

    async def _convert(
        self, pages: Sequence[tuple[Channel, Sequence[ForeignMessage]]]
    ) -> convert_messages.ConvertedPage:
        """Convert and screen pages, and merge the results."""
        importer, merged = self._guild_importer, convert_messages.ConvertedPage()
        results = await convert_messages.convert_pages(
            importer.converter, pages, importer.authors.resolve
        )
        for (channel, originals), page in zip(pages, results, strict=True):
            await importer.filter.screen_page(channel, originals, page)
            if page.messages:
                merged.messages += page.messages
                merged.marks += page.marks
                merged.rows += page.rows
        return merged

    async def _record_page(
        self, page: _Page, new: Sequence[ForeignMessage], skipped: Skipped
    ) -> None:
        """Add a stored page to the next checkpoint."""
        importer, progress, target = self._guild_importer, self._progress, page.target
        # File sources are reread from the start on every run.
        if self._uses_bot:
            gaps = [each.id for each in new if await find_incomplete(importer, target.id, each)]
            progress.gaps += self._gap_entries(target.id, gaps)
        # A cursor in the future would hide all messages that are still to come.
        if seen := [each.id for each in page.messages if skipped.get(each.id) != FROM_FUTURE]:
            progress.cursors[target.id] = max(progress.cursors.get(target.id, 0), *seen)
        progress.channel_name = target.name
        progress.read += len(page.messages)
        progress.synthetic.update(message.id for message in new if message.synthetic)
        progress.losses += page.losses
        progress.losses += [
            ImportLoss(reason=reason, subject=target.name)
            for message in page.messages
            if (reason := skipped.get(message.id))
        ]

    async def _write(self, page: convert_messages.ConvertedPage) -> None:
        """Write converted messages. After a crash, the log has some of them already."""
        runtime = self._runtime
        await runtime.load.yield_if_due()
        async with self._guild_importer.authors.apply_claims(page.messages) as messages:
            ids = {message.id for message in messages}
            if rows := _build_rows(page, messages):
                await runtime.write(rows)
            entries = (
                LogEntry(EntryKind.IMPORT, message.channel_id, message.id, encode_record(message))
                for message in map(runtime.link_signer().strip_expired, messages)
            )
            marks = [mark for mark in page.marks if mark.id in ids]
            self._written.update(message.channel_id for message in page.messages)
            await self._append_entries(chain(entries, marks), len(messages) + len(marks))
        for message in messages:
            self._progress.ids.setdefault(message.channel_id, []).append(message.id)
        self._progress.add_files([file for message in messages for file in message.attachments])

    async def _append_entries(self, entries: Iterator[LogEntry], count: int) -> None:
        """Append `count` entries to the log in small batches, and wait until all are durable.

        On a busy server, they piggyback on the flush of the next live message.
        """
        runtime, aggregate = self._runtime, await self._guild_importer.get_aggregate()
        posted: list[asyncio.Future[None]] = []
        try:
            for batch in batched(entries, WRITE_BATCH_SIZE):
                await self._throttle.spread(ceil((count - len(posted)) / WRITE_BATCH_SIZE))
                for entry in batch:
                    entry.low_priority = len(posted) + 1 < count or runtime.load.is_busy
                    posted.append(runtime.append(aggregate, entry))
        finally:
            # The log completes writes in order, so waiting for the last one is enough.
            if posted:
                await asyncio.wait(posted[-1:])
            errors = [entry.exception() for entry in posted]
        for error in errors:
            if error is not None and not isinstance(
                error, EntryExistsError | EntryNotFoundError | EntryLimitError
            ):
                raise error

    async def _checkpoint_and_wait(self) -> None:
        """Make a checkpoint, and wait if the search index is too far behind."""
        if written := await self._checkpoint():
            await self._throttle.record_written(written)

    async def _checkpoint(self) -> int:
        """Store the ledger, the cursors and the counts. Return the number of new messages."""
        job, progress = self._job, self._progress
        if not (progress.read or progress.losses or progress.files):
            return 0
        cursors = [
            ImportCursor(import_id=job.run.id, channel_id=channel_id, last_id=last_id)
            for channel_id, last_id in progress.cursors.items()
        ]
        pages = [ledger.build_page(channel_id, ids) for channel_id, ids in progress.ids.items()]
        ids = [id for written in progress.ids.values() for id in written]
        counted = len(ids) - len(progress.synthetic.intersection(ids))
        done = ImportCounts(messages=counted, files=progress.files, file_bytes=progress.file_bytes)
        await job.save(
            [*cursors, *pages, *progress.gaps],
            done=done,
            read=progress.read,
            losses=progress.losses,
            channel=sanitize_subject(progress.channel_name),
        )
        self._progress = _Progress(self._runtime.clock.now())
        return len(ids)

    async def _announce(self) -> None:
        """Make clients reload the changed channels, or purge the messages of deleted ones."""
        runtime, unloaded = self._runtime, list[int]()
        channel_ids = self._written - {self._reading_id}  # Once is enough for a long channel.
        self._written -= channel_ids
        aggregate = runtime.aggregates.get(self._guild_importer.foreign.id)
        for channel_id in channel_ids:
            if aggregate and aggregate.snapshot and aggregate.snapshot.channel(channel_id):
                runtime.publish(aggregate, events=[MessagesRestore(channel_id, ())])
            else:
                unloaded.append(channel_id)
        with suppress(ApiError, StorageError):  # The next startup purges them anyway.
            if deleted := await unknown_channels(runtime, unloaded):
                purge_channels(runtime, deleted)


def _build_rows(page: convert_messages.ConvertedPage, messages: Sequence[Message]) -> list[Entity]:
    """Return the SQL rows for the messages being written, with their final authors."""
    ids = {message.id for message in messages}
    rows: list[Entity] = [
        row
        for row in page.rows
        if not isinstance(row, StoredFile)
        and not (isinstance(row, OpenPoll) and row.message_id not in ids)
    ]
    for message in messages:
        rows += attachment_rows(
            message.id, message.channel_id, message.author_id, message.attachments
        )
    return rows
