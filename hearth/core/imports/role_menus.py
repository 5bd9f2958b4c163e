"""Converts role menus and the role for new members between a guild and its export.

They are imported without an author, so they give nothing until a manager has saved them. An export
is untrusted, and the original may have been paused.
"""

from collections.abc import Iterable

from hearth.core.community.role_menus.models import (
    MAX_LABEL_LENGTH,
    MAX_MENU_OPTIONS,
    MAX_ROLE_MENUS,
    AutoRole,
    MenuOption,
    RoleMenu,
)
from hearth.core.imports.foreign import (
    ForeignEmoji,
    ForeignGuild,
    ForeignMenuOption,
    ForeignRoleMenu,
)
from hearth.core.imports.sanitize import sanitize_text, valid_id
from hearth.core.messages.reactions import ReactionEmoji
from hearth.core.text.emoji import normalize_emoji

_EMOJI_NAME_LENGTH = 32


def serialize_role_menus(menus: Iterable[RoleMenu]) -> list[ForeignRoleMenu]:
    """Return role menus for an export."""
    return [
        ForeignRoleMenu(
            message_id=menu.id,
            channel_id=menu.channel_id,
            style="buttons" if menu.has_buttons else "reactions",
            single_select=menu.single_select,
            options=[*map(_serialize_option, menu.options)],
        )
        for menu in menus
    ]


def _serialize_option(option: MenuOption) -> ForeignMenuOption:
    result = ForeignMenuOption(role_id=option.role_id, label=option.label)
    if emoji := option.emoji:
        result.emoji = ForeignEmoji(id=emoji.id, name=emoji.name, animated=emoji.animated)
    return result


def convert_role_menus(foreign: ForeignGuild) -> list[RoleMenu]:
    """Return the valid role menus of an exported guild."""
    return [
        RoleMenu(
            id=menu.message_id,
            guild_id=foreign.id,
            channel_id=menu.channel_id,
            author_id=0,
            has_buttons=menu.style == "buttons",
            single_select=menu.single_select,
            options=tuple(
                _convert_option(option)
                for option in menu.options[:MAX_MENU_OPTIONS]
                if valid_id(option.role_id)
            ),
        )
        for menu in foreign.role_menus[:MAX_ROLE_MENUS]
        if valid_id(menu.message_id) and valid_id(menu.channel_id)
    ]


def _convert_option(option: ForeignMenuOption) -> MenuOption:
    source, emoji = option.emoji or ForeignEmoji(), None
    name = sanitize_text(source.name or "")[:_EMOJI_NAME_LENGTH]
    if valid_id(source.id):
        emoji = ReactionEmoji(source.id, name, source.animated)
    elif name and (normalized := normalize_emoji(name)):
        emoji = ReactionEmoji(None, normalized)
    label = sanitize_text(option.label)[:MAX_LABEL_LENGTH]
    return MenuOption(role_id=option.role_id, emoji=emoji, label=label)


def convert_auto_role(foreign: ForeignGuild) -> AutoRole | None:
    """Return an exported guild's role for new members, if it has one."""
    role_id = valid_id(foreign.auto_role_id)
    return None if role_id is None else AutoRole(role_id=role_id, used_role_ids=(role_id,))
