"""Validates command arguments against the command's declared options."""

from collections.abc import Sequence
from typing import Annotated, Literal

from msgspec import UNSET, Meta, Struct, UnsetType

from hearth.core.bots.commands.forms import Name, Number, Path, coerce_option_value, number_problem
from hearth.core.bots.commands.models import MAX_STRING_LENGTH, SUBCOMMAND_TYPES, Option, OptionType
from hearth.core.ids import MAX_ID
from hearth.core.serialization import Snowflake
from hearth.core.validation import FormProblem

Value = str | Number | bool


class ValueInput(Struct, kw_only=True):
    """An option value. `focused` marks the option being autocompleted."""

    type: Annotated[int, Meta(ge=1, le=11)]
    name: Name
    value: Value | None = None
    focused: bool = False


class SubcommandInput(ValueInput, kw_only=True):
    """A subcommand of a group with its values, or a value of a subcommand."""

    options: Annotated[list[ValueInput], Meta(max_length=25)] | None = None


class OptionInput(ValueInput, kw_only=True):
    """A value, a subcommand or a group of a command."""

    options: Annotated[list[SubcommandInput], Meta(max_length=25)] | None = None


class CommandInput(Struct, kw_only=True):
    """A command invocation. `target_id` is the user or message for a context menu command."""

    id: Snowflake
    version: Snowflake
    name: Name | None = None
    type: Literal[1, 2, 3] | None = None
    options: Annotated[list[OptionInput], Meta(max_length=25)] | None = None
    target_id: Snowflake | None = None


class Argument(Struct, gc=False, kw_only=True):
    """A validated option as sent to the bot. IDs are strings, and a file is its upload index."""

    type: int
    name: str
    value: Value | UnsetType = UNSET
    options: "list[Argument] | UnsetType" = UNSET
    focused: bool | UnsetType = UNSET


class IdArgument(Struct, gc=False):
    """An argument that names a user, a channel, a role or a file, and its path in the request."""

    option: Option
    argument: Argument
    path: Path

    @property
    def id(self) -> int:
        """The ID in the argument."""
        return int(str(self.argument.value))


class ParsedArguments:
    """Parses and validates arguments.

    During autocomplete, required options may be missing, and invalid values are dropped.
    """

    def __init__(
        self,
        declared: Sequence[Option],
        given: Sequence[ValueInput],
        path: Path,
        *,
        autocomplete: bool,
    ) -> None:
        self.autocomplete = autocomplete
        self.problems: list[FormProblem] = []
        self.id_arguments: list[IdArgument] = []
        """The arguments that hold IDs. The caller must check that their targets exist."""
        self.subcommand_path: list[str] = []
        """The names of the group and the subcommand."""
        self._focused: list[str] = []
        self.options = self._parse_options(declared, given, path)
        if autocomplete and len(self._focused) != 1 and not self.problems:
            self._add_problem(path, "Exactly one option with autocomplete must be focused.")

    def _add_problem(
        self, path: Path, text: str, code: str = "APPLICATION_COMMAND_OPTION_INVALID"
    ) -> None:
        self.problems.append((path, code, text))

    def _parse_options(
        self, declared: Sequence[Option], given: Sequence[ValueInput], path: Path
    ) -> list[Argument]:
        if declared and declared[0].type in SUBCOMMAND_TYPES and len(given) != 1:
            self._add_problem(path, "Choose one subcommand.")
            return []
        remaining = {option.name: option for option in declared}
        arguments: list[Argument] = []
        for index, item in enumerate(given):
            option = remaining.pop(item.name, None)
            if option is None:
                self._add_problem(
                    (*path, index, "name"), "The command has no such option, or it is repeated."
                )
            elif option.type != item.type:
                self._add_problem((*path, index, "type"), f"The option has the type {option.type}.")
            elif (argument := self._parse_argument(option, item, (*path, index))) is not None:
                arguments.append(argument)
        for option in remaining.values():
            if option.required and not self.autocomplete:
                self._add_problem(
                    (*path, option.name), "This field is required", "BASE_TYPE_REQUIRED"
                )
        return arguments

    def _parse_argument(self, option: Option, given: ValueInput, path: Path) -> Argument | None:
        argument = Argument(type=option.type, name=option.name)
        if option.type in SUBCOMMAND_TYPES:
            self.subcommand_path.append(option.name)
            inner: Sequence[ValueInput] = getattr(given, "options", None) or ()
            argument.options = self._parse_options(option.options or (), inner, (*path, "options"))
            return argument
        if given.focused and self.autocomplete and option.autocomplete:
            self._focused.append(option.name)
            argument.value = "" if given.value is None else str(given.value)[:MAX_STRING_LENGTH]
            argument.focused = True
            return argument
        try:
            argument.value = _validate_value(option, given.value)
        except _InvalidValueError as error:
            if not self.autocomplete:
                self._add_problem((*path, "value"), error.args[1], error.args[0])
            return None
        if option.type in _ID_OPTION_TYPES:
            if self.autocomplete and option.type == OptionType.ATTACHMENT:
                return None  # Files are uploaded when the command is sent.
            self.id_arguments.append(IdArgument(option, argument, (*path, "value")))
        return argument


_ID_OPTION_TYPES = frozenset(
    {
        OptionType.USER,
        OptionType.CHANNEL,
        OptionType.ROLE,
        OptionType.MENTIONABLE,
        OptionType.ATTACHMENT,
    }
)


class _InvalidValueError(Exception):
    """A value does not fit its option. The arguments are a code and a message."""


def _validate_value(option: Option, value: Value | None) -> Value:
    if value is None:
        raise _InvalidValueError("BASE_TYPE_REQUIRED", "This field is required")
    if option.type == OptionType.BOOLEAN:
        if not isinstance(value, bool):
            raise _InvalidValueError("BOOLEAN_TYPE_CONVERT", "Must be either true or false.")
        return value
    if option.type in _ID_OPTION_TYPES:
        text = str(value)
        if not (text.isascii() and text.isdecimal() and len(text) < 20 and int(text) <= MAX_ID):
            raise _InvalidValueError(
                "NUMBER_TYPE_COERCE", f'Value "{text[:100]}" is not snowflake.'
            )
        return str(int(text))
    value = coerce_option_value(option.type, str(value) if isinstance(value, bool) else value)
    if option.choices:
        for choice in option.choices:
            if choice.value == value:
                return choice.value
        raise _InvalidValueError("BASE_TYPE_CHOICES", "Value must be one of the choices.")
    return (
        _validate_string(option, str(value))
        if option.type == OptionType.STRING
        else _validate_number(option, value)
    )


def _validate_string(option: Option, text: str) -> str:
    minimum, maximum = option.min_length or 0, option.max_length or MAX_STRING_LENGTH
    if not minimum <= len(text) <= maximum:
        raise _InvalidValueError(
            "BASE_TYPE_BAD_LENGTH", f"Must be between {minimum} and {maximum} in length."
        )
    return text


def _validate_number(option: Option, value: str | float) -> float:
    if problem := number_problem(option.type, value):
        raise _InvalidValueError(*problem)
    assert not isinstance(value, str)
    if option.min_value is not UNSET and value < option.min_value:
        raise _InvalidValueError(
            "NUMBER_TYPE_MIN", f"Must be greater than or equal to {option.min_value}."
        )
    if option.max_value is not UNSET and value > option.max_value:
        raise _InvalidValueError(
            "NUMBER_TYPE_MAX", f"Must be less than or equal to {option.max_value}."
        )
    return value
