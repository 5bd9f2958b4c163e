"""Turns a guest into a member, by an ordinary registration that keeps their ID and name."""

from msgspec.structs import replace

from hearth.actions.users.auth.passwords import make_credential
from hearth.actions.users.auth.registration import (
    admit_signup,
    complete_registration,
    new_user,
    username_taken_error,
)
from hearth.actions.users.auth.tickets import require_active_session
from hearth.actions.users.guests.removal import remove_guest
from hearth.core.errors import INVALID_ACCOUNT_TYPE, ApiError
from hearth.core.operations import SYSTEM, operation
from hearth.core.ports.errors import ConflictError
from hearth.core.users.auth.models import NewAccountObject, RegisterForm, StayForm, password_problem
from hearth.runtime.dispatch import dispatch
from hearth.runtime.scopes import HumanScope


# On a crash: a job repeats the step.
@operation("POST", "/users/@me/membership", lock="call", guests=True, extension=True)
async def stay_as_member(scope: HumanScope, body: StayForm) -> NewAccountObject:
    """Register the calling guest with an ordinary invite. They keep their ID, name and messages."""
    runtime, user_id = scope.runtime, scope.caller.user_id
    visit = await runtime.metadata.get_guest_visit(user_id)
    if visit is None:
        raise ApiError(INVALID_ACCOUNT_TYPE)
    form = RegisterForm(username=body.username, password=body.password, invite=body.invite)
    await admit_signup(scope, form)
    await runtime.load_users([user_id])
    name = runtime.user(user_id).global_name
    user = await new_user(runtime, body.username, name, password_problem(body.password))
    user = replace(user, id=user_id)
    credential = await make_credential(user_id, body.password)
    token = await require_active_session(scope)
    # The visit's row stays until the invite is used. If a later step fails, the account has no way
    # to log in, and is deleted like that of any guest who has left.
    try:
        await runtime.commit(scope.aggregate, save=[user], delete=[token])
    except ConflictError as error:
        raise username_taken_error() from error
    params = {"guild_id": visit.guild_id, "user_id": user_id}
    await dispatch(runtime, remove_guest, SYSTEM, params)
    return await complete_registration(
        scope, user, [credential], form, None, is_local=True, delete=[visit]
    )
