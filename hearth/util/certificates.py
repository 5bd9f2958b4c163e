"""Recognizes damaged certificates and keys."""

from contextlib import suppress

from cryptography import x509
from cryptography.exceptions import InternalError, InvalidSignature, UnsupportedAlgorithm

PARSE_ERRORS = (
    ValueError,
    KeyError,
    InternalError,
    InvalidSignature,
    UnsupportedAlgorithm,
    x509.DuplicateExtension,
    x509.InvalidVersion,
    x509.UnsupportedGeneralNameType,
)
"""The errors of a damaged certificate or key."""


def is_intact_pair(certificate: x509.Certificate, public_key: object) -> bool:
    """Return whether a certificate belongs to a key. Raises one of `PARSE_ERRORS`."""
    if certificate.issuer == certificate.subject:
        # An operator's own root may use any algorithm.
        with suppress(ValueError, TypeError, UnsupportedAlgorithm):
            certificate.verify_directly_issued_by(certificate)
    return certificate.public_key() == public_key
