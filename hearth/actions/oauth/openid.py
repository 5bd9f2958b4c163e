"""The OpenID Connect provider: discovery, signing keys, ID tokens and claims."""

import asyncio
import base64
from contextlib import suppress
from typing import TYPE_CHECKING, Any

import msgspec

from hearth.actions.oauth.authorizations import BearerScope
from hearth.actions.users.users import render_own_user
from hearth.core.encryption import keyed_hash, unseal
from hearth.core.oauth.models import (
    OAUTH_SCOPES,
    AccessToken,
    KeyObject,
    KeysObject,
    SigningKey,
    UserInfoObject,
)
from hearth.core.operations import operation
from hearth.core.ports.errors import ConflictError
from hearth.core.ports.preconditions import Insert
from hearth.runtime.oauth import hash_secret
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import PublicScope

if TYPE_CHECKING:
    from joserfc.jwk import RSAKey

ID_TOKEN_TTL_S = 3600

_KEY_PURPOSE = "key for ID tokens"


def build_discovery_document(origin: str) -> dict[str, Any]:
    """Return the OpenID Connect discovery document."""
    api = f"{origin}/api/oauth2"
    methods = ["client_secret_basic", "client_secret_post", "none"]
    return {
        "issuer": origin,
        "authorization_endpoint": f"{origin}/oauth2/authorize",
        "token_endpoint": f"{api}/token",
        "revocation_endpoint": f"{api}/token/revoke",
        "userinfo_endpoint": f"{api}/userinfo",
        "jwks_uri": f"{api}/keys",
        "scopes_supported": OAUTH_SCOPES,
        "claims_supported": UserInfoObject.__struct_fields__,
        "response_types_supported": ["code"],
        "response_modes_supported": ["query"],
        "grant_types_supported": ["authorization_code", "refresh_token", "client_credentials"],
        "subject_types_supported": ["public"],
        "id_token_signing_alg_values_supported": ["RS256"],
        "code_challenge_methods_supported": ["S256"],
        "token_endpoint_auth_methods_supported": methods,
        "revocation_endpoint_auth_methods_supported": methods,
        "request_uri_parameter_supported": False,
    }


@operation("GET", "/oauth2/keys", runs_on="any_leader")
async def get_public_keys(scope: PublicScope) -> KeysObject:
    """Return the public key that verifies ID tokens."""
    key = await _get_signing_key(scope.runtime)
    public: dict[str, Any] = dict(key.as_dict(private=False))
    return KeysObject([KeyObject(kid=public["kid"], n=public["n"], e=public["e"])])


@operation("GET", "/oauth2/userinfo", oauth="openid")
async def get_openid_connect_userinfo(scope: BearerScope) -> UserInfoObject:
    """Return the claims about the user that the token's scopes allow."""
    return await _build_claims(scope.runtime, scope.caller.user_id, scope.bearer.scopes)


async def _build_claims(runtime: Runtime, user_id: int, scopes: tuple[str, ...]) -> UserInfoObject:
    user, claims = await render_own_user(runtime, user_id), UserInfoObject(sub=str(user_id))
    if "identify" in scopes or "profile" in scopes:
        claims.preferred_username = user.username
        claims.nickname = user.global_name
        claims.locale = user.locale
        default = f"embed/avatars/{(user_id >> 22) % 6}"
        path = f"avatars/{user_id}/{user.avatar}" if user.avatar else default
        claims.picture = f"{runtime.settings.origin}/cdn/{path}.png"
    if "email" in scopes and user.email:
        claims.email, claims.email_verified = user.email, user.verified
    return claims


async def create_id_token(
    runtime: Runtime, token: AccessToken, access: str, nonce: str | None
) -> str:
    """Return the signed ID token that goes with the access token `access`."""
    from joserfc import jwt  # Few servers need it, and the import is slow.

    now_s = runtime.wall_ms() // 1000
    claims: dict[str, Any] = {
        **msgspec.to_builtins(await _build_claims(runtime, token.user_id, token.scopes)),
        "iss": runtime.settings.origin,
        "aud": str(token.application_id),
        "iat": now_s,
        "exp": now_s + ID_TOKEN_TTL_S,
        "at_hash": base64.urlsafe_b64encode(hash_secret(access)[:16]).rstrip(b"=").decode(),
    }
    if nonce is not None:
        claims["nonce"] = nonce
    key = await _get_signing_key(runtime)
    return jwt.encode({"alg": "RS256", "kid": key.kid}, claims, key)


async def _get_signing_key(runtime: Runtime) -> "RSAKey":
    """Return the ID token signing key, generating it on first use or after a server key change."""
    async with runtime.auth.signing_key_lock:
        while True:
            rows = await runtime.metadata.list_signing_keys()
            for stored in rows:
                der = unseal(runtime.settings.key, _KEY_PURPOSE, stored.private_key)
                if der is not None:
                    return await asyncio.to_thread(_load_key, stored.id, der)
            der = await asyncio.to_thread(_generate_key)
            sealed = runtime.seal(_KEY_PURPOSE, der)
            # Leaders that race derive the same ID, so the database keeps only one of their keys.
            digest = keyed_hash(runtime.settings.key, "signing key ID", b"%d" % len(rows))
            row = SigningKey(id=int.from_bytes(digest[:6]), private_key=sealed)
            with suppress(ConflictError):
                await runtime.write([Insert(row)])


def _generate_key() -> bytes:
    from joserfc.jwk import RSAKey

    return RSAKey.generate_key(2048).as_der(private=True)


def _load_key(id: int, der: bytes) -> "RSAKey":
    from cryptography.hazmat.primitives.asymmetric.rsa import RSAPrivateKey
    from cryptography.hazmat.primitives.serialization import load_der_private_key
    from joserfc.jwk import RSAKey

    # Authenticated decryption proves that we generated the key. Validating it takes 50 ms.
    private = load_der_private_key(der, None, unsafe_skip_rsa_key_validation=True)
    assert isinstance(private, RSAPrivateKey)
    return RSAKey.import_key(private, {"kid": str(id)})
