"""Adds an application to a guild: its integration, its bot and the bot's managed role."""

from msgspec.structs import replace

from hearth.actions.guilds.departing_bots import integration_audit
from hearth.actions.guilds.joining import MOST_MEMBERS, greet
from hearth.actions.guilds.roles import may_change, shown_changes
from hearth.actions.oauth.integrations import shown_integration
from hearth.core.commits import Noun
from hearth.core.errors import (
    BANNED,
    MAX_MEMBERS,
    MAX_ROLES,
    UNKNOWN_APPLICATION,
    USERS_ONLY,
    Refused,
    invalid_form,
)
from hearth.core.events.base import Event
from hearth.core.events.commands import CommandIndexUpdate
from hearth.core.events.guilds import (
    GuildMemberAdd,
    GuildMemberUpdate,
    GuildRoleCreate,
    GuildRoleUpdate,
)
from hearth.core.events.integrations import (
    GuildIntegrationsUpdate,
    IntegrationCreate,
    IntegrationUpdate,
)
from hearth.core.models.audit import AuditAction
from hearth.core.models.integrations import BOT, COMMANDS, Install, Integration
from hearth.core.models.members import Hold, Member
from hearth.core.models.roles import MOST_ROLES, Role
from hearth.core.models.users import Application
from hearth.core.operations import OPERATIONS, Principal, operation
from hearth.core.permissions import ALL, P
from hearth.world.gate import call
from hearth.world.scopes import Audit, InGuild
from hearth.world.world import World

MOST_INTEGRATIONS = 200
"""Maximum applications that people add to one guild."""


def check_installable(application: Application, user_id: int) -> None:
    """Refuse everybody but the owner of an application that is not public."""
    if not application.bot_public and application.owner_id != user_id:
        text = "This bot is private. Only its owner can add it."
        raise invalid_form((("client_id",), "APPLICATION_PRIVATE", text))


async def install(world: World, who: Principal, guild_id: int, wish: Install) -> None:
    """Add an application to a guild in the name of a person."""
    await call(world, OPERATIONS["install_application"], who, {"guild_id": guild_id}, wish)


@operation(name="install_application", needs=P.MANAGE_GUILD, commits=True)
async def install_application(here: InGuild, body: Install) -> None:
    """Add an application to a guild. A person who adds a bot again becomes its sponsor."""
    if here.who.kind != "user":
        raise Refused(USERS_ONLY)
    world, snapshot = here.world, here.snapshot
    application = await world.applications.find(body.application_id)
    if application is None:
        raise Refused(UNKNOWN_APPLICATION)
    check_installable(application, here.who.user_id)
    bot_id, with_bot = application.bot_id, BOT in body.scopes
    before, member = snapshot.integrations.get(bot_id), snapshot.members.get(bot_id)
    is_new = before is None and member is None
    if not is_new and not with_bot:
        return  # The guild has the commands already.
    await _check_room(here, bot_id, with_bot=with_bot)
    old_role = next((role for role in snapshot.roles.values() if role.bot_id == bot_id), None)
    role = _role(here, application, old_role, body.permissions) if with_bot else old_role
    if body.only_check:
        return

    await world.load_users([bot_id, here.who.user_id])
    integration = Integration(
        guild_id=here.guild.id,
        application_id=application.id,
        bot_id=bot_id,
        user_id=here.who.user_id,
        scopes=(COMMANDS, BOT) if with_bot else (COMMANDS,),
    )
    save: list[Noun] = []
    audit: list[Audit] = []
    tell: list[Event] = []
    if role is not None and role != old_role:
        action = AuditAction.ROLE_CREATE if old_role is None else AuditAction.ROLE_UPDATE
        save.append(role)
        audit.append(Audit(action, role.id, shown_changes(old_role, role)))
        tell.append(GuildRoleCreate(role) if old_role is None else GuildRoleUpdate(role))
    after = _member(here, bot_id, role) if with_bot else member
    if after is not None and after != member:
        here.tell((), save=[world.user(bot_id)])
        save.append(after)
        tell.append(GuildMemberAdd(after) if member is None else GuildMemberUpdate(after))
        if member is None:
            audit.append(Audit(AuditAction.BOT_ADD, bot_id))
    if integration != before:
        shown = shown_integration(world, application, integration, is_member=with_bot)
        action = AuditAction.INTEGRATION_CREATE if is_new else AuditAction.INTEGRATION_UPDATE
        save.append(integration)
        audit.append(integration_audit(action, application))
        tell.append(IntegrationCreate(shown) if is_new else IntegrationUpdate(shown))
    if not with_bot:
        tell.append(CommandIndexUpdate())
    if save:
        await here.commit(save=save, audit=audit, tell=[*tell, GuildIntegrationsUpdate()])
    if member is None and after is not None:
        await greet(here, after)


async def _check_room(here: InGuild, bot_id: int, *, with_bot: bool) -> None:
    """Refuse a banned application, and one that the guild has no room for."""
    snapshot = here.snapshot
    if await here.world.directory.bans_among(here.guild.id, [bot_id]):
        raise Refused(BANNED)
    if with_bot and bot_id not in snapshot.members and len(snapshot.members) >= MOST_MEMBERS:
        raise Refused(MAX_MEMBERS)
    if bot_id not in snapshot.integrations and len(snapshot.integrations) >= MOST_INTEGRATIONS:
        text = f"This community has {MOST_INTEGRATIONS} applications. Remove one first."
        raise invalid_form((("guild_id",), "MAX_INTEGRATIONS", text))


def _role(
    here: InGuild, application: Application, before: Role | None, permissions: int | None
) -> Role | None:
    """Return the bot's managed role. People give and take only permissions that they have."""
    if before is not None and before.bot_id not in here.snapshot.members:
        # Earlier versions kept the role of a bot that left. Nobody has agreed to it this time.
        kept, permissions = 0, permissions or 0
    else:
        kept = 0 if before is None else before.permissions & ~here.permissions
    if permissions is None:
        return before
    here.require(permissions & ALL)
    permissions = permissions & ALL | kept
    if before is not None:
        if permissions != before.permissions:
            may_change(here, before)
        return replace(before, permissions=permissions)
    if not permissions:
        return None
    if len(here.snapshot.roles) >= MOST_ROLES:
        raise Refused(MAX_ROLES)
    return Role(
        id=here.world.make_id(),
        guild_id=here.guild.id,
        name=application.name,
        permissions=permissions,
        position=1,
        managed=True,
        bot_id=application.bot_id,
    )


def _member(here: InGuild, bot_id: int, role: Role | None) -> Member:
    """Return the bot as a member who has its managed role."""
    member = here.snapshot.members.get(bot_id) or Member(
        guild_id=here.guild.id, user_id=bot_id, joined_at_ms=here.world.wall_ms()
    )
    member = replace(member, holds=member.holds & ~Hold.OWNER_EXPELLED)
    if role is None:
        return member
    return replace(member, roles=tuple(sorted({*member.roles, role.id})))
