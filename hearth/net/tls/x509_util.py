"""X.509 helpers for keys, names and PEM encoding."""

import time
from collections.abc import Iterable
from datetime import UTC, datetime, timedelta

from cryptography import x509
from cryptography.exceptions import InternalError, UnsupportedAlgorithm
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.asymmetric.types import PrivateKeyTypes

from hearth.net.tls.validity import MIN_WALL, Validity
from hearth.util.hosts import parse_ip

PrivateKey = ec.EllipticCurvePrivateKey

BACKDATE = timedelta(days=1)
"""Locally issued certificates are backdated for devices whose clock is behind."""


def generate_key() -> PrivateKey:
    """Return a new P-256 key."""
    return ec.generate_private_key(ec.SECP256R1())


def key_pem(key: PrivateKeyTypes) -> bytes:
    """Return a key in PEM, without a password."""
    return key.private_bytes(
        serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
    )


def read_key(pem: bytes) -> PrivateKey:
    """Return the key in a PEM file. Raises ValueError."""
    try:
        key = serialization.load_pem_private_key(pem, None)
    except TypeError:
        raise ValueError("the key has a password") from None
    except (UnsupportedAlgorithm, InternalError):
        raise ValueError("the key is damaged") from None
    if not isinstance(key, PrivateKey):
        raise ValueError("not an elliptic curve key")
    return key


def certificate_pem(certificate: x509.Certificate) -> bytes:
    """Return a certificate in PEM."""
    return certificate.public_bytes(serialization.Encoding.PEM)


def alternative_names(hosts: Iterable[str]) -> x509.SubjectAlternativeName:
    """Return the extension that lists host names and IP addresses."""
    return x509.SubjectAlternativeName(
        x509.DNSName(host) if (address := parse_ip(host)) is None else x509.IPAddress(address)
        for host in hosts
    )


def certificate_hosts(certificate: x509.Certificate) -> list[str]:
    """Return the host names and IP addresses that a certificate is valid for."""
    try:
        extension = certificate.extensions.get_extension_for_class(
            x509.SubjectAlternativeName
        ).value
    except x509.ExtensionNotFound:
        return []
    names = extension.get_values_for_type(x509.DNSName)
    return [*names, *map(str, extension.get_values_for_type(x509.IPAddress))]


def valid_for(days: int) -> Validity:
    """Return a period that begins now. Without a set clock, the earliest possible time is used."""
    begin = max(time.time(), MIN_WALL) - BACKDATE.total_seconds()
    return Validity(begin, begin + days * 86_400)


def certificate_builder(
    subject: x509.Name, issuer: x509.Name, key: PrivateKey, validity: Validity
) -> x509.CertificateBuilder:
    """Return a certificate for `key`, without extensions and signature."""
    return x509.CertificateBuilder(
        issuer_name=issuer,
        subject_name=subject,
        public_key=key.public_key(),
        serial_number=x509.random_serial_number(),
        not_valid_before=datetime.fromtimestamp(validity.begin, UTC),
        not_valid_after=datetime.fromtimestamp(validity.end, UTC),
    )
