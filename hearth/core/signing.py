"""Signs addresses of a bucket, so that a client without the key can make one kind of request.

This is Amazon's Signature Version 4 in the query. The driver of buckets can sign too, but neither
the type and name of a download nor the size of an upload.
"""

import hashlib
import hmac
from collections.abc import Mapping
from datetime import UTC, datetime
from urllib.parse import quote, urlsplit

from msgspec import Struct

_METHOD = "AWS4-HMAC-SHA256"


class Signer(Struct, frozen=True):
    """The key for the S3 server at `origin`, which has the form that `origin_of` returns."""

    origin: str
    region: str
    key_id: str
    secret: str

    def url(
        self,
        method: str,
        path: str,
        wall_s: int,
        valid_s: int,
        query: Mapping[str, str] | None = None,
        headers: Mapping[str, str] | None = None,
    ) -> str:
        """Return an address that works from `wall_s` on, and only with these lower-case headers."""
        moment = datetime.fromtimestamp(wall_s, UTC).strftime("%Y%m%dT%H%M%SZ")
        scope = (moment[:8], self.region, "s3", "aws4_request")
        headers = dict(sorted({**(headers or {}), "host": urlsplit(self.origin).netloc}.items()))
        fields = {
            "X-Amz-Algorithm": _METHOD,
            "X-Amz-Credential": "/".join((self.key_id, *scope)),
            "X-Amz-Date": moment,
            "X-Amz-Expires": str(valid_s),
            "X-Amz-SignedHeaders": ";".join(headers),
            **(query or {}),
        }
        asked = "&".join(f"{name}={quote(fields[name], safe='')}" for name in sorted(fields))
        lines = "".join(f"{name}:{value}\n" for name, value in headers.items())
        request = (method, quote(path), asked, lines, ";".join(headers), "UNSIGNED-PAYLOAD")
        digest = hashlib.sha256("\n".join(request).encode()).hexdigest()
        mark = f"AWS4{self.secret}".encode()
        for part in (*scope, "\n".join((_METHOD, moment, "/".join(scope), digest))):
            mark = hmac.digest(mark, part.encode(), "sha256")
        return f"{self.origin}{quote(path)}?{asked}&X-Amz-Signature={mark.hex()}"


def origin_of(url: str) -> str:
    """Return scheme, host and port of a URL as browsers write them: without the usual port."""
    parts = urlsplit(url.lower())
    usual = ":443" if parts.scheme == "https" else ":80"
    return f"{parts.scheme}://{parts.netloc.removesuffix(usual)}"
