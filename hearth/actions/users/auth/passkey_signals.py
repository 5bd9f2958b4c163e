"""Tells clients which passkeys a device may delete, for WebAuthn's signal methods.

A deleted private key is gone for good, so it isn't enough that this server doesn't know a passkey.
"""

from hearth.actions.users.auth import passkey_protocol
from hearth.actions.users.auth.passkey_protocol import InvalidCredentialError
from hearth.core.operations import operation
from hearth.core.rate_limits import Rate
from hearth.core.users.auth.login_methods import base64url
from hearth.core.users.auth.passkey_signals import (
    PasskeyCheck,
    PasskeySignalsObject,
    PasskeyStatusObject,
)
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import HumanScope, PublicScope


@operation("GET", "/users/@me/passkey-signals", extension=True)
async def get_passkey_signals(scope: HumanScope) -> PasskeySignalsObject:
    """Return the caller's names and passkeys, with which a client updates its device."""
    runtime, caller_id = scope.runtime, scope.caller.user_id
    await runtime.load_users([caller_id])
    user = runtime.user(caller_id)
    site = passkey_protocol.relying_party(runtime.settings.origin)
    passkeys = await runtime.metadata.passkeys(caller_id)
    credential_ids = [base64url(passkey.credential_id) for passkey in passkeys]
    return PasskeySignalsObject(
        origin=None if site is None else site.origin,
        user_handle=base64url(passkey_protocol.user_handle(caller_id)),
        name=user.username,
        display_name=user.global_name or user.username,
        credential_ids=None if await runtime.metadata.has_doubt() else credential_ids,
    )


@operation(
    "POST", "/auth/passwordless/check", rate=Rate(20, per=60), runs_on="any_leader", extension=True
)
async def check_passkey(scope: PublicScope, body: PasskeyCheck) -> PasskeyStatusObject:
    """Return whether the device may delete the passkey of a rejected request."""
    try:
        return PasskeyStatusObject(obsolete=await _is_obsolete(scope.runtime, body.credential))
    except InvalidCredentialError:
        return PasskeyStatusObject(obsolete=False)


async def _is_obsolete(runtime: Runtime, response: str) -> bool:
    metadata = runtime.metadata
    # A browser or a proxy may have sent the request twice, and only the second was rejected.
    if await metadata.passkey(passkey_protocol.parse_credential_id(response)) is not None:
        return False
    if passkey_protocol.is_registration(response):
        return True
    # An unknown user belongs to another server on this domain, or to data that awaits its restore.
    if not await metadata.users([passkey_protocol.parse_user_id(response)]):
        return False
    return not await metadata.has_doubt()
