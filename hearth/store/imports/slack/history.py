"""Finds out which files hold the messages of each channel and thread, and gives them their IDs."""

import re
from collections.abc import Iterator
from functools import lru_cache, partial
from itertools import groupby

from msgspec import Struct

from hearth.core.imports.foreign import ForeignChannel, ForeignThreadState
from hearth.core.imports.slack_ids import (
    SLOT_MASK,
    SPARE,
    is_before_ids,
    message_id,
    micros_of,
    slot_of,
)
from hearth.core.ports.imports import SourceFailed
from hearth.core.webhooks.fitting import cut
from hearth.core.webhooks.slack import SlackAttachment, SlackBlock
from hearth.core.wire import timestamp
from hearth.store.imports.archive import Archive
from hearth.store.imports.entries import Entry, printable
from hearth.store.imports.file_source import Tally
from hearth.store.imports.json_lists import JsonList
from hearth.store.imports.merging import Run, ascending, merged
from hearth.store.imports.slack.forms import Message, listed
from hearth.store.imports.slack.workspace import Conversation, Workspace

KEPT_BYTES = 8 << 20
"""Maximum size of a day's file that stays decoded in memory while its threads are read."""

_KEPT_DAYS = 4
_MOST_ATTEMPTS = 100
_PUBLIC_THREAD = 11
_NAME_CHARS = 80

_REMOVED = frozenset({"message_changed", "message_deleted", "message_replied", "tombstone"})
"""Subtypes of records about earlier versions of messages. Their authors have taken these back."""

_NOTICES = frozenset(
    {"bot_add", "bot_remove", "bot_enable", "bot_disable", "pinned_item", "unpinned_item"}
)

_PERMALINK = re.compile(
    r"https://[\w.-]+\.slack\.com/archives/(\w+)/p([0-9]{10})([0-9]{6})(?:\?[\w=&.]*\w)?", re.ASCII
)

Found = tuple[int, Message]


class Day(Struct, frozen=True, gc=False):
    """One file of a channel. No message in it has an ID below `first_id` or above `last_id`."""

    entry: Entry
    channel_id: int
    first_id: int
    last_id: int
    torn: bool


class Place(Struct):
    """A channel or a thread, with the files that have messages of it."""

    conversation: Conversation
    days: list[Day] = []
    thread: ForeignChannel | None = None
    starter: Message | None = None
    """The sender's fields of the message that a thread started from, if the export has it."""


