"""Brings the messages of one channel into the message log, in small steps."""

import asyncio
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from itertools import chain, islice
from math import ceil

from hearth.actions.imports import convert_messages, ledger
from hearth.actions.imports.backfill import backfill, find_incomplete
from hearth.actions.imports.pace import Pace
from hearth.actions.imports.structure_rounds import Place, Structure
from hearth.actions.messages.attachments import rows_of_message
from hearth.core.commits import Noun
from hearth.core.errors import Refused
from hearth.core.events.messages import MessagesRestore
from hearth.core.ids import first_id
from hearth.core.imports.foreign import ForeignMessage, Loss
from hearth.core.imports.progress import printable
from hearth.core.imports.state import Counts, ImportCursor, ImportedThing
from hearth.core.models.attachments import StoredFile
from hearth.core.models.channels import Channel
from hearth.core.models.messages import Message
from hearth.core.models.polls import OpenPoll
from hearth.core.ports.failures import StorageFull
from hearth.core.ports.message_log import Entry, Exists, Kind, Missing, TooMany
from hearth.core.record import encode
from hearth.world.upkeep import purge, unknown_channels

SAVE_MESSAGES, SAVE_S = 4_000, 2.0
"""Messages and time after which the progress is stored. A crash repeats this much work."""

AHEAD_MS = 60_000
"""Time by which the clock of a source may be ahead of ours."""

STEP = 200
"""Maximum messages that are converted together. Each step asks the database a few questions."""

ENTRIES = 10
"""Entries that the log gets before calls of clients can pass."""


