"""The base class for import sources that read another service's export files."""

import asyncio
from abc import ABC, abstractmethod
from collections import Counter
from collections.abc import AsyncIterator, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from hearth.core.batches import batched
from hearth.core.imports.foreign import (
    ForeignBan,
    ForeignChannel,
    ForeignGuild,
    ForeignMember,
    ForeignMessage,
    ImportLoss,
    SourceSurvey,
)
from hearth.store.imports.archive import MAX_NAMED_LOSSES, ImportArchive, iterate_in_thread
from hearth.store.imports.entries import ArchiveEntry, printable_filename
from hearth.store.imports.json_lists import JsonListReader

PAGE_SIZE = 200
"""Messages, threads or members per page. One step in a thread takes a few milliseconds."""


class FileLossTracker:
    """Counts losses by reason and subject."""

    def __init__(self) -> None:
        self._counts: Counter[tuple[str, str]] = Counter()
        self._subjects: Counter[str] = Counter()

    def add(self, reason: str, subject: str = "", count: int = 1) -> None:
        """Count a loss. Once a reason has too many subjects, new ones are counted unnamed."""
        if not count:
            return
        if (reason, subject) not in self._counts:
            self._subjects[reason] += 1
            if self._subjects[reason] > MAX_NAMED_LOSSES:
                subject = ""
        self._counts[reason, subject] += count

    def add_damage(self, entry: ArchiveEntry, items: JsonListReader[Any]) -> None:
        """Record the damage found while reading a file."""
        self.add("json_torn", entry.name, items.truncated)
        self.add("json_items_damaged", entry.name, items.skipped)
        self.add("json_encoding_guessed", entry.name, items.text.is_garbled)

    def to_list(self) -> list[ImportLoss]:
        """Return all losses so far."""
        return [
            ImportLoss(reason=reason, subject=printable_filename(subject), count=count)
            for (reason, subject), count in self._counts.items()
        ]


class FileSource(ABC):
    """An `ImportSource` that starts by indexing all files.

    The survey converts every message, so its counts and losses are exact. All reading happens in a
    thread, in short cancelable steps.
    """

    def __init__(self, archive: ImportArchive) -> None:
        self._archive = archive
        self._losses = FileLossTracker()
        """The losses that the index has found."""
        self._guild: ForeignGuild | None = None
        self._threads: list[ForeignChannel] = []
        self._members: list[ForeignMember] = []
        self._unreported: list[ImportLoss] = []
        self._executor = ThreadPoolExecutor(1, "import")
        """A single thread, because more would compete with the event loop and each keep a heap."""
        self._index_lock = asyncio.Lock()

    @abstractmethod
    def _build_index(self) -> Iterator[None]:
        """Fill `_guild`, `_threads` and `_members`. Yield after each short step."""

    @abstractmethod
    def _read_messages(
        self, channel_id: int, after: int, losses: FileLossTracker
    ) -> Iterator[ForeignMessage]:
        """Yield the messages with IDs above `after` in ascending order, and count their losses."""

    async def survey(self) -> SourceSurvey:
        """Return what an import would include and skip."""
        guild, losses = await self.get_guild(), FileLossTracker()
        survey = SourceSurvey(guild=guild, threads=len(self._threads), members=len(self._members))
        async for _ in iterate_in_thread(self._count(survey, losses), self._executor):
            pass
        survey.losses = [*self._archive.losses, *self._losses.to_list(), *losses.to_list()]
        return survey

    async def get_guild(self) -> ForeignGuild:
        """Return the guild."""
        async with self._index_lock:
            if self._guild is None:
                async for _ in iterate_in_thread(self._build_index(), self._executor):
                    pass
                self._unreported = [*self._archive.losses, *self._losses.to_list()]
        assert self._guild
        return self._guild

    async def iter_threads(self) -> AsyncIterator[list[ForeignChannel]]:
        """Yield all threads and forum posts in pages."""
        await self.get_guild()
        for page in batched(self._threads, PAGE_SIZE):
            yield page

    async def iter_members(self) -> AsyncIterator[list[ForeignMember]]:
        """Yield the members in pages."""
        await self.get_guild()
        for page in batched(self._members, PAGE_SIZE):
            yield page

    async def iter_bans(self) -> AsyncIterator[list[ForeignBan]]:
        """Yield nothing: these exports have no bans."""
        for page in batched(list[ForeignBan](), PAGE_SIZE):
            yield page

    async def iter_messages(
        self, channel_id: int, after: int
    ) -> AsyncIterator[list[ForeignMessage]]:
        """Yield the messages of a channel or thread with IDs above `after`, in ascending pages."""
        await self.get_guild()
        pages = batched(self._read_messages(channel_id, after, FileLossTracker()), PAGE_SIZE)
        async for page in iterate_in_thread(pages, self._executor):
            yield page

    def read_file(self, url: str, max_bytes: int) -> AsyncIterator[bytes]:
        """Yield the content of a file of the export. Raises `FileUnavailableError`."""
        return self._archive.stream(self._archive.find(url, ""), max_bytes)

    def take_losses(self) -> list[ImportLoss]:
        """Return the indexing losses once. The survey already reported per-message losses."""
        losses, self._unreported = self._unreported, []
        return losses

    async def close(self) -> None:
        """Close the export."""
        self._executor.shutdown(wait=False, cancel_futures=True)
        self._archive.close()

    def _count(self, survey: SourceSurvey, losses: FileLossTracker) -> Iterator[None]:
        for channel in [*survey.guild.channels, *self._threads]:
            for page in batched(self._read_messages(channel.id, 0, losses), PAGE_SIZE):
                count = sum(not message.synthetic for message in page)
                survey.messages[channel.id] = survey.messages.get(channel.id, 0) + count
                lossy = sum(bool(message.parts_left_out) for message in page)
                losses.add("message_parts_left_out", channel.name, lossy)
                survey.message_bytes += sum(len(message.content.encode()) for message in page)
                sizes = [file.size for message in page for file in message.attachments if file.url]
                survey.files += len(sizes)
                survey.file_bytes += sum(sizes)
                yield
