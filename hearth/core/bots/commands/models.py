"""Application commands and their permissions (Discord topic, "Application commands")."""

from collections.abc import Mapping
from typing import Final, TypeVar

from msgspec import UNSET, Struct, UnsetType
from msgspec.structs import replace

from hearth.core.operations import Created
from hearth.core.users.models import UserObject
from hearth.core.wire_names import wire_name


class CommandType:
    """Command types: slash commands, and user or message context menu commands."""

    SLASH: Final = 1
    USER: Final = 2
    MESSAGE: Final = 3


class OptionType:
    """The types of a command's options."""

    SUBCOMMAND: Final = 1
    GROUP: Final = 2
    STRING: Final = 3
    INTEGER: Final = 4
    BOOLEAN: Final = 5
    USER: Final = 6
    CHANNEL: Final = 7
    ROLE: Final = 8
    MENTIONABLE: Final = 9
    NUMBER: Final = 10
    ATTACHMENT: Final = 11


class TargetType:
    """The target types of a command overwrite."""

    ROLE: Final = 1
    USER: Final = 2
    CHANNEL: Final = 3


SUBCOMMAND_TYPES = frozenset({OptionType.SUBCOMMAND, OptionType.GROUP})
"""Option types that have options instead of a value."""

CONTEXT_GUILD, CONTEXT_BOT_DM = 0, 1
"""The interaction contexts that Hearth supports."""

GUILD_INSTALL = 0
"""The integration type of applications that are added to guilds. Hearth has no other."""

MAX_SAFE_INTEGER = (1 << 53) - 1
"""Maximum magnitude of a numeric option. JavaScript cannot represent larger integers."""

MAX_STRING_LENGTH = 6000
"""Maximum length of the value of a string option."""

Localizations = dict[str, str]
"""Texts by locale."""


class Choice(Struct, frozen=True, gc=False, kw_only=True):
    """One of the values that an option accepts, as it is stored and returned."""

    name: str
    value: str | int | float
    name_localizations: Localizations | UnsetType = UNSET
    name_localized: str | UnsetType = UNSET


class Option(Struct, frozen=True, gc=False, kw_only=True):
    """An option, a subcommand or a group of subcommands, as it is stored and returned."""

    type: int
    name: str
    description: str
    required: bool | UnsetType = UNSET
    autocomplete: bool | UnsetType = UNSET
    choices: tuple[Choice, ...] | UnsetType = UNSET
    options: "tuple[Option, ...] | UnsetType" = UNSET
    channel_types: tuple[int, ...] | UnsetType = UNSET
    min_value: int | float | UnsetType = UNSET
    max_value: int | float | UnsetType = UNSET
    min_length: int | UnsetType = UNSET
    max_length: int | UnsetType = UNSET
    name_localizations: Localizations | UnsetType = UNSET
    description_localizations: Localizations | UnsetType = UNSET
    name_localized: str | UnsetType = UNSET
    description_localized: str | UnsetType = UNSET
    file_types: tuple[str, ...] | UnsetType = UNSET


@wire_name("Command")
class ApplicationCommand(Struct, frozen=True, gc=False, kw_only=True):
    """An application's command. A global command has no `guild_id`.

    `version` is a new ID after each change.
    """

    id: int
    application_id: int
    guild_id: int | None
    version: int
    type: int
    name: str
    description: str = ""
    name_localizations: Localizations | None = None
    description_localizations: Localizations | None = None
    options: tuple[Option, ...] = ()
    default_member_permissions: int | None = None
    dm_permission: bool = True
    contexts: tuple[int, ...] | None = None
    integration_types: tuple[int, ...] = (GUILD_INSTALL,)
    nsfw: bool = False


class CommandOverwrite(Struct, frozen=True, gc=False):
    """Allows or denies commands to a role, a user or a channel.

    The ID of the guild means @everyone, and that ID minus 1 means all channels.
    """

    id: int
    type: int
    permission: bool


class CommandPermissions(Struct, frozen=True, gc=False, kw_only=True):
    """A guild's overwrites for one command, or for all commands of an application.

    `id` is that of the command or the application. `command_id` is None for an application.
    """

    guild_id: int
    id: int
    application_id: int
    command_id: int | None
    overwrites: tuple[CommandOverwrite, ...]


class CommandSet(Struct, frozen=True, gc=False):
    """A summary of an application's global commands, or of its commands in one guild.

    Every change of these commands changes `count` or `version`.
    """

    application_id: int
    guild_id: int | None
    count: int
    version: int


