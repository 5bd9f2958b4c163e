"""Builds presigned download and upload URLs."""

from collections.abc import Callable
from typing import Literal

from hearth.core.messages.files.s3_signing import S3Signer, url_origin
from hearth.store.files.bucket_location import BucketLocation

COPY_SOURCE_HEADER = "x-amz-copy-source"
"""The header that turns an upload into a copy of another object."""

CopyGuard = Literal["none", "empty", "absent"]
"""How a URL forbids `COPY_SOURCE_HEADER`.

Amazon rejects unsigned headers, so it needs no guard. Other servers honor the header unless it is
signed. Some treat a missing signed header as empty, and others omit it.
"""

UPLOAD_TTL_S = 3600
"""Time within which an upload must begin."""

URL_REUSE_S = 300
"""How long a file keeps the same URL, so that browsers can cache it."""

BACKDATE_S = 60
"""URLs are backdated in case the S3 server's clock is behind."""


class UrlPresigner:
    """Presigns requests to a bucket that clients reach at `endpoint`."""

    def __init__(
        self, location: BucketLocation, endpoint: str | None, wall: Callable[[], float]
    ) -> None:
        self.origin = url_origin(endpoint or location.endpoints[0])
        self._signer = S3Signer(self.origin, location.region, location.key_id, location.secret)
        self._path = location.name.removeprefix("s3:/")
        self._wall = wall

    def download_url(self, key: str, type: str, disposition: str, valid_s: int) -> str:
        """Return a URL that serves the object with these headers for at least `valid_s`."""
        since = int(self._wall()) // URL_REUSE_S * URL_REUSE_S - BACKDATE_S
        headers = {
            "response-cache-control": "private, max-age=86400, immutable",
            "response-content-disposition": disposition,
            "response-content-type": type,
        }
        return self._signer.presign(
            "GET", self.path(key), since, BACKDATE_S + URL_REUSE_S + valid_s, headers
        )

    def upload_url(self, key: str, size: int, guard: CopyGuard = "none") -> str:
        """Return a URL that accepts exactly `size` bytes."""
        since, valid_s = int(self._wall()) - BACKDATE_S, BACKDATE_S + UPLOAD_TTL_S
        headers = {"content-length": str(size)} | (
            {COPY_SOURCE_HEADER: ""} if guard == "empty" else {}
        )
        query = (
            {"X-Amz-SignedHeaders": f"content-length;host;{COPY_SOURCE_HEADER}"}
            if guard == "absent"
            else {}
        )
        return self._signer.presign("PUT", self.path(key), since, valid_s, query, headers)

    def path(self, key: str) -> str:
        """Return the path of an object on its server."""
        return f"{self._path}/{key}"
