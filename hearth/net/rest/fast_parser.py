"""Reads fast-path requests: complete calls of the API, in the one form that usual clients send.

httptools (llhttp) parses them. aiohttp handles every other request and rejects invalid ones, so
this fast path can be stricter than HTTP. To rule out request smuggling, it accepts only data that
is exactly one request in canonical form.
"""

import re
from functools import lru_cache
from types import SimpleNamespace

from httptools import HttpParserError, HttpParserUpgrade, HttpRequestParser
from msgspec import Struct
from multidict import CIMultiDict
from yarl import URL

from hearth.net.rest.responses import JSON

MAX_HEAD_BYTES = 4096
"""Maximum size of the head of a fast-path request. Browsers send less than half of it."""

_MAX_HEADERS = 64

API_PREFIXES = b"GET /api/", b"POST /api/", b"PUT /api/", b"PATCH /api/", b"DELETE /api/"

_PLAIN_TARGET = re.compile(r"(/api/[\w/@%:.-]+)(?:\?([\w@%:.,=&+*~-]+))?", re.ASCII)
"""Paths and queries without characters that URL parsers treat differently."""

_UNSUPPORTED_HEADERS = frozenset(
    {
        "content-encoding",
        "expect",
        "proxy-connection",
        "sec-websocket-key1",
        "transfer-encoding",
        "upgrade",
    }
)
"""Headers that change the meaning of a body or of the connection."""

_KEEP_ALIVE = frozenset({None, "keep-alive", "Keep-Alive"})
_JSON_TYPES = frozenset({JSON, f"{JSON}; charset=utf-8", f"{JSON}; charset=UTF-8"})


class FastRequest(Struct, gc=False):
    """A fast-path request. Attributes have the meaning of those of aiohttp's request."""

    method: str
    path: str
    query_text: str
    headers: CIMultiDict[str]
    body: bytes
    """JSON, or nothing."""
    remote: str
    scheme: str

    @property
    def host(self) -> str:
        """The Host header."""
        return self.headers["Host"]

    @property
    def rel_url(self) -> URL:
        """A URL with the query."""
        return URL.build(query_string=self.query_text, encoded=True)


class _Head:
    """An httptools parser, with the target and headers of its latest request."""

    __slots__ = ("headers", "parser", "target")

    def __init__(self) -> None:
        self.target = bytearray()
        self.headers: dict[bytes, bytes] = {}
        # Built-in methods as callbacks avoid a Python call per header, and a reference cycle.
        callbacks = SimpleNamespace(on_url=self.target.extend, on_header=self.headers.__setitem__)
        self.parser = HttpRequestParser(callbacks)


_idle_parsers: list[_Head] = []
"""Reusable parsers. One returns here only after an accepted request, which leaves no state."""


class RequestTracker:
    """Finds the request boundaries on a connection that aiohttp serves.

    aiohttp does not reveal whether it has buffered part of a request. Without knowing that, the
    fast path could mistake a body or the rest of a header for a new request.
    """

    __slots__ = ("_begun", "_completed", "_parser")

    def __init__(self) -> None:
        self._begun = self._completed = 0
        self._parser: HttpRequestParser | None = HttpRequestParser(self)

    def feed(self, data: bytes) -> None:
        """Parse received data. An error or a protocol upgrade ends the tracking."""
        if self._parser is not None:
            try:
                self._parser.feed_data(data)
            except (HttpParserError, HttpParserUpgrade):
                self.close()

    def is_at_boundary(self, request_count: int) -> bool:
        """Return whether the data so far is exactly `request_count` complete requests."""
        return self._parser is not None and self._begun == self._completed == request_count

    def close(self) -> None:
        """Stop tracking, and break the reference cycle with the parser."""
        self._parser = None

    def on_message_begin(self) -> None:
        """Count a request's first byte. httptools calls this."""
        self._begun += 1

    def on_message_complete(self) -> None:
        """Count a request's last byte. httptools calls this."""
        self._completed += 1


def parse_fast_request(data: bytes, remote: str, scheme: str) -> FastRequest | None:
    """Parse `data` if it is exactly one fast-path request. Otherwise return None."""
    if not data.startswith(API_PREFIXES) or (end := data.find(b"\r\n\r\n", 0, MAX_HEAD_BYTES)) < 0:
        return None
    raw, body = data[: end + 4], data[end + 4 :]
    head = _idle_parsers.pop() if _idle_parsers else _Head()
    try:
        head.parser.feed_data(raw)
    except (HttpParserError, HttpParserUpgrade):
        return None
    method = head.parser.get_method()
    if not _is_canonical(raw, method, head):
        return None
    target, names = _PLAIN_TARGET.fullmatch(head.target.decode()), _header_names(*head.headers)
    if target is None or names is None:
        return None
    path, query = target.groups("")
    headers = CIMultiDict([*zip(names, map(bytes.decode, head.headers.values()), strict=True)])
    kind = headers.get("Content-Type")
    if (
        headers.get("Content-Length", "0") != str(len(body))
        or headers.get("Connection") not in _KEEP_ALIVE
        or (kind not in _JSON_TYPES and (body or kind is not None))
    ):
        return None
    if body:
        head.parser.feed_data(body)
    head.target.clear()
    head.headers.clear()
    _idle_parsers.append(head)
    if "%" in path:
        path = URL.build(path=path, encoded=True).path
    return FastRequest(method.decode(), path, query, headers, body, remote, scheme)


def _is_canonical(raw: bytes, method: bytes, head: _Head) -> bool:
    """Return whether the head is plain ASCII and serializes back to the same bytes.

    llhttp tolerates forms that a proxy may read differently, such as a request line without a
    version, repeated headers and extra whitespace.
    """
    lines = b"\r\n".join(map(b": ".join, head.headers.items()))
    return (
        raw == b"%b %b HTTP/1.1\r\n%b\r\n\r\n" % (method, head.target, lines)
        and raw.isascii()
        and raw.find(b"\t") == raw.find(b" \r") == -1
    )


@lru_cache(64)
def _header_names(*raw_names: bytes) -> tuple[str, ...] | None:
    """Decode header names. Return None if one repeats or is unusual, or if `Host` is missing."""
    names = tuple(map(bytes.decode, raw_names))
    unique = {name.lower() for name in names}
    is_usual = "host" in unique and unique.isdisjoint(_UNSUPPORTED_HEADERS)
    return names if is_usual and len(unique) == len(names) <= _MAX_HEADERS else None
