"""Invalid HTTP requests get clear errors."""

import asyncio
import io
import json
import re
import zlib
from typing import Any

import pytest

from tests.support.harness import PASSWORD, Server
from tests.support.integration.guilds import GuildEnv

pytestmark = pytest.mark.usefixtures("clean_log")


def part(head: str, body: bytes = b"hello") -> bytes:
    """Return a multipart body with one part."""
    return b"--b\r\n" + head.encode() + b"\r\n\r\n" + body + b"\r\n--b--\r\n"


JSON_TYPE = {"Content-Type": "application/json"}
MULTIPART = {"Content-Type": "multipart/form-data; boundary=b"}
GZIP = {"Content-Encoding": "gzip"}
FIELD = 'Content-Disposition: form-data; name="content"'


def many(count: int, body: bytes) -> bytes:
    """Return a multipart body with many equal fields."""
    return count * part(FIELD, body).removesuffix(b"--b--\r\n") + b"--b--\r\n"


PATH = "/channels/CHANNEL/messages"

REQUESTS: dict[str, tuple[str, str, dict[str, Any], int, int]] = {
    "an oversized body": (
        "POST", PATH, {"data": b'{"content":"' + b"x" * (1 << 20), "headers": JSON_TYPE}, 413, 40005
    ),
    "deep JSON": ("POST", PATH, {"data": b"[" * 200_000, "headers": JSON_TYPE}, 400, 50109),
    "deep objects": ("POST", PATH, {"data": b'{"a":' * 100_000, "headers": JSON_TYPE}, 400, 50109),
    "no UTF-8": (
        "POST", PATH, {"data": b'{"content":"\xff\xfe"}', "headers": JSON_TYPE}, 400, 50109
    ),
    "half a surrogate": (
        "POST", PATH, {"data": b'{"content":"\\ud800"}', "headers": JSON_TYPE}, 400, 50109
    ),
    "no object": ("POST", PATH, {"json": [1]}, 400, 50035),
    "wrong types": ("POST", PATH, {"json": {"content": {"a": 1}, "embeds": 7}}, 400, 50035),
    "a wrong content type": (
        "POST", PATH, {"data": b"x", "headers": {"Content-Type": "text/plain"}}, 400, 50035
    ),
    "a content type that is none": (
        "POST", PATH, {"data": b"x", "headers": {"Content-Type": ";;;"}}, 400, 50035
    ),
    "a form that is not UTF-8": (
        "POST",
        PATH,
        {"data": b"content=\xff", "headers": {"Content-Type": "application/x-www-form-urlencoded"}},
        400,
        50035,
    ),
    "multipart without a boundary": (
        "POST", PATH, {"data": b"x", "headers": {"Content-Type": "multipart/form-data"}}, 400, 50035
    ),
    "multipart that is none": ("POST", PATH, {"data": b"x", "headers": MULTIPART}, 400, 50035),
    "multipart cut off": (
        "POST", PATH, {"data": part(FIELD)[:-9], "headers": MULTIPART}, 400, 50035
    ),
    "multipart with a bad header": (
        "POST", PATH, {"data": part("nonsense"), "headers": MULTIPART}, 400, 50035
    ),
    "multipart with a huge header": (
        "POST", PATH, {"data": part("X: " + "y" * 100_000), "headers": MULTIPART}, 400, 50035
    ),
    "multipart with more text than a body may have": (
        "POST", PATH, {"data": many(4, b"x" * (1 << 19)), "headers": MULTIPART}, 413, 40005
    ),
    "multipart of too many parts": (
        "POST", PATH, {"data": many(101, b""), "headers": MULTIPART}, 400, 50035
    ),
    "multipart in an unknown charset": (
        "POST",
        PATH,
        {"data": part(FIELD + "\r\nContent-Type: text/plain; charset=x-no"), "headers": MULTIPART},
        400,
        50035,
    ),
    "multipart in an unknown encoding": (
        "POST",
        PATH,
        {"data": part(FIELD + "\r\nContent-Transfer-Encoding: x-no"), "headers": MULTIPART},
        400,
        50035,
    ),
    "multipart in multipart": (
        "POST",
        PATH,
        {"data": part("Content-Type: multipart/mixed; boundary=c"), "headers": MULTIPART},
        400,
        50035,
    ),
    "payload_json that is none": (
        "POST",
        PATH,
        {
            "data": part('Content-Disposition: form-data; name="payload_json"', b"{"),
            "headers": MULTIPART,
        },
        400,
        50109,
    ),
    "gzip that is none": (
        "POST", PATH, {"data": b"hello", "headers": {**JSON_TYPE, **GZIP}}, 400, 50109
    ),
    "a bomb": (
        "POST",
        PATH,
        {
            "data": zlib.compress(b" " * (20 << 20)),
            "headers": {**JSON_TYPE, "Content-Encoding": "deflate"},
        },
        413,
        40005,
    ),
    "a wrong method": ("PUT", PATH, {}, 405, 0),
    "an unknown route": ("GET", "/nowhere", {}, 404, 0),
    "an empty segment": ("GET", "/channels//messages", {}, 404, 0),
    "an id that is none": ("GET", "/channels/%00/messages", {}, 400, 50035),
    "an id that is too big": ("GET", f"/channels/{1 << 70}/messages", {}, 400, 50035),
    "a query that is none": ("GET", PATH + "?limit=%ff&around=%zz", {}, 400, 50035),
    "a bad token": ("GET", PATH, {"headers": {"Authorization": "Bot \xff"}}, 401, 0),
    "an old version": ("GET", "/../v5/gateway", {}, 400, 50041),
}  # fmt: skip


