"""Computes ThumbHashes: blurred previews of about 25 bytes (evanw.github.io/thumbhash)."""

import math
from collections.abc import Sequence

MAX_SIDE = 32
"""Maximum side of the input in pixels. The format allows 100, but more adds no detail."""


def thumbhash(width: int, height: int, pixels: bytes) -> bytes:
    """Return the hash of RGBA `pixels` with 8 bits per channel, row by row."""
    count = width * height
    alpha = [pixels[i] / 255 for i in range(3, 4 * count, 4)]
    opacity = sum(alpha)
    average = [
        sum(pixels[4 * i + channel] / 255 * alpha[i] for i in range(count)) / (opacity or 1)
        for channel in range(3)
    ]
    luminance: list[float] = []
    yellow_blue: list[float] = []
    red_green: list[float] = []
    for i, opaque in enumerate(alpha):
        # Transparent pixels take the average color.
        red, green, blue = (
            average[channel] * (1 - opaque) + opaque * pixels[4 * i + channel] / 255
            for channel in range(3)
        )
        luminance.append((red + green + blue) / 3)
        yellow_blue.append((red + green) / 2 - blue)
        red_green.append(red - green)
    has_alpha = opacity < count
    longer, limit = max(width, height), 5 if has_alpha else 7
    nx = max(1, _round(limit * width / longer))
    ny = max(1, _round(limit * height / longer))
    transform = _CosineTransform(width, height)
    l_dc, l_ac, l_scale = transform.encode(luminance, max(3, nx), max(3, ny))
    p_dc, p_ac, p_scale = transform.encode(yellow_blue, 3, 3)
    q_dc, q_ac, q_scale = transform.encode(red_green, 3, 3)
    landscape = width > height
    first = (
        _round(63 * l_dc)
        | _round(31.5 + 31.5 * p_dc) << 6
        | _round(31.5 + 31.5 * q_dc) << 12
        | _round(31 * l_scale) << 18
        | has_alpha << 23
    )
    second = (
        (ny if landscape else nx)
        | _round(63 * p_scale) << 3
        | _round(63 * q_scale) << 9
        | landscape << 15
    )
    head = first.to_bytes(3, "little") + second.to_bytes(2, "little")
    nibbles = [*l_ac, *p_ac, *q_ac]
    if has_alpha:
        a_dc, a_ac, a_scale = transform.encode(alpha, 5, 5)
        head += bytes([_round(15 * a_dc) | _round(15 * a_scale) << 4])
        nibbles += a_ac
    levels = [_round(15 * nibble) for nibble in nibbles]
    levels += [0] * (len(levels) % 2)
    return head + bytes(
        low | high << 4 for low, high in zip(levels[::2], levels[1::2], strict=True)
    )


class _CosineTransform:
    """Cosine tables for one image size."""

    def __init__(self, width: int, height: int) -> None:
        self._width, self._height = width, height
        self._across = [_cosines(width, i) for i in range(7)]
        self._down = [_cosines(height, i) for i in range(7)]

    def encode(
        self, channel: Sequence[float], nx: int, ny: int
    ) -> tuple[float, list[float], float]:
        """Return the constant part, the other coefficients scaled to 0…1, and their scale."""
        width, count = self._width, self._width * self._height
        rows = [channel[i : i + width] for i in range(0, count, width)]
        constant, coefficients = 0.0, list[float]()
        for cy in range(ny):
            for cx in range(nx):
                if cx * ny >= nx * (ny - cy):
                    break
                across = self._across[cx]
                value = sum(
                    down * sum(map(float.__mul__, row, across))
                    for down, row in zip(self._down[cy], rows, strict=True)
                )
                if cx or cy:
                    coefficients.append(value / count)
                else:
                    constant = value / count
        scale = max(map(abs, coefficients), default=0.0)
        if scale:
            coefficients = [0.5 + 0.5 / scale * coefficient for coefficient in coefficients]
        return constant, coefficients, scale


def _cosines(length: int, wave: int) -> list[float]:
    return [math.cos(math.pi / length * wave * (i + 0.5)) for i in range(length)]


def _round(value: float) -> int:
    return math.floor(value + 0.5)
