"""Account recovery: the operator removes lost or compromised login methods."""

from msgspec import Struct

from hearth.actions.messages.scheduled import hold_scheduled
from hearth.actions.operator.operator_log import get_operator_id, log_operator_action
from hearth.actions.operator.provisioning import (
    CreatedLink,
    UserSelector,
    find_user,
    notify_password_reset,
)
from hearth.actions.users.auth.recovery_keys import load_recovery_keys
from hearth.actions.users.auth.registration import (
    create_one_time_link,
    emailed_reset_links,
    links_created_by,
)
from hearth.actions.users.auth.revoked_sessions import revocation_rows
from hearth.core.commits import Entity
from hearth.core.errors import INVALID_ACCOUNT_TYPE, ApiError, invalid_form
from hearth.core.operations import SYSTEM, operation
from hearth.core.users.models import Credential
from hearth.runtime.dispatch import dispatch
from hearth.runtime.scopes import OperatorScope, SystemUserScope


class LoginRemovalForm(Struct):
    """The login methods to remove from an account. The recovery key goes with any first factor."""

    passkeys: bool = False
    identities: bool = False
    second_factor: bool = False
    password: bool = False
    """Also removes the email address, which could be used to reset the password."""


class AccountRecoveryForm(UserSelector):
    """A user, and the login methods to remove."""

    remove: LoginRemovalForm


# On a crash: the effect is that of a lost response.
@operation(name="recover_user")
async def recover_user(scope: OperatorScope, body: AccountRecoveryForm) -> CreatedLink:
    """Remove a user's login methods or second factor, and end their sessions.

    Return a password reset link, so that the user can still log in.
    """
    runtime = scope.runtime
    user = await find_user(runtime, body.user)
    if user.bot:
        raise ApiError(INVALID_ACCOUNT_TYPE)
    if user.id == get_operator_id(
        scope
    ):  # The session would end before the console shows the link.
        raise invalid_form((("user",), "OWN_ACCOUNT", "Change your own account in your settings."))
    await log_operator_action(scope, "recover_user", user.id)
    await notify_password_reset(scope, user)  # Before the address is removed.
    await dispatch(runtime, remove_ways_in, SYSTEM, {"user_id": user.id}, body.remove)
    return CreatedLink(
        await create_one_time_link(runtime, "reset", user.id, creator_id=get_operator_id(scope))
    )


@operation(name="remove_ways_in", commits=True)
async def remove_ways_in(scope: SystemUserScope, body: LoginRemovalForm) -> None:
    """Remove login methods and end all sessions, under the user's aggregate lock."""
    runtime, user_id = scope.runtime, int(scope.params["user_id"])
    metadata = runtime.metadata
    tokens = await metadata.user_tokens(user_id)
    deleted: list[Entity] = [*tokens, *await metadata.list_authorizations(user_id)]
    deleted += await links_created_by(runtime, user_id)
    if body.passkeys:
        deleted += await metadata.passkeys(user_id)
    if body.identities:
        deleted += await metadata.identities(user_id)
    if body.password or body.passkeys or body.identities:
        # An intruder with that login method could have replaced the key.
        deleted += await load_recovery_keys(runtime, user_id)
    if body.second_factor and (factor := await metadata.second_factor(user_id)) is not None:
        deleted += [factor, *await metadata.recovery_codes(user_id)]
    extra_rows: list[Entity] = [*revocation_rows(runtime, tokens)]
    if body.password and await metadata.credential(user_id) is not None:
        extra_rows.append(Credential(user_id=user_id, password_hash=""))
        deleted += await emailed_reset_links(runtime, user_id)
        if (address := await metadata.get_email_address(user_id)) is not None:
            deleted.append(address)
    held, events = await hold_scheduled(runtime, user_id, {})
    await runtime.commit(scope.aggregate, [], deleted, events, [*extra_rows, *held])
