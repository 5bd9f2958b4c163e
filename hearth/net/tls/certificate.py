"""Loads the TLS certificate at startup and reloads it when its files change."""

import logging
import os
import ssl
from datetime import UTC, datetime
from pathlib import Path
from typing import TYPE_CHECKING

from hearth.net.tls.challenges import ChallengeResponder
from hearth.net.tls.ticket_keys import TicketKeys, create_context
from hearth.net.tls.validity import Validity

if TYPE_CHECKING:
    from cryptography.x509 import Certificate

logger = logging.getLogger(__name__)

CERTIFICATE_ALERT = "certificate"
"""The key for certificate alerts."""


class CertificateError(Exception):
    """The certificate or key is unusable. The message names the file and the cause."""


class ServerCertificate:
    """A certificate and key on disk. `context` always holds the last valid pair.

    Requires TLS 1.2 or later. Unusable files raise an error unless `challenges` is set: the server
    then obtains a certificate itself, and handshakes fail until it has one.
    """

    def __init__(
        self,
        certificate: Path,
        key: Path,
        challenges: ChallengeResponder | None = None,
        ticket_keys: TicketKeys | None = None,
    ) -> None:
        self.certificate = certificate
        self.key = key
        self.challenges = challenges
        self._ticket_keys = ticket_keys or TicketKeys()
        self.context = self._period_context = self._ticket_keys.rotate()
        self._key_algorithm: object = None
        """That of the certificate in `_period_context`, if it has one."""
        self.validity: Validity | None = None
        """That of the served certificate."""
        self.load_error: str | None = None
        """Why the files on disk are not the ones that are served."""
        self._loaded_versions = self._file_versions()
        try:
            self._load()
        except CertificateError as error:
            if challenges is None:
                raise
            self.load_error = str(error)

    def _load(self) -> None:
        # A context keeps a new certificate even if the key doesn't match, so validate the pair in a
        # scratch context first.
        self._validate()
        parsed = self._parse()
        algorithm = parsed and parsed.public_key_algorithm_oid
        # Keeping the context keeps session tickets valid. But it has one certificate per algorithm,
        # so after a change from ECDSA to RSA, it would go on serving the old one.
        context = self._period_context
        if self._key_algorithm not in (None, algorithm):
            context = create_context()
        context.load_cert_chain(self.certificate, self.key, _no_password)
        self.context = context
        if context is self._period_context:
            self._key_algorithm = algorithm
        self.validity = None if parsed is None else Validity.of(parsed)
        self.load_error = None

    def refresh(self) -> None:
        """Reload the files if they or the ticket keys have changed, for new connections.

        If the new files are unusable, log that once and keep the old certificate. Each call then
        tries again, because a fix of permissions or of a mount leaves the files unchanged.
        """
        versions = self._file_versions()
        period_context = self._ticket_keys.rotate()
        if period_context is not self._period_context:
            # If the files are unusable, the old context goes on serving, but without its old keys.
            self.context.options |= ssl.OP_NO_TICKET
            self._period_context = period_context
            self._key_algorithm = None
        elif versions == self._loaded_versions and self.load_error is None:
            return
        try:
            self._load()
        except (CertificateError, OSError) as error:
            if (versions, str(error)) != (self._loaded_versions, self.load_error):
                logger.error("new certificate not taken into use reason=%s", error)
            self.load_error = str(error)
        else:
            logger.info("certificate reloaded")
            self.warn_if_expiring(datetime.now(UTC))
        self._loaded_versions = versions

    def warn_if_expiring(self, now: datetime) -> None:
        """Log a warning if the served certificate has expired, or is about to."""
        validity = self.validity
        # Hearth renews an issued certificate, and reports it if that fails.
        if validity is None or self.challenges is not None:
            return
        end = datetime.fromtimestamp(validity.end, UTC)
        if end <= now:
            logger.warning("certificate expired on=%s file=%s", end.date(), self.certificate)
        elif validity.ends_soon(now.timestamp()):
            logger.warning(
                "certificate expires soon days=%d on=%s file=%s",
                (end - now).days,
                end.date(),
                self.certificate,
            )

    def _parse(self) -> "Certificate | None":
        from cryptography import x509  # Only servers with a certificate need this module.

        try:
            return x509.load_pem_x509_certificate(self.certificate.read_bytes())
        except (OSError, ValueError, x509.InvalidVersion):
            return None

    def _validate(self) -> None:
        """Validate both files by loading them into a scratch context."""
        for name, file in (("certificate", self.certificate), ("key", self.key)):
            try:
                text = file.read_bytes()
            except OSError as error:
                raise CertificateError(
                    f"The {name} {file} cannot be read: {error.strerror}."
                ) from None
            if b"-----BEGIN " not in text:
                raise CertificateError(f"The {name} {file} cannot be used: it is not a PEM file.")
        if b"ENCRYPTED PRIVATE KEY" in text or b"4,ENCRYPTED" in text:
            raise CertificateError(
                f"The key {self.key} cannot be used: it has a password. Remove the password with"
                f" `openssl pkey -in {self.key} -out NEW`."
            )
        try:
            create_context().load_cert_chain(self.certificate, self.key, _no_password)
        except ssl.SSLError as error:
            raise CertificateError(self._describe_error(error)) from None
        except OSError as error:
            raise CertificateError(
                f"The certificate {self.certificate} or the key {self.key} cannot be read:"
                f" {error.strerror}."
            ) from None

    def _describe_error(self, error: ssl.SSLError) -> str:
        """Return which file is wrong, and why."""
        if error.reason == "KEY_VALUES_MISMATCH":
            return f"The key {self.key} cannot be used: it does not match {self.certificate}."
        reason = (error.reason or "not valid PEM").replace("_", " ").lower()
        try:
            create_context().load_verify_locations(self.certificate)
        except ssl.SSLError:
            return f"The certificate {self.certificate} cannot be used: {reason}."
        return f"The key {self.key} cannot be used: {reason}."

    def _file_versions(self) -> tuple[tuple[int, int, int] | None, ...]:
        """Return a stamp that changes whenever the files do. Follows symlinks."""
        return tuple(_file_version(file) for file in (self.certificate, self.key))


def _file_version(file: Path) -> tuple[int, int, int] | None:
    try:
        stat = os.stat(file)
    except OSError:
        return None
    return stat.st_ino, stat.st_mtime_ns, stat.st_size


def _no_password() -> str:
    """Keep OpenSSL from asking for a password at the terminal."""
    return ""
