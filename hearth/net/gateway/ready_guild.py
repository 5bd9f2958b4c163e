"""Renders the parts of a guild that are the same for everyone who sees the same channels.

If thousands of members log in together, these parts are encoded once.
"""

import asyncio
import zlib
from collections.abc import Iterator, Sequence
from typing import Any

import msgspec
from msgspec import Raw

from hearth.actions.guilds.partial_replicas import PackedRoster
from hearth.core.community.scheduled_events.objects import scheduled_event_object
from hearth.core.guilds.channel_table import unpack_channels
from hearth.core.guilds.channels import channel_object
from hearth.core.guilds.member_lists import member_list_id, visibility_key
from hearth.core.guilds.members import MemberObject
from hearth.core.guilds.models import Snapshot, guild_object
from hearth.core.voice.models import stage_object
from hearth.core.voice.soundboard import sound_object
from hearth.runtime.aggregate import Aggregate, RenderedGuild

MAX_CACHE_ENTRIES = 8
"""Maximum cached renderings per guild, one for each set of visible channels."""

OVERWRITES_PER_STEP = 1000
"""How many permission overwrites are hashed in one event loop iteration."""

_encode = msgspec.json.Encoder().encode


class Roster:
    """All members of a small guild, as its leader has rendered them for a partial replica."""

    def __init__(self) -> None:
        self.fetching = asyncio.Lock()
        self.fetched: PackedRoster | None = None
        self.changes: dict[int, MemberObject | None] = {}
        """The result of the commits since before the fetch. None is a member who has left."""

    def members(self) -> list[Raw | MemberObject]:
        """Return the current members."""
        return [*filter(None, self._by_user().values())]

    def sorted(self) -> list[Raw | MemberObject]:
        """Return the current members by ascending user ID."""
        members = self._by_user()
        return [*filter(None, map(members.get, sorted(members)))]

    def _by_user(self) -> dict[int, Raw | MemberObject | None]:
        fetched = self.fetched
        if fetched is None:
            return {**self.changes}
        text = zlib.decompressobj(-zlib.MAX_WBITS).decompress(fetched.segment)
        members = msgspec.json.decode(b"{%b}" % text, type=dict[str, list[Raw]])["members"]
        by_user = dict(zip(sorted(fetched.user_ids), members, strict=True))
        return {user_id: by_user[user_id] for user_id in fetched.user_ids} | self.changes


Heads = list[tuple[int | None, int | None]]
"""The newest message and the time of the newest pin, by channel."""


def channel_heads(aggregate: Aggregate, visible: Sequence[int]) -> Heads:
    """Return the heads of these channels."""
    return [(aggregate.last_id(id), aggregate.last_pin_ms(id)) for id in visible]


def guild_sources(snapshot: Snapshot) -> tuple[object, ...]:
    """Return the tables that `guild_fields` reads. A commit replaces those that it changes."""
    return snapshot.guild, snapshot.roles, snapshot.emojis, snapshot.stickers, snapshot.sounds


def guild_fields(snapshot: Snapshot) -> dict[str, Any]:
    """Return the fields that are the same for all members."""
    sounds = [sound_object(sound) for sound in snapshot.sounds.values()]
    return {**msgspec.to_builtins(guild_object(snapshot)), "soundboard_sounds": sounds}


def channel_sources(snapshot: Snapshot) -> tuple[object, ...]:
    """Return the tables that `channel_fields` reads."""
    return snapshot.channels, snapshot.stages, snapshot.scheduled_events


def has_many_overwrites(aggregate: Aggregate) -> bool:
    """Return whether a guild's channels are too much work to share an event loop iteration."""
    visibility = aggregate.visibility
    return visibility is not None and visibility.overwrite_count > OVERWRITES_PER_STEP


def warm_list_ids(aggregate: Aggregate) -> Iterator[None]:
    """Hash the channels' member list IDs in steps. That is most of a guild's first rendering."""
    if aggregate.snapshot is None or not has_many_overwrites(aggregate):
        return
    if aggregate.render_cache or (aggregate.has_part_cache and "guild" in aggregate.part_cache):
        return
    hashed = 0
    for channel in [*aggregate.snapshot.channels.values()]:
        member_list_id(visibility_key(channel.overwrites))
        if (hashed := hashed + len(channel.overwrites)) >= OVERWRITES_PER_STEP:
            hashed = 0
            yield


def channel_fields(snapshot: Snapshot, visible: Sequence[int], heads: Heads) -> dict[str, Any]:
    """Return the fields that depend on the visible channels."""
    visible_ids, channels = set(visible), unpack_channels(snapshot.channels)
    return {
        "channels": [
            channel_object(channels[id], *head, in_event=True)
            for id, head in zip(visible, heads, strict=True)
        ],
        "guild_scheduled_events": [
            scheduled_event_object(event)
            for event in snapshot.scheduled_events.values()
            if event.channel_id is None or event.channel_id in visible_ids
        ],
        "stage_instances": [
            stage_object(stage)
            for stage in snapshot.stages.values()
            if stage.channel_id in visible_ids
        ],
    }


def shared_guild_fields(
    aggregate: Aggregate, visible: Sequence[int], *, cache: bool
) -> dict[str, Any]:
    """Return the fields of a guild, its channels and stages. Never change the result."""
    snapshot = aggregate.snapshot
    assert snapshot is not None
    key = tuple(visible)
    cached = aggregate.render_cache.get(key)
    if cached is not None and cached.is_fresh:
        return cached.parts
    newest = channel_heads(aggregate, visible)
    sources = guild_sources(snapshot) + channel_sources(snapshot)
    if (
        cached is not None
        and cached.newest == newest
        and all(old is new for old, new in zip(cached.sources, sources, strict=True))
    ):
        cached.is_fresh = True
        return cached.parts
    parts = guild_fields(snapshot) | channel_fields(snapshot, visible, newest)
    if not cache:
        return parts
    for name, value in parts.items():
        if isinstance(value, list | dict | tuple):
            parts[name] = Raw(_encode(value))
    if len(aggregate.render_cache) >= MAX_CACHE_ENTRIES:
        aggregate.render_cache.clear()
    aggregate.render_cache[key] = RenderedGuild(sources, newest, parts)
    return parts
