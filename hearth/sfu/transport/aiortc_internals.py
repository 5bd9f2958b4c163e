"""Every private part of aiortc, aioice and pylibsrtp that Hearth uses.

The versions are pinned, and `tests/sfu/test_aiortc_internals.py` checks each name. Importing this
module loads OpenSSL, libsrtp and, through aiortc, PyAV. That takes 60 MB, so it happens when the
first browser joins voice.
"""
# pyright: reportMissingTypeStubs=false, reportPrivateUsage=false, reportUnknownMemberType=false
# pyright: reportUnknownVariableType=false, reportUnknownArgumentType=false
# pyright: reportUnknownParameterType=false, reportAttributeAccessIssue=false

import struct
from collections.abc import Callable
from typing import Any, NamedTuple

from aioice import stun
from aiortc.rtcdtlstransport import (
    SRTP_AEAD_AES_128_GCM,
    SRTP_AEAD_AES_256_GCM,
    SRTP_AES128_CM_SHA1_80,
    X509_DIGEST_ALGORITHMS,
    RTCCertificate,
    certificate_digest,
)
from OpenSSL import SSL
from pylibsrtp import Policy, Session
from pylibsrtp._binding import ffi as _ffi
from pylibsrtp._binding import lib as _lib

ffi: Any = _ffi
"""pylibsrtp's cffi handle, used to allocate libsrtp's buffers."""

srtp_protect: Callable[[Any, Any, Any], int] = _lib.srtp_protect
srtp_unprotect: Callable[[Any, Any, Any], int] = _lib.srtp_unprotect
srtp_protect_rtcp: Callable[[Any, Any, Any], int] = _lib.srtp_protect_rtcp
srtp_unprotect_rtcp: Callable[[Any, Any, Any], int] = _lib.srtp_unprotect_rtcp
"""These take (session, packet, length pointer), work in place and return 0 on success."""

REPLAY_WINDOW = 1024
"""How far behind the newest packet a late one may be (RFC 3711, section 3.3.2)."""


class SrtpProfile(NamedTuple):
    """An SRTP protection profile."""

    name: bytes
    libsrtp: int
    key_bytes: int
    salt_bytes: int
    tag_bytes: int


PROFILES = tuple(
    SrtpProfile(
        fingerprint.openssl_profile,
        fingerprint.libsrtp_profile,
        fingerprint.key_length,
        fingerprint.salt_length,
        tag_bytes,
    )
    # The server's preference wins, so the cheapest comes first.
    for fingerprint, tag_bytes in (
        (SRTP_AEAD_AES_128_GCM, 16),
        (SRTP_AEAD_AES_256_GCM, 16),
        (SRTP_AES128_CM_SHA1_80, 10),
    )
)


class DtlsIdentity:
    """A certificate of the server, and the TLS context that uses it."""

    def __init__(self) -> None:
        certificate = RTCCertificate.generateCertificate()
        self.expires = certificate.expires
        self.fingerprint = next(
            fingerprint.value
            for fingerprint in certificate.getFingerprints()
            if fingerprint.algorithm == "sha-256"
        )
        self.context: SSL.Context = certificate._create_ssl_context(
            [SRTP_AEAD_AES_128_GCM, SRTP_AEAD_AES_256_GCM, SRTP_AES128_CM_SHA1_80]
        )


def fingerprints_match(connection: SSL.Connection, expected: list[tuple[str, str]]) -> bool:
    """Return whether the browser's certificate has the fingerprints of its offer.

    At least one of them must use a hash function that we know (RFC 8122, section 5).
    """
    certificate = connection.get_peer_certificate(as_cryptography=True)
    known = [
        fingerprint for fingerprint in expected if fingerprint[0].lower() in X509_DIGEST_ALGORITHMS
    ]
    return (
        certificate is not None
        and bool(known)
        and all(
            certificate_digest(certificate, algorithm.lower()) == value.upper()
            for algorithm, value in known
        )
    )


class SrtpSession:
    """One direction of SRTP with one browser, for any number of SSRCs."""

    def __init__(
        self, profile: SrtpProfile, key: bytes, *, inbound: bool, window: int = REPLAY_WINDOW
    ) -> None:
        policy = Policy(
            key=key,
            ssrc_type=Policy.SSRC_ANY_INBOUND if inbound else Policy.SSRC_ANY_OUTBOUND,
            srtp_profile=profile.libsrtp,
        )
        policy.allow_repeat_tx = True
        policy.window_size = window
        self.session = Session(policy)
        self.context: Any = self.session._srtp[0]
        """The session handle for the functions above. Valid for this object's lifetime."""
        self.tag_bytes = profile.tag_bytes

    def remove_stream(self, ssrc: int) -> None:
        """Free an SSRC's state. Unknown SSRCs are ignored."""
        _lib.srtp_remove_stream(self.context, struct.unpack("=I", struct.pack("!I", ssrc))[0])


class ConnectivityCheck(NamedTuple):
    """A connectivity check (RFC 8445, section 7.2.2) that is not yet authenticated."""

    local: str
    remote: str
    nominates: bool
    message: stun.Message


def parse_check(data: bytes) -> ConnectivityCheck | None:
    """Return the connectivity check in a datagram, or None if it is anything else."""
    try:
        message = stun.parse_message(data)
        local, _, remote = message.attributes["USERNAME"].partition(":")
    except (ValueError, KeyError, struct.error):
        return None
    if (
        message.message_class != stun.Class.REQUEST
        or message.message_method != stun.Method.BINDING
        or "ICE-CONTROLLED" in message.attributes
    ):
        return None
    return ConnectivityCheck(local, remote, "USE-CANDIDATE" in message.attributes, message)


def build_binding_request() -> tuple[bytes, bytes]:
    """Return the transaction ID and bytes of a STUN binding request."""
    message = stun.Message(stun.Method.BINDING, stun.Class.REQUEST)
    return message.transaction_id, bytes(message)


def parse_binding_response(data: bytes) -> tuple[bytes, str, int] | None:
    """Return a binding response's transaction ID and mapped address, or None."""
    try:
        message = stun.parse_message(data)
        host, port = message.attributes["XOR-MAPPED-ADDRESS"]
    except (ValueError, KeyError, struct.error):
        return None
    if message.message_class != stun.Class.RESPONSE:
        return None
    return message.transaction_id, host, port


def is_authentic(check: ConnectivityCheck, password: str) -> bool:
    """Return whether the sender of a check knows the password."""
    return check.message.check_message_integrity(password.encode())


def build_check_response(check: ConnectivityCheck, password: str, host: str, port: int) -> bytes:
    """Build the response to an authenticated check from `host` and `port`."""
    response = stun.Message(
        message_method=stun.Method.BINDING,
        message_class=stun.Class.RESPONSE,
        transaction_id=check.message.transaction_id,
        attributes={"XOR-MAPPED-ADDRESS": (host, port)},
    )
    response.add_message_integrity(password.encode())
    return bytes(response)
