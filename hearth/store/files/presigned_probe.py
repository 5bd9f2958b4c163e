"""Probes how an S3 server handles presigned URLs. Some servers are too lenient.

These functions block, and raise `OSError` if the server is unreachable.

SeaweedFS and nanio honor an unsigned `x-amz-copy-source` header, which would let an uploader attach
any readable object. Signing the header prevents this, but each server needs a different form.
"""

from collections.abc import Mapping
from contextlib import closing
from http.client import HTTPConnection, HTTPException, HTTPMessage, HTTPSConnection
from typing import NamedTuple
from urllib.parse import urlsplit

from hearth.core.messages.files.s3_signing import url_origin
from hearth.store.files.bucket_errors import parse_error_code
from hearth.store.files.presigned_urls import COPY_SOURCE_HEADER, CopyGuard, UrlPresigner

PROBE_CONTENT = b"Hearth tries signed addresses with this object.\n"

TIMEOUT_S = 10.0

_TYPE, _DISPOSITION = "text/plain; charset=utf-8", 'attachment; filename="a test.txt"'


class S3Response(NamedTuple):
    """An S3 response with the start of its body."""

    status: int
    headers: HTTPMessage
    body: bytes


class PresignProbeResult(NamedTuple):
    """Why downloads and uploads must be proxied by Hearth; empty if they can be direct.

    `guard` prevents an upload URL from being used to copy other objects.
    """

    downloads: str
    uploads: str
    guard: CopyGuard = "none"


def probe_presigned_urls(signer: UrlPresigner, folder: str) -> PresignProbeResult:
    """Test what presigned URLs are safe for. Leaves the objects `stored` and `sent` behind."""
    stored, sent = f"{folder}/stored", f"{folder}/sent"
    _require_ok(
        send_request("PUT", signer.upload_url(stored, len(PROBE_CONTENT)), body=PROBE_CONTENT)
    )
    download = _require_ok(
        send_request("GET", signer.download_url(stored, _TYPE, _DISPOSITION, 60))
    )
    actual_headers = (
        download.headers.get("Content-Type"),
        download.headers.get("Content-Disposition"),
    )
    downloads = (
        ""
        if actual_headers == (_TYPE, _DISPOSITION)
        else "ignores the signed type and name of files"
    )

    def allows_copy(url: str) -> bool:
        response = send_request(
            "PUT", url, {COPY_SOURCE_HEADER: signer.path(stored)}, PROBE_CONTENT
        )
        if response.status >= 500 and response.status != 501:
            _require_ok(response)  # A failure proves nothing.
        return b"CopyObjectResult" in response.body

    if (
        send_request(
            "PUT", signer.upload_url(sent, len(PROBE_CONTENT)), body=PROBE_CONTENT * 2
        ).status
        == 200
    ):
        return PresignProbeResult(downloads, "accepts more bytes than a signed URL allows")
    for guard in ("none", "empty", "absent"):
        url = signer.upload_url(sent, len(PROBE_CONTENT), guard)
        if send_request("PUT", url, body=PROBE_CONTENT).status == 200 and not allows_copy(url):
            return PresignProbeResult(downloads, "", guard)
    return PresignProbeResult(downloads, "lets an upload URL copy other objects")


def send_request(
    method: str, url: str, headers: Mapping[str, str] | None = None, body: bytes | None = None
) -> S3Response:
    """Send one request without following redirects."""
    parts = urlsplit(url)
    connect = HTTPSConnection if parts.scheme == "https" else HTTPConnection
    try:
        with closing(connect(parts.netloc, timeout=TIMEOUT_S)) as connection:
            connection.request(method, url.removeprefix(url_origin(url)), body, dict(headers or {}))
            with connection.getresponse() as response:
                return S3Response(response.status, response.headers, response.read(1 << 16))
    except HTTPException as error:
        # The message may contain the presigned URL.
        raise OSError(f"invalid HTTP response ({type(error).__name__})") from None


def _require_ok(response: S3Response) -> S3Response:
    if response.status != 200:
        code = parse_error_code(response.body.decode(errors="replace"))
        raise OSError(f"status {response.status} {code}".strip())
    return response
