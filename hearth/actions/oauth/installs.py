"""Adds an application to a guild: its integration, its bot and the bot's managed role."""

from collections.abc import Sequence

from msgspec.structs import replace

from hearth.actions.guilds.bot_removal import integration_audit
from hearth.actions.guilds.join import MAX_GUILD_MEMBERS, join_message_steps
from hearth.actions.guilds.memberships import begin_memberships
from hearth.actions.guilds.roles import require_role_below_caller, role_audit_changes
from hearth.actions.oauth.integrations import serialize_integration
from hearth.actions.users.auth.history import build_security_event
from hearth.core.bots.commands.events import CommandIndexUpdate
from hearth.core.commits import Entity
from hearth.core.errors import (
    BANNED,
    MAX_MEMBERS,
    MAX_ROLES,
    UNKNOWN_APPLICATION,
    USERS_ONLY,
    ApiError,
    invalid_form,
)
from hearth.core.events.base import Event
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.guilds.events import (
    GuildMemberAdd,
    GuildMemberUpdate,
    GuildRoleCreate,
    GuildRoleUpdate,
)
from hearth.core.guilds.members import Hold, Member
from hearth.core.guilds.roles import MAX_GUILD_ROLES, Role
from hearth.core.oauth.events import GuildIntegrationsUpdate, IntegrationCreate, IntegrationUpdate
from hearth.core.oauth.integrations import BOT_SCOPE, COMMANDS_SCOPE, InstallRequest, Integration
from hearth.core.operations import Principal, operation
from hearth.core.outbox import OutboxEntry
from hearth.core.permissions import DISCORD_PERMISSIONS, P
from hearth.core.users.models import Application
from hearth.runtime.dispatch import dispatch
from hearth.runtime.follow_ups import unfinished_entries
from hearth.runtime.oauth import is_active, user_principal
from hearth.runtime.outbox import Step
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import AuditDraft, GuildLeaderScope, GuildScope

MAX_INTEGRATIONS = 200
"""Maximum number of applications that users add to one guild."""


def require_installable(application: Application, user_id: int) -> None:
    """Raise if the application is private and the user does not own it."""
    if not application.bot_public and application.owner_id != user_id:
        text = "This bot is private. Only its owner can add it."
        raise invalid_form((("client_id",), "APPLICATION_PRIVATE", text))


# On a crash: an outbox entry repeats the step.
async def install_in_guild(
    runtime: Runtime,
    caller: Principal,
    guild_id: int,
    request: InstallRequest,
    entries: Sequence[OutboxEntry] = (),
) -> None:
    """Install an application on behalf of a user, and use up the entry of its `install_step`."""
    params = {"guild_id": guild_id} | ({"outbox_id": entries[0].id} if entries else {})
    await dispatch(runtime, install_application, caller, params, request)


def install_step(user_id: int, guild_id: int, request: InstallRequest) -> Step:
    """Return the step that installs an application if its grant is interrupted."""
    return Step("resume_install", {"user_id": user_id, "guild_id": guild_id}, request)


@operation()
async def resume_install(scope: GuildLeaderScope, user_id: int, body: InstallRequest) -> None:
    """Finish an interrupted grant, if the user still authorizes it and may still give it."""
    runtime = scope.runtime
    authorization = await runtime.metadata.get_authorization(user_id, body.application_id)
    entries = await unfinished_entries(scope)
    if entries and authorization is not None and await is_active(runtime, user_id):
        caller = await user_principal(runtime, user_id)
        await install_in_guild(runtime, caller, scope.aggregate.id, body, entries)


