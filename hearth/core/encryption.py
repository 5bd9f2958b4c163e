"""Encrypts secrets with the key of the data directory, and creates tickets and keyed hashes.

The key is 32 random bytes. The cipher is a keystream of HMAC-SHA256 in counter mode with a random
nonce, followed by a tag over everything (encrypt, then authenticate). Each use has a key of its
own.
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
    """Return a hash of `text`. Without the key, nobody can test guesses against it."""
    return hmac.digest(_derive_key(key, purpose), text, hashlib.sha256)


def _keystream(key: bytes, nonce: bytes, length: int) -> bytes:
    blocks = -(-length // 32)
    digests = (
        hmac.digest(key, nonce + i.to_bytes(4, "big"), hashlib.sha256) for i in range(blocks)
    )
    return b"".join(digests)[:length]


def _xor(text: bytes, stream: bytes) -> bytes:
    """Return the exclusive or of two byte strings of the same length."""
    return (int.from_bytes(text) ^ int.from_bytes(stream)).to_bytes(len(text))


def seal(key: bytes, purpose: str, plaintext: bytes, nonce: bytes) -> bytes:
    """Return `plaintext` encrypted. `nonce` must be random and new."""
    stream = _keystream(_derive_key(key, f"{purpose} stream"), nonce, len(plaintext))
    body = nonce + _xor(plaintext, stream)
    return body + keyed_hash(key, f"{purpose} tag", body)


def unseal(key: bytes, purpose: str, sealed: bytes) -> bytes | None:
    """Return the decrypted text, or None if the key or use differs, or the data was changed."""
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
