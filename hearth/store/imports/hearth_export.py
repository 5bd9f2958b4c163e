"""Reads a guild export from another Hearth. See `docs/reference/export-format.md`."""

import asyncio
from collections.abc import AsyncIterator, Iterator
from typing import TypeVar

import msgspec
from msgspec import Struct

from hearth.core.guilds.channels import TEXT_CHANNELS
from hearth.core.imports import export_format
from hearth.core.imports.export_format import GuildExportManifest
from hearth.core.imports.foreign import (
    ForeignAttachment,
    ForeignBan,
    ForeignChannel,
    ForeignGuild,
    ForeignMember,
    ForeignMessage,
    ImportLoss,
    SourceSurvey,
)
from hearth.core.imports.ports import FileUnavailableError, ImportSourceError
from hearth.core.imports.sanitize import LossTracker
from hearth.core.text.decoding import decode_text
from hearth.store.imports.archive import ImportArchive, iterate_in_thread
from hearth.store.imports.entries import ArchiveEntry
from hearth.store.imports.text_decoding import TextDecoder

PAGE_SIZE = 200
"""Maximum number of objects of a page."""

PAGE_BYTES = 1 << 20
"""Size of JSON after which a page ends."""

MAX_JSON_BYTES = 16 << 20
"""Maximum size of a line, and of the file with the guild."""

_DECODE_ERRORS = (msgspec.DecodeError, UnicodeError, RecursionError)

_TOP_FILES = (
    *(export_format.MANIFEST, export_format.GUILD),
    *(export_format.THREADS, export_format.MEMBERS, export_format.BANS),
)

T = TypeVar("T", bound=Struct)


class _WithFiles(Struct):
    """The parts of a message that the survey reads: its files, and the message that it forwards."""

    attachments: list[ForeignAttachment] = []
    message_snapshots: list["_Forwarded"] = []


class _Forwarded(Struct):
    message: _WithFiles


_decode_files = msgspec.json.Decoder(_WithFiles, strict=False).decode


