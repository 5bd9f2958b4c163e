"""Account recovery: the operator removes lost login methods, or gets an intruder out."""

from typing import Annotated

from msgspec import Meta, Struct
from msgspec.structs import astuple

from hearth.actions.operator.account_review import load_review
from hearth.actions.operator.operator_log import get_operator_id, log_operator_action
from hearth.actions.operator.provisioning import (
    UserSelector,
    find_user,
    notify_password_reset,
    require_existing,
)
from hearth.actions.users.auth.history import build_security_event, load_history
from hearth.actions.users.auth.one_time_links import OPERATOR_RESET_KIND, create_one_time_link
from hearth.actions.users.auth.recovery import commit_recovery
from hearth.actions.users.auth.revocation import plan_revocation
from hearth.core.errors import INVALID_ACCOUNT_TYPE, ApiError, invalid_form
from hearth.core.ids import created_ms
from hearth.core.operations import SYSTEM, operation
from hearth.core.serialization import Snowflake
from hearth.core.users.auth.access import SIGNUP_PERIOD_MS, Access, Trigger
from hearth.core.users.auth.security import ReviewItem, SecurityEventObject
from hearth.runtime.dispatch import dispatch
from hearth.runtime.scopes import OperatorScope, SystemUserScope


class LoginRemovalForm(Struct):
    """The login methods to remove from an account. The recovery key goes with any first factor."""

    passkeys: bool = False
    identities: bool = False
    second_factor: bool = False
    password: bool = False
    """Also removes the email address, which could be used to reset the password."""

    def chosen(self) -> set[Access]:
        """Return the kinds of access that these methods stand for."""
        chosen: set[Access] = set()
        if self.passkeys:
            chosen |= {Access.PASSKEY, Access.RECOVERY_KEY}
        if self.identities:
            chosen |= {Access.IDENTITY, Access.RECOVERY_KEY}
        if self.second_factor:
            chosen |= {Access.SECOND_FACTOR, Access.BACKUP_CODE}
        if self.password:
            chosen |= {Access.PASSWORD, Access.RECOVERY_KEY, Access.EMAIL, Access.FORMER_EMAIL}
        return chosen


class AccountRecoveryForm(UserSelector):
    """A user, and the login methods to remove."""

    remove: LoginRemovalForm


class RecoveredAccount(Struct):
    """A link that sets the password, what has ended, and what is left to review.

    The console gets no link on a server that requires single sign-on.
    """

    link: str | None
    ended: list[ReviewItem]
    items: list[ReviewItem]


class UserHistoryForm(UserSelector):
    """A user, and a page of their security history."""

    before: Snowflake | None = None
    limit: Annotated[int, Meta(ge=1, le=1000)] = 50


class UserHistory(Struct):
    """Logins and changes to the ways into an account, newest first."""

    events: list[SecurityEventObject]


# On a crash: the effect is that of a lost response.
@operation()
async def recover_user(scope: OperatorScope, body: AccountRecoveryForm) -> RecoveredAccount:
    """Remove a user's login methods or second factor, their sessions, and what is recent.

    Return a password reset link, so that the user can still log in.
    """
    params = {"user_id": await _begin_recovery(scope, "recover_user", body.user)}
    ended = await dispatch(scope.runtime, remove_ways_in, SYSTEM, params, body.remove)
    return await _finish_recovery(scope, params["user_id"], ended)


# On a crash: the effect is that of a lost response.
@operation()
async def secure_user(scope: OperatorScope, body: UserSelector) -> RecoveredAccount:
    """End all access to an account, and return a password reset link for its owner."""
    params = {"user_id": await _begin_recovery(scope, "secure_user", body.user)}
    ended = await dispatch(scope.runtime, end_all_access, SYSTEM, params)
    return await _finish_recovery(scope, params["user_id"], ended)


async def _begin_recovery(scope: OperatorScope, action: str, name: str) -> int:
    """Log an action, tell the user, and return their ID."""
    user = await find_user(scope.runtime, name)
    if user.bot:
        raise ApiError(INVALID_ACCOUNT_TYPE)
    await require_existing(scope.runtime, user.id)
    if user.id == get_operator_id(scope):  # The session would end before the link is shown.
        raise invalid_form((("user",), "OWN_ACCOUNT", "Change your own account in your settings."))
    await log_operator_action(scope, action, user.id)
    await notify_password_reset(scope, user)  # Before the address is removed.
    return user.id


async def _finish_recovery(
    scope: OperatorScope, user_id: int, ended: list[ReviewItem]
) -> RecoveredAccount:
    runtime, operator_id = scope.runtime, get_operator_id(scope)
    link = None
    if not (operator_id and runtime.settings.sso_only):
        link = await create_one_time_link(
            runtime, OPERATOR_RESET_KIND, user_id, creator_id=operator_id
        )
    return RecoveredAccount(link, ended, await load_review(runtime, user_id, session_id=None))


@operation(lock="call")
async def remove_ways_in(scope: SystemUserScope, body: LoginRemovalForm) -> list[ReviewItem]:
    """Remove login methods and end all sessions. Removing them all also secures the account.

    Return what has ended.
    """
    trigger = Trigger.RECOVERY
    trusts_signup = True
    if all(astuple(body)):
        trigger = Trigger.SECURE
        trusts_signup = _is_past_signup(scope)
    plan = await plan_revocation(scope, trigger, chosen=body.chosen(), trusts_signup=trusts_signup)
    plan.record(await build_security_event(scope, "operator_action", "recover", is_quiet=True))
    await commit_recovery(plan, sets_password=False)
    return plan.ended_items()


@operation(lock="call")
async def end_all_access(scope: SystemUserScope) -> list[ReviewItem]:
    """Secure an account under its user's lock, and return what has ended."""
    plan = await plan_revocation(scope, Trigger.SECURE, trusts_signup=_is_past_signup(scope))
    plan.record(await build_security_event(scope, "operator_action", "secure", is_quiet=True))
    await commit_recovery(plan, sets_password=False)
    return plan.ended_items()


def _is_past_signup(scope: SystemUserScope) -> bool:
    """Return whether the first day is over. Until then, a thief may be using the first session."""
    return scope.runtime.wall_ms() - created_ms(scope.aggregate.id) >= SIGNUP_PERIOD_MS


@operation()
async def list_user_history(scope: OperatorScope, body: UserHistoryForm) -> UserHistory:
    """List a user's logins and changes to their login methods of the last 90 days."""
    user = await find_user(scope.runtime, body.user)
    return UserHistory(await load_history(scope.runtime, user.id, body.before, body.limit))
