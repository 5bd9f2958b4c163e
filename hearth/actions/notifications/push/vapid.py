"""The key that identifies this server to push services (VAPID, RFC 8292).

All processes and restored backups derive the same key, and there is no second secret to lose. It
can't be rotated separately, and subscriptions from other software can't be imported.
"""

import base64
from functools import cache
from typing import TYPE_CHECKING

from hearth.core.encryption import keyed_hash

if TYPE_CHECKING:
    from cryptography.hazmat.primitives.asymmetric.ec import EllipticCurvePrivateKey

_CURVE_ORDER = 0xFFFFFFFF00000000FFFFFFFFFFFFFFFFBCE6FAADA7179E84F3B9CAC2FC632551
"""The order of the P-256 curve."""

POINT_BYTES = 65
"""Length of an uncompressed point."""


@cache
def vapid_private_key(secret: bytes) -> "EllipticCurvePrivateKey":
    """Return the private key, derived from the secret key of the data directory.

    A derived key needs no storage of its own, and is the same in every process and after a restore.
    """
    # Imported lazily because the import takes 90 ms.
    from cryptography.hazmat.primitives.asymmetric import ec

    # Use 512 bits to make the modulo bias negligible.
    number = int.from_bytes(
        keyed_hash(secret, "vapid 1", b"") + keyed_hash(secret, "vapid 2", b""), "big"
    )
    return ec.derive_private_key(number % (_CURVE_ORDER - 1) + 1, ec.SECP256R1())


def is_p256_point(data: bytes) -> bool:
    """Return whether `data` is an uncompressed P-256 point, as browser public keys are."""
    from cryptography.hazmat.primitives.asymmetric import ec

    try:
        ec.EllipticCurvePublicKey.from_encoded_point(ec.SECP256R1(), data)
    except ValueError:
        return False
    return len(data) == POINT_BYTES


@cache
def vapid_public_key(secret: bytes) -> str:
    """Return the public key as browsers expect it: an uncompressed point in base64url."""
    from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

    key = vapid_private_key(secret).public_key()
    point = key.public_bytes(Encoding.X962, PublicFormat.UncompressedPoint)
    return base64.urlsafe_b64encode(point).rstrip(b"=").decode()
