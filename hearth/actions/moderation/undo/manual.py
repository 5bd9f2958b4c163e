"""Finds the audited changes that an undo can't revert, so that none goes unmentioned."""

import msgspec

from hearth.actions.guilds.audit_log_reader import readable_entries
from hearth.core.guilds.audit_log import AuditAction, AuditEntry, AuditLogQuery
from hearth.core.permissions import P
from hearth.runtime.moderation.undo import PER_COMMIT_ACTIONS, PER_USER_ACTIONS
from hearth.runtime.scopes import GuildScope

MAX_ENTRIES = 10_000

_OMITTED = {
    *PER_COMMIT_ACTIONS,
    *PER_USER_ACTIONS,
    AuditAction.MESSAGE_DELETE,
    AuditAction.MESSAGE_BULK_DELETE,
    # These leave nothing to repair.
    AuditAction.MEMBER_MOVE,
    AuditAction.MEMBER_DISCONNECT,
    AuditAction.THREAD_CREATE,
    # These name the user whom AutoMod acted against.
    AuditAction.AUTO_MODERATION_BLOCK_MESSAGE,
    AuditAction.AUTO_MODERATION_FLAG_TO_CHANNEL,
    AuditAction.AUTO_MODERATION_USER_COMMUNICATION_DISABLED,
    AuditAction.AUTO_MODERATION_QUARANTINE_USER,
}
"""Every other type is listed, including any that is added later."""

_MEMBER_KEYS = {"nick", "mute", "deaf", "communication_disabled_until"}
"""The undoable keys of MEMBER_UPDATE, which also records notes, approvals and decided reports."""


async def list_manual_changes(
    scope: GuildScope, user_id: int | None, after: int
) -> list[AuditEntry]:
    """Return the entries above an ID that the caller may read, newest first."""
    if not scope.has_permission(P.VIEW_AUDIT_LOG):
        return []
    query = AuditLogQuery(user_id=user_id, after=after, limit=MAX_ENTRIES)
    entries = [e for e in await readable_entries(scope, query) if _is_manual(e)]
    ids = [entry.id for entry in entries]
    actions = await scope.runtime.metadata.get_moderator_actions(scope.guild.id, ids)
    recorded = {action.id for action in actions}
    return [entry for entry in reversed(entries) if entry.id not in recorded]


def _is_manual(entry: AuditEntry) -> bool:
    keys: set[str] = {change["key"] for change in msgspec.json.decode(entry.changes or b"[]")}
    if any(key.startswith("restored") for key in keys):
        return False
    if entry.action_type == AuditAction.MEMBER_UPDATE:
        return not keys <= _MEMBER_KEYS
    return entry.action_type not in _OMITTED or "followers" in keys
