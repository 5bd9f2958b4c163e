"""Checks the settings of a forum or media channel, and describes them for the audit log."""

from typing import Any

from msgspec import UNSET, to_builtins

from hearth.core.errors import TAG_NAMES_NOT_UNIQUE, ApiError, form_errors, invalid_form
from hearth.core.guilds.channels import (
    FORUM_SETTINGS,
    FORUM_TYPES,
    Channel,
    ChannelFields,
    ChannelType,
)
from hearth.core.guilds.forms import InitialChannelForm
from hearth.core.guilds.settings import requested_values
from hearth.core.patch import FieldChange
from hearth.core.text.emoji import normalize_emoji
from hearth.core.threads.forums import (
    ChannelFlag,
    EmojiChoice,
    ForumTag,
    TagRequest,
    default_reaction_object,
    tag_object,
)
from hearth.runtime.scopes import Scope


def forum_values(
    scope: Scope, kind: int, body: ChannelFields, before: Channel | None = None
) -> dict[str, Any]:
    """Return the requested forum fields of `Channel`. Channels of other types ignore them."""
    if kind not in FORUM_TYPES:
        return {}
    values = requested_values(FORUM_SETTINGS, body, Channel)
    if body.available_tags is not UNSET:
        existing = () if before is None else before.available_tags
        values["available_tags"] = _build_tags(scope, body.available_tags or [], existing)
    if body.default_reaction_emoji is not UNSET:
        values["default_reaction_id"], values["default_reaction_name"] = _resolve_emoji(
            scope,
            body.default_reaction_emoji or EmojiChoice(),
            None if before is None else before.default_reaction_id,
            ("default_reaction_emoji",),
        )
    if body.flags is not UNSET:
        supported_flags = ChannelFlag.REQUIRE_TAG
        if kind == ChannelType.GUILD_MEDIA:
            supported_flags |= ChannelFlag.HIDE_MEDIA_DOWNLOAD_OPTIONS
        values["flags"] = (body.flags or 0) & int(supported_flags)
    flags = values.get("flags", before.flags if before else 0)
    if flags & ChannelFlag.REQUIRE_TAG and not isinstance(body, InitialChannelForm):
        tags: tuple[ForumTag, ...] = values.get(
            "available_tags", before.available_tags if before else ()
        )
        if all(tag.moderated for tag in tags):
            text = "A channel that requires a tag needs a tag that everyone can set."
            field = "available_tags" if "available_tags" in values else "flags"
            raise invalid_form(((field,), "FORUM_TAG_REQUIRED", text))
    return values


def _build_tags(
    scope: Scope, requested: list[TagRequest], existing: tuple[ForumTag, ...]
) -> tuple[ForumTag, ...]:
    """Return the tags to store. A tag keeps its ID, and so its posts, if the request names it."""
    unused = {tag.id: tag for tag in existing}
    tags: dict[str, ForumTag] = {}
    for index, form in enumerate(requested):
        path = ("available_tags", index)
        # Tags without a name differ by their emoji.
        key = form.name.casefold() or f" {form.emoji_id or form.emoji_name}"
        if key in tags:
            problem = ((*path, "name"), "FORUM_TAG_DUPLICATE", "Another tag has this name.")
            raise ApiError(TAG_NAMES_NOT_UNIQUE, {"errors": form_errors(problem)})
        old = unused.pop(form.id or 0, None)
        emoji_id, emoji_name = _resolve_emoji(
            scope, form, None if old is None else old.emoji_id, path
        )
        tags[key] = ForumTag(
            id=scope.runtime.make_id() if old is None else old.id,
            name=form.name,
            moderated=bool(form.moderated),
            emoji_id=emoji_id,
            emoji_name=emoji_name,
        )
    return tuple(tags.values())


def _resolve_emoji(
    scope: Scope, choice: EmojiChoice, current_id: int | None, path: tuple[str | int, ...]
) -> tuple[int | None, str | None]:
    """Return the ID or the text of an emoji. `current_id` stays valid if its emoji was deleted."""
    if choice.emoji_id:
        snapshot = scope.aggregate.snapshot  # A guild that is being created has none.
        if choice.emoji_id != current_id and not (snapshot and choice.emoji_id in snapshot.emojis):
            text = "This guild has no emoji with this ID."
            raise invalid_form(((*path, "emoji_id"), "EMOJI_INVALID", text))
        return choice.emoji_id, None
    if not choice.emoji_name:
        return None, None
    if (name := normalize_emoji(choice.emoji_name)) is None:
        raise invalid_form(((*path, "emoji_name"), "EMOJI_INVALID", "Must be one Unicode emoji."))
    return None, name


def forum_changes(before: Channel | None, after: Channel | None) -> list[FieldChange]:
    """Return the audit log changes for forum settings."""
    old, new = _audit_values(before), _audit_values(after)
    return [FieldChange(key, old.get(key), new.get(key)) for key in old or new]


def _audit_values(channel: Channel | None) -> dict[str, Any]:
    if channel is None or channel.type not in FORUM_TYPES:
        return {}
    reaction = default_reaction_object(channel.default_reaction_id, channel.default_reaction_name)
    return {
        "available_tags": to_builtins([tag_object(tag) for tag in channel.available_tags]),
        "default_reaction_emoji": to_builtins(reaction),
        **{each.name: getattr(channel, each.name) for each in FORUM_SETTINGS},
    }
