"""Requests that register application commands, and their limits."""

import unicodedata
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Annotated, Any, Literal, get_args

from msgspec import UNSET, Meta, Struct, UnsetType
from msgspec.structs import replace

from hearth.core.bots.commands.models import (
    GUILD_INSTALL,
    MAX_SAFE_INTEGER,
    MAX_STRING_LENGTH,
    SUBCOMMAND_TYPES,
    ApplicationCommand,
    Choice,
    CommandType,
    Localizations,
    Option,
    OptionType,
)
from hearth.core.bots.file_types import normalize_file_types
from hearth.core.guilds.forms import Locale
from hearth.core.serialization import Bits, Form, Snowflake
from hearth.core.validation import FormProblem

MAX_COMMANDS_BY_TYPE = {CommandType.SLASH: 100, CommandType.USER: 15, CommandType.MESSAGE: 15}
"""Command limits per application and type, applied globally and in each guild."""

MAX_COMMAND_LENGTH = 8000
"""Maximum combined length of a command's names, descriptions and choices."""

_TOO_LARGE = "APPLICATION_COMMAND_TOO_LARGE", f"Command exceeds maximum size ({MAX_COMMAND_LENGTH})"

_TYPES_WITH_CHOICES = OptionType.STRING, OptionType.INTEGER, OptionType.NUMBER

LOCALES: frozenset[str] = frozenset(get_args(Locale))

Path = tuple[str | int, ...]

Name = Annotated[str, Meta(min_length=1, max_length=32)]
Description = Annotated[str, Meta(min_length=1, max_length=100)]
Names = Annotated[dict[str, Name | None], Meta(max_length=100)]
Descriptions = Annotated[
    dict[str, Annotated[str, Meta(max_length=100)] | None], Meta(max_length=100)
]
"""Libraries send missing translations as null or as an empty string."""

Number = Annotated[int, Meta(ge=-(1 << 62), le=1 << 62)] | float
"""Larger integers cannot be serialized between processes."""

ChannelKind = Literal[0, 1, 2, 3, 4, 5, 10, 11, 12, 13, 14, 15, 16]


class ChoiceForm(Struct, kw_only=True):
    """An option's choice."""

    name: Description
    name_localizations: Descriptions | None = None
    value: Annotated[str, Meta(max_length=100)] | Number


class CommandOptionForm(Struct, kw_only=True):
    """An option. Fields that its type does not have are ignored, because libraries send them."""

    type: Literal[1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11]
    name: Name
    name_localizations: Names | None = None
    description: Description
    description_localizations: Descriptions | None = None
    required: bool | None = None
    autocomplete: bool | None = None
    choices: Annotated[list[ChoiceForm], Meta(max_length=25)] | None = None
    channel_types: Annotated[list[ChannelKind], Meta(max_length=25)] | None = None
    min_value: Number | None = None
    max_value: Number | None = None
    min_length: Annotated[int, Meta(ge=0, le=MAX_STRING_LENGTH)] | None = None
    max_length: Annotated[int, Meta(ge=1, le=MAX_STRING_LENGTH)] | None = None
    file_types: Any = None
    """A list of `image`, `video`, `audio` and extensions such as `.pdf`. Others are ignored."""

    def __post_init__(self) -> None:
        self.file_types = normalize_file_types(self.file_types)

    @property
    def children(self) -> "Sequence[CommandOptionForm]":
        """The options of a subcommand, or the subcommands of a group."""
        return (getattr(self, "options", None) or ()) if self.type in SUBCOMMAND_TYPES else ()


class SubcommandForm(CommandOptionForm, kw_only=True):
    """A subcommand of a group, or an option of a subcommand."""

    options: Annotated[list[CommandOptionForm], Meta(max_length=25)] | None = None


class TopOptionForm(CommandOptionForm, kw_only=True):
    """An option, a subcommand or a group of a command."""

    options: Annotated[list[SubcommandForm], Meta(max_length=25)] | None = None


Options = Annotated[list[TopOptionForm], Meta(max_length=25)]
Contexts = Annotated[list[Literal[0, 1, 2]], Meta(max_length=10)]
IntegrationTypes = Annotated[list[Literal[0, 1]], Meta(max_length=10)]


