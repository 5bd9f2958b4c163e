"""The server's retention rule."""

from msgspec.structs import asdict

from hearth.actions.moderation.retention.rules import preview_rule, render_rules
from hearth.actions.operator.operator_log import log_operator_action
from hearth.core.moderation.retention.forms import (
    RetentionObject,
    RetentionPreview,
    ServerRetentionForm,
)
from hearth.core.moderation.retention.models import SERVER
from hearth.core.operations import operation
from hearth.runtime.moderation.retention import load_rule
from hearth.runtime.scopes import OperatorScope


@operation(name="get_server_retention")
async def get_server_retention(scope: OperatorScope) -> RetentionObject:
    """Return the server's rule, if it has one."""
    return render_rules(scope.runtime, await scope.runtime.metadata.retention_rules([SERVER]))


@operation(name="preview_server_retention")
async def preview_server_retention(
    scope: OperatorScope, body: ServerRetentionForm
) -> RetentionPreview:
    """Count what a rule would delete on the whole server, without saving it."""
    return await preview_rule(scope.runtime, await load_rule(scope.runtime), body)


@operation(name="set_server_retention")
async def set_server_retention(scope: OperatorScope, body: ServerRetentionForm) -> RetentionObject:
    """Replace the server's rule, after recording it in the operator log."""
    runtime = scope.runtime
    await log_operator_action(scope, "set_server_retention", summary=summarize_retention(body))
    rule = (await load_rule(runtime)).with_limits(body.to_limits(), runtime.make_id())
    kept = [] if rule.limits.is_off else [rule]
    await runtime.write(kept, [rule])
    runtime.messages.expiry_changed.set()
    return render_rules(runtime, kept)


def summarize_retention(form: ServerRetentionForm) -> str:
    """Describe a new rule for the operator log."""
    if form.to_limits().is_off:
        return "Turn off retention"
    values = (f"{name}={value}" for name, value in asdict(form).items() if value is not None)
    return f"Set retention: {', '.join(values).lower()}"
