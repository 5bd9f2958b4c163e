"""A shelf in Valkey or Redis. Names are keyed hashes there, and values are encrypted."""

import math
import os
from collections.abc import AsyncIterator, Sequence
from typing import Any

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import ChaCha20Poly1305

from hearth.core.ports.failures import StorageAway, Unusable
from hearth.core.ports.shelf import Shelved
from hearth.core.seal import keyed
from hearth.store.health import StoreHealth
from hearth.store.shelf.address import Servers
from hearth.store.shelf.line import Command, Line, primary

_NONCE_BYTES = 12

_PAGE = 200
"""Keys that one request looks at."""


class ValkeyShelf:
    """Implements the `Shelf` port, and connects at first use.

    `key` is the secret key of the server. Servers with different keys share nothing.
    """

    def __init__(self, servers: Servers, key: bytes, health: StoreHealth | None = None) -> None:
        self._health = health or StoreHealth()
        self._servers = servers
        self._key = key
        self._prefix = f"hearth:{keyed(key, 'shelf prefix', b'').hex()[:16]}"
        self._line: Line | None = None

    async def put(self, group: str, values: Sequence[Shelved]) -> None:
        # A primary that has become a replica refuses even the deletion of nothing.
        await self._ask([self._write(group, each) for each in values] or [("DEL", self._prefix)])

    async def pages(self, group: str) -> AsyncIterator[list[bytes]]:
        cursor, pattern = b"0", f"{self._prefix}:{group}:*"
        while True:
            [(cursor, places)] = await self._ask(
                [("SCAN", cursor, "MATCH", pattern, "COUNT", _PAGE)]
            )
            if places:
                [found] = await self._ask([("MGET", *places)])
                yield [each for each in map(self._opened, places, found) if each is not None]
            if cursor == b"0":
                return

    async def take(self, group: str, name: bytes) -> bytes | None:
        place = self._place(group, name)
        [found] = await self._ask([("GETDEL", place)])
        return self._opened(place, found)

    async def close(self) -> None:
        line, self._line = self._line, None
        if line is not None:
            await line.close()

    async def _ask(self, commands: Sequence[Command]) -> list[Any]:
        try:
            self._line = self._line or await primary(self._servers)
            answers = await self._line.ask(commands)
        except BaseException as error:
            await self.close()
            if isinstance(error, Unusable):
                self._health.failed(error)
                raise StorageAway(str(error), "counters away", 1.0) from error
            raise
        self._health.succeeded()
        return answers

    def _place(self, group: str, name: bytes) -> bytes:
        return f"{self._prefix}:{group}:{keyed(self._key, 'shelf name', name).hex()[:32]}".encode()

    def _cipher(self, place: bytes) -> ChaCha20Poly1305:
        return ChaCha20Poly1305(keyed(self._key, "shelf value", place))

    def _write(self, group: str, shelved: Shelved) -> Command:
        place = self._place(group, shelved.name)
        if shelved.keep_s <= 0:
            return "DEL", place
        nonce = os.urandom(_NONCE_BYTES)
        sealed = nonce + self._cipher(place).encrypt(nonce, shelved.value, None)
        return "SET", place, sealed, "PX", math.ceil(shelved.keep_s * 1000)

    def _opened(self, place: bytes, sealed: bytes | None) -> bytes | None:
        """Return a value, or None if it is missing or was changed."""
        if sealed is None:
            return None
        try:
            return self._cipher(place).decrypt(sealed[:_NONCE_BYTES], sealed[_NONCE_BYTES:], None)
        except (InvalidTag, ValueError):
            return None
