"""Guards a guild against the waiting rules of a compromised administrator."""

import logging
from collections.abc import Iterable

from hearth.actions.guilds.raid_detection import post_alert
from hearth.actions.moderation.retention.pending import count_pending
from hearth.core.errors import UNAUTHORIZED, ApiError
from hearth.core.guilds.events import GuildUpdate
from hearth.core.i18n.negotiation import get_translations
from hearth.core.moderation.retention.models import GRACE_MS, RetentionRule
from hearth.core.operations import SYSTEM, operation
from hearth.core.users.auth.models import ACTIVE
from hearth.runtime.dispatch import dispatch
from hearth.runtime.moderation.retention import cancel_waiting_rules
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import GuildScope

logger = logging.getLogger(__name__)


# On a crash: a job repeats the step.
async def review_waiting_rules(runtime: Runtime) -> None:
    """Cancel the rules of disabled accounts, and tell owners of the others."""
    rules = await runtime.metadata.led_retention_rules(runtime.jobs.partitions)
    for guild_id in {rule.guild_id or 0 for rule in _waiting(rules)}:
        try:
            for handler in (cancel_retention_rules, announce_retention_rules):
                await dispatch(runtime, handler, SYSTEM, {"guild_id": guild_id})
        except ApiError as exc:
            logger.warning("retention review delayed guild=%d code=%d", guild_id, exc.error.code)


@operation(lock="call")
async def cancel_retention_rules(scope: GuildScope) -> None:
    """Cancel the waiting rules of disabled and deleted accounts."""
    disabled: set[int] = set()
    for user_id in {rule.author_id or 0 for rule in await _load_waiting(scope)}:
        account = await scope.runtime.metadata.account(user_id)
        if account is not None and account.disabled != ACTIVE:
            disabled.add(user_id)
    if rows := await cancel_waiting_rules(scope.runtime, scope.guild.id, disabled):
        await scope.commit(store_only=rows, events=[GuildUpdate()])


@operation()
async def announce_retention_rules(scope: GuildScope) -> None:
    """Mention the owner once about each rule that someone else has tightened."""
    runtime, guild = scope.runtime, scope.guild
    rules = [rule for rule in await _load_waiting(scope) if rule.author_id != guild.owner_id]
    revisions = {rule.revision for rule in rules}
    if revisions <= await runtime.metadata.filter_held("announced", revisions, 0):
        return
    counts = await count_pending(runtime, [guild.id])
    text = get_translations(guild.preferred_locale).retention_alert.format(
        time=f"<t:{min(rule.starts_at_ms(runtime.wall_ms()) for rule in rules) // 1000}:f>",
        messages=f"{counts.messages}{'+' * counts.partial}",
        files=f"{counts.files}{'+' * counts.partial}",
        entries=counts.audit_log_entries,
    )
    await post_alert(scope, text)
    until_ms = runtime.expiry_clock.deadline_ms(2 * GRACE_MS)
    await runtime.metadata.save_retention_holds("announced", revisions, until_ms)


async def _load_waiting(scope: GuildScope) -> list[RetentionRule]:
    if scope.caller.kind != "system":
        raise ApiError(UNAUTHORIZED)
    return _waiting(await scope.runtime.metadata.guild_retention_rules(scope.guild.id))


def _waiting(rules: Iterable[RetentionRule]) -> list[RetentionRule]:
    return [rule for rule in rules if rule.guild_id and rule.is_waiting and rule.author_id]
