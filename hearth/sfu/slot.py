"""Receive slots: the sections of a viewer's offer in which the server sends it media."""

from __future__ import annotations

from abc import ABC, abstractmethod
from typing import TYPE_CHECKING, Protocol

from hearth.core.voice.ports import MediaKind, MediaPeer
from hearth.sfu.rtp import PacketLayout, build_template

if TYPE_CHECKING:
    from hearth.sfu.fanout import BatchSender, FanoutTarget
    from hearth.sfu.frames import VideoFrame


class Viewer(Protocol):
    """The WebRTC connection that a slot belongs to."""

    @property
    def peer(self) -> MediaPeer:
        """The peer that it connects."""
        ...

    @property
    def sender(self) -> BatchSender:
        """The socket and memory that its packets are sent with."""
        ...

    @property
    def ready(self) -> bool:
        """Whether packets can be sent to it now."""
        ...

    @property
    def can_hear(self) -> bool:
        """Whether it may receive audio."""
        ...

    @property
    def batched(self) -> bool:
        """Whether its packets can be batched with others in one system call."""
        ...

    @property
    def needs_redundancy(self) -> bool:
        """Whether it gets each audio packet twice."""
        ...

    def target(self, template: bytes) -> FanoutTarget:
        """Return it as a target of a fanout."""
        ...

    def send(self, packet: bytes, is_video: bool = False) -> bool:
        """Encrypt and send one RTP packet. Return whether it was sent."""
        ...


class FrameViewer(ABC):
    """A connection that receives whole frames instead of RTP packets."""

    ready = True
    """It needs no handshake."""

    @property
    @abstractmethod
    def peer(self) -> MediaPeer:
        """The peer that it connects."""

    @property
    @abstractmethod
    def can_hear(self) -> bool:
        """Whether it may receive audio."""

    @abstractmethod
    def send_audio(
        self, ssrc: int, sequence: int, timestamp: int, level: int, payload: bytes, now: float
    ) -> None:
        """Send an Opus packet, unless it would arrive late."""

    @abstractmethod
    def send_video(self, ssrc: int, sequence: int, frame: VideoFrame, now: float) -> bool:
        """Send a frame, unless it would arrive late. Return whether it was sent."""


class Track(Protocol):
    """A published stream that a slot can receive."""

    @property
    def kind(self) -> MediaKind:
        """Whether it is audio, a camera or a screen."""
        ...

    def reset_receivers(self) -> None:
        """Recompute its receivers on the next packet."""
        ...

    def drop(self, slot: ReceiveSlot) -> None:
        """Stop sending to a slot."""
        ...


class PacketCounter(Protocol):
    """A source of packets that counts them."""

    packets: int
    octets: int


class ReceiveSlot:
    """One section of a viewer's offer, with SSRCs that never change."""

    def __init__(
        self, viewer: Viewer | FrameViewer, kind: MediaKind, mid: str, ssrc: int, rtx: int
    ) -> None:
        self.viewer = viewer
        self.kind: MediaKind = kind
        self.mid = mid
        self.ssrc = ssrc
        self.rtx = rtx
        """The RTX SSRC."""
        self.codecs: dict[str, tuple[int, int | None]] = {}
        """Codec name → (payload type, RTX payload type)."""
        self.mid_id: int | None = None
        self.tail_id: int | None = None
        """IDs of the header extensions: MID, and the one that changes with each packet."""
        self.track: Track | None = None
        self.offset = 0
        """The difference between the viewer's sequence numbers and the track's."""
        self.last: int | None = None
        """The newest sequence number that was sent before the last pause."""
        self.timestamp_offset = 0
        self.loss = (0.0, float("-inf"))
        """The viewer's loss fraction, and when it was reported."""
        self._packets = 0
        self._octets = 0
        self._source: PacketCounter | None = None
        """The source that sends to it now."""
        self._base = (0, 0)

    def sent(self) -> tuple[int, int]:
        """Return how many packets and bytes were sent to it."""
        if self._source is None:
            return self._packets, self._octets
        packets, octets = self._base
        return (
            self._packets + self._source.packets - packets,
            self._octets + self._source.octets - octets,
        )

    def layout(self, codec: str, tail_bytes: int, tag_bytes: int) -> PacketLayout | None:
        """Return its packet layout, or None if the viewer doesn't support the codec."""
        payload_types = self.codecs.get(codec)
        if payload_types is None:
            return None
        result = self.template(self.ssrc, tail_bytes)
        return PacketLayout(payload_types[0], self.tail_id, len(result), tag_bytes)

    def template(self, ssrc: int, tail_bytes: int) -> bytes:
        """Return the part of each packet that differs between viewers."""
        return build_template(
            ssrc, self.mid_id, self.mid, tail_bytes if self.tail_id is not None else 0
        )

    def start(self, source: PacketCounter, earlier: int = 0) -> None:
        """Count the packets of a source from now on, and its last `earlier` ones."""
        self._source = source
        self._base = (source.packets - earlier, source.octets)

    def stop(self) -> bool:
        """Stop counting. Return whether any packet was sent since `start`."""
        before = self._packets
        self._packets, self._octets = self.sent()
        self._source = None
        return self._packets > before
