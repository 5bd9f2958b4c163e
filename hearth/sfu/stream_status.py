"""Describes a video stream to its sender and to each viewer (opcode 103)."""

import math

from hearth.core.voice.streams import VIDEO_CODECS, StreamStatus
from hearth.sfu.video import VideoSlot, VideoTrack


def sender_status(track: VideoTrack) -> StreamStatus:
    """Return what the viewers of a stream need from its sender."""
    decoders = [slot.decodable for slot in track.slots if slot.decodable]
    codecs = tuple(codec for codec in VIDEO_CODECS if all(codec in each for each in decoders))
    budget = track.budget
    return StreamStatus(
        track.ssrc,
        budget.limit,
        codecs=codecs or VIDEO_CODECS[:1],
        max_bitrate=int(budget.max_bitrate) if budget.max_bitrate < math.inf else None,
        limited_viewers=sum(map(_needs_smaller_layer, track.slots)),
    )


def viewer_status(track: VideoTrack, slot: VideoSlot) -> StreamStatus:
    """Return what limits a stream for one viewer. The limit that is nearest to it counts."""
    report = track.publisher.video_report
    return StreamStatus(
        track.ssrc,
        slot.limit or track.budget.limit or report.limits.get(track.ssrc),
        paused=slot.limit is not None and slot.layer is None and slot.next_layer is None,
    )


def _needs_smaller_layer(slot: VideoSlot) -> bool:
    # A screen's small layer must go on until the larger one's keyframe has arrived.
    layer = slot.layer
    is_switching = layer is not None and layer.track.kind == "screen" and bool(slot.next_layer)
    return is_switching or slot.limit in ("viewer_link", "server_upload")
