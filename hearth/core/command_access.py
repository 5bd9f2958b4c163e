"""The rules that decide whether a member may use a command. docs/bot-commands.md explains them.

The web client has the same rules in `core/commands.ts`, to hide commands.
"""

from collections.abc import Iterable, Mapping

from hearth.core.models.channels import Channel
from hearth.core.models.commands import (
    GUILD_INSTALL,
    IN_BOT_DM,
    IN_GUILD,
    Command,
    CommandPermissions,
    CommandType,
)
from hearth.core.models.guilds import Snapshot
from hearth.core.models.members import Member
from hearth.core.models.users import Application
from hearth.core.permissions import P

Overwrites = Mapping[int, bool]
"""Whether commands are allowed, by the ID of a role, a user or a channel."""


def overwrites_for(id: int, stored: Iterable[CommandPermissions]) -> Overwrites:
    """Return the overwrites of the command or the application `id`."""
    return {one.id: one.permission for each in stored if each.id == id for one in each.overwrites}


def is_installed(snapshot: Snapshot, application: Application) -> bool:
    """Return whether an application was added to a guild or a DM, with its bot or without."""
    return application.bot_id in snapshot.members or application.bot_id in snapshot.integrations


def exists_in_guilds(command: Command) -> bool:
    """Return whether a command's application offers it in guilds."""
    contexts = command.contexts
    return GUILD_INSTALL in command.integration_types and (not contexts or IN_GUILD in contexts)


def exists_in_dms(command: Command) -> bool:
    """Return whether a command's application offers it in DMs with its bot."""
    if command.guild_id is not None or command.nsfw:
        return False
    return IN_BOT_DM in command.contexts if command.contexts else command.dm_permission


def allows_member(
    member: Member, bits: int, needs: int | None, shared: Overwrites, own: Overwrites
) -> bool:
    """Return whether a member with the permissions `bits` may use a command, in some channel.

    `needs` are the command's default permissions, `own` its overwrites, and `shared` those of its
    application. Only the command's own overwrites can lift its default permissions.
    """
    if bits & P.ADMINISTRATOR:
        return True
    both = {**shared, **own}
    deciding = (
        [member.user_id] if member.user_id in both else [r for r in member.roles if r in both]
    )
    if any(own.get(id) for id in deciding):
        return True
    allowed = any(both[id] for id in deciding) if deciding else both.get(member.guild_id, True)
    return allowed and (needs is None or (needs != 0 and bits & needs == needs))


def may_use(
    command: Command,
    member: Member,
    channel: Channel,
    bits: int,
    stored: Iterable[CommandPermissions],
) -> bool:
    """Return whether a member with the permissions `bits` may use a command in a guild's channel.

    For a thread, `channel` is its parent.
    """
    if not exists_in_guilds(command) or (command.nsfw and not channel.nsfw):
        return False
    if bits & P.ADMINISTRATOR:
        return True
    basic = P.USE_APPLICATION_COMMANDS | (command.type == CommandType.USER and P.SEND_MESSAGES)
    stored = list(stored)
    shared, own = overwrites_for(command.application_id, stored), overwrites_for(command.id, stored)
    both = {**shared, **own}
    return (
        bits & basic == basic
        and both.get(channel.id, both.get(member.guild_id - 1, True))
        and allows_member(member, bits, command.default_member_permissions, shared, own)
    )
