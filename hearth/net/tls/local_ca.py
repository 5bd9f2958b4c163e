"""A local certificate authority. For home networks, it is constrained to private names.

The constraints cover all private networks, so an address change needs no new root, but the key can
impersonate any private address. Single-label names are rejected, because their constraint would
permit a whole top-level domain. `hearth admin cert` can name any host, so it has a separate,
unconstrained root that the trust page never offers.
"""

import errno
import logging
import secrets
from collections.abc import Callable, Sequence
from datetime import UTC, datetime
from pathlib import Path
from typing import Self

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric.ed448 import Ed448PrivateKey
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.asymmetric.types import CertificateIssuerPrivateKeyTypes
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID

from hearth.net.tls import x509_util
from hearth.net.tls.certificate import CertificateError
from hearth.net.tls.validity import Validity
from hearth.util.atomic_write import write_atomically
from hearth.util.certificates import PARSE_ERRORS, is_intact_pair
from hearth.util.hosts import PRIVATE_DOMAINS, PRIVATE_NETWORKS

logger = logging.getLogger(__name__)

CA_VALIDITY_DAYS, CERT_VALIDITY_DAYS = 20 * 365, 397
"""Validity of the CA and of a certificate. Browsers accept none that is valid for longer."""

_ROOT_BEGIN = datetime(2000, 1, 1, tzinfo=UTC).timestamp()

_TITLE_PREFIX = "Hearth on "

CaPrivateKey = CertificateIssuerPrivateKeyTypes


def root_validity() -> Validity:
    """Return the period of a new CA. It begins long ago, in case the clock is ahead."""
    return Validity(_ROOT_BEGIN, x509_util.valid_for(CA_VALIDITY_DAYS).end)


