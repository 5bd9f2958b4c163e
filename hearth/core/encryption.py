"""Authenticated encryption, tickets and keyed hashes, based on the data directory's key.

The key is 32 random bytes. The cipher is HMAC-SHA256 in counter mode with a random nonce, followed
by a tag over everything (encrypt-then-MAC). Each purpose gets its own derived key.
"""

import base64
import binascii
import hashlib
import hmac

NONCE_BYTES = 16
TAG_BYTES = 32


def _derive_key(key: bytes, purpose: str) -> bytes:
    return hmac.digest(key, purpose.encode(), hashlib.sha256)


def keyed_hash(key: bytes, purpose: str, text: bytes) -> bytes:
    """Return an HMAC of `text`, so that guesses cannot be tested without the key."""
    return hmac.digest(_derive_key(key, purpose), text, hashlib.sha256)


def _keystream(key: bytes, nonce: bytes, length: int) -> bytes:
    blocks = -(-length // 32)
    digests = (
        hmac.digest(key, nonce + i.to_bytes(4, "big"), hashlib.sha256) for i in range(blocks)
    )
    return b"".join(digests)[:length]


def _xor(text: bytes, stream: bytes) -> bytes:
    return (int.from_bytes(text) ^ int.from_bytes(stream)).to_bytes(len(text))


def seal(key: bytes, purpose: str, plaintext: bytes, nonce: bytes) -> bytes:
    """Encrypt `plaintext`. `nonce` must be random and never reused."""
    stream = _keystream(_derive_key(key, f"{purpose} stream"), nonce, len(plaintext))
    body = nonce + _xor(plaintext, stream)
    return body + keyed_hash(key, f"{purpose} tag", body)


def unseal(key: bytes, purpose: str, sealed: bytes) -> bytes | None:
    """Return the plaintext, or None if the key or purpose is wrong or the data was modified."""
    body, tag = sealed[:-TAG_BYTES], sealed[-TAG_BYTES:]
    if len(sealed) < NONCE_BYTES + TAG_BYTES:
        return None
    if not hmac.compare_digest(keyed_hash(key, f"{purpose} tag", body), tag):
        return None
    nonce, ciphertext = body[:NONCE_BYTES], body[NONCE_BYTES:]
    stream = _keystream(_derive_key(key, f"{purpose} stream"), nonce, len(ciphertext))
    return _xor(ciphertext, stream)


def seal_ticket(key: bytes, purpose: str, plaintext: bytes, nonce: bytes) -> str:
    """Return the result of `seal` as text for JSON and URLs."""
    return base64.urlsafe_b64encode(seal(key, purpose, plaintext, nonce)).rstrip(b"=").decode()


def unseal_ticket(key: bytes, purpose: str, text: str) -> bytes | None:
    """Return the content of a ticket, or None if it is invalid."""
    try:
        raw = base64.urlsafe_b64decode(text.encode() + b"=" * (-len(text) % 4))
    except (binascii.Error, ValueError):
        return None
    return unseal(key, purpose, raw)
