"""Serves documents from memory, with an ETag by which clients can cache them."""

import gzip
import re
from base64 import b64encode
from collections.abc import Mapping
from hashlib import sha256

from aiohttp import web


class CachedDocument:
    """A body, stored plain and compressed, with its headers."""

    def __init__(
        self,
        body: bytes,
        content_type: str,
        headers: Mapping[str, str] | None = None,
        *,
        gzip_level: int = 9,
    ) -> None:
        self._plain = body
        self._gzipped = gzip.compress(body, gzip_level, mtime=0)
        self.etag = f'W/"{sha256(body).hexdigest()[:16]}"'
        """Weak, because it stands for both encodings."""
        self._headers = {
            "Content-Type": content_type,
            "ETag": self.etag,
            "Cache-Control": "no-cache",
            "Vary": "Accept-Encoding",
            "X-Content-Type-Options": "nosniff",
            **(headers or {}),
        }

    def respond(self, request: web.BaseRequest) -> web.Response:
        """Return the body, or 304 if the client has it."""
        client_etags = [tag.strip() for tag in request.headers.get("If-None-Match", "").split(",")]
        if (
            "*" in client_etags
            or self.etag in client_etags
            or self.etag.removeprefix("W/") in client_etags
        ):
            return web.Response(status=304, headers=self._headers)
        if "gzip" in accepted_encodings(request.headers.get("Accept-Encoding", "")):
            headers = {**self._headers, "Content-Encoding": "gzip"}
            return web.Response(body=self._gzipped, headers=headers)
        return web.Response(body=self._plain, headers=self._headers)


def accepted_encodings(header: str) -> set[str]:
    """Return the names of the encodings that an Accept-Encoding header allows."""
    parts = (part.partition(";") for part in header.lower().split(","))
    return {
        name.strip() for name, _, weight in parts if not _ZERO_QUALITY.fullmatch(weight.strip())
    }


_ZERO_QUALITY = re.compile(r"q\s*=\s*0(\.0*)?")


def page_headers(page: bytes, connect: str = "'none'") -> dict[str, str]:
    """Return headers that let a page run its own script and style only."""
    rules = [f"{tag}-src {_hashes(page, tag)}" for tag in ("script", "style")]
    return {
        "Referrer-Policy": "no-referrer",
        "Content-Security-Policy": f"default-src 'none'; {'; '.join(rules)}; img-src data:; "
        f"connect-src {connect}; form-action 'none'; base-uri 'none'; frame-ancestors 'none'",
    }


def _hashes(page: bytes, tag: str) -> str:
    """Return the CSP hashes of all elements with this tag."""
    texts = re.findall(rf"<{tag}>(.*?)</{tag}>".encode(), page, re.DOTALL)
    hashes = [f"'sha256-{b64encode(sha256(text).digest()).decode()}'" for text in texts]
    return " ".join(hashes) or "'none'"
