"""Appoints and removes operators: the users who can open the console and receive alerts."""

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.operator.alerts import resend_alerts
from hearth.actions.operator.operator_log import get_operator_id, log_operator_action
from hearth.actions.operator.provisioning import (
    UserSelector,
    find_user,
    protect_last_operator,
)
from hearth.actions.operator.statistics import ACCOUNT_STATES
from hearth.actions.users.auth.one_time_links import links_created_by
from hearth.actions.users.users import render_own_user
from hearth.core.errors import ACCOUNT_DISABLED, INVALID_ACCOUNT_TYPE, ApiError
from hearth.core.operations import SYSTEM, operation
from hearth.core.users.auth.models import DELETED, Account
from hearth.core.users.events import UserUpdate
from hearth.runtime.dispatch import dispatch
from hearth.runtime.follow_ups import roll_forward
from hearth.runtime.outbox import Step
from hearth.runtime.scopes import OperatorScope, SystemScope, SystemUserScope


class OperatorSummary(Struct):
    """An operator. `verified` says whether the user has a confirmed email address."""

    id: str
    username: str
    state: str
    verified: bool


class OperatorList(Struct):
    """All operators, by ID."""

    operators: list[OperatorSummary]


class SetOperatorForm(Struct):
    """Whether a user is an operator. `keep_one` protects the last operator."""

    operator: bool
    keep_one: bool = False


@operation()
async def list_operators(scope: OperatorScope) -> OperatorList:
    """List the users who can open the console and receive alerts."""
    return OperatorList(
        [
            OperatorSummary(
                str(operator.id),
                operator.username,
                ACCOUNT_STATES[operator.disabled],
                operator.verified,
            )
            for operator in await scope.runtime.metadata.operators()
        ]
    )


@operation()
async def add_operator(scope: OperatorScope, body: UserSelector) -> None:
    """Give a user access to the console and to alerts."""
    await _request_change(scope, body, SetOperatorForm(operator=True))


@operation()
async def remove_operator(scope: OperatorScope, body: UserSelector) -> None:
    """Revoke a user's access to the console and to alerts."""
    await _request_change(
        scope, body, SetOperatorForm(operator=False, keep_one=bool(get_operator_id(scope)))
    )


# On a crash: an outbox entry repeats the step.
async def _request_change(scope: OperatorScope, body: UserSelector, form: SetOperatorForm) -> None:
    user = await find_user(scope.runtime, body.user)
    if user.bot:
        raise ApiError(INVALID_ACCOUNT_TYPE)
    await log_operator_action(
        scope, "add_operator" if form.operator else "remove_operator", user.id
    )
    async with roll_forward(scope, Step("resend_operator_alerts", {"user_id": user.id})):
        await dispatch(scope.runtime, set_operator, SYSTEM, {"user_id": user.id}, form)
        await resend_alerts(scope.runtime, user.id)


@operation()
async def resend_operator_alerts(scope: SystemScope, user_id: int) -> None:
    """Finish an interrupted change of operators."""
    await resend_alerts(scope.runtime, user_id)


@operation(lock="call")
async def set_operator(scope: SystemUserScope, body: SetOperatorForm) -> None:
    """Add or remove an operator, under the lock of the user's aggregate."""
    runtime, user_id = scope.runtime, int(scope.params["user_id"])
    account = await runtime.metadata.account(user_id) or Account(user_id=user_id)
    if account.disabled == DELETED:
        raise ApiError(ACCOUNT_DISABLED)
    conditions = await protect_last_operator(runtime, user_id) if body.keep_one else []
    revoked = [] if body.operator else await links_created_by(runtime, user_id)
    rows = [*conditions, replace(account, operator=body.operator)]
    me = await render_own_user(runtime, user_id)
    updated = replace(me, operator=body.operator and runtime.settings.console)
    await runtime.commit(
        scope.aggregate, delete=revoked, events=[UserUpdate(user_id, updated)], store_only=rows
    )
