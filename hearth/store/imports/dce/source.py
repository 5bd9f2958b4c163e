"""The source that reads DiscordChatExporter's JSON files. It sends no requests."""

from collections.abc import Iterator
from functools import partial
from itertools import islice

from hearth.core.imports.foreign import ForeignMessage
from hearth.core.imports.ports import ImportSourceError
from hearth.store.imports.archive import ImportArchive
from hearth.store.imports.dce.index import DceIndex, DcePartition
from hearth.store.imports.dce.media import DceMediaResolver
from hearth.store.imports.dce.messages import DceMessageConverter
from hearth.store.imports.dce.schema import DceMessage
from hearth.store.imports.dce.structure import build_guild, build_members
from hearth.store.imports.entries import printable_filename
from hearth.store.imports.file_source import FileLossTracker, FileSource
from hearth.store.imports.json_lists import JsonListReader
from hearth.store.imports.merging import SortedRun, merge_runs, sort_in_windows

MessageIterator = Iterator[tuple[int, tuple[DceMessage, DcePartition]]]


class DceSource(FileSource):
    """One guild in the files of one or several runs of the exporter."""

    def __init__(self, archive: ImportArchive, guild_id: int | None = None) -> None:
        super().__init__(archive)
        self._wanted_id = guild_id
        self._parts: dict[int, list[DcePartition]] = {}
        """The files of each channel. If two have the same message, the first one counts."""
        self._starts: dict[int | None, list[DcePartition]] = {}
        """For each channel, thread files whose starting message is missing from its own files."""
        self._converter: DceMessageConverter | None = None

    def _build_index(self) -> Iterator[None]:
        self._losses = losses = FileLossTracker()
        index, media = DceIndex(self._archive, losses), DceMediaResolver(self._archive)
        yield from index.read(self._wanted_id)
        guild, self._threads = build_guild(index, media, losses)
        self._converter = DceMessageConverter(index, media, [*guild.channels, *self._threads])
        self._members = build_members(index, self._converter.users)
        self._parts = {}
        for part in sorted(index.parts, key=_priority, reverse=True):
            self._parts.setdefault(part.header.channel.id, []).append(part)
        self._starts = {}
        for thread in self._threads:
            parent_parts = self._parts.get(thread.parent_id or 0, ())
            covered = any(part.first_id <= thread.id <= part.last_id for part in parent_parts)
            if not covered and self._converter.started_from_message(thread.id):
                parts = [p for p in self._parts.get(thread.id, ()) if p.first_id == thread.id]
                self._starts.setdefault(thread.parent_id, []).extend(parts)
        self._guild = guild

    def _read_messages(
        self, channel_id: int, after: int, losses: FileLossTracker
    ) -> Iterator[ForeignMessage]:
        assert self._converter
        parts = (part for part in self._parts.get(channel_id, ()) if part.last_id > after)
        runs = [SortedRun(part.first_id, partial(self._read_sorted, part, after)) for part in parts]
        starts = (part for part in self._starts.get(channel_id, ()) if part.first_id > after)
        runs += [SortedRun(part.first_id, partial(self._read_first, part)) for part in starts]
        for id, (raw, part) in merge_runs(runs):
            if id == channel_id and self._converter.started_from_message(id):
                if not any(item.has_opener for item in self._parts[id]):
                    yield self._converter.build_thread_starter(raw, part)
            elif message := self._converter.convert(raw, part, losses):
                yield message

    def _read_first(self, part: DcePartition) -> MessageIterator:
        return islice(self._read_sorted(part, 0), 1)

    def _read_sorted(self, part: DcePartition, after: int) -> MessageIterator:
        read = partial(self._read_in_file_order, part, after)
        return read() if part.ordered else sort_in_windows(read, after)

    def _read_in_file_order(self, part: DcePartition, after: int) -> MessageIterator:
        items = JsonListReader(self._archive.read(part.entry), DceMessage)
        items.read_header("messages")
        for page in items.pages():
            yield from ((message.id, (message, part)) for message in page if message.id > after)
        if items.truncated and not part.truncated:
            raise ImportSourceError("export_changed", printable_filename(part.entry.name))


def _priority(part: DcePartition) -> tuple[bool, bool, float]:
    """Return a key that prefers saved files, then texts with IDs, then the newer export."""
    return part.has_media, part.plain_text_score <= 0, part.exported
