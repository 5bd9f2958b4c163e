"""Interaction tokens.

A token is a prefix followed by Base64 of three IDs, a nonce, and a keyed hash of both. It includes
the channel ID, so any process can find the aggregate without SQL.
"""

import base64
import hashlib
import hmac
import re
import struct
from typing import NamedTuple

from hearth.core.encryption import NONCE_BYTES, keyed_hash

TOKEN_PREFIX = "aW50ZXJhY3Rpb246"  # noqa: S105 - not a secret
"""Base64 for "interaction:", which secret scanners recognize."""

_IDS = struct.Struct(">QQQ")
_SIGNED_BYTES = _IDS.size + NONCE_BYTES
_TOKEN_PATTERN = re.compile(TOKEN_PREFIX + r"[A-Za-z0-9_-]{96}")
_KEY_PURPOSE = "interaction token"


class InteractionClaims(NamedTuple):
    """The IDs in a token."""

    interaction_id: int
    application_id: int
    channel_id: int


def create_interaction_token(key: bytes, claims: InteractionClaims, nonce: bytes) -> str:
    """Create a token. `nonce` must be random and unique."""
    signed = _IDS.pack(*claims) + nonce
    return (
        TOKEN_PREFIX
        + base64.urlsafe_b64encode(signed + keyed_hash(key, _KEY_PURPOSE, signed)).decode()
    )


def has_valid_signature(key: bytes, token: str) -> bool:
    """Return whether this server issued the token."""
    if not _TOKEN_PATTERN.fullmatch(token):
        return False
    raw = _decode(token)
    return hmac.compare_digest(
        raw[_SIGNED_BYTES:], keyed_hash(key, _KEY_PURPOSE, raw[:_SIGNED_BYTES])
    )


def parse_claims(token: str) -> InteractionClaims:
    """Return the IDs in a verified token."""
    return InteractionClaims(*_IDS.unpack_from(_decode(token)))


def hash_interaction_token(token: str) -> bytes:
    """Hash a token. Only the hash is ever stored."""
    return hashlib.sha256(token.encode()).digest()


def _decode(token: str) -> bytes:
    return base64.urlsafe_b64decode(token.removeprefix(TOKEN_PREFIX))
