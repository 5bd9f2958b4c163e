"""The rules of WebAuthn: where passkeys work, the options for browsers, and checks of answers.

The library `webauthn` takes 0.3 s to load, so the two checks import it. Run them in a thread.
"""

import json
from base64 import urlsafe_b64decode
from collections.abc import Iterable
from ipaddress import ip_address
from typing import Any, NamedTuple

from yarl import URL

from hearth.core.models.sign_in import Passkey, base64url
from hearth.core.models.users import User

CHALLENGE_S = 300
"""Time in which a passkey must answer a challenge."""

ALGORITHMS = -7, -8, -257
"""ES256, EdDSA and RS256, by their numbers in COSE."""

MAX_ID_BYTES = 1023
"""Maximum length of the ID of a credential, as the standard has it."""


class InvalidAnswer(Exception):
    """The answer is malformed, or belongs to another challenge, site or key."""


class Site(NamedTuple):
    """The place where the passkeys of a server work, in the form that browsers report."""

    origin: str
    domain: str


class NewKey(NamedTuple):
    """The public part of a passkey that was just created."""

    credential_id: bytes
    public_key: bytes
    sign_count: int


def site_of(origin: str) -> Site | None:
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
    return Site(f"{url.scheme}://{host}{port}", host)


def creation_options(
    site: Site, server: str, challenge: bytes, user: User, known: Iterable[Passkey]
) -> str:
    """Return the options that create a passkey on a device that has none of the `known` ones."""
    return _options(
        challenge,
        rp={"id": site.domain, "name": server},
        user={
            "id": base64url(_handle(user.id)),
            "name": user.username,
            "displayName": user.global_name or user.username,
        },
        pubKeyCredParams=[{"type": "public-key", "alg": each} for each in ALGORITHMS],
        excludeCredentials=_listed(known),
        authenticatorSelection={
            "residentKey": "required",
            "requireResidentKey": True,
            "userVerification": "required",
        },
        attestation="none",
    )


def request_options(site: Site, challenge: bytes, allowed: Iterable[Passkey] = ()) -> str:
    """Return the options that ask for one of the `allowed` passkeys, or for any of this site."""
    return _options(
        challenge, rpId=site.domain, allowCredentials=_listed(allowed), userVerification="required"
    )


def _options(challenge: bytes, **more: Any) -> str:
    options = {"challenge": base64url(challenge), "timeout": CHALLENGE_S * 1000, **more}
    return json.dumps({"publicKey": options})


def _listed(passkeys: Iterable[Passkey]) -> list[dict[str, str]]:
    return [{"type": "public-key", "id": base64url(each.credential_id)} for each in passkeys]


def _handle(user_id: int) -> bytes:
    return str(user_id).encode()


def credential_id_in(answer: str) -> bytes:
    """Return the ID of the passkey that an answer names. Raises `InvalidAnswer`."""
    try:
        return urlsafe_b64decode(json.loads(answer)["rawId"] + "==")
    except (ValueError, TypeError, KeyError, RecursionError) as error:
        raise InvalidAnswer from error


def check_creation(site: Site, challenge: bytes, answer: str) -> NewKey:
    """Return the passkey that a browser has created. Raises `InvalidAnswer`."""
    from webauthn import verify_registration_response
    from webauthn.helpers.cose import COSEAlgorithmIdentifier

    try:
        made = verify_registration_response(
            credential=answer,
            expected_challenge=challenge,
            expected_rp_id=site.domain,
            expected_origin=site.origin,
            require_user_verification=True,
            supported_pub_key_algs=[COSEAlgorithmIdentifier(each) for each in ALGORITHMS],
        )
    except Exception as error:  # For malformed input, the library passes on errors of its parsers.
        raise InvalidAnswer from error
    if len(made.credential_id) > MAX_ID_BYTES:
        raise InvalidAnswer
    return NewKey(made.credential_id, made.credential_public_key, made.sign_count)


def check_use(site: Site, challenge: bytes, answer: str, passkey: Passkey) -> int:
    """Return the new count of a passkey that has signed a challenge. Raises `InvalidAnswer`."""
    from webauthn import verify_authentication_response
    from webauthn.helpers import parse_authentication_credential_json

    try:
        credential = parse_authentication_credential_json(answer)
        used = verify_authentication_response(
            credential=credential,
            expected_challenge=challenge,
            expected_rp_id=site.domain,
            expected_origin=site.origin,
            credential_public_key=passkey.public_key,
            credential_current_sign_count=passkey.sign_count,
            require_user_verification=True,
        )
    except Exception as error:  # As in `check_creation`.
        raise InvalidAnswer from error
    if credential.response.user_handle not in (None, b"", _handle(passkey.user_id)):
        raise InvalidAnswer
    return used.new_sign_count
