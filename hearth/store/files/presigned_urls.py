"""The signed addresses that clients get for the objects of a bucket."""

from collections.abc import Callable
from typing import Literal

from hearth.core.messages.files.s3_signing import S3Signer, url_origin
from hearth.store.files.bucket_location import BucketLocation

COPY_SOURCE_HEADER = "x-amz-copy-source"
"""The header that turns an upload into a copy of another object."""

CopyGuard = Literal["none", "empty", "absent"]
"""How an address forbids `COPY_SOURCE_HEADER`.

Amazon's servers need nothing: they refuse unsigned headers.

Others obey the header unless it is signed. If a signed header is missing, some of them count it as
empty, and some leave it out.
"""

UPLOAD_TTL_S = 3600
"""Time within which an upload must begin."""

URL_REUSE_S = 300
"""Time for which a file keeps its address, so that browsers find it in their cache."""

BACKDATE_S = 60
"""Addresses are dated back by this time, because the clock of the S3 server can be late."""


class UrlPresigner:
    """Signs requests for the objects of a place. Clients reach its server at `endpoint`."""

    def __init__(
        self, location: BucketLocation, endpoint: str | None, wall: Callable[[], float]
    ) -> None:
        self.origin = url_origin(endpoint or location.endpoints[0])
        self._signer = S3Signer(self.origin, location.region, location.key_id, location.secret)
        self._path = location.name.removeprefix("s3:/")
        self._wall = wall

    def download_url(self, key: str, type: str, disposition: str, valid_s: int) -> str:
        """Return an address that answers with these headers for at least `valid_s`."""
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
        """Return an address that stores exactly `size` bytes."""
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
