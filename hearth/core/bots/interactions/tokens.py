"""Tokens of interactions.

They name their channel, so that any process finds the aggregate without SQL.

A token is a prefix, then in Base64: three IDs, random bytes, and a keyed hash of both.
"""

import base64
import hashlib
import hmac
import re
import struct
from typing import NamedTuple

from hearth.core.encryption import NONCE_BYTES, keyed_hash

TOKEN_PREFIX = "aW50ZXJhY3Rpb246"  # noqa: S105 - not a secret
"""The word "interaction:" in Base64. Programs that search for leaked secrets know it."""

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
    """Return a new token. `nonce` must be random and new."""
    signed = _IDS.pack(*claims) + nonce
    return (
        TOKEN_PREFIX
        + base64.urlsafe_b64encode(signed + keyed_hash(key, _KEY_PURPOSE, signed)).decode()
    )


def has_valid_signature(key: bytes, token: str) -> bool:
    """Return whether this server made the token."""
    if not _TOKEN_PATTERN.fullmatch(token):
        return False
    raw = _decode(token)
    return hmac.compare_digest(
        raw[_SIGNED_BYTES:], keyed_hash(key, _KEY_PURPOSE, raw[:_SIGNED_BYTES])
    )


def parse_claims(token: str) -> InteractionClaims:
    """Return the IDs in a genuine token."""
    return InteractionClaims(*_IDS.unpack_from(_decode(token)))


def hash_interaction_token(token: str) -> bytes:
    """Return the only form in which a token is stored."""
    return hashlib.sha256(token.encode()).digest()


def _decode(token: str) -> bytes:
    return base64.urlsafe_b64decode(token.removeprefix(TOKEN_PREFIX))
