"""Validates a command invocation before it is sent to the bot."""

from collections.abc import Iterator

from msgspec import Struct

from hearth.core.bots.commands.arguments import Argument, CommandInput, IdArgument, ParsedArguments
from hearth.core.bots.commands.models import (
    ApplicationCommand,
    CommandPermissions,
    CommandType,
    OptionType,
)
from hearth.core.bots.commands.permissions import can_use_command, is_available_in_dms, is_installed
from hearth.core.errors import (
    MISSING_PERMISSIONS,
    UNKNOWN_APPLICATION_COMMAND,
    ApiError,
    invalid_form,
)
from hearth.core.guilds.channels import ChannelType
from hearth.core.permissions import P
from hearth.core.users.models import Application
from hearth.core.validation import FormProblem
from hearth.runtime.scopes import ChannelScope

_USER_OPTION_TYPES = OptionType.USER, OptionType.MENTIONABLE


class Invocation(Struct, kw_only=True):
    """An authorized command invocation with validated options.

    `name` includes subcommands. `users`, `roles` and `channels` hold the IDs from the options and
    the target of a user command; the users are already loaded. Each argument in `files` holds an
    upload index, which the caller must validate and replace with the attachment ID.
    """

    command: ApplicationCommand
    name: str
    options: list[Argument]
    users: set[int] = set()
    roles: set[int] = set()
    channels: set[int] = set()
    files: list[IdArgument] = []


async def validate_invocation(
    scope: ChannelScope, application: Application, data: CommandInput, *, autocomplete: bool = False
) -> Invocation:
    """Authorize a command invocation or autocomplete request, and validate its options.

    Raises 10063 if the command is not available in this channel, 50013 if the user may not run it,
    and 50035 for an outdated version or invalid options. The target of a message command is not
    checked.
    """
    metadata, guild = scope.runtime.metadata, scope.snapshot.guild
    command = await metadata.get_command(data.id)
    stored = (
        [] if guild is None else await metadata.list_command_permissions(guild.id, application.id)
    )
    scope.authorize()  # The caller's roles may have changed during the reads.
    if command is None or command.application_id != application.id:
        raise ApiError(UNKNOWN_APPLICATION_COMMAND)
    _check_access(scope, application, command, stored)
    if data.version != command.version:
        text = "This command is outdated, please try again in a few minutes"
        raise invalid_form((("data",), "INTERACTION_APPLICATION_COMMAND_INVALID_VERSION", text))
    arguments = ParsedArguments(
        command.options, data.options or (), ("data", "options"), autocomplete=autocomplete
    )
    name = " ".join([command.name, *arguments.subcommand_path])
    invocation = Invocation(command=command, name=name, options=arguments.options)
    user_ids = [
        argument.id
        for argument in arguments.id_arguments
        if argument.option.type in _USER_OPTION_TYPES
    ]
    await scope.runtime.load_users([*user_ids, *([data.target_id] if data.target_id else [])])
    problems = [*arguments.problems, *_target_problems(scope, invocation, data.target_id)]
    problems += [
        (argument.path, "APPLICATION_COMMAND_OPTION_INVALID", text)
        for argument in arguments.id_arguments
        if (text := _resolve_argument(scope, invocation, argument))
    ]
    if problems:
        raise invalid_form(*problems)
    return invocation


def _check_access(
    scope: ChannelScope,
    application: Application,
    command: ApplicationCommand,
    stored: list[CommandPermissions],
) -> None:
    snapshot, channel = scope.snapshot, scope.channel
    if not is_installed(snapshot, application) or command.guild_id not in (
        None,
        scope.aggregate.id,
    ):
        raise ApiError(UNKNOWN_APPLICATION_COMMAND)
    if snapshot.guild is None:
        if channel.type != ChannelType.DM or not is_available_in_dms(command):
            raise ApiError(UNKNOWN_APPLICATION_COMMAND)
        return
    base_channel = snapshot.channels[channel.parent_id or 0] if channel.is_thread else channel
    if not can_use_command(command, scope.require_human(), base_channel, scope.permissions, stored):
        raise ApiError(MISSING_PERMISSIONS)


def _target_problems(
    scope: ChannelScope, invocation: Invocation, target_id: int | None
) -> Iterator[FormProblem]:
    kind, path = invocation.command.type, ("data", "target_id")
    if kind != CommandType.SLASH and target_id is None:
        yield path, "BASE_TYPE_REQUIRED", "This field is required"
    elif kind == CommandType.USER and target_id is not None:
        if scope.runtime.cached_user_in(scope.aggregate.id, target_id) is None:
            yield path, "APPLICATION_COMMAND_OPTION_INVALID", "Unknown user."
        invocation.users.add(target_id)


def _resolve_argument(
    scope: ChannelScope, invocation: Invocation, argument: IdArgument
) -> str | None:
    """Add an argument's target to the invocation. Return an error message if it is invalid."""
    kind, id = argument.option.type, argument.id
    if kind == OptionType.ATTACHMENT:
        invocation.files.append(argument)
    elif kind == OptionType.CHANNEL:
        channel = scope.snapshot.channel(id)
        if channel is None or not scope.permissions_in(channel) & P.VIEW_CHANNEL:
            return "Unknown channel."
        if argument.option.channel_types and channel.type not in argument.option.channel_types:
            return "The option does not accept this type of channel."
        invocation.channels.add(id)
    elif kind != OptionType.USER and id in scope.snapshot.roles:
        invocation.roles.add(id)
    elif (
        kind != OptionType.ROLE and scope.runtime.cached_user_in(scope.aggregate.id, id) is not None
    ):
        invocation.users.add(id)
    else:
        return "Unknown role." if kind == OptionType.ROLE else "Unknown user."
    return None
