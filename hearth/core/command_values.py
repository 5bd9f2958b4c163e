"""Checks the values that a person gives to a command against the command's options."""

from collections.abc import Sequence
from typing import Annotated, Literal

from msgspec import UNSET, Meta, Struct, UnsetType

from hearth.core.ids import MAX_ID
from hearth.core.models.command_forms import Name, Number, Path, as_value, number_problem
from hearth.core.models.commands import BRANCHES, MOST_TEXT, Option, OptionType
from hearth.core.wire import Problem, Snowflake

Value = str | Number | bool


class GivenValue(Struct, kw_only=True):
    """The value of an option. `focused` marks the option that autocomplete is asked about."""

    type: Annotated[int, Meta(ge=1, le=11)]
    name: Name
    value: Value | None = None
    focused: bool = False


class GivenSubcommand(GivenValue, kw_only=True):
    """A subcommand of a group with its values, or a value of a subcommand."""

    options: Annotated[list[GivenValue], Meta(max_length=25)] | None = None


class GivenOption(GivenValue, kw_only=True):
    """A value, a subcommand or a group of a command."""

    options: Annotated[list[GivenSubcommand], Meta(max_length=25)] | None = None


class GivenCommand(Struct, kw_only=True):
    """A command as a person runs it. `target_id` is the user or message of a menu's command."""

    id: Snowflake
    version: Snowflake
    name: Name | None = None
    type: Literal[1, 2, 3] | None = None
    options: Annotated[list[GivenOption], Meta(max_length=25)] | None = None
    target_id: Snowflake | None = None


class Argument(Struct, gc=False, kw_only=True):
    """A checked option as the bot gets it. IDs are text. A file is its number in the request."""

    type: int
    name: str
    value: Value | UnsetType = UNSET
    options: "list[Argument] | UnsetType" = UNSET
    focused: bool | UnsetType = UNSET


class Named(Struct, gc=False):
    """An argument that names a user, a channel, a role or a file, and its path in the request."""

    option: Option
    argument: Argument
    path: Path

    @property
    def id(self) -> int:
        """The ID in the argument."""
        return int(str(self.argument.value))


class Arguments:
    """The result of the check.

    While a person is `typing`, required options can be missing, and invalid values are left out.
    """

    def __init__(
        self, declared: Sequence[Option], given: Sequence[GivenValue], path: Path, *, typing: bool
    ) -> None:
        self.typing = typing
        self.problems: list[Problem] = []
        self.named: list[Named] = []
        """The arguments with IDs. The caller checks that these things exist."""
        self.words: list[str] = []
        """The names of the group and the subcommand."""
        self._focused: list[str] = []
        self.options = self._level(declared, given, path)
        if typing and len(self._focused) != 1 and not self.problems:
            self._note(path, "Exactly one option with autocomplete must be focused.")

    def _note(
        self, path: Path, text: str, code: str = "APPLICATION_COMMAND_OPTION_INVALID"
    ) -> None:
        self.problems.append((path, code, text))

    def _level(
        self, declared: Sequence[Option], given: Sequence[GivenValue], path: Path
    ) -> list[Argument]:
        if declared and declared[0].type in BRANCHES and len(given) != 1:
            self._note(path, "Choose one subcommand.")
            return []
        left = {option.name: option for option in declared}
        found: list[Argument] = []
        for at, each in enumerate(given):
            option = left.pop(each.name, None)
            if option is None:
                self._note(
                    (*path, at, "name"), "The command has no such option, or it is repeated."
                )
            elif option.type != each.type:
                self._note((*path, at, "type"), f"The option has the type {option.type}.")
            elif (argument := self._argument(option, each, (*path, at))) is not None:
                found.append(argument)
        for option in left.values():
            if option.required and not self.typing:
                self._note((*path, option.name), "This field is required", "BASE_TYPE_REQUIRED")
        return found

    def _argument(self, option: Option, given: GivenValue, path: Path) -> Argument | None:
        argument = Argument(type=option.type, name=option.name)
        if option.type in BRANCHES:
            self.words.append(option.name)
            inner: Sequence[GivenValue] = getattr(given, "options", None) or ()
            argument.options = self._level(option.options or (), inner, (*path, "options"))
            return argument
        if given.focused and self.typing and option.autocomplete:
            self._focused.append(option.name)
            argument.value = "" if given.value is None else str(given.value)[:MOST_TEXT]
            argument.focused = True
            return argument
        try:
            argument.value = _value(option, given.value)
        except _Invalid as invalid:
            if not self.typing:
                self._note((*path, "value"), invalid.args[1], invalid.args[0])
            return None
        if option.type in _WITH_ID:
            if self.typing and option.type == OptionType.ATTACHMENT:
                return None  # Files are uploaded when the command is sent.
            self.named.append(Named(option, argument, (*path, "value")))
        return argument


_WITH_ID = frozenset(
    {
        OptionType.USER,
        OptionType.CHANNEL,
        OptionType.ROLE,
        OptionType.MENTIONABLE,
        OptionType.ATTACHMENT,
    }
)


class _Invalid(Exception):
    """A value does not fit its option. The arguments are a code and a message."""


def _value(option: Option, value: Value | None) -> Value:
    if value is None:
        raise _Invalid("BASE_TYPE_REQUIRED", "This field is required")
    if option.type == OptionType.BOOLEAN:
        if not isinstance(value, bool):
            raise _Invalid("BOOLEAN_TYPE_CONVERT", "Must be either true or false.")
        return value
    if option.type in _WITH_ID:
        text = str(value)
        if not (text.isascii() and text.isdecimal() and len(text) < 20 and int(text) <= MAX_ID):
            raise _Invalid("NUMBER_TYPE_COERCE", f'Value "{text[:100]}" is not snowflake.')
        return str(int(text))
    value = as_value(option.type, str(value) if isinstance(value, bool) else value)
    if option.choices:
        for choice in option.choices:
            if choice.value == value:
                return choice.value
        raise _Invalid("BASE_TYPE_CHOICES", "Value must be one of the choices.")
    return _text(option, str(value)) if option.type == OptionType.STRING else _number(option, value)


def _text(option: Option, text: str) -> str:
    least, most = option.min_length or 0, option.max_length or MOST_TEXT
    if not least <= len(text) <= most:
        raise _Invalid("BASE_TYPE_BAD_LENGTH", f"Must be between {least} and {most} in length.")
    return text


def _number(option: Option, value: str | float) -> float:
    if problem := number_problem(option.type, value):
        raise _Invalid(*problem)
    assert not isinstance(value, str)
    if option.min_value is not UNSET and value < option.min_value:
        raise _Invalid("NUMBER_TYPE_MIN", f"Must be greater than or equal to {option.min_value}.")
    if option.max_value is not UNSET and value > option.max_value:
        raise _Invalid("NUMBER_TYPE_MAX", f"Must be less than or equal to {option.max_value}.")
    return value
