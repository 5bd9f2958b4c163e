"""Draws ratios as an SVG bar chart."""

from collections.abc import Mapping
from html import escape

WIDTH = 760
ROW_HEIGHT = 32
PLOT_LEFT = 340
PLOT_TOP = 52
PLOT_WIDTH = 350


def render_chart(title: str, ratios: Mapping[str, float]) -> str:
    """Return a chart with one labeled bar per ratio, and a reference line at 1."""
    scale = PLOT_WIDTH / max(1, *ratios.values())
    bottom = PLOT_TOP + ROW_HEIGHT * len(ratios)
    height = bottom + 34
    parity = round(PLOT_LEFT + scale)
    lines = [
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{height}"'
        f' viewBox="0 0 {WIDTH} {height}" role="img" font-family="sans-serif" font-size="13"'
        ' fill="#1f2328">',
        f"<title>{escape(title)}</title>",
        # An embedded image can't rely on the page's theme, so it brings its own background.
        f'<rect width="{WIDTH}" height="{height}" rx="8" fill="#f6f8fa"/>',
        f'<text x="20" y="30" font-size="15" font-weight="bold">{escape(title)}</text>',
    ]
    for index, (label, ratio) in enumerate(ratios.items()):
        y = PLOT_TOP + ROW_HEIGHT * index
        color = "#0969da" if ratio <= 1 else "#bc4c00"
        lines += [
            f'<text x="20" y="{y + 15}">{escape(label)}</text>',
            f'<rect x="{PLOT_LEFT}" y="{y}" width="{ratio * scale:.0f}" height="20"'
            f' fill="{color}"/>',
            f'<text x="{WIDTH - 16}" y="{y + 15}" text-anchor="end">{ratio:g}×</text>',
        ]
    lines += [
        f'<path d="M{parity} {PLOT_TOP - 6}V{bottom}" stroke="#1f2328" stroke-dasharray="4 3"/>',
        f'<text x="{parity}" y="{bottom + 18}" text-anchor="middle">1× (equal)</text>',
        "</svg>",
    ]
    return "\n".join(lines) + "\n"
