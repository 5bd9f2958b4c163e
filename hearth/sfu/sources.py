"""The SSRCs that a browser sends, and the track and layer that each belongs to."""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple

from hearth.sfu import rtp, sdp
from hearth.sfu.audio import OPUS_HZ, VIDEO_HZ, AudioTrack
from hearth.sfu.reception import AUDIO_NACKS, ReceiveStats
from hearth.sfu.video import VideoLayer, VideoTrack

AUDIO_RATE = (110.0, 64_000.0)
VIDEO_RATE = (1500.0, 1_500_000.0)
"""Maximum packets and bytes per second of one source. More are dropped."""

CONNECTION_RATE = (3000.0, 3_500_000.0)
"""The same for one browser: a camera with all layers, plus two 1080p60 screens with audio."""


class TokenBucket:
    """A token bucket for packets and bytes, with a one-second burst."""

    def __init__(self, packets_s: float, octets_s: float) -> None:
        self._rates = (packets_s, octets_s)
        self._packets, self._octets = packets_s, octets_s
        self._at: float | None = None

    def allows(self, octets: int, now: float) -> bool:
        """Return whether one more packet of this size is allowed, and count it if so."""
        packets_s, octets_s = self._rates
        if self._at is not None:
            elapsed = now - self._at
            # This runs twice for each packet, and `min` would double its cost.
            packets, room = self._packets + elapsed * packets_s, self._octets + elapsed * octets_s
            self._packets = packets if packets < packets_s else packets_s
            self._octets = room if room < octets_s else octets_s
        self._at = now
        if self._packets < 1 or self._octets < octets:
            return False
        self._packets -= 1
        self._octets -= octets
        return True


class SourceLabel(NamedTuple):
    """The section and simulcast layer of an SSRC."""

    mid: str | None = None
    rid: str | None = None


class RtpSource:
    """One SSRC of a track, and for video of one of its layers."""

    def __init__(
        self,
        track: AudioTrack | VideoTrack,
        layer: VideoLayer | None,
        is_rtx: bool,
        reception: ReceiveStats,
    ) -> None:
        self.track = track
        self.layer = layer
        self.is_rtx = is_rtx
        """Whether it is an RTX stream."""
        self.reception = reception
        self.sends_nacks = layer is not None and not is_rtx
        """Whether the server NACKs its missing packets."""
        self.limit = TokenBucket(*(AUDIO_RATE if layer is None else VIDEO_RATE))


def bind_source(
    sections: Mapping[str, sdp.MediaSection],
    tracks: Mapping[str, AudioTrack | VideoTrack],
    extension_ids: Mapping[str, int],
    data: memoryview,
    packet: rtp.RtpPacket,
    previous: SourceLabel,
) -> RtpSource | None:
    """Resolve a new SSRC to a source from its first packet.

    Uses the packet's MID and RID, then the SSRC's previous ones, then the SSRCs in the offer.
    Returns None if no section matches. Sections and tracks are keyed by MID, extension IDs by URI.
    """
    mid = _text(rtp.read_extension(data, packet, extension_ids.get(rtp.MID))) or previous.mid
    section = sections.get(mid) if mid is not None else None
    if section is None:
        for candidate in sections.values():
            if candidate.sends and packet.ssrc in candidate.ssrcs:
                section = candidate
    if section is None or not section.sends:
        return None
    track = tracks.get(section.mid)
    if track is None:
        return None
    if isinstance(track, AudioTrack):
        if packet.payload_type != section.codecs[0].payload_type:
            return None
        reception = ReceiveStats(packet.ssrc, OPUS_HZ, packet.sequence, AUDIO_NACKS)
        return RtpSource(track, None, False, reception)
    codec = next(
        (c for c in section.codecs if packet.payload_type in (c.payload_type, c.rtx)), None
    )
    if codec is None:
        return None
    is_rtx = packet.payload_type == codec.rtx
    if section.rids:
        uri = rtp.REPAIRED_RID if is_rtx else rtp.RID
        rid = _text(rtp.read_extension(data, packet, extension_ids.get(uri))) or previous.rid
        layer = next((layer for layer in track.layers if layer.rid == rid), None)
    else:
        layer = track.layers[0]
        if is_rtx and section.repairs and packet.ssrc not in section.repairs:
            return None
    if layer is None:
        return None
    reception = ReceiveStats(packet.ssrc, VIDEO_HZ, packet.sequence)
    if not is_rtx:
        layer.bind(packet.ssrc, codec.name, reception)
    return RtpSource(track, layer, is_rtx, reception)


def _text(value: bytes | None) -> str | None:
    return None if value is None else value.decode("ascii", "replace")
