"""Reads all files of an export once, to learn its channels, users, roles and emojis."""

from collections import Counter
from collections.abc import Generator, Iterator
from datetime import datetime

import msgspec
from msgspec import Struct

from hearth.core.imports.ports import ImportSourceError
from hearth.store.imports.archive import ImportArchive
from hearth.store.imports.dce.markup import score_plain_text
from hearth.store.imports.dce.media import HASHED_SUFFIX, is_url
from hearth.store.imports.dce.schema import (
    CHANNEL_TYPES,
    DceEmoji,
    DceHeader,
    DceMessage,
    DceRole,
    DceUser,
    parse_id,
    parse_type,
)
from hearth.store.imports.entries import ArchiveEntry
from hearth.store.imports.file_source import FileLossTracker
from hearth.store.imports.format_detection import is_dce, is_dce_but_not_json, read_prefix
from hearth.store.imports.json_lists import JsonListReader

_DM_TYPES, _PRIVATE_THREAD = (1, 3), 12


class DcePartition(Struct):
    """One JSON file: a channel, or a part of it."""

    entry: ArchiveEntry
    header: DceHeader
    exported: float
    first_id: int = 0
    last_id: int = 0
    ordered: bool = True
    truncated: bool = False
    has_media: bool = False
    has_opener: bool = False
    """Whether it contains Discord's own thread starter message."""
    plain_text_score: int = 0
    """Positive if mentions were exported as plain names, negative if as IDs, and 0 if unknown."""


