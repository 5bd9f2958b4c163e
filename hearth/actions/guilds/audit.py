"""Reading of the audit log (Discord reference, "Audit log resource")."""

from hearth.actions.guilds.audit_reader import readable_entries
from hearth.core.events.threads import shown_thread
from hearth.core.models.audit import (
    TARGETS_USER,
    AuditAction,
    AuditLogObject,
    AuditLogQuery,
    audit_entry_object,
)
from hearth.core.models.automod import rule_object
from hearth.core.models.commands import command_object
from hearth.core.models.event_objects import scheduled_event_object
from hearth.core.models.users import user_object
from hearth.core.models.webhooks import webhook_object
from hearth.core.operations import operation
from hearth.core.permissions import P
from hearth.core.thread_access import visible_threads
from hearth.world.scopes import InGuild

_OF_THREADS = (AuditAction.THREAD_CREATE, AuditAction.THREAD_UPDATE)


@operation("GET", "/guilds/{guild_id}/audit-logs", needs=P.VIEW_AUDIT_LOG)
async def list_guild_audit_log_entries(here: InGuild, query: AuditLogQuery) -> AuditLogObject:
    """Return audit log entries with their users: newest first, or oldest first with `after`."""
    world = here.world
    entries = await readable_entries(here, query)
    named = {entry.user_id for entry in entries if entry.user_id is not None}
    named |= {
        entry.target_id
        for entry in entries
        if entry.target_id is not None and entry.action_type in TARGETS_USER
    }
    await world.load_users(named)
    # A webhook can be the target of an entry, act with its token, or be the author of a message.
    ids = named | {entry.target_id for entry in entries}
    webhooks = [each for each in here.snapshot.webhooks.values() if each.id in ids]
    rules = [each for each in here.snapshot.automod_rules.values() if each.id in ids]
    planned = [each for each in here.snapshot.scheduled_events.values() if each.id in ids]
    limited = AuditAction.APPLICATION_COMMAND_PERMISSION_UPDATE
    ids = {entry.target_id or 0 for entry in entries if entry.action_type == limited}
    commands = [await world.directory.command(id) for id in sorted(ids)]
    ids = {entry.target_id or 0 for entry in entries if entry.action_type in _OF_THREADS}
    threads = await world.directory.threads(here.guild.id, ids) if ids else []
    if here.member is not None:
        threads = visible_threads(here.snapshot.with_threads(threads), here.member, threads)
    return AuditLogObject(
        threads=tuple(shown_thread(here.home, each) for each in threads),
        guild_scheduled_events=tuple(
            scheduled_event_object(each) for each in planned if here.sees_place(each.channel_id)
        ),
        application_commands=tuple(command_object(each) for each in commands if each),
        audit_log_entries=[audit_entry_object(entry) for entry in entries],
        auto_moderation_rules=tuple(rule_object(each) for each in rules),
        users=[user_object(user) for id in sorted(named) if (user := world.known_user(id))],
        webhooks=tuple(
            webhook_object(each) for each in webhooks if here.sees_place(each.channel_id)
        ),
    )
