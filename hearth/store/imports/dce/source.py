"""The source that reads DiscordChatExporter's JSON files. It sends no requests."""

from collections.abc import Iterator
from functools import partial
from itertools import islice

from hearth.core.imports.foreign import ForeignMessage
from hearth.core.ports.imports import SourceFailed
from hearth.store.imports.archive import Archive
from hearth.store.imports.dce.forms import Message
from hearth.store.imports.dce.index import Index, Part
from hearth.store.imports.dce.media import Media
from hearth.store.imports.dce.messages import Messages
from hearth.store.imports.dce.structure import guild_of, members_of
from hearth.store.imports.entries import printable
from hearth.store.imports.file_source import FileSource, Tally
from hearth.store.imports.json_lists import JsonList
from hearth.store.imports.merging import Run, ascending, merged

Found = Iterator[tuple[int, tuple[Message, Part]]]


class DceSource(FileSource):
    """One community in the files of one or several runs of the exporter."""

    def __init__(self, archive: Archive, guild_id: int | None = None) -> None:
        super().__init__(archive)
        self._wanted_id = guild_id
        self._parts: dict[int, list[Part]] = {}
        """The files of each channel. If two have the same message, the first one counts."""
        self._starts: dict[int | None, list[Part]] = {}
        """For each channel, the files of threads that begin with a message that its own lack."""
        self._converter: Messages | None = None

    def _index(self) -> Iterator[None]:
        self._tally = tally = Tally()
        index, media = Index(self._archive, tally), Media(self._archive)
        yield from index.read(self._wanted_id)
        guild, self._threads = guild_of(index, media, tally)
        self._converter = Messages(index, media, [*guild.channels, *self._threads])
        self._members = members_of(index, self._converter.users)
        self._parts = {}
        for part in sorted(index.parts, key=_worth, reverse=True):
            self._parts.setdefault(part.head.channel.id, []).append(part)
        self._starts = {}
        for thread in self._threads:
            own = self._parts.get(thread.parent_id or 0, ())
            covered = any(part.first_id <= thread.id <= part.last_id for part in own)
            if not covered and self._converter.started_from_message(thread.id):
                parts = [p for p in self._parts.get(thread.id, ()) if p.first_id == thread.id]
                self._starts.setdefault(thread.parent_id, []).extend(parts)
        self._guild = guild

    def _read(self, channel_id: int, after: int, tally: Tally) -> Iterator[ForeignMessage]:
        assert self._converter
        parts = (part for part in self._parts.get(channel_id, ()) if part.last_id > after)
        runs = [Run(part.first_id, partial(self._ascending, part, after)) for part in parts]
        starts = (part for part in self._starts.get(channel_id, ()) if part.first_id > after)
        runs += [Run(part.first_id, partial(self._first, part)) for part in starts]
        for id, (said, part) in merged(runs):
            if id == channel_id and self._converter.started_from_message(id):
                if not any(each.has_opener for each in self._parts[id]):
                    yield self._converter.thread_opener(said, part)
            elif message := self._converter.convert(said, part, tally):
                yield message

    def _first(self, part: Part) -> Found:
        return islice(self._ascending(part, 0), 1)

    def _ascending(self, part: Part, after: int) -> Found:
        read = partial(self._as_written, part, after)
        return read() if part.ordered else ascending(read, after)

    def _as_written(self, part: Part, after: int) -> Found:
        items = JsonList(self._archive.read(part.entry), Message)
        items.head("messages")
        for page in items.pages():
            yield from ((each.id, (each, part)) for each in page if each.id > after)
        if items.torn and not part.torn:
            raise SourceFailed("export_changed", printable(part.entry.name))


def _worth(part: Part) -> tuple[bool, bool, float]:
    """Return a key that prefers saved files, then texts with IDs, then the newer export."""
    return part.has_media, part.plainness <= 0, part.exported