class HearthExportSource:
    """Implements `ImportSource`, and takes ownership of the archive."""

    def __init__(self, archive: ImportArchive) -> None:
        self._archive = archive
        self._losses = LossTracker()

    async def survey(self) -> SourceSurvey:
        return await asyncio.to_thread(self._survey)

    async def get_guild(self) -> ForeignGuild:
        return await asyncio.to_thread(self._read_guild)

    def iter_threads(self) -> AsyncIterator[list[ForeignChannel]]:
        return self._read(export_format.THREADS, ForeignChannel)

    def iter_members(self) -> AsyncIterator[list[ForeignMember]]:
        return self._read(export_format.MEMBERS, ForeignMember)

    def iter_bans(self) -> AsyncIterator[list[ForeignBan]]:
        return self._read(export_format.BANS, ForeignBan)

    async def iter_messages(
        self, channel_id: int, after: int
    ) -> AsyncIterator[list[ForeignMessage]]:
        name, last = export_format.messages_file(channel_id), 0
        async for page in self._read(name, ForeignMessage):
            messages: list[ForeignMessage] = []
            for message in page:
                if message.id <= last:
                    self._losses.add("export_out_of_order", name)
                elif (last := message.id) > after:
                    messages.append(message)
            if messages:
                yield messages

    def read_file(self, url: str, max_bytes: int) -> AsyncIterator[bytes]:
        return self._archive.stream(self._archive.find(url), max_bytes)

    def take_losses(self) -> list[ImportLoss]:
        return self._losses.take()

    async def close(self) -> None:
        await asyncio.to_thread(self._archive.close)

    async def _read(self, name: str, kind: type[T]) -> AsyncIterator[list[T]]:
        losses = LossTracker()  # The thread counts here, and the event loop in `_losses`.
        async for page in iterate_in_thread(self._read_pages(name, kind, losses)):
            for loss in losses.take():
                self._losses.add(loss.reason, loss.subject, loss.count)
            if page:
                yield page

    # These methods block.

    def _read_guild(self) -> ForeignGuild:
        manifest = self._read_json(export_format.MANIFEST, GuildExportManifest)
        if manifest.format != export_format.FORMAT:
            raise ImportSourceError("export_kind_unknown", self._archive.name)
        if manifest.version > export_format.VERSION:
            raise ImportSourceError("export_too_new", self._archive.name)
        return self._read_json(export_format.GUILD, ForeignGuild)

    def _read_json(self, name: str, kind: type[T]) -> T:
        try:
            entry = self._archive.find(name)
            data = b"" if entry is None else self._archive.read_all(entry, MAX_JSON_BYTES)
            return msgspec.json.decode(decode_text(data, "strict"), type=kind, strict=False)
        except (FileUnavailableError, *_DECODE_ERRORS):
            raise ImportSourceError("export_without_community", name) from None

    def _survey(self) -> SourceSurvey:
        archive, losses, guild = self._archive, LossTracker(), self._read_guild()
        survey = SourceSurvey(guild=guild)
        ids = [channel.id for channel in guild.channels if channel.type in TEXT_CHANNELS]
        for page in self._read_pages(export_format.THREADS, ForeignChannel, losses):
            survey.threads += len(page)
            ids += [message.id for message in page]
        survey.members = sum(
            map(len, self._read_pages(export_format.MEMBERS, ForeignMember, losses))
        )
        for id in dict.fromkeys(ids):
            if (entry := archive.find(export_format.messages_file(id))) is None:
                losses.add("export_part_missing", export_format.messages_file(id))
            else:
                survey.messages[id] = 0
                for line in self._read_lines(entry, losses):
                    sizes = self._file_sizes(line)
                    survey.messages[id] += 1
                    survey.files += len(sizes)
                    survey.file_bytes += sum(sizes)
                survey.message_bytes += entry.size
        survey.stored_bytes = 0
        read = {*_TOP_FILES, *map(export_format.messages_file, ids)}
        for entry in archive.entries:
            name = entry.name.removeprefix(archive.root).removeprefix("/")
            if name.startswith(export_format.FILES):
                survey.stored_bytes += entry.size
            elif name.startswith(export_format.SETTINGS):
                losses.add("export_settings", name)
            elif name == export_format.MISSING:
                losses.add("file_not_in_export", name)
            elif name not in read and entry.size:
                losses.add("files_not_read", name)
        losses.add("export_omissions")
        survey.losses = [*archive.losses, *losses.take()]
        return survey

    def _file_sizes(self, line: bytes) -> list[int]:
        """Return the sizes of a message's files. The import counts a shared file each time too."""
        try:
            message = _decode_files(line)
        except _DECODE_ERRORS:
            return []  # The import reports this line.
        files = (
            message.message_snapshots[0].message if message.message_snapshots else message
        ).attachments
        entries = (self._archive.find(file.url) for file in files if file.url)
        return [entry.size for entry in entries if entry is not None]

    def _read_pages(self, name: str, kind: type[T], losses: LossTracker) -> Iterator[list[T]]:
        """Yield the objects of a file in pages. The last page can be empty."""
        entry, decode = self._archive.find(name), msgspec.json.Decoder(kind, strict=False).decode
        page, size = list[T](), 0
        for line in () if entry is None else self._read_lines(entry, losses):
            try:
                page.append(decode(line))
            except _DECODE_ERRORS:
                losses.add("export_line_unreadable", name)
            if (size := size + len(line)) >= PAGE_BYTES or len(page) == PAGE_SIZE:
                yield page
                page, size = [], 0
        yield page

    def _read_lines(self, entry: ArchiveEntry, losses: LossTracker) -> Iterator[bytes]:
        """Yield the lines of a file that are not blank. A line that is too long is cut."""
        partial = bytearray()
        text = TextDecoder(self._archive.read(entry))
        try:
            for chunk in text:
                first, *others = chunk.encode().split(b"\n")
                partial += first[: max(MAX_JSON_BYTES - len(partial), 0)]
                if others:
                    yield from filter(bytes.strip, (bytes(partial), *others[:-1]))
                    partial = bytearray(others[-1])
        except FileUnavailableError as error:
            losses.add(error.reason, entry.name)
        else:
            yield from filter(bytes.strip, [bytes(partial)])
        if text.is_garbled:
            losses.add("json_encoding_guessed", entry.name)
