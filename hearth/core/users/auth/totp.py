"""One-time codes of authenticator apps (RFC 6238 and 4226; six digits, SHA-1, 30 seconds).

These are the defaults of every authenticator app.
"""

import base64
import binascii
import hmac

PERIOD_S = 30
DIGITS = 6
MIN_SECRET_BYTES, MAX_SECRET_BYTES = 10, 64

_MAX_STEPS_AHEAD = 10
"""A used step that is further ahead comes from a wrong clock, and must not lock the user out."""


def parse_secret(text: str) -> bytes | None:
    """Decode a Base32 secret, or return None if it is invalid."""
    bare = "".join(text.split()).replace("-", "").rstrip("=").upper()
    try:
        secret = base64.b32decode(bare + "=" * (-len(bare) % 8))
    except (binascii.Error, ValueError):
        return None
    return secret if MIN_SECRET_BYTES <= len(secret) <= MAX_SECRET_BYTES else None


def code_at(secret: bytes, step: int, digits: int = DIGITS) -> str:
    """Return the code of a time step (RFC 4226, 5.3)."""
    # Many servers never check a code, and these imports are slow.
    from cryptography.hazmat.primitives.hashes import SHA1
    from cryptography.hazmat.primitives.twofactor.hotp import HOTP

    # Clients may choose 80-bit secrets, which the library rejects by default.
    generator = HOTP(secret, digits, SHA1(), enforce_key_length=False)  # noqa: S303
    return generator.generate(step).decode()


def verify_code(secret: bytes, code: str, wall: float, after: int = 0) -> int | None:
    """Return the time step of a code, or None. Only steps after `after`, close to now, are valid.

    Store the step as the next `after`, so that no code works twice. `wall` is epoch seconds.
    """
    now = int(wall) // PERIOD_S
    if after > now + _MAX_STEPS_AHEAD:
        after = 0
    matched_step: int | None = None
    for step in (now - 1, now, now + 1):
        # Compare every code, so that the time taken reveals nothing.
        same = hmac.compare_digest(code_at(secret, step).encode(), code.encode())
        if same and step > after:
            matched_step = step
    return matched_step
