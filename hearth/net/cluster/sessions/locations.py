"""Says which worker has a session, and lets exactly one worker claim it.

A session's ID names the worker that started it. After a resume, a value in the broker overrides
that. Every resume replaces the value by compare-and-set, which invalidates all other copies.
"""

import secrets
from collections.abc import Iterable, Sequence

import msgspec
from msgspec import Struct

from hearth.core.ports.broker import Broker
from hearth.core.ports.cache import CacheEntry

GROUP = "location"

TTL_S = 3600.0

WORKER_BITS = 48

_RANDOM_BYTES = 8


class Location(Struct, frozen=True, array_like=True):
    """A worker's claim on a session. If it `is_parked`, `nonce` names the batch with its record."""

    worker: int
    nonce: bytes = b""
    is_parked: bool = False

    @property
    def value(self) -> bytes | None:
        """The stored form. A session that has never resumed has none."""
        return msgspec.msgpack.encode(self) if self.nonce else None

    @property
    def moves(self) -> int:
        """Grows with every claim. It ends the nonce."""
        return int.from_bytes(self.nonce[_RANDOM_BYTES:])


def new_nonce(after: Iterable[Location]) -> bytes:
    """Return the nonce for a location that replaces others."""
    moves = max(location.moves for location in after) + 1
    return secrets.token_bytes(_RANDOM_BYTES) + moves.to_bytes(6)


class Locations:
    """The claims of one worker. Coroutines raise `StorageUnavailableError`."""

    def __init__(self, broker: Broker) -> None:
        self._broker = broker
        self.worker = secrets.randbits(WORKER_BITS)
        self.claims: dict[str, bytes] = {}
        """The location values of this worker's sessions."""

    def make_session_id(self) -> str:
        """Return an unguessable session ID that names this worker."""
        return f"{secrets.token_hex(10)}{self.worker:012x}"

    def own(self, session_id: str) -> Location:
        """Return this worker's claim on one of its sessions."""
        claim = self.claims.get(session_id)
        return msgspec.msgpack.decode(claim, type=Location) if claim else Location(self.worker)

    def is_ours(self, session_id: str, found: Location) -> bool:
        """Return whether a local session is the valid copy.

        A new broker has no locations, and a promoted replica may have earlier ones.
        """
        is_outdated = not found.nonce or 0 < found.moves < self.own(session_id).moves
        return is_outdated or (found.worker == self.worker and not found.is_parked)

    async def find(self, session_ids: Sequence[str]) -> list[Location]:
        """Return where sessions are, if they exist."""
        values = await self._broker.get(GROUP, [each.encode() for each in session_ids])
        return [
            msgspec.msgpack.decode(value, type=Location) if value else Location(int(each[20:], 16))
            for each, value in zip(session_ids, values, strict=True)
        ]

    async def replace(self, session_id: str, expected: bytes | None, new: bytes | None) -> bool:
        """Change or renew a location. Return False if another worker was first."""
        entry = CacheEntry(session_id.encode(), new or b"", TTL_S if new else 0.0)
        return await self._broker.compare_and_set(GROUP, expected, entry)

    async def claim(self, session_id: str, found: Location) -> bytes | None:
        """Move a session to this worker. Return the new value, or None if another was first."""
        value = Location(self.worker, new_nonce([found, self.own(session_id)])).value
        return value if await self.replace(session_id, found.value, value) else None
