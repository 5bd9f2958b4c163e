"""Limits the commands of an application in a guild by role, member and channel."""

from collections.abc import Iterator, Sequence

from msgspec.structs import replace

from hearth.actions.bots.commands import IN_GUILD, ONE
from hearth.core.command_access import allows_member, is_installed, overwrites_for
from hearth.core.errors import (
    MISSING_ACCESS,
    MISSING_PERMISSIONS,
    UNKNOWN_APPLICATION,
    UNKNOWN_APPLICATION_COMMAND,
    UNKNOWN_COMMAND_PERMISSIONS,
    USERS_ONLY,
    Refused,
    invalid_form,
)
from hearth.core.events.commands import CommandIndexUpdate, CommandPermissionsUpdate
from hearth.core.models.audit import AuditAction
from hearth.core.models.command_forms import PermissionsPut
from hearth.core.models.commands import (
    Command,
    CommandOverwrite,
    CommandPermissions,
    CommandPermissionsObject,
    TargetType,
    command_overwrite_object,
    permissions_object,
)
from hearth.core.models.guilds import Snapshot
from hearth.core.models.users import Application
from hearth.core.operations import operation
from hearth.core.patch import Change
from hearth.core.permissions import P
from hearth.core.ports.failures import Conflict
from hearth.core.wire import Problem
from hearth.world.scopes import Audit, InGuild

SCOPE = "applications.commands.permissions.update"


class AsManager(InGuild):
    """For people who may limit commands. Bots never may."""

    def admit(self) -> None:
        super().admit()
        if self.who.kind == "bot":
            raise Refused(USERS_ONLY)


@operation("GET", IN_GUILD + "/permissions", oauth=SCOPE)
async def list_guild_application_command_permissions(
    here: InGuild, application_id: int
) -> list[CommandPermissionsObject]:
    """Return the overwrites of an application's commands, to its bot or with MANAGE_GUILD."""
    await _application(here, application_id)
    return [permissions_object(each) for each in await _stored(here, application_id)]


@operation("GET", IN_GUILD + ONE + "/permissions", oauth=SCOPE)
async def get_guild_application_command_permissions(
    here: InGuild, application_id: int, command_id: int
) -> CommandPermissionsObject:
    """Return the overwrites of a command. The application's ID stands for all its commands."""
    await _application(here, application_id)
    for each in await _stored(here, application_id):
        if each.id == command_id:
            return permissions_object(each)
    raise Refused(UNKNOWN_COMMAND_PERMISSIONS)


@operation(
    "PUT",
    IN_GUILD + ONE + "/permissions",
    oauth=SCOPE,
    needs=P.MANAGE_GUILD | P.MANAGE_ROLES,
    commits=True,
)
async def set_guild_application_command_permissions(
    here: AsManager, application_id: int, command_id: int, body: PermissionsPut
) -> CommandPermissionsObject:
    """Replace the overwrites of a command that the caller may use, or those of the application."""
    application = await _application(here, application_id)
    command = await _command(here, application_id, command_id)
    stored = await here.world.directory.command_permissions(here.guild.id, application_id)
    _check_use(here, application_id, command, stored)
    before = next((each.overwrites for each in stored if each.id == command_id), ())
    wanted = [CommandOverwrite(one.id, one.type, one.permission) for one in body.permissions or ()]
    await here.world.load_users(one.id for one in wanted if one.type == TargetType.USER)
    if problems := list(_target_problems(here, wanted, before)):
        raise invalid_form(*problems)
    after = CommandPermissions(
        guild_id=here.guild.id,
        id=command_id,
        application_id=application_id,
        command_id=command and command.id,
        overwrites=tuple(one for one in wanted if _exists(here.snapshot, one)),
    )
    if set(after.overwrites) != set(before):
        await _commit(here, application, before, after)
    return permissions_object(after)


async def _application(here: InGuild, application_id: int) -> Application:
    """Return an application of this guild whose permissions the caller may read."""
    if here.who.kind != "bot":
        here.require(P.MANAGE_GUILD)
    application = await here.world.applications.find(application_id)
    if application is None or not is_installed(here.snapshot, application):
        raise Refused(UNKNOWN_APPLICATION)
    if here.who.kind == "bot" and here.who.user_id != application.bot_id:
        raise Refused(MISSING_ACCESS)
    if here.who.bearer is not None and here.who.bearer.application_id != application_id:
        raise Refused(MISSING_ACCESS)
    return application


async def _command(here: InGuild, application_id: int, command_id: int) -> Command | None:
    """Return a command of this guild, or None for the ID that means all commands."""
    if command_id == application_id:
        return None
    command = await here.world.directory.command(command_id)
    if (
        command is None
        or command.application_id != application_id
        or command.guild_id not in (None, here.guild.id)
    ):
        raise Refused(UNKNOWN_APPLICATION_COMMAND)
    return command


async def _stored(here: InGuild, application_id: int) -> list[CommandPermissions]:
    """Return the permissions without the overwrites of deleted roles and channels."""
    stored = await here.world.directory.command_permissions(here.guild.id, application_id)
    return [
        replace(each, overwrites=left)
        for each in stored
        if (left := tuple(one for one in each.overwrites if _exists(here.snapshot, one)))
    ]


def _exists(snapshot: Snapshot, overwrite: CommandOverwrite) -> bool:
    """Return whether an overwrite's role or channel exists. One for a user outlasts leaving."""
    if overwrite.type == TargetType.ROLE:
        return overwrite.id in snapshot.roles
    if overwrite.type == TargetType.CHANNEL:
        return overwrite.id in snapshot.channels or overwrite.id == snapshot.the_guild.id - 1
    return True


def _check_use(
    here: InGuild, application_id: int, command: Command | None, stored: list[CommandPermissions]
) -> None:
    """Raise 50013 unless the caller may use the command, so that nobody lifts their own limit."""
    shared = overwrites_for(application_id, stored)
    own = overwrites_for(command.id if command else 0, stored)
    needs = None if command is None else command.default_member_permissions
    if here.member and not allows_member(here.member, here.permissions, needs, shared, own):
        raise Refused(MISSING_PERMISSIONS)


def _target_problems(
    here: InGuild, wanted: Sequence[CommandOverwrite], before: Sequence[CommandOverwrite]
) -> Iterator[Problem]:
    known = {(one.id, one.type) for one in before}
    for at, one in enumerate(wanted):
        unknown = one.type == TargetType.USER and not here.world.known_in(here.home.key, one.id)
        if (one.id, one.type) not in known and (unknown or not _exists(here.snapshot, one)):
            text = "This guild has no such role, user or channel."
            yield ("permissions", at, "id"), "APPLICATION_COMMAND_PERMISSION_INVALID", text


async def _commit(
    here: InGuild,
    application: Application,
    before: Sequence[CommandOverwrite],
    after: CommandPermissions,
) -> None:
    old = {str(one.id): command_overwrite_object(one) for one in before}
    new = {str(one.id): command_overwrite_object(one) for one in after.overwrites}
    audit = Audit(
        AuditAction.APPLICATION_COMMAND_PERMISSION_UPDATE,
        after.id,
        [Change(id, old.get(id), new.get(id)) for id in old | new],
        {"application_id": str(application.id)},
    )
    try:
        await here.commit(
            beside=[after] if after.overwrites else [],
            delete=[] if after.overwrites else [after],
            audit=[audit],
            tell=[CommandIndexUpdate(), CommandPermissionsUpdate(application.bot_id, after)],
        )
    except Conflict:  # Global commands are deleted under the lock of another home.
        raise Refused(UNKNOWN_APPLICATION_COMMAND) from None
