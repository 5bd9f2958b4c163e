"""Stored, request and response models for role menus and the role for new members."""

from collections.abc import Container
from typing import Annotated, Literal

from msgspec import Meta, Struct
from msgspec.structs import replace

from hearth.core.bots.components.forms import ComponentEmoji
from hearth.core.messages.reactions import ReactionEmoji, ReactionEmojiObject
from hearth.core.serialization import Snowflake

MAX_ROLE_MENUS = 100
"""Maximum role menus in a guild."""

MAX_MENU_OPTIONS = 25
"""Maximum roles in a menu, which is the number of buttons that fit on a message."""

MAX_LABEL_LENGTH = 80

OfferProblem = Literal[
    "author_left", "author_not_allowed", "role_unknown", "role_too_high", "role_too_powerful"
]
"""Why a role isn't given at the moment."""

MessageProblem = Literal["message_deleted", "controls_missing"]
"""Why members can't use a menu's message."""


class MenuOption(Struct, frozen=True, gc=False, kw_only=True):
    """A role in a menu. A reaction needs the emoji. An empty label means the role's name."""

    role_id: int
    emoji: ReactionEmoji | None = None
    label: str = ""


class RoleMenu(Struct, frozen=True, gc=False, kw_only=True):
    """The roles that members can pick on the message `id`. `author_id` has saved it last.

    The message, channel, roles, emojis and author may be gone. An undo can bring them back.
    """

    id: int
    guild_id: int
    channel_id: int
    author_id: int
    has_buttons: bool
    single_select: bool
    options: tuple[MenuOption, ...]

    @property
    def role_ids(self) -> list[int]:
        """The roles, in the order of the options."""
        return [option.role_id for option in self.options]

    @property
    def reactions(self) -> dict[int, ReactionEmoji]:
        """The emoji for each role. A menu with buttons has none."""
        if self.has_buttons:
            return {}
        return {option.role_id: option.emoji for option in self.options if option.emoji}

    def limited_to(self, role_ids: Container[int]) -> "RoleMenu | None":
        """Return the menu with only these roles, or None if it has none of them."""
        options = tuple(option for option in self.options if option.role_id in role_ids)
        return replace(self, options=options) if options else None


class AutoRole(Struct, frozen=True, gc=False, kw_only=True):
    """The role that a guild gives to new members, if any, and who has chosen it."""

    role_id: int | None = None
    author_id: int = 0
    used_role_ids: tuple[int, ...] = ()
    """This role and the earlier ones. Their holders may still have to be verified."""


class ChangedRoles(Struct):
    """For each user, the roles whose reactions on a menu may be out of date."""

    role_ids: dict[int, list[int]]


class MenuOptionForm(Struct, kw_only=True):
    """A role to offer. A button without a label gets the role's name."""

    role_id: Snowflake
    emoji: ComponentEmoji | None = None
    label: Annotated[str, Meta(max_length=MAX_LABEL_LENGTH)] | None = None


class RoleMenuPut(Struct, kw_only=True):
    """Request body for put_role_menu. With `single_select`, a pick replaces the previous one."""

    options: Annotated[list[MenuOptionForm], Meta(min_length=1, max_length=MAX_MENU_OPTIONS)]
    style: Literal["buttons", "reactions"] = "buttons"
    single_select: bool = False


class MenuOptionObject(Struct, gc=False, kw_only=True):
    """A role in a menu. With a `problem`, nobody can pick or drop it.

    A button whose `label` is empty shows the role's name.
    """

    role_id: str
    emoji: ReactionEmojiObject | None
    label: str
    problem: OfferProblem | None


class RoleMenuObject(Struct, gc=False, kw_only=True):
    """A role menu. An imported one has no author until somebody saves it."""

    message_id: str
    channel_id: str
    author_id: str | None
    style: Literal["buttons", "reactions"]
    single_select: bool
    options: list[MenuOptionObject]
    problem: MessageProblem | None


class AutoRolePut(Struct, kw_only=True):
    """Request body for put_auto_role. Null turns it off."""

    role_id: Snowflake | None


class AutoRoleObject(Struct, gc=False, kw_only=True):
    """The role for new members. With a `problem`, they don't get it."""

    role_id: str | None
    author_id: str | None
    problem: OfferProblem | None
