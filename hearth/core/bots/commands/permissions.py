"""Command permission rules. docs/moderate/manage-bots.md explains them.

The web client has the same rules in `core/bots/commands.ts`, to hide commands.
"""

from collections.abc import Iterable, Mapping

from hearth.core.bots.commands.models import (
    CONTEXT_BOT_DM,
    CONTEXT_GUILD,
    GUILD_INSTALL,
    ApplicationCommand,
    CommandPermissions,
    CommandType,
)
from hearth.core.guilds.channels import Channel
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Snapshot
from hearth.core.permissions import P
from hearth.core.users.models import Application

Overwrites = Mapping[int, bool]
"""Whether commands are allowed, by the ID of a role, a user or a channel."""


def overwrites_for(id: int, stored: Iterable[CommandPermissions]) -> Overwrites:
    """Return the overwrites of the command or the application `id`."""
    return {
        overwrite.id: overwrite.permission
        for entry in stored
        if entry.id == id
        for overwrite in entry.overwrites
    }


def is_installed(snapshot: Snapshot, application: Application) -> bool:
    """Return whether an application was added to a guild or a DM, with or without its bot."""
    return application.bot_id in snapshot.members or application.bot_id in snapshot.integrations


def is_available_in_guilds(command: ApplicationCommand) -> bool:
    """Return whether a command's application offers it in guilds."""
    contexts = command.contexts
    return GUILD_INSTALL in command.integration_types and (
        not contexts or CONTEXT_GUILD in contexts
    )


def is_available_in_dms(command: ApplicationCommand) -> bool:
    """Return whether a command's application offers it in DMs with its bot."""
    if command.guild_id is not None or command.nsfw:
        return False
    return CONTEXT_BOT_DM in command.contexts if command.contexts else command.dm_permission


def is_member_allowed(
    member: Member,
    bits: int,
    needs: int | None,
    app_overwrites: Overwrites,
    command_overwrites: Overwrites,
) -> bool:
    """Return whether a member with permissions `bits` can use a command, ignoring channels.

    `needs` is the command's default permissions. Only `command_overwrites` can override them;
    `app_overwrites` cannot.
    """
    if bits & P.ADMINISTRATOR:
        return True
    merged = {**app_overwrites, **command_overwrites}
    matching_ids = (
        [member.user_id] if member.user_id in merged else [r for r in member.roles if r in merged]
    )
    if any(command_overwrites.get(id) for id in matching_ids):
        return True
    allowed = (
        any(merged[id] for id in matching_ids)
        if matching_ids
        else merged.get(member.guild_id, True)
    )
    return allowed and (needs is None or (needs != 0 and bits & needs == needs))


def can_use_command(
    command: ApplicationCommand,
    member: Member,
    channel: Channel,
    bits: int,
    stored: Iterable[CommandPermissions],
) -> bool:
    """Return whether a member with the permissions `bits` may use a command in a guild's channel.

    For a thread, `channel` is its parent.
    """
    if not is_available_in_guilds(command) or (command.nsfw and not channel.nsfw):
        return False
    if bits & P.ADMINISTRATOR:
        return True
    required = P.USE_APPLICATION_COMMANDS | (command.type == CommandType.USER and P.SEND_MESSAGES)
    stored = list(stored)
    app_overwrites, command_overwrites = (
        overwrites_for(command.application_id, stored),
        overwrites_for(command.id, stored),
    )
    merged = {**app_overwrites, **command_overwrites}
    return (
        bits & required == required
        and merged.get(channel.id, merged.get(member.guild_id - 1, True))
        and is_member_allowed(
            member, bits, command.default_member_permissions, app_overwrites, command_overwrites
        )
    )
