"""Reads multipart bodies with bounded work. aiohttp limits only the content of each part."""

import warnings

from aiohttp import BodyPartReader, MultipartReader, web
from aiohttp.multipart import BadContentDispositionHeader, BadContentDispositionParam
from multidict import CIMultiDictProxy

from hearth.core.text.unicode import codec_for

MAX_LINES = 300
"""Maximum lines outside the parts: the preamble and the boundaries."""

MAX_HEADERS = 16
"""Maximum headers of one part."""

MAX_FRAMING_BYTES = 40_000
"""Maximum size of those lines and headers together. Ten long, percent-encoded file names fit."""

# Python would print each malformed header, and remember it forever.
warnings.simplefilter("ignore", BadContentDispositionHeader)
warnings.simplefilter("ignore", BadContentDispositionParam)


class BoundedMultipartReader(MultipartReader):
    """Raises `ValueError` once a body has too much around the contents of its parts."""

    multipart_reader_cls = MultipartReader  # For nested bodies, which the caller rejects.

    def __init__(self, request: web.BaseRequest) -> None:
        super().__init__(
            request.headers,
            request.content,
            client_max_size=request.client_max_size,
            max_headers=MAX_HEADERS,
            max_size_error_cls=web.HTTPRequestEntityTooLarge,
        )
        self._lines = self._framing_bytes = 0

    async def _readline(self) -> bytes:
        line = await super()._readline()
        self._lines += 1
        self._count(len(line))
        return line

    async def _read_headers(self) -> CIMultiDictProxy[str]:
        headers = await super()._read_headers()
        self._count(sum(len(name) + len(value) for name, value in headers.items()))
        return headers

    def _count(self, size: int) -> None:
        self._framing_bytes += size
        if self._lines > MAX_LINES or self._framing_bytes > MAX_FRAMING_BYTES:
            raise ValueError("preamble or headers too long")


async def read_text(part: BodyPartReader) -> str:
    """Return the content of a field. Raises `LookupError` for an unknown charset."""
    return await part.text(encoding=codec_for(part.get_charset(default="utf-8")))
