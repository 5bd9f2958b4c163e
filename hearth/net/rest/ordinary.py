"""Reads ordinary requests: complete calls of the API, in the one form that usual clients send.

aiohttp reads every other request, and refuses the invalid ones. This reader can therefore be
strict and short. It takes only data with exactly one request, whose end no proxy can see elsewhere.
"""

import re
from functools import lru_cache
from operator import itemgetter

from msgspec import Struct
from multidict import CIMultiDict
from yarl import URL

from hearth.net.rest.replies import JSON

HEAD_BYTES = 4096
"""Maximum size of the head of an ordinary request. Browsers send less than half of it."""

_HEAD = re.compile(
    r"(GET|POST|PUT|PATCH|DELETE) (/api/[\w/@%:.-]+)(?:\?([\w@%:.,=&+*~-]+))? HTTP/1\.1\r\n"
    r"((?:[\w-]++: [!-~][ -~]*+(?<! )\r\n){1,64})",
    re.ASCII,
)
_HEADER = re.compile(r"([^:]+): ([^\r]+)\r\n")

_UNUSUAL = frozenset(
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

_name = itemgetter(0)


class Ordinary(Struct, gc=False):
    """An ordinary request. Attributes have the meaning of those of aiohttp's request."""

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
        """The name under which the client has reached the server."""
        return self.headers["Host"]

    @property
    def rel_url(self) -> URL:
        """A URL with the query."""
        return URL.build(query_string=self.query_text, encoded=True)


def read_ordinary(data: bytes, remote: str, scheme: str) -> Ordinary | None:
    """Return the request that `data` consists of, or None unless it is an ordinary one."""
    end = data.find(b"\r\n\r\n", 0, HEAD_BYTES)
    head = _HEAD.fullmatch(data[: end + 2].decode("latin-1"))
    if head is None:
        return None
    method, path, query, lines = head.groups("")
    pairs = _HEADER.findall(lines)
    headers, body = CIMultiDict(pairs), data[end + 4 :]
    kind = headers.get("Content-Type")
    if (
        not _are_usual(*map(_name, pairs))
        or headers.get("Content-Length", "0") != str(len(body))
        or headers.get("Connection") not in _KEEP_ALIVE
        or (kind not in _JSON_TYPES and (body or kind is not None))
    ):
        return None
    if "%" in path:
        path = URL.build(path=path, encoded=True).path
    return Ordinary(method, path, query, headers, body, remote, scheme)


@lru_cache(64)
def _are_usual(*names: str) -> bool:
    """Return whether each header occurs once, `Host` is among them, and none is unusual."""
    different = {name.lower() for name in names}
    return len(different) == len(names) and "host" in different and different.isdisjoint(_UNUSUAL)
