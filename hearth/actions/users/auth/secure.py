"""Securing an account: one step that ends all other access, and sets a new way to log in."""

import hashlib

from hearth.actions.users.auth import tickets
from hearth.actions.users.auth.history import build_security_event
from hearth.actions.users.auth.login import reauthenticate
from hearth.actions.users.auth.login_methods import identity_object, passkey_domain
from hearth.actions.users.auth.passwords import make_credential, match_credential
from hearth.actions.users.auth.recovery import commit_recovery, renew_backup_codes
from hearth.actions.users.auth.recovery_keys import generate_recovery_key
from hearth.actions.users.auth.revocation import plan_revocation
from hearth.actions.users.auth.tokens import require_local_logins
from hearth.core.errors import invalid_form
from hearth.core.ids import created_ms
from hearth.core.operations import operation
from hearth.core.users.auth.access import Access, Trigger, is_from_signup
from hearth.core.users.auth.security import SecureAccountForm, SecuredAccountObject
from hearth.runtime.scopes import HumanScope

MAX_PASSKEY_IDLE_MS = 2 * tickets.PROOF_TTL_S * 1000
"""A passkey that has given the proof was used more recently than this."""


@operation("POST", "/users/@me/security/secure", lock="call", per_session=True, extension=True)
async def secure_my_account(scope: HumanScope, body: SecureAccountForm) -> SecuredAccountObject:
    """End all other access to the caller's account, and return a new token.

    Afterward, only the new password and the kept method log in. Bots keep running, unless their
    token or secret is less than 30 days old.
    """
    runtime, user_id = scope.runtime, scope.caller.user_id
    await reauthenticate(scope, body.password)
    keeps_passkey = await _require_way_in(scope, body)
    credential = None
    if body.new_password is not None:
        credential = await make_credential(user_id, body.new_password)

    token = await tickets.require_active_session(scope)
    # The first session that secures its first day must suspect a thief's copy of itself.
    doubts_itself = is_from_signup(user_id, token.session, runtime.wall_ms())
    plan = await plan_revocation(
        scope,
        Trigger.SECURE,
        keep_method_id=body.keep_method_id,
        trusts_signup=not doubts_itself,
        held_since_ms=created_ms(token.session),
    )
    new_hash = hashlib.sha256(plan.new_token.encode()).digest()
    result = SecuredAccountObject(
        token=plan.new_token,
        proof=tickets.issue_proof(scope, new_hash).proof,
        ended=plan.ended_items(),
    )
    if credential is not None:
        plan.store.append(credential)
    elif keeps_passkey:
        result.recovery_key, key = generate_recovery_key(runtime, user_id)
        plan.store.append(key)
    address = plan.find(Access.EMAIL)
    is_owners = address is not None and address.is_known_to_be_owners(
        user_id, token.session, runtime.wall_ms()
    )
    result.backup_codes = await renew_backup_codes(plan)
    plan.record(await build_security_event(scope, "secured"))
    await commit_recovery(plan, sets_password=credential is not None, offers_take_back=is_owners)
    return result


async def _require_way_in(scope: HumanScope, body: SecureAccountForm) -> bool:
    """Reject a request that would lock the caller out. Return whether it keeps a passkey."""
    runtime, user_id = scope.runtime, scope.caller.user_id
    if body.new_password is not None:
        require_local_logins(runtime)
        if await match_credential(body.new_password, await runtime.metadata.credential(user_id)):
            message = "Choose a password that differs from the current one."
            raise invalid_form((("new_password",), "PASSWORD_UNCHANGED", message))
    if body.keep_method_id is None:
        if body.new_password is None:
            raise invalid_form((("new_password",), "BASE_TYPE_REQUIRED", "This field is required"))
        return False
    if tickets.is_valid_proof(scope, body.password):
        for passkey in await runtime.metadata.passkeys(user_id):
            if passkey.id != body.keep_method_id:
                continue
            # All other methods end, so keeping a passkey that doesn't work would lock the user out.
            is_at_hand = runtime.wall_ms() - (passkey.used_at_ms or 0) < MAX_PASSKEY_IDLE_MS
            if is_at_hand and passkey.domain == passkey_domain(runtime):
                require_local_logins(runtime)
                return True
        for identity in await runtime.metadata.identities(user_id):
            if identity.id == body.keep_method_id and identity_object(runtime, identity).provider:
                return False
    message = "Confirm with the passkey or provider that you want to keep."
    raise invalid_form((("keep_method_id",), "METHOD_NOT_PROVEN", message))