class CommandPatch(Form, kw_only=True):
    """Body of update_application_command. Each field that is given replaces the stored one."""

    name: Name | UnsetType | None = UNSET
    name_localizations: Names | UnsetType | None = UNSET
    description: Annotated[str, Meta(max_length=100)] | UnsetType | None = UNSET
    description_localizations: Descriptions | UnsetType | None = UNSET
    options: Options | UnsetType | None = UNSET
    default_member_permissions: Bits | UnsetType | None = UNSET
    default_permission: bool | None = None
    """The older form of `default_member_permissions`: false means administrators only."""
    dm_permission: bool | UnsetType | None = UNSET
    contexts: Contexts | UnsetType | None = UNSET
    integration_types: IntegrationTypes | UnsetType | None = UNSET
    nsfw: bool | UnsetType | None = UNSET

    def problems(self) -> Iterable[FormProblem]:
        """Reject obviously oversized options early, before conversion and full validation."""
        size, pending = 0, list[CommandOptionForm](self.options or ())
        while pending and size <= MAX_COMMAND_LENGTH:
            option = pending.pop()
            pending += option.children
            size += len(option.name) + len(option.description)
            if option.type in _TYPES_WITH_CHOICES:
                size += sum(len(choice.name) for choice in option.choices or ())
        return [((), *_TOO_LARGE)] if size > MAX_COMMAND_LENGTH else []


class CommandCreate(CommandPatch, kw_only=True):
    """Body of create_application_command."""

    name: Name  # pyright: ignore[reportIncompatibleVariableOverride, reportGeneralTypeIssues]
    type: Literal[1, 2, 3] | None = None

    @property
    def key(self) -> tuple[int, str]:
        """The type and the name, which identify a command among those of its application."""
        return self.type or CommandType.SLASH, self.name


class BulkCommandForm(CommandCreate, kw_only=True):
    """A command in the body of bulk_set_application_commands. With `id`, it can get a new name."""

    id: Snowflake | None = None


CommandList = Annotated[list[BulkCommandForm], Meta(max_length=sum(MAX_COMMANDS_BY_TYPE.values()))]


class CommandsQuery(Struct, kw_only=True):
    """Query parameters for list_application_commands."""

    with_localizations: bool = False


class CommandIndexQuery(Struct, kw_only=True):
    """Command index query. `locale` defaults to the caller's setting.

    `version` identifies the caller's cached index. If it is still current, the lists are empty.
    """

    locale: Locale | None = None
    version: Annotated[str, Meta(max_length=32)] | None = None


class CommandOverwriteForm(Struct, kw_only=True):
    """An overwrite for a role (1), a user (2) or a channel (3)."""

    id: Snowflake
    type: Literal[1, 2, 3]
    permission: bool


class PermissionsPut(Form, kw_only=True):
    """Body of set_guild_application_command_permissions."""

    permissions: Annotated[list[CommandOverwriteForm], Meta(max_length=100)] | None = None

    def problems(self) -> Iterable[FormProblem]:
        """Check that no role, user or channel has two overwrites."""
        seen: set[int] = set()
        for index, permission in enumerate(self.permissions or ()):
            if permission.id in seen:
                text = "Each role, user and channel can have one overwrite."
                yield ("permissions", index, "id"), "SET_TYPE_ALREADY_CONTAINS_VALUE", text
            seen.add(permission.id)


# Conversion


def apply_command_patch(command: ApplicationCommand, form: CommandPatch) -> ApplicationCommand:
    """Return `command` with the fields that `form` has. `command_problems` checks the result."""
    values: dict[str, Any] = {
        "name": form.name or command.name,
        "name_localizations": _clean_translations(form.name_localizations) or None,
        "description": (form.description or "").strip(),
        "description_localizations": _clean_translations(form.description_localizations) or None,
        "options": tuple(map(_build_option, form.options or ())),
        "default_member_permissions": form.default_member_permissions,
        "nsfw": bool(form.nsfw),
    }
    if command.guild_id is None:
        values["dm_permission"] = form.dm_permission is not False
        values["contexts"] = _distinct(form.contexts) or None
        values["integration_types"] = _distinct(form.integration_types) or (GUILD_INSTALL,)
    command = replace(
        command,
        **{name: value for name, value in values.items() if getattr(form, name) is not UNSET},
    )
    if form.default_permission is False and command.default_member_permissions is None:
        return replace(command, default_member_permissions=0)
    return command


def _distinct(values: Sequence[int] | UnsetType | None) -> tuple[int, ...]:
    return tuple(dict.fromkeys(values or ()))


