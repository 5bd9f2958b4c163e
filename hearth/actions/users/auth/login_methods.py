"""A user's login methods: password, passkeys and SSO. The last one cannot be removed."""

from msgspec import UNSET

from hearth.actions.users.auth.passkey_protocol import relying_party
from hearth.actions.users.auth.recovery_keys import KEY_TTL_MS, load_recovery_keys
from hearth.core.errors import invalid_form
from hearth.core.ids import created_ms
from hearth.core.operations import operation
from hearth.core.serialization import timestamp
from hearth.core.users.auth.login_methods import (
    RESTORED,
    IdentityObject,
    LoginMethodsObject,
    OperatorResetObject,
    SsoIdentity,
    passkey_object,
)
from hearth.core.users.auth.sso_policy import SsoPolicy
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import HumanScope

MAX_LISTED_RESETS = 20
"""How many operator-created reset links a user is shown."""


@operation("GET", "/users/@me/ways-in", name="get_ways_in", per_session=True, extension=True)
async def get_login_methods(scope: HumanScope) -> LoginMethodsObject:
    """Return whether the caller has a password, their passkeys, and their linked accounts."""
    return await load_login_methods(scope.runtime, scope.caller.user_id)


async def load_login_methods(runtime: Runtime, user_id: int) -> LoginMethodsObject:
    """Return a user's login methods, including those that no longer work."""
    metadata, domain = runtime.metadata, passkey_domain(runtime)
    credential = await metadata.credential(user_id)
    resets = await metadata.console_resets(user_id, MAX_LISTED_RESETS)
    await runtime.load_users({reset.person_id for reset in resets})
    rendered = [
        OperatorResetObject(runtime.user(e.person_id).username, timestamp(e.at_ms)) for e in resets
    ]
    keys = await load_recovery_keys(runtime, user_id)
    # The first keys have no date.
    key_created_ms = max((key.expires_at_ms - KEY_TTL_MS for key in keys), default=0)
    return LoginMethodsObject(
        password=credential is not None and credential.password_hash != "",
        passkeys=[passkey_object(item, domain) for item in await metadata.passkeys(user_id)],
        identities=[identity_object(runtime, item) for item in await metadata.identities(user_id)],
        operator_resets=rendered or UNSET,
        recovery_key=bool(keys),
        recovery_key_created_at=timestamp(key_created_ms) if key_created_ms else UNSET,
    )


async def require_other_login_method(runtime: Runtime, user_id: int, without: int) -> None:
    """Raise unless a working login method remains after removing the one with ID `without`.

    The caller must hold the user's lock.
    """
    methods = await load_login_methods(runtime, user_id)
    working = {passkey.id for passkey in methods.passkeys if passkey.usable}
    working |= {identity.id for identity in methods.identities if identity.provider is not None}
    if not methods.password and not working - {str(without)}:
        message = "This is your only login method. Set a password or add a passkey first."
        raise invalid_form((("id",), "LAST_WAY_IN", message))


def passkey_domain(runtime: Runtime) -> str | None:
    """Return the domain of this server's passkeys, or None if it can have none."""
    site = relying_party(runtime.settings.origin)
    return None if site is None else site.domain


def identity_object(runtime: Runtime, identity: SsoIdentity) -> IdentityObject:
    """Return a linked account as its owner sees it."""
    ids = [
        id
        for id, provider in runtime.auth.sso_providers.items()
        if provider.issuer == identity.issuer
    ]
    policy = runtime.auth.sso_providers[ids[0]].policy if ids else SsoPolicy()
    since_ms = identity.unconfirmed_since_ms if policy.recheck_s else None
    # Without refresh tokens, every login starts a grace period, and so does one failed request.
    # Ask right away only after a restore, or once a second request has failed.
    is_due = since_ms is not None and (
        identity.sent_at_ms == RESTORED
        or (identity.sent_at_ms or 0) > since_ms
        or runtime.wall_ms() >= since_ms + policy.grace_ms // 4
    )
    return IdentityObject(
        id=str(identity.id),
        provider=ids[0] if ids else None,
        issuer=identity.issuer,
        subject=identity.subject,
        created_at=timestamp(created_ms(identity.id)),
        managed=bool(policy.recheck_s or (ids and runtime.settings.sso_only)),
        confirm_by=timestamp(since_ms + policy.grace_ms) if since_ms and is_due else None,
    )