class DceIndex:
    """An index of one guild in an export. Newer files override older ones."""

    def __init__(self, archive: ImportArchive, losses: FileLossTracker) -> None:
        self._archive, self._losses = archive, losses
        self.parts: list[DcePartition] = []
        """The files of the guild, from the oldest to the newest."""
        self.authors: dict[int, tuple[DceUser, str]] = {}
        """Each author, with the folder that their avatar path is relative to."""
        self.roles: dict[int, DceRole] = {}
        self.emojis: dict[int, tuple[DceEmoji, str]] = {}
        self.emoji_uses: Counter[int] = Counter()
        self.private_authors: dict[int, set[int]] = {}
        """The authors in each private thread."""
        self._interned_roles: dict[DceRole, DceRole] = {}
        """Shares one object per role among all its members."""
        self._interaction_bots: set[int] = set()
        self._renamed: set[int] = set()

    def read(self, guild_id: int | None) -> Iterator[None]:
        """Read the guild `guild_id`, or else the largest one. Yield after each short step."""
        by_guild: dict[int, list[DcePartition]] = {}
        for entry in self._archive.entries:
            if _is_media(entry) and not entry.name.lower().endswith(".json"):
                continue
            yield
            if not (part := (yield from self._read_header(entry))):
                continue
            id = parse_id(part.header.guild.id)
            if id is None or parse_type(part.header.channel.type, CHANNEL_TYPES) in _DM_TYPES:
                self._losses.add("direct_messages_left_out")
            else:
                by_guild.setdefault(id, []).append(part)
        self.parts = sorted(self._select_guild(by_guild, guild_id), key=lambda part: part.exported)
        for part in self.parts:
            yield from self._read_part(part)

    def is_webhook(self, user: DceUser) -> bool:
        """Return whether an author is a webhook. The files only say that it is a bot."""
        if not user.is_bot or user.roles or user.id in self._interaction_bots:
            return False
        return user.discriminator in ("0000", 0) or user.id in self._renamed

    def _read_header(self, entry: ArchiveEntry) -> Generator[None, None, DcePartition | None]:
        """Return a file if it holds a channel. Its name does not matter."""
        start = read_prefix(self._archive, entry)
        if _is_media(entry):
            # It may be a channel under an odd name, or an export that a member has posted.
            self._losses.add("json_unknown", entry.name, is_dce(start))
        elif is_dce_but_not_json(start):
            self._losses.add("export_not_json", entry.name)
        elif is_dce(start):
            items = JsonListReader(self._archive.read(entry), DceMessage)
            members = items.read_header("messages")
            if members is not None and not members.keys() >= {"guild", "channel"}:
                for _ in items.pages():  # Another tool has moved these keys after the messages.
                    yield
                members = items.members
            try:
                head = msgspec.convert(members, DceHeader, strict=False)
            except msgspec.ValidationError:
                self._losses.add("json_unknown", entry.name)
            else:
                return DcePartition(entry, head, _parse_time(head.exported_at))
        elif entry.name.lower().endswith(".json"):
            self._losses.add("json_unknown", entry.name)
        return None

    def _select_guild(
        self, by_guild: dict[int, list[DcePartition]], guild_id: int | None
    ) -> list[DcePartition]:
        if not by_guild:
            direct = any(
                loss.reason == "direct_messages_left_out" for loss in self._losses.to_list()
            )
            reason = "export_is_direct_messages" if direct else "export_has_no_channels"
            raise ImportSourceError(reason, self._archive.name)
        if guild_id is None:
            guild_id = max(by_guild, key=lambda id: sum(part.entry.size for part in by_guild[id]))
        if guild_id not in by_guild:
            raise ImportSourceError("export_lacks_community", str(guild_id))
        for id, parts in by_guild.items():
            if id != guild_id:
                self._losses.add(
                    "export_has_other_community", f"{parts[0].header.guild.name} ({id})"
                )
        return by_guild[guild_id]

    def _read_part(self, part: DcePartition) -> Iterator[None]:
        items = JsonListReader(self._archive.read(part.entry), DceMessage)
        items.read_header("messages")
        authors: dict[int, DceUser] = {}
        for page in items.pages():
            for message in page:
                if message.id < part.last_id:
                    part.ordered = False
                part.first_id = min(part.first_id or message.id, message.id)
                part.last_id = max(part.last_id, message.id)
                part.plain_text_score += score_plain_text(message)
                part.has_opener |= message.type in ("ThreadStarterMessage", "21", 21)
                author = message.author
                before = authors.get(author.id)
                if author.is_bot:
                    self._record_bot(message, before)
                if author != before:
                    roles = tuple(
                        self._interned_roles.setdefault(role, role) for role in author.roles
                    )
                    authors[author.id] = msgspec.structs.replace(author, roles=roles)
                for user in message.mentions:
                    self.roles.update((role.id, role) for role in user.roles)
                if message.reactions or message.inline_emojis:
                    self._record_emojis(message, part.entry.folder)
            yield
        for author in authors.values():
            self._record_author(author, part)
        if parse_type(part.header.channel.type, CHANNEL_TYPES) == _PRIVATE_THREAD:
            self.private_authors.setdefault(part.header.channel.id, set()).update(authors)
        part.truncated = items.truncated
        self._losses.add_damage(part.entry, items)

    def _record_bot(self, message: DceMessage, before: DceUser | None) -> None:
        if message.interaction:
            self._interaction_bots.add(message.author.id)
        if before and before.name != message.author.name:
            self._renamed.add(message.author.id)

    def _record_author(self, author: DceUser, part: DcePartition) -> None:
        part.has_media = part.has_media or _is_path(author.avatar_url)
        self.roles.update((role.id, role) for role in author.roles)
        known = self.authors.get(author.id)
        if known is None or _is_path(author.avatar_url) or not _is_path(known[0].avatar_url):
            self.authors[author.id] = author, part.entry.folder
        else:
            author = msgspec.structs.replace(author, avatar_url=known[0].avatar_url)
            self.authors[author.id] = author, known[1]

    def _record_emojis(self, message: DceMessage, folder: str) -> None:
        for emoji in (*message.inline_emojis, *(reaction.emoji for reaction in message.reactions)):
            if emoji.id and (id := parse_id(emoji.id)):
                self.emoji_uses[id] += 1
                if id not in self.emojis or _is_path(emoji.image_url):
                    self.emojis[id] = emoji, folder


def _is_path(url: str | None) -> bool:
    return bool(url and not is_url(url))


def _is_media(entry: ArchiveEntry) -> bool:
    """Return whether a file belongs to a message."""
    hashed = HASHED_SUFFIX.search(entry.name)
    # A renamed channel file can end in a date, such as "general-20240131.json".
    return bool(hashed and (entry.folder.endswith("_Files") or len(hashed[1]) in (5, 16)))


def _parse_time(time: str | None) -> float:
    try:
        return datetime.fromisoformat(time or "").timestamp()
    except (ValueError, OverflowError):
        return 0.0
