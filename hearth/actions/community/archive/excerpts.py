"""Adds the first lines of text files to a post's page."""

import asyncio
from collections.abc import Sequence

from hearth.actions.messages.files.text_files import read_text
from hearth.core.community.archive.parts import redact
from hearth.core.community.archive.views import ArchiveMessage
from hearth.core.messages.files.text_files import is_text_file
from hearth.runtime.runtime import Runtime

MAX_LISTED_EXCERPTS = 10
"""Further files of a page are only links, so that a request costs few reads."""

EXCERPT_BYTES = 4096
READ_TIMEOUT_S = 1.0


async def add_excerpts(runtime: Runtime, messages: Sequence[ArchiveMessage]) -> None:
    """Fill in `excerpts`. A file that is slow or missing has none."""
    files = [(each, file) for each in messages for file in each.files if is_text_file(file)]
    files = files[:MAX_LISTED_EXCERPTS]
    reads = (
        read_text(runtime, file, max_bytes=EXCERPT_BYTES, timeout_s=READ_TIMEOUT_S)
        for _, file in files
    )
    for (message, file), text in zip(files, await asyncio.gather(*reads), strict=True):
        if text := redact(text or "").rstrip():
            is_cut = file.size > EXCERPT_BYTES
            # The last character may be cut in half.
            message.excerpts[file.id] = f"{text[:-1]}…" if is_cut else text
