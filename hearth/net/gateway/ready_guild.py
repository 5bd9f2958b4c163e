"""Renders the parts of a guild that are the same for everyone who sees the same channels.

If thousands of members log in together, these parts are encoded once.
"""

import asyncio
from collections.abc import Sequence
from typing import Any

import msgspec
from msgspec import Raw

from hearth.core.community.scheduled_events.objects import scheduled_event_object
from hearth.core.guilds.channels import channel_object
from hearth.core.guilds.members import MemberObject
from hearth.core.guilds.models import guild_object
from hearth.core.voice.models import stage_object
from hearth.core.voice.soundboard import sound_object
from hearth.runtime.aggregate import Aggregate, RenderedGuild

MAX_CACHE_ENTRIES = 8
"""Maximum cached renderings per guild, one for each set of visible channels."""

_encode = msgspec.json.Encoder().encode


class Roster:
    """All members of a small guild, as its leader has rendered them for a partial replica."""

    def __init__(self) -> None:
        self.fetching = asyncio.Lock()
        self.fetched: dict[int, Raw] = {}
        self.changes: dict[int, MemberObject | None] = {}
        """The result of the commits since before the fetch. None is a member who has left."""

    def members(self) -> list[Raw | MemberObject]:
        """Return the current members."""
        return [*filter(None, (self.fetched | self.changes).values())]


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
    newest = [(aggregate.last_id(id), aggregate.last_pin_ms(id)) for id in visible]
    # A commit replaces these tables if it changes them.
    sources = (
        snapshot.guild,
        snapshot.roles,
        snapshot.emojis,
        snapshot.stickers,
        snapshot.sounds,
        snapshot.channels,
        snapshot.stages,
        snapshot.scheduled_events,
    )
    if (
        cached is not None
        and cached.newest == newest
        and all(old is new for old, new in zip(cached.sources, sources, strict=True))
    ):
        cached.is_fresh = True
        return cached.parts
    channels = [
        (snapshot.channels[id], last_id, last_pin_ms)
        for id, (last_id, last_pin_ms) in zip(visible, newest, strict=True)
    ]
    visible_ids = set(visible)
    parts: dict[str, Any] = {
        **msgspec.to_builtins(guild_object(snapshot)),
        "channels": [channel_object(*channel, in_event=True) for channel in channels],
        "soundboard_sounds": [sound_object(sound) for sound in snapshot.sounds.values()],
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
    if not cache:
        return parts
    for name, value in parts.items():
        if isinstance(value, list | dict | tuple):
            parts[name] = Raw(_encode(value))
    if len(aggregate.render_cache) >= MAX_CACHE_ENTRIES:
        aggregate.render_cache.clear()
    aggregate.render_cache[key] = RenderedGuild(sources, newest, parts)
    return parts
