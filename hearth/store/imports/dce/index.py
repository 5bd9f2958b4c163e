"""Reads all files of an export once, to learn its channels, people, roles and emojis."""

from collections import Counter
from collections.abc import Generator, Iterator
from datetime import datetime

import msgspec
from msgspec import Struct

from hearth.core.ports.imports import SourceFailed
from hearth.store.imports.archive import Archive
from hearth.store.imports.dce.forms import (
    CHANNEL_TYPES,
    Emoji,
    Head,
    Message,
    Role,
    User,
    id_of,
    number_of,
)
from hearth.store.imports.dce.markup import plainness
from hearth.store.imports.dce.media import HASHED, is_address
from hearth.store.imports.entries import Entry
from hearth.store.imports.file_source import Tally
from hearth.store.imports.json_lists import JsonList
from hearth.store.imports.kinds import is_dce, is_dce_but_not_json, start_of

_DIRECT, _PRIVATE_THREAD = (1, 3), 12


class Part(Struct):
    """One JSON file: a channel, or a part of it."""

    entry: Entry
    head: Head
    exported: float
    first_id: int = 0
    last_id: int = 0
    ordered: bool = True
    torn: bool = False
    has_media: bool = False
    has_opener: bool = False
    """Whether it has Discord's own pointer to the message that a thread started from."""
    plainness: int = 0
    """Above 0 if names have replaced IDs in its texts, below 0 if not, and 0 if nothing tells."""


