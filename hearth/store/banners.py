"""Draws the picture of a guild's widget. Only the process that reads pictures imports this file."""

import unicodedata
from functools import cache

from PIL import Image, ImageDraw, ImageFont, ImageOps

from hearth.core.ports.pictures import Banner

SIZES = {"banner1": (300, 160), "banner2": (320, 76), "banner3": (320, 140), "banner4": (320, 270)}
"""Width and height in pixels. A shield is 20 high, and as wide as its text."""

FONTS = ("DejaVuSans.ttf", "NotoSans-Regular.ttf")
"""Fonts of the machine for names that Pillow's own font cannot write."""

_FINE = 3
"""Factor by which a picture is drawn larger and then reduced, which smooths its curves."""

_GROUND, _BAND, _EMBER = "#24201d", "#171412", "#c2410c"
_WHITE, _PALE, _GREEN = "#ffffff", "#cfc6bd", "#3ba55d"

Font = ImageFont.FreeTypeFont | ImageFont.ImageFont
Box = tuple[float, float, float, float]


def draw(banner: Banner, icon: Image.Image | None) -> Image.Image:
    """Return the picture of a widget. Without an icon, it has the first letter of the name."""
    if banner.style == "shield":
        return _shield(banner)
    width, height = SIZES[banner.style]
    sheet = _Sheet(width, height)
    match banner.style:
        case "banner1":
            _card(sheet, banner, icon, 28, 64)
            _foot(sheet, banner.server, _BAND)
        case "banner2":
            _card(sheet, banner, icon, 13, 50)
        case "banner3":
            _card(sheet, banner, icon, 22, 56)
            _foot(sheet, banner.join, _EMBER)
        case _:
            sheet.text(160, 26, banner.server, 13, _PALE, 280, "mm")
            sheet.icon(116, 48, 88, icon, banner.name)
            sheet.text(160, 162, banner.name, 20, _WHITE, 280, "mm")
            sheet.text(160, 188, banner.online, 14, _PALE, 280, "mm")
            sheet.box((20, 212, 300, 252), _EMBER, 8)
            sheet.text(160, 232, banner.join, 15, _WHITE, 260, "mm")
    return sheet.finished(10)


def _shield(banner: Banner) -> Image.Image:
    left, right = (
        round(_fitted(text, 11, 160)[2] / _FINE) + 14 for text in (banner.server, banner.online)
    )
    sheet = _Sheet(left + right, 20)
    sheet.box((left, 0, left + right, 20), _EMBER)
    sheet.text(7, 10, banner.server, 11, _WHITE, 160)
    sheet.text(left + 7, 10, banner.online, 11, _WHITE, 160)
    return sheet.finished(3)


def _card(sheet: "_Sheet", banner: Banner, icon: Image.Image | None, top: int, side: int) -> None:
    """Draw the icon, and beside it the name and the people online."""
    left, middle = 16 + side + 14, top + side / 2
    sheet.icon(16, top, side, icon, banner.name)
    sheet.text(left, middle - 11, banner.name, 18, _WHITE, sheet.width - left - 14)
    sheet.box((left, middle + 9, left + 8, middle + 17), _GREEN, 4)
    sheet.text(left + 14, middle + 13, banner.online, 13, _PALE, sheet.width - left - 28)


def _foot(sheet: "_Sheet", text: str, colour: str) -> None:
    sheet.box((0, sheet.height - 40, sheet.width, sheet.height), colour)
    sheet.text(sheet.width / 2, sheet.height - 20, text, 14, _WHITE, sheet.width - 32, "mm")


class _Sheet:
    """A picture that is being drawn. All lengths are pixels of the finished picture."""

    def __init__(self, width: int, height: int) -> None:
        self.width, self.height = width, height
        self._image = Image.new("RGB", (width * _FINE, height * _FINE), _GROUND)
        self._pen = ImageDraw.Draw(self._image)

    def box(self, box: Box, colour: str, radius: int = 0) -> None:
        self._pen.rounded_rectangle([each * _FINE for each in box], radius * _FINE, colour)

    def text(
        self, x: float, y: float, text: str, size: int, colour: str, room: int, anchor: str = "lm"
    ) -> None:
        shown, font, _ = _fitted(text, size, room)
        self._pen.text((x * _FINE, y * _FINE), shown, colour, font, anchor)

    def icon(self, x: int, y: int, side: int, icon: Image.Image | None, name: str) -> None:
        if icon is None:
            self.box((x, y, x + side, y + side), _EMBER, side // 4)
            letter = next((each for each in name if each.isalnum()), "").upper()
            self.text(x + side / 2, y + side / 2, letter, side // 2, _WHITE, side, "mm")
            return
        square = ImageOps.fit(icon.convert("RGBA"), (side * _FINE, side * _FINE))
        flat = Image.alpha_composite(Image.new("RGBA", square.size, _GROUND), square)
        self._image.paste(flat, (x * _FINE, y * _FINE), _rounded(flat.size, side // 4))

    def finished(self, radius: int) -> Image.Image:
        self._image.putalpha(_rounded(self._image.size, radius))
        return self._image.reduce(_FINE)


def _rounded(size: tuple[int, int], radius: int) -> Image.Image:
    mask = Image.new("L", size)
    ImageDraw.Draw(mask).rounded_rectangle((0, 0, size[0] - 1, size[1] - 1), radius * _FINE, 255)
    return mask


def _fitted(text: str, size: int, room: int) -> tuple[str, Font, float]:
    """Return a text as it can be drawn within `room`, with the best font and its width.

    A letter that no font has loses its accents, or is left out.
    """
    font = max(_fonts(size * _FINE), key=lambda font: sum(_has(font, each) for each in text))
    plain = (each if _has(font, each) else unicodedata.normalize("NFKD", each) for each in text)
    whole = shown = " ".join("".join(c for c in "".join(plain) if _has(font, c)).split())
    while whole and font.getlength(shown) > room * _FINE:
        whole = whole[:-1].rstrip()
        shown = f"{whole}..."
    return shown, font, font.getlength(shown)


@cache
def _fonts(pixels: int) -> list[Font]:
    found: list[Font] = [ImageFont.load_default(pixels)]
    for name in FONTS:
        try:
            found.append(ImageFont.truetype(name, pixels))
        except OSError:
            continue
    return found


def _has(font: Font, letter: str) -> bool:
    """Return whether a font has a letter: for all others, it draws the same sign."""
    return letter == " " or _shape(font, letter) != _shape(font, "\U0010fffd")


def _shape(font: Font, letter: str) -> bytes:
    sheet = Image.new("L", (96, 96))
    ImageDraw.Draw(sheet).text((0, 96), letter, 255, font, "ls")
    return sheet.tobytes()
