"""Reading, previewing and setting the retention rules of guilds and channels."""

from collections.abc import Sequence

from msgspec.structs import replace

from hearth.actions.moderation.retention.scan import count_expired
from hearth.core.errors import USERS_ONLY, WRONG_CHANNEL_TYPE, ApiError, missing_permissions
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.guilds.channels import ChannelType
from hearth.core.guilds.events import ChannelUpdate, GuildUpdate
from hearth.core.moderation.retention.forms import (
    ChannelRetentionForm,
    GuildRetentionForm,
    RetentionObject,
    RetentionPreview,
    retention_rule_object,
)
from hearth.core.moderation.retention.models import GRACE_MS, SERVER, RetentionRule, channel_target
from hearth.core.operations import operation
from hearth.core.patch import diff_fields
from hearth.core.permissions import P
from hearth.core.rate_limits import Rate
from hearth.runtime.moderation.retention import load_channel_rules
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import AuditDraft, ChannelScope, GuildScope

_PREVIEW_RATE = Rate(10, per=60)


@operation("GET", "/guilds/{guild_id}/retention")
async def get_guild_retention(scope: GuildScope) -> RetentionObject:
    """Return the retention rules that apply to a whole guild."""
    rules = await scope.runtime.metadata.retention_rules([SERVER, scope.guild.id])
    return render_rules(scope.runtime, rules)


@operation("GET", "/channels/{channel_id}/retention")
async def get_channel_retention(scope: ChannelScope) -> RetentionObject:
    """Return the retention rules that apply to a channel, thread or DM."""
    return render_rules(scope.runtime, await load_channel_rules(scope.runtime, scope.channel))


@operation(
    "POST", "/guilds/{guild_id}/retention/preview", needs=P.ADMINISTRATOR, rate=_PREVIEW_RATE
)
async def preview_guild_retention(scope: GuildScope, body: GuildRetentionForm) -> RetentionPreview:
    """Count what a rule would delete in a guild, without saving it."""
    return await preview_rule(scope.runtime, await _load_editable_rule(scope), body)


@operation(
    "POST", "/channels/{channel_id}/retention/preview", needs=P.ADMINISTRATOR, rate=_PREVIEW_RATE
)
async def preview_channel_retention(
    scope: ChannelScope, body: ChannelRetentionForm
) -> RetentionPreview:
    """Count what a rule would delete in a channel and its threads, without saving it."""
    return await preview_rule(scope.runtime, await _load_editable_rule(scope), body)


@operation("PUT", "/guilds/{guild_id}/retention", needs=P.ADMINISTRATOR, commits=True)
async def set_guild_retention(scope: GuildScope, body: GuildRetentionForm) -> None:
    """Replace a guild's retention rule. Stricter limits apply after a day."""
    await _commit_rule(scope, body, AuditAction.GUILD_UPDATE)


@operation("PUT", "/channels/{channel_id}/retention", needs=P.ADMINISTRATOR, commits=True)
async def set_channel_retention(scope: ChannelScope, body: ChannelRetentionForm) -> None:
    """Replace the retention rule of a channel and its threads. Stricter limits wait a day."""
    await _commit_rule(scope, body, AuditAction.CHANNEL_UPDATE)


def render_rules(runtime: Runtime, rules: Sequence[RetentionRule]) -> RetentionObject:
    """Serialize rules."""
    rules = [rule for rule in rules if not rule.limits.is_off]  # A crash can leave such a row.
    return RetentionObject([retention_rule_object(rule, runtime.wall_ms()) for rule in rules])


async def load_rule(
    runtime: Runtime, guild_id: int | None = None, channel_id: int | None = None
) -> RetentionRule:
    """Return a target's own rule, or a new one that keeps everything."""
    target_id = channel_target(channel_id) if channel_id else guild_id or SERVER
    if stored := await runtime.metadata.retention_rules([target_id]):
        return stored[0]
    return RetentionRule(
        target_id=target_id, guild_id=guild_id, channel_id=channel_id, clock_ms=runtime.wall_ms()
    )


async def preview_rule(
    runtime: Runtime, rule: RetentionRule, form: ChannelRetentionForm
) -> RetentionPreview:
    """Count what an edited rule would delete at the end of its grace period."""
    due = replace(rule, limits=form.to_limits(), wait_ms=0, clock_ms=runtime.wall_ms() + GRACE_MS)
    return await count_expired(runtime, due)


async def _load_editable_rule(scope: GuildScope) -> RetentionRule:
    if scope.caller.kind == "bot":  # Many bots are administrators, and expiry has no undo.
        raise ApiError(USERS_ONLY)
    if not isinstance(scope, ChannelScope):
        return await load_rule(scope.runtime, scope.guild.id)
    if not scope.permissions_in(None) & P.ADMINISTRATOR:  # An overwrite isn't enough.
        raise missing_permissions(P.ADMINISTRATOR)
    if scope.channel.is_thread or scope.channel.type == ChannelType.GUILD_CATEGORY:
        raise ApiError(WRONG_CHANNEL_TYPE)
    return await load_rule(scope.runtime, scope.guild.id, scope.channel.id)


async def _commit_rule(scope: GuildScope, form: ChannelRetentionForm, action: AuditAction) -> None:
    before, limits = await _load_editable_rule(scope), form.to_limits()
    if limits == before.limits:
        return
    changes = [
        replace(change, key=f"retention_{change.key}")
        for change in diff_fields(before.limits, limits, form.__struct_fields__)
    ]
    # Always an upsert: a published deletion would have a type that older workers can't decode.
    after = before.with_limits(limits, scope.runtime.make_id())
    audit = AuditDraft(action, after.channel_id or after.guild_id, changes)
    event = ChannelUpdate(scope.channel) if isinstance(scope, ChannelScope) else GuildUpdate()
    await scope.commit(store_only=[after], audit=[audit], events=[event])
    if limits.is_off:
        await scope.runtime.write([], [after])