class ChannelCopy:
    """Copies one channel or thread."""

    def __init__(self, structure: Structure, pace: Pace, place: Place) -> None:
        self._structure, self._pace, self._place = structure, pace, place
        self._course, self._world = structure.course, structure.world
        self._has_written = False
        self._newest: int | None = None
        """The newest message that had come over before this copy began."""
        # The progress that is not stored yet.
        self._cursor = self._read = self._files = self._file_bytes = 0
        self._ids: list[int] = []
        self._gaps: list[int] = []
        self._synthetic: set[int] = set()
        self._losses: list[Loss] = []
        self._saved_at = self._world.clock.now()

    async def bring(self, after: int, gaps: Sequence[int]) -> None:
        """Bring the messages above the ID `after`, and the missing files of those in `gaps`.

        A channel that was deleted gets none.
        """
        if not await self._is_open():
            return
        self._cursor = after
        try:
            await self._pages(after)
            await self._revisit([id for id in gaps if id <= after])
        except BaseException:
            # A pause or a failure must not lose the ledger of messages that are written.
            with suppress(Refused, StorageFull):
                await self._save()
            raise
        finally:
            if self._has_written:
                await self._conclude()

    async def _pages(self, after: int) -> None:
        source = self._structure.source
        async for page in source.messages(self._place.id, after):
            if (channel := await self._channel()) is None:
                break
            unwanted, start = await self._unwanted(page), 0
            while start < len(page):
                some = page[start : start + STEP]
                start += len(some)
                await self._step(channel, some, unwanted)
                if self._read >= SAVE_MESSAGES or self._world.clock.now() > self._saved_at + SAVE_S:
                    await self._pace.written(await self._save())
            self._losses += source.take_losses()
        await self._pace.written(await self._save())
        self._structure.repeat(source.take_losses())

    async def _revisit(self, gaps: list[int]) -> None:
        """Read again the pages with incomplete messages, which lie behind a bot's cursor."""
        world, structure = self._world, self._structure
        while gaps and (channel := await self._channel()):
            page = await anext(structure.source.messages(channel.id, gaps[0] - 1), None)
            if not page:
                break
            covered = {id for id in gaps if id <= page[-1].id}
            page, gaps = [each for each in page if each.id in covered], gaps[len(covered) :]
            await self._pace.rest(len(page))
            await self._backfill(channel, page)
            structure.repeat(structure.converted_losses())
            covered -= {each.id for each in page if find_incomplete(world, channel.id, each)}
            await world.write([], self._gap_entries(covered))
            await self._save()

    async def _backfill(self, channel: Channel, page: Sequence[ForeignMessage]) -> None:
        for file in await backfill(self._structure, channel, page):
            self._has_written = True
            self._files += 1
            self._file_bytes += file.size

    def _gap_entries(self, ids: Iterable[int]) -> list[ImportedThing]:
        return ledger.things(self._structure.foreign.id, ledger.gap_kind(self._place.id), ids)

    async def _is_open(self) -> bool:
        snapshot = (await self._structure.home()).snapshot
        place = self._place
        return snapshot is not None and (place.parent_id or place.id) in snapshot.channels

    async def _channel(self) -> Channel | None:
        """Return the channel or thread, or None if it was deleted."""
        home = await self._structure.home()
        if home.snapshot is None or not await self._is_open():
            return None
        including = await self._world.threads.including(home.snapshot, [self._place.id])
        return including.channel(self._place.id)

    async def _unwanted(self, page: Sequence[ForeignMessage]) -> dict[int, str]:
        """Return the messages that stay out, with their reasons. Those in the ledger have none."""
        world, channel_id = self._world, self._place.id
        future = first_id(world.wall_ms() + AHEAD_MS)
        found = {each.id: "message_from_future" for each in page if each.id >= future}
        ids = [each.id for each in page if 0 < each.id < future]
        if not ids:
            return found
        # Some tables and the search index know a message by its ID alone.
        await world.calls.share()
        taken = await world.directory.messages_elsewhere(ids, channel_id)
        if world.search is not None:
            await world.calls.share()
            taken |= await world.search.elsewhere(ids, channel_id)
        found |= dict.fromkeys(taken, "message_id_taken")
        if self._newest is None:
            self._newest = await world.directory.newest_imported(channel_id)
        if min(ids) <= self._newest:
            had = await ledger.imported_between(world, channel_id, min(ids), max(ids))
            found |= dict.fromkeys(had, "")
        return found

    async def _step(
        self, channel: Channel, some: Sequence[ForeignMessage], unwanted: dict[int, str]
    ) -> None:
        structure = self._structure
        new = [each for each in some if each.id not in unwanted]
        await self._pace.rest(len(new))
        await self._backfill(channel, [each for each in some if unwanted.get(each.id) == ""])
        page = convert_messages.Page()
        if new:
            converter, authors = structure.converter, structure.authors
            page = await convert_messages.messages(converter, channel, new, authors.of)
        losses = structure.converted_losses()
        reasons = (unwanted.get(each.id) for each in some)
        losses += [Loss(reason=each, subject=self._place.name) for each in reasons if each]
        # A cursor in the future would hide all messages that are still to come.
        seen = (each.id for each in some if unwanted.get(each.id) != "message_from_future")
        cursor = max(self._cursor, 0, *seen)

        async def store() -> None:
            if page.messages:
                await self._write(page)
            self._synthetic.update(each.id for each in new if each.synthetic)
            if self._course.run.kind == "discord":  # Files are read from their start in each run.
                self._gaps += [e.id for e in new if find_incomplete(self._world, channel.id, e)]
            self._cursor, self._read = cursor, self._read + len(some)
            self._losses += losses

        storing = asyncio.create_task(store())
        try:
            await asyncio.shield(storing)
        finally:
            await asyncio.wait([storing])

    async def _write(self, page: convert_messages.Page) -> None:
        """Write converted messages. After a crash, the log has some of them already."""
        world, channel_id = self._world, self._place.id
        await world.calls.share()
        async with self._structure.authors.writing(page.messages) as messages:
            ids = {each.id for each in messages}
            if rows := _rows(page, messages):
                await world.write(rows)
            entries = (Entry(Kind.IMPORT, channel_id, each.id, encode(each)) for each in messages)
            marks = [each for each in page.marks if each.id in ids]
            self._has_written = True
            await self._post(chain(entries, marks), len(messages) + len(marks))
        self._ids += ids
        sizes = [file.size for each in messages for file in each.attachments]
        self._files += len(sizes)
        self._file_bytes += sum(sizes)

    async def _post(self, entries: Iterator[Entry], count: int) -> None:
        """Give `count` entries to the log, a few at a time, and wait until all are stored.

        On a server in use, they share the flush of the next post.
        """
        world, home = self._world, await self._structure.home()
        posted: list[asyncio.Future[None]] = []
        try:
            while some := list(islice(entries, ENTRIES)):
                await self._pace.spread(ceil((count - len(posted)) / ENTRIES))
                for each in some:
                    each.patient = len(posted) + 1 < count or world.calls.in_use
                    posted.append(world.post(home, each))
        finally:
            # The log answers in order, so one wait is enough.
            if posted:
                await asyncio.wait(posted[-1:])
            errors = [each.exception() for each in posted]
        for error in errors:
            if error is not None and not isinstance(error, Exists | Missing | TooMany):
                raise error

    async def _save(self) -> int:
        """Store the ledger, the cursor and the counts. Return the number of new messages."""
        course, channel_id, ids = self._course, self._place.id, self._ids
        if not (self._read or self._losses or self._files):
            return 0
        cursor = ImportCursor(import_id=course.run.id, channel_id=channel_id, last_id=self._cursor)
        pages = [ledger.page_of(channel_id, ids)] if ids else []
        counted = len(ids) - len(self._synthetic.intersection(ids))
        await course.save(
            [cursor, *pages, *self._gap_entries(self._gaps)],
            done=Counts(messages=counted, files=self._files, file_bytes=self._file_bytes),
            read=self._read,
            losses=self._losses,
            channel=printable(self._place.name),
        )
        self._read = self._files = self._file_bytes = 0
        self._ids, self._losses, self._saved_at = [], [], self._world.clock.now()
        self._gaps = []
        return len(ids)

    async def _conclude(self) -> None:
        """Let clients load the channel again. If it was deleted meanwhile, delete the rest."""
        world, channel_id = self._world, self._place.id
        home = world.homes.get(self._structure.foreign.id)
        if home and home.snapshot and home.snapshot.channel(channel_id):
            world.publish(home, tell=[MessagesRestore(channel_id, ())])
        else:
            with suppress(Refused, StorageFull):  # The next start deletes them too.
                if await unknown_channels(world, [channel_id]):
                    purge(world, [channel_id])


def _rows(page: convert_messages.Page, messages: Sequence[Message]) -> list[Noun]:
    """Return the rows of those messages that are written, with their final authors."""
    ids = {each.id for each in messages}
    rows: list[Noun] = [
        each
        for each in page.rows
        if not isinstance(each, StoredFile)
        and not (isinstance(each, OpenPoll) and each.message_id not in ids)
    ]
    for each in messages:
        rows += rows_of_message(each.id, each.channel_id, each.author_id, each.attachments)
    return rows
