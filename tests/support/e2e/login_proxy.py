"""A reverse proxy whose login can expire, with the responses of popular login proxies."""

import asyncio
import re
from contextlib import suppress
from typing import Self
from urllib.parse import quote, unquote

CHALLENGES = "other origin", "same origin", "401", "403 page", "200 page"
"""Authentik and Cloudflare Access redirect. Authelia does so for pages, and sends scripts a 401.
oauth2-proxy's login page has status 403, and some simple proxies send theirs with 200.
"""

_REQUEST = re.compile(rb"[A-Z]+ (\S+) HTTP/1\.1\r\n")
_LOGIN, _CALLBACK = "/gate/login?rd=", "/gate/callback?rd="


class LoginProxy:
    """Forwards every request, unless `is_expired`. Its login page has one link, "Continue"."""

    def __init__(self, port: int, challenge: str) -> None:
        self.url = ""
        self.is_expired = False
        self.logins = 0
        self._port = port
        self._challenge = challenge
        self._writers: set[asyncio.StreamWriter] = set()

    async def __aenter__(self) -> Self:
        self._listener = await asyncio.start_server(self._serve, "127.0.0.1", 0)
        self.url = f"http://127.0.0.1:{self._listener.sockets[0].getsockname()[1]}"
        return self

    async def __aexit__(self, *exc: object) -> None:
        self._listener.close()
        self.drop_connections()
        await self._listener.wait_closed()

    def drop_connections(self) -> None:
        for writer in self._writers:
            writer.transport.abort()

    async def _serve(self, reader: asyncio.StreamReader, client: asyncio.StreamWriter) -> None:
        responses, upstream = await asyncio.open_connection("127.0.0.1", self._port)
        self._writers |= {client, upstream}
        copying = asyncio.create_task(_copy(responses, client))
        with suppress(OSError):
            while data := await reader.read(1 << 16):
                request = _REQUEST.match(data)
                if request and (response := self._intercept(request[1].decode(), data)):
                    client.write(response)
                    break
                upstream.write(data)
        upstream.close()
        await copying

    def _intercept(self, target: str, request: bytes) -> bytes | None:
        if target.startswith(_CALLBACK):
            self.is_expired = False
            self.logins += 1
            return _redirect(unquote(target.removeprefix(_CALLBACK)))
        if target.startswith(_LOGIN):
            return self._login_page(200, target.removeprefix(_LOGIN))
        if not self.is_expired:
            return None
        origin = "" if self._challenge == "same origin" else self.url
        login = origin.replace("127.0.0.1", "localhost") + _LOGIN + quote(target)
        if self._challenge.endswith("page"):
            return self._login_page(int(self._challenge[:3]), quote(target))
        if self._challenge == "401" and b"Accept: text/html" not in request:
            return _respond(401, "Content-Type: application/json", '{"message": "Unauthorized"}')
        return _redirect(login)

    def _login_page(self, status: int, destination: str) -> bytes:
        link = f'<a href="{self.url}{_CALLBACK}{destination}">Continue</a>'
        return _respond(status, "Content-Type: text/html", link)


def _redirect(location: str) -> bytes:
    return _respond(302, f"Location: {location}", "")


def _respond(status: int, header: str, body: str) -> bytes:
    head = f"HTTP/1.1 {status} Proxy\r\n{header}\r\nContent-Length: {len(body)}\r\n"
    return f"{head}Connection: close\r\n\r\n{body}".encode()


async def _copy(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    with suppress(OSError):
        while data := await reader.read(1 << 16):
            writer.write(data)
    writer.close()
