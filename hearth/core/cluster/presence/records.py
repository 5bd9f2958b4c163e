"""What processes gossip about users, and how the records of several processes combine."""

from collections.abc import Iterable

import msgspec
from msgspec import Struct

from hearth.core.users.presence import ClientPresence, PresencePut

_ONLINE = PresencePut()


class SessionRecord(Struct, frozen=True, gc=False, array_like=True, tag=0):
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

    @property
    def presence(self) -> ClientPresence:
        """The session's share of its user's presence."""
        return ClientPresence(self.session_id, self.client, self.put or _ONLINE)


class ActivityRecord(Struct, frozen=True, gc=False, array_like=True, tag=1):
    """The user did something."""

    at_ms: int


class LostClientRecord(Struct, frozen=True, gc=False, array_like=True, tag=2):
    """A client dropped without closing, which voids the user's earlier activity."""

    at_ms: int
    last_seen_ms: int


PresenceRecord = SessionRecord | ActivityRecord | LostClientRecord

encode_record = msgspec.msgpack.Encoder().encode
_decoder: msgspec.msgpack.Decoder[PresenceRecord] = msgspec.msgpack.Decoder(PresenceRecord)
decode_record = _decoder.decode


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
    lost: list[tuple[int, int]] = []
    """The user of each dropped client, and when it was last seen in epoch milliseconds."""

    def __bool__(self) -> bool:
        return bool(self.users or self.lost)


def live_sessions(records: Iterable[PresenceRecord]) -> list[SessionRecord]:
    """Return a user's current sessions, in the same order on every node."""
    sessions = [record for record in records if isinstance(record, SessionRecord)]
    if len(sessions) > 1:
        sessions.sort(key=lambda session: (session.session_id, session.claim))
        sessions = {session.session_id: session for session in sessions}.values()
    return [session for session in sessions if not session.ended]


def last_active_ms(records: Iterable[PresenceRecord]) -> int:
    """Return when a user last did something, or 0 if a client has dropped since."""
    active_ms = lost_ms = 0
    for record in records:
        if isinstance(record, ActivityRecord):
            active_ms = max(active_ms, record.at_ms)
        elif isinstance(record, LostClientRecord):
            lost_ms = max(lost_ms, record.at_ms)
    return active_ms if active_ms > lost_ms else 0