@operation(needs=P.MANAGE_GUILD, lock="call")
async def install_application(scope: GuildScope, body: InstallRequest) -> None:
    """Add an application to a guild. A user who adds a bot again becomes its sponsor."""
    if scope.caller.kind != "user":
        raise ApiError(USERS_ONLY)
    runtime, snapshot = scope.runtime, scope.snapshot
    application = await runtime.applications.find(body.application_id)
    if application is None:
        raise ApiError(UNKNOWN_APPLICATION)
    require_installable(application, scope.caller.user_id)
    bot_id, with_bot = application.bot_id, BOT_SCOPE in body.scopes
    before, member = snapshot.integrations.get(bot_id), snapshot.members.get(bot_id)
    is_new = before is None and member is None
    if not is_new and not with_bot:
        return  # The guild has the commands already.
    await _check_limits(scope, bot_id, with_bot=with_bot)
    old_role = next((role for role in snapshot.roles.values() if role.bot_id == bot_id), None)
    role = (
        _build_managed_role(scope, application, old_role, body.permissions)
        if with_bot
        else old_role
    )
    # Repeating a finished install could bring back a bot that was removed since.
    if body.only_check or (finished := await unfinished_entries(scope)) is None:
        return

    await runtime.load_users([bot_id, scope.caller.user_id])
    integration = Integration(
        guild_id=scope.guild.id,
        application_id=application.id,
        bot_id=bot_id,
        user_id=scope.caller.user_id,
        scopes=(COMMANDS_SCOPE, BOT_SCOPE) if with_bot else (COMMANDS_SCOPE,),
    )
    save: list[Entity] = []
    audit: list[AuditDraft] = []
    events: list[Event] = []
    if role is not None and role != old_role:
        action = AuditAction.ROLE_CREATE if old_role is None else AuditAction.ROLE_UPDATE
        save.append(role)
        audit.append(AuditDraft(action, role.id, role_audit_changes(old_role, role)))
        events.append(GuildRoleCreate(role) if old_role is None else GuildRoleUpdate(role))
    after = _build_bot_member(scope, bot_id, role) if with_bot else member
    joining = [after] if member is None and after is not None else []
    async with begin_memberships(scope, joining) as admission:
        after = admission.members[0] if joining else after
        if after is not None and after != member:
            scope.publish((), save=[runtime.user(bot_id)])
            save.append(after)
            events.append(GuildMemberAdd(after) if member is None else GuildMemberUpdate(after))
            if member is None:
                audit.append(AuditDraft(AuditAction.BOT_ADD, bot_id))
        if integration != before:
            payload = serialize_integration(runtime, application, integration, is_member=with_bot)
            action = AuditAction.INTEGRATION_CREATE if is_new else AuditAction.INTEGRATION_UPDATE
            save.append(integration)
            audit.append(integration_audit(action, application))
            events.append(IntegrationCreate(payload) if is_new else IntegrationUpdate(payload))
        if not with_bot:
            events.append(CommandIndexUpdate())
        if save:
            steps = join_message_steps(scope, after) if joining and after else []
            events.append(GuildIntegrationsUpdate())
            # The review of an account finds the bots that it has added in its history.
            added = await build_security_event(
                scope,
                "bot_added",
                application.name,
                user_id=scope.caller.user_id,
                target_id=application.id,
            )
            await scope.commit(
                save=save,
                delete=finished,
                audit=audit,
                events=events,
                store_only=[*admission.entries, added.row],
                then=steps,
            )


async def _check_limits(scope: GuildScope, bot_id: int, *, with_bot: bool) -> None:
    """Raise if the application is banned or the guild has reached a limit."""
    snapshot = scope.snapshot
    if await scope.runtime.metadata.bans_for_users(scope.guild.id, [bot_id]):
        raise ApiError(BANNED)
    if with_bot and bot_id not in snapshot.members and len(snapshot.members) >= MAX_GUILD_MEMBERS:
        raise ApiError(MAX_MEMBERS)
    if bot_id not in snapshot.integrations and len(snapshot.integrations) >= MAX_INTEGRATIONS:
        text = f"This community has {MAX_INTEGRATIONS} applications. Remove one first."
        raise invalid_form((("guild_id",), "MAX_INTEGRATIONS", text))


def _build_managed_role(
    scope: GuildScope, application: Application, before: Role | None, permissions: int | None
) -> Role | None:
    """Return the bot's managed role. Users can grant and revoke only permissions they have."""
    if before is not None and before.bot_id not in scope.snapshot.members:
        # Older versions kept a departed bot's role. No one has consented to it this time.
        retained, permissions = 0, permissions or 0
    else:
        revocable = scope.permissions & DISCORD_PERMISSIONS
        retained = 0 if before is None else before.permissions & ~revocable
    if permissions is None:
        return before
    scope.require(permissions & DISCORD_PERMISSIONS)
    permissions = permissions & DISCORD_PERMISSIONS | retained
    if before is not None:
        if permissions != before.permissions:
            require_role_below_caller(scope, before)
        return replace(before, permissions=permissions)
    if not permissions:
        return None
    if len(scope.snapshot.roles) >= MAX_GUILD_ROLES:
        raise ApiError(MAX_ROLES)
    return Role(
        id=scope.runtime.make_id(),
        guild_id=scope.guild.id,
        name=application.name,
        permissions=permissions,
        position=1,
        managed=True,
        bot_id=application.bot_id,
    )


def _build_bot_member(scope: GuildScope, bot_id: int, role: Role | None) -> Member:
    """Return the bot as a member who has its managed role."""
    member = scope.snapshot.members.get(bot_id) or Member(
        guild_id=scope.guild.id, user_id=bot_id, joined_at_ms=scope.runtime.wall_ms()
    )
    member = replace(member, holds=member.holds & ~Hold.OWNER_EXPELLED)
    if role is None:
        return member
    return replace(member, roles=tuple(sorted({*member.roles, role.id})))
