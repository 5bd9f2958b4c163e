"""Accounts without a password: signing up with a passkey, and replacing the recovery key.

The first call of a signup stores nothing, so a canceled prompt costs no name and no invite.
"""

import secrets

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.users.auth import passkey_protocol, tickets
from hearth.actions.users.auth.history import build_security_event
from hearth.actions.users.auth.login import reauthenticate
from hearth.actions.users.auth.passkey_protocol import CHALLENGE_TTL_S
from hearth.actions.users.auth.passkeys import (
    CHALLENGE_BYTES,
    require_relying_party,
    verify_new_passkey,
)
from hearth.actions.users.auth.recovery_keys import generate_recovery_key, load_recovery_keys
from hearth.actions.users.auth.registration import admit_signup, complete_registration, new_user
from hearth.actions.users.auth.security_emails import security_email_steps
from hearth.actions.users.auth.tokens import require_local_logins
from hearth.core.errors import invalid_form
from hearth.core.operations import operation
from hearth.core.rate_limits import Rate
from hearth.core.users.auth.login_methods import (
    ChallengeObject,
    PasskeyAccountObject,
    PasskeyRegister,
    PasskeySignupStart,
    RecoveryKeyObject,
)
from hearth.core.users.auth.models import PasswordForm
from hearth.core.users.models import Credential
from hearth.runtime.scopes import HumanScope, PublicScope

SIGNUP_PURPOSE = "passkey signup"


class PasskeySignupTicket(Struct, kw_only=True):
    """The account for which a browser creates a passkey. The passkey holds its ID and name."""

    challenge: bytes
    user_id: int
    username: str


@operation("POST", "/auth/passwordless/register/start", runs_on="any_leader", extension=True)
async def start_passkey_signup(scope: PublicScope, body: PasskeySignupStart) -> ChallengeObject:
    """Return a challenge for a new account's passkey, if registration allows the account."""
    runtime = scope.runtime
    await admit_signup(scope, body, SIGNUP_PURPOSE)
    site = require_relying_party(runtime)
    user = await new_user(runtime, body.username, body.global_name)
    challenge = secrets.token_bytes(CHALLENGE_BYTES)
    signup = PasskeySignupTicket(challenge=challenge, user_id=user.id, username=user.username)
    return ChallengeObject(
        ticket=tickets.issue(runtime, SIGNUP_PURPOSE, signup, CHALLENGE_TTL_S),
        challenge=passkey_protocol.creation_options(
            site, runtime.settings.name, challenge, user, ()
        ),
    )


@operation("POST", "/auth/passwordless/register", runs_on="any_leader", extension=True)
async def register_with_passkey(scope: PublicScope, body: PasskeyRegister) -> PasskeyAccountObject:
    """Create an account that has a passkey and a recovery key instead of a password."""
    runtime = scope.runtime
    claim, is_local = await admit_signup(scope, body)
    signup = tickets.redeem(runtime, SIGNUP_PURPOSE, body.ticket, PasskeySignupTicket)
    user = replace(await new_user(runtime, signup.username, body.global_name), id=signup.user_id)
    passkey = await verify_new_passkey(
        runtime, user.id, signup.challenge, body.credential, body.name
    )
    # The ticket fixes the user ID, so a second use would overwrite the account.
    await tickets.spend(runtime, signup.challenge.hex(), CHALLENGE_TTL_S)
    key, key_row = generate_recovery_key(runtime, user.id)
    rows = [Credential(user_id=user.id, password_hash=""), passkey, key_row]
    account = await complete_registration(scope, user, rows, body, claim, is_local=is_local)
    return PasskeyAccountObject(token=account.token, recovery_key=key)


@operation("POST", "/users/@me/recovery-key", lock="call", rate=Rate(10, per=60), extension=True)
async def create_recovery_key(scope: HumanScope, body: PasswordForm) -> RecoveryKeyObject:
    """Replace the recovery key of an account that has no password. It is shown only once."""
    runtime, caller_id = scope.runtime, scope.caller.user_id
    require_local_logins(runtime)
    await reauthenticate(scope, body.password)
    credential = await runtime.metadata.credential(caller_id)
    if credential is None or credential.password_hash:
        message = "Only accounts without a password have a recovery key."
        raise invalid_form((("password",), "HAS_PASSWORD", message))
    key, row = generate_recovery_key(runtime, caller_id)
    old = await load_recovery_keys(runtime, caller_id)
    event = await build_security_event(scope, "recovery_key_created")
    await runtime.commit(
        scope.aggregate,
        delete=old,
        events=[event],
        store_only=[row, event.row],
        then=security_email_steps(scope, caller_id, "login method"),
    )
    return RecoveryKeyObject(recovery_key=key)
