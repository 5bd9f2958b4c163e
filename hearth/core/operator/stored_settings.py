"""Encrypts the console's settings as one JSON object, keyed by `section.key`."""

from collections.abc import Mapping
from typing import Any

import msgspec

from hearth.core.encryption import seal, unseal

_PURPOSE = "settings"


def encrypt_settings(key: bytes, values: Mapping[str, Any], nonce: bytes) -> bytes:
    """Encode and encrypt the values for storage."""
    return seal(key, _PURPOSE, msgspec.json.encode(values), nonce)


def decrypt_settings(key: bytes, content: bytes) -> dict[str, Any] | None:
    """Return the stored values, or None if they are corrupt."""
    plain = unseal(key, _PURPOSE, content)
    return None if plain is None else msgspec.json.decode(plain, type=dict[str, Any])
