"""This process's voice participants.

A participant is one user's session in one voice room. It survives a lost socket for a few seconds.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Protocol

import msgspec

from hearth.core.voice.ports import MediaPeer, MediaPermissions
from hearth.net.voice.protocol import VoiceClientInfo, VoiceIdentify

_encode = msgspec.json.Encoder().encode

_BINARY_SEQ_MODULUS = 1 << 16


class ParticipantConnection(Protocol):
    """A client's socket."""

    def write(self, data: bytes) -> None:
        """Send one text message."""
        ...

    def write_binary(self, data: bytes) -> None:
        """Send one binary message."""
        ...

    def close(self, code: int) -> None:
        """Close the socket with a code."""
        ...


class BinaryMessage(bytes):
    """A buffered message that must be replayed in a binary frame."""

    __slots__ = ()


class ReplayBuffer:
    """Buffers a voice session's unacknowledged messages for replay on resume."""

    __slots__ = ("_base", "_messages")

    MAX_MESSAGES = 256
    """Maximum number of buffered messages."""

    def __init__(self) -> None:
        self._base = 0
        """The sequence number just before the oldest buffered message."""
        self._messages: list[bytes] = []

    def append(self, op: int, d: bytes) -> bytes:
        """Return the message with the next sequence number, starting at 1."""
        return self._keep(b'{"op":%d,"d":%b,"seq":%d}' % (op, d, self.last + 1))

    def append_binary(self, op: int, data: bytes) -> bytes:
        """Return a binary message with the low 16 bits of the next sequence number."""
        seq = (self.last + 1) % _BINARY_SEQ_MODULUS
        return self._keep(BinaryMessage(seq.to_bytes(2) + op.to_bytes(1) + data))

    def _unwrap(self, seq: int) -> int:
        """Restore the high bits of a sequence number that came from a binary message."""
        if 0 <= seq < _BINARY_SEQ_MODULUS <= self.last:
            return self.last - (self.last - seq) % _BINARY_SEQ_MODULUS
        return seq

    def _keep(self, message: bytes) -> bytes:
        self._messages.append(message)
        if len(self._messages) > self.MAX_MESSAGES:
            self._base += 1
            del self._messages[0]
        return message

    @property
    def last(self) -> int:
        """The newest sequence number."""
        return self._base + len(self._messages)

    def acknowledge(self, seq: int) -> None:
        """Discard acknowledged messages up to `seq`."""
        seq = self._unwrap(seq)
        if self._base < seq <= self.last:
            del self._messages[: seq - self._base]
            self._base = seq

    def after(self, seq: int) -> list[bytes] | None:
        """Return the messages after `seq`, or None if some are lost. -1 returns all."""
        seq = max(self._unwrap(seq), 0)
        if not self._base <= seq <= self.last:
            return None
        return self._messages[seq - self._base :]


