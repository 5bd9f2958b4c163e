"""Imports one channel's messages into the message log in small batches."""

import asyncio
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from itertools import chain
from math import ceil

from hearth.actions.imports import convert_messages, ledger
from hearth.actions.imports.backfill import backfill_files, find_incomplete
from hearth.actions.imports.guild_importer import GuildImporter, ImportTarget
from hearth.actions.imports.throttle import ImportThrottle
from hearth.actions.messages.files.attachments import attachment_rows
from hearth.core.batches import batched
from hearth.core.commits import Entity
from hearth.core.errors import ApiError
from hearth.core.guilds.channels import Channel
from hearth.core.ids import raw_id
from hearth.core.imports.foreign import ForeignMessage, ImportLoss
from hearth.core.imports.models import ImportCounts, ImportCursor, ImportedEntity
from hearth.core.imports.progress import sanitize_subject
from hearth.core.messages.events import MessagesRestore
from hearth.core.messages.files.attachments import StoredFile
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

MAX_CLOCK_SKEW_MS = 60_000
"""How far a source's clock may be ahead of ours."""

CONVERT_BATCH_SIZE = 200
"""Messages converted per batch. Each batch costs a few database queries."""

WRITE_BATCH_SIZE = 10
"""Log entries written before yielding to client requests."""


