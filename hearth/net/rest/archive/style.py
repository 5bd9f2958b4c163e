"""The archive's stylesheet. It shares the web client's font files, whose names have a hash."""

from hashlib import sha256
from pathlib import Path

from hearth.net.rest.static import DIST

FONT_SUBSETS = {
    "cyrillic-ext": "U+460-52F, U+20B4",
    "cyrillic": "U+301, U+400-45F, U+490-491, U+4B0-4B1, U+2116",
    "greek-ext": "U+1F00-1FFF",
    "greek": "U+370-3FF",
    "latin-ext": "U+100-304, U+308, U+1E00-1EFF, U+20A0-20BF",
    "vietnamese": "U+1A0-1A1, U+1AF-1B0, U+300-309, U+31B, U+323, U+1EA0-1EF9, U+20AB",
    "latin": "U+20-FF, U+131, U+152-153, U+2BB-2BC, U+300-30A, U+327, U+2013-2026, U+2039-203A,"
    " U+20AC, U+2191, U+2193, U+2212",
}
"""The same as in the client's `ui/typeface.ts`."""


def _font_faces() -> str:
    return "".join(
        f'@font-face {{ font-family: "inter-bundled"; src: url("/assets/{file.name}");'
        f" font-style: {style}; font-weight: 100 900; font-display: swap;"
        f" unicode-range: {characters}; }}\n"
        for subset, characters in FONT_SUBSETS.items()
        for style in ("normal", "italic")
        for file in sorted(DIST.glob(f"assets/inter-{subset}-wght-{style}-*.woff2"))
    )


_HUES = "".join(f'[data-hue="{hue}"] {{ --hue: {hue}; }}\n' for hue in range(0, 360, 30))
"""The pages' security policy forbids inline styles."""

STYLE = (_font_faces() + _HUES).encode() + Path(__file__).with_name("style.css").read_bytes()
STYLE_PATH = "/archive/style.css"
STYLE_VERSION = sha256(STYLE).hexdigest()[:8]
