"""The rules of WebAuthn: where passkeys work, the options for browsers, and checks of answers.

The library `webauthn` takes 0.3 s to load, so the two checks import it. Run them in a thread.
"""

import json
from base64 import urlsafe_b64decode
from collections.abc import Iterable
from ipaddress import ip_address
from typing import Any, NamedTuple

from yarl import URL

from hearth.core.users.auth.login_methods import Passkey, base64url
from hearth.core.users.models import User

CHALLENGE_TTL_S = 300
"""Time in which a passkey must answer a challenge."""

ALGORITHMS = -7, -8, -257
"""ES256, EdDSA and RS256, by their numbers in COSE."""

MAX_ID_BYTES = 1023
"""Maximum length of the ID of a credential, as the standard has it."""


class InvalidCredentialError(Exception):
    """The answer is malformed, or belongs to another challenge, site or key."""


class RelyingParty(NamedTuple):
    """The place where the passkeys of a server work, in the form that browsers report."""

    origin: str
    domain: str


class RegisteredKey(NamedTuple):
    """The public part of a passkey that was just created."""

    credential_id: bytes
    public_key: bytes
    sign_count: int


def relying_party(origin: str) -> RelyingParty | None:
    """Return the site of a server at `origin`, or None if browsers have no passkeys there.

    Browsers need a domain with HTTPS, or localhost. A server on this machine has that name too.
    """
    try:
        url = URL(origin)
        host = url.raw_host or ""
    except ValueError:
        return None
    try:
        ip = ip_address(host)
    except ValueError:
        pass
    else:
        if not (ip.is_loopback or ip.is_unspecified):
            return None
        host = "localhost"
    if url.scheme != "https" and host.rpartition(".")[2] != "localhost":
        return None
    port = "" if url.is_default_port() else f":{url.port}"
    return RelyingParty(f"{url.scheme}://{host}{port}", host)


def creation_options(
    site: RelyingParty, server: str, challenge: bytes, user: User, existing: Iterable[Passkey]
) -> str:
    """Return the options that create a passkey on a device that has none of the `existing` ones."""
    return _encode_options(
        challenge,
        rp={"id": site.domain, "name": server},
        user={
            "id": base64url(_user_handle(user.id)),
            "name": user.username,
            "displayName": user.global_name or user.username,
        },
        pubKeyCredParams=[{"type": "public-key", "alg": algorithm} for algorithm in ALGORITHMS],
        excludeCredentials=_credential_descriptors(existing),
        authenticatorSelection={
            "residentKey": "required",
            "requireResidentKey": True,
            "userVerification": "required",
        },
        attestation="none",
    )


def request_options(site: RelyingParty, challenge: bytes, allowed: Iterable[Passkey] = ()) -> str:
    """Return the options that ask for one of the `allowed` passkeys, or for any of this site."""
    return _encode_options(
        challenge,
        rpId=site.domain,
        allowCredentials=_credential_descriptors(allowed),
        userVerification="required",
    )


def _encode_options(challenge: bytes, **fields: Any) -> str:
    options = {"challenge": base64url(challenge), "timeout": CHALLENGE_TTL_S * 1000, **fields}
    return json.dumps({"publicKey": options})


def _credential_descriptors(passkeys: Iterable[Passkey]) -> list[dict[str, str]]:
    return [{"type": "public-key", "id": base64url(passkey.credential_id)} for passkey in passkeys]


def _user_handle(user_id: int) -> bytes:
    return str(user_id).encode()


def parse_credential_id(response: str) -> bytes:
    """Return the ID of the passkey that an answer names. Raises `InvalidCredentialError`."""
    try:
        return urlsafe_b64decode(json.loads(response)["rawId"] + "==")
    except (ValueError, TypeError, KeyError, RecursionError) as error:
        raise InvalidCredentialError from error


def verify_registration(site: RelyingParty, challenge: bytes, response: str) -> RegisteredKey:
    """Return the passkey that a browser has created. Raises `InvalidCredentialError`."""
    from webauthn import verify_registration_response
    from webauthn.helpers.cose import COSEAlgorithmIdentifier

    try:
        verified = verify_registration_response(
            credential=response,
            expected_challenge=challenge,
            expected_rp_id=site.domain,
            expected_origin=site.origin,
            require_user_verification=True,
            supported_pub_key_algs=[COSEAlgorithmIdentifier(algorithm) for algorithm in ALGORITHMS],
        )
    except Exception as error:  # For malformed input, the library passes on errors of its parsers.
        raise InvalidCredentialError from error
    if len(verified.credential_id) > MAX_ID_BYTES:
        raise InvalidCredentialError
    return RegisteredKey(
        verified.credential_id, verified.credential_public_key, verified.sign_count
    )


def verify_assertion(site: RelyingParty, challenge: bytes, response: str, passkey: Passkey) -> int:
    """Return the new count of a passkey that has signed a challenge.

    Raises `InvalidCredentialError`.
    """
    from webauthn import verify_authentication_response
    from webauthn.helpers import parse_authentication_credential_json

    try:
        credential = parse_authentication_credential_json(response)
        verified = verify_authentication_response(
            credential=credential,
            expected_challenge=challenge,
            expected_rp_id=site.domain,
            expected_origin=site.origin,
            credential_public_key=passkey.public_key,
            credential_current_sign_count=passkey.sign_count,
            require_user_verification=True,
        )
    except Exception as error:  # As in `verify_registration`.
        raise InvalidCredentialError from error
    if credential.response.user_handle not in (None, b"", _user_handle(passkey.user_id)):
        raise InvalidCredentialError
    return verified.new_sign_count
