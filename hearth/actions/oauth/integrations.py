"""Lists and removes a guild's integrations, and lets managers take them over."""

from hearth.actions.guilds.bot_removal import integration_audit, plan_bot_cleanup
from hearth.core.errors import MISSING_PERMISSIONS, UNKNOWN_INTEGRATION, USERS_ONLY, ApiError
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.guilds.events import GuildMemberRemove
from hearth.core.guilds.members import Hold
from hearth.core.oauth.events import GuildIntegrationsUpdate, IntegrationUpdate
from hearth.core.oauth.integrations import (
    BOT_SCOPE,
    COMMANDS_SCOPE,
    GuildBotObject,
    GuildBotsObject,
    Integration,
    IntegrationObject,
    integration_object,
)
from hearth.core.operations import operation
from hearth.core.permissions import P, resolve_permissions
from hearth.core.users.models import Application
from hearth.runtime.moderation.offboarding import OffboardingChanges
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import GuildScope

MAX_LISTED_INTEGRATIONS = 50
"""Discord's limit for the integration list. `list_guild_bots` returns all of them."""


def serialize_integration(
    runtime: Runtime, application: Application, stored: Integration | None, *, is_member: bool
) -> IntegrationObject:
    """Serialize an integration. Its bot and sponsor must be loaded."""
    added_by = None if stored is None else runtime.user(stored.user_id)
    bot = runtime.user(application.bot_id)
    return integration_object(application, bot, added_by, is_member=is_member)


async def _serialize_bots(
    scope: GuildScope, applications: list[Application]
) -> list[GuildBotObject]:
    """Serialize the applications installed in the guild, with their bots' permissions."""
    runtime, snapshot = scope.runtime, scope.snapshot
    stored = snapshot.integrations
    await runtime.load_users(
        {
            *(application.bot_id for application in applications),
            *(integration.user_id for integration in stored.values()),
        }
    )
    roles = {role.bot_id: str(role.id) for role in snapshot.roles.values() if role.managed}
    now = runtime.wall_ms()
    bots: list[GuildBotObject] = []
    for application in applications:
        bot_id = application.bot_id
        member = snapshot.members.get(bot_id)
        if member is None and bot_id not in stored:
            continue
        added = stored.get(bot_id)
        is_deferred = added is not None and added.is_cap_deferred
        effective = withheld = 0
        if member is not None:
            uncapped = resolve_permissions(snapshot, member, None, now, capped=False)
            if not snapshot.is_stranded(bot_id):
                effective = resolve_permissions(snapshot, member, None, now)
            withheld = uncapped & ~effective
            if added is not None and is_deferred:
                sponsor = snapshot.members.get(added.user_id)
                limit = resolve_permissions(snapshot, sponsor, None, now) if sponsor else 0
                withheld = uncapped & ~limit
        sponsor_id = snapshot.sponsor_id(bot_id)
        has_sponsor_left = sponsor_id is not None and sponsor_id not in snapshot.members
        is_member = member is not None
        payload = serialize_integration(runtime, application, added, is_member=is_member)
        bots.append(
            GuildBotObject(
                integration=payload,
                role_id=roles.get(bot_id),
                permissions=str(effective),
                withheld=str(withheld),
                stranded=has_sponsor_left or snapshot.is_stranded(bot_id),
                paused=bool(member and member.holds & Hold.OWNER_EXPELLED),
                cap_deferred=is_deferred,
            )
        )
    return bots


@operation("GET", "/guilds/{guild_id}/integrations", needs=P.MANAGE_GUILD)
async def list_guild_integrations(scope: GuildScope) -> list[IntegrationObject]:
    """Return up to 50 applications of a guild."""
    applications = await scope.runtime.metadata.list_guild_applications(scope.guild.id)
    return [
        integration.integration
        for integration in await _serialize_bots(scope, applications[:MAX_LISTED_INTEGRATIONS])
    ]


@operation(
    "DELETE", "/guilds/{guild_id}/integrations/{integration_id}", needs=P.MANAGE_GUILD, lock="call"
)
async def delete_guild_integration(scope: GuildScope, integration_id: int) -> None:
    """Remove an application from a guild, with its bot, the bot's role and its webhooks."""
    application = await scope.runtime.applications.find(integration_id)
    bot_id = 0 if application is None else application.bot_id
    member = scope.snapshot.members.get(bot_id)
    if member is None and bot_id not in scope.snapshot.integrations:
        raise ApiError(UNKNOWN_INTEGRATION)
    if bot_id == scope.guild.owner_id:
        raise ApiError(MISSING_PERMISSIONS)
    cleanup = await plan_bot_cleanup(scope, [bot_id])
    if member is not None:
        cleanup.delete.append(member)
        cleanup.events.insert(0, GuildMemberRemove(member, kicked=True))
    await scope.commit(
        save=cleanup.save, delete=cleanup.delete, audit=cleanup.audit, events=cleanup.events
    )


@operation("GET", "/guilds/{guild_id}/bots", needs=P.MANAGE_GUILD, extension=True)
async def list_guild_bots(scope: GuildScope) -> GuildBotsObject:
    """Return all applications of a guild with the permissions of their bots."""
    applications = await scope.runtime.metadata.list_guild_applications(scope.guild.id)
    return GuildBotsObject(bots=await _serialize_bots(scope, applications))


@operation("GET", "/guilds/{guild_id}/bots/{user_id}", extension=True)
async def get_guild_bot(scope: GuildScope, user_id: int) -> GuildBotObject:
    """Get a bot's permissions in the guild and who added it. Any member can call this."""
    application = await scope.runtime.metadata.bot_application(user_id)
    bots = [] if application is None else await _serialize_bots(scope, [application])
    if not bots:
        raise ApiError(UNKNOWN_INTEGRATION)
    return bots[0]


@operation(
    "PUT",
    "/guilds/{guild_id}/bots/{user_id}/sponsor",
    needs=P.MANAGE_GUILD,
    lock="call",
    extension=True,
)
async def take_over_guild_bot(scope: GuildScope, user_id: int) -> None:
    """Become a bot's sponsor, for example after the user who added it has left."""
    if scope.caller.kind != "user":
        raise ApiError(USERS_ONLY)
    application = await scope.runtime.metadata.bot_application(user_id)
    bot = scope.snapshot.members.get(user_id)
    before = scope.snapshot.integrations.get(user_id)
    if application is None or (bot is None and before is None):
        raise ApiError(UNKNOWN_INTEGRATION)
    after = Integration(
        guild_id=scope.guild.id,
        application_id=application.id,
        bot_id=user_id,
        user_id=scope.caller.user_id,
        scopes=(COMMANDS_SCOPE, BOT_SCOPE) if bot else (COMMANDS_SCOPE,),
    )
    resumed = OffboardingChanges()
    resumed.set_paused([bot] if bot else [], paused=False)
    if resumed.save or after != before:
        payload = serialize_integration(scope.runtime, application, after, is_member=bool(bot))
        await scope.commit(
            save=[after, *resumed.save],
            audit=[integration_audit(AuditAction.INTEGRATION_UPDATE, application)],
            events=[IntegrationUpdate(payload), *(resumed.events or [GuildIntegrationsUpdate()])],
        )
