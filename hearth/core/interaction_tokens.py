"""Tokens of interactions. They name their channel, so that any process finds the home without SQL.

A token is a prefix, then in Base64: three IDs, random bytes, and a keyed hash of both.
"""

import base64
import hashlib
import hmac
import re
import struct
from typing import NamedTuple

from hearth.core.seal import NONCE_BYTES, keyed

PREFIX = "aW50ZXJhY3Rpb246"
"""The word "interaction:" in Base64. Programs that search for leaked secrets know it."""

_IDS = struct.Struct(">QQQ")
_SIGNED_BYTES = _IDS.size + NONCE_BYTES
_FORM = re.compile(PREFIX + r"[A-Za-z0-9_-]{96}")
_USE = "interaction token"


class Claims(NamedTuple):
    """The IDs in a token."""

    interaction_id: int
    application_id: int
    channel_id: int


def make_token(key: bytes, claims: Claims, nonce: bytes) -> str:
    """Return a new token. `nonce` must be random and new."""
    signed = _IDS.pack(*claims) + nonce
    return PREFIX + base64.urlsafe_b64encode(signed + keyed(key, _USE, signed)).decode()


def is_genuine(key: bytes, token: str) -> bool:
    """Return whether this server made the token."""
    if not _FORM.fullmatch(token):
        return False
    raw = _raw(token)
    return hmac.compare_digest(raw[_SIGNED_BYTES:], keyed(key, _USE, raw[:_SIGNED_BYTES]))


def claims_of(token: str) -> Claims:
    """Return the IDs in a genuine token."""
    return Claims(*_IDS.unpack_from(_raw(token)))


def hash_of(token: str) -> bytes:
    """Return the only form in which a token is stored."""
    return hashlib.sha256(token.encode()).digest()


def _raw(token: str) -> bytes:
    return base64.urlsafe_b64decode(token.removeprefix(PREFIX))
