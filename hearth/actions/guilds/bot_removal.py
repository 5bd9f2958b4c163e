"""Cleanup when a bot leaves a guild: its role, integration and webhooks."""

from collections.abc import Iterable

from hearth.actions.guilds.commit_plan import CommitPlan
from hearth.actions.guilds.roles import plan_role_removal, role_audit_changes
from hearth.core.bots.commands.events import CommandIndexUpdate
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.oauth.events import GuildIntegrationsUpdate, IntegrationDelete
from hearth.core.patch import FieldChange
from hearth.core.users.models import Application
from hearth.core.webhooks.events import WebhooksUpdate
from hearth.runtime.scopes import AuditDraft, GuildScope


def integration_audit(action: AuditAction, application: Application) -> AuditDraft:
    """Return the audit entry for an integration that is added, changed or removed."""
    values = {"type": "discord", "name": application.name}.items()
    if action is AuditAction.INTEGRATION_DELETE:
        return AuditDraft(
            action, application.id, [FieldChange(key, old, None) for key, old in values]
        )
    return AuditDraft(action, application.id, [FieldChange(key, None, new) for key, new in values])


async def plan_bot_cleanup(scope: GuildScope, user_ids: Iterable[int]) -> CommitPlan:
    """Return the cleanup for the bots among these users."""
    snapshot, cleanup = scope.snapshot, CommitPlan()
    bots = [
        user_id
        for user_id in user_ids
        if user_id in snapshot.integrations
        or (user_id in snapshot.members and scope.aggregate.user(user_id).bot)
    ]
    if not bots:
        return cleanup
    roles = [role for role in snapshot.roles.values() if role.bot_id in bots]
    # Nobody else can be given a bot's role, so no member changes.
    cleanup.save, cleanup.events = plan_role_removal(snapshot, [role.id for role in roles])
    cleanup.delete += roles
    cleanup.audit += [
        AuditDraft(AuditAction.ROLE_DELETE, r.id, role_audit_changes(r, None)) for r in roles
    ]
    for bot_id in bots:
        if bot_id in snapshot.integrations:
            cleanup.delete.append(snapshot.integrations[bot_id])
        application = await scope.runtime.metadata.bot_application(bot_id)
        if application is not None:
            cleanup.audit.append(integration_audit(AuditAction.INTEGRATION_DELETE, application))
            cleanup.events.append(IntegrationDelete(application.id))
            webhooks = [w for w in snapshot.webhooks.values() if w.application_id == application.id]
            hidden = await scope.runtime.metadata.list_hidden_webhooks(scope.guild.id)
            cleanup.delete += [
                *webhooks,
                *(w for w in hidden if w.application_id == application.id),
            ]
            cleanup.events += map(WebhooksUpdate, {webhook.channel_id for webhook in webhooks})
        # If the bot is a member, each worker notifies its own sessions.
        if bot_id not in snapshot.members:
            cleanup.events.append(CommandIndexUpdate())
    cleanup.events.append(GuildIntegrationsUpdate())
    return cleanup
