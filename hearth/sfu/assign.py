"""Assigns published tracks to viewers' receive slots."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Protocol

from hearth.sfu.allocator import (
    LayerRequest,
    allocate,
    ideal_layer,
    next_upgrade_bitrate,
    total_bitrate,
)
from hearth.sfu.audio import AudioTrack, TrackPublisher
from hearth.sfu.bandwidth import BandwidthEstimator
from hearth.sfu.slot import ReceiveSlot
from hearth.sfu.video import VideoSlot, VideoTrack


class Subscriber(TrackPublisher, Protocol):
    """A peer that receives media. Most of them publish some too."""

    default_quality: int
    """The quality that it wants of cameras that `wanted` does not name, from 0 to 100."""
    wanted: Mapping[int, int]
    """SSRC of a stream → the quality that it wants, from 0 to 100."""
    pixels: Mapping[int, int]
    """SSRC of a stream → how many pixels it shows."""
    bandwidth: BandwidthEstimator
    cap: float
    ideal_bitrate: float


SlotConnector = Callable[[ReceiveSlot, AudioTrack | VideoTrack | None], None]
"""Switches a slot to another track, or to none."""


def active_tracks(
    tracks: Iterable[AudioTrack | VideoTrack],
) -> tuple[list[AudioTrack], list[VideoTrack]]:
    """Return the audio tracks, loudest first, and the video tracks, screens first."""
    audio: list[AudioTrack] = []
    video: list[VideoTrack] = []
    for track in tracks:
        if isinstance(track, AudioTrack):
            if track.active and track.audible:
                audio.append(track)
        elif track.active and track.publisher.permissions.video_in:
            video.append(track)
    audio.sort(key=lambda track: -track.publisher.voice.score)
    video.sort(key=lambda track: track.kind != "screen")
    return audio, video


def assign_audio(
    viewer: Subscriber,
    slots: Sequence[ReceiveSlot],
    audio: Sequence[AudioTrack],
    connect: SlotConnector,
) -> None:
    """Give each audible microphone a slot.

    As long as there are enough slots, everyone keeps theirs. Otherwise a speaker takes the slot of
    the user who has been silent for the longest time.
    """
    if not slots:
        return
    free = [slot for slot in slots if slot.track is None]
    assigned = {slot.track for slot in slots}
    unassigned = [
        candidate
        for candidate in audio
        if candidate.publisher is not viewer and candidate not in assigned
    ]
    for track in unassigned:
        if free:
            connect(free.pop(0), track)
            continue
        if not track.publisher.voice.speaking:
            continue
        silent = [slot for slot in slots if _is_evictable(slot)]
        if not silent:
            break
        connect(min(silent, key=_spoke_at), track)


def _is_evictable(slot: ReceiveSlot) -> bool:
    return isinstance(slot.track, AudioTrack) and (
        not slot.track.audible or not slot.track.publisher.voice.speaking
    )


def _spoke_at(slot: ReceiveSlot) -> tuple[bool, float]:
    """Sort slots by who spoke last. Tracks that are not forwarded come first."""
    if not isinstance(slot.track, AudioTrack):
        return False, 0.0
    return slot.track.audible, slot.track.publisher.voice.spoke_at


def requested_quality(viewer: Subscriber, track: VideoTrack) -> int:
    """Return the quality that a viewer wants of a stream, from 0 to 100."""
    if track.kind == "screen":
        return viewer.wanted.get(track.ssrc, 0)
    return viewer.wanted.get(track.ssrc, viewer.default_quality)


def _layer_request(
    viewer: Subscriber, track: VideoTrack, slot: VideoSlot, now: float
) -> tuple[LayerRequest, list[int]]:
    """Return a viewer's demand for a stream, and the ranks of its active layers."""
    running = [layer for layer in track.layers if layer.is_active(now)] or track.layers[:1]
    request = LayerRequest(
        track.ssrc,
        track.kind == "screen",
        requested_quality(viewer, track),
        viewer.pixels.get(track.ssrc, 0),
        [layer.bitrate for layer in running],
        [layer.height for layer in running],
        running.index(slot.layer) if slot.layer in running else None,
    )
    return request, [layer.rank for layer in running]


def assign_video(
    viewer: Subscriber,
    slots: Sequence[VideoSlot],
    video: Sequence[VideoTrack],
    connect: SlotConnector,
    now: float,
) -> None:
    """Give the streams that a viewer wants a slot, and choose the layer of each."""
    subscribed = [
        candidate
        for candidate in video
        if candidate.publisher is not viewer and requested_quality(viewer, candidate) > 0
    ]
    del subscribed[len(slots) :]
    for slot in slots:
        if slot.track is not None and slot.track not in subscribed:
            connect(slot, None)
    free = [slot for slot in slots if slot.track is None]
    for track in subscribed:
        if all(slot.track is not track for slot in slots):
            # `subscribed` is no longer than `slots`, so a slot is free.
            connect(free.pop(0), track)
    requests: list[LayerRequest] = []
    ranks: dict[int, list[int]] = {}
    for slot in slots:
        if isinstance(slot.track, VideoTrack):
            request, ranks[slot.track.ssrc] = _layer_request(viewer, slot.track, slot, now)
            requests.append(request)
    if not requests:
        viewer.ideal_bitrate = viewer.bandwidth.rate = viewer.bandwidth.next_bitrate = 0.0
        return
    bandwidth, cap = viewer.bandwidth, viewer.cap
    bandwidth.rate = sum(slot.layer.bitrate for slot in slots if slot.layer is not None)
    viewer.ideal_bitrate = total_bitrate(
        requests, {request.ssrc: ideal_layer(request) for request in requests}
    )
    chosen = allocate(requests, bandwidth.estimate, cap)
    next_bitrate = next_upgrade_bitrate(requests, chosen)
    bandwidth.next_bitrate = next_bitrate if next_bitrate <= cap else 0.0
    for slot in slots:
        track = slot.track
        if isinstance(track, VideoTrack):
            # A viewer that cannot receive yet would miss the keyframe.
            rank = chosen[track.ssrc] if slot.viewer.ready else -1
            track.select_layer(
                slot, track.layers[ranks[track.ssrc][rank]] if rank >= 0 else None, now
            )


def changed_demands(
    tracks: Iterable[AudioTrack | VideoTrack], viewers: Sequence[Subscriber]
) -> dict[int, int]:
    """Return the best quality that anyone wants of each stream of one publisher, by SSRC.

    Return nothing if the publisher knows these values already.
    """
    changed = False
    qualities: dict[int, int] = {}
    for track in tracks:
        if isinstance(track, AudioTrack):
            continue
        best = 0 if track.active else 100
        for viewer in viewers if track.active else ():
            quality = requested_quality(viewer, track)
            if viewer is not track.publisher and quality > 0:
                layers = track.layers
                request = LayerRequest(
                    track.ssrc,
                    track.kind == "screen",
                    quality,
                    viewer.pixels.get(track.ssrc, 0),
                    [0.0] * len(layers),
                    [layer.height for layer in layers],
                    None,
                )
                best = max(best, (ideal_layer(request) + 1) * 100 // len(layers))
        changed = changed or best != track.demand
        track.demand = best
        qualities[track.ssrc] = best
    return qualities if changed else {}
