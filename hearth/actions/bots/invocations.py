"""Checks a command that a person wants to run, before its bot hears of it."""

from collections.abc import Iterator

from msgspec import Struct

from hearth.core.command_access import exists_in_dms, is_installed, may_use
from hearth.core.command_values import Argument, Arguments, GivenCommand, Named
from hearth.core.errors import (
    MISSING_PERMISSIONS,
    UNKNOWN_APPLICATION_COMMAND,
    Refused,
    invalid_form,
)
from hearth.core.models.channels import ChannelType
from hearth.core.models.commands import Command, CommandPermissions, CommandType, OptionType
from hearth.core.models.users import Application
from hearth.core.permissions import P
from hearth.core.wire import Problem
from hearth.world.scopes import InChannel


class Invocation(Struct, kw_only=True):
    """A command that the caller may run, with its checked options.

    `name` includes the subcommands. `users`, `roles` and `channels` are the IDs in the options and
    the target of a user command; the users are loaded. Each argument in `files` has the number of a
    file in the request, which the caller checks and replaces with the file's ID.
    """

    command: Command
    name: str
    options: list[Argument]
    users: set[int] = set()
    roles: set[int] = set()
    channels: set[int] = set()
    files: list[Named] = []


async def check_invocation(
    here: InChannel, application: Application, data: GivenCommand, *, typing: bool = False
) -> Invocation:
    """Return a command as the caller may run it here. `typing` is for autocomplete.

    Raises 10063 for a command that is not offered here, 50013 if the caller may not use it, and
    50035 for an old version or wrong options. The caller checks the target of a message command.
    """
    directory, guild = here.world.directory, here.snapshot.guild
    command = await directory.command(data.id)
    stored = [] if guild is None else await directory.command_permissions(guild.id, application.id)
    here.admit()  # The caller's roles can have changed during the reads.
    if command is None or command.application_id != application.id:
        raise Refused(UNKNOWN_APPLICATION_COMMAND)
    _check_access(here, application, command, stored)
    if data.version != command.version:
        text = "This command is outdated, please try again in a few minutes"
        raise invalid_form((("data",), "INTERACTION_APPLICATION_COMMAND_INVALID_VERSION", text))
    arguments = Arguments(command.options, data.options or (), ("data", "options"), typing=typing)
    name = " ".join([command.name, *arguments.words])
    invocation = Invocation(command=command, name=name, options=arguments.options)
    people = [each.id for each in arguments.named if each.option.type in _PEOPLE]
    await here.world.load_users([*people, *([data.target_id] if data.target_id else [])])
    problems = [*arguments.problems, *_target_problems(here, invocation, data.target_id)]
    problems += [
        (each.path, "APPLICATION_COMMAND_OPTION_INVALID", text)
        for each in arguments.named
        if (text := _resolve(here, invocation, each))
    ]
    if problems:
        raise invalid_form(*problems)
    return invocation


_PEOPLE = OptionType.USER, OptionType.MENTIONABLE


def _check_access(
    here: InChannel, application: Application, command: Command, stored: list[CommandPermissions]
) -> None:
    snapshot, channel = here.snapshot, here.channel
    if not is_installed(snapshot, application) or command.guild_id not in (None, here.home.key):
        raise Refused(UNKNOWN_APPLICATION_COMMAND)
    if snapshot.guild is None:
        if channel.type != ChannelType.DM or not exists_in_dms(command):
            raise Refused(UNKNOWN_APPLICATION_COMMAND)
        return
    place = snapshot.channels.get(channel.parent_id or 0) if channel.is_thread else channel
    if not (
        here.member and place and may_use(command, here.member, place, here.permissions, stored)
    ):
        raise Refused(MISSING_PERMISSIONS)


def _target_problems(
    here: InChannel, invocation: Invocation, target_id: int | None
) -> Iterator[Problem]:
    kind, path = invocation.command.type, ("data", "target_id")
    if kind != CommandType.SLASH and target_id is None:
        yield path, "BASE_TYPE_REQUIRED", "This field is required"
    elif kind == CommandType.USER and target_id is not None:
        if here.world.known_in(here.home.key, target_id) is None:
            yield path, "APPLICATION_COMMAND_OPTION_INVALID", "Unknown user."
        invocation.users.add(target_id)


def _resolve(here: InChannel, invocation: Invocation, named: Named) -> str | None:
    """Note the thing that an argument names. Return a message if the caller cannot name it."""
    kind, id = named.option.type, named.id
    if kind == OptionType.ATTACHMENT:
        invocation.files.append(named)
    elif kind == OptionType.CHANNEL:
        channel = here.snapshot.channel(id)
        if channel is None or not here.permissions_in(channel) & P.VIEW_CHANNEL:
            return "Unknown channel."
        if named.option.channel_types and channel.type not in named.option.channel_types:
            return "The option does not accept this type of channel."
        invocation.channels.add(id)
    elif kind != OptionType.USER and id in here.snapshot.roles:
        invocation.roles.add(id)
    elif kind != OptionType.ROLE and here.world.known_in(here.home.key, id) is not None:
        invocation.users.add(id)
    else:
        return "Unknown role." if kind == OptionType.ROLE else "Unknown user."
    return None
