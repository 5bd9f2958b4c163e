"""Presigns S3 URLs with AWS Signature Version 4.

The S3 client library can presign too, but it cannot sign a download's content type and filename, or
an upload's size.
"""

import hashlib
import hmac
from collections.abc import Mapping
from datetime import UTC, datetime
from urllib.parse import quote, urlsplit

from msgspec import Struct

_ALGORITHM = "AWS4-HMAC-SHA256"


class S3Signer(Struct, frozen=True):
    """Credentials for the S3 server at `origin`, as normalized by `url_origin`."""

    origin: str
    region: str
    key_id: str
    secret: str

    def presign(
        self,
        method: str,
        path: str,
        wall_s: int,
        valid_s: int,
        query: Mapping[str, str] | None = None,
        headers: Mapping[str, str] | None = None,
    ) -> str:
        """Return a URL that is valid from `wall_s`, and only with these lowercase headers."""
        amz_date = datetime.fromtimestamp(wall_s, UTC).strftime("%Y%m%dT%H%M%SZ")
        scope = (amz_date[:8], self.region, "s3", "aws4_request")
        headers = dict(sorted({**(headers or {}), "host": urlsplit(self.origin).netloc}.items()))
        fields = {
            "X-Amz-Algorithm": _ALGORITHM,
            "X-Amz-Credential": "/".join((self.key_id, *scope)),
            "X-Amz-Date": amz_date,
            "X-Amz-Expires": str(valid_s),
            "X-Amz-SignedHeaders": ";".join(headers),
            **(query or {}),
        }
        canonical_query = "&".join(
            f"{name}={quote(fields[name], safe='')}" for name in sorted(fields)
        )
        canonical_headers = "".join(f"{name}:{value}\n" for name, value in headers.items())
        request = (
            method,
            quote(path),
            canonical_query,
            canonical_headers,
            ";".join(headers),
            "UNSIGNED-PAYLOAD",
        )
        digest = hashlib.sha256("\n".join(request).encode()).hexdigest()
        signature = f"AWS4{self.secret}".encode()
        for part in (*scope, "\n".join((_ALGORITHM, amz_date, "/".join(scope), digest))):
            signature = hmac.digest(signature, part.encode(), "sha256")
        return f"{self.origin}{quote(path)}?{canonical_query}&X-Amz-Signature={signature.hex()}"


def url_origin(url: str) -> str:
    """Return a URL's origin as browsers serialize it, without a default port."""
    parts = urlsplit(url.lower())
    default_port = ":443" if parts.scheme == "https" else ":80"
    return f"{parts.scheme}://{parts.netloc.removesuffix(default_port)}"
