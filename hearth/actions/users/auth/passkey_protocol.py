"""WebAuthn: the relying party, browser options and response verification.

Importing `webauthn` takes 0.3 s, so the verify functions import it lazily. Run them in a thread.
"""

import json
from base64 import urlsafe_b64decode
from collections.abc import Iterable
from ipaddress import ip_address
from typing import Any, NamedTuple

from yarl import URL

from hearth.core.ids import MAX_ID
from hearth.core.users.auth.login_methods import Passkey, base64url
from hearth.core.users.models import User

CHALLENGE_TTL_S = 600
"""The upper end of the range that WebAuthn recommends, for people who need longer."""

ALGORITHMS = -7, -8, -257
"""The COSE identifiers of ES256, EdDSA and RS256."""

MAX_ID_BYTES = 1023
"""The specification's limit for a credential ID."""


class InvalidCredentialError(Exception):
    """The response is malformed, or is for another challenge, origin or key."""


class StaleCounterError(InvalidCredentialError):
    """A device-bound passkey has signed correctly, but its counter has not increased."""


class RelyingParty(NamedTuple):
    """The server's origin and domain, as browsers report them."""

    origin: str
    domain: str


class RegisteredKey(NamedTuple):
    """The public part of a passkey that was just created."""

    credential_id: bytes
    public_key: bytes
    sign_count: int


def relying_party(origin: str) -> RelyingParty | None:
    """Return the relying party for `origin`, or None if passkeys cannot work there.

    Browsers require HTTPS with a domain, or localhost. Loopback addresses map to localhost.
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
            "id": base64url(user_handle(user.id)),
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
        extensions={"prf": {}},  # A passkey can hold a DM key only if it was created with this.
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


def user_handle(user_id: int) -> bytes:
    """Return the ID under which devices store a user's passkeys."""
    return str(user_id).encode()


def parse_credential_id(response: str) -> bytes:
    """Return the credential ID in a response. Raises `InvalidCredentialError`."""
    try:
        return urlsafe_b64decode(json.loads(response)["rawId"] + "==")
    except (ValueError, TypeError, KeyError, RecursionError) as error:
        raise InvalidCredentialError from error


def is_registration(response: str) -> bool:
    """Return whether a response creates its passkey. Raises `InvalidCredentialError`."""
    try:
        return "attestationObject" in json.loads(response)["response"]
    except (ValueError, TypeError, KeyError, RecursionError) as error:
        raise InvalidCredentialError from error


def parse_user_id(response: str) -> int:
    """Return the user that an unverified assertion names. Raises `InvalidCredentialError`."""
    try:
        user_id = int(urlsafe_b64decode(json.loads(response)["response"]["userHandle"] + "=="))
    except (ValueError, TypeError, KeyError, RecursionError) as error:
        raise InvalidCredentialError from error
    if not 0 < user_id <= MAX_ID:
        raise InvalidCredentialError
    return user_id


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
    except Exception as error:  # The library leaks its parsers' exceptions for malformed input.
        raise InvalidCredentialError from error
    if len(verified.credential_id) > MAX_ID_BYTES:
        raise InvalidCredentialError
    return RegisteredKey(
        verified.credential_id, verified.credential_public_key, verified.sign_count
    )


def verify_assertion(site: RelyingParty, challenge: bytes, response: str, passkey: Passkey) -> int:
    """Verify an assertion and return the signature count to store.

    Raises `InvalidCredentialError`, or its subclass `StaleCounterError`.
    """
    from webauthn import verify_authentication_response
    from webauthn.helpers import parse_authentication_credential_json
    from webauthn.helpers.structs import CredentialDeviceType

    try:
        credential = parse_authentication_credential_json(response)
        verified = verify_authentication_response(
            credential=credential,
            expected_challenge=challenge,
            expected_rp_id=site.domain,
            expected_origin=site.origin,
            credential_public_key=passkey.public_key,
            credential_current_sign_count=0,  # Checked below, once the flags are verified.
            require_user_verification=True,
        )
    except Exception as error:  # As in `verify_registration`.
        raise InvalidCredentialError from error
    if credential.response.user_handle not in (None, b"", user_handle(passkey.user_id)):
        raise InvalidCredentialError
    if verified.credential_device_type is CredentialDeviceType.MULTI_DEVICE:
        # The copies of a synced passkey share no counter, and some don't report that it is synced.
        return 0
    if passkey.sign_count and verified.new_sign_count <= passkey.sign_count:
        raise StaleCounterError
    return verified.new_sign_count
