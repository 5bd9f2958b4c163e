"""Recognizes text files and decodes their beginning, by the rules of the web client's preview."""

import re

from hearth.core.messages.files.attachments import Attachment
from hearth.core.messages.previews.decoding import choose_charset

TEXT_EXTENSIONS = frozenset(
    """
    txt text log md markdown rst csv tsv srt vtt nfo tex reg lock gitignore readme license
    js jsx mjs cjs ts tsx mts py gd c h ino glsl cpp cc hpp cs java groovy kt kts scala dart swift
    go rs zig php rb ex exs lua luau sh bash zsh fish ps1 bat cmd sql r pl jl hs elm json jsonc
    json5 jsonl yaml yml toml ini conf cfg env properties dockerfile makefile cmake css scss less
    html xml svg vue svelte diff patch
    """.split()  # noqa: SIM905
)
"""Content types alone would miss most logs and source code."""

MAX_CONTROL_SHARE = 0.05
"""A file with more control characters is binary, whatever its name says."""

_ROTATION_SUFFIX = re.compile(r"\.\d+$")
_COLOR_CODE = re.compile(r"\x1b\[[\d;]*[A-Za-z]")
_CONTROL = re.compile(r"[\x00-\x08\x0e-\x1f\x7f-\x9f]")


def is_text_file(file: Attachment) -> bool:
    """Return whether a file's name or type says that it is text."""
    extension = _ROTATION_SUFFIX.sub("", file.filename.lower()).rpartition(".")[2]
    return extension in TEXT_EXTENSIONS or (file.content_type or "").startswith("text/")


def decode_text(data: bytes) -> str:
    """Return the text of a file, which may be cut at any byte. Binary data has none."""
    from w3lib.encoding import html_to_unicode  # imported on first use

    _, text = html_to_unicode(f"text/plain; charset={choose_charset(data)}", data)
    text, controls = _CONTROL.subn("", _COLOR_CODE.sub("", text))
    return "" if controls > 1 + len(text) * MAX_CONTROL_SHARE else text
