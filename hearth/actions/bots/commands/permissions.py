"""Command permissions: restricts a guild's commands by role, member and channel."""

from collections.abc import Iterator, Sequence

from msgspec.structs import replace

from hearth.actions.bots.commands.registration import COMMAND_SUFFIX, GUILD_PATH
from hearth.core.bots.commands.events import CommandIndexUpdate, CommandPermissionsUpdate
from hearth.core.bots.commands.forms import PermissionsPut
from hearth.core.bots.commands.models import (
    ApplicationCommand,
    CommandOverwrite,
    CommandPermissions,
    CommandPermissionsObject,
    TargetType,
    command_overwrite_object,
    permissions_object,
)
from hearth.core.bots.commands.permissions import is_installed, is_member_allowed, overwrites_for
from hearth.core.errors import (
    MISSING_ACCESS,
    MISSING_PERMISSIONS,
    UNKNOWN_APPLICATION,
    UNKNOWN_APPLICATION_COMMAND,
    UNKNOWN_COMMAND_PERMISSIONS,
    USERS_ONLY,
    ApiError,
    invalid_form,
)
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.guilds.models import Snapshot
from hearth.core.operations import operation
from hearth.core.patch import FieldChange
from hearth.core.permissions import P
from hearth.core.ports.errors import ConflictError
from hearth.core.users.models import Application
from hearth.core.validation import FormProblem
from hearth.runtime.scopes import AuditDraft, GuildScope

OAUTH_SCOPE = "applications.commands.permissions.update"


class CommandManagerScope(GuildScope):
    """A guild scope for editing command permissions, which bots may never do."""

    def authorize(self) -> None:
        super().authorize()
        if self.caller.kind == "bot":
            raise ApiError(USERS_ONLY)


@operation("GET", GUILD_PATH + "/permissions", oauth=OAUTH_SCOPE)
async def list_guild_application_command_permissions(
    scope: GuildScope, application_id: int
) -> list[CommandPermissionsObject]:
    """List an application's command overwrites. Requires MANAGE_GUILD, except for its bot."""
    await _get_application(scope, application_id)
    return [permissions_object(entry) for entry in await _load_permissions(scope, application_id)]


@operation("GET", GUILD_PATH + COMMAND_SUFFIX + "/permissions", oauth=OAUTH_SCOPE)
async def get_guild_application_command_permissions(
    scope: GuildScope, application_id: int, command_id: int
) -> CommandPermissionsObject:
    """Get a command's overwrites. Pass the application ID for the application-wide ones."""
    await _get_application(scope, application_id)
    for entry in await _load_permissions(scope, application_id):
        if entry.id == command_id:
            return permissions_object(entry)
    raise ApiError(UNKNOWN_COMMAND_PERMISSIONS)


@operation(
    "PUT",
    GUILD_PATH + COMMAND_SUFFIX + "/permissions",
    oauth=OAUTH_SCOPE,
    needs=P.MANAGE_GUILD | P.MANAGE_ROLES,
    lock="call",
)
async def set_guild_application_command_permissions(
    scope: CommandManagerScope, application_id: int, command_id: int, body: PermissionsPut
) -> CommandPermissionsObject:
    """Replace the overwrites of a command that the caller may use, or those of the application."""
    application = await _get_application(scope, application_id)
    command = await _get_command(scope, application_id, command_id)
    stored = await scope.runtime.metadata.list_command_permissions(scope.guild.id, application_id)
    _require_command_access(scope, application_id, command, stored)
    before = next((entry.overwrites for entry in stored if entry.id == command_id), ())
    requested = [
        CommandOverwrite(overwrite.id, overwrite.type, overwrite.permission)
        for overwrite in body.permissions or ()
    ]
    await scope.runtime.load_users(
        overwrite.id for overwrite in requested if overwrite.type == TargetType.USER
    )
    if problems := list(_target_problems(scope, requested, before)):
        raise invalid_form(*problems)
    after = CommandPermissions(
        guild_id=scope.guild.id,
        id=command_id,
        application_id=application_id,
        command_id=command and command.id,
        overwrites=tuple(
            overwrite for overwrite in requested if _target_exists(scope.snapshot, overwrite)
        ),
    )
    if set(after.overwrites) != set(before):
        await _commit(scope, application, before, after)
    return permissions_object(after)


