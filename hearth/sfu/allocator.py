"""Chooses a viewer's simulcast layers from display size and bandwidth. Sans-I/O."""

import math
from collections.abc import Mapping, Sequence
from typing import NamedTuple

_DEFAULT_BITRATES = (200_000.0, 700_000.0, 2_500_000.0)
"""Assumed bits/s of the three layers until they are measured, smallest first."""

_UPGRADE_HEADROOM = 1.15
"""Upgrading requires some bandwidth headroom, so layers don't flap."""


class LayerRequest(NamedTuple):
    """One stream that a viewer shows."""

    ssrc: int
    screen: bool
    quality: int
    """The quality that opcode 15 asks for, from 1 to 100."""
    pixels: int
    """How many pixels the viewer shows, or 0 if unknown."""
    bitrates: Sequence[float]
    """Layer bitrates in bits/s, smallest first. 0 means not measured."""
    heights: Sequence[int]
    """Layer frame heights. 0 means unknown."""
    current_layer: int | None
    """The layer that the viewer gets now."""


def ideal_layer(request: LayerRequest) -> int:
    """Return the layer for unlimited bandwidth: the smallest that fills the shown area.

    A screen's smaller layers are only for poor links, so its area doesn't count.
    """
    best = len(request.bitrates) - 1
    chosen = min(best, request.quality * len(request.bitrates) // 101)
    if request.pixels and not request.screen and all(request.heights):
        for rank, height in enumerate(request.heights):
            # Assume 16:9. Slight upscaling is not noticeable.
            if height * height * 16 / 9 * 1.3 >= request.pixels:
                return min(rank, chosen)
    return chosen


def allocate(
    requests: Sequence[LayerRequest], budget: float, cap: float = math.inf
) -> dict[int, int]:
    """Return the layer for each stream, by SSRC.

    Every stream gets its smallest layer even if that exceeds the budget, which is only an estimate.
    Streams over the cap get -1 (paused). Screens are then upgraded step by step, followed by the
    largest tiles.
    """
    ranked = sorted(requests, key=_priority)
    chosen: dict[int, int] = {}
    spent = 0.0
    for request in ranked:
        lowest = _bitrate(request, 0)
        chosen[request.ssrc] = 0 if spent + lowest <= cap else -1
        spent += lowest * (chosen[request.ssrc] + 1)
    remaining = min(budget, cap) - spent
    rising = True
    while rising:
        rising = False
        for request in ranked:
            rank = chosen[request.ssrc] + 1
            if rank == 0 or rank > ideal_layer(request):
                continue
            increase = _bitrate(request, rank) - _bitrate(request, rank - 1)
            # The current layer needs no headroom.
            headroom = (
                1.0
                if request.current_layer is not None and request.current_layer >= rank
                else _UPGRADE_HEADROOM
            )
            if increase * headroom <= remaining:
                remaining -= increase
                chosen[request.ssrc] = rank
                rising = True
    return chosen


def minimum_bitrate(requests: Sequence[LayerRequest]) -> float:
    """Return the bits/s of the most important stream's smallest layer."""
    return _bitrate(min(requests, key=_priority), 0) if requests else 0.0


def full_screens_budget(requests: Sequence[LayerRequest]) -> float:
    """Return the budget that gives screens their best layers, or 0 if they have no choice."""
    chosen = {request.ssrc: ideal_layer(request) * request.screen for request in requests}
    return _UPGRADE_HEADROOM * total_bitrate(requests, chosen) if any(chosen.values()) else 0.0


def total_bitrate(requests: Sequence[LayerRequest], chosen: Mapping[int, int]) -> float:
    """Return the bits/s of the chosen layers."""
    return sum(
        _bitrate(request, chosen[request.ssrc]) for request in requests if chosen[request.ssrc] >= 0
    )


def next_upgrade_bitrate(requests: Sequence[LayerRequest], chosen: Mapping[int, int]) -> float:
    """Return the budget that the next better layer needs, or 0 if nobody wants more."""
    steps = [
        _bitrate(request, rank + 1) - (_bitrate(request, rank) if rank >= 0 else 0.0)
        for request in requests
        if (rank := chosen[request.ssrc]) < ideal_layer(request)
    ]
    return total_bitrate(requests, chosen) + _UPGRADE_HEADROOM * min(steps) if steps else 0.0


def fair_shares(demands: Sequence[float], capacity: float) -> list[float]:
    """Divide a capacity among viewers with max-min fairness.

    Small demands are met in full, and the other viewers get equal shares.
    """
    granted = [0.0] * len(demands)
    remaining = capacity
    for done, number in enumerate(
        sorted(range(len(demands)), key=lambda viewer_key: demands[viewer_key])
    ):
        granted[number] = min(demands[number], remaining / (len(demands) - done))
        remaining -= granted[number]
    return granted


class UploadDemand(NamedTuple):
    """The bits/s that one viewer needs to see anything, and to see everything."""

    minimum: float
    ideal: float
    is_waiting: bool
    """Whether the last division left it out."""


def divide_upload(demands: Sequence[UploadDemand], capacity: float) -> list[float]:
    """Give as many viewers as possible their minimum, and share the rest fairly.

    Equal shares could be too small for everyone. Those who already watch keep their place.
    """
    shares = [0.0] * len(demands)
    extras = shares.copy()
    for number, demand in sorted(enumerate(demands), key=lambda item: item[1].is_waiting):
        if demand.minimum * (_UPGRADE_HEADROOM if demand.is_waiting else 1) <= capacity:
            capacity -= demand.minimum
            shares[number], extras[number] = demand.minimum, max(0, demand.ideal - demand.minimum)
    return [sum(parts) for parts in zip(shares, fair_shares(extras, capacity), strict=True)]


def _priority(request: LayerRequest) -> tuple[bool, int, int, int]:
    return not request.screen, -request.pixels, -request.quality, request.ssrc


def _bitrate(request: LayerRequest, rank: int) -> float:
    measured = request.bitrates[rank]
    if measured > 0:
        return measured
    return (
        _DEFAULT_BITRATES[rank + len(_DEFAULT_BITRATES) - len(request.bitrates)]
        if len(request.bitrates) <= 3
        else _DEFAULT_BITRATES[-1]
    )
