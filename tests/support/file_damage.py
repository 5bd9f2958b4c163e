"""The ways in which a disk damages a file."""

import random
from pathlib import Path

PAGE_BYTES = 4096

KINDS = "blank", "noise", "flip", "truncate", "delete", "unreadable"

_UNREADABLE = "/proc/self/mem"
"""Opens, and fails with EIO when it is read from the start."""


def damage_file(path: Path, kind: str, seed: int = 0, *, page: int | None = None) -> None:
    """Damage a file in place, at `page` or a random one."""
    rng = random.Random(seed)
    content = bytearray(path.read_bytes())
    start = PAGE_BYTES * (rng.randrange(-(-len(content) // PAGE_BYTES)) if page is None else page)
    size = min(PAGE_BYTES, len(content) - start)
    if kind in ("delete", "unreadable"):
        path.unlink()
        if kind == "unreadable":
            path.symlink_to(_UNREADABLE)
        return
    if kind == "flip":
        content[start + rng.randrange(size)] ^= 1 << rng.randrange(8)
    elif kind == "truncate":
        del content[start + size // 2 :]
    else:
        content[start : start + size] = bytes(size) if kind == "blank" else rng.randbytes(size)
    path.write_bytes(content)


def blank_pages(file: Path, text: bytes) -> None:
    """Blank each page that contains a text. A running server may have mapped the file."""
    with file.open("r+b", buffering=0) as opened:
        while (offset := file.read_bytes().find(text)) >= 0:
            opened.seek(offset - offset % PAGE_BYTES)
            opened.write(bytes(PAGE_BYTES))