HEADERS: dict[str, tuple[bytes, bytes, int]] = {
    "a token": (b"GET /api/v10/users/@me", b"Authorization: \xff", 401),
    "the metrics' token": (b"GET /metrics", b"Authorization: \xff", 401),
    "a host": (b"GET /api/v10/gateway", b"Host: \xff", 200),
    "a client": (b"POST /api/v10/auth/login", b"User-Agent: \xff\r\nX-Super-Properties: \xff", 200),
}


@pytest.mark.parametrize("name", HEADERS)
async def test_invalid_utf_8_in_headers_is_handled(guild_env: GuildEnv, name: str) -> None:
    line, header, status = HEADERS[name]
    body = json.dumps(
        {"login": guild_env.create_user("cat", PASSWORD).name, "password": PASSWORD}
    ).encode()
    reader, writer = await asyncio.open_connection("127.0.0.1", guild_env.server.port)
    head = [line + b" HTTP/1.1", header, b"Connection: close", b"Content-Type: application/json"]
    if b"Host" not in header:
        head.append(b"Host: x")
    if line.startswith(b"POST"):
        head.append(b"Content-Length: %d" % len(body))
    writer.write(b"\r\n".join([*head, b"", body if line.startswith(b"POST") else b""]))
    assert (await reader.read()).startswith(b"HTTP/1.1 %d " % status)
    writer.close()


@pytest.mark.parametrize("name", REQUESTS)
async def test_invalid_requests_get_clear_errors(guild_env: GuildEnv, name: str) -> None:
    method, path, more, status, code = REQUESTS[name]
    if "data" in more:
        more = {**more, "data": io.BytesIO(more["data"])}
    response = await guild_env.ann.call(
        method, path.replace("CHANNEL", str(guild_env.channel)), **more
    )
    assert (response.status, response.code) == (status, code), response.body
    assert response.headers["Content-Type"] == "application/json"
    assert "Traceback" not in json.dumps(response.body)
    # The server answers the next request, on the same connection or another one.
    assert (await guild_env.ann.get("/users/@me")).status == 200


HEAD = b"POST /api/v10/auth/login HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\n"

NO_HTTP = {
    "garbage": b"\x00\xff garbage\r\n\r\n",
    "TLS": b"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03",
    "an unknown method": b"BREW / HTTP/1.1\r\nHost: x\r\n\r\n",
    "another version": b"GET / HTTP/9.9\r\nHost: x\r\n\r\n",
    "no host": b"GET / HTTP/1.1\r\n\r\n",
    "two hosts": b"GET / HTTP/1.1\r\nHost: a\r\nHost: b\r\n\r\n",
    "a bad address": b"GET http://[bad/ HTTP/1.1\r\nHost: x\r\n\r\n",
    "a long line": b"GET /" + b"x" * 20_000 + b" HTTP/1.1\r\nHost: x\r\n\r\n",
    "a long header": b"GET / HTTP/1.1\r\nHost: x\r\nX: " + b"x" * 20_000 + b"\r\n\r\n",
    "many headers": b"GET / HTTP/1.1\r\nHost: x\r\n" + b"X: y\r\n" * 2000 + b"\r\n",
    "a negative length": HEAD + b"Content-Length: -5\r\n\r\n",
    "two lengths": HEAD + b"Content-Length: 5\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
    "a bad chunk": HEAD + b"Transfer-Encoding: chunked\r\n\r\nzz\r\n",
}


@pytest.mark.parametrize("name", NO_HTTP)
async def test_other_protocols_get_an_http_error(server: Server, name: str) -> None:
    reader, writer = await asyncio.open_connection("127.0.0.1", server.port)
    writer.write(NO_HTTP[name])
    received = await asyncio.wait_for(reader.read(), 20)
    writer.close()
    assert re.match(rb"HTTP/1\.[01] 400 ", received), received
    assert b"Traceback" not in received
    assert b"hearth/" not in received
