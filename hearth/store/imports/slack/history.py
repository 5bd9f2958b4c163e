"""Indexes which files hold each channel's and thread's messages, and assigns message IDs."""

import re
from collections.abc import Iterator
from functools import lru_cache, partial
from itertools import groupby

from msgspec import Struct

from hearth.core.imports.foreign import ForeignChannel, ForeignThreadState
from hearth.core.imports.ports import ImportSourceError
from hearth.core.imports.slack_ids import (
    SLOT_MASK,
    SPARE_BIT,
    channel_slot,
    make_message_id,
    parse_slack_ts,
    predates_snowflakes,
)
from hearth.core.serialization import timestamp
from hearth.core.webhooks.slack import SlackAttachment, SlackBlock
from hearth.core.webhooks.truncation import shorten
from hearth.store.imports.archive import ImportArchive
from hearth.store.imports.entries import ArchiveEntry, printable_filename
from hearth.store.imports.file_source import FileLossTracker
from hearth.store.imports.json_lists import JsonListReader
from hearth.store.imports.merging import SortedRun, merge_runs, sort_in_windows
from hearth.store.imports.slack.schema import SlackExportMessage, decode_items
from hearth.store.imports.slack.workspace import SlackConversation, SlackWorkspace

MAX_CACHED_FILE_BYTES = 8 << 20
"""Maximum size of a day's file that stays decoded in memory while its threads are read."""

_MAX_CACHED_DAYS = 4
_MAX_ATTEMPTS = 100
_PUBLIC_THREAD = 11
_MAX_TITLE_LENGTH = 80

_REMOVED_SUBTYPES = frozenset(
    {"message_changed", "message_deleted", "message_replied", "tombstone"}
)
"""Subtypes for superseded or deleted versions of messages, which their authors retracted."""

_NOTICE_SUBTYPES = frozenset(
    {"bot_add", "bot_remove", "bot_enable", "bot_disable", "pinned_item", "unpinned_item"}
)

_PERMALINK = re.compile(
    r"https://[\w.-]+\.slack\.com/archives/(\w+)/p([0-9]{10})([0-9]{6})(?:\?[\w=&.]*\w)?", re.ASCII
)

MessageWithId = tuple[int, SlackExportMessage]


class DayFile(Struct, frozen=True, gc=False):
    """One file of a channel. No message in it has an ID below `first_id` or above `last_id`."""

    entry: ArchiveEntry
    channel_id: int
    first_id: int
    last_id: int
    truncated: bool


class SlackTimeline(Struct):
    """A channel or thread, and the files that contain its messages."""

    conversation: SlackConversation
    days: list[DayFile] = []
    thread: ForeignChannel | None = None
    starter: SlackExportMessage | None = None
    """The sender's fields of the message that a thread started from, if the export has it."""


