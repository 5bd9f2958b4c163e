"""Reading, previewing and setting the retention rules of guilds and channels."""

from collections.abc import Sequence

from msgspec.structs import replace

from hearth.actions.moderation.retention.pending import count_pending, find_wait_ms
from hearth.actions.moderation.retention.scan import count_expired
from hearth.core.errors import USERS_ONLY, WRONG_CHANNEL_TYPE, ApiError
from hearth.core.guilds.channels import ChannelType
from hearth.core.guilds.events import ChannelUpdate, GuildUpdate
from hearth.core.moderation.retention.forms import (
    ChannelRetentionForm,
    GuildRetentionForm,
    RetentionForm,
    RetentionObject,
    RetentionPreview,
    retention_rule_object,
)
from hearth.core.moderation.retention.models import (
    GRACE_MS,
    SERVER,
    RetentionLimits,
    RetentionRule,
    diff_limits,
)
from hearth.core.moderation.undo.models import ModeratorAction
from hearth.core.operations import operation
from hearth.core.permissions import P
from hearth.core.rate_limits import Rate
from hearth.core.serialization import timestamp
from hearth.runtime.moderation.retention import audit_action, load_channel_rules, load_rule
from hearth.runtime.moderation.undo import record_action
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import AuditDraft, ChannelScope, GuildScope

_PREVIEW_RATE = Rate(10, per=60)


@operation("GET", "/guilds/{guild_id}/retention", extension=True)
async def get_guild_retention(scope: GuildScope) -> RetentionObject:
    """Return the retention rules that apply to a whole guild."""
    rules = await scope.runtime.metadata.retention_rules([SERVER, scope.guild.id])
    return await _render_for_caller(scope, rules)


@operation("GET", "/channels/{channel_id}/retention", extension=True)
async def get_channel_retention(scope: ChannelScope) -> RetentionObject:
    """Return the retention rules that apply to a channel, thread or DM."""
    rules = await load_channel_rules(scope.runtime, scope.channel)
    if not scope.channel.guild_id:
        return render_rules(scope.runtime, rules)
    return await _render_for_caller(scope, rules)


@operation(
    "GET",
    "/guilds/{guild_id}/retention/pending",
    needs=P.ADMINISTRATOR,
    rate=_PREVIEW_RATE,
    extension=True,
)
async def get_pending_retention(scope: GuildScope) -> RetentionPreview:
    """Count the content in a guild that only a grace period still protects."""
    return await count_pending(scope.runtime, [scope.guild.id])


@operation(
    "POST",
    "/guilds/{guild_id}/retention/preview",
    needs=P.ADMINISTRATOR,
    rate=_PREVIEW_RATE,
    extension=True,
)
async def preview_guild_retention(scope: GuildScope, body: GuildRetentionForm) -> RetentionPreview:
    """Count what a rule would delete in a guild, without saving it."""
    return await preview_rule(scope.runtime, await _load_editable_rule(scope), body)


@operation(
    "POST",
    "/channels/{channel_id}/retention/preview",
    needs=P.ADMINISTRATOR,
    rate=_PREVIEW_RATE,
    extension=True,
)
async def preview_channel_retention(
    scope: ChannelScope, body: ChannelRetentionForm
) -> RetentionPreview:
    """Count what a rule would delete in a channel and its threads, without saving it."""
    return await preview_rule(scope.runtime, await _load_editable_rule(scope), body)


@operation(
    "PUT", "/guilds/{guild_id}/retention", needs=P.ADMINISTRATOR, lock="call", extension=True
)
async def set_guild_retention(scope: GuildScope, body: GuildRetentionForm) -> None:
    """Replace a guild's retention rule. Stricter limits apply after a day."""
    await _commit_rule(scope, body)


@operation(
    "PUT", "/channels/{channel_id}/retention", needs=P.ADMINISTRATOR, lock="call", extension=True
)
async def set_channel_retention(scope: ChannelScope, body: ChannelRetentionForm) -> None:
    """Replace the retention rule of a channel and its threads. Stricter limits wait a day."""
    await _commit_rule(scope, body)


def render_rules(runtime: Runtime, rules: Sequence[RetentionRule]) -> RetentionObject:
    """Serialize rules."""
    rules = [rule for rule in rules if rule.limits != RetentionLimits()]
    return RetentionObject([retention_rule_object(rule, runtime.wall_ms()) for rule in rules])


async def preview_rule(
    runtime: Runtime, rule: RetentionRule, form: RetentionForm
) -> RetentionPreview:
    """Count what an edited rule would delete at the end of its grace period."""
    at_ms = runtime.expiry_clock.latest_ms() + GRACE_MS
    stored = await runtime.metadata.guild_retention_rules(rule.guild_id) if rule.guild_id else []
    if rule.channel_id:  # Ending an exemption exposes the channel to the guild's rule.
        inherited = [other for other in stored if other.target_id == rule.guild_id]
        related = [
            other.projected(other.limits, at_ms) for other in inherited if rule.enforced.exempt
        ]
    else:
        exempt = [other for other in stored if other.limits.exempt]
        related = [other.projected(RetentionLimits(exempt=True), at_ms) for other in exempt]
    return await count_expired(runtime, rule.projected(form.to_limits(), at_ms), related)


def rule_audit(before: RetentionRule, after: RetentionRule) -> AuditDraft:
    """Return the audit entry for an edit."""
    changes = diff_limits(before.limits, after.limits)
    return AuditDraft(audit_action(after), after.channel_id or after.guild_id, changes)


async def _render_for_caller(scope: GuildScope, rules: Sequence[RetentionRule]) -> RetentionObject:
    response = render_rules(scope.runtime, rules)
    is_admin = scope.permissions_in(None) & P.ADMINISTRATOR
    if is_admin and (wait_ms := await find_wait_ms(scope.runtime, scope.guild.id)):
        response.pending_at = timestamp(scope.runtime.wall_ms() + wait_ms)
    return response


async def _load_editable_rule(scope: GuildScope) -> RetentionRule:
    if scope.caller.kind == "bot":  # Many bots are administrators, and expiry has no undo.
        raise ApiError(USERS_ONLY)
    if not isinstance(scope, ChannelScope):
        return await load_rule(scope.runtime, scope.guild.id)
    if scope.channel.is_thread or scope.channel.type == ChannelType.GUILD_CATEGORY:
        raise ApiError(WRONG_CHANNEL_TYPE)
    return await load_rule(scope.runtime, scope.guild.id, scope.channel.id)


async def _commit_rule(scope: GuildScope, form: RetentionForm) -> None:
    before, limits = await _load_editable_rule(scope), form.to_limits()
    if limits == before.limits:
        return
    after = before.with_limits(limits, scope.runtime.make_id(), scope.caller.user_id or None)
    audit = replace(rule_audit(before, after), id=after.revision)
    action = ModeratorAction(
        id=after.revision,
        guild_id=scope.guild.id,
        user_id=after.author_id,
        action_type=audit.action,
        target_id=audit.target_id,
        reason=scope.reason,
    )
    rows = await record_action(scope.runtime, action, [(before, after)])
    event = ChannelUpdate(scope.channel) if isinstance(scope, ChannelScope) else GuildUpdate()
    await scope.commit(store_only=[after, *rows], audit=[audit], events=[event], recorded=True)
    if limits == RetentionLimits() and not after.is_waiting:
        await scope.runtime.write([], [after])
    scope.runtime.messages.retention_edited.set()