class History:
    """The messages of all channels. Replies are in the file of their day, not of their thread."""

    def __init__(self, archive: Archive, workspace: Workspace, tally: Tally) -> None:
        self._archive, self._workspace, self._tally = archive, workspace, tally
        self.places = {each.id: Place(each) for each in workspace.conversations}
        self._slots = {each.id: slot_of(each.told.id) for each in workspace.conversations}
        self._spare: dict[tuple[int, int], int] = {}
        """IDs with a spare slot, by the channel and the ID that another channel has taken."""
        self._spare_ids: set[int] = set()
        self._kept = lru_cache(_KEPT_DAYS)(self._by_place)

    def read(self) -> Iterator[None]:
        """Read all files once. Yield after each short step."""
        channels = sorted(self._slots, key=lambda id: (self._slots[id], id))
        for _, sharing in groupby(channels, key=self._slots.__getitem__):
            taken: set[int] = set()
            *earlier, last = sharing
            for id in earlier:
                own: set[int] = set()
                yield from self._read_channel(self.places[id].conversation, taken, own)
                taken |= own
            yield from self._read_channel(self.places[last].conversation, taken, None)

    def messages(self, place_id: int, after: int) -> Iterator[Found]:
        """Yield the messages of a channel or thread with IDs above `after`, in ascending order."""
        days = (day for day in self.places[place_id].days if day.last_id > after)
        return merged([Run(day.first_id, partial(self._of, day, place_id, after)) for day in days])

    def permalinks(self, text: str) -> Iterator[tuple[str, int, int]]:
        """Yield the links to this workspace's messages, each with the new IDs of its target."""
        for link in _PERMALINK.finditer(text):
            channel_id, _ = self._workspace.channels.get(link[1], (0, ""))
            if channel_id and (id := self._id(channel_id, f"{link[2]}.{link[3]}")):
                thread = re.search(r"thread_ts=([0-9.]+)", link[0])
                target = Message(ts=0, thread_ts=thread[1] if thread else None)
                place_id = self._place_id(channel_id, id, target)
                days = self.places[place_id].days if place_id in self.places else ()
                if any(day.first_id <= id <= day.last_id for day in days):
                    yield link[0], place_id, id

    def _of(self, day: Day, place_id: int, after: int) -> Iterator[Found]:
        if day.entry.size <= KEPT_BYTES:
            return (each for each in self._kept(day).get(place_id, ()) if each[0] > after)
        return ascending(lambda: (each for at, each in self._placed(day) if at == place_id), after)

    def _by_place(self, day: Day) -> dict[int, list[Found]]:
        places: dict[int, list[Found]] = {}
        for place_id, found in sorted(self._placed(day), key=lambda each: each[1][0]):
            places.setdefault(place_id, []).append(found)
        return places

    def _placed(self, day: Day) -> Iterator[tuple[int, Found]]:
        items = JsonList(self._archive.read(day.entry), Message)
        for page in items.pages():
            for message in page:
                if not _left_out(message) and (id := self._id(day.channel_id, message.ts)):
                    yield self._place_id(day.channel_id, id, message), (id, message)
        if items.torn and not day.torn:
            raise SourceFailed("export_changed", printable(day.entry.name))

    def _id(self, channel_id: int, ts: str | float | None) -> int:
        """Return the ID of a channel's message, or 0 for an invalid time."""
        micros = micros_of(ts)
        id = micros and message_id(micros, self._slots[channel_id])
        return self._spare.get((channel_id, id), id)

    def _place_id(self, channel_id: int, id: int, message: Message) -> int:
        """Return the ID of a reply's thread, which is that of its parent, or else the channel's."""
        parent_id = self._id(channel_id, message.thread_ts) if message.thread_ts else 0
        return parent_id if 0 < parent_id < id else channel_id

    # The first reading

    def _read_channel(
        self, conversation: Conversation, taken: set[int], own: set[int] | None
    ) -> Iterator[None]:
        """Note the days and threads of a channel. Its IDs avoid `taken`, and are added to `own`."""
        parents: dict[int, tuple[str, Message]] = {}
        threads: dict[int, Place] = {}
        for entry in conversation.files:
            items = JsonList(self._archive.read(entry), Message)
            place_ids: set[int] = set()
            first_id = last_id = 0
            for page in items.pages():
                for message in page:
                    id = self._admit(conversation, entry, message, taken, own)
                    if not id:
                        continue
                    first_id, last_id = min(first_id or id, id), max(last_id, id)
                    place_id = self._place_id(conversation.id, id, message)
                    place_ids.add(place_id)
                    if place_id != conversation.id:
                        self._note_reply(conversation, threads, place_id, message)
                    elif message.thread_ts:
                        parents[id] = self._title(message), _sender_of(message)
                yield
            self._tally.add_damage(entry, items)
            day = Day(entry, conversation.id, first_id, last_id, items.torn)
            for place_id in place_ids:
                (threads.get(place_id) or self.places[conversation.id]).days.append(day)
        for id, place in sorted(threads.items()):
            assert place.thread
            if id in parents:
                title, place.starter = parents[id]
                place.thread.name = title or place.thread.name
            place.thread.name = place.thread.name or "Thread"
            self.places[id] = place

    def _admit(
        self,
        conversation: Conversation,
        entry: Entry,
        message: Message,
        taken: set[int],
        own: set[int] | None,
    ) -> int:
        """Return the ID of a message, or 0 if it is left out."""
        micros = micros_of(message.ts)
        self._workspace.note_app(message)
        if reason := _left_out(message):
            self._tally.add(reason)
            return 0
        if not micros:
            self._tally.add("json_items_damaged", entry.name)
            return 0
        if is_before_ids(micros):
            self._tally.add("slack_before_2015")
        if message.user and message.user_profile:
            self._workspace.person(message.user, message.user_profile)
        for ts in (message.thread_ts, message.ts) if taken or own is not None else ():
            id = self._id(conversation.id, ts)
            if id in taken:
                self._spare[conversation.id, id] = self._spare_id(conversation.id, id)
            elif id and own is not None:
                own.add(id)
        return self._id(conversation.id, message.ts)

    def _spare_id(self, channel_id: int, taken_id: int) -> int:
        """Return a free ID of the same microsecond."""
        slots = (slot_of(f"{channel_id} {attempt}") | SPARE for attempt in range(_MOST_ATTEMPTS))
        ids = (taken_id & ~SLOT_MASK | slot for slot in slots)
        id = next((each for each in ids if each not in self._spare_ids), taken_id)
        self._spare_ids.add(id)
        return id

    def _note_reply(
        self, conversation: Conversation, threads: dict[int, Place], id: int, reply: Message
    ) -> None:
        if id not in threads:
            thread = ForeignChannel(
                id=id, type=_PUBLIC_THREAD, name=self._title(reply), parent_id=conversation.id
            )
            threads[id] = Place(conversation, thread=thread)
        thread = threads[id].thread
        assert thread
        at = timestamp(micros_of(reply.ts) // 1000)
        thread.thread_metadata = ForeignThreadState(archive_timestamp=at)

    def _title(self, message: Message) -> str:
        markup = self._workspace.markup()
        titles = (markup.plain(text[:1000]) for text in _texts(message) if text)
        return cut(next(filter(None, titles), ""), _NAME_CHARS)


def _texts(message: Message) -> Iterator[str | None]:
    """Yield the texts that could name a message's thread, the best first."""
    yield message.text
    yield from (file.title or file.name for file in message.files or (message.file,) if file)
    for block in filter(None, listed(message.blocks, SlackBlock)):
        yield block.text if isinstance(block.text, str | None) else block.text.text
    for each in filter(None, listed(message.attachments, SlackAttachment)):
        yield each.title or each.pretext or each.text or each.fallback


def _sender_of(message: Message) -> Message:
    """Return a message without its content, which would fill the memory."""
    user = (message.comment and message.comment.user) or message.user
    return Message(ts=0, user=user, bot_id=message.bot_id, username=message.username)


def _left_out(message: Message) -> str:
    """Return the reason why a record is no message of the community, or nothing."""
    subtype = message.subtype or ""
    if message.hidden or subtype in _REMOVED:
        return "slack_versions_left_out"
    if subtype in _NOTICES or subtype.startswith(("channel_", "group_")):
        return "slack_notices_left_out"
    return ""
