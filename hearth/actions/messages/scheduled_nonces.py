"""Deduplicates schedule requests by nonce, even after the message has been sent."""

import msgspec
from msgspec import Struct

from hearth.core.messages.scheduled.models import NONCES_SETTING, ScheduleCreate
from hearth.core.users.settings import UserSetting
from hearth.runtime.runtime import Runtime

NONCE_TTL_MS = 600_000
"""The same as for regular messages."""


class NonceRecord(Struct, frozen=True, gc=False, array_like=True):
    """The nonce of a scheduled message, with its channel."""

    key: str
    scheduled_id: int
    at_ms: int


_decode_nonces = msgspec.json.Decoder(tuple[NonceRecord, ...]).decode


class NonceHistory:
    """The recent nonces of one user. The caller holds the user's lock."""

    def __init__(self, runtime: Runtime, user_id: int, records: tuple[NonceRecord, ...]) -> None:
        self._runtime = runtime
        self._user_id = user_id
        self._records = records

    @classmethod
    async def load(cls, runtime: Runtime, user_id: int) -> "NonceHistory":
        """Return the nonces of the last ten minutes."""
        data = await runtime.metadata.setting(user_id, NONCES_SETTING)
        since_ms = runtime.wall_ms() - NONCE_TTL_MS
        records = () if data is None else _decode_nonces(data)
        return cls(runtime, user_id, tuple(record for record in records if record.at_ms > since_ms))

    def find(self, body: ScheduleCreate) -> int | None:
        """Return the ID that an earlier request with the same nonce got."""
        key = _nonce_key(body)
        return next((record.scheduled_id for record in self._records if record.key == key), None)

    def add(self, body: ScheduleCreate, scheduled_id: int) -> list[UserSetting]:
        """Return what must be saved together with a new message."""
        key = _nonce_key(body)
        if key is None:
            return []
        records = (*self._records, NonceRecord(key, scheduled_id, self._runtime.wall_ms()))
        return [
            UserSetting(
                user_id=self._user_id, kind=NONCES_SETTING, data=msgspec.json.encode(records)
            )
        ]


def _nonce_key(body: ScheduleCreate) -> str | None:
    return f"{body.channel_id}/{body.nonce}" if body.nonce and body.enforce_nonce else None
