"""Warns operators of a wrong clock, and of deletions that their actions will cause."""

from hearth.actions.moderation.retention.exemptions import import_deadlines
from hearth.actions.moderation.retention.pending import count_pending
from hearth.actions.moderation.undo.expiry import PERIOD_CURSOR
from hearth.actions.operator.alerts import clear_alert, raise_alert
from hearth.actions.operator.operator_log import get_operator_id, log_operator_action
from hearth.actions.operator.retention import review_server_rule
from hearth.core.errors import NOT_IN_CONSOLE, ApiError
from hearth.core.ids import first_id
from hearth.core.moderation.retention.models import DAY_MS, GRACE_MS, MAX_CLOCK_RATE, RetentionRule
from hearth.core.operations import operation
from hearth.core.operator.models import format_alert_time
from hearth.runtime.checked_clock import estimate_wall
from hearth.runtime.expiry_clock import MAX_SKEW_MS
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import OperatorScope, SystemScope

POLL_INTERVAL_S = 60.0

MAX_NAMED_RULES, MAX_COUNTED_ACTIONS = 5, 1000

_NEXT_PERIOD_CURSOR, _DEADLINE_CURSOR = f"{PERIOD_CURSOR}-next", f"{PERIOD_CURSOR}-deadline"


async def update_expiry_alerts(runtime: Runtime) -> None:
    """Raise or clear each alert."""
    await _update_clock_alert(runtime)
    await clear_alert(runtime, "future-ids")  # An earlier version may have raised it.
    await review_server_rule(runtime)
    await _update_retention_alert(runtime)
    await _update_undo_period_alert(runtime)


@operation()
async def wake_expiry_alerts(scope: SystemScope) -> None:
    """Have the coordinator update the alerts now, instead of at its next poll."""
    scope.runtime.messages.expiry_changed.set()


@operation()
async def confirm_clock(scope: OperatorScope) -> None:
    """Accept the system time, so that everything that has expired by then is deleted."""
    if get_operator_id(scope) and not can_confirm_clock_in_console(scope.runtime):
        raise ApiError(NOT_IN_CONSOLE)
    await log_operator_action(scope, "confirm_clock")
    await scope.runtime.expiry_clock.confirm()
    scope.runtime.clock_watch.check()
    await _update_clock_alert(scope.runtime)


def can_confirm_clock_in_console(runtime: Runtime) -> bool:
    """Return whether clients see the system time, so that the operator can check it there."""
    return estimate_wall(runtime.clock) is None


async def _update_clock_alert(runtime: Runtime) -> None:
    skew_ms = runtime.expiry_clock.skew_ms()
    step = "run `hearth admin confirm-clock`"
    if can_confirm_clock_in_console(runtime):
        step = f"confirm it in the console, or {step}"
    remedy = f"Check the system time. If it is right, {step}."
    if estimate_wall(runtime.clock) is not None:
        text = (
            "The system clock is unset, or more than five years ahead of the last known time."
            " Hearth ignores it and counts on from that time, so new messages may be dated too"
            " early, and scheduled ones may be late."
        )
    elif skew_ms > MAX_SKEW_MS:
        text = (
            "The server was off or unused for more than a day, or its clock jumped ahead. Retention"
            f" and other deletions by age are behind, and catch up at {MAX_CLOCK_RATE} hours per"
            " hour. Everything else follows the system clock."
        )
    elif skew_ms < -MAX_SKEW_MS:
        text = "The clock went back by more than a day, which delays retention and other deletions."
    else:
        await clear_alert(runtime, "expiry-clock")
        return
    await raise_alert(runtime, "expiry-clock", text, remedy)


