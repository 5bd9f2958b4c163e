"""Gossiped session records, and the rule that combines those of several workers."""

from collections.abc import Collection

import msgspec
from msgspec import Struct

from hearth.core.users.presence import ClientPresence, PresencePut

_ONLINE = PresencePut()


class PresenceRecord(Struct, frozen=True, gc=False, array_like=True):
    """A gateway session, as one worker sees it."""

    session_id: str
    claim: int
    """Orders the records of a session that has moved. The highest one counts."""
    client: str
    put: PresencePut | None
    """None stands for the default, which most sessions have."""
    bot: bool = False
    disconnected_ms: int = 0
    ended: bool = False
    last_seen_ms: int = 0
    """Set if the session ended because its client dropped without closing."""

    @property
    def presence(self) -> ClientPresence:
        """The session's share of its user's presence."""
        return ClientPresence(self.session_id, self.client, self.put or _ONLINE)


encode_record = msgspec.msgpack.Encoder().encode
decode_record = msgspec.msgpack.Decoder(PresenceRecord).decode


class SlotUpdate(Struct, frozen=True, gc=False, array_like=True):
    """The content of one of an origin's slots. `record` is empty in a free slot."""

    version: int
    slot: int
    user_id: int
    record: bytes


class OriginDelta(Struct, frozen=True, array_like=True):
    """An origin's slots that changed after version `after`, oldest first."""

    origin: int
    after: int
    updates: list[SlotUpdate]


class TableChanges(Struct, array_like=True):
    """Tells a node's processes what to reread from the table."""

    users: list[int] = []
    """Users whose sessions changed."""
    visible: list[int] = []
    """Those of `users` who now look different to others."""
    ended: list[tuple[int, str]] = []
    """The user and ID of each session that no process has anymore."""
    lost: dict[int, int] = {}
    """`PresenceRecord.last_seen_ms` of those whose client dropped, by user."""

    def __bool__(self) -> bool:
        return bool(self.users)


def live_sessions(records: Collection[PresenceRecord]) -> list[PresenceRecord]:
    """Return a user's current sessions, in the same order on every node."""
    if len(records) > 1:
        ordered = sorted(records, key=lambda record: (record.session_id, record.claim))
        records = {record.session_id: record for record in ordered}.values()
    return [record for record in records if not record.ended]