def _clean_translations(values: Mapping[str, str | None] | UnsetType | None) -> Localizations:
    return {locale: text for locale, text in (values or {}).items() if text}


def _build_option(form: CommandOptionForm) -> Option:
    fields: dict[str, Any] = {
        "name_localizations": _clean_translations(form.name_localizations) or None,
        "description_localizations": _clean_translations(form.description_localizations) or None,
    }
    if form.type in SUBCOMMAND_TYPES:
        fields["options"] = tuple(map(_build_option, form.children)) or None
    else:
        fields["required"] = form.required or None
    if form.type in _TYPES_WITH_CHOICES:
        fields["autocomplete"] = form.autocomplete or None
        fields["choices"] = (
            tuple(_build_choice(form.type, choice) for choice in form.choices or ()) or None
        )
    if form.type == OptionType.STRING:
        fields |= {"min_length": form.min_length, "max_length": form.max_length}
    elif form.type in (OptionType.INTEGER, OptionType.NUMBER):
        for name in ("min_value", "max_value"):
            if (limit := getattr(form, name)) is not None:
                fields[name] = coerce_option_value(form.type, limit)
    elif form.type == OptionType.CHANNEL:
        fields["channel_types"] = _distinct(form.channel_types) or None
    elif form.type == OptionType.ATTACHMENT and form.file_types:
        fields["file_types"] = tuple(form.file_types)
    return Option(
        type=form.type,
        name=form.name,
        description=form.description,
        **{name: value for name, value in fields.items() if value is not None},
    )


def _build_choice(kind: int, form: ChoiceForm) -> Choice:
    return Choice(
        name=form.name,
        value=coerce_option_value(kind, form.value),
        name_localizations=_clean_translations(form.name_localizations) or UNSET,
    )


def coerce_option_value(kind: int, value: str | float) -> str | int | float:
    """Coerce a value to a string, integer or number option's type, if possible."""
    if kind == OptionType.STRING:
        return str(value)
    try:
        number = float(value) if isinstance(value, str) else value
    except ValueError:
        return value
    is_integer = kind == OptionType.INTEGER and isinstance(number, float) and number.is_integer()
    return int(number) if is_integer else number


def number_problem(kind: int, value: str | float) -> tuple[str, str] | None:
    """Return the error code and message if a coerced value is invalid for its option type."""
    name, types = ("int", (int,)) if kind == OptionType.INTEGER else ("float", (int, float))
    if not isinstance(value, types) or value != value:
        return "NUMBER_TYPE_COERCE", f'Value "{str(value)[:100]}" is not {name}.'
    if abs(value) > MAX_SAFE_INTEGER:
        return "NUMBER_TYPE_MAX", f"Must be between {-MAX_SAFE_INTEGER} and {MAX_SAFE_INTEGER}."
    return None


# Limits


def command_problems(command: ApplicationCommand, path: Path = ()) -> Iterator[FormProblem]:
    """Yield a command's validation errors, with their paths in the request."""
    slash = command.type == CommandType.SLASH
    yield from _text_problems(command, path, slash=slash)
    if slash and not command.description:
        yield (*path, "description"), "BASE_TYPE_REQUIRED", "This field is required"
    if not slash and command.description:
        text = "Context menu commands cannot have description"
        yield (*path, "description"), "APPLICATION_COMMAND_CONTEXT_MENU_DESCRIPTION_INVALID", text
    if not slash and command.options:
        text = "Context menu commands cannot have options"
        yield (*path, "options"), "APPLICATION_COMMAND_CONTEXT_MENU_OPTIONS_INVALID", text
    yield from _option_list_problems(command.options, None, (*path, "options"))
    if _count_characters(command) > MAX_COMMAND_LENGTH:
        yield path, *_TOO_LARGE


def _is_valid_slash_name(name: str) -> bool:
    """Return whether a name has only lowercase letters, digits and combining marks."""
    return name == name.lower() and all(
        char in "-_'"
        or unicodedata.category(char)[0] in "LN"
        or unicodedata.name(char, "").startswith(("DEVANAGARI", "THAI"))
        or (index > 0 and (unicodedata.category(char) in ("Mn", "Mc") or char in "\u200c\u200d"))
        for index, char in enumerate(name)
    )


