"""The signed addresses that clients get for the objects of a bucket."""

from collections.abc import Callable
from typing import Literal

from hearth.core.signing import Signer, origin_of
from hearth.store.bucket import Place

COPY = "x-amz-copy-source"
"""The header that turns an upload into a copy of another object."""

Guard = Literal["none", "empty", "absent"]
"""How an address forbids `COPY`. Amazon's servers need nothing: they refuse unsigned headers.

Others obey the header unless it is signed. If a signed header is missing, some of them count it as
empty, and some leave it out.
"""

UPLOAD_S = 3600
"""Time within which an upload must begin."""

SAME_S = 300
"""Time for which a file keeps its address, so that browsers find it in their cache."""

EARLY_S = 60
"""Addresses are dated back by this time, because the clock of the S3 server can be late."""


class Addresses:
    """Signs requests for the objects of a place. Clients reach its server at `endpoint`."""

    def __init__(self, place: Place, endpoint: str | None, wall: Callable[[], float]) -> None:
        self.origin = origin_of(endpoint or place.endpoints[0])
        self._signer = Signer(self.origin, place.region, place.key_id, place.secret)
        self._path = place.name.removeprefix("s3:/")
        self._wall = wall

    def download(self, key: str, type: str, disposition: str, valid_s: int) -> str:
        """Return an address that answers with these headers for at least `valid_s`."""
        since = int(self._wall()) // SAME_S * SAME_S - EARLY_S
        headers = {
            "response-cache-control": "private, max-age=86400, immutable",
            "response-content-disposition": disposition,
            "response-content-type": type,
        }
        return self._signer.url("GET", self.path(key), since, EARLY_S + SAME_S + valid_s, headers)

    def upload(self, key: str, size: int, guard: Guard = "none") -> str:
        """Return an address that stores exactly `size` bytes."""
        since, valid_s = int(self._wall()) - EARLY_S, EARLY_S + UPLOAD_S
        headers = {"content-length": str(size)} | ({COPY: ""} if guard == "empty" else {})
        query = {"X-Amz-SignedHeaders": f"content-length;host;{COPY}"} if guard == "absent" else {}
        return self._signer.url("PUT", self.path(key), since, valid_s, query, headers)

    def path(self, key: str) -> str:
        """Return the path of an object on its server."""
        return f"{self._path}/{key}"
