"""The common part of the sources that read the export of another service."""

import asyncio
from abc import ABC, abstractmethod
from collections import Counter
from collections.abc import AsyncIterator, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from itertools import islice
from typing import Any, TypeVar

from hearth.core.imports.foreign import (
    ForeignBan,
    ForeignChannel,
    ForeignGuild,
    ForeignMember,
    ForeignMessage,
    Loss,
    Survey,
)
from hearth.store.imports.archive import MOST_NAMED, Archive, in_thread
from hearth.store.imports.entries import Entry, printable
from hearth.store.imports.json_lists import JsonList

PAGE = 200
"""Messages, threads or members per page. One step in a thread takes a few milliseconds."""

T = TypeVar("T")


class Tally:
    """Counts losses by reason and subject."""

    def __init__(self) -> None:
        self._counts: Counter[tuple[str, str]] = Counter()
        self._subjects: Counter[str] = Counter()

    def add(self, reason: str, subject: str = "", count: int = 1) -> None:
        """Count a loss. A reason with many subjects gets no further ones."""
        if not count:
            return
        if (reason, subject) not in self._counts:
            self._subjects[reason] += 1
            if self._subjects[reason] > MOST_NAMED:
                subject = ""
        self._counts[reason, subject] += count

    def add_damage(self, entry: Entry, items: JsonList[Any]) -> None:
        """Count everything that was wrong with a file that has been read."""
        self.add("json_torn", entry.name, items.torn)
        self.add("json_items_damaged", entry.name, items.skipped)
        self.add("json_encoding_guessed", entry.name, items.text.guessed)

    def losses(self) -> list[Loss]:
        """Return all losses so far."""
        return [
            Loss(reason=reason, subject=printable(subject), count=count)
            for (reason, subject), count in self._counts.items()
        ]


class FileSource(ABC):
    """A `Source` that first reads all files once, to learn what is where.

    The survey converts every message, so its numbers and losses are exact. All reading happens in
    a thread, in short steps that can be cancelled.
    """

    def __init__(self, archive: Archive) -> None:
        self._archive = archive
        self._tally = Tally()
        """The losses that the index has found."""
        self._guild: ForeignGuild | None = None
        self._threads: list[ForeignChannel] = []
        self._members: list[ForeignMember] = []
        self._untold: list[Loss] = []
        self._thread = ThreadPoolExecutor(1, "import")
        """Each further thread would compete with the event loop, and keep a heap of its own."""
        self._indexing = asyncio.Lock()

    @abstractmethod
    def _index(self) -> Iterator[None]:
        """Fill `_guild`, `_threads` and `_members`. Yield after each short step."""

    @abstractmethod
    def _read(self, channel_id: int, after: int, tally: Tally) -> Iterator[ForeignMessage]:
        """Yield the messages with IDs above `after` in ascending order, and count their losses."""

    async def survey(self) -> Survey:
        """Return what an import would bring, and what it would leave out."""
        guild, tally = await self.guild(), Tally()
        survey = Survey(guild=guild, threads=len(self._threads), members=len(self._members))
        async for _ in in_thread(self._count(survey, tally), self._thread):
            pass
        survey.losses = [*self._archive.losses, *self._tally.losses(), *tally.losses()]
        return survey

    async def guild(self) -> ForeignGuild:
        """Return the community."""
        async with self._indexing:
            if self._guild is None:
                async for _ in in_thread(self._index(), self._thread):
                    pass
                self._untold = [*self._archive.losses, *self._tally.losses()]
        assert self._guild
        return self._guild

    async def threads(self) -> AsyncIterator[list[ForeignChannel]]:
        """Yield all threads and forum posts in pages."""
        await self.guild()
        for page in _pages(self._threads):
            yield page

    async def members(self) -> AsyncIterator[list[ForeignMember]]:
        """Yield the members in pages."""
        await self.guild()
        for page in _pages(self._members):
            yield page

    async def bans(self) -> AsyncIterator[list[ForeignBan]]:
        """Yield nothing: these exports have no bans."""
        for page in _pages(list[ForeignBan]()):
            yield page

    async def messages(self, channel_id: int, after: int) -> AsyncIterator[list[ForeignMessage]]:
        """Yield the messages of a channel or thread with IDs above `after`, in ascending pages."""
        await self.guild()
        pages = _pages(self._read(channel_id, after, Tally()))
        async for page in in_thread(pages, self._thread):
            yield page

    def file(self, url: str, most_bytes: int) -> AsyncIterator[bytes]:
        """Yield the content of a file of the export. Raises `FileLost`."""
        return self._archive.file(self._archive.find(url, ""), most_bytes)

    def take_losses(self) -> list[Loss]:
        """Return the losses of the index, once. The survey has named those of single messages."""
        losses, self._untold = self._untold, []
        return losses

    async def close(self) -> None:
        """Close the export."""
        self._thread.shutdown(wait=False, cancel_futures=True)
        self._archive.close()

    def _count(self, survey: Survey, tally: Tally) -> Iterator[None]:
        for channel in [*survey.guild.channels, *self._threads]:
            for page in _pages(self._read(channel.id, 0, tally)):
                count = sum(not each.synthetic for each in page)
                survey.messages[channel.id] = survey.messages.get(channel.id, 0) + count
                survey.message_bytes += sum(len(each.content.encode()) for each in page)
                sizes = [file.size for each in page for file in each.attachments if file.url]
                survey.files += len(sizes)
                survey.file_bytes += sum(sizes)
                yield


def _pages(items: Iterable[T]) -> Iterator[list[T]]:
    rest = iter(items)
    while page := list(islice(rest, PAGE)):
        yield page
