"""Splits the guilds of READY into parts that are compressed once, and that clients can cache.

A part is some fields of a guild. Its hash depends only on their JSON, so it holds in every process
and after a restart. See docs/develop/design/compression.md.
"""

import hashlib
from base64 import urlsafe_b64encode
from collections.abc import Callable, Hashable, Sequence, Set
from functools import partial
from operator import attrgetter
from typing import Any

import msgspec

from hearth.core.guilds.member_table import copy_members
from hearth.core.guilds.members import member_object
from hearth.core.guilds.models import Snapshot
from hearth.net.compression.deflate import deflate_segment, stored_segment
from hearth.net.gateway.ready_guild import (
    Roster,
    channel_fields,
    channel_heads,
    channel_sources,
    guild_fields,
    guild_sources,
)
from hearth.net.gateway.session import LazyPayload
from hearth.net.gateway.websocket.codec import PACKED, Compression, Payload, pack_spliced
from hearth.runtime.aggregate import Aggregate, GuildPart
from hearth.runtime.caches.users import UserCache

MAX_CACHED_PARTS = 32
"""Maximum cached parts per guild. Each set of visible channels takes one."""

MAX_SINGLE_STEP_BYTES = 128 * 1024
"""A READY with more text outside its parts is compressed in an event loop iteration of its own."""

HASH_BYTES = 16

SplitText = tuple[bytes, list[bytes]]
"""JSON with gaps, and the segment for each gap."""

_COMMA = stored_segment(b",")
_encode = msgspec.json.Encoder().encode


class SplicedPayload(LazyPayload):
    """A READY with a cheaper way to its `deflate-dictionary` frame than compressing its text."""

    __slots__ = ("_packed", "_split", "_text")

    def __init__(self, build: Callable[[], Payload], split: Callable[[], SplitText]) -> None:
        super().__init__(build)
        self._split: Callable[[], SplitText] | None = split
        self._text: SplitText | None = None
        self._packed: tuple[bytes, bytes] | None = None

    def prepare(self, coding: Compression) -> bool:
        if coding is not PACKED:
            self._split = None  # It would keep its rosters alive until the event is acknowledged.
        elif self._render() > MAX_SINGLE_STEP_BYTES:
            return False
        return super().prepare(coding)

    def pack(self) -> tuple[bytes, bytes]:
        """Return head and tail for `deflate-dictionary`."""
        if self._packed is None:
            self._render()
            text, self._text = self._text, None
            self._packed = super().pack() if text is None else pack_spliced("READY", *text)
        return self._packed

    def _render(self) -> int:
        """Render the text unless that is done, and return how many bytes this call has rendered."""
        if self._split is None:
            return 0
        self._text, self._split = self._split(), None
        return len(self._text[0])


class PartLoader:
    """Returns parts for one client. Those that it has `cached` may lack their segment."""

    def __init__(self, users: UserCache, cached: Set[str]) -> None:
        self._users, self._cached = users, cached

    def guild(self, aggregate: Aggregate, snapshot: Snapshot) -> GuildPart:
        """Return the part with the settings, roles, emojis, stickers and sounds."""

        def render() -> dict[str, Any]:
            fields = guild_fields(snapshot)
            del fields["id"]
            return fields

        return self._load(aggregate, "guild", guild_sources(snapshot), render)

    def channels(self, aggregate: Aggregate, snapshot: Snapshot, visible: list[int]) -> GuildPart:
        """Return the part with the visible channels, and their stages and scheduled events."""
        part = aggregate.part_cache.get(key := tuple(visible))
        if part is not None and part.is_fresh and self._suffices(part):
            return part
        heads = channel_heads(aggregate, visible)
        render = partial(channel_fields, snapshot, visible, heads)
        return self._load(aggregate, key, (channel_sources(snapshot), heads), render)

    def members(self, aggregate: Aggregate, snapshot: Snapshot, roster: Roster | None) -> GuildPart:
        """Return the part with all members. Sorting them makes its hash the same everywhere."""
        if snapshot.is_partial and roster is not None:
            if roster.fetched is not None and not roster.changes:
                return GuildPart(None, roster.fetched.hash, roster.fetched.segment)
            # A roster doesn't outlive its logins, so only the hash can tell what has changed.
            return self._load(aggregate, "members", object(), lambda: {"members": roster.sorted()})
        members, part = snapshot.listed_members, aggregate.part_cache.get("members")
        is_fresh = part and part.is_fresh and part.users_version == self._users.version
        if part and is_fresh and not snapshot.is_partial and self._suffices(part):
            return part

        def render() -> dict[str, Any]:
            rows = sorted(members.values(), key=attrgetter("user_id"))
            return {"members": [member_object(row, aggregate.user(row.user_id)) for row in rows]}

        # Members change in place, and users without a commit of the guild.
        users = [*map(self._users.loaded.get, members)]
        part = self._load(aggregate, "members", (copy_members(members), users), render)
        # Loading a missing user or member takes no commit, and doesn't change the version.
        is_complete = all(users) and not snapshot.is_partial
        part.users_version = self._users.version if is_complete else None
        return part

    def index(self, guilds: Sequence[Sequence[GuildPart]]) -> bytes:
        """Return the segment for `guild_parts`. Hashes stay out of the compressor, like secrets."""
        pieces: list[bytes] = []
        text = "["
        for number, parts in enumerate(guilds):
            text += ",{" if number else "{"
            for position, part in enumerate(parts):
                text += f',"{part.hash}":' if position else f'"{part.hash}":'
                if part.hash in self._cached:
                    text += "null"
                else:
                    pieces += stored_segment(text.encode() + b"{"), _segment(part)
                    text = "}"
            text += "}"
        return b"".join((*pieces, stored_segment(text.encode() + b"]")))

    def _suffices(self, part: GuildPart) -> bool:
        return part.segment is not None or part.hash in self._cached

    def _load(
        self,
        aggregate: Aggregate,
        key: Hashable,
        sources: object,
        render: Callable[[], dict[str, Any]],
    ) -> GuildPart:
        cache = aggregate.part_cache
        old = cache.get(key)
        if old is not None and old.sources == sources and self._suffices(old):
            old.sources, old.is_fresh = sources, True  # Identical objects compare faster.
            return old
        text = _encode(render())[1:-1]
        digest = urlsafe_b64encode(hashlib.sha256(text).digest()[:HASH_BYTES]).decode().rstrip("=")
        part = GuildPart(sources, digest, old.segment if old and old.hash == digest else None)
        if not self._suffices(part):
            part.segment = deflate_segment(text)
        if old is None and len(cache) >= MAX_CACHED_PARTS:
            cache.clear()
        cache[key] = part
        return part


def join_parts(parts: Sequence[GuildPart]) -> bytes:
    """Return one segment with the fields of all these parts."""
    return _COMMA.join(map(_segment, parts))


def _segment(part: GuildPart) -> bytes:
    assert part.segment is not None
    return part.segment
