"""The layer of each stream that a viewer shows, by its size and the bandwidth. Pure."""

import math
from collections.abc import Mapping, Sequence
from typing import NamedTuple

_DEFAULT_BITRATES = (200_000.0, 700_000.0, 2_500_000.0)
"""Assumed bits/s of layers that were not measured yet, from the smallest of three."""

_UPGRADE_HEADROOM = 1.15
"""A better layer needs a little more free bandwidth than it costs, so that layers do not flicker.
"""


class LayerRequest(NamedTuple):
    """One stream that a viewer shows."""

    ssrc: int
    screen: bool
    quality: int
    """The quality that opcode 15 asks for, from 1 to 100."""
    pixels: int
    """How many pixels the viewer shows, or 0 if unknown."""
    bitrates: Sequence[float]
    """bits/s of its layers, smallest first. 0 is not measured."""
    heights: Sequence[int]
    """Picture heights of its layers. 0 is unknown."""
    current_layer: int | None
    """The layer that the viewer gets now."""


def ideal_layer(request: LayerRequest) -> int:
    """Return the layer for unlimited bandwidth: the smallest that fills the shown area."""
    best = len(request.bitrates) - 1
    chosen = min(best, request.quality * len(request.bitrates) // 101)
    if request.pixels and all(request.heights):
        for rank, height in enumerate(request.heights):
            # Videos are 16:9, and nobody sees that a picture is enlarged a little.
            if height * height * 16 / 9 * 1.3 >= request.pixels:
                return min(rank, chosen)
    return chosen


def allocate(
    requests: Sequence[LayerRequest], budget: float, cap: float = math.inf
) -> dict[int, int]:
    """Return the layer of each stream, by SSRC.

    Every stream gets its smallest layer, even if the budget is too small, because the budget is an
    estimate. Streams that exceed the cap get -1, which is nothing. Then screens improve step by
    step, and after them the largest pictures.
    """
    ranked = sorted(
        requests,
        key=lambda request: (not request.screen, -request.pixels, -request.quality, request.ssrc),
    )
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
            # A layer that is shown already needs no reserve.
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
    """Return what each viewer gets of a limited capacity.

    Viewers who want little get all of it. The others get equal shares.
    """
    granted = [0.0] * len(demands)
    remaining = capacity
    for done, number in enumerate(sorted(range(len(demands)), key=lambda each: demands[each])):
        granted[number] = min(demands[number], remaining / (len(demands) - done))
        remaining -= granted[number]
    return granted


def _bitrate(request: LayerRequest, rank: int) -> float:
    measured = request.bitrates[rank]
    if measured > 0:
        return measured
    return (
        _DEFAULT_BITRATES[rank + len(_DEFAULT_BITRATES) - len(request.bitrates)]
        if len(request.bitrates) <= 3
        else _DEFAULT_BITRATES[-1]
    )