async def _update_retention_alert(runtime: Runtime) -> None:
    """Cover the server's rule, restored rules and imports. Guilds get their own warning."""
    rules = await runtime.metadata.led_retention_rules(None)
    waiting = [rule for rule in rules if rule.is_waiting and not (rule.guild_id and rule.author_id)]
    imports = await import_deadlines(runtime) if rules else {}
    wall_ms = runtime.wall_ms()
    starts_ms = [rule.starts_at_ms(wall_ms) for rule in waiting]
    # Counting reads the history, and a changed text would show the alert again.
    causes = (
        {rule.revision for rule in rules if rule in waiting or imports},
        {id: (until_ms // DAY_MS) for id, until_ms in imports.items()},
        {(run.id, run.state) for run in await runtime.metadata.list_import_runs()}
        if imports
        else (),
        # A rule's countdown begins with its first update, which moves its end once.
        {rule.wait_ms < GRACE_MS for rule in waiting},
    )
    if causes == runtime.messages.retention_alert_causes:
        return
    guild_ids = {*imports, *(rule.guild_id for rule in waiting)}
    counts = await count_pending(runtime, [None] if None in guild_ids else guild_ids)
    if waiting or counts.messages or counts.files:
        starts_ms += [wall_ms + runtime.expiry_clock.wait_ms(each) for each in imports.values()]
        start = format_alert_time(min(starts_ms))
        names = await runtime.metadata.get_guild_names([*imports])
        sentences = [
            f"Retention will permanently delete content as early as {start}.",
            f"Messages: {counts.messages}{'+' * counts.partial}.",
            f"Files: {counts.files}{'+' * counts.partial}.",
            f"Audit log entries: {counts.audit_log_entries}.",
            *[await _describe_rule(runtime, rule) for rule in waiting[:MAX_NAMED_RULES]],
            *(f"Rules apply to “{name}” a day after its import ends." for name in names.values()),
        ]
        remedy = (
            "To keep it, change the rules under Retention in the console, or in the settings of"
            " the community or channel."
        )
        await raise_alert(runtime, "retention", " ".join(sentences), remedy)
    else:
        await clear_alert(runtime, "retention")
    runtime.messages.retention_alert_causes = causes


async def _describe_rule(runtime: Runtime, rule: RetentionRule) -> str:
    if rule.guild_id is None:
        return rule.limits.describe(None)
    # SQL has the names even while the guild's leader is down.
    guild_name = (await runtime.metadata.get_guild_names([rule.guild_id])).get(rule.guild_id)
    if guild_name is None:
        return "Another rule belongs to a deleted community."
    if rule.channel_id is None:
        return rule.limits.describe(guild_name)
    channel_name = await runtime.metadata.get_channel_name(rule.channel_id)
    return rule.limits.describe(guild_name, channel_name)


async def _update_undo_period_alert(runtime: Runtime) -> None:
    """Let a shorter `moderation.keep_deleted_hours` wait for a day, however it was set."""
    metadata, clock, keep_s = (
        runtime.metadata,
        runtime.expiry_clock,
        runtime.settings.keep_deleted_s,
    )
    stored = await metadata.cursors([PERIOD_CURSOR, _NEXT_PERIOD_CURSOR, _DEADLINE_CURSOR])
    state = dict(stored)
    if state.get(_NEXT_PERIOD_CURSOR) != keep_s:
        state |= {_NEXT_PERIOD_CURSOR: keep_s, _DEADLINE_CURSOR: clock.deadline_ms(GRACE_MS)}
    deadline_ms, count = state[_DEADLINE_CURSOR], 0
    if keep_s >= state.get(PERIOD_CURSOR, 0) or clock.now_ms() >= deadline_ms:
        state[PERIOD_CURSOR] = keep_s
    else:
        before = first_id(deadline_ms - max(keep_s * 1000, GRACE_MS))
        count = len(await metadata.list_expired_actions(before, MAX_COUNTED_ACTIONS))
    if state != stored:
        await metadata.set_cursors(state)
    if count:
        text = (
            f"moderation.keep_deleted_hours was lowered to {keep_s // 3600}. Older moderator"
            " actions, and the content that they deleted, will be erased at"
            f" {format_alert_time(runtime.wall_ms() + clock.wait_ms(deadline_ms))}."
            f" Actions: {count}{'+' * (count == MAX_COUNTED_ACTIONS)}."
        )
        await raise_alert(runtime, "undo-period", text, "To keep them, raise the setting again.")
    else:
        await clear_alert(runtime, "undo-period")
