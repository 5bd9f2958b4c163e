"""Names the broker's keys in Valkey by keyed hashes, and encrypts their content."""

import os
from functools import lru_cache
from hashlib import blake2b

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import ChaCha20Poly1305

from hearth.core.cluster.partitions import partition_of
from hearth.core.encryption import keyed_hash
from hearth.core.ports.broker import Topic

_NONCE_BYTES = 12

_CACHED_CIPHERS = 1024


class BrokerKeys:
    """Each key has its own cipher, so a value cannot be moved to another key."""

    def __init__(self, secret: bytes, database: int) -> None:
        # Pub/sub ignores the database number, so the names must include it.
        self._secret = keyed_hash(secret, "broker", b"%d" % database)
        self._prefix = b"hearth:" + self._hex(b"", 4)
        self._cipher = lru_cache(_CACHED_CIPHERS)(self._create_cipher)

    def in_partition(self, partition: int, name: bytes) -> bytes:
        """Return a key whose hash tag keeps it on one shard with its partition's other keys."""
        return b"%b:{%d}%b" % (self._prefix, partition, name)

    def stream(self, topic: Topic) -> bytes:
        """Return the key of a topic's stream, which is also its channel."""
        name = self._hex(f"{topic.kind} {topic.id}".encode(), 12)
        return self.in_partition(partition_of(topic.id), name)

    def head_and_stream(self, topic: Topic) -> tuple[bytes, bytes]:
        """Return both keys of a topic."""
        stream = self.stream(topic)
        return stream + b":head", stream

    def value(self, group: str, name: bytes) -> bytes:
        """Return the key of a value or counter."""
        return b"%b:%b:%b" % (self._prefix, group.encode(), self._hex(name, 16))

    def nonce_of(self, key: bytes, value: bytes) -> bytes:
        """Derive a nonce from the content, which lets Valkey compare values that it can't read."""
        digest = blake2b(key + value, digest_size=_NONCE_BYTES, key=self._secret, person=b"nonce")
        return digest.digest()

    def encrypt(self, key: bytes, data: bytes, nonce: bytes = b"") -> bytes:
        """Return the nonce, which is random by default, followed by the ciphertext."""
        nonce = nonce or os.urandom(_NONCE_BYTES)
        return nonce + self._cipher(key).encrypt(nonce, data, None)

    def decrypt(self, key: bytes, sealed: bytes | None) -> bytes | None:
        """Return the content, or None if it is missing or was changed."""
        if sealed is None:
            return None
        try:
            return self._cipher(key).decrypt(sealed[:_NONCE_BYTES], sealed[_NONCE_BYTES:], None)
        except (InvalidTag, ValueError):
            return None

    def _hex(self, name: bytes, size: int) -> bytes:
        return blake2b(name, digest_size=size, key=self._secret).hexdigest().encode()

    def _create_cipher(self, key: bytes) -> ChaCha20Poly1305:
        digest = blake2b(key, digest_size=32, key=self._secret, person=b"cipher")
        return ChaCha20Poly1305(digest.digest())
