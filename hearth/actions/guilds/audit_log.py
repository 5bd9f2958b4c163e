"""The audit log endpoint (Discord reference, "Audit log resource")."""

from hearth.actions.guilds.audit_log_reader import readable_entries
from hearth.core.bots.commands.models import command_object
from hearth.core.community.scheduled_events.objects import scheduled_event_object
from hearth.core.guilds.audit_log import (
    USER_TARGET_ACTIONS,
    AuditAction,
    AuditLogObject,
    AuditLogQuery,
    audit_entry_object,
)
from hearth.core.moderation.automod.models import rule_object
from hearth.core.operations import operation
from hearth.core.permissions import P
from hearth.core.threads.access import visible_threads
from hearth.core.threads.events import render_thread
from hearth.core.users.models import user_object
from hearth.core.webhooks.models import webhook_object
from hearth.runtime.scopes import GuildScope

_THREAD_ACTIONS = (AuditAction.THREAD_CREATE, AuditAction.THREAD_UPDATE)


@operation("GET", "/guilds/{guild_id}/audit-logs", needs=P.VIEW_AUDIT_LOG)
async def list_guild_audit_log_entries(scope: GuildScope, query: AuditLogQuery) -> AuditLogObject:
    """Return audit log entries with their users: newest first, or oldest first with `after`."""
    runtime = scope.runtime
    entries = await readable_entries(scope, query)
    user_ids = {entry.user_id for entry in entries if entry.user_id is not None}
    user_ids |= {
        entry.target_id
        for entry in entries
        if entry.target_id is not None and entry.action_type in USER_TARGET_ACTIONS
    }
    await runtime.load_users(user_ids)
    # A webhook can be the target of an entry, act with its token, or be the author of a message.
    ids = user_ids | {entry.target_id for entry in entries}
    webhooks = [webhook for webhook in scope.snapshot.webhooks.values() if webhook.id in ids]
    rules = [rule for rule in scope.snapshot.automod_rules.values() if rule.id in ids]
    scheduled_events = [
        event for event in scope.snapshot.scheduled_events.values() if event.id in ids
    ]
    command_action = AuditAction.APPLICATION_COMMAND_PERMISSION_UPDATE
    ids = {entry.target_id or 0 for entry in entries if entry.action_type == command_action}
    commands = [await runtime.metadata.get_command(id) for id in sorted(ids)]
    ids = {entry.target_id or 0 for entry in entries if entry.action_type in _THREAD_ACTIONS}
    threads = await runtime.metadata.threads(scope.guild.id, ids) if ids else []
    if scope.member is not None:
        threads = visible_threads(scope.snapshot.with_threads(threads), scope.member, threads)
    await runtime.log.load_heads([thread.channel.id for thread in threads])
    return AuditLogObject(
        threads=tuple(render_thread(scope.aggregate, thread) for thread in threads),
        guild_scheduled_events=tuple(
            scheduled_event_object(event)
            for event in scheduled_events
            if scope.can_view(event.channel_id)
        ),
        application_commands=tuple(command_object(command) for command in commands if command),
        audit_log_entries=[audit_entry_object(entry) for entry in entries],
        auto_moderation_rules=tuple(rule_object(rule) for rule in rules),
        users=[user_object(user) for id in sorted(user_ids) if (user := runtime.cached_user(id))],
        webhooks=tuple(
            webhook_object(webhook) for webhook in webhooks if scope.can_view(webhook.channel_id)
        ),
    )
