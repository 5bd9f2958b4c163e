"""Turns media server events into messages for a room's participants."""

from collections.abc import Callable, Mapping, Sequence
from typing import Any

from hearth.core.voice.media_messages import Lane
from hearth.core.voice.ports import PRIORITY, MediaKind, MediaPeer, PublishedStream
from hearth.core.voice.streams import StreamStatus
from hearth.net.voice.participants import Participant, ParticipantRegistry
from hearth.net.voice.protocol import (
    CLIENT_DISCONNECT,
    CLIENTS_CONNECT,
    MEDIA_SINK_WANTS,
    SPEAKING,
    STREAM_STATUS,
    VIDEO,
)


class RoomNotifier:
    """Tells clients who is in their room, who speaks, and who shows what.

    It is the media server's listener. `on_lost` and `on_crashed` are called when the media of a
    participant ends, and `on_streaming` when a user starts or stops to share a screen.
    `on_plaintext` is called while a participant's audio is dropped for lack of encryption.
    """

    def __init__(
        self,
        participants: ParticipantRegistry,
        now: Callable[[], float],
        *,
        on_lost: Callable[[Participant, str], None],
        on_crashed: Callable[[Participant], None],
        on_streaming: Callable[[Participant, bool], None],
        on_plaintext: Callable[[Participant], None],
    ) -> None:
        self._participants = participants
        self._now = now
        self._on_lost = on_lost
        self._on_crashed = on_crashed
        self._on_streaming = on_streaming
        self._on_plaintext = on_plaintext

    # Users

    def broadcast_join(self, participant: Participant) -> None:
        """Tell the others that a user joined."""
        for other in self._participants.others(participant):
            other.send(CLIENTS_CONNECT, {"user_ids": [str(participant.user_id)]})

    def introduce(self, participant: Participant) -> None:
        """Tell a client that can receive media who is in the room, and tell the others its SSRC."""
        others = self._participants.others(participant)
        if others:
            ids = [str(other.user_id) for other in others]
            participant.send(CLIENTS_CONNECT, {"user_ids": ids})
        for other in others:
            participant.send(SPEAKING, _speaking_payload(other))
            other.send(SPEAKING, _speaking_payload(participant))
            if participant.is_browser and any(
                stream.kind != "audio" for stream in other.peer.streams
            ):
                participant.send(VIDEO, self._video_payload(participant, other))

    def broadcast_leave(self, participant: Participant) -> None:
        """Tell the others that a user left."""
        for other in self._participants.others(participant):
            if "pycord" in other.user_agent.lower():
                # Pycord 2.8 stops reading its socket at opcode 13, unless that user's SSRC is 0.
                # Other libraries would keep the false SSRC in their tables.
                other.send(SPEAKING, {**_speaking_payload(participant), "ssrc": 0, "speaking": 0})
            other.send(CLIENT_DISCONNECT, {"user_id": str(participant.user_id)})
            if other.is_sharing_screen and any(
                user_id == other.user_id for user_id, _ in participant.slots.values()
            ):
                other.watchers_changed = True

    def broadcast_speaking(self, participant: Participant, flags: int) -> None:
        """Tell the others whether a user speaks. The flags of muted users are ignored."""
        if participant.permissions.audio_in or not flags:
            participant.speaking = _apply_priority(participant, flags)
            for other in self._participants.others(participant):
                other.send(SPEAKING, _speaking_payload(participant))

    def broadcast_priority(self, participant: Participant) -> None:
        """Tell the others if a user has gained or lost priority while speaking."""
        if _apply_priority(participant, participant.speaking) != participant.speaking:
            self.broadcast_speaking(participant, participant.speaking)

    def broadcast_streams(self, publisher: Participant) -> None:
        """Tell the room what a user shows, and who watches their screens."""
        publisher.watchers_changed = False
        for other in (publisher, *self._participants.others(publisher)):
            if other.is_browser:
                other.send(VIDEO, self._video_payload(other, publisher))

    def broadcast_switch(self, publisher: Participant) -> None:
        """Tell viewers that a user's video may continue on another connection, with new SSRCs."""
        for other in self._participants.others(publisher):
            if other.is_browser and (payload := self._video_payload(other, publisher))["streams"]:
                for stream in payload["streams"]:
                    stream["interrupted"] = True
                other.send(VIDEO, payload)

    def _video_payload(self, viewer: Participant, publisher: Participant) -> dict[str, Any]:
        """Return all video of one user, with the sections of the viewer's offer that carry it."""
        videos = [stream for stream in publisher.peer.streams if stream.kind != "audio"]
        slots = {stream_key: mid for mid, stream_key in viewer.slots.items()}
        own = viewer is publisher
        return {
            "user_id": str(publisher.user_id),
            "audio_ssrc": publisher.peer.ssrc,
            "video_ssrc": videos[0].ssrc if videos else 0,
            "streams": [
                {
                    "type": video.kind,
                    "ssrc": video.ssrc,
                    "active": video.active,
                    "mid": video.mid if own else slots.get((publisher.user_id, video.ssrc)),
                    "layers": video.layers,
                    **(
                        {"watchers": self._watchers(publisher, video)}
                        if video.kind == "screen"
                        else {}
                    ),
                }
                for video in videos
            ],
        }

    def _watchers(self, publisher: Participant, screen: PublishedStream) -> list[str]:
        """Return the IDs of the users who receive a screen."""
        stream_key = (publisher.user_id, screen.ssrc)
        return [
            str(other.user_id)
            for other in self._participants.others(publisher)
            if stream_key in other.slots.values()
        ]

    # `MediaListener` callbacks

    def on_speaking(self, peer: MediaPeer, flags: int) -> None:
        participant = self._participants.for_peer(peer)
        if participant is not None:
            participant.active_at = self._now()
            self.broadcast_speaking(participant, flags)

    def on_streams_changed(self, peer: MediaPeer) -> None:
        """Notify the room, including publishers, who need their own streams' SSRCs."""
        participant = self._participants.for_peer(peer)
        if participant is None:
            return
        self.broadcast_streams(participant)
        screen = any(stream.kind == "screen" and stream.active for stream in peer.streams)
        if screen != participant.is_sharing_screen:
            participant.is_sharing_screen = screen
            self._on_streaming(participant, screen)

    def on_slot_mapped(
        self, peer: MediaPeer, mid: str, user_id: int | None, ssrc: int, kind: MediaKind
    ) -> None:
        participant = self._participants.for_peer(peer)
        if participant is None:
            return
        others = self._participants.in_aggregate(participant.aggregate_id)
        other = None if user_id is None else others.get(user_id)
        if kind == "audio":
            speaking = 0 if other is None else other.speaking
            speaker_id = None if user_id is None else str(user_id)
            screen = other is not None and ssrc != other.peer.ssrc
            participant.send(
                SPEAKING,
                {
                    "user_id": speaker_id,
                    "ssrc": ssrc,
                    "speaking": speaking,
                    "mid": mid,
                    "screen": screen,
                },
            )
            return
        before = participant.slots.pop(mid, None)
        if user_id is not None:
            participant.slots[mid] = (user_id, ssrc)
        for publisher_id in {before[0] if before else None, user_id} - {None}:
            publisher = others.get(publisher_id or 0)
            if publisher is not None:
                participant.send(VIDEO, self._video_payload(participant, publisher))
                publisher.watchers_changed = publisher.watchers_changed or kind == "screen"

    def on_demand(self, peer: MediaPeer, wanted: Mapping[int, int]) -> None:
        participant = self._participants.for_peer(peer)
        if participant is not None:
            d: dict[str, Any] = {
                "any": 0,
                **{str(ssrc): quality for ssrc, quality in wanted.items()},
            }
            participant.send(MEDIA_SINK_WANTS, d)

    def on_stream_status(self, peer: MediaPeer, streams: Sequence[StreamStatus]) -> None:
        participant = self._participants.for_peer(peer)
        if participant is not None:
            participant.send(STREAM_STATUS, {"streams": streams})

    def on_media(self, peer: MediaPeer, lane: Lane, data: bytes) -> None:
        participant = self._participants.for_peer(peer)
        if participant is not None:
            connection = participant.connection if lane == "audio" else participant.video_connection
            if connection is not None:
                connection.write_binary(data)

    def on_lost(self, peer: MediaPeer, reason: str) -> None:
        participant = self._participants.for_peer(peer)
        if participant is not None:
            self._on_lost(participant, reason)

    def on_plaintext(self, peer: MediaPeer) -> None:
        participant = self._participants.for_peer(peer)
        if participant is not None:
            self._on_plaintext(participant)

    def on_crashed(self, peer: MediaPeer) -> None:
        participant = self._participants.for_peer(peer)
        if participant is not None:
            self._on_crashed(participant)


def _apply_priority(participant: Participant, flags: int) -> int:
    """Return speaking flags that include PRIORITY only for a speaker who has it."""
    if flags and participant.has_priority:
        return flags | PRIORITY
    return flags & ~PRIORITY


def _speaking_payload(participant: Participant) -> dict[str, Any]:
    return {
        "user_id": str(participant.user_id),
        "ssrc": participant.peer.ssrc,
        "speaking": participant.speaking,
        "delay": 0,
    }
