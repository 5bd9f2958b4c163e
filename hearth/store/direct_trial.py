"""Tries what an S3 server does with signed addresses. Servers differ, and some are too lenient.

The functions wait for the network. They raise `OSError` if the server cannot be reached.
"""

from collections.abc import Mapping
from contextlib import closing
from http.client import HTTPConnection, HTTPException, HTTPMessage, HTTPSConnection
from typing import NamedTuple
from urllib.parse import urlsplit

from hearth.core.signing import origin_of
from hearth.store.bucket_errors import code_of
from hearth.store.direct_addresses import COPY, Addresses, Guard

TEXT = b"Hearth tries signed addresses with this object.\n"

TIMEOUT_S = 10.0

_TYPE, _DISPOSITION = "text/plain; charset=utf-8", 'attachment; filename="a test.txt"'


class Reply(NamedTuple):
    """The answer of an S3 server, with the beginning of its body."""

    status: int
    headers: HTTPMessage
    body: bytes


class Trial(NamedTuple):
    """Why downloads and uploads must pass through Hearth; empty if they need not.

    `guard` is what keeps the address of an upload from copying other objects.
    """

    downloads: str
    uploads: str
    guard: Guard = "none"


def try_addresses(addresses: Addresses, folder: str) -> Trial:
    """Return what signed addresses are good for. This leaves `stored` and `sent` in the folder."""
    stored, sent = f"{folder}/stored", f"{folder}/sent"
    _require(ask("PUT", addresses.upload(stored, len(TEXT)), body=TEXT))
    got = _require(ask("GET", addresses.download(stored, _TYPE, _DISPOSITION, 60)))
    named = got.headers.get("Content-Type"), got.headers.get("Content-Disposition")
    downloads = (
        "" if named == (_TYPE, _DISPOSITION) else "ignores the signed type and name of files"
    )

    def copies(url: str) -> bool:
        reply = ask("PUT", url, {COPY: addresses.path(stored)}, TEXT)
        if reply.status >= 500 and reply.status != 501:
            _require(reply)  # A failure proves nothing.
        return b"CopyObjectResult" in reply.body

    if ask("PUT", addresses.upload(sent, len(TEXT)), body=TEXT * 2).status == 200:
        return Trial(downloads, "takes more bytes than a signed address allows")
    for guard in ("none", "empty", "absent"):
        url = addresses.upload(sent, len(TEXT), guard)
        if ask("PUT", url, body=TEXT).status == 200 and not copies(url):
            return Trial(downloads, "", guard)
    return Trial(downloads, "lets the address of an upload copy other objects")


def ask(
    method: str, url: str, headers: Mapping[str, str] | None = None, body: bytes | None = None
) -> Reply:
    """Send one request, and follow no redirect."""
    parts = urlsplit(url)
    connect = HTTPSConnection if parts.scheme == "https" else HTTPConnection
    try:
        with closing(connect(parts.netloc, timeout=TIMEOUT_S)) as connection:
            connection.request(method, url.removeprefix(origin_of(url)), body, dict(headers or {}))
            with connection.getresponse() as reply:
                return Reply(reply.status, reply.headers, reply.read(1 << 16))
    except HTTPException as error:
        # Its text can contain the signed address.
        raise OSError(f"no valid HTTP ({type(error).__name__})") from None


def _require(reply: Reply) -> Reply:
    if reply.status != 200:
        code = code_of(reply.body.decode(errors="replace"))
        raise OSError(f"status {reply.status} {code}".strip())
    return reply