class ChannelImporter:
    """Imports one channel or thread."""

    def __init__(
        self, importer: GuildImporter, throttle: ImportThrottle, target: ImportTarget
    ) -> None:
        self._guild_importer, self._throttle, self._target = importer, throttle, target
        self._job, self._runtime = importer.job, importer.runtime
        self._has_written = False
        self._newest: int | None = None
        """The newest message that was already imported when this run started."""
        # Progress since the last checkpoint.
        self._cursor = self._read = self._files = self._file_bytes = 0
        self._ids: list[int] = []
        self._gaps: list[int] = []
        self._synthetic: set[int] = set()
        self._losses: list[ImportLoss] = []
        self._saved_at = self._runtime.clock.now()

    async def run(self, after: int, gaps: Sequence[int]) -> None:
        """Import messages with IDs above `after`, and backfill the files of those in `gaps`.

        Does nothing if the channel was deleted.
        """
        if not await self._channel_exists():
            return
        self._cursor = after
        try:
            await self._import_pages(after)
            await self._fill_gaps([id for id in gaps if id <= after])
        except BaseException:
            # Messages already written must reach the ledger, even after a pause or failure.
            with suppress(ApiError, StorageError):
                await self._checkpoint()
            raise
        finally:
            if self._has_written:
                await self._finish()

    async def _import_pages(self, after: int) -> None:
        source = self._guild_importer.source
        async for page in source.iter_messages(self._target.id, after):
            if (channel := await self._get_channel()) is None:
                break
            skipped, start = await self._find_skipped(page), 0
            while start < len(page):
                batch = page[start : start + CONVERT_BATCH_SIZE]
                start += len(batch)
                await self._import_batch(channel, batch, skipped)
                if (
                    self._read >= CHECKPOINT_MESSAGES
                    or self._runtime.clock.now() > self._saved_at + CHECKPOINT_INTERVAL_S
                ):
                    await self._throttle.record_written(await self._checkpoint())
            self._losses += source.take_losses()
        await self._throttle.record_written(await self._checkpoint())
        self._guild_importer.add_recurring_losses(source.take_losses())

    async def _fill_gaps(self, gaps: list[int]) -> None:
        """Refetch the pages before a bot's cursor that contain incomplete messages."""
        runtime, importer = self._runtime, self._guild_importer
        while gaps and (channel := await self._get_channel()):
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
            await runtime.write([], self._gap_entries(covered))
            await self._checkpoint()

    async def _backfill(self, channel: Channel, page: Sequence[ForeignMessage]) -> None:
        for files in await backfill_files(self._guild_importer, channel, page):
            self._has_written = True
            self._files += len(files)
            self._file_bytes += sum(file.size for file in files)

    def _gap_entries(self, ids: Iterable[int]) -> list[ImportedEntity]:
        return ledger.build_entries(
            self._guild_importer.foreign.id, ledger.gap_kind(self._target.id), ids
        )

    async def _channel_exists(self) -> bool:
        snapshot = (await self._guild_importer.get_aggregate()).snapshot
        target = self._target
        return snapshot is not None and (target.parent_id or target.id) in snapshot.channels

    async def _get_channel(self) -> Channel | None:
        """Return the channel or thread, or None if it was deleted."""
        aggregate = await self._guild_importer.get_aggregate()
        if aggregate.snapshot is None or not await self._channel_exists():
            return None
        including = await self._runtime.archived_threads.extend_snapshot(
            aggregate.snapshot, [self._target.id]
        )
        return including.channel(self._target.id)

    async def _find_skipped(self, page: Sequence[ForeignMessage]) -> dict[int, str]:
        """Return the messages to skip, with reasons. Already imported ones have an empty reason."""
        runtime, channel_id = self._runtime, self._target.id
        future = raw_id(runtime.wall_ms() + MAX_CLOCK_SKEW_MS)
        skipped = {message.id: "message_from_future" for message in page if message.id >= future}
        ids = [message.id for message in page if 0 < message.id < future]
        if not ids:
            return skipped
        # Some tables and the search index key messages by ID alone.
        await runtime.load.yield_if_due()
        taken = await runtime.metadata.find_conflicting_message_ids(ids, channel_id)
        # With a partitioned log, the search index has only the guilds that someone searched.
        if (index := runtime.log.lookup or runtime.search.index) is not None:
            await runtime.load.yield_if_due()
            taken |= await index.ids_in_other_channels(ids, channel_id)
        skipped |= dict.fromkeys(taken, "message_id_taken")
        if self._newest is None:
            self._newest = await runtime.metadata.get_last_imported_id(channel_id)
        if min(ids) <= self._newest:
            imported = await ledger.load_imported_message_ids(
                runtime, channel_id, min(ids), max(ids)
            )
            skipped |= dict.fromkeys(imported, "")
        return skipped

    async def _import_batch(
        self, channel: Channel, batch: Sequence[ForeignMessage], skipped: dict[int, str]
    ) -> None:
        importer = self._guild_importer
        new = [entry for entry in batch if entry.id not in skipped]
        await self._throttle.wait(len(new))
        await self._backfill(channel, [entry for entry in batch if skipped.get(entry.id) == ""])
        page = convert_messages.ConvertedPage()
        if new:
            converter, authors = importer.converter, importer.authors
            page = await convert_messages.convert_page(converter, channel, new, authors.resolve)
            await importer.filter.screen_page(channel, new, page)
        losses = importer.take_conversion_losses()
        reasons = (skipped.get(entry.id) for entry in batch)
        losses += [
            ImportLoss(reason=reason, subject=self._target.name) for reason in reasons if reason
        ]
        # A cursor in the future would hide all messages that are still to come.
        seen = (entry.id for entry in batch if skipped.get(entry.id) != "message_from_future")
        cursor = max(self._cursor, 0, *seen)

        async def store() -> None:
            if page.messages:
                await self._write(page)
            self._synthetic.update(entry.id for entry in new if entry.synthetic)
            # File sources are reread from the start on every run.
            if self._job.run.kind == "discord":
                self._gaps += [e.id for e in new if await find_incomplete(importer, channel.id, e)]
            self._cursor, self._read = cursor, self._read + len(batch)
            self._losses += losses

        storing = asyncio.create_task(store())
        try:
            await asyncio.shield(storing)
        finally:
            await asyncio.wait([storing])

    async def _write(self, page: convert_messages.ConvertedPage) -> None:
        """Write converted messages. After a crash, the log has some of them already."""
        runtime, channel_id = self._runtime, self._target.id
        await runtime.load.yield_if_due()
        async with self._guild_importer.authors.apply_claims(page.messages) as messages:
            ids = {message.id for message in messages}
            if rows := _build_rows(page, messages):
                await runtime.write(rows)
            entries = (
                LogEntry(EntryKind.IMPORT, channel_id, message.id, encode_record(message))
                for message in map(runtime.link_signer().strip_expired, messages)
            )
            marks = [mark for mark in page.marks if mark.id in ids]
            self._has_written = True
            await self._append_entries(chain(entries, marks), len(messages) + len(marks))
        self._ids += ids
        sizes = [file.size for message in messages for file in message.attachments]
        self._files += len(sizes)
        self._file_bytes += sum(sizes)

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

    async def _checkpoint(self) -> int:
        """Store the ledger, the cursor and the counts. Return the number of new messages."""
        job, channel_id, ids = self._job, self._target.id, self._ids
        if not (self._read or self._losses or self._files):
            return 0
        cursor = ImportCursor(import_id=job.run.id, channel_id=channel_id, last_id=self._cursor)
        pages = [ledger.build_page(channel_id, ids)] if ids else []
        counted = len(ids) - len(self._synthetic.intersection(ids))
        await job.save(
            [cursor, *pages, *self._gap_entries(self._gaps)],
            done=ImportCounts(messages=counted, files=self._files, file_bytes=self._file_bytes),
            read=self._read,
            losses=self._losses,
            channel=sanitize_subject(self._target.name),
        )
        self._read = self._files = self._file_bytes = 0
        self._ids, self._losses, self._saved_at = [], [], self._runtime.clock.now()
        self._gaps = []
        return len(ids)

    async def _finish(self) -> None:
        """Make clients reload the channel, or purge its messages if it has been deleted."""
        runtime, channel_id = self._runtime, self._target.id
        aggregate = runtime.aggregates.get(self._guild_importer.foreign.id)
        if aggregate and aggregate.snapshot and aggregate.snapshot.channel(channel_id):
            runtime.publish(aggregate, events=[MessagesRestore(channel_id, ())])
        else:
            with suppress(ApiError, StorageError):  # The next startup purges them anyway.
                if await unknown_channels(runtime, [channel_id]):
                    purge_channels(runtime, [channel_id])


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
