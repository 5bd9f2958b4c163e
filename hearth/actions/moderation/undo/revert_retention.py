"""Reverts the edit of a retention rule."""

import msgspec
from msgspec.structs import replace

from hearth.actions.moderation.undo.step import UndoStep
from hearth.core.moderation.retention.models import RetentionLimits, diff_limits, loosest
from hearth.core.moderation.undo.effects import conflict_keys
from hearth.core.moderation.undo.forms import EffectStatus
from hearth.core.moderation.undo.models import FieldChanged
from hearth.core.permissions import P
from hearth.runtime.moderation.retention import load_rule


async def revert_rule(step: UndoStep, effect: FieldChanged) -> None:
    """Restore all the limits together, because a mix could delete more than either rule."""
    scope, draft = step.scope, step.draft
    channel_id = effect.id if effect.subject == "channel" else None
    channel = draft.channel(channel_id or 0)
    stored = await load_rule(scope.runtime, scope.guild.id, channel_id)
    draft.stored_rules.setdefault(stored.target_id, stored)
    rule = draft.rules.get(stored.target_id) or stored
    old, new = (msgspec.convert(value, RetentionLimits) for value in (effect.old, effect.new))
    was_canceled = loosest(old, new) == old and loosest(rule.limits, old) == rule.limits
    status: EffectStatus
    if channel_id and channel is None:
        status = "gone"
    elif rule.limits == old or was_canceled:
        status = "done"
    else:
        status = step.get_status(
            allowed=step.has_permission(P.ADMINISTRATOR) and scope.caller.kind != "bot",
            changed=step.conflicts_with(conflict_keys(effect)),
        )
    for change in diff_limits(old, new):
        fields = step.describe_channel(channel) | change.to_json()
        step.report(f"{effect.subject}_retention", status, effect.id, **fields)
    if status == "ready":
        draft.rules.put(rule.target_id, replace(rule, limits=old))