class LocalCa:
    """A root certificate and its key. Operators can supply their own, with any key type."""

    def __init__(self, certificate: x509.Certificate, key: CaPrivateKey) -> None:
        self.certificate = certificate
        self._key = key

    @classmethod
    def read(cls, file: Path, password: Callable[[], bytes] = bytes) -> Self | None:
        """Return the CA in a file, or None if there is none. Its key is in a `.key` file.

        `password` is called if the key has one. Raises `CertificateError` and OSError.
        """
        if not file.exists():
            return None
        try:
            certificate = x509.load_pem_x509_certificate(file.read_bytes())
            key = _read_key(file.with_suffix(".key"), password)
            if key is not None and is_intact_pair(certificate, key.public_key()):
                return cls(certificate, key)
        except PARSE_ERRORS:
            pass
        except OSError as error:
            if error.errno not in (errno.ENOENT, errno.EIO):
                raise
        raise CertificateError(
            f"The certificate authority {file} or its key is damaged. Restore both from a backup"
            " with `hearth admin repair`, or delete both to create a new authority."
        )

    @classmethod
    def create(cls, file: Path, host: str, *, private_only: bool = True) -> Self:
        """Create and store a CA that is named after a host. Raises OSError."""
        ca = cls.generate(host, private_only=private_only)
        # The certificate comes last: without it, there is no CA.
        file.unlink(missing_ok=True)
        write_atomically(file.with_suffix(".key"), x509_util.key_pem(ca._key), make_dir=True)
        write_atomically(file, x509_util.certificate_pem(ca.certificate), 0o644, make_dir=True)
        return ca

    @classmethod
    def generate(cls, host: str, *, private_only: bool) -> Self:
        """Return a new CA without storing it."""
        # Devices confuse CAs with equal names.
        title = f"{_TITLE_PREFIX}{host[:40]} ({secrets.token_hex(3)})"
        name, key = (
            x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, title)]),
            x509_util.generate_key(),
        )
        builder = (
            x509_util.certificate_builder(name, name, key, root_validity())
            .add_extension(x509.BasicConstraints(ca=True, path_length=0), critical=True)
            .add_extension(_key_usage(authority=True), critical=True)
            # Otherwise some systems would also trust it for code signing and email.
            .add_extension(x509.ExtendedKeyUsage([ExtendedKeyUsageOID.SERVER_AUTH]), critical=False)
            .add_extension(x509.SubjectKeyIdentifier.from_public_key(key.public_key()), False)
        )
        if private_only:
            private = [*map(x509.DNSName, PRIVATE_DOMAINS), *map(x509.IPAddress, PRIVATE_NETWORKS)]
            builder = builder.add_extension(x509.NameConstraints(private, None), critical=True)
        return cls(builder.sign(key, hashes.SHA256()), key)

    def renew_if_invalid(self, file: Path, wall: float) -> None:
        """Give a CA of Hearth's own a new period if its current one excludes `wall`.

        The name and the key stay, so devices with the old root accept what the new one issues.
        Raises OSError.
        """
        old = self.certificate
        key = self._key
        is_ours = old.subject.rfc4514_string().startswith(f"CN={_TITLE_PREFIX}")
        if not is_ours or not isinstance(key, x509_util.PrivateKey):
            return
        if not Validity.of(old).excludes(wall):
            return
        builder = x509_util.certificate_builder(old.subject, old.issuer, key, root_validity())
        for extension in old.extensions:
            builder = builder.add_extension(extension.value, extension.critical)
        renewed = builder.sign(key, hashes.SHA256())
        write_atomically(file, x509_util.certificate_pem(renewed), 0o644, make_dir=True)
        self.certificate = renewed
        logger.warning(
            "own authority renewed, devices may have to trust it again fingerprint=%s",
            format_fingerprint(renewed),
        )

    def issue(self, hosts: Sequence[str], validity: Validity | None = None) -> tuple[bytes, bytes]:
        """Return a new certificate for a server and its key, both in PEM."""
        validity = validity or x509_util.valid_for(CERT_VALIDITY_DAYS)
        key = x509_util.generate_key()
        subject = x509.Name([x509.NameAttribute(NameOID.ORGANIZATION_NAME, "Hearth")])
        has_own_hash = isinstance(self._key, Ed25519PrivateKey | Ed448PrivateKey)
        certificate = (
            x509_util.certificate_builder(subject, self.certificate.subject, key, validity)
            .add_extension(x509.BasicConstraints(ca=False, path_length=None), critical=True)
            .add_extension(_key_usage(authority=False), critical=True)
            .add_extension(x509.ExtendedKeyUsage([ExtendedKeyUsageOID.SERVER_AUTH]), critical=False)
            .add_extension(x509.SubjectKeyIdentifier.from_public_key(key.public_key()), False)
            .add_extension(self._identifier(), critical=False)
            .add_extension(x509_util.alternative_names(hosts), critical=False)
            .sign(self._key, None if has_own_hash else hashes.SHA256())
        )
        return x509_util.certificate_pem(certificate), x509_util.key_pem(key)

    def _identifier(self) -> x509.AuthorityKeyIdentifier:
        """Return the authority key identifier. CAs from other tools may derive it differently."""
        for extension in self.certificate.extensions:
            if isinstance(extension.value, x509.SubjectKeyIdentifier):
                return x509.AuthorityKeyIdentifier.from_issuer_subject_key_identifier(
                    extension.value
                )
        return x509.AuthorityKeyIdentifier.from_issuer_public_key(self._key.public_key())


def _read_key(file: Path, password: Callable[[], bytes]) -> CaPrivateKey | None:
    """Return the key in a file if it can sign.

    Raises `CertificateError`, ValueError and OSError.
    """
    pem = file.read_bytes()
    try:
        key = serialization.load_pem_private_key(pem, None)
    except TypeError:
        try:
            key = serialization.load_pem_private_key(pem, password())
        except (TypeError, ValueError):
            raise CertificateError(
                f"The password of the key {file} is wrong or missing. To remove it, run `openssl"
                f" pkey -in {file} -out NEW`."
            ) from None
    return key if isinstance(key, CaPrivateKey) else None


def format_fingerprint(certificate: x509.Certificate) -> str:
    """Return the SHA-256 fingerprint of a certificate as devices show it."""
    return certificate.fingerprint(hashes.SHA256()).hex(":").upper()


def _key_usage(*, authority: bool) -> x509.KeyUsage:
    return x509.KeyUsage(
        digital_signature=not authority,
        content_commitment=False,
        key_encipherment=False,
        data_encipherment=False,
        key_agreement=False,
        key_cert_sign=authority,
        crl_sign=authority,
        encipher_only=False,
        decipher_only=False,
    )
