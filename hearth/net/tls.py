"""The certificate for TLS: loaded at the start, and again when its files change."""

import logging
import os
import ssl
from datetime import UTC, datetime
from pathlib import Path

from hearth.net.certificates.challenges import Challenges

logger = logging.getLogger(__name__)

SOON_DAYS = 14
"""Warnings begin this many days before a certificate expires."""

ALERT = "certificate"
"""The key of alerts about the certificate."""

_DAY_S = 86_400


def expiry_text(ends: datetime | None, wall: float) -> str | None:
    """Return a sentence about the end of a certificate if that is within `SOON_DAYS`, or past."""
    if ends is None or ends.timestamp() >= wall + SOON_DAYS * _DAY_S:
        return None
    return (
        f"The certificate {'expires' if ends.timestamp() > wall else 'expired'} on {ends.date()}."
    )


class BadCertificate(Exception):
    """A certificate or key that cannot be used. The text names the file and the cause."""


class Certificate:
    """A certificate and its key on disk. `context` always has the last valid pair.

    Clients need TLS 1.2 or later. Raises BadCertificate, unless the server has `challenges`: it
    then gets the certificate itself, and handshakes fail until it has one.
    """

    def __init__(self, certificate: Path, key: Path, challenges: Challenges | None = None) -> None:
        self.certificate = certificate
        self.key = key
        self.challenges = challenges
        self.context = _context()
        self.ends: datetime | None = None
        """The end of the certificate that clients get."""
        self._seen = self._stamp()
        try:
            self._load()
        except BadCertificate:
            if challenges is None:
                raise

    def _load(self) -> None:
        # A context keeps a new certificate even if its key does not fit, so another context tries
        # the pair first.
        self._try()
        self.context.load_cert_chain(self.certificate, self.key, _no_password)
        self.ends = self.expires_at()

    def refresh(self) -> None:
        """Load the files again if they have changed. New connections use the new certificate.

        If the new files cannot be used, the log says so once and the old certificate stays.
        """
        seen = self._stamp()
        if seen == self._seen:
            return
        try:
            self._load()
        except (BadCertificate, OSError) as error:
            logger.error("certificate not taken reason=%s", error)
        else:
            logger.info("certificate taken")
            self.warn(datetime.now(UTC))
        self._seen = seen

    def warn(self, now: datetime) -> None:
        """Log a warning if the certificate has expired, or will within `SOON_DAYS`."""
        ends = self.expires_at()
        if ends is None or self.challenges is not None:  # Short-lived ones always end soon.
            return
        left_s = (ends - now).total_seconds()
        if left_s <= 0:
            logger.warning("certificate expired on=%s file=%s", ends.date(), self.certificate)
        elif left_s < SOON_DAYS * _DAY_S:
            logger.warning(
                "certificate expires soon days=%d on=%s file=%s",
                left_s // _DAY_S,
                ends.date(),
                self.certificate,
            )

    def expires_at(self) -> datetime | None:
        """Return when the server's certificate expires, or None if its file is unreadable now."""
        from cryptography import x509  # Only servers with a certificate need this module.

        try:
            return x509.load_pem_x509_certificate(self.certificate.read_bytes()).not_valid_after_utc
        except (OSError, ValueError):
            return None

    def _try(self) -> None:
        """Load both files into a context that is thrown away. Raises BadCertificate."""
        for name, file in (("certificate", self.certificate), ("key", self.key)):
            try:
                text = file.read_bytes()
            except OSError as error:
                raise BadCertificate(
                    f"The {name} {file} cannot be read: {error.strerror}."
                ) from None
            if b"-----BEGIN " not in text:
                raise BadCertificate(f"The {name} {file} cannot be used: it is not a PEM file.")
        if b"ENCRYPTED PRIVATE KEY" in text or b"4,ENCRYPTED" in text:
            raise BadCertificate(
                f"The key {self.key} cannot be used: it has a password. Remove the password with"
                f" `openssl pkey -in {self.key} -out NEW`."
            )
        try:
            _context().load_cert_chain(self.certificate, self.key, _no_password)
        except ssl.SSLError as error:
            raise BadCertificate(self._reason(error)) from None
        except OSError as error:
            raise BadCertificate(
                f"The certificate {self.certificate} or the key {self.key} cannot be read:"
                f" {error.strerror}."
            ) from None

    def _reason(self, error: ssl.SSLError) -> str:
        """Return which file is wrong, and why."""
        if error.reason == "KEY_VALUES_MISMATCH":
            return (
                f"The key {self.key} cannot be used: it belongs to another certificate than"
                f" {self.certificate}."
            )
        reason = (error.reason or "not valid PEM").replace("_", " ").lower()
        try:
            _context().load_verify_locations(self.certificate)
        except ssl.SSLError:
            return f"The certificate {self.certificate} cannot be used: {reason}."
        return f"The key {self.key} cannot be used: {reason}."

    def _stamp(self) -> tuple[tuple[int, int, int] | None, ...]:
        """Return what changes when the files do. Symbolic links are followed."""
        return tuple(_stamp(file) for file in (self.certificate, self.key))


def _stamp(file: Path) -> tuple[int, int, int] | None:
    try:
        found = os.stat(file)
    except OSError:
        return None
    return found.st_ino, found.st_mtime_ns, found.st_size


def _context() -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.minimum_version = ssl.TLSVersion.TLSv1_2
    context.options |= ssl.OP_NO_RENEGOTIATION | ssl.OP_NO_COMPRESSION
    context.set_alpn_protocols(["http/1.1"])
    return context


def _no_password() -> str:
    """Keep OpenSSL from asking for a password at the terminal."""
    return ""
