"""A listener that records all notifications of the media server."""

from collections.abc import Callable, Mapping, Sequence

from hearth.core.voice.media_messages import Lane
from hearth.core.voice.ports import MediaKind, MediaPeer, MediaPermissions
from hearth.core.voice.streams import StreamStatus

ALL_PERMISSIONS = MediaPermissions(audio_in=True, audio_out=True, video_in=True, priority=False)


class RecordingListener:
    """All notifications in order."""

    def __init__(self) -> None:
        self.spoken: list[tuple[int, int]] = []
        self.published: list[int] = []
        self.maps: list[tuple[int, str, int | None, int, str]] = []
        self.gone: list[tuple[int, str]] = []
        self.plaintext: list[int] = []
        self.crashes: list[MediaPeer] = []
        self.demands: list[tuple[int, dict[int, int]]] = []
        self.status: dict[int, Sequence[StreamStatus]] = {}
        """The newest stream status of each user."""
        self.sockets: dict[MediaPeer, Callable[[Lane, bytes], None]] = {}

    def on_speaking(self, peer: MediaPeer, flags: int) -> None:
        self.spoken.append((peer.user_id, flags))

    def on_streams_changed(self, peer: MediaPeer) -> None:
        self.published.append(peer.user_id)

    def on_slot_mapped(
        self, peer: MediaPeer, mid: str, user_id: int | None, ssrc: int, kind: MediaKind
    ) -> None:
        self.maps.append((peer.user_id, mid, user_id, ssrc, kind))

    def on_media(self, peer: MediaPeer, lane: Lane, data: bytes) -> None:
        self.sockets[peer](lane, data)

    def on_lost(self, peer: MediaPeer, reason: str) -> None:
        self.gone.append((peer.user_id, reason))

    def on_plaintext(self, peer: MediaPeer) -> None:
        self.plaintext.append(peer.user_id)

    def on_crashed(self, peer: MediaPeer) -> None:
        self.crashes.append(peer)

    def on_stream_status(self, peer: MediaPeer, streams: Sequence[StreamStatus]) -> None:
        self.status[peer.user_id] = streams

    def on_demand(self, peer: MediaPeer, wanted: Mapping[int, int]) -> None:
        self.demands.append((peer.user_id, dict(wanted)))
