"""The stored form of the console's settings: one sealed JSON object, by `section.key`."""

from collections.abc import Mapping
from typing import Any

import msgspec

from hearth.core.encryption import seal, unseal

_PURPOSE = "settings"


def encrypt_settings(key: bytes, values: Mapping[str, Any], nonce: bytes) -> bytes:
    """Return the stored form of these values."""
    return seal(key, _PURPOSE, msgspec.json.encode(values), nonce)


def decrypt_settings(key: bytes, content: bytes) -> dict[str, Any] | None:
    """Return the values of a stored form, or None if it is damaged."""
    plain = unseal(key, _PURPOSE, content)
    return None if plain is None else msgspec.json.decode(plain, type=dict[str, Any])