class Index:
    """The facts of one community in an export. A newer file overrules an older one."""

    def __init__(self, archive: Archive, tally: Tally) -> None:
        self._archive, self._tally = archive, tally
        self.parts: list[Part] = []
        """The files of the community, from the oldest to the newest."""
        self.authors: dict[int, tuple[User, str]] = {}
        """Each author with the folder that the path of their picture starts from."""
        self.roles: dict[int, Role] = {}
        self.emojis: dict[int, tuple[Emoji, str]] = {}
        self.emoji_uses: Counter[int] = Counter()
        self.private_authors: dict[int, set[int]] = {}
        """The authors in each private thread."""
        self._shared: dict[Role, Role] = {}
        """One object for each role, in place of one for each of its members."""
        self._answering: set[int] = set()
        self._renamed: set[int] = set()

    def read(self, guild_id: int | None) -> Iterator[None]:
        """Read the community `guild_id`, or else the largest one. Yield after each short step."""
        by_guild: dict[int, list[Part]] = {}
        for entry in self._archive.entries:
            if _is_media(entry) and not entry.name.lower().endswith(".json"):
                continue
            yield
            if not (part := (yield from self._part(entry))):
                continue
            id = id_of(part.head.guild.id)
            if id is None or number_of(part.head.channel.type, CHANNEL_TYPES) in _DIRECT:
                self._tally.add("direct_messages_left_out")
            else:
                by_guild.setdefault(id, []).append(part)
        self.parts = sorted(self._chosen(by_guild, guild_id), key=lambda part: part.exported)
        for part in self.parts:
            yield from self._read_part(part)

    def is_webhook(self, user: User) -> bool:
        """Return whether an author is a webhook. The files only say that it is a bot."""
        if not user.is_bot or user.roles or user.id in self._answering:
            return False
        return user.discriminator in ("0000", 0) or user.id in self._renamed

    def _part(self, entry: Entry) -> Generator[None, None, Part | None]:
        """Return a file if it holds a channel. Its name does not matter."""
        start = start_of(self._archive, entry)
        if _is_media(entry):
            # It may be a channel under an odd name, or an export that a member has posted.
            self._tally.add("json_unknown", entry.name, is_dce(start))
        elif is_dce_but_not_json(start):
            self._tally.add("export_not_json", entry.name)
        elif is_dce(start):
            items = JsonList(self._archive.read(entry), Message)
            members = items.head("messages")
            if members is not None and not members.keys() >= {"guild", "channel"}:
                for _ in items.pages():  # Another program has put them behind the messages.
                    yield
                members = items.members
            try:
                head = msgspec.convert(members, Head, strict=False)
            except msgspec.ValidationError:
                self._tally.add("json_unknown", entry.name)
            else:
                return Part(entry, head, _seconds(head.exported_at))
        elif entry.name.lower().endswith(".json"):
            self._tally.add("json_unknown", entry.name)
        return None

    def _chosen(self, by_guild: dict[int, list[Part]], guild_id: int | None) -> list[Part]:
        if not by_guild:
            direct = any(each.reason == "direct_messages_left_out" for each in self._tally.losses())
            reason = "export_is_direct_messages" if direct else "export_has_no_channels"
            raise SourceFailed(reason, self._archive.name)
        if guild_id is None:
            guild_id = max(by_guild, key=lambda id: sum(part.entry.size for part in by_guild[id]))
        if guild_id not in by_guild:
            raise SourceFailed("export_lacks_community", str(guild_id))
        for id, parts in by_guild.items():
            if id != guild_id:
                self._tally.add("export_has_other_community", f"{parts[0].head.guild.name} ({id})")
        return by_guild[guild_id]

    def _read_part(self, part: Part) -> Iterator[None]:
        items = JsonList(self._archive.read(part.entry), Message)
        items.head("messages")
        authors: dict[int, User] = {}
        for page in items.pages():
            for message in page:
                if message.id < part.last_id:
                    part.ordered = False
                part.first_id = min(part.first_id or message.id, message.id)
                part.last_id = max(part.last_id, message.id)
                part.plainness += plainness(message)
                part.has_opener |= message.type in ("ThreadStarterMessage", "21", 21)
                author = message.author
                before = authors.get(author.id)
                if author.is_bot:
                    self._note_bot(message, before)
                if author != before:
                    roles = tuple(self._shared.setdefault(each, each) for each in author.roles)
                    authors[author.id] = msgspec.structs.replace(author, roles=roles)
                for user in message.mentions:
                    self.roles.update((role.id, role) for role in user.roles)
                if message.reactions or message.inline_emojis:
                    self._note_emojis(message, part.entry.folder)
            yield
        for author in authors.values():
            self._note_author(author, part)
        if number_of(part.head.channel.type, CHANNEL_TYPES) == _PRIVATE_THREAD:
            self.private_authors.setdefault(part.head.channel.id, set()).update(authors)
        part.torn = items.torn
        self._tally.add_damage(part.entry, items)

    def _note_bot(self, message: Message, before: User | None) -> None:
        if message.interaction:
            self._answering.add(message.author.id)
        if before and before.name != message.author.name:
            self._renamed.add(message.author.id)

    def _note_author(self, author: User, part: Part) -> None:
        part.has_media = part.has_media or _is_path(author.avatar_url)
        self.roles.update((role.id, role) for role in author.roles)
        known = self.authors.get(author.id)
        if known is None or _is_path(author.avatar_url) or not _is_path(known[0].avatar_url):
            self.authors[author.id] = author, part.entry.folder
        else:
            author = msgspec.structs.replace(author, avatar_url=known[0].avatar_url)
            self.authors[author.id] = author, known[1]

    def _note_emojis(self, message: Message, folder: str) -> None:
        for emoji in (*message.inline_emojis, *(each.emoji for each in message.reactions)):
            if emoji.id and (id := id_of(emoji.id)):
                self.emoji_uses[id] += 1
                if id not in self.emojis or _is_path(emoji.image_url):
                    self.emojis[id] = emoji, folder


def _is_path(url: str | None) -> bool:
    return bool(url and not is_address(url))


def _is_media(entry: Entry) -> bool:
    """Return whether a file belongs to a message."""
    hashed = HASHED.search(entry.name)
    # A renamed channel file can end in a date, such as "general-20240131.json".
    return bool(hashed and (entry.folder.endswith("_Files") or len(hashed[1]) in (5, 16)))


def _seconds(time: str | None) -> float:
    try:
        return datetime.fromisoformat(time or "").timestamp()
    except (ValueError, OverflowError):
        return 0.0