# Responses


class CommandObject(Struct, gc=False, kw_only=True):
    """A command in responses.

    `dm_permission` and the two fields after it are for global commands.
    """

    id: str
    application_id: str
    version: str
    type: int
    name: str
    description: str
    default_member_permissions: str | None
    nsfw: bool
    options: tuple[Option, ...] | UnsetType = UNSET
    guild_id: str | UnsetType = UNSET
    dm_permission: bool | UnsetType = UNSET
    contexts: tuple[int, ...] | UnsetType | None = UNSET
    integration_types: tuple[int, ...] | UnsetType = UNSET
    name_localizations: Localizations | UnsetType | None = UNSET
    description_localizations: Localizations | UnsetType | None = UNSET
    name_localized: str | UnsetType = UNSET
    description_localized: str | UnsetType = UNSET


class NewCommandObject(CommandObject, Created, gc=False, kw_only=True):
    """A command that the request has created."""


def command_object(command: ApplicationCommand, *, new: bool = False) -> CommandObject:
    """Return a command with all its translations."""
    needs = command.default_member_permissions
    result = (NewCommandObject if new else CommandObject)(
        id=str(command.id),
        application_id=str(command.application_id),
        version=str(command.version),
        type=command.type,
        name=command.name,
        description=command.description,
        default_member_permissions=None if needs is None else str(needs),
        nsfw=command.nsfw,
        options=command.options or UNSET,
        name_localizations=command.name_localizations,
        description_localizations=command.description_localizations,
    )
    if command.guild_id is None:
        result.dm_permission, result.contexts = command.dm_permission, command.contexts
        result.integration_types = command.integration_types
    else:
        result.guild_id = str(command.guild_id)
    return result


Localizable = TypeVar("Localizable", CommandObject, Option)


def localize(item: Localizable, locale: str = "") -> Localizable:
    """Return a command or an option with the translation for one locale, and no others."""
    options = item.options
    item = replace(
        item,
        name_localizations=UNSET,
        description_localizations=UNSET,
        name_localized=find_translation(item.name_localizations, locale),
        description_localized=find_translation(item.description_localizations, locale),
        options=options and tuple(localize(option, locale) for option in options),
    )
    if isinstance(item, Option) and item.choices:
        choices = tuple(
            replace(
                choice,
                name_localizations=UNSET,
                name_localized=find_translation(choice.name_localizations, locale),
            )
            for choice in item.choices
        )
        return replace(item, choices=choices)
    return item


_FALLBACK_LOCALES = {"en-US": "en-GB", "en-GB": "en-US", "es-419": "es-ES", "es-ES": "es-419"}
"""The locale whose text is used if a locale has none."""


def find_translation(texts: Mapping[str, str] | UnsetType | None, locale: str) -> str | UnsetType:
    """Return the text for a locale, or for the locale that Discord falls back to."""
    if not texts:
        return UNSET
    return texts.get(locale) or texts.get(_FALLBACK_LOCALES.get(locale, ""), UNSET)


class CommandOverwriteObject(Struct, gc=False):
    """An overwrite of a command in responses and events."""

    id: str
    type: int
    permission: bool


def command_overwrite_object(overwrite: CommandOverwrite) -> CommandOverwriteObject:
    """Serialize an overwrite."""
    return CommandOverwriteObject(str(overwrite.id), overwrite.type, overwrite.permission)


class CommandPermissionsObject(Struct, gc=False, kw_only=True):
    """The overwrites of a command. If `id` is the application's, they are for all its commands."""

    id: str
    application_id: str
    guild_id: str
    permissions: list[CommandOverwriteObject]


def permissions_object(permissions: CommandPermissions) -> CommandPermissionsObject:
    """Return the overwrites of a command for a response or an event."""
    return CommandPermissionsObject(
        id=str(permissions.id),
        application_id=str(permissions.application_id),
        guild_id=str(permissions.guild_id),
        permissions=[command_overwrite_object(overwrite) for overwrite in permissions.overwrites],
    )


class IndexedApplication(Struct, gc=False, kw_only=True):
    """An application in a command index."""

    id: str
    name: str
    bot: UserObject


class CommandIndexObject(Struct, gc=False, kw_only=True):
    """The commands of a guild or a DM, with the overwrites that affect the caller.

    Equal `version`s mean equal content.
    """

    version: str
    applications: list[IndexedApplication]
    application_commands: list[CommandObject]
    permissions: list[CommandPermissionsObject]
