"""Reads the export of a community from another Hearth. `docs/export.md` describes the format."""

import asyncio
from collections.abc import AsyncIterator, Iterator
from typing import TypeVar

import msgspec
from msgspec import Struct

from hearth.core.imports import export_format as names
from hearth.core.imports.export_format import Manifest
from hearth.core.imports.fitting import Losses
from hearth.core.imports.foreign import (
    ForeignAttachment,
    ForeignBan,
    ForeignChannel,
    ForeignGuild,
    ForeignMember,
    ForeignMessage,
    Loss,
    Survey,
)
from hearth.core.models.channels import TEXT_CHANNELS
from hearth.core.ports.imports import FileLost, SourceFailed
from hearth.core.wire import BYTE_ORDER_MARK
from hearth.store.imports.archive import Archive, in_thread
from hearth.store.imports.entries import Entry

PAGE = 200
"""Maximum objects of a page."""

PAGE_BYTES = 1 << 20
"""Size of JSON after which a page ends."""

MOST_JSON_BYTES = 16 << 20
"""Maximum size of a line, and of the file with the community."""

_UNREADABLE = (msgspec.DecodeError, UnicodeError, RecursionError)

T = TypeVar("T", bound=Struct)


class _WithFiles(Struct):
    """The parts of a message that the survey reads: its files, and the message that it forwards."""

    attachments: list[ForeignAttachment] = []
    message_snapshots: list["_Forwarded"] = []


class _Forwarded(Struct):
    message: _WithFiles


_decode_files = msgspec.json.Decoder(_WithFiles, strict=False).decode


class HearthExport:
    """Implements the `Source` port. It closes the archive."""

    def __init__(self, archive: Archive) -> None:
        self._archive = archive
        self._losses = Losses()

    async def survey(self) -> Survey:
        return await asyncio.to_thread(self._survey)

    async def guild(self) -> ForeignGuild:
        return await asyncio.to_thread(self._guild)

    def threads(self) -> AsyncIterator[list[ForeignChannel]]:
        return self._read(names.THREADS, ForeignChannel)

    def members(self) -> AsyncIterator[list[ForeignMember]]:
        return self._read(names.MEMBERS, ForeignMember)

    def bans(self) -> AsyncIterator[list[ForeignBan]]:
        return self._read(names.BANS, ForeignBan)

    async def messages(self, channel_id: int, after: int) -> AsyncIterator[list[ForeignMessage]]:
        name, last = names.messages_file(channel_id), 0
        async for page in self._read(name, ForeignMessage):
            kept: list[ForeignMessage] = []
            for each in page:
                if each.id <= last:
                    self._losses.add("export_out_of_order", name)
                elif (last := each.id) > after:
                    kept.append(each)
            if kept:
                yield kept

    def file(self, url: str, most_bytes: int) -> AsyncIterator[bytes]:
        return self._archive.file(self._archive.find(url), most_bytes)

    def take_losses(self) -> list[Loss]:
        return self._losses.take()

    async def close(self) -> None:
        await asyncio.to_thread(self._archive.close)

    async def _read(self, name: str, kind: type[T]) -> AsyncIterator[list[T]]:
        losses = Losses()  # The thread counts here, and the event loop in `_losses`.
        async for page in in_thread(self._pages(name, kind, losses)):
            for loss in losses.take():
                self._losses.add(loss.reason, loss.subject, loss.count)
            if page:
                yield page

    # These methods block.

    def _guild(self) -> ForeignGuild:
        manifest = self._whole(names.MANIFEST, Manifest)
        if manifest.format != names.FORMAT:
            raise SourceFailed("export_kind_unknown", self._archive.name)
        if manifest.version > names.VERSION:
            raise SourceFailed("export_too_new", self._archive.name)
        return self._whole(names.GUILD, ForeignGuild)

    def _whole(self, name: str, kind: type[T]) -> T:
        try:
            entry = self._archive.find(name)
            data = b"" if entry is None else self._archive.read_all(entry, MOST_JSON_BYTES)
            return msgspec.json.decode(data.removeprefix(BYTE_ORDER_MARK), type=kind, strict=False)
        except (FileLost, *_UNREADABLE):
            raise SourceFailed("export_without_community", name) from None

    def _survey(self) -> Survey:
        archive, losses, guild = self._archive, Losses(), self._guild()
        survey = Survey(guild=guild)
        ids = [each.id for each in guild.channels if each.type in TEXT_CHANNELS]
        for page in self._pages(names.THREADS, ForeignChannel, losses):
            survey.threads += len(page)
            ids += [each.id for each in page]
        survey.members = sum(map(len, self._pages(names.MEMBERS, ForeignMember, losses)))
        for id in dict.fromkeys(ids):
            if (entry := archive.find(names.messages_file(id))) is None:
                losses.add("export_part_missing", names.messages_file(id))
            else:
                survey.messages[id] = 0
                for line in self._lines(entry, losses):
                    sizes = self._file_sizes(line)
                    survey.messages[id] += 1
                    survey.files += len(sizes)
                    survey.file_bytes += sum(sizes)
                survey.message_bytes += entry.size
        survey.stored_bytes = 0
        for entry in archive.entries:
            name = entry.name.removeprefix(archive.top).removeprefix("/")
            if name.startswith(names.FILES):
                survey.stored_bytes += entry.size
            elif name.startswith(names.SETTINGS):
                losses.add("export_settings", name)
        survey.losses = [*archive.losses, *losses.take()]
        return survey

    def _file_sizes(self, line: bytes) -> list[int]:
        """Return the sizes of a message's files. The import counts a shared file each time too."""
        try:
            told = _decode_files(line.removeprefix(BYTE_ORDER_MARK))
        except _UNREADABLE:
            return []  # The import reports this line.
        files = (told.message_snapshots[0].message if told.message_snapshots else told).attachments
        entries = (self._archive.find(each.url) for each in files if each.url)
        return [each.size for each in entries if each is not None]

    def _pages(self, name: str, kind: type[T], losses: Losses) -> Iterator[list[T]]:
        """Yield the objects of a file in pages. The last page can be empty."""
        entry, decode = self._archive.find(name), msgspec.json.Decoder(kind, strict=False).decode
        page, size = list[T](), 0
        for line in () if entry is None else self._lines(entry, losses):
            try:
                page.append(decode(line.removeprefix(BYTE_ORDER_MARK)))
            except _UNREADABLE:
                losses.add("export_line_unreadable", name)
            if (size := size + len(line)) >= PAGE_BYTES or len(page) == PAGE:
                yield page
                page, size = [], 0
        yield page

    def _lines(self, entry: Entry, losses: Losses) -> Iterator[bytes]:
        """Yield the lines of a file that are not blank. A line that is too long is cut."""
        begun = bytearray()
        try:
            for piece in self._archive.read(entry):
                first, *others = piece.split(b"\n")
                begun += first[: max(MOST_JSON_BYTES - len(begun), 0)]
                if others:
                    yield from filter(bytes.strip, (bytes(begun), *others[:-1]))
                    begun = bytearray(others[-1])
        except FileLost as lost:
            losses.add(lost.reason, entry.name)
        else:
            yield from filter(bytes.strip, [bytes(begun)])
