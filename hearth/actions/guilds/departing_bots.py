"""Collects what leaves a guild together with a bot: its role, integration and webhooks."""

from collections.abc import Iterable

from msgspec import Struct

from hearth.actions.guilds.roles import shown_changes, without_roles
from hearth.core.commits import Noun
from hearth.core.events.base import Event
from hearth.core.events.commands import CommandIndexUpdate
from hearth.core.events.integrations import GuildIntegrationsUpdate, IntegrationDelete
from hearth.core.events.webhooks import WebhooksUpdate
from hearth.core.models.audit import AuditAction
from hearth.core.models.users import Application
from hearth.core.patch import Change
from hearth.world.scopes import Audit, InGuild


class Belongings(Struct):
    """The parts of a commit that remove the belongings of bots."""

    save: list[Noun] = []
    delete: list[Noun] = []
    audit: list[Audit] = []
    tell: list[Event] = []


def integration_audit(action: AuditAction, application: Application) -> Audit:
    """Return the audit entry for an integration that is added, changed or removed."""
    values = {"type": "discord", "name": application.name}.items()
    if action is AuditAction.INTEGRATION_DELETE:
        return Audit(action, application.id, [Change(key, old, None) for key, old in values])
    return Audit(action, application.id, [Change(key, None, new) for key, new in values])


async def belongings(here: InGuild, user_ids: Iterable[int]) -> Belongings:
    """Return what to commit together with the removal of these users. People have nothing."""
    snapshot, found = here.snapshot, Belongings()
    bots = [
        user_id
        for user_id in user_ids
        if user_id in snapshot.integrations
        or (user_id in snapshot.members and here.home.user(user_id).bot)
    ]
    if not bots:
        return found
    roles = [role for role in snapshot.roles.values() if role.bot_id in bots]
    found.save, found.tell = without_roles(snapshot, [role.id for role in roles], leaving=bots)
    found.delete += roles
    found.audit += [Audit(AuditAction.ROLE_DELETE, r.id, shown_changes(r, None)) for r in roles]
    for bot_id in bots:
        if bot_id in snapshot.integrations:
            found.delete.append(snapshot.integrations[bot_id])
        application = await here.world.directory.application_of(bot_id)
        if application is not None:
            found.audit.append(integration_audit(AuditAction.INTEGRATION_DELETE, application))
            found.tell.append(IntegrationDelete(application.id))
            webhooks = [w for w in snapshot.webhooks.values() if w.application_id == application.id]
            hidden = await here.world.directory.hidden_webhooks(here.guild.id)
            found.delete += [*webhooks, *(w for w in hidden if w.application_id == application.id)]
            found.tell += map(WebhooksUpdate, {each.channel_id for each in webhooks})
        if bot_id not in snapshot.members:  # For members, each process tells its own sessions.
            found.tell.append(CommandIndexUpdate())
    found.tell.append(GuildIntegrationsUpdate())
    return found
