"""The words with which the operator log describes a change in the console."""

import string
from collections.abc import Mapping
from operator import attrgetter
from typing import Any

from hearth.actions.console.allowlist import ConsolePolicy
from hearth.actions.imports.claims.operator import find_author_id
from hearth.actions.operator.provisioning import find_guild_id, find_user
from hearth.core.imports.forms import ImportActionForm
from hearth.core.notifications.email.templates import truncate_line
from hearth.runtime.runtime import Runtime

MAX_FIELD_LENGTH = 100
"""Maximum length of one field of a request in its summary."""


async def summarize_request(runtime: Runtime, policy: ConsolePolicy, form: Any) -> str:
    """Return the summary of a request. An unknown person or guild refuses the request."""
    if callable(policy.summary):
        return sanitize_log_text(policy.summary(form), 10 * MAX_FIELD_LENGTH)
    template = policy.summary or ""
    if isinstance(template, Mapping):
        template = template[form.step]
    names = [name for _, name, _, _ in string.Formatter().parse(template) if name]
    text = template.format_map({name: await _format_field(runtime, form, name) for name in names})
    labels = [label for path, label in policy.options.items() if attrgetter(path)(form)]
    return f"{text} ({', '.join(labels)})" if labels else text


async def _format_field(runtime: Runtime, form: Any, name: str) -> str:
    """Return a field of a request in words, with names in place of IDs."""
    text = str(value := getattr(form, name))
    if value is None:
        return "none"
    if name in ("user", "owner"):
        return f"<@{(await find_user(runtime, text)).id}>"
    if name == "author":
        return f"<@{await find_author_id(runtime, await find_guild_id(runtime, form.guild), text)}>"
    if isinstance(form, ImportActionForm):
        return text.capitalize() if name == "step" else await _format_import(runtime, form.id)
    if name == "channel" and isinstance(value, int):
        return await _format_channel(runtime, value)
    if name in ("guild", "role", "emoji", "sticker"):
        snapshot = (
            await runtime.load_aggregate(await find_guild_id(runtime, str(form.guild)))
        ).snapshot
        if snapshot is not None and snapshot.guild is not None:
            entities = {
                "role": snapshot.roles,
                "emoji": snapshot.emojis,
                "sticker": snapshot.stickers,
            }
            if name == "guild":
                return sanitize_log_text(snapshot.guild.name)
            text = next((e.name for e in entities[name].values() if str(e.id) == text), text)
    return sanitize_log_text(text)


async def _format_import(runtime: Runtime, import_id: int) -> str:
    """Return the ID of an import, and the name of its community once the check has found it."""
    run = await runtime.metadata.get_import_run(import_id)
    return f"{import_id} of {sanitize_log_text(run.name)}" if run and run.name else str(import_id)


async def _format_channel(runtime: Runtime, channel_id: int) -> str:
    """Return the name of a guild's channel. Private channels and archived threads have their ID."""
    key = await runtime.aggregate_id_of(channel_id)
    snapshot = None if key in (None, channel_id) else (await runtime.load_aggregate(key)).snapshot
    if snapshot is None or snapshot.guild is None:
        return f"channel {channel_id}"
    channel = snapshot.channel(channel_id)
    name = sanitize_log_text(channel.name) if channel else channel_id
    return f"#{name} in {sanitize_log_text(snapshot.guild.name)}"


def sanitize_log_text(text: str, limit: int = MAX_FIELD_LENGTH) -> str:
    """Return foreign text as one line, in which nothing can pass for a person."""
    return truncate_line(text, limit).replace("<@", "< @")
