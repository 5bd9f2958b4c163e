"""The applications in a guild: their list, their rights, their removal, and the cap on bots."""

from msgspec.structs import replace

from hearth.actions.guilds.departing_bots import belongings, integration_audit
from hearth.core.errors import (
    MISSING_PERMISSIONS,
    UNKNOWN_INTEGRATION,
    USERS_ONLY,
    Refused,
)
from hearth.core.events.guilds import GuildMemberRemove
from hearth.core.events.integrations import GuildIntegrationsUpdate, IntegrationUpdate
from hearth.core.models.audit import AuditAction
from hearth.core.models.integrations import (
    BOT,
    COMMANDS,
    GuildBotObject,
    GuildBotsObject,
    GuildBotsPatch,
    Integration,
    IntegrationObject,
    integration_object,
)
from hearth.core.models.members import Hold
from hearth.core.models.users import Application
from hearth.core.operations import operation
from hearth.core.patch import Change
from hearth.core.permissions import P, resolve
from hearth.world.offboarding import Consequences
from hearth.world.scopes import Audit, InGuild
from hearth.world.world import World

MOST_LISTED = 50
"""Maximum integrations in Discord's list. `list_guild_bots` has all."""


def shown_integration(
    world: World, application: Application, stored: Integration | None, *, is_member: bool
) -> IntegrationObject:
    """Return an integration whose bot and sponsor are loaded."""
    added_by = None if stored is None else world.user(stored.user_id)
    bot = world.user(application.bot_id)
    return integration_object(application, bot, added_by, is_member=is_member)


async def _bots(here: InGuild, applications: list[Application]) -> list[GuildBotObject]:
    """Return those of the applications that are in the guild, with the rights of their bots."""
    world, snapshot = here.world, here.snapshot
    stored = snapshot.integrations
    await world.load_users(
        {*(each.bot_id for each in applications), *(each.user_id for each in stored.values())}
    )
    roles = {role.bot_id: str(role.id) for role in snapshot.roles.values() if role.managed}
    now = world.wall_ms()
    found: list[GuildBotObject] = []
    for application in applications:
        bot_id = application.bot_id
        member = snapshot.members.get(bot_id)
        if member is None and bot_id not in stored:
            continue
        has = own = 0
        if member is not None:
            has = 0 if snapshot.is_stranded(bot_id) else resolve(snapshot, member, None, now)
            own = resolve(snapshot, member, None, now, capped=False)
        is_member = member is not None
        shown = shown_integration(world, application, stored.get(bot_id), is_member=is_member)
        found.append(
            GuildBotObject(
                integration=shown,
                role_id=roles.get(bot_id),
                permissions=str(has),
                withheld=str(own & ~has),
                stranded=snapshot.is_stranded(bot_id),
                paused=bool(member and member.holds & Hold.OWNER_EXPELLED),
            )
        )
    return found


@operation("GET", "/guilds/{guild_id}/integrations", needs=P.MANAGE_GUILD)
async def list_guild_integrations(here: InGuild) -> list[IntegrationObject]:
    """Return up to 50 applications of a guild."""
    applications = await here.world.directory.integrated_applications(here.guild.id)
    return [each.integration for each in await _bots(here, applications[:MOST_LISTED])]


@operation(
    "DELETE",
    "/guilds/{guild_id}/integrations/{integration_id}",
    needs=P.MANAGE_GUILD,
    commits=True,
)
async def delete_guild_integration(here: InGuild, integration_id: int) -> None:
    """Remove an application from a guild, with its bot, the bot's role and its webhooks."""
    application = await here.world.applications.find(integration_id)
    bot_id = 0 if application is None else application.bot_id
    member = here.snapshot.members.get(bot_id)
    if member is None and bot_id not in here.snapshot.integrations:
        raise Refused(UNKNOWN_INTEGRATION)
    if bot_id == here.guild.owner_id:
        raise Refused(MISSING_PERMISSIONS)
    more = await belongings(here, [bot_id])
    if member is not None:
        more.delete.append(member)
        more.tell.insert(0, GuildMemberRemove(member, kicked=True))
    await here.commit(save=more.save, delete=more.delete, audit=more.audit, tell=more.tell)


@operation("GET", "/guilds/{guild_id}/bots", needs=P.MANAGE_GUILD)
async def list_guild_bots(here: InGuild) -> GuildBotsObject:
    """Return all applications of a guild with the rights of their bots."""
    applications = await here.world.directory.integrated_applications(here.guild.id)
    return GuildBotsObject(capped=here.guild.bots_capped, bots=await _bots(here, applications))


@operation("GET", "/guilds/{guild_id}/bots/{user_id}")
async def get_guild_bot(here: InGuild, user_id: int) -> GuildBotObject:
    """Tell any member what a bot may do in the guild, and who added it."""
    application = await here.world.directory.application_of(user_id)
    found = [] if application is None else await _bots(here, [application])
    if not found:
        raise Refused(UNKNOWN_INTEGRATION)
    return found[0]


@operation("PATCH", "/guilds/{guild_id}/bots", needs=P.ADMINISTRATOR, commits=True)
async def update_guild_bots(here: InGuild, body: GuildBotsPatch) -> None:
    """Cap each bot at the rights of the person who added it, or lift the cap. Bots cannot."""
    if here.who.kind == "bot":
        raise Refused(USERS_ONLY)
    guild = here.guild
    if guild.bots_capped != body.capped:
        change = Change("bots_capped", guild.bots_capped, body.capped)
        await here.commit(
            # Saved integrations make every process look for bots that lose or regain the guild.
            save=[replace(guild, bots_capped=body.capped), *here.snapshot.integrations.values()],
            audit=[Audit(AuditAction.GUILD_UPDATE, guild.id, [change])],
            tell=[GuildIntegrationsUpdate()],
        )


@operation("PUT", "/guilds/{guild_id}/bots/{user_id}/sponsor", needs=P.MANAGE_GUILD, commits=True)
async def take_over_guild_bot(here: InGuild, user_id: int) -> None:
    """Count the calling person as the one who added a bot, for example after that person left."""
    if here.who.kind != "user":
        raise Refused(USERS_ONLY)
    application = await here.world.directory.application_of(user_id)
    if application is None or user_id not in here.snapshot.members:
        raise Refused(UNKNOWN_INTEGRATION)
    after = Integration(
        guild_id=here.guild.id,
        application_id=application.id,
        bot_id=user_id,
        user_id=here.who.user_id,
        scopes=(COMMANDS, BOT),
    )
    resumed = Consequences()
    resumed.set_paused([here.snapshot.members[user_id]], paused=False)
    if resumed.save or after != here.snapshot.integrations.get(user_id):
        shown = shown_integration(here.world, application, after, is_member=True)
        await here.commit(
            save=[after, *resumed.save],
            audit=[integration_audit(AuditAction.INTEGRATION_UPDATE, application)],
            tell=[IntegrationUpdate(shown), *(resumed.tell or [GuildIntegrationsUpdate()])],
        )
