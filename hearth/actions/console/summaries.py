"""The words with which the operator log describes a change in the console."""

import string
from collections.abc import Mapping
from operator import attrgetter
from typing import Any

from hearth.actions.console.offered import Offer
from hearth.actions.imports.author_admin import find_author_id
from hearth.actions.operator.admin import find_guild_id, find_user
from hearth.core.letters import one_line
from hearth.core.models.imports import ImportStep
from hearth.world.world import World

FIELD_CHARACTERS = 100
"""Maximum length of one field of a request in its summary."""


async def summary_of(world: World, offer: Offer, form: Any) -> str:
    """Return the summary of a request. An unknown person or guild refuses the request."""
    if callable(offer.summary):
        return plain(offer.summary(form), 10 * FIELD_CHARACTERS)
    template = offer.summary or ""
    if isinstance(template, Mapping):
        template = template[form.step]
    names = [name for _, name, _, _ in string.Formatter().parse(template) if name]
    text = template.format_map({name: await _field(world, form, name) for name in names})
    chosen = [words for path, words in offer.options.items() if attrgetter(path)(form)]
    return f"{text} ({', '.join(chosen)})" if chosen else text


async def _field(world: World, form: Any, name: str) -> str:
    """Return a field of a request in words, with names in place of IDs."""
    text = str(value := getattr(form, name))
    if value is None:
        return "none"
    if name in ("user", "owner"):
        return f"<@{(await find_user(world, text)).id}>"
    if name == "author":
        return f"<@{await find_author_id(world, await find_guild_id(world, form.guild), text)}>"
    if isinstance(form, ImportStep):
        return text.capitalize() if name == "step" else await _import(world, form.id)
    if name == "channel" and isinstance(value, int):
        return await _channel(world, value)
    if name in ("guild", "role", "emoji", "sticker"):
        snapshot = (await world.home(await find_guild_id(world, str(form.guild)))).snapshot
        if snapshot is not None and snapshot.guild is not None:
            things = {
                "role": snapshot.roles,
                "emoji": snapshot.emojis,
                "sticker": snapshot.stickers,
            }
            if name == "guild":
                return plain(snapshot.guild.name)
            text = next((e.name for e in things[name].values() if str(e.id) == text), text)
    return plain(text)


async def _import(world: World, import_id: int) -> str:
    """Return the ID of an import, and the name of its community once the check has found it."""
    run = await world.directory.import_run(import_id)
    return f"{import_id} of {plain(run.name)}" if run and run.name else str(import_id)


async def _channel(world: World, channel_id: int) -> str:
    """Return the name of a guild's channel. Private channels and archived threads have their ID."""
    key = await world.home_of(channel_id)
    snapshot = None if key in (None, channel_id) else (await world.home(key)).snapshot
    if snapshot is None or snapshot.guild is None:
        return f"channel {channel_id}"
    channel = snapshot.channel(channel_id)
    return f"#{plain(channel.name) if channel else channel_id} in {plain(snapshot.guild.name)}"


def plain(text: str, most: int = FIELD_CHARACTERS) -> str:
    """Return foreign text as one line, in which nothing can pass for a person."""
    return one_line(text, most).replace("<@", "< @")