class Participant:
    """One user's session in one voice room, with or without a socket."""

    def __init__(
        self,
        aggregate_id: int,
        identify: VoiceIdentify,
        channel_id: int,
        peer: MediaPeer,
        now: float,
    ) -> None:
        self.aggregate_id = aggregate_id
        self.user_id = identify.user_id
        self.session_id = identify.session_id
        self.token = identify.token
        self.channel_id = channel_id
        self.peer = peer
        self.replay = ReplayBuffer()
        self.connection: ParticipantConnection | None = None
        self.video_connection: ParticipantConnection | None = None
        """The second socket of a client whose media uses WebSockets."""
        self.uses_websocket_media = False
        self.detached_at = now
        """When the socket was lost."""
        self.detached_seq = 0
        """The last sequence number before the socket was lost."""
        self.user_agent = ""
        self.udp_route: tuple[VoiceClientInfo, tuple[str, int]] | None = None
        """The client that identified, and the address and port that opcode 2 gave it."""
        self.active_at = now
        """When the user last spoke."""
        self.is_browser = False
        """Whether the client is a browser. Otherwise it is a bot."""
        self.speaking = 0
        """The most recently broadcast speaking flags."""
        self.claims_speaking = False
        """Whether the client says that the user speaks, as with push-to-talk."""
        self.claims_priority = False
        """Whether the client asks for priority. See `has_priority`."""
        self.is_sharing_screen = False
        """Whether the user shares a screen."""
        self.watchers_changed = False
        """Whether the user's screen share viewers need to be broadcast."""
        self.slots: dict[str, tuple[int, int]] = {}
        """MID of a section of the browser's offer → the user and the stream that it carries."""
        self.allows_p2p = False
        """Whether the client allows a direct connection."""
        self.permissions = MediaPermissions(False, False, False, False)
        self.vad = True
        """Whether the user may use voice activity instead of push-to-talk."""
        self.is_bot = False
        """Whether the account is a bot's."""
        self.is_guest = False
        self.is_ready = False
        """Whether opcode 2 was sent."""
        self.supports_dave = identify.max_dave_protocol_version > 0
        self.dave_json = identify.dave_json
        self.expected_responses = 0
        """How many DAVE messages the server has requested and not yet received."""

    @property
    def has_priority(self) -> bool:
        """Whether the user asks for priority, and may have it."""
        return self.claims_priority and self.permissions.priority

    def missed(self, seq_ack: int | None) -> list[bytes] | None:
        """Return the messages to replay on a resume, or None if some are no longer kept."""
        if seq_ack is None:
            seq_ack = self.detached_seq if self.connection is None else self.replay.last
        return self.replay.after(seq_ack)

    def has_new_address(self, client: VoiceClientInfo) -> bool:
        """Return whether a bot resumes from another IP address than its media comes from."""
        if not self.is_bot or self.is_browser or self.udp_route is None:
            return False
        first = self.udp_route[0]
        return (first.ip, first.remote_ip) != (client.ip, client.remote_ip)

    def send(self, op: int, d: Any) -> None:
        """Send a message that the client gets even if its socket is lost."""
        message = self.replay.append(op, _encode(d))
        if self.connection is not None:
            self.connection.write(message)

    def send_binary(self, op: int, data: bytes) -> None:
        """Send a binary message that the client gets even if its socket is lost."""
        message = self.replay.append_binary(op, data)
        if self.connection is not None:
            self.connection.write_binary(message)


class ParticipantRegistry:
    """All participants, indexed by session, by aggregate and user, and by media peer."""

    def __init__(self) -> None:
        self.by_session: dict[str, Participant] = {}
        self._by_aggregate: dict[int, dict[int, Participant]] = {}
        self._by_peer: dict[MediaPeer, Participant] = {}

    def add(self, participant: Participant) -> None:
        self.by_session[participant.session_id] = participant
        self._by_aggregate.setdefault(participant.aggregate_id, {})[participant.user_id] = (
            participant
        )
        self._by_peer[participant.peer] = participant

    def remove(self, participant: Participant) -> None:
        del self.by_session[participant.session_id]
        del self._by_peer[participant.peer]
        by_user = self._by_aggregate[participant.aggregate_id]
        del by_user[participant.user_id]
        if not by_user:
            del self._by_aggregate[participant.aggregate_id]

    def aggregates(self) -> Mapping[int, Mapping[int, Participant]]:
        """Return the participants of each aggregate, by user ID."""
        return self._by_aggregate

    def in_aggregate(self, aggregate_id: int) -> Mapping[int, Participant]:
        """Return the participants of a guild or DM, by user ID."""
        return self._by_aggregate.get(aggregate_id, {})

    def for_peer(self, peer: MediaPeer) -> Participant | None:
        """Return the participant for a media peer."""
        return self._by_peer.get(peer)

    def others(self, participant: Participant) -> list[Participant]:
        """Return the other participants of the same room."""
        return [
            other
            for other in self._by_aggregate.get(participant.aggregate_id, {}).values()
            if other is not participant and other.channel_id == participant.channel_id
        ]
