"""Draws guild widget banners. Only the image worker imports this module."""

import unicodedata
from functools import cache

from msgspec.structs import replace
from PIL import Image, ImageDraw, ImageFont, ImageOps

from hearth.core.messages.files.image_processor import WidgetBanner

SIZES = {"banner1": (300, 160), "banner2": (320, 76), "banner3": (320, 140), "banner4": (320, 270)}
"""Width and height in pixels. A shield is 20 high, and as wide as its text."""

FONTS = ("DejaVuSans.ttf", "NotoSans-Regular.ttf")
"""System fonts, for names that Pillow's built-in font cannot render."""

_SUPERSAMPLE = 3
"""Supersampling factor, for antialiasing."""

_BACKGROUND, _FOOTER, _ACCENT = "#24201d", "#171412", "#c2410c"
_WHITE, _MUTED, _GREEN = "#ffffff", "#cfc6bd", "#3ba55d"

Font = ImageFont.FreeTypeFont | ImageFont.ImageFont
Box = tuple[float, float, float, float]


def draw_banner(banner: WidgetBanner, icon: Image.Image | None) -> Image.Image:
    """Draw a banner. Without an icon, it shows the name's first letter."""
    letters = set(filter(str.isalpha, banner.online + banner.join))
    if not any(all(_has_glyph(font, char) for char in letters) for font in _load_fonts(36)):
        banner = replace(banner, online=banner.english[0], join=banner.english[1])
    if banner.style == "shield":
        return _draw_shield(banner)
    width, height = SIZES[banner.style]
    canvas = _Canvas(width, height)
    match banner.style:
        case "banner1":
            _draw_card(canvas, banner, icon, 28, 64)
            _draw_footer(canvas, banner.server, _FOOTER)
        case "banner2":
            _draw_card(canvas, banner, icon, 13, 50)
        case "banner3":
            _draw_card(canvas, banner, icon, 22, 56)
            _draw_footer(canvas, banner.join, _ACCENT)
        case _:
            canvas.text(160, 26, banner.server, 13, _MUTED, 280, "mm")
            canvas.icon(116, 48, 88, icon, banner.name)
            canvas.text(160, 162, banner.name, 20, _WHITE, 280, "mm")
            canvas.text(160, 188, banner.online, 14, _MUTED, 280, "mm")
            canvas.box((20, 212, 300, 252), _ACCENT, 8)
            canvas.text(160, 232, banner.join, 15, _WHITE, 260, "mm")
    return canvas.finish(10)


def _draw_shield(banner: WidgetBanner) -> Image.Image:
    left, right = (
        round(_fit_text(text, 11, 160)[2] / _SUPERSAMPLE) + 14
        for text in (banner.server, banner.online)
    )
    canvas = _Canvas(left + right, 20)
    canvas.box((left, 0, left + right, 20), _ACCENT)
    canvas.text(7, 10, banner.server, 11, _WHITE, 160)
    canvas.text(left + 7, 10, banner.online, 11, _WHITE, 160)
    return canvas.finish(3)


def _draw_card(
    canvas: "_Canvas", banner: WidgetBanner, icon: Image.Image | None, top: int, side: int
) -> None:
    """Draw the icon next to the name and online count."""
    left, middle = 16 + side + 14, top + side / 2
    canvas.icon(16, top, side, icon, banner.name)
    canvas.text(left, middle - 11, banner.name, 18, _WHITE, canvas.width - left - 14)
    canvas.box((left, middle + 9, left + 8, middle + 17), _GREEN, 4)
    canvas.text(left + 14, middle + 13, banner.online, 13, _MUTED, canvas.width - left - 28)


def _draw_footer(canvas: "_Canvas", text: str, color: str) -> None:
    canvas.box((0, canvas.height - 40, canvas.width, canvas.height), color)
    canvas.text(canvas.width / 2, canvas.height - 20, text, 14, _WHITE, canvas.width - 32, "mm")


class _Canvas:
    """An image that is being drawn. All lengths are pixels of the finished image."""

    def __init__(self, width: int, height: int) -> None:
        self.width, self.height = width, height
        self._image = Image.new("RGB", (width * _SUPERSAMPLE, height * _SUPERSAMPLE), _BACKGROUND)
        self._draw = ImageDraw.Draw(self._image)

    def box(self, box: Box, color: str, radius: int = 0) -> None:
        self._draw.rounded_rectangle(
            [coordinate * _SUPERSAMPLE for coordinate in box], radius * _SUPERSAMPLE, color
        )

    def text(
        self,
        x: float,
        y: float,
        text: str,
        size: int,
        color: str,
        max_width: int,
        anchor: str = "lm",
    ) -> None:
        fitted, font, _ = _fit_text(text, size, max_width)
        self._draw.text((x * _SUPERSAMPLE, y * _SUPERSAMPLE), fitted, color, font, anchor)

    def icon(self, x: int, y: int, side: int, icon: Image.Image | None, name: str) -> None:
        if icon is None:
            self.box((x, y, x + side, y + side), _ACCENT, side // 4)
            char = next((char for char in name if char.isalnum()), "").upper()
            self.text(x + side / 2, y + side / 2, char, side // 2, _WHITE, side, "mm")
            return
        square = ImageOps.fit(icon.convert("RGBA"), (side * _SUPERSAMPLE, side * _SUPERSAMPLE))
        flat = Image.alpha_composite(Image.new("RGBA", square.size, _BACKGROUND), square)
        self._image.paste(
            flat, (x * _SUPERSAMPLE, y * _SUPERSAMPLE), _rounded_mask(flat.size, side // 4)
        )

    def finish(self, radius: int) -> Image.Image:
        self._image.putalpha(_rounded_mask(self._image.size, radius))
        return self._image.reduce(_SUPERSAMPLE)


def _rounded_mask(size: tuple[int, int], radius: int) -> Image.Image:
    mask = Image.new("L", size)
    ImageDraw.Draw(mask).rounded_rectangle(
        (0, 0, size[0] - 1, size[1] - 1), radius * _SUPERSAMPLE, 255
    )
    return mask


def _fit_text(text: str, size: int, max_width: int) -> tuple[str, Font, float]:
    """Fit text into `max_width`. Return it with the best font and its width.

    Characters that no font supports lose their accents or are dropped.
    """
    font = max(
        _load_fonts(size * _SUPERSAMPLE),
        key=lambda font: sum(_has_glyph(font, char) for char in text),
    )
    plain = (
        char if _has_glyph(font, char) else unicodedata.normalize("NFKD", char) for char in text
    )
    prefix = fitted = " ".join("".join(c for c in "".join(plain) if _has_glyph(font, c)).split())
    while prefix and font.getlength(fitted) > max_width * _SUPERSAMPLE:
        prefix = prefix[:-1].rstrip()
        fitted = f"{prefix}..."
    return fitted, font, font.getlength(fitted)


@cache
def _load_fonts(pixels: int) -> list[Font]:
    fonts: list[Font] = [ImageFont.load_default(pixels)]
    for name in FONTS:
        try:
            fonts.append(ImageFont.truetype(name, pixels))
        except OSError:
            continue
    return fonts


def _has_glyph(font: Font, char: str) -> bool:
    """Return whether a font has a glyph. Missing ones all render as the same placeholder."""
    return char == " " or _render_glyph(font, char) != _render_glyph(font, "\U0010fffd")


def _render_glyph(font: Font, char: str) -> bytes:
    canvas = Image.new("L", (96, 96))
    ImageDraw.Draw(canvas).text((0, 96), char, 255, font, "ls")
    return canvas.tobytes()
