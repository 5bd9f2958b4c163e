"""Authenticated encryption, tickets and keyed hashes, based on the data directory's key.

The key is 32 random bytes, and each purpose gets its own derived key. There are two formats:

- Current: a format byte, the nonce, and the output of AES-256-GCM.
- Legacy: the nonce, HMAC-SHA256 in counter mode, and an HMAC of both. It is only read.
"""

import base64
import binascii
import hashlib
import hmac
from contextlib import suppress
from functools import lru_cache
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from cryptography.hazmat.primitives.ciphers.aead import AESGCM

NONCE_BYTES = 16

_FORMAT = b"\x01"
_HEADER_BYTES = len(_FORMAT) + NONCE_BYTES
_LEGACY_TAG_BYTES = 32

SEAL_OVERHEAD_BYTES = _HEADER_BYTES + 16


@lru_cache(64)
def _derive_key(key: bytes, purpose: str) -> bytes:
    return hmac.digest(key, purpose.encode(), hashlib.sha256)


def keyed_hash(key: bytes, purpose: str, text: bytes) -> bytes:
    """Return an HMAC of `text`, so that guesses cannot be tested without the key."""
    return hmac.digest(_derive_key(key, purpose), text, hashlib.sha256)


def seal(key: bytes, purpose: str, plaintext: bytes, nonce: bytes) -> bytes:
    """Encrypt `plaintext`. `nonce` must be random, or a keyed hash of the plaintext."""
    return _FORMAT + nonce + _create_cipher(key, purpose).encrypt(nonce, plaintext, _FORMAT)


def unseal(key: bytes, purpose: str, sealed: bytes) -> bytes | None:
    """Return the plaintext, or None if the key or purpose is wrong or the data was modified."""
    if sealed.startswith(_FORMAT) and len(sealed) > _HEADER_BYTES:
        from cryptography.exceptions import InvalidTag

        nonce, ciphertext = sealed[len(_FORMAT) : _HEADER_BYTES], sealed[_HEADER_BYTES:]
        with suppress(InvalidTag):  # A legacy nonce can start with the format byte.
            return _create_cipher(key, purpose).decrypt(nonce, ciphertext, _FORMAT)
    body, tag = sealed[:-_LEGACY_TAG_BYTES], sealed[-_LEGACY_TAG_BYTES:]
    if not hmac.compare_digest(keyed_hash(key, f"{purpose} tag", body), tag):
        return None
    return _apply_legacy_keystream(key, purpose, body[:NONCE_BYTES], body[NONCE_BYTES:])


def _create_cipher(key: bytes, purpose: str) -> "AESGCM":
    # The library takes megabytes of memory, which a server without secrets can save.
    from cryptography.hazmat.primitives.ciphers.aead import AESGCM

    return AESGCM(_derive_key(key, f"{purpose} aes-gcm"))


def _apply_legacy_keystream(key: bytes, purpose: str, nonce: bytes, text: bytes) -> bytes:
    key, size = _derive_key(key, f"{purpose} stream"), len(text)
    blocks = range(-(-size // 32))
    stream = b"".join(hmac.digest(key, nonce + i.to_bytes(4), hashlib.sha256) for i in blocks)
    return (int.from_bytes(text) ^ int.from_bytes(stream[:size])).to_bytes(size)


def seal_ticket(key: bytes, purpose: str, plaintext: bytes, nonce: bytes) -> str:
    """Return the result of `seal` as text for JSON and URLs."""
    sealed = seal(key, purpose, plaintext, nonce)
    return base64.urlsafe_b64encode(sealed).rstrip(b"=").decode()


def unseal_ticket(key: bytes, purpose: str, text: str) -> bytes | None:
    """Return the content of a ticket, or None if it is invalid."""
    try:
        raw = base64.urlsafe_b64decode(text.encode() + b"=" * (-len(text) % 4))
    except (binascii.Error, ValueError):
        return None
    return unseal(key, purpose, raw)