def _name_problems(name: str, path: Path, *, slash: bool) -> Iterator[FormProblem]:
    if slash and not _is_valid_slash_name(name):
        text = "Command name is invalid. Use lowercase letters, numbers, - and _ only."
        yield path, "APPLICATION_COMMAND_INVALID_NAME", text
    elif name.isspace() or any(unicodedata.category(char) == "Cc" for char in name):
        text = "Command name is invalid. Use visible characters."
        yield path, "APPLICATION_COMMAND_INVALID_NAME", text


def _locale_problems(texts: Localizations | UnsetType | None, path: Path) -> Iterator[FormProblem]:
    for locale in texts or ():
        if locale not in LOCALES:
            yield path, "ENUM_TYPE_COERCE", f'Value "{locale[:100]}" is not a valid locale.'


def _text_problems(
    item: ApplicationCommand | Option, path: Path, *, slash: bool
) -> Iterator[FormProblem]:
    yield from _name_problems(item.name, (*path, "name"), slash=slash)
    for locale, name in (item.name_localizations or {}).items():
        yield from _name_problems(name, (*path, "name_localizations", locale[:100]), slash=slash)
    for field in ("name_localizations", "description_localizations"):
        yield from _locale_problems(getattr(item, field), (*path, field))


def _option_list_problems(
    options: Sequence[Option], parent: int | None, path: Path
) -> Iterator[FormProblem]:
    """Check the options of a command, or of an option of the type `parent`."""
    names: set[str] = set()
    optional = False
    for index, option in enumerate(options):
        item_path = (*path, index)
        if text := _nesting_problem(option, parent, options[0]):
            yield (*item_path, "type"), "APPLICATION_COMMAND_OPTIONS_TYPE_INVALID", text
        if option.name in names:
            text = f"Option name {option.name} is already used in these options"
            yield (*item_path, "name"), "APPLICATION_COMMAND_OPTIONS_NAME_ALREADY_EXISTS", text
        if option.required and optional:
            text = "Required options must be placed before non-required options"
            yield (*item_path, "required"), "APPLICATION_COMMAND_OPTIONS_REQUIRED_INVALID", text
        names.add(option.name)
        optional = optional or not option.required
        yield from _text_problems(option, item_path, slash=True)
        yield from _value_problems(option, item_path)
        yield from _option_list_problems(option.options or (), option.type, (*item_path, "options"))


def _nesting_problem(option: Option, parent: int | None, first: Option) -> str | None:
    if parent == OptionType.GROUP:
        return None if option.type == OptionType.SUBCOMMAND else "A group has only subcommands"
    if parent == OptionType.SUBCOMMAND:
        return "A subcommand cannot have subcommands" if option.type in SUBCOMMAND_TYPES else None
    if (option.type in SUBCOMMAND_TYPES) != (first.type in SUBCOMMAND_TYPES):
        return "Sub-command and sub-command group option types are mutually exclusive to all others"
    return None


def _value_problems(option: Option, path: Path) -> Iterator[FormProblem]:
    if option.autocomplete and option.choices:
        text = "Autocomplete cannot be used with choices"
        yield (*path, "autocomplete"), "APPLICATION_COMMAND_OPTION_AUTOCOMPLETE_INVALID", text
    for index, choice in enumerate(option.choices or ()):
        item_path = (*path, "choices", index)
        yield from _locale_problems(choice.name_localizations, (*item_path, "name_localizations"))
        if option.type != OptionType.STRING and (
            problem := number_problem(option.type, choice.value)
        ):
            yield (*item_path, "value"), *problem
    for name in ("min_value", "max_value"):
        limit = getattr(option, name)
        if limit is not UNSET and (problem := number_problem(option.type, limit)):
            yield (*path, name), *problem
    for low, high in (("min_value", "max_value"), ("min_length", "max_length")):
        minimum, maximum = getattr(option, low), getattr(option, high)
        if minimum is not UNSET and maximum is not UNSET and minimum > maximum:
            yield (*path, high), "NUMBER_TYPE_MIN", f"Must be greater than or equal to {low}."


def _count_characters(part: ApplicationCommand | Option | Choice) -> int:
    """Return a command's total length, counting the longest localization of each string."""
    size = _max_translation_length(part.name, part.name_localizations)
    if isinstance(part, Choice):
        return size + len(str(part.value))
    size += _max_translation_length(part.description, part.description_localizations)
    choices = part.choices if isinstance(part, Option) else ()
    return size + sum(map(_count_characters, (*(part.options or ()), *(choices or ()))))


def _max_translation_length(text: str, translations: Localizations | UnsetType | None) -> int:
    return max(map(len, (text, *(translations or {}).values())))
