"""Builds the operator log summaries for changes made in the console."""

import string
from collections.abc import Mapping
from operator import attrgetter
from typing import Any

from hearth.actions.console.allowlist import ConsolePolicy
from hearth.actions.imports.claims.operator import find_author_id
from hearth.actions.operator.deleted_guilds import find_deleted_guild
from hearth.actions.operator.provisioning import find_guild_id, find_user
from hearth.core.imports.forms import ImportActionForm
from hearth.core.notifications.email.templates import truncate_line
from hearth.runtime.runtime import Runtime

MAX_FIELD_LENGTH = 100


async def summarize_request(runtime: Runtime, policy: ConsolePolicy, form: Any) -> str:
    """Return a request's log summary. Raises if it refers to an unknown user or guild."""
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
    """Format a request field, replacing IDs with names."""
    if name == "deleted_guild":  # The usual lookup hides these.
        return sanitize_log_text((await find_deleted_guild(runtime, form.guild)).name)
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
        guild_id = await find_guild_id(runtime, str(form.guild))
        snapshot = (await runtime.load_aggregate(guild_id, members=())).snapshot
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
    """Return an import's ID, plus its guild name once the preflight check has found it."""
    run = await runtime.metadata.get_import_run(import_id)
    return f"{import_id} of {sanitize_log_text(run.name)}" if run and run.name else str(import_id)


async def _format_channel(runtime: Runtime, channel_id: int) -> str:
    """Return a guild channel's name, or the ID for DMs and archived threads."""
    key = await runtime.guild_id_of(channel_id)
    snapshot = None if key is None else (await runtime.load_aggregate(key, members=())).snapshot
    if snapshot is None or snapshot.guild is None:
        return f"channel {channel_id}"
    channel = snapshot.channel(channel_id)
    name = sanitize_log_text(channel.name) if channel else channel_id
    return f"#{name} in {sanitize_log_text(snapshot.guild.name)}"


def sanitize_log_text(text: str, limit: int = MAX_FIELD_LENGTH) -> str:
    """Flatten untrusted text to one line that cannot spoof a user mention."""
    return truncate_line(text, limit).replace("<@", "< @")
