"""The assignment of published tracks to the receive slots of viewers."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Protocol

from hearth.sfu.allocator import Ask, allocate, cost, following, ideal
from hearth.sfu.bwe import Bandwidth
from hearth.sfu.slot import Slot
from hearth.sfu.track import AudioTrack, Publisher
from hearth.sfu.video import VideoSlot, VideoTrack


class Subscriber(Publisher, Protocol):
    """A peer that receives media. Most of them publish some too."""

    others: int
    """The quality that it wants of cameras that `wanted` does not name, from 0 to 100."""
    wanted: Mapping[int, int]
    """SSRC of a stream → the quality that it wants, from 0 to 100."""
    pixels: Mapping[int, int]
    """SSRC of a stream → how many pixels it shows."""
    bandwidth: Bandwidth
    cap: float
    appetite: float


Connect = Callable[[Slot, AudioTrack | VideoTrack | None], None]
"""Lets a slot receive another track, or none."""


def published(
    tracks: Iterable[AudioTrack | VideoTrack],
) -> tuple[list[AudioTrack], list[VideoTrack]]:
    """Return what can be heard, the loudest first, and what can be seen, screens first."""
    heard: list[AudioTrack] = []
    shown: list[VideoTrack] = []
    for track in tracks:
        if isinstance(track, AudioTrack):
            if track.active and track.audible:
                heard.append(track)
        elif track.active and track.publisher.may.video_in:
            shown.append(track)
    heard.sort(key=lambda track: -track.publisher.voice.score)
    shown.sort(key=lambda track: track.kind != "screen")
    return heard, shown


def assign_audio(
    viewer: Subscriber, slots: Sequence[Slot], heard: Sequence[AudioTrack], connect: Connect
) -> None:
    """Give each audible microphone a slot.

    As long as there are enough slots, everyone keeps theirs. Otherwise a speaker takes the slot of
    the person who has been silent for the longest time.
    """
    if not slots:
        return
    free = [slot for slot in slots if slot.track is None]
    carried = {slot.track for slot in slots}
    lacking = [each for each in heard if each.publisher is not viewer and each not in carried]
    for track in lacking:
        if free:
            connect(free.pop(0), track)
            continue
        if not track.publisher.voice.speaking:
            continue
        silent = [slot for slot in slots if _may_lose(slot)]
        if not silent:
            break
        connect(min(silent, key=_spoke_at), track)


def _may_lose(slot: Slot) -> bool:
    return isinstance(slot.track, AudioTrack) and (
        not slot.track.audible or not slot.track.publisher.voice.speaking
    )


def _spoke_at(slot: Slot) -> tuple[bool, float]:
    """Sort slots by who spoke last. Tracks that are not forwarded come first."""
    if not isinstance(slot.track, AudioTrack):
        return False, 0.0
    return slot.track.audible, slot.track.publisher.voice.spoke_at


def quality(viewer: Subscriber, track: VideoTrack) -> int:
    """Return the quality that a viewer wants of a stream, from 0 to 100."""
    if track.kind == "screen":
        return viewer.wanted.get(track.ssrc, 0)
    return viewer.wanted.get(track.ssrc, viewer.others)


def _ask(
    viewer: Subscriber, track: VideoTrack, slot: VideoSlot, now: float
) -> tuple[Ask, list[int]]:
    """Return what a viewer asks of a stream, and the ranks of the layers that arrive."""
    running = [layer for layer in track.layers if layer.running(now)] or track.layers[:1]
    ask = Ask(
        track.ssrc,
        track.kind == "screen",
        quality(viewer, track),
        viewer.pixels.get(track.ssrc, 0),
        [layer.bitrate for layer in running],
        [layer.height for layer in running],
        running.index(slot.layer) if slot.layer in running else None,
    )
    return ask, [layer.rank for layer in running]


def assign_video(
    viewer: Subscriber,
    slots: Sequence[VideoSlot],
    shown: Sequence[VideoTrack],
    connect: Connect,
    now: float,
) -> None:
    """Give the streams that a viewer wants a slot, and choose the layer of each."""
    wanted = [each for each in shown if each.publisher is not viewer and quality(viewer, each) > 0]
    del wanted[len(slots) :]
    for slot in slots:
        if slot.track is not None and slot.track not in wanted:
            connect(slot, None)
    free = [slot for slot in slots if slot.track is None]
    for track in wanted:
        if all(slot.track is not track for slot in slots):
            # `wanted` is no longer than `slots`, so a slot is free.
            connect(free.pop(0), track)
    asks: list[Ask] = []
    ranks: dict[int, list[int]] = {}
    for slot in slots:
        if isinstance(slot.track, VideoTrack):
            ask, ranks[slot.track.ssrc] = _ask(viewer, slot.track, slot, now)
            asks.append(ask)
    if not asks:
        viewer.appetite = viewer.bandwidth.rate = viewer.bandwidth.more = 0.0
        return
    bandwidth, cap = viewer.bandwidth, viewer.cap
    bandwidth.rate = sum(slot.layer.bitrate for slot in slots if slot.layer is not None)
    viewer.appetite = cost(asks, {ask.ssrc: ideal(ask) for ask in asks})
    chosen = allocate(asks, bandwidth.estimate, cap)
    more = following(asks, chosen)
    bandwidth.more = more if more <= cap else 0.0
    for slot in slots:
        track = slot.track
        if isinstance(track, VideoTrack):
            # A viewer that cannot receive yet would miss the keyframe.
            rank = chosen[track.ssrc] if slot.viewer.ready else -1
            track.show(slot, track.layers[ranks[track.ssrc][rank]] if rank >= 0 else None, now)


def demands(
    tracks: Iterable[AudioTrack | VideoTrack], viewers: Sequence[Subscriber]
) -> dict[int, int]:
    """Return the best quality that anyone wants of each stream of one publisher, by SSRC.

    Return nothing if the publisher knows these values already.
    """
    changed = False
    said: dict[int, int] = {}
    for track in tracks:
        if isinstance(track, AudioTrack):
            continue
        best = 0 if track.active else 100
        for viewer in viewers if track.active else ():
            wanted = quality(viewer, track)
            if viewer is not track.publisher and wanted > 0:
                layers = track.layers
                ask = Ask(
                    track.ssrc,
                    track.kind == "screen",
                    wanted,
                    viewer.pixels.get(track.ssrc, 0),
                    [0.0] * len(layers),
                    [layer.height for layer in layers],
                    None,
                )
                best = max(best, (ideal(ask) + 1) * 100 // len(layers))
        changed = changed or best != track.demand
        track.demand = best
        said[track.ssrc] = best
    return said if changed else {}
