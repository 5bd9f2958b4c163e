"""Renders the parts of a guild that are the same for everybody who sees the same channels.

If thousands of members log in together, these parts are encoded once.
"""

from collections.abc import Sequence
from typing import Any

import msgspec
from msgspec import Raw

from hearth.core.models.channels import channel_object
from hearth.core.models.event_objects import scheduled_event_object
from hearth.core.models.guilds import guild_object
from hearth.core.models.sounds import sound_object
from hearth.core.models.voice import stage_object
from hearth.world.home import Home, Kept

MOST = 8
"""Maximum sets of visible channels whose parts a guild keeps."""

_encode = msgspec.json.Encoder().encode


def common_parts(home: Home, visible: Sequence[int]) -> dict[str, Any]:
    """Return the fields of a guild, its channels and stages. Never change the result."""
    snapshot = home.snapshot
    assert snapshot is not None
    key = tuple(visible)
    kept = home.kept.get(key)
    if kept is not None and kept.sure:
        return kept.parts
    newest = [(home.last_id(id), home.last_pin_ms(id)) for id in visible]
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
        kept is not None
        and kept.newest == newest
        and all(one is other for one, other in zip(kept.sources, sources, strict=True))
    ):
        kept.sure = True
        return kept.parts
    channels = [
        (snapshot.channels[id], last_id, last_pin_ms)
        for id, (last_id, last_pin_ms) in zip(visible, newest, strict=True)
    ]
    seen = set(visible)
    parts: dict[str, Any] = {
        **msgspec.to_builtins(guild_object(snapshot)),
        "channels": [channel_object(*each, in_event=True) for each in channels],
        "soundboard_sounds": [sound_object(each) for each in snapshot.sounds.values()],
        "guild_scheduled_events": [
            scheduled_event_object(each)
            for each in snapshot.scheduled_events.values()
            if each.channel_id is None or each.channel_id in seen
        ],
        "stage_instances": [
            stage_object(stage) for stage in snapshot.stages.values() if stage.channel_id in seen
        ],
    }
    for name, value in parts.items():
        if isinstance(value, list | dict | tuple):
            parts[name] = Raw(_encode(value))
    if len(home.kept) >= MOST:
        home.kept.clear()
    home.kept[key] = Kept(sources, newest, parts)
    return parts
