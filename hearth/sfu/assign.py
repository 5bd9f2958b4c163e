"""Assigns published tracks to viewers' receive slots."""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Protocol

from hearth.sfu.allocator import (
    LayerRequest,
    allocate,
    full_screens_budget,
    ideal_layer,
    minimum_bitrate,
    next_upgrade_bitrate,
    total_bitrate,
)
from hearth.sfu.audio import AudioTrack, TrackPublisher
from hearth.sfu.bandwidth import BandwidthEstimator
from hearth.sfu.slot import ReceiveSlot
from hearth.sfu.video import FrameSlot, VideoLayer, VideoSlot, VideoTrack

_SIMILAR_LINK = 0.85
"""A viewer with this share of the best viewer's bandwidth fits the screen's budget too."""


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
    min_bitrate: float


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
    viewer: Subscriber, track: VideoTrack, slot: VideoSlot, layers: Sequence[VideoLayer]
) -> LayerRequest:
    """Return a viewer's demand for these layers of a stream."""
    is_screen = track.kind == "screen"
    # A screen's bitrate swings widely, and each return to a layer costs everyone a keyframe.
    bitrates = [
        layer.peak_bitrate
        if is_screen and slot.limit and layer is not slot.layer
        else layer.bitrate
        for layer in layers
    ]
    return LayerRequest(
        track.ssrc,
        is_screen,
        requested_quality(viewer, track),
        viewer.pixels.get(track.ssrc, 0),
        [track.budget.predict(bitrate) for bitrate in bitrates],
        [layer.height for layer in layers],
        layers.index(slot.layer) if slot.layer in layers else None,
    )


def assign_video(
    viewer: Subscriber,
    slots: Sequence[VideoSlot],
    video: Sequence[VideoTrack],
    connect: SlotConnector,
) -> None:
    """Give the streams that a viewer wants a slot."""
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


def watched_screens(slots: Sequence[VideoSlot]) -> list[VideoTrack]:
    """Return the screens that a viewer would get in full if the server's upload allowed it."""
    tracks = [slot.track for slot in slots if slot.limit not in ("viewer_link", "codec")]
    return [track for track in tracks if isinstance(track, VideoTrack) and track.kind == "screen"]


def update_screen_budgets(
    viewers: Mapping[Subscriber, Sequence[VideoSlot]],
    video: Sequence[VideoTrack],
    allowance: float,
    now: float,
) -> None:
    """Fit each screen to its best viewer. The server can send `allowance` bits/s to each."""
    best: dict[VideoTrack, tuple[float, bool]] = {}
    for viewer, slots in viewers.items():
        usable = [slot for slot in slots if slot.viewer.ready and slot.limit != "codec"]
        tracks = [slot.track for slot in usable if isinstance(slot.track, VideoTrack)]
        screens = [track for track in tracks if track.kind == "screen"]
        cameras = sum(track.layers[0].bitrate for track in tracks if track.kind != "screen")
        total = min(viewer.bandwidth.ceiling, allowance)
        for track in screens:
            offer = max(total - cameras, total / 2) / len(screens), total == allowance
            best[track] = max(best.get(track, offer), offer)
    for track in video:
        available, is_capped = best.get(track, (math.inf, False))
        cause = "server_upload" if is_capped else "viewer_link"
        track.budget.update(available, cause, track.running_layers(now)[-1].bitrate, now)


def select_layers(
    viewer: Subscriber, slots: Sequence[VideoSlot], max_bitrate: float, now: float
) -> None:
    """Choose the layer of each stream that a viewer has a slot for, and record what limits it."""
    bandwidth = viewer.bandwidth
    shown: list[tuple[VideoSlot, VideoTrack, list[VideoLayer], LayerRequest]] = []
    too_large: list[LayerRequest] = []
    for slot in slots:
        if not isinstance(track := slot.track, VideoTrack):
            continue
        slot.decodable = [
            codec
            for codec in viewer.video_report.codecs
            if codec in slot.codecs or isinstance(slot, FrameSlot)
        ]
        layers = [layer for layer in track.running_layers(now) if layer.codec in slot.decodable]
        request = _layer_request(viewer, track, slot, layers)
        if not layers:
            slot.limit = "codec"
        elif viewer.video_report.shows_status and _exceeds_link(track, request, bandwidth.ceiling):
            slot.limit = "viewer_link"
            too_large.append(request)
        else:
            shown.append((slot, track, layers, request))
            continue
        track.select_layer(slot, None, now)
    if not shown and not too_large:
        viewer.ideal_bitrate = viewer.min_bitrate = bandwidth.rate = bandwidth.next_bitrate = 0.0
        return
    requests = [request for *_, request in shown]
    ideal = {request.ssrc: ideal_layer(request) for request in requests}
    bandwidth.rate = sum(slot.layer.bitrate for slot in slots if slot.layer is not None)
    viewer.ideal_bitrate = total_bitrate(requests, ideal)
    viewer.min_bitrate = minimum_bitrate(
        [
            request._replace(bitrates=[track.budget.minimum(request.bitrates[0])])
            if request.screen and request.bitrates[0]
            else request
            for _, track, _, request in shown
        ]
    )
    # A viewer with any share keeps its first stream, even if that has grown since the division.
    cap = min(max(viewer.cap, minimum_bitrate(requests)), max_bitrate) if viewer.cap else 0.0
    budget = min(max(bandwidth.estimate, full_screens_budget(requests)), bandwidth.ceiling)
    chosen = allocate(requests, budget, cap)
    within_cap = ideal if cap == math.inf else allocate(requests, math.inf, cap)
    bandwidth.can_pad = any(slot.layer and not isinstance(slot, FrameSlot) for slot in slots)
    paused = {request.ssrc: -1 for request in too_large}
    next_bitrate = next_upgrade_bitrate(requests + too_large, chosen | paused)
    bandwidth.next_bitrate = next_bitrate if next_bitrate <= cap or too_large else 0.0
    for slot, track, layers, _ in shown:
        rank = chosen[track.ssrc]
        if rank == ideal[track.ssrc]:
            slot.limit = None
        elif rank >= within_cap[track.ssrc]:
            slot.limit = "server_upload"
        else:
            slot.limit = "viewer_link" if bandwidth.is_limited else None
        # A viewer that cannot receive yet would miss the keyframe.
        track.select_layer(slot, layers[rank] if rank >= 0 and slot.viewer.ready else None, now)


def _exceeds_link(track: VideoTrack, request: LayerRequest, ceiling: float) -> bool:
    """Return whether a screen's only layer is too much for a link, and the sender won't adapt."""
    needed = min(request.bitrates[0], _SIMILAR_LINK * track.budget.available)
    return request.screen and len(request.bitrates) == 1 and ceiling < needed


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
