"""Random codes that people read and type, in Crockford's Base32."""

import secrets

from hearth.util.typed_input import normalize_code

_ALPHABET = "0123456789ABCDEFGHJKMNPQRSTVWXYZ"
_TYPOS = str.maketrans("OIL", "011")


def generate_typed_code(groups: int) -> str:
    """Return a code with this many groups of four characters. Each group has 20 random bits."""
    return "-".join("".join(secrets.choice(_ALPHABET) for _ in range(4)) for _ in range(groups))


def normalize_typed_code(text: str) -> str:
    """Return a code in the form that is hashed, however it was typed."""
    return normalize_code(text).upper().translate(_TYPOS)
