"""Responds to ACME challenges: HTTP-01 and TLS-ALPN-01 (RFC 8737)."""

import hashlib
import ssl
from collections.abc import AsyncGenerator
from contextlib import AbstractAsyncContextManager, asynccontextmanager
from pathlib import Path
from typing import Protocol

from msgspec import Struct

HTTP_01, TLS_ALPN_01 = "http-01", "tls-alpn-01"

HTTP_PREFIX = "/.well-known/acme-challenge/"

ALPN_PROTOCOL = "acme-tls/1"
"""The protocol that a CA asks for in its handshake."""


class AcmeChallenge(Struct, frozen=True):
    """A pending challenge. `answer` is its key authorization."""

    kind: str
    host: str
    token: str
    answer: str


class ChallengePublisher(Protocol):
    """Gives a challenge to every process that the CA can reach."""

    def published(self, challenge: AcmeChallenge) -> AbstractAsyncContextManager[None]: ...


class ChallengeResponder:
    """Serves one challenge at a time. Any worker can get the handshake, so it uses a file."""

    def __init__(self, data: Path) -> None:
        self._file = data / "challenge.pem"
        self._responses: dict[str, str] = {}

    @asynccontextmanager
    async def published(self, challenge: AcmeChallenge) -> AsyncGenerator[None]:
        """Answer a challenge during the block. Raises OSError."""
        try:
            self.publish(challenge)
            yield
        finally:
            self.withdraw()

    def publish(self, challenge: AcmeChallenge) -> None:
        """Answer a challenge until `withdraw`. Raises OSError."""
        if challenge.kind == HTTP_01:
            self._responses[challenge.token] = challenge.answer
        else:
            # The CA connects only afterward, so the write need not be atomic.
            self._file.touch(0o600)
            self._file.write_bytes(_build_certificate(challenge.host, challenge.answer))

    def withdraw(self) -> None:
        """Withdraw the challenge, including one that a killed process left behind."""
        self._responses.clear()
        self._file.unlink(missing_ok=True)

    def get_response(self, path: str) -> str | None:
        """Return the body for a request by HTTP, or None if the path has none."""
        return self._responses.get(path.removeprefix(HTTP_PREFIX))

    def expects_handshake(self) -> bool:
        """Return whether a CA may connect by TLS now."""
        return self._file.exists()

    def context_for(self, hello: bytes) -> ssl.SSLContext | None:
        """Return the challenge context for a CA's ClientHello, or None for other clients.

        Python's ssl module cannot select a certificate by ALPN protocol. Raises OSError.
        """
        if bytes([len(ALPN_PROTOCOL)]) + ALPN_PROTOCOL.encode() not in hello:
            return None
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.minimum_version = ssl.TLSVersion.TLSv1_2
        context.set_alpn_protocols([ALPN_PROTOCOL])
        context.load_cert_chain(self._file)
        return context


def _build_certificate(host: str, answer: str) -> bytes:
    """Return the certificate that contains the hash of an answer, and its key."""
    from cryptography import x509
    from cryptography.hazmat.primitives import hashes

    from hearth.net.tls import x509_util

    key = x509_util.generate_key()
    name = x509.Name([x509.NameAttribute(x509.NameOID.ORGANIZATION_NAME, "ACME challenge")])
    octets = b"\x04\x20" + hashlib.sha256(answer.encode()).digest()
    proof = x509.UnrecognizedExtension(x509.ObjectIdentifier("1.3.6.1.5.5.7.1.31"), octets)
    certificate = (
        x509_util.certificate_builder(name, name, key, x509_util.valid_for(2))
        .add_extension(x509_util.alternative_names([host]), critical=False)
        .add_extension(proof, critical=True)
        .sign(key, hashes.SHA256())
    )
    return x509_util.certificate_pem(certificate) + x509_util.key_pem(key)
