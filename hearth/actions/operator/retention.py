"""The server's retention rule."""

from msgspec.structs import asdict

from hearth.actions.moderation.retention.rules import preview_rule, render_rules
from hearth.actions.operator.operator_log import get_operator_id, log_operator_action
from hearth.core.moderation.retention.forms import (
    RetentionObject,
    RetentionPreview,
    ServerRetentionForm,
)
from hearth.core.moderation.retention.models import SERVER, RetentionRule
from hearth.core.operations import operation
from hearth.core.operator.models import UNKNOWN_UID, OperatorLogEntry
from hearth.core.users.auth.models import ACTIVE
from hearth.runtime.moderation.retention import load_rule
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import OperatorScope


@operation()
async def get_server_retention(scope: OperatorScope) -> RetentionObject:
    """Return the server's rule, if it has one."""
    return render_rules(scope.runtime, await scope.runtime.metadata.retention_rules([SERVER]))


@operation()
async def preview_server_retention(
    scope: OperatorScope, body: ServerRetentionForm
) -> RetentionPreview:
    """Count what a rule would delete on the whole server, without saving it."""
    return await preview_rule(scope.runtime, await load_rule(scope.runtime), body)


@operation()
async def set_server_retention(scope: OperatorScope, body: ServerRetentionForm) -> RetentionObject:
    """Replace the server's rule, after recording it in the operator log."""
    runtime = scope.runtime
    await log_operator_action(scope, "set_server_retention", summary=summarize_retention(body))
    author_id = get_operator_id(scope) or None
    rule = (await load_rule(runtime)).with_limits(body.to_limits(), runtime.make_id(), author_id)
    return render_rules(runtime, await _save_rule(runtime, rule))


async def review_server_rule(runtime: Runtime) -> None:
    """Cancel the server's waiting limits if their author is no longer an active operator."""
    rule = await load_rule(runtime)
    if not (rule.is_waiting and rule.author_id):
        return
    account = await runtime.metadata.account(rule.author_id)
    is_trusted = account is not None and account.operator and account.disabled == ACTIVE
    if is_trusted or (await load_rule(runtime)).revision != rule.revision:
        return
    entry = OperatorLogEntry(
        id=runtime.make_id(),
        at_ms=runtime.wall_ms(),
        uid=UNKNOWN_UID,
        action="set_server_retention",
        target_id=rule.author_id,
        summary=f"Cancel the waiting retention rule of <@{rule.author_id}>, who lost access",
    )
    await _save_rule(runtime, rule.with_limits(rule.enforced.normalized(), entry.id), entry)


async def _save_rule(
    runtime: Runtime, rule: RetentionRule, *entries: OperatorLogEntry
) -> list[RetentionRule]:
    kept = [] if rule.limits.is_off else [rule]
    await runtime.write([*kept, *entries], [rule])
    runtime.messages.expiry_changed.set()
    return kept


def summarize_retention(form: ServerRetentionForm) -> str:
    """Describe a new rule for the operator log."""
    if form.to_limits().is_off:
        return "Turn off retention"
    values = (f"{name}={value}" for name, value in asdict(form).items() if value is not None)
    return f"Set retention: {', '.join(values).lower()}"
