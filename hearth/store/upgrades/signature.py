"""Verifies minisign signatures: Ed25519, over a file or its BLAKE2b hash."""

import hashlib
from base64 import b64decode
from pathlib import Path

from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey

_PLAIN, _HASHED = b"Ed", b"ED"
_TRUSTED = b"trusted comment: "
_KEY_BYTES, _SIGNATURE_BYTES = 42, 74
"""Each begins with two bytes for the algorithm and eight for the ID of the key."""


class SignatureError(Exception):
    """A signature is invalid. The message is worded to complete a sentence."""


def verify_signature(file: Path, signature: bytes, key: str) -> None:
    """Raise `SignatureError` unless `key` has signed `file`.

    `signature` is the content of a `.minisig` file. `key` is a `.pub` file, or its last line.
    """
    try:
        public = b64decode(key.split()[-1], validate=True)
    except (ValueError, IndexError):
        public = b""
    if len(public) != _KEY_BYTES or public[:2] != _PLAIN:
        raise SignatureError("the public key is not a minisign key")
    try:
        _, first, comment, second = signature.strip().splitlines()
        file_signature, comment_signature = (
            b64decode(first, validate=True),
            b64decode(second, validate=True),
        )
    except ValueError:
        file_signature = comment_signature = comment = b""
    algorithm = file_signature[:2]
    is_complete = len(file_signature) == _SIGNATURE_BYTES and comment.startswith(_TRUSTED)
    if not is_complete or algorithm not in (_PLAIN, _HASHED):
        raise SignatureError("its signature is not in minisign format")
    if file_signature[2:10] != public[2:10]:
        raise SignatureError(
            f"it was signed with the key {_key_id(file_signature)}, not with {_key_id(public)}"
        )
    with file.open("rb") as opened:
        hashed = algorithm == _HASHED
        signed = hashlib.file_digest(opened, "blake2b").digest() if hashed else opened.read()
    verifier = Ed25519PublicKey.from_public_bytes(public[10:])
    try:
        verifier.verify(file_signature[10:], signed)
        verifier.verify(comment_signature, file_signature[10:] + comment.removeprefix(_TRUSTED))
    except InvalidSignature:
        raise SignatureError("it does not match its signature") from None


def _key_id(decoded: bytes) -> str:
    """Return the ID of a key as minisign prints it."""
    return f"{int.from_bytes(decoded[2:10], 'little'):016X}"