class SlackHistory:
    """The messages of all channels. Replies are in the file of their day, not of their thread."""

    def __init__(
        self, archive: ImportArchive, workspace: SlackWorkspace, losses: FileLossTracker
    ) -> None:
        self._archive, self._workspace, self._losses = archive, workspace, losses
        self.timelines = {
            conversation.id: SlackTimeline(conversation) for conversation in workspace.conversations
        }
        self._slots = {
            conversation.id: channel_slot(conversation.raw.id)
            for conversation in workspace.conversations
        }
        self._spare: dict[tuple[int, int], int] = {}
        """IDs with a spare slot, by the channel and the ID that another channel has taken."""
        self._spare_ids: set[int] = set()
        self._cached_day = lru_cache(_MAX_CACHED_DAYS)(self._group_by_timeline)

    def read(self) -> Iterator[None]:
        """Read all files once. Yield after each short step."""
        channels = sorted(self._slots, key=lambda id: (self._slots[id], id))
        for _, sharing in groupby(channels, key=self._slots.__getitem__):
            taken: set[int] = set()
            *earlier, last = sharing
            for id in earlier:
                used_ids: set[int] = set()
                yield from self._read_channel(self.timelines[id].conversation, taken, used_ids)
                taken |= used_ids
            yield from self._read_channel(self.timelines[last].conversation, taken, None)

    def messages(self, timeline_id: int, after: int) -> Iterator[MessageWithId]:
        """Yield the messages of a channel or thread with IDs above `after`, in ascending order."""
        days = (day for day in self.timelines[timeline_id].days if day.last_id > after)
        return merge_runs(
            [
                SortedRun(day.first_id, partial(self._read_day, day, timeline_id, after))
                for day in days
            ]
        )

    def permalinks(self, text: str) -> Iterator[tuple[str, int, int]]:
        """Yield the links to this workspace's messages, each with the new IDs of its target."""
        for link in _PERMALINK.finditer(text):
            channel_id, _ = self._workspace.channels.get(link[1], (0, ""))
            if channel_id and (id := self._message_id(channel_id, f"{link[2]}.{link[3]}")):
                thread = re.search(r"thread_ts=([0-9.]+)", link[0])
                target = SlackExportMessage(ts=0, thread_ts=thread[1] if thread else None)
                timeline_id = self._timeline_id(channel_id, id, target)
                days = self.timelines[timeline_id].days if timeline_id in self.timelines else ()
                if any(day.first_id <= id <= day.last_id for day in days):
                    yield link[0], timeline_id, id

    def _read_day(self, day: DayFile, timeline_id: int, after: int) -> Iterator[MessageWithId]:
        if day.entry.size <= MAX_CACHED_FILE_BYTES:
            return (
                entry for entry in self._cached_day(day).get(timeline_id, ()) if entry[0] > after
            )
        return sort_in_windows(
            lambda: (
                entry
                for message_timeline_id, entry in self._iter_day(day)
                if message_timeline_id == timeline_id
            ),
            after,
        )

    def _group_by_timeline(self, day: DayFile) -> dict[int, list[MessageWithId]]:
        timelines: dict[int, list[MessageWithId]] = {}
        for timeline_id, result in sorted(self._iter_day(day), key=lambda entry: entry[1][0]):
            timelines.setdefault(timeline_id, []).append(result)
        return timelines

    def _iter_day(self, day: DayFile) -> Iterator[tuple[int, MessageWithId]]:
        items = JsonListReader(self._archive.read(day.entry), SlackExportMessage)
        for page in items.pages():
            for message in page:
                if not _skip_reason(message) and (
                    id := self._message_id(day.channel_id, message.ts)
                ):
                    yield self._timeline_id(day.channel_id, id, message), (id, message)
        if items.truncated and not day.truncated:
            raise ImportSourceError("export_changed", printable_filename(day.entry.name))

    def _message_id(self, channel_id: int, ts: str | float | None) -> int:
        """Return the ID of a channel's message, or 0 for an invalid time."""
        micros = parse_slack_ts(ts)
        id = micros and make_message_id(micros, self._slots[channel_id])
        return self._spare.get((channel_id, id), id)

    def _timeline_id(self, channel_id: int, id: int, message: SlackExportMessage) -> int:
        """Return the ID of a reply's thread, which is that of its parent, or else the channel's."""
        parent_id = self._message_id(channel_id, message.thread_ts) if message.thread_ts else 0
        return parent_id if 0 < parent_id < id else channel_id

    # Indexing

    def _read_channel(
        self, conversation: SlackConversation, taken: set[int], used_ids: set[int] | None
    ) -> Iterator[None]:
        """Record the days and threads of a channel.

        Its IDs avoid `taken`, and are added to `used_ids`.
        """
        parents: dict[int, tuple[str, SlackExportMessage]] = {}
        threads: dict[int, SlackTimeline] = {}
        for entry in conversation.files:
            items = JsonListReader(self._archive.read(entry), SlackExportMessage)
            timeline_ids: set[int] = set()
            first_id = last_id = 0
            for page in items.pages():
                for message in page:
                    id = self._assign_id(conversation, entry, message, taken, used_ids)
                    if not id:
                        continue
                    first_id, last_id = min(first_id or id, id), max(last_id, id)
                    timeline_id = self._timeline_id(conversation.id, id, message)
                    timeline_ids.add(timeline_id)
                    if timeline_id != conversation.id:
                        self._record_reply(conversation, threads, timeline_id, message)
                    elif message.thread_ts:
                        parents[id] = self._thread_title(message), _strip_content(message)
                yield
            self._losses.add_damage(entry, items)
            day = DayFile(entry, conversation.id, first_id, last_id, items.truncated)
            for timeline_id in timeline_ids:
                (threads.get(timeline_id) or self.timelines[conversation.id]).days.append(day)
        for id, timeline in sorted(threads.items()):
            assert timeline.thread
            if id in parents:
                title, timeline.starter = parents[id]
                timeline.thread.name = title or timeline.thread.name
            timeline.thread.name = timeline.thread.name or "Thread"
            self.timelines[id] = timeline

    def _assign_id(
        self,
        conversation: SlackConversation,
        entry: ArchiveEntry,
        message: SlackExportMessage,
        taken: set[int],
        used_ids: set[int] | None,
    ) -> int:
        """Return a message's ID, or 0 if it is omitted."""
        micros = parse_slack_ts(message.ts)
        self._workspace.record_app(message)
        if reason := _skip_reason(message):
            self._losses.add(reason)
            return 0
        if not micros:
            self._losses.add("json_items_damaged", entry.name)
            return 0
        if predates_snowflakes(micros):
            self._losses.add("slack_before_2015")
        if message.user and message.user_profile:
            self._workspace.get_user(message.user, message.user_profile)
        for ts in (message.thread_ts, message.ts) if taken or used_ids is not None else ():
            id = self._message_id(conversation.id, ts)
            if id in taken:
                self._spare[conversation.id, id] = self._spare_id(conversation.id, id)
            elif id and used_ids is not None:
                used_ids.add(id)
        return self._message_id(conversation.id, message.ts)

    def _spare_id(self, channel_id: int, taken_id: int) -> int:
        """Return a free ID of the same microsecond."""
        slots = (
            channel_slot(f"{channel_id} {attempt}") | SPARE_BIT for attempt in range(_MAX_ATTEMPTS)
        )
        ids = (taken_id & ~SLOT_MASK | slot for slot in slots)
        id = next((candidate for candidate in ids if candidate not in self._spare_ids), taken_id)
        self._spare_ids.add(id)
        return id

    def _record_reply(
        self,
        conversation: SlackConversation,
        threads: dict[int, SlackTimeline],
        id: int,
        reply: SlackExportMessage,
    ) -> None:
        if id not in threads:
            thread = ForeignChannel(
                id=id,
                type=_PUBLIC_THREAD,
                name=self._thread_title(reply),
                parent_id=conversation.id,
            )
            threads[id] = SlackTimeline(conversation, thread=thread)
        thread = threads[id].thread
        assert thread
        replied_at = timestamp(parse_slack_ts(reply.ts) // 1000)
        thread.thread_metadata = ForeignThreadState(archive_timestamp=replied_at)

    def _thread_title(self, message: SlackExportMessage) -> str:
        markup = self._workspace.create_markup()
        titles = (markup.to_plain_text(text[:1000]) for text in _title_candidates(message) if text)
        return shorten(next(filter(None, titles), ""), _MAX_TITLE_LENGTH)


def _title_candidates(message: SlackExportMessage) -> Iterator[str | None]:
    """Yield the texts that could name a message's thread, best first."""
    yield message.text
    yield from (file.title or file.name for file in message.files or (message.file,) if file)
    for block in filter(None, decode_items(message.blocks, SlackBlock)):
        yield block.text if isinstance(block.text, str | None) else block.text.text
    for attachment in filter(None, decode_items(message.attachments, SlackAttachment)):
        yield attachment.title or attachment.pretext or attachment.text or attachment.fallback


def _strip_content(message: SlackExportMessage) -> SlackExportMessage:
    """Return a message without its content, to save memory."""
    user = (message.comment and message.comment.user) or message.user
    return SlackExportMessage(ts=0, user=user, bot_id=message.bot_id, username=message.username)


def _skip_reason(message: SlackExportMessage) -> str:
    """Return the reason to skip a record, or "" to import it."""
    subtype = message.subtype or ""
    if message.hidden or subtype in _REMOVED_SUBTYPES:
        return "slack_versions_left_out"
    if subtype in _NOTICE_SUBTYPES or subtype.startswith(("channel_", "group_")):
        return "slack_notices_left_out"
    return ""
