"""Arranges screenshots on a contact sheet."""

from io import BytesIO
from math import ceil
from pathlib import Path

from PIL import Image, ImageDraw, ImageFont

SHEET_WIDTH = 2300
MAX_TILE_WIDTH = 740
GAP = 12
CAPTION_HEIGHT = 26


def write_sheet(path: Path, screenshots: dict[str, bytes]) -> None:
    """Write the screenshots of one device in rows, each below its name."""
    tiles = {name: Image.open(BytesIO(data)) for name, data in screenshots.items()}
    for tile in tiles.values():
        tile.thumbnail((MAX_TILE_WIDTH, MAX_TILE_WIDTH), Image.Resampling.LANCZOS)
    width, height = next(iter(tiles.values())).size
    width += GAP
    height += GAP + CAPTION_HEIGHT
    columns = min(SHEET_WIDTH // width, len(tiles))
    rows = ceil(len(tiles) / columns)
    sheet = Image.new("RGB", (columns * width + GAP, rows * height + GAP), "gray")
    draw = ImageDraw.Draw(sheet)
    font = ImageFont.load_default(18)
    for index, (name, tile) in enumerate(tiles.items()):
        left = GAP + index % columns * width
        top = GAP + index // columns * height
        draw.text((left, top), name, "white", font)
        sheet.paste(tile, (left, top + CAPTION_HEIGHT))
    sheet.save(path)
