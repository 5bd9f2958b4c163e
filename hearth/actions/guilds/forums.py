"""Checks the settings of a forum or media channel, and describes them for the audit log."""

from typing import Any

from msgspec import UNSET, to_builtins

from hearth.core.emoji import spelled
from hearth.core.errors import TAG_NAMES_NOT_UNIQUE, Refused, form_errors, invalid_form
from hearth.core.models.channels import FORUMS, Channel, ChannelFields, ChannelPatch, ChannelType
from hearth.core.models.forums import (
    ChannelFlag,
    EmojiChoice,
    Tag,
    TagRequest,
    reaction_object,
    tag_object,
)
from hearth.core.models.guild_forms import ChannelOfNew
from hearth.core.patch import Change
from hearth.world.scopes import Scope

_PLAIN = ("default_sort_order", "default_forum_layout", "default_tag_setting")


def forum_values(
    here: Scope, kind: int, body: ChannelFields, before: Channel | None = None
) -> dict[str, Any]:
    """Return the requested forum fields of `Channel`. Channels of other types ignore them."""
    if kind not in FORUMS:
        return {}
    values = {name: getattr(body, name) for name in _PLAIN if getattr(body, name) is not UNSET}
    if body.available_tags is not UNSET:
        had = () if before is None else before.available_tags
        values["available_tags"] = _tags(here, body.available_tags or [], had)
    if body.default_reaction_emoji is not UNSET:
        values["default_reaction_id"], values["default_reaction_name"] = _emoji(
            here,
            body.default_reaction_emoji or EmojiChoice(),
            None if before is None else before.default_reaction_id,
            ("default_reaction_emoji",),
        )
    if isinstance(body, ChannelPatch | ChannelOfNew) and body.flags is not UNSET:
        known = ChannelFlag.REQUIRE_TAG
        if kind == ChannelType.GUILD_MEDIA:
            known |= ChannelFlag.HIDE_MEDIA_DOWNLOAD_OPTIONS
        values["flags"] = (body.flags or 0) & int(known)
    if before is not None and values.get("flags", before.flags) & ChannelFlag.REQUIRE_TAG:
        tags: tuple[Tag, ...] = values.get("available_tags", before.available_tags)
        if all(tag.moderated for tag in tags):
            text = "A channel that requires a tag needs a tag that everyone can set."
            field = "available_tags" if "available_tags" in values else "flags"
            raise invalid_form(((field,), "FORUM_TAG_REQUIRED", text))
    return values


def _tags(here: Scope, wanted: list[TagRequest], had: tuple[Tag, ...]) -> tuple[Tag, ...]:
    """Return the tags to store. A tag keeps its ID, and so its posts, if the request names it."""
    unused = {tag.id: tag for tag in had}
    tags: dict[str, Tag] = {}
    for at, each in enumerate(wanted):
        path = ("available_tags", at)
        # Tags without a name differ by their emoji.
        key = each.name.casefold() or f" {each.emoji_id or each.emoji_name}"
        if key in tags:
            problem = ((*path, "name"), "FORUM_TAG_DUPLICATE", "Another tag has this name.")
            raise Refused(TAG_NAMES_NOT_UNIQUE, {"errors": form_errors(problem)})
        old = unused.pop(each.id or 0, None)
        emoji_id, emoji_name = _emoji(here, each, None if old is None else old.emoji_id, path)
        tags[key] = Tag(
            id=here.world.make_id() if old is None else old.id,
            name=each.name,
            moderated=bool(each.moderated),
            emoji_id=emoji_id,
            emoji_name=emoji_name,
        )
    return tuple(tags.values())


def _emoji(
    here: Scope, choice: EmojiChoice, had_id: int | None, path: tuple[str | int, ...]
) -> tuple[int | None, str | None]:
    """Return the ID or the text of an emoji. `had_id` stays valid if its emoji was deleted."""
    if choice.emoji_id:
        snapshot = here.home.snapshot  # A guild that is being created has none.
        if choice.emoji_id != had_id and not (snapshot and choice.emoji_id in snapshot.emojis):
            text = "This guild has no emoji with this ID."
            raise invalid_form(((*path, "emoji_id"), "EMOJI_INVALID", text))
        return choice.emoji_id, None
    if not choice.emoji_name:
        return None, None
    if (name := spelled(choice.emoji_name)) is None:
        raise invalid_form(((*path, "emoji_name"), "EMOJI_INVALID", "Must be one Unicode emoji."))
    return None, name


def forum_changes(before: Channel | None, after: Channel | None) -> list[Change]:
    """Return the forum settings of both versions of a channel, in the form of the API."""
    old, new = _audited(before), _audited(after)
    return [Change(key, old.get(key), new.get(key)) for key in old or new]


def _audited(channel: Channel | None) -> dict[str, Any]:
    if channel is None or channel.type not in FORUMS:
        return {}
    reaction = reaction_object(channel.default_reaction_id, channel.default_reaction_name)
    return {
        "available_tags": to_builtins([tag_object(tag) for tag in channel.available_tags]),
        "default_reaction_emoji": to_builtins(reaction),
        **{name: getattr(channel, name) for name in _PLAIN},
    }
