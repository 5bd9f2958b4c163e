"""The stored form of the console's settings: one sealed JSON object, by `section.key`."""

from collections.abc import Mapping
from typing import Any

import msgspec

from hearth.core.seal import seal, unseal

_USE = "settings"


def sealed(key: bytes, values: Mapping[str, Any], nonce: bytes) -> bytes:
    """Return the stored form of these values."""
    return seal(key, _USE, msgspec.json.encode(values), nonce)


def values_in(key: bytes, content: bytes) -> dict[str, Any] | None:
    """Return the values of a stored form, or None if it is damaged."""
    plain = unseal(key, _USE, content)
    return None if plain is None else msgspec.json.decode(plain, type=dict[str, Any])