async def _get_application(scope: GuildScope, application_id: int) -> Application:
    """Return an application of this guild whose permissions the caller may read."""
    if scope.caller.kind != "bot":
        scope.require(P.MANAGE_GUILD)
    application = await scope.runtime.applications.find(application_id)
    if application is None or not is_installed(scope.snapshot, application):
        raise ApiError(UNKNOWN_APPLICATION)
    if scope.caller.kind == "bot" and scope.caller.user_id != application.bot_id:
        raise ApiError(MISSING_ACCESS)
    if scope.caller.bearer is not None and scope.caller.bearer.application_id != application_id:
        raise ApiError(MISSING_ACCESS)
    return application


async def _get_command(
    scope: GuildScope, application_id: int, command_id: int
) -> ApplicationCommand | None:
    """Return a command of this guild, or None for the ID that means all commands."""
    if command_id == application_id:
        return None
    command = await scope.runtime.metadata.get_command(command_id)
    if (
        command is None
        or command.application_id != application_id
        or command.guild_id not in (None, scope.guild.id)
    ):
        raise ApiError(UNKNOWN_APPLICATION_COMMAND)
    return command


async def _load_permissions(scope: GuildScope, application_id: int) -> list[CommandPermissions]:
    """Return the permissions without the overwrites of deleted roles and channels."""
    stored = await scope.runtime.metadata.list_command_permissions(scope.guild.id, application_id)
    return [
        replace(entry, overwrites=remaining)
        for entry in stored
        if (
            remaining := tuple(
                overwrite
                for overwrite in entry.overwrites
                if _target_exists(scope.snapshot, overwrite)
            )
        )
    ]


def _target_exists(snapshot: Snapshot, overwrite: CommandOverwrite) -> bool:
    """Return whether an overwrite's target exists. User overwrites survive leaving the guild."""
    if overwrite.type == TargetType.ROLE:
        return overwrite.id in snapshot.roles
    if overwrite.type == TargetType.CHANNEL:
        return overwrite.id in snapshot.channels or overwrite.id == snapshot.required_guild.id - 1
    return True


def _require_command_access(
    scope: GuildScope,
    application_id: int,
    command: ApplicationCommand | None,
    stored: list[CommandPermissions],
) -> None:
    """Raise 50013 unless the caller can use the command, so no one lifts their own restriction."""
    app_overwrites = overwrites_for(application_id, stored)
    command_overwrites = overwrites_for(command.id if command else 0, stored)
    needs = None if command is None else command.default_member_permissions
    if scope.member and not is_member_allowed(
        scope.member, scope.permissions, needs, app_overwrites, command_overwrites
    ):
        raise ApiError(MISSING_PERMISSIONS)


def _target_problems(
    scope: GuildScope, requested: Sequence[CommandOverwrite], before: Sequence[CommandOverwrite]
) -> Iterator[FormProblem]:
    known = {(overwrite.id, overwrite.type) for overwrite in before}
    for index, overwrite in enumerate(requested):
        unknown = overwrite.type == TargetType.USER and not scope.runtime.cached_user_in(
            scope.aggregate.id, overwrite.id
        )
        if (overwrite.id, overwrite.type) not in known and (
            unknown or not _target_exists(scope.snapshot, overwrite)
        ):
            text = "This guild has no such role, user or channel."
            yield ("permissions", index, "id"), "APPLICATION_COMMAND_PERMISSION_INVALID", text


async def _commit(
    scope: GuildScope,
    application: Application,
    before: Sequence[CommandOverwrite],
    after: CommandPermissions,
) -> None:
    old = {str(overwrite.id): command_overwrite_object(overwrite) for overwrite in before}
    new = {str(overwrite.id): command_overwrite_object(overwrite) for overwrite in after.overwrites}
    audit = AuditDraft(
        AuditAction.APPLICATION_COMMAND_PERMISSION_UPDATE,
        after.id,
        [FieldChange(id, old.get(id), new.get(id)) for id in old | new],
        {"application_id": str(application.id)},
    )
    try:
        await scope.commit(
            store_only=[after] if after.overwrites else [],
            delete=[] if after.overwrites else [after],
            audit=[audit],
            events=[CommandIndexUpdate(), CommandPermissionsUpdate(application.bot_id, after)],
        )
    except ConflictError:  # Global commands are deleted under another aggregate's lock.
        raise ApiError(UNKNOWN_APPLICATION_COMMAND) from None
