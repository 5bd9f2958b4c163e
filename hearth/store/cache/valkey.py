"""The shared cache in Valkey or Redis, with keyed hashes as names and encrypted values."""

import math
import os
from collections.abc import AsyncIterator, Sequence

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import ChaCha20Poly1305

from hearth.core.encryption import keyed_hash
from hearth.core.ports.cache import CacheEntry
from hearth.store.cache.client import ValkeyClient
from hearth.store.cache.connection import Command
from hearth.store.cache.url import ValkeyOptions
from hearth.store.health import StoreHealth

_NONCE_BYTES = 12


class ValkeyCache:
    """Implements the `SharedCache` port, and connects at first use.

    `key` is the secret key of the server. Servers with different keys share nothing.
    """

    def __init__(
        self, servers: ValkeyOptions, key: bytes, health: StoreHealth | None = None
    ) -> None:
        self._client = ValkeyClient(servers, health)
        self._key = key
        self._prefix = f"hearth:{keyed_hash(key, 'shelf prefix', b'').hex()[:16]}"

    async def put(self, group: str, values: Sequence[CacheEntry]) -> None:
        self._client.require_unbroken()
        # A no-op write detects a primary that has been demoted.
        await self._client.execute(
            [self._write_command(group, value) for value in values]
            or [("DEL", self._prefix.encode())]
        )

    async def get(self, group: str, names: Sequence[bytes]) -> list[bytes | None]:
        keys = [self._cache_key(group, name) for name in names]
        # One machine's documented ACL does not allow GET.
        replies = await self._client.execute([("MGET", key) for key in keys])
        return [self._decrypt(key, sealed) for key, [sealed] in zip(keys, replies, strict=True)]

    async def scan(self, group: str) -> AsyncIterator[list[bytes]]:
        async for cache_keys, encrypted in self._client.scan(f"{self._prefix}:{group}:*"):
            values = map(self._decrypt, cache_keys, encrypted)
            yield [value for value in values if value is not None]

    async def pop(self, group: str, name: bytes) -> bytes | None:
        cache_key = self._cache_key(group, name)
        [encrypted] = await self._client.execute([("GETDEL", cache_key)])
        return self._decrypt(cache_key, encrypted)

    async def close(self) -> None:
        await self._client.close()

    def _cache_key(self, group: str, name: bytes) -> bytes:
        digest = keyed_hash(self._key, "shelf name", name).hex()[:32]
        return f"{self._prefix}:{group}:{digest}".encode()

    def _cipher(self, cache_key: bytes) -> ChaCha20Poly1305:
        return ChaCha20Poly1305(keyed_hash(self._key, "shelf value", cache_key))

    def _write_command(self, group: str, entry: CacheEntry) -> Command:
        cache_key = self._cache_key(group, entry.name)
        if entry.ttl_s <= 0:
            return "DEL", cache_key
        nonce = os.urandom(_NONCE_BYTES)
        sealed = nonce + self._cipher(cache_key).encrypt(nonce, entry.value, None)
        return "SET", cache_key, sealed, "PX", math.ceil(entry.ttl_s * 1000)

    def _decrypt(self, cache_key: bytes, sealed: bytes | None) -> bytes | None:
        """Return a value, or None if it is missing or was changed."""
        if sealed is None:
            return None
        try:
            return self._cipher(cache_key).decrypt(
                sealed[:_NONCE_BYTES], sealed[_NONCE_BYTES:], None
            )
        except (InvalidTag, ValueError):
            return None
